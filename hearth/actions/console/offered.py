"""The operator's operations that the console offers, and those that it leaves out.

The console refuses every operation that `OFFERED` does not name.
"""

from collections.abc import Callable, Mapping
from typing import Any

from msgspec import Struct

from hearth.actions.operator.maintenance import recovery_summary, task_summary
from hearth.actions.operator.server_settings import change_summary

Summary = str | Mapping[str, str] | Callable[[Any], str]


class Offer(Struct, frozen=True):
    """How the console runs an operation. With a `summary`, the call needs a proof and is logged."""

    summary: Summary | None = None
    options: Mapping[str, str] = {}


READS = Offer()
"""An operation that changes nothing. If it shows messages, it must write the log itself."""


def changes(summary: Summary, options: Mapping[str, str] | None = None) -> Offer:
    """Return the offer of an operation that needs a proof, and an entry in the operator log.

    `summary` is a template with fields of the request, a template for each `step`, or a function of
    the request. It must name no secret. In a template, `{user}`, `{owner}` and `{author}` become
    the person, and `{guild}`, `{channel}`, `{role}`, `{emoji}` and `{sticker}` become names.
    `options` has words for fields that are set.
    """
    return Offer(summary, options or {})


OFFERED: dict[str, Offer] = {
    # People and bots
    "find_accounts": READS,
    "list_users": READS,
    "list_bots": READS,
    "show_account": READS,
    "list_sessions": READS,
    "list_operators": READS,
    "find_deletion_obstacles": READS,
    "end_sessions": changes("Log out {user}", {"session": "one session"}),
    "create_person": changes("Create an account"),
    "create_bot_for": changes("Create a bot for {owner}"),
    "create_reset_link": changes("Create a password link for {user}"),
    "recover_user": changes(
        "Create a password link for {user}, and end their sessions",
        {
            "remove.passkeys": "without passkeys",
            "remove.identities": "without providers",
            "remove.second_factor": "without second factor",
            "remove.password": "without password and address",
        },
    ),
    "suspend_user": changes("Disable {user}"),
    "restore_user": changes("Enable {user}"),
    "delete_user": changes("Delete the account {user}", {"purge": "with all messages"}),
    "create_claim_link": changes("Create a link for a new operator"),
    "add_operator": changes("Make {user} an operator"),
    "remove_operator": changes("Remove {user} from the operators"),
    # Communities
    "find_guild": READS,
    "find_guilds": READS,
    "find_invites": READS,
    "list_guilds": READS,
    "show_guild": READS,
    "measure_guild": READS,
    "explain_permission": READS,
    "list_members_as_operator": READS,
    "list_roles_as_operator": READS,
    "list_bans_as_operator": READS,
    "list_invites_as_operator": READS,
    "list_emojis_as_operator": READS,
    "list_stickers_as_operator": READS,
    "list_appeals_as_operator": READS,
    "list_reports_as_operator": READS,
    "create_guild": changes("Create the community {name} for {owner}"),
    "add_member": changes("Add {user} to {guild}", {"permissions": "with a role"}),
    "transfer_guild": changes("Transfer {guild} to {user}"),
    "export_guild_for_download": changes("Export {guild}"),
    "erase_deleted_as_operator": changes("Erase the deleted things of {guild}"),
    "delete_guild_as_operator": changes("Delete the community {guild}"),
    "grant_role": changes("Give {user} the role {role} in {guild}"),
    "revoke_role": changes("Take the role {role} from {user} in {guild}"),
    "add_ban": changes("Ban {user} from {guild}", {"delete_message_seconds": "with messages"}),
    "remove_ban": changes("Unban {user} in {guild}"),
    "create_invite": changes("Create an invite to {channel}"),
    "delete_invite": changes("Revoke the invite {code}"),
    "delete_emoji": changes("Delete the emoji {emoji} of {guild}"),
    "delete_sticker": changes("Delete the sticker {sticker} of {guild}"),
    "decide_appeal_as_operator": changes("Mark an appeal as {state}"),
    "decide_report_as_operator": changes("Mark a report as {state}"),
    "read_guild_messages": changes("Read messages of {channel}"),
    "delete_message_as_operator": changes("Delete a message of {channel}"),
    # The operator log
    "read_operator_log": READS,
    # The server
    "list_alerts": READS,
    "report_health": READS,
    "report_voice": READS,
    "delete_alert": changes("Clear the alert {key}"),
    "show_server": READS,
    "show_figures": READS,
    "show_server_settings": READS,
    "change_server_settings": changes(change_summary),
    "create_backup_key": changes("Create a key for backups"),
    "start_task": changes(task_summary),
    "start_recovery": changes(recovery_summary),
    # Imported authors
    "list_authors_as_operator": READS,
    "steer_author_as_operator": changes(
        {
            "assign": "Give {user} the old messages of {author} in {guild}",
            "decline": "Decline the request of {user} for {author} in {guild}",
            "release": "Undo the claim on {author} in {guild}",
            "restore": "Give the old roles of {author} in {guild}",
            "link": "Create a personal link for {author} in {guild}",
            "erase": "Delete the old messages of {author} in {guild}",
        }
    ),
    "record_objection": changes(
        lambda body: "Lift an objection to imports" if body.lift else "Keep a person out of imports"
    ),
    # Imports
    "describe_import_bot": READS,
    "list_imports": READS,
    "show_import": READS,
    "preview_import_undo": READS,
    "check_import": changes(
        lambda body: f"Check {'the community of a bot' if body.token else body.path} for an import"
    ),
    "steer_import": changes("{step} the import {id}"),
    "list_import_files": READS,
    "begin_import_upload": changes("Upload the export {name}"),
    "delete_import_file": changes("Delete the export {name}"),
}

LEFT_OUT: dict[str, str] = {
    "create_token": "prints a token",
    "reset_bot_token": "prints a token; the owner of a bot resets it in their own settings",
    "create_user": "prints a token; `create_person` gives a link instead",
    "create_bot": "prints a token; `create_bot_for` leaves that to the bot's owner",
    "export_guild": "returns a path on the server; `export_guild_for_download` gives a link",
    "export_user": "writes the private messages of a person to a file",
    "read_messages": "reads private channels too; `read_guild_messages` does not",
    "show_message": "reads private channels too; `read_guild_messages` does not",
    "join_guild": "needs the guild in its path; `add_member` runs it",
    "join_bot": "needs the guild in its path; `add_member` runs it",
    "report_push": "belongs to `hearth doctor`; people test their devices in their own settings",
    "show_stats": "takes long; `start_task` runs it",
    "check_storage": "takes long; `start_task` does the same",
    "compact_storage": "takes long; `start_task` does the same",
    "rebuild_search": "`start_task` does the same",
    "send_backup": "takes long; `start_task` does the same",
    "create_backup": "writes all data to any directory; the console makes scheduled backups",
}
"""Why the other operations of the operator are not in the console."""
