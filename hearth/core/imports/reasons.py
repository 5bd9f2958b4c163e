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
    "export_missing": "The export does not exist. Upload it, or check its name.",
    "export_unreadable": "The export cannot be read. It must be a folder or a plain file that"
    " Hearth's user may read, and no symbolic link.",
    "export_kind_unknown": "These files are not an export of DiscordChatExporter, Slack or Hearth.",
    "export_not_json": "This export is in HTML, CSV or plain text. Export again as JSON.",
    "export_is_data_package": "This is one person's data package. It cannot restore a community."
    " Import with a bot, or export with DiscordChatExporter.",
    "export_packed_otherwise": "This archive is no zip file, or it holds further archives. Unpack"
    " it, then upload its folder or one zip file of it.",
    "export_torn": "The zip file is cut short, and its remains cannot be imported. Download or"
    " copy it again.",
    "export_has_too_many_files": "The export has more than 500,000 files. Export shorter periods,"
    " and import them one after the other.",
    "zip_torn": "The zip file is cut short. The files behind the tear are missing. Download or"
    " copy it again, and import once more.",
    "zip_too_dense": "The zip file unpacks to more than 300 times its size. If you trust it,"
    " unpack it and upload the folder.",
    "zip_encrypted": "The zip file has a password. Unpack it and upload the folder.",
    "zip_method_unknown": "The zip file uses a compression other than Deflate. Unpack it and"
    " upload the folder.",
    "file_not_plain": "Links, special files and paths that lead out of the export were skipped.",
    "file_unreadable": "Files of the export could not be read. Check their permissions.",
    "file_damaged": "Files in the zip file are damaged or cut short.",
    "file_not_in_export": "Files that messages refer to are missing from the export.",
    # Exports of Hearth
}


def sentence(reason: str) -> str:
    """Return the sentence of a reason. A reason of a later version stands for itself."""
    return REASONS.get(reason, reason)
