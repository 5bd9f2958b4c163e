"""The table of the checks that `hearth doctor` runs without a subcommand."""

from importlib import import_module

from hearth.commands.checkup import Finding
from hearth.config import Config

CHECKS: tuple[tuple[str, str], ...] = (
    ("files", "checkup_files.check_files"),
)  # fmt: skip
"""Each check: its name, and its function in this folder, which gets the settings.

A check returns a list of `Finding`. It works with and without a running server, changes nothing,
sends no mail and no notification, and tells no secret. Each warning and trouble has a remedy.
"""


def check_all(config: Config) -> list[Finding]:
    """Run all checks, and return their findings."""
    found: list[Finding] = []
    for _, path in CHECKS:
        module, function = path.split(".")
        found += getattr(import_module(f"hearth.commands.{module}"), function)(config)
    return found
