"""The oldest processes and rollback targets of this version. Data of any age still opens."""

PREVIOUS_RELEASE = "0.2.0"
PREVIOUS_FORMAT = 85
PREVIOUS_MIGRATION_COUNT = 80
"""Its data format, and its number of migrations, which nodes announce. Update all at a release."""

MIN_ROLLBACK_FORMAT = 76
"""The oldest data format that a rollback writes. An older snapshot is only a backup."""


def describe_outdated(peer: str) -> str:
    """Return the refusal for a running process that is older than `PREVIOUS_RELEASE`."""
    return (
        f"{peer} runs a version before {PREVIOUS_RELEASE}."
        " Stop all processes, then start the new version."
    )
