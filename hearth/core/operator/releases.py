"""How far back this version talks to running processes. Stored data of any age still opens."""

PREVIOUS_RELEASE = "0.2.0"
PREVIOUS_FORMAT = 85
PREVIOUS_MIGRATION_COUNT = 80
"""Its data format, and its number of migrations, which nodes announce. Update all at a release."""


def describe_outdated(peer: str) -> str:
    """Return the refusal for a running process that is older than `PREVIOUS_RELEASE`."""
    return (
        f"{peer} runs a version before {PREVIOUS_RELEASE}."
        " Stop all processes, then start the new version."
    )
