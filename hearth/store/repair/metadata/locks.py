"""Closes whatever a lost or outdated row may have protected.

Each lock is an ordinary setting, so that the usual controls lift it.
"""

# ruff: noqa: S608
import sqlite3
from collections.abc import Iterable
from contextlib import suppress
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from hearth.core.guilds.channels import Overwrite
from hearth.core.guilds.members import Hold
from hearth.core.permissions import P
from hearth.core.users.auth.models import SUSPENDED
from hearth.core.users.relationships import RelationshipType
from hearth.core.users.settings import JSON_SETTINGS, FriendSources, UserSettingsPatch
from hearth.store.metadata.queries.channels import IS_THREAD
from hearth.store.repair.metadata.draft import Draft, in_gap
from hearth.store.repair.metadata.policies import NOBODY, POLICIES
from hearth.store.repair.metadata.shapes import MODELS, Values

MAX_NAMES = 20
"""How many objects a lock's description names."""

_PAUSE_END_MS = 4_102_444_800_000
"""The year 2100."""

# A restore uses these changes too, if the data that it replaces has a damaged table.
HIDE_CHANNEL = "overwrites = hide_channel(overwrites, guild_id), published = 0"
PAUSE_INVITES = f"invites_disabled_until_ms = {_PAUSE_END_MS}"
NO_PERMISSIONS = "permissions = 0"
READ_ONLY_MEMBER = (
    f"roles = '[]', temporary = 0, holds = holds | {Hold.QUEUE}"
    " * (user_id <> (SELECT owner_id FROM guilds WHERE id = guild_id))"
)


class Lock(NamedTuple):
    """A change to the rows that match `where`, by default the doubted ones.

    `change` is a SET clause, or empty to delete them. `text` names them, and `remedy` says how to
    lift the lock.
    """

    table: str
    change: str
    text: str
    remedy: str
    where: str = ""
    concerns_guild: bool = True


class AppliedLock(NamedTuple):
    """A lock's description for the operator, and for the owner of each guild."""

    text: str
    by_guild: dict[int, str]


def _doubted(table: str, columns: str) -> str:
    return f"(SELECT {columns} FROM doubted_{table})"


def _affects(column: str, source: str, *tables: str) -> str:
    """Return the condition that a doubted or unknown row of `tables` may belong to `column`."""
    conditions = (f"{column} IN {_doubted(table, source)} OR {in_gap(table)}" for table in tables)
    return f"({' OR '.join(conditions)})"


def _revoke(table: str) -> Lock:
    return Lock(table, "", f"Revoked {POLICIES[table].label}", "Their owners can create new ones.")


def may_show_deleted(doubt: str) -> str:
    """Return the condition that a channel or one of its threads may have been deleted.

    `doubt` selects the doubted channels that count as such.
    """
    is_unsure = (
        f"(id IN (SELECT id FROM doubted_channels WHERE {doubt})"
        f" OR id IN {_doubted('deleted_channels', 'channel_id')}"
        f" OR {in_gap('deleted_channels', 'id')})"
    )
    # A thread has no permissions of its own, so only its channel can hide it.
    parents = f"SELECT parent_id FROM channels WHERE {IS_THREAD} AND {is_unsure}"
    return f"({is_unsure} OR id IN ({parents}))"


_OPEN_CHANNEL = f"guild_id NOT NULL AND NOT {IS_THREAD}"
_HIDES_FROM_ROLE = (
    "EXISTS (SELECT 1 FROM json_each(overwrites) WHERE value ->> 'type' = 0"
    f" AND value ->> 'id' <> guild_id AND value ->> 'deny' & {P.VIEW_CHANNEL:d})"
)
_MAY_SHOW_DELETED = may_show_deleted("true")
_DOUBTED_DEPARTURE = f"(guild_id, user_id) IN {_doubted('departures', 'guild_id, user_id')}"
_IS_BANNED = "(guild_id, user_id) IN (SELECT guild_id, user_id FROM bans)"
_UNCERTAIN_PRIVACY = (
    f"id IN (SELECT user_id FROM doubted_settings WHERE kind = {JSON_SETTINGS})"
    f" OR {in_gap('relationships')}"
)
_PRIVATE_USERS = (
    f"FROM users WHERE NOT bot AND imported_in IS NULL AND id NOT IN deleted_users"
    f" AND ({_UNCERTAIN_PRIVACY})"
)
_GATES = "bans", "departures", "members", "welcomes", "automod_rules"
_ASK_USERS = "Ask these users to check their privacy settings."

LOCKS = (
    Lock(
        "accounts",
        f"disabled = {SUSPENDED}, operator = 0",
        "Suspended accounts",
        "Some may have been deleted or suspended on purpose. For the others, run"
        " `hearth admin user enable NAME`, and for operators `hearth admin operator add NAME`.",
        f"user_id IN {_doubted('accounts', 'user_id')} AND user_id NOT IN deleted_users",
    ),
    Lock(
        "credentials",
        "password_hash = ''",
        "Accounts that need a new password",
        "Run `hearth admin user reset NAME`.",
    ),
    Lock(
        "second_factors",
        "secret = zeroblob(64)",
        "Accounts that now need a backup code to log in",
        "Without one, run `hearth admin user reset NAME --remove-second-factor`.",
    ),
    Lock(
        "tokens",
        "",
        "Ended sessions and bot tokens",
        "Users must log in again, and bots need a new token.",
        "hash IN (SELECT hash FROM doubted_tokens WHERE _unsure <> 'address')"
        f" OR user_id IN {_doubted('accounts', 'user_id')}"
        " OR user_id IN (SELECT id FROM users WHERE NOT bot"
        f" AND {_affects('id', 'user_id', 'identities')})"
        " OR user_id IN (SELECT id FROM users WHERE bot"
        f" AND {_affects('id', 'bot_id', 'applications')} EXCEPT SELECT bot_id FROM applications)",
    ),
    *map(
        _revoke,
        (
            "passkeys",
            "identities",
            "mail_addresses",
            "links",
            "authorizations",
            "access_tokens",
            "join_requests",
            "invites",
            "invite_targets",
            "webhooks",
            "claims",
            "scheduled_messages",
        ),
    ),
    Lock("ban_sweeps", "", "Canceled message deletions after bans", "Delete the messages again."),
    Lock(
        "applications",
        "secret_hash = NULL, bot_public = 0, redirect_uris = '[]',"
        " interactions_endpoint_url = NULL",
        "Applications without their client secret and URLs",
        "Their owners can set them again in the developer portal.",
    ),
    Lock(
        "guilds",
        f"owner_id = {NOBODY}",
        "Communities without an owner",
        "Some may have been deleted, so ask their last owners first. For the others, the operator"
        " can run `hearth admin guild join` and `hearth admin guild transfer`.",
        "id IN (SELECT id FROM doubted_guilds WHERE _unsure LIKE '%owner_id%')",
    ),
    Lock(
        "guilds",
        "widget_enabled = 0, features ="
        " (SELECT json_group_array(value) FROM json_each(features) WHERE value <> 'DISCOVERABLE')",
        "Communities with uncertain settings",
        "Their widget and discovery are off. The owner should check all community settings.",
    ),
    Lock(
        "guilds",
        PAUSE_INVITES,
        "Communities with paused invites",
        "The owner should check the bans, members, rules and AutoMod, and then end the pause under"
        " Community settings → Raid protection.",
        f"id IN {_doubted('guilds', 'id')} OR {_affects('id', 'guild_id', *_GATES)}",
    ),
    Lock(
        "channels",
        HIDE_CHANNEL,
        "Hidden channels that may have been deleted, or may have deleted threads",
        "Only administrators can see them. The owner should first delete again whatever was"
        " deleted, and then check the others' age restrictions and edit their permissions.",
        f"{_OPEN_CHANNEL} AND {_MAY_SHOW_DELETED}",
    ),
    Lock(
        "channels",
        HIDE_CHANNEL,
        "Channels that only administrators can see",
        "The owner should check the members' roles, and then edit each channel's permissions.",
        f"{_OPEN_CHANNEL} AND {_MAY_SHOW_DELETED} IS NOT TRUE"
        f" AND {_affects('guild_id', 'guild_id', 'members')} AND {_HIDES_FROM_ROLE}",
    ),
    Lock(
        "channels",
        "locked = 1, invitable = 0",
        "Locked threads",
        "Some may have been deleted or renamed. A moderator can delete or unlock them.",
        f"{IS_THREAD} AND id IN {_doubted('channels', 'id')}",
    ),
    Lock(
        "channels",
        "published = 0",
        "Channels that left the public archive",
        "The owner can publish them again.",
        f"published AND {in_gap('archive_consents')}",
    ),
    Lock(
        "roles",
        NO_PERMISSIONS,
        "Roles without permissions",
        "The owner can set their permissions and order under Community settings → Roles.",
    ),
    Lock(
        "members",
        "",
        "Members who were removed because they are banned",
        "A moderator can unban and invite them.",
        "(guild_id, user_id) IN"
        " (SELECT guild_id, user_id FROM bans EXCEPT SELECT id, owner_id FROM guilds)",
    ),
    Lock(
        "members",
        READ_ONLY_MEMBER,
        "Members who have no roles and can only read",
        "A moderator can let them in under Community settings → Raid protection.",
    ),
    Lock(
        "departures",
        "expelled = 1, queued = 1",
        "Former members who can only read if they return",
        "A moderator can then let them in under Community settings → Raid protection.",
        f"{_DOUBTED_DEPARTURE} AND NOT {_IS_BANNED}",
    ),
    Lock(
        "departures",
        "expelled = 1, queued = 1",
        "Banned users whose other sanctions are uncertain",
        "They stay banned.",
        f"{_DOUBTED_DEPARTURE} AND {_IS_BANNED}",
    ),
    Lock(
        "integrations",
        f"user_id = {NOBODY}, is_cap_deferred = 0",
        "Bots that no member is responsible for",
        "The owner can add them again.",
    ),
    Lock(
        "commands",
        "default_member_permissions = 0",
        "Commands that only administrators can use",
        "Their bots can register them again.",
    ),
    Lock(
        "command_permissions",
        "overwrites = json_array(json_object('id', guild_id, 'type', 1,"
        " 'permission', json('false')))",
        "Command permissions that now deny everyone",
        "The owner can set them under Community settings → Integrations → Bots.",
    ),
    Lock(
        "retention_rules",
        "",
        "Retention rules that are off",
        "Set the channels' exemptions again first, and then the rules.",
        # A guild's rule would reach a channel whose exemption is lost.
        f"target_id IN {_doubted('retention_rules', 'target_id')}"
        f" OR (target_id > 0 AND {_affects('target_id', 'guild_id', 'retention_rules')})",
    ),
    Lock(
        "relationships",
        f"type = {RelationshipType.BLOCKED:d}",
        "Users whose uncertain friendships became blocks",
        "They can unblock each other.",
    ),
    Lock(
        "settings",
        "data = CAST(json_remove(CAST(data AS TEXT), '$.custom_status') AS BLOB)",
        "Users whose custom status was cleared",
        "They can set it again.",
        f"kind = {JSON_SETTINGS} AND (user_id, kind) IN {_doubted('settings', 'user_id, kind')}"
        " AND iif(json_valid(CAST(data AS TEXT)), CAST(data AS TEXT) ->> 'custom_status', NULL)"
        " NOT NULL",
    ),
    Lock(
        "settings",
        "data = restrict_contact(data,"
        " (SELECT json_group_array(guild_id) FROM members m WHERE m.user_id = settings.user_id))",
        "Users whom only friends can contact",
        _ASK_USERS,
        f"kind = {JSON_SETTINGS} AND user_id IN (SELECT id {_PRIVATE_USERS})",
    ),
    Lock(
        "archive_consents",
        "choice = 'none'",
        "Users whom the public archive hides",
        _ASK_USERS,
        concerns_guild=False,
    ),
    Lock(
        "bridge_consents",
        "enabled = 0",
        "Users whose messages don't cross the bridge",
        _ASK_USERS,
        concerns_guild=False,
    ),
    Lock(
        "imported_authors",
        "roles = '[]', state = max(state,"
        " coalesce((SELECT state FROM objections o WHERE o.mark = imported_authors.mark), 0))",
        "Imported authors whose claim restores no roles",
        "A moderator can assign their roles.",
    ),
    Lock(
        "bridge_members",
        "roles = '[]'",
        "Members whose roles on Discord are unknown",
        "Check their bans and timeouts there before you resume the bridge.",
    ),
    Lock(
        "former_access",
        f"allow = 0, deny = deny | {P.VIEW_CHANNEL:d}",
        "Channel permissions that a claim no longer restores",
        "A moderator can grant them.",
    ),
)


def define_lock_functions(sql: sqlite3.Connection) -> None:
    """Define the SQL functions that the locks' changes call."""
    sql.create_function("hide_channel", 2, _hide_channel)
    sql.create_function("restrict_contact", 2, _restrict_contact)


def apply_locks(draft: Draft, locks: Iterable[Lock]) -> list[AppliedLock]:
    """Apply the locks, and describe those that have affected anything."""
    sql = draft.sql
    define_lock_functions(sql)
    sql.execute(f"INSERT OR IGNORE INTO settings SELECT id, {JSON_SETTINGS}, x'' {_PRIVATE_USERS}")
    applied: list[AppliedLock] = []
    for lock in locks:
        key = ", ".join(MODELS[lock.table].key)
        where = lock.where or f"({key}) IN {_doubted(lock.table, key)}"
        names = _Names()
        by_guild: dict[int, _Names] = {}
        for row in draft.select(f"SELECT * FROM {lock.table} WHERE {where}"):
            name = name_row(draft, row)
            names.add(name)
            guild_id = row.get("id" if lock.table == "guilds" else "guild_id")
            if guild_id is not None and lock.concerns_guild:
                # Not every reader of the audit log may know the names of private channels.
                is_private = lock.table in ("channels", "webhooks")
                by_guild.setdefault(guild_id, _Names()).add(str(row["id"]) if is_private else name)
        if not names.count:
            continue
        if lock.change:
            sql.execute(f"UPDATE {lock.table} SET {lock.change} WHERE {where}")
        else:
            sql.execute(f"DELETE FROM {lock.table} WHERE {where}")
        texts = {guild_id: each.describe(lock) for guild_id, each in by_guild.items()}
        applied.append(AppliedLock(names.describe(lock), texts))
    return applied


def name_row(draft: Draft, row: Values) -> str:
    """Return the name of a row, or of its user or guild. It is empty if there is none."""
    name = row.get("username") or row.get("name") or row.get("filename")
    if not name and (user := draft.find("users", {"id": row.get("user_id")})):
        name = user["username"]
    if not name and (guild := draft.find("guilds", {"id": row.get("guild_id")})):
        name = guild["name"]
    return "".join(filter(str.isprintable, name or ""))


class _Names:
    """A count, and the first few names."""

    def __init__(self) -> None:
        self.count = 0
        self._names: list[str] = []

    def add(self, name: str) -> None:
        self.count += 1
        if name and len(self._names) <= MAX_NAMES and name not in self._names:
            self._names.append(name if len(self._names) < MAX_NAMES else "…")

    def describe(self, lock: Lock) -> str:
        names = f" ({', '.join(self._names)})" if self._names else ""
        return f"{lock.text}: {self.count}{names}. {lock.remedy}"


def _hide_channel(text: str, guild_id: int) -> str:
    """Take VIEW_CHANNEL from everyone, and keep the rest of the overwrites for the owner."""
    overwrites = {
        each.id: replace(each, allow=each.allow & ~P.VIEW_CHANNEL)
        for each in msgspec.json.decode(text, type=list[Overwrite])
    }
    everyone = overwrites.get(guild_id, Overwrite(guild_id, 0))
    overwrites[guild_id] = replace(everyone, type=0, deny=everyone.deny | P.VIEW_CHANNEL)
    return msgspec.json.encode([*overwrites.values()]).decode()


def _restrict_contact(data: bytes, guild_ids: str) -> bytes:
    settings = UserSettingsPatch()
    with suppress(msgspec.DecodeError, UnicodeError):
        settings = msgspec.json.decode(data, type=UserSettingsPatch)
    settings.default_guilds_restricted = True
    settings.restricted_guilds = msgspec.json.decode(guild_ids)
    settings.friend_source_flags = FriendSources()
    return msgspec.json.encode(settings)
