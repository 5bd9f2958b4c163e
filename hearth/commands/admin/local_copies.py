"""Tells the operator when local backups still have deleted data."""

from hearth.commands.admin.client import AdminClient


def describe_local_copies(operator: AdminClient) -> list[str]:
    """Return a line for the end of a deletion, if local backups still have the data."""
    from hearth.core.backups.local import LOCAL_BACKUPS_DIR  # It would double each command's start.

    if not any((operator.config.server.data / LOCAL_BACKUPS_DIR).glob("*")):
        return []
    return [
        "Local backups keep this data until they expire. To erase them now, run:"
        " hearth admin compact --delete-backups"
    ]
