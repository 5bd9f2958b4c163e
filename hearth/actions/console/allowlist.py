"""The allowlist of operator operations that the console may call.

The console rejects every operation that is not in `ALLOWED_OPERATIONS`.
"""

from collections.abc import Callable, Mapping
from typing import Any

from msgspec import Struct

from hearth.actions.operator.kept_restrictions import summarize_decision
from hearth.actions.operator.maintenance import summarize_recovery, summarize_task
from hearth.actions.operator.retention import summarize_retention
from hearth.actions.operator.server_settings import summarize_settings_change

Summary = str | Mapping[str, str] | Callable[[Any], str]


class ConsolePolicy(Struct, frozen=True):
    """How the console runs an operation. A `summary` makes it logged and require a proof."""

    summary: Summary | None = None
    options: Mapping[str, str] = {}


READ_ONLY = ConsolePolicy()
"""The policy for read-only operations. Those that reveal messages must log that themselves."""


def audited(summary: Summary, options: Mapping[str, str] | None = None) -> ConsolePolicy:
    """Return the policy for an operation that requires a proof and an operator log entry.

    `summary` is a template over the request's fields, a template per `step`, or a function of the
    request. It must not include secrets. In a template, `{user}`, `{owner}` and `{author}` become
    mentions, and `{guild}`, `{channel}`, `{role}`, `{emoji}` and `{sticker}` become names.
    `options` maps fields to labels that are appended when the field is set.
    """
    return ConsolePolicy(summary, options or {})


ALLOWED_OPERATIONS: dict[str, ConsolePolicy] = {
    # Users and bots
    "find_accounts": READ_ONLY,
    "list_users": READ_ONLY,
    "list_bots": READ_ONLY,
    "show_account": READ_ONLY,
    "list_sessions": READ_ONLY,
    "list_operators": READ_ONLY,
    "count_passkey_accounts": READ_ONLY,
    "find_deletion_obstacles": READ_ONLY,
    "end_sessions": audited("Log out {user}", {"session": "one session"}),
    "create_person": audited("Create an account"),
    "create_bot_for": audited("Create a bot for {owner}"),
    "create_reset_link": audited("Create a password link for {user}"),
    "recover_user": audited(
        "Create a password link for {user}, and end their sessions",
        {
            "remove.passkeys": "without passkeys",
            "remove.identities": "without providers",
            "remove.second_factor": "without second factor",
            "remove.password": "without password and address",
        },
    ),
    "secure_user": audited("Secure the account {user}"),
    "review_user": READ_ONLY,
    "list_user_history": READ_ONLY,
    "remove_user_item": audited("Remove an item from the account {user}: {type}"),
    "suspend_user": audited("Disable {user}"),
    "restore_user": audited("Enable {user}"),
    "delete_user": audited("Delete the account {user}", {"purge": "with all messages"}),
    "create_claim_link": audited("Create a link for a new operator"),
    "add_operator": audited("Make {user} an operator"),
    "remove_operator": audited("Remove {user} from the operators"),
    # Guilds
    "find_guild": READ_ONLY,
    "find_guilds": READ_ONLY,
    "find_invites": READ_ONLY,
    "list_guilds": READ_ONLY,
    "show_guild": READ_ONLY,
    "measure_guild": READ_ONLY,
    "explain_permission": READ_ONLY,
    "list_members_as_operator": READ_ONLY,
    "list_roles_as_operator": READ_ONLY,
    "list_bans_as_operator": READ_ONLY,
    "list_invites_as_operator": READ_ONLY,
    "list_emojis_as_operator": READ_ONLY,
    "list_stickers_as_operator": READ_ONLY,
    "list_appeals_as_operator": READ_ONLY,
    "list_reports_as_operator": READ_ONLY,
    "create_guild": audited("Create the community {name} for {owner}"),
    "add_member": audited("Add {user} to {guild}", {"permissions": "with a role"}),
    "transfer_guild": audited("Transfer {guild} to {user}"),
    "export_guild_for_download": audited("Export {guild}"),
    "erase_deleted_as_operator": audited("Erase the deleted things of {guild}"),
    "delete_guild_as_operator": audited("Delete the community {guild}"),
    "list_deleted_guilds": READ_ONLY,
    "restore_guild_as_operator": audited("Restore the community {deleted_guild}"),
    "erase_guild_as_operator": audited("Erase the deleted community {deleted_guild}"),
    "grant_role": audited("Give {user} the role {role} in {guild}"),
    "revoke_role": audited("Take the role {role} from {user} in {guild}"),
    "add_ban": audited("Ban {user} from {guild}", {"delete_message_seconds": "with messages"}),
    "remove_ban": audited("Unban {user} in {guild}"),
    "create_invite": audited("Create an invite to {channel}"),
    "delete_invite": audited("Revoke the invite {code}"),
    "delete_emoji": audited("Delete the emoji {emoji} of {guild}"),
    "delete_sticker": audited("Delete the sticker {sticker} of {guild}"),
    "decide_appeal_as_operator": audited("Mark an appeal as {state}"),
    "decide_report_as_operator": audited("Mark a report as {state}"),
    "read_guild_messages": audited("Read messages of {channel}"),
    "delete_message_as_operator": audited("Delete a message of {channel}"),
    # The operator log
    "read_operator_log": READ_ONLY,
    # The server
    "list_alerts": READ_ONLY,
    "report_health": READ_ONLY,
    "report_voice": READ_ONLY,
    "delete_alert": audited("Clear the alert {key}"),
    "confirm_clock": audited("Confirm the system time"),
    "confirm_data": audited("Confirm that this server's data is the original"),
    "show_server": READ_ONLY,
    "show_figures": READ_ONLY,
    "show_server_settings": READ_ONLY,
    "change_server_settings": audited(summarize_settings_change),
    "get_server_retention": READ_ONLY,
    "preview_server_retention": READ_ONLY,
    "set_server_retention": audited(summarize_retention),
    "create_backup_key": audited("Create a key for backups"),
    "start_task": audited(summarize_task),
    "start_recovery": audited(summarize_recovery),
    "list_kept_restrictions": READ_ONLY,
    "decide_kept_restrictions": audited(summarize_decision),
    # Imported authors
    "list_authors_as_operator": READ_ONLY,
    "steer_author_as_operator": audited(
        {
            "assign": "Give {user} the old messages of {author} in {guild}",
            "decline": "Decline the request of {user} for {author} in {guild}",
            "release": "Undo the claim on {author} in {guild}",
            "restore": "Give the old roles of {author} in {guild}",
            "link": "Create a personal link for {author} in {guild}",
            "erase": "Delete the old messages of {author} in {guild}",
        }
    ),
    "record_objection": audited(
        lambda body: "Lift an objection to imports" if body.lift else "Keep a person out of imports"
    ),
    # Imports
    "describe_import_bot": READ_ONLY,
    "list_imports": READ_ONLY,
    "show_import": READ_ONLY,
    "preview_import_undo": READ_ONLY,
    "check_import": audited(
        lambda body: f"Check {'the community of a bot' if body.token else body.path} for an import"
    ),
    "steer_import": audited("{step} the import {id}"),
    "list_import_files": READ_ONLY,
    "begin_import_upload": audited("Upload the export {name}"),
    "delete_import_file": audited("Delete the export {name}"),
}

PASSWORD_LINK_OPERATIONS = {"create_person", "create_reset_link", "recover_user"}
"""Their links would not work on a server that requires single sign-on."""

EXCLUDED_OPERATIONS: dict[str, str] = {
    "create_token": "prints a token",
    "reset_bot_token": "prints a token; the owner of a bot resets it in their own settings",
    "create_user": "prints a token; `create_person` gives a link instead",
    "create_bot": "prints a token; `create_bot_for` leaves that to the bot's owner",
    "export_guild": "returns a path on the server; `export_guild_for_download` gives a link",
    "export_user": "writes the direct messages of a user to a file",
    "read_messages": "reads DMs too; `read_guild_messages` does not",
    "show_message": "reads DMs too; `read_guild_messages` does not",
    "join_guild": "needs the guild in its path; `add_member` runs it",
    "join_bot": "needs the guild in its path; `add_member` runs it",
    "report_push": "belongs to `hearth doctor`; users test their devices in their own settings",
    "show_metrics_token": "prints a token",
    "show_stats": "takes long; `start_task` runs it",
    "check_storage": "takes long; `start_task` does the same",
    "confirm_sso_removals": "the group map must be checked in the config file",
    "compact_storage": "takes long; `start_task` does the same",
    "rebuild_search": "`start_task` does the same",
    "send_backup": "takes long; `start_task` does the same",
    "create_backup": "writes all data to any directory; the console makes scheduled backups",
}
"""The remaining operator operations, each with the reason it is excluded."""
