"""Decides which architectures this machine can build packages for."""

from collections.abc import Sequence

from release import debian
from release.base import ARCHITECTURES, Architecture, BuildError


def select(requested: Sequence[str], *, offline: bool) -> tuple[list[Architecture], dict[str, str]]:
    """Return the architectures to build, and the reason for skipping each of the others.

    A `requested` architecture is never skipped: a missing tool raises BuildError.
    """
    selected: list[Architecture] = []
    skipped: dict[str, str] = {}
    for name in dict.fromkeys(requested or ARCHITECTURES):
        architecture = ARCHITECTURES[name]
        try:
            architecture.tool("gcc")
            architecture.tool("strip")
            if not offline and debian.find_mismatches(architecture):
                debian.require_apt()
        except BuildError as error:
            if requested:
                raise
            skipped[name] = str(error)
        else:
            selected.append(architecture)
    return selected, skipped
