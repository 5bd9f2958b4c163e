"""The reasons why an import leaves something out or stops, as keys with their English sentences."""

REASONS: dict[str, str] = {
    # The job
    "community_exists": "A community with this ID exists here, and no import created it.",
    "community_deleted": "The community was deleted here. Check the source again to start anew.",
    "other_community": "The source now holds another community than at the check.",
    "disk_full": "The disk is full. Free some space, then resume the import.",
    "token_missing": "The bot token is no longer stored. Resume the import with a new token.",
    "source_unknown": "This server cannot read this kind of source.",
    "fault": "The import met an unexpected error. The server's log has the details.",
    "message_id_taken": "Messages were left out, because their IDs belong to other messages here.",
    "message_from_future": "Messages were left out, because their time lies in the future.",
    "channel_deleted_here": "Messages were left out, because their channel was deleted here.",
    # Structure, messages and files
    # Authors
    # Discord's API
    # Folders and archives
    # Exports of Hearth
}


def sentence(reason: str) -> str:
    """Return the sentence of a reason. A reason of a later version stands for itself."""
    return REASONS.get(reason, reason)
