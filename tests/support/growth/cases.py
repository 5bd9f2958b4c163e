"""The sweep's cases: a request for each operation, and a run of each job.

A client's operation gets its sample requests, and an operator's gets a body from `OPERATOR_FIELDS`.
Add a case here for a request that reaches more old data than these do.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from msgspec import structs

from hearth.core.ids import MAX_ID
from hearth.core.operations import OPERATIONS
from hearth.runtime.scopes import OperatorGuildScope, OperatorScope
from tests.support.growth.exceptions import UNMEASURED, listed
from tests.support.growth.server import JOBS
from tests.support.sweeps.account_recipes import ACCOUNT_SAMPLES
from tests.support.sweeps.recipes import IN_GUILD, NAMED, TEXT
from tests.support.sweeps.requests import Request
from tests.support.sweeps.samples import FORWARD, samples


class Case(NamedTuple):
    """An operation's request, a job's run, or a login's reads. The label starts with its name."""

    label: str
    request: Request | None = None
    job: str = ""
    login: str = ""
    """The kind of user whose READY data is read."""
    given: str = ""


RECENT_ACTIVITY = "role_mention mention everyone_mention deleted post reaction poll event kicked"
"""The kinds of objects that are created before each job runs."""

OPERATOR_FIELDS: dict[str, Any] = {
    "appeal": "{appeal}",
    "author": "{author}",
    "channel": "{channel}",
    "code": "{invite.code}",
    "emoji": "{emoji}",
    "file_days": None,
    "guild": "{guild}",
    "lift": False,
    "message": "{message}",
    "message_days": 30,
    "name": "{name}",
    "owner": "{user}",
    "permission": "SEND_MESSAGES",
    "report": "{report}",
    "role": "{role}",
    "sticker": "{sticker}",
    "user": "{member}",
    "username": "{name}",
}
"""Values for the required fields of an operator's requests."""

_REPLACED: dict[str, Request] = {request.name: request for request in ACCOUNT_SAMPLES}
_FURTHER: list[Case] = []


def use(name: str, body: Any = None, **more: Any) -> None:
    """Replace an operation's default requests."""
    _REPLACED[name] = _request(name, body, **more)


def add(label: str, body: Any = None, job: str = "", **more: Any) -> None:
    """Add a case to the operation that is the label's first word. `job` finishes its work."""
    _FURTHER.append(Case(label, _request(label.split()[0], body, **more), job))


def add_job(name: str, situation: str, given: str) -> None:
    """Add a case in which a job finds further objects."""
    _FURTHER.append(Case(f"job {name} {situation}", job=name, given=f"{RECENT_ACTIVITY} {given}"))


def all_cases() -> Iterator[Case]:
    """Yield the cases of all jobs, and of all operations that a client or an operator can call."""
    for name, operation in OPERATIONS.items():
        if name in listed(UNMEASURED):
            continue
        if name in _REPLACED:
            yield Case(name, _REPLACED[name])
        elif operation.method == "GET":
            yield from (Case(_label(request), request) for request in samples(name))
        elif operation.path or operation.op:
            yield Case(name, samples(name)[0])
        elif _is_for_operators(name):
            yield Case(name, _request(name))
    yield from (Case(f"job {name}", job=name, given=RECENT_ACTIVITY) for name in JOBS)
    yield from (Case(f"READY {kind}", login=kind) for kind in ("old_member", "busy"))
    yield from _FURTHER


def _label(request: Request) -> str:
    return " ".join([request.name, *request.parts["query"]])


def _is_for_operators(name: str) -> bool:
    return issubclass(OPERATIONS[name].scope, OperatorScope | OperatorGuildScope)


def _request(name: str, body: Any = None, **more: Any) -> Request:
    form = OPERATIONS[name].body
    if _is_for_operators(name) and form is not None:
        required = {field.name for field in structs.fields(form) if field.required}
        defaults = {key: value for key, value in OPERATOR_FIELDS.items() if key in required}
        body = defaults | (body or {})
    return Request(name, body, **more)


NO_MATCH = "zzzzqq"
IN_FORUM: dict[str, Any] = {"channel_id": "{forum}"}
WEEK_S = 7 * 86_400

# Messages
add("create_message everyone", {"content": "@everyone <@&{role}>"})
add("create_message forward", {"content": "", "message_reference": FORWARD})
add(
    "execute_webhook post",
    {"thread_name": "x"},
    webhook_id="{forum_webhook}",
    webhook_token="{forum_webhook.token}",
)
add("list_unread_states with a mention", given="mention")
add("list_recent_mentions with a mention", given="mention")
add("list_messages newest")
add("list_messages old", query={"around": "{old_message}"})
add("list_message_reactions_by_emoji popular", message_id="{popular_message}")
add("add_my_message_reaction popular", message_id="{popular_message}")
add("delete_message popular", message_id="{popular_message}")
add("get_answer_voters popular", message_id="{popular_poll}")
add("list_poll_non_voters popular", message_id="{popular_poll}")
add(
    "list_poll_non_voters private",
    channel_id="{private_poll.channel_id}",
    message_id="{private_poll}",
)
add("create_poll_vote popular", message_id="{popular_poll}")
add("guild_search no match", query={"content": NO_MATCH}, given="indexed")

# Channels and threads
add("thread_search first page", **IN_FORUM)
add("thread_search by creation", query={"sort_by": "creation_time"}, **IN_FORUM)
add("thread_search archived", query={"sort_by": "archive_time", "archived": "true"}, **IN_FORUM)
add("thread_search active", query={"archived": "false"}, **IN_FORUM)
add("thread_search no match", query={"name": NO_MATCH}, **IN_FORUM)
add("thread_search unanswered", query={"status": "unanswered"}, **IN_FORUM)
add("thread_search text", query={"text": NO_MATCH}, **IN_FORUM)
add("thread_search similar", query={"similar_to": NO_MATCH}, **IN_FORUM)
add("create_thread post", NAMED | {"message": TEXT}, **IN_FORUM)
add("create_message old post", TEXT, channel_id="{old_post}")
add("delete_channel old post", channel_id="{old_post}")
add("delete_channel forum", **IN_FORUM)
add("delete_channel empty", channel_id="{target}")
add("update_channel tags", {"available_tags": []}, **IN_FORUM)

# Members and roles
use("set_guild_mfa_level", {"level": 1}, by="user", guild_id="{owned_guild}", given="backup_code")
use("update_invite_target_users", {"target_users_file": "{owner}"})
use("list_guild_bans", query={"limit": 50})
add("delete_guild_role unused", role_id="{unused_role}")
add("update_guild_role everyone", {"permissions": "1024"}, role_id="{guild}")
add("search_guild_members no match", query={"query": NO_MATCH})
add("search_my_guilds_members no match", query={"query": NO_MATCH})
add("request_guild_members no match", IN_GUILD | {"query": NO_MATCH, "limit": 10}, **IN_GUILD)
add("add_my_message_reaction role menu", message_id="{role_menu}", emoji_name="👍", by="member")
add("accept_invite greeted", by="outsider", given="greeting", job="outbox")
add("accept_invite greeted by DM", by="outsider", given="greeting_dm", job="outbox")
add("find_guild_members first page", query={"query": ""})
add("look_up_search_users no match", query={"query": NO_MATCH, **IN_GUILD})

# Moderation
add("ban_user_from_guild with deletion", {"delete_message_seconds": WEEK_S}, given="member_message")
add("list_guild_audit_log_entries rare action", query={"action_type": 1})
add("list_guild_audit_log_entries rare target", query={"action_type": 25, "target_id": "{user}"})
add("get_pending_retention with a rule", given="lax_rule")
add("delete_guild_member old", user_id="{old_member}")
add("delete_guild_member regular", user_id="{regular}")

# Jobs with work to do
add_job("retention", "with a rule", "lax_rule")
add_job("retention", "with expired messages", "strict_rule")
add_job("expiry", "with a deleted forum", "deleted_forum next_month")
for _job in ("expiry", "polls", "reminders", "scheduled-events", "scheduled-messages", "threads"):
    add_job(_job, "when due", "next_month")

# Steps that the server takes later, or for another process
for _name in ("fetch_member_ids", "judge_newcomers", "sweep_authors", "sweep_banned"):
    use(_name, by="system", **IN_GUILD)
for _name in ("announce_role_invites", "move_guild_deadlines"):
    use(_name, by="system", **IN_GUILD)
use("replace_reader_tokens", by="system", reader_id="{owner}", **IN_GUILD)
use("delete_abandoned_channel", by="system", given="abandoned_channel", **IN_GUILD)
for _name in ("find_presence", "forget_channel_settings", "is_connected"):
    use(_name, by="system", user_id="{user}")
use("fetch_members", {"user_ids": [1]}, by="system", **IN_GUILD)

# Operators
use("join_guild", {"user": "{outsider}"}, **IN_GUILD)
use("join_bot", {"user": "{application}"}, **IN_GUILD)
use("add_member", {"user": "{outsider}"})
use("reset_bot_token", {"user": "{bot}"})
use("remove_ban", {"user": "{banned}"})
use("restore_guild_as_operator", given="deleted_guild")
use("erase_guild_as_operator", given="deleted_guild")
use("list_bans_as_operator", {"limit": 50})
use("list_members_as_operator", {"limit": 50})
use("list_users", {"limit": 50})
use("remove_user_item", {"user": "{user}", "type": "friend", "id": "{friend}"})
add("remove_user_item passkey", {"user": "{user}", "type": "passkey", "id": "{passkey}"})
use("recover_user", {"remove": {}})
use("decide_report_as_operator", {"state": "dismissed"})
use("decide_appeal_as_operator", {"state": "denied"})
use("steer_author_as_operator", {"step": "assign", "user": "{member}"})
use("list_authors_as_operator", given="author")
use("record_objection", {"id": "{author}"})
add("delete_user purge", {"purge": True}, given="member_message")
add("find_accounts no match", {"query": NO_MATCH})

# Accounts
use("get_my_application", by="bot")
use("get_my_oauth2_application", by="bot")
use("pair_voice_remote", {"code": "{remote_code}"})
add("delete_user old", {"user": "{old_member}"})
add("create_message busy", TEXT, by="busy")

# The public archive
OF_ARCHIVE: dict[str, Any] = {"by": "system", "given": "public_forum"}
use("list_archive_guilds", **OF_ARCHIVE)
use("list_archive_channels", **OF_ARCHIVE, **IN_GUILD)
use("list_archive_posts", before=str(MAX_ID), **OF_ARCHIVE, **IN_FORUM)
use("get_archive_post", post_id="{public_post}", after="0", **OF_ARCHIVE, **IN_FORUM)
use("get_archive_preview", post_id="{public_post}", **OF_ARCHIVE, **IN_FORUM)
use(
    "search_archive", {"text": "hello"}, **OF_ARCHIVE | {"given": "public_post indexed"}, **IN_FORUM
)
use("list_archive_sitemaps", **OF_ARCHIVE, **IN_FORUM)
use("get_archive_sitemap", before=str(MAX_ID), **OF_ARCHIVE, **IN_FORUM)
