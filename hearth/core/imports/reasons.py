"""The reasons for which an import skips something or stops, with their English messages."""

_ERASES = (
    "will erase old imported history, starting a day after the import is finished. Messages keep"
    " their original age. To keep them, change the rule before then."
)

DATA_UNCONFIRMED = "data_unconfirmed"

REASONS: dict[str, str] = {
    # The job
    "community_deleted": "The community was deleted here. Restore it, or delete it permanently and"
    " check the source again.",
    "owner_deleted": "The owner's account is disabled or gone. Start over with another owner.",
    "other_community": "The source now holds another community than at the check.",
    "disk_full": "The disk is full. Free some space, then resume the import.",
    "data_unconfirmed": "This server's data is unconfirmed. Run hearth admin confirm-data, then"
    " resume the import.",
    "token_missing": "The bot token is no longer stored. Resume the import with a new token.",
    "source_unknown": "This server cannot read this kind of source.",
    "reader_ended": "The process that reads the export has ended. Resume the import, and read the"
    " server's log if it happens again.",
    "fault": "The import met an unexpected error. The server's log has the details.",
    "message_id_taken": "Messages were left out, because their IDs belong to other messages here.",
    "message_from_future": "Messages were left out, because they are dated in the future.",
    "profile_picture_lost": "Profile pictures could not be read.",
    # Warnings
    "retention_of_server": f"The server's retention rule {_ERASES}",
    "retention_of_community": f"The community's retention rule {_ERASES}",
    "retention_of_channel": f"A channel's retention rule {_ERASES}",
    # Structure, messages and files
    "guild_id_taken": "The ID of the community is invalid, or something else here has it.",
    "id_invalid": "Objects were left out, because their IDs are invalid or lie in the future.",
    "id_repeated": "Objects were left out, because others in the source have the same IDs.",
    "id_taken": "Objects were left out, because their IDs belong to something else here.",
    "text_cut": "Names or texts were too long, and were cut.",
    "settings_left_out": "These settings of the community must be set again.",
    "restriction_unsupported": "These restrictions have no effect, because Hearth cannot enforce"
    " them.",
    "member_restrictions": "Some members had these restrictions. Apply them again when those"
    " members join.",
    "sensitive_media": "Media that Discord has flagged as sensitive now shows without a warning.",
    "too_many_roles": "The lowest roles were left out. A community can have 250.",
    "role_of_bot": "Roles of bots and integrations became ordinary roles. Invite the bots again.",
    "permission_unknown": "Permissions that Hearth does not have were left out.",
    "too_many_channels": "Channels were left out with their messages. A community can have 500.",
    "channel_type_unknown": "Channels were left out, because Hearth does not have their type.",
    "channel_without_category": "Channels left their category, because it is missing or full.",
    "channel_hidden": "Channels are hidden until the owner opens them: their access is unknown.",
    "channel_denials": "These channels were closed to some people or roles. They are open to"
    " those people until they claim their old messages or get their old roles.",
    "channel_spoiler": "Spoiler channels now open without a warning, because Hearth has no spoiler"
    " gate.",
    "too_many_tags": "Tags were left out. A forum can have 20, and a post 5.",
    "thread_without_channel": "Threads were left out, because their channel was not imported.",
    "too_many_active_threads": "Threads were archived. A community can have 1,000 active ones.",
    "expression_unavailable": "Emojis or stickers beyond the limit show in old messages only.",
    "too_many_expressions": "Emojis or stickers were left out, because there are too many.",
    "picture_unusable": "Images were left out, because they are damaged or of an unknown type.",
    "file_not_in_source": "Files were left out, because the source does not have them.",
    "file_too_large": "Files were left out, because they exceed the size limit of this server.",
    "file_type_refused": "Files were left out, because this server does not allow their type.",
    "storage_limit": "Files were left out, because the community has reached its storage limit.",
    "too_many_files": "Files were left out. A message can have 10.",
    "author_stays_out": "Messages of people who asked for deletion were left out.",
    "message_type_unknown": "System messages were left out, because Hearth lacks their type.",
    "message_empty": "Messages were left out, because none of their content is usable.",
    "message_invalid": "Messages were left out, because they are malformed.",
    "message_cut": "Messages above the length limit were cut. A file has their whole text.",
    "reply_elsewhere": "Replies to messages in other channels became ordinary messages.",
    "embed_unfit": "Embeds lost parts that are too long, or unsafe URLs.",
    "components_invalid": "Buttons or layouts were left out, because Hearth cannot show them.",
    "sticker_as_name": "Stickers without a usable image were replaced by their names.",
    "poll_invalid": "Polls were left out, because they are malformed.",
    "votes_without_voter": "Votes in open polls were left out, because their voters are unknown.",
    "reactions_without_user": "Reactions were left out, because their authors are unknown.",
    "reaction_unfit": "Reactions were left out: their emoji is unknown, or a message has over 20.",
    "link_expires": "Links in texts lead to files at the old service, and may no longer work.",
    "message_parts_left_out": "Messages lost parts that Hearth cannot show, such as game invites"
    " or an app's controls.",
    "too_many_pins": "Pins were left out. A channel can have 250.",
    # Discord's API
    "bot_settings_left_out": "AutoMod rules, events, pages for newcomers, invites, webhooks,"
    " sounds, timeouts and the audit log are not imported.",
    "command_permissions_left_out": "Limits on who can use a bot's commands are not imported. Set"
    " them again after you invite the bots.",
    "token_refused": "The bot token was refused. Reset the token in the Developer Portal, and enter"
    " the new one.",
    "token_malformed": "This is not a bot token. Copy it from the Bot page in the Developer"
    " Portal.",
    "token_of_person": "This looks like a person's own token. Hearth works only with the token of a"
    " bot. Change your password if you have shown the token to anybody.",
    "content_intent_missing": "The bot cannot read the text of messages. Turn on Message Content"
    " Intent on its Bot page in the Developer Portal, then try again.",
    "members_intent_missing": "The bot cannot list the members. Turn on Server Members Intent on"
    " its Bot page in the Developer Portal, then try again.",
    "bot_not_in_community": "The bot is not in this community. Add it with its invite link.",
    "community_not_chosen": "The bot is in several communities. Choose one of them.",
    "address_refused": (
        "Hearth sends no token to this address. Use a public address with https://, or add the"
        " host to outside.allowed_hosts."
    ),
    "source_unreachable": "The source does not answer. Check the server's connection to the"
    " internet, and try again later.",
    "source_blocked": "Discord blocks this server or this bot. Try again later. If the block"
    " stays, check the server's proxy and the bot's account.",
    "two_factor_required": "Discord withholds bans or private threads until the bot's owner"
    " turns on two-factor authentication. Turn it on, and import again.",
    "source_moved": "The source redirects to another address. Enter that address instead.",
    "source_strange": "The source sent a response that Hearth does not understand. Check its"
    " address, and try again later.",
    "rate_limited": "The source asks the bot to wait for a long time. Try again later.",
    "pages_missing": "The source holds back a part of this channel. Try again later.",
    "channel_unreadable": "The bot cannot read this channel, so its messages are skipped. Give the"
    " bot access, and import again.",
    "channels_maybe_hidden": "The bot is not an administrator, so private channels may be missing"
    " from this list.",
    "channel_gone": "This channel was deleted at the source during the import.",
    "threads_unreadable": "The bot cannot list the archived threads of this channel.",
    "private_threads_unreadable": "Private threads of this channel are skipped, if it has any. The"
    " bot needs the permission Manage Threads.",
    "thread_members_unreadable": "The bot cannot list the members of this thread.",
    "bans_unreadable": "Bans are skipped. The bot needs the permission Ban Members.",
    "reactors_unreadable": "The source did not tell who reacted to or voted on some messages.",
    "message_strange": "Messages were left out, because Hearth does not understand their form.",
    "download_gone": "Files no longer exist at the source.",
    "download_failed": "Files could not be downloaded, even after several tries. Run the import"
    " again to add them.",
    "download_refused": "Files were left out, because their URLs are internal or invalid.",
    "direct_refused": "The bot cannot send you a direct message. Allow direct messages from members"
    " of the old community, or ask an administrator.",
    "post_refused": "The bot cannot post in this channel. Give it access, or choose another one.",
    "login_refused": "The login has expired or was used already. Log in again.",
    "application_refused": "Discord refused this server's client ID or secret. Tell the operator.",
    # The bridge
    "bridge_waiting": "These channels are paused, so messages may be waiting on both sides. Resume"
    " or disconnect them.",
    "bridge_held": "These channels stopped syncing, because fewer people could read them at"
    " the source than here. Restrict them here too.",
    "bridge_unreadable": "The bot cannot read these channels, so their newest messages may be"
    " missing. Give it access.",
    "bridge_dropped": "Messages stayed on Discord, because they were dropped at a resume, or"
    " their channel was disconnected.",
    "bridge_rejected": "Hearth's moderation rules rejected these messages.",
    "bridge_undeleted": "Discord still shows deleted messages or old titles. Remove them there.",
    "bridge_incomplete": "Messages or their files could not be copied from Discord.",
    # Folders and archives
    "export_missing": "The export does not exist. Upload it, or check its name.",
    "export_unreadable": "The export cannot be read. It must be a folder or a plain file that"
    " Hearth's user may read, and no symbolic link.",
    "export_kind_unknown": "These files are not an export of DiscordChatExporter, Slack or Hearth."
    " In DiscordChatExporter, choose the format JSON.",
    "export_not_json": "This export is in HTML, CSV or plain text. Export again as JSON.",
    "export_is_data_package": "This is one person's data package. It cannot restore a community."
    " Import with a bot, or export with DiscordChatExporter.",
    "export_is_slackdump": 'This is a dump or an archive of slackdump. Convert it with "slackdump'
    ' convert -f export", and import the result.',
    "export_packed_otherwise": "This archive is not a zip file, or contains other archives. Unpack"
    " it, then upload its folder or one zip file of it.",
    "export_has_too_many_files": "The export has more than 500,000 files. Export shorter periods,"
    " and import them one after the other.",
    "zip_torn": "The zip file is cut short or damaged. Download or copy it again. If other programs"
    " can open it, unpack it and upload the folder.",
    "zip_too_dense": "The zip file unpacks to more than 300 times its size. If you trust it,"
    " unpack it and upload the folder.",
    "zip_encrypted": "The zip file has a password. Unpack it and upload the folder.",
    "zip_method_unknown": "The zip file uses a compression other than Deflate. Unpack it and"
    " upload the folder.",
    "export_outside_folder": "This path leads out of the import folder. Name an export in it.",
    "export_on_other_node": "This node does not have the export. Another node may have been the"
    " leader when it was uploaded. Upload it again under the same name, then resume.",
    "export_changed": "A file of the export has changed or vanished during the import. Put it"
    " back, then resume the import.",
    "export_has_no_channels": "The export has no channel that can be read.",
    "export_is_direct_messages": "The export has only direct messages. Export the channels of a"
    " community instead.",
    "export_lacks_community": "The export has no community with this ID.",
    "export_has_other_community": "The export also has this community. Import it from a folder of"
    " its own, or name its ID.",
    "direct_messages_left_out": "Direct conversations were left out. They belong to no community.",
    "json_torn": "These files are cut short. Their intact messages are imported. Export them again,"
    " and import once more to add the rest.",
    "json_items_damaged": "Entries in these files are damaged or too large, and were skipped.",
    "json_encoding_guessed": "These files are not in UTF-8, so some letters may be wrong. Export"
    " them again, or save them as UTF-8.",
    "json_unknown": "These files do not have the form of the export, and were skipped.",
    "dce_permissions_missing": "The export has no permissions, bans or silent members. Roles come"
    " without permissions, and @everyone gets the defaults.",
    "dce_restrictions_missing": "The export has no age restrictions, spoiler gates, slow modes,"
    " thread locks or moderation settings. Set them again before you invite members.",
    "dce_threads_missing": "The export has no threads or forum posts. To get them, export with"
    " --include-threads all.",
    "dce_channel_missing": "The export has threads of these channels, but not their own messages.",
    "dce_files_not_saved": "Attachments are missing, because the export has only links to them."
    " To get them, export with --media, and import again.",
    "dce_emojis_not_saved": "Custom emojis are missing, because the export lacks their images."
    " To get them, export with --media.",
    "dce_mentions_plain": "Mentions and emojis stay plain text, because their names are ambiguous."
    " To avoid that, export with --markdown false. If these messages are here already, undo their"
    " import first.",
    "dce_messages_empty": "Messages were left out that are empty in the export, such as polls.",
    "slack_folder_unknown": "These folders were left out, because no list of channels names them.",
    "slack_notices_left_out": 'Notices such as "joined the channel" were left out.',
    "slack_versions_left_out": "Deleted messages and old versions of edited ones were left out.",
    "slack_messages_empty": "Messages were left out that are empty in the export, such as huddles.",
    "slack_before_2015": "Messages from before 2015 keep their order, but are dated January 2015.",
    "slack_custom_emojis": "Reactions with custom emojis were left out. The export lacks them.",
    "slack_files_hidden": "Files are missing, because Slack hides older files on its free plan.",
    "slack_file_refused": "Slack did not give out these files. They were deleted, or the export's"
    " links have expired.",
    "slack_links_expired": "The export's links to files no longer work. To get the files, export"
    " and import again.",
    "slack_unreachable": (
        "Slack's file host is not responding. Try again later. To import without these files, set"
        " imports.slack_files = false."
    ),
    "slack_roles_left_out": "These admins and guests become ordinary members. Guests can then see"
    " all public channels.",
    "files_not_read": "These files of the export were skipped, because Hearth cannot import their"
    " content.",
    "file_not_plain": "Links, special files and paths that lead out of the export were skipped.",
    "file_unreadable": "Files of the export could not be read. Check their permissions.",
    "file_damaged": "Files in the zip file are damaged or cut short.",
    "file_not_in_export": "Files that messages refer to are missing from the export.",
    # Hearth exports
    "export_too_new": "A later version of Hearth wrote this export. Update this server first.",
    "export_without_community": "The export lacks a readable manifest or community. Export again.",
    "export_part_missing": "The export lacks the messages of these channels.",
    "export_line_unreadable": "Lines of the export were left out, because they are damaged.",
    "export_out_of_order": "Messages were left out, because they are repeated or out of order.",
    "export_omissions": "An export has no invites, webhooks, bots, sounds, timeouts, retention"
    " rules or audit log.",
    "automations_paused": "Role menus, the role for new members and a greeting by DM are paused"
    " until you save them again under Automations.",
    "feed_left_out": "Feeds must be added again. An export omits URLs that may contain a secret.",
    "export_settings": "Automod rules, events and pages for newcomers must be set up again.",
}

FILE_REASONS = {
    "download_failed",
    "download_gone",
    "download_refused",
    "file_damaged",
    "file_not_in_export",
    "file_not_in_source",
    "file_too_large",
    "file_type_refused",
    "file_unreadable",
    "link_expires",
    "picture_unusable",
    "slack_file_refused",
    "storage_limit",
    "too_many_files",
}
"""The reasons that can apply to every file of a source, and so have long lists of subjects."""


def describe_reason(reason: str) -> str:
    """Return the message for a reason. Unknown reasons from newer versions are returned as is."""
    return REASONS.get(reason, reason)
