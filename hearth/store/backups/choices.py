"""Keeps users' privacy and security choices through a restore or rollback, and reports the rest.

Users' choices about their own accounts come from the newer data, and revoked credentials stay
revoked. `restrictions.py` handles the decisions of moderators and operators. Both sides are SQLite
files of any version.
"""

# ruff: noqa: S608
import logging
import sqlite3
import time
from collections.abc import Iterable, Sequence
from contextlib import closing, suppress
from pathlib import Path
from typing import NamedTuple

import lmdb
import msgspec

from hearth.core.guilds.channels import ChannelType
from hearth.core.imports.bridge.models import CONSENT_EXPIRY_MARKER
from hearth.core.users.auth.models import (
    ACTIVE,
    CALENDAR_KIND,
    DELETED,
    DISABLED,
    RECOVERY_KEY_KIND,
)
from hearth.store.backups.carry_over import store_alert, tolerate_corruption
from hearth.store.messages.tables import message_key
from hearth.store.metadata.schema import TABLES
from hearth.util.atomic_write import write_atomically

logger = logging.getLogger(__name__)

GAPS_FILE = "restored"
"""File in the data directory with the start and end of each period that a restore discarded."""

MIN_SUSPICIOUS_ROWS = 50
"""If a table had this many rows and is now empty, it was lost. Users didn't choose that."""

_USER = "user_id IN people"
_MEMBER = f"{_USER} AND guild_id IN shared_guilds"
_GUILD = "guild_id IN shared_guilds"
_PAIR = f"{_USER} AND other_id IN people"
_GRANT = f"{_USER} AND application_id IN shared_applications"
_BOT = f"{_USER} AND user_id IN (SELECT id FROM main.users WHERE bot)"
_UNEXPIRED = "expires_at_ms > 1000 * strftime('%s')"
_CHARACTER_AVATAR = "path LIKE 'avatars/%' AND path <> 'avatars/' || user_id"
_ENCRYPTED = "id IN (SELECT c.id FROM newer.channels c WHERE c.roster NOT NULL)"
_SHARED = "users", "guilds", "channels", "applications"


class Choice(NamedTuple):
    """Rows that follow the newer data. `where` selects those whose owners both sides have."""

    label: str
    table: str
    where: str
    steps: str = "delete update insert"
    columns: str = ""
    """The columns to copy. Empty for all."""
    optional: bool = False
    """Whether a version without the table drops the rows without a warning."""


CHOICES = (
    Choice("passwords", "credentials", _USER),
    Choice("two-factor authentication", "second_factors", _USER),
    Choice("two-factor authentication", "recovery_codes", _USER),
    Choice("passkeys", "passkeys", _USER),
    # Only a passkey's copy is ever deleted here: a keyring may be the last one.
    Choice("DM keys", "dm_key_files", f"{_USER} AND passkey_id NOT NULL"),
    Choice("DM keys", "dm_key_files", f"{_USER} AND passkey_id IS NULL", "update insert"),
    Choice("DM keys", "dm_cards", _USER, "insert"),
    Choice("linked providers", "identities", _USER, columns="user_id issuer subject"),
    Choice("email addresses", "mail_addresses", _USER),
    Choice("email addresses", "former_addresses", _USER, optional=True),
    Choice("security history", "security_events", _USER, "insert", optional=True),
    # A newer login may be an intruder's, and its user can log in again. A bot cannot.
    Choice("session revocations", "tokens", _USER, "delete"),
    Choice("bot tokens", "tokens", _BOT, "insert", "user_id created_at_ms"),
    Choice(
        "login link revocations", "links", f"({_USER} OR kind = 'claim') AND {_UNEXPIRED}", "delete"
    ),
    Choice("login link revocations", "login_codes", _USER, "delete update"),
    Choice("recovery keys", "links", f"{_USER} AND kind = '{RECOVERY_KEY_KIND}'", "insert"),
    Choice("calendar addresses", "links", f"{_USER} AND kind = '{CALENDAR_KIND}'", "insert"),
    Choice("device removals", "devices", _USER, "delete"),
    Choice("device removals", "voice_remotes", _USER, "delete"),
    Choice("authorized applications", "authorizations", _GRANT),
    Choice("authorized applications", "authorization_codes", _GRANT, "delete update"),
    Choice("authorized applications", "access_tokens", _GRANT),
    Choice("application secrets", "applications", "bot_id IN people", "update", "secret_hash"),
    Choice("webhook URLs", "webhooks", "true", "update", "token_hash sealed_token"),
    Choice("webhook URLs", "webhooks", "true", "update", "recovered_ids", optional=True),
    Choice(
        "application settings",
        "applications",
        "bot_id IN people",
        "update",
        "bot_public bot_require_code_grant redirect_uris interactions_endpoint_url",
    ),
    Choice("application settings", "commands", "true", "update", "default_member_permissions"),
    # A token lasts as long as its person's access, so it must stay with the right person.
    Choice(
        "takeovers of webhooks and bots",
        "webhooks",
        "id IN (SELECT w.id FROM newer.webhooks w WHERE w.user_id IN people)",
        "update",
        "user_id former_user_id outlives_creator",
        optional=True,
    ),
    Choice(
        "takeovers of webhooks and bots",
        "integrations",
        "true",
        "update",
        "user_id is_cap_deferred",
        optional=True,
    ),
    Choice("invite revocations", "invites", "channel_id IN shared_channels", "delete"),
    Choice("invite limits", "invites", "true", "update", "uses targeted", optional=True),
    Choice(
        "invite limits",
        "invite_targets",
        "code IN (SELECT code FROM main.invites)",
        "update insert",
        optional=True,
    ),
    Choice("invite revocations", "join_requests", _MEMBER, "delete"),
    Choice("template revocations", "templates", _GUILD, "delete"),
    # Otherwise, a former owner could revert a transfer that has been settled since.
    Choice("settled transfers", "owner_actions", f"{_GUILD} AND NOT is_deletion", "delete"),
    Choice(
        "template contents", "templates", _GUILD, "update", "content channel_ids", optional=True
    ),
    Choice("claim code revocations", "claim_secrets", "author_id IN imported", "delete"),
    Choice("sanctions on Discord", "imported_authors", "true", "update", "banned", optional=True),
    Choice(
        "sanctions on Discord",
        "bridge_members",
        "id IN shared_users",
        "update insert",
        optional=True,
    ),
    Choice(
        "group DM removals", "recipients", f"{_USER} AND channel_id IN shared_channels", "delete"
    ),
    Choice("encryption of DMs", "rosters", "channel_id IN shared_channels", "update insert"),
    Choice("encryption of DMs", "channels", _ENCRYPTED, "update", "roster"),
    Choice("encryption of DMs", "scheduled_messages", _USER, "update", "ciphertext roster"),
    Choice("blocks and friendships", "relationships", _PAIR),
    Choice("user notes", "notes", _PAIR),
    Choice("deletions of characters", "characters", _USER, "delete", optional=True),
    Choice("deletions of characters", "assets", f"{_USER} AND {_CHARACTER_AVATAR}", "delete"),
    Choice("privacy and notification settings", "settings", _USER),
    Choice("privacy and notification settings", "notification_settings", _USER),
    Choice("public archive choices", "archive_consents", _MEMBER, "update insert"),
    Choice("bridge choices", "bridge_consents", _MEMBER, "update insert"),
    Choice(
        "channels' bridge settings",
        "bridged_channels",
        "id IN shared_channels AND id IN (SELECT b.id FROM newer.bridged_channels b"
        " WHERE b.import_id IN fetched_imports)",
        "update insert",
    ),
    Choice("display names and bios", "users", "id IN people", "update", "global_name"),
    Choice("display names and bios", "accounts", _USER, "update insert", "bio pronouns"),
    Choice("display names and bios", "members", _MEMBER, "update", "bio", optional=True),
    Choice(
        "account deactivations", "accounts", f"{_USER} AND user_id IN paused", "update", "disabled"
    ),
    Choice(
        "changes to scheduled messages",
        "scheduled_messages",
        _USER,
        "delete update",
        "content due_at_ms public",
    ),
    Choice("email delivery status", "letters", _USER, "delete"),
    Choice("message deletions", "erased_messages", "true", "insert"),
)


class Replaced(NamedTuple):
    """A column that is cleared if its value has changed. `cleanup` selects rows to delete first."""

    label: str
    table: str
    column: str
    cleanup_table: str
    cleanup: str


def _image(table: str, column: str, owner: str, path: str) -> Replaced:
    """Return the rule for a user's image. Its replacement is lost like all newer uploads."""
    cleanup = (
        f"path LIKE '{path}'"
        f" AND (user_id, coalesce(guild_id, 0), hash) IN (SELECT {owner}, {column} FROM {{rows}})"
    )
    return Replaced("removals of avatars and banners", table, column, "assets", cleanup)


REPLACED = (
    _image("users", "avatar", "id, 0", "%avatars%"),
    _image("accounts", "banner", "user_id, 0", "%banners%"),
    _image("members", "avatar", "user_id, guild_id", "%avatars%"),
    _image("members", "banner", "user_id, guild_id", "%banners%"),
    # Messages keep the avatar that they were posted with, which has a longer path.
    Replaced(
        "removals of avatars and banners",
        "characters",
        "avatar",
        "assets",
        "path IN (SELECT 'avatars/' || id FROM {rows})",
    ),
    Replaced(
        "invite revocations",
        "guilds",
        "vanity_code",
        "vanity_addresses",
        "guild_id IN (SELECT id FROM {rows})",
    ),
)


class Consequence(NamedTuple):
    """Rows that were `added`, `changed` or `removed` since the backup, and are now reverted.

    `label` describes the state after the restore. "Lifted bans" could be the undone decision too.
    """

    label: str
    table: str
    change: str
    where: str = "true"
    columns: str = ""


CONSEQUENCES = (
    Consequence("users who are banned again", "bans", "removed", _MEMBER),
    Consequence("members with their old roles", "members", "changed", _MEMBER, "roles"),
    Consequence("roles with their old permissions", "roles", "changed", columns="permissions"),
    Consequence("channels with their old permissions", "channels", "changed", columns="overwrites"),
    Consequence("AutoMod rules that are lost or reverted", "automod_rules", "added changed"),
    Consequence("role menus that are lost or reverted", "role_menus", "added removed changed"),
    Consequence(
        "deleted communities that are back",
        "guilds",
        "removed",
        "id NOT IN (SELECT guild_id FROM {side}.deleted_guilds)",
    ),
    Consequence(
        "deleted channels that are back",
        "channels",
        "removed",
        "id NOT IN (SELECT channel_id FROM {side}.deleted_channels)",
    ),
    Consequence("users with their old username", "users", "changed", "id IN people", "username"),
    Consequence("members with their old nickname", "members", "changed", _MEMBER, "nick"),
    Consequence("new accounts that are lost", "users", "added", "id NOT IN imported"),
    Consequence("new reports that are lost", "reports", "added"),
)

_NOT_KEPT = (
    "Passwords, sessions, authorized applications, blocks and privacy settings come from the"
    " backup, and later deletions are undone."
)
_ASK_USERS = "Ask users to check their security and privacy settings."
_CLEAR = "Then clear this alert."


def record_gap(data: Path, since: float, *earlier: Path) -> None:
    """Note that `data` lacks what happened from a Unix time until now, and what `earlier` lack."""
    gaps = {(since, time.time()), *(gap for each in (data, *earlier) for gap in _read_gaps(each))}
    with suppress(OSError):  # A full disk must not block a restore.
        write_atomically(data / GAPS_FILE, msgspec.json.encode(sorted(gaps)))


def descends_from(data: Path, wall: float) -> bool:
    """Return whether `data` continues from the server's state at a Unix time."""
    return find_fork(data, wall) is None


def find_fork(data: Path, wall: float) -> float | None:
    """Return the Unix time after which `data` lacks the history up to `wall`, if it does."""
    return min((since for since, until in _read_gaps(data) if since < wall <= until), default=None)


def _read_gaps(data: Path) -> list[tuple[float, float]]:
    try:
        return msgspec.json.decode((data / GAPS_FILE).read_bytes(), type=list[tuple[float, float]])
    except (OSError, ValueError):
        return []


def find_unsupported(older: str) -> list[str]:
    """Return the kinds of choices that a rollback to the metadata at a URI can't fully keep."""
    columns = {table.name: table.columns for table in TABLES}
    with closing(sqlite3.connect(older, uri=True)) as sql:
        labels = [
            choice.label
            for choice in CHOICES
            if _missing_columns(sql, choice, columns[choice.table])
        ]
    return list(dict.fromkeys(labels))


def keep_choices(
    restored: Path,
    messages: Path | None,
    newer: Sequence[str],
    *,
    expects_newer: bool = False,
) -> list[str]:
    """Copy users' choices from `newer` metadata, the newest last, into `restored`.

    `messages` is the restored message log, which backups and snapshots hold as LMDB with any
    backend.

    Return the lines that tell the operator what was kept and what was not. Any warning also becomes
    an alert, and with `expects_newer`, so does a lack of usable data. Raises OSError.
    """
    kept: list[str] = []
    lost: list[str] = []
    reverted: list[str] | None = None
    for source in newer:
        try:
            uri = f"{restored.absolute().as_uri()}?mode=rw"
            with closing(sqlite3.connect(uri, uri=True)) as sql:
                if _attach(sql, source):
                    _copy_choices(sql, messages, kept, lost)
                    _clear_replaced(sql, kept, lost)
                    reverted = _count_consequences(sql, lost)
                    _expire_lost_consents(sql)
        except sqlite3.DatabaseError as error:
            tolerate_corruption(error, "list of users' choices")
    if reverted is None:
        if expects_newer:
            store_alert(restored, "restore", _NOT_KEPT, f"{_ASK_USERS} {_CLEAR}")
        return [f"{_NOT_KEPT} {_ASK_USERS}"]
    kept = [label for label in kept if label not in lost]
    warnings: list[str] = []
    if reverted:
        warnings.append(
            f"Later changes were undone. As a result, there are: {', '.join(reverted)}."
        )
    if lost:
        warnings.append(f"These could not be carried over: {_join(lost)}. {_ASK_USERS}")
    remedy = "Repeat the changes that matter."
    if warnings:
        store_alert(restored, "restore", " ".join(reversed(warnings)), f"{remedy} {_CLEAR}")
    return [
        *([f"Kept from the newer data: {_join(kept)}."] if kept else []),
        *warnings,
        *([remedy] if warnings else []),
        "Messages that moderators, bots or retention rules deleted since are back.",
    ]


def keep_revocations(restored: Path, messages: Path | None, newer: str, since: float) -> None:
    """Repeat what is certain from `newer` metadata whose history left the backup's at `since`.

    Both had whatever is older than that Unix time, so its absence is a revocation. Raises OSError.
    """
    shared = f"created_at_ms < {int(since * 1000)}"
    choices = (
        Choice("session revocations", "tokens", f"{_USER} AND {shared}", "delete"),
        Choice("invite revocations", "invites", shared, "delete"),
        Choice("template revocations", "templates", f"{_GUILD} AND {shared}", "delete"),
        Choice("DM keys", "dm_key_files", f"{_USER} AND passkey_id IS NULL", "insert"),
        *(choice for choice in CHOICES if choice.table in ("dm_cards", "erased_messages")),
    )
    try:
        with closing(sqlite3.connect(f"{restored.absolute().as_uri()}?mode=rw", uri=True)) as sql:
            _attach(sql, newer)
            _copy_choices(sql, messages, [], [], choices=choices)
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of revocations")


def _join(labels: list[str]) -> str:
    return ", ".join(dict.fromkeys(labels))


def _attach(sql: sqlite3.Connection, source: str) -> bool:
    """Attach the newer data, and list what both have. Return False if it lacks a known account."""
    sql.execute("PRAGMA foreign_keys = ON")
    sql.execute("PRAGMA temp_store = MEMORY")
    sql.execute("ATTACH ? AS newer", [source])

    def define(name: str, select: str, *tables: str) -> None:
        sql.execute(f"CREATE TEMP TABLE {name} (id INTEGER PRIMARY KEY)")
        if all(_columns(sql, *table.split(".")) for table in tables):
            sql.execute(f"INSERT INTO temp.{name} {select}")

    with sql:
        for name in _SHARED:
            both = f"SELECT id FROM main.{name} INTERSECT SELECT id FROM newer.{name}"
            define(f"shared_{name}", both, f"main.{name}", f"newer.{name}")
        define("imported", "SELECT id FROM newer.imported_authors", "newer.imported_authors")
        accounts = "SELECT user_id FROM {}.accounts WHERE disabled = {}"
        define("deleted", accounts.format("newer", DELETED), "newer.accounts")
        define(
            "people", "SELECT id FROM shared_users WHERE id NOT IN deleted AND id NOT IN imported"
        )
        paused = f"{accounts.format('newer', DISABLED)} EXCEPT SELECT user_id FROM main.accounts"
        define("paused", f"{paused} WHERE disabled <> {ACTIVE}", "main.accounts", "newer.accounts")
        fetched = "SELECT id FROM main.imports WHERE fetched_at_ms NOT NULL"
        has_imports = "fetched_at_ms" in _columns(sql, "main", "imports")
        define("fetched_imports", fetched if has_imports else "SELECT 0")
    missing = "SELECT 1 FROM main.credentials WHERE user_id NOT IN shared_users"
    return sql.execute(missing).fetchone() is None


def _copy_choices(
    sql: sqlite3.Connection,
    messages: Path | None,
    kept: list[str],
    lost: list[str],
    *,
    choices: Sequence[Choice] = CHOICES,
) -> None:
    """Add the label of each choice that has changed to `kept` or to `lost`."""
    for choice in choices:
        try:
            with sql:
                changes = _copy_rows(sql, choice)
                if choice.table == "recipients" and _columns(sql, "main", "recipients"):
                    _replace_group_owners(sql)
                if choice.table == "dm_cards" and changes:
                    _retire_older_cards(sql)
                if choice.table == "erased_messages":
                    changes, is_possible = _erase_again(sql, messages)
                else:
                    is_possible = not _is_wiped(sql, choice, changes)
                    if _uses_missing_columns(sql, choice):
                        lost.append(choice.label)
                if not is_possible:
                    sql.rollback()
            if changes:
                (kept if is_possible else lost).append(choice.label)
        except (sqlite3.IntegrityError, lmdb.Error) as error:
            logger.warning("%s not carried over reason=%s", choice.label, error)
            lost.append(choice.label)
        except sqlite3.DatabaseError as error:
            tolerate_corruption(error, f"list of {choice.label}")
            lost.append(choice.label)


def _clear_replaced(sql: sqlite3.Connection, kept: list[str], lost: list[str]) -> None:
    """Clear the values that were removed or replaced, where the newer value can't be used."""
    for each in REPLACED:
        key, values = _shared_columns(sql, each.table, each.column)
        if not values:
            continue
        same = " AND ".join(f"other.{name} = {each.table}.{name}" for name in key)
        where = (
            f"{each.column} NOT NULL AND EXISTS (SELECT 1 FROM newer.{each.table} other"
            f" WHERE {same} AND other.{each.column} IS NOT {each.table}.{each.column})"
        )
        try:
            with sql:
                if _columns(sql, "main", each.cleanup_table):
                    named = each.cleanup.format(rows=f"main.{each.table} WHERE {where}")
                    sql.execute(f"DELETE FROM main.{each.cleanup_table} WHERE {named}")
                change = f"UPDATE main.{each.table} SET {each.column} = NULL WHERE {where}"
                if sql.execute(change).rowcount:
                    kept.append(each.label)
        except sqlite3.DatabaseError as error:
            tolerate_corruption(error, f"list of {each.label}")
            lost.append(each.label)


def _replace_group_owners(sql: sqlite3.Connection) -> None:
    """Give each group DM to its newer owner, or else to its oldest recipient."""
    sql.execute(
        "UPDATE main.channels SET owner_id = coalesce("
        " (SELECT r.user_id FROM main.recipients r JOIN newer.channels c ON c.id = r.channel_id"
        " WHERE r.channel_id = channels.id"
        " ORDER BY r.user_id IS NOT c.owner_id, r.joined_at_ms LIMIT 1), owner_id)"
        f" WHERE type = {ChannelType.GROUP_DM:d}"
        " AND owner_id IS NOT (SELECT c.owner_id FROM newer.channels c WHERE c.id = channels.id)"
    )


def _retire_older_cards(sql: sqlite3.Connection) -> None:
    """Make each user's newest card current, and delete the passkeys' copies of other keys."""
    sql.execute(
        "UPDATE main.users SET dm_card = (SELECT hash FROM main.dm_cards WHERE user_id = users.id"
        " ORDER BY published_at_ms DESC) WHERE id IN people"
        " AND id IN (SELECT user_id FROM main.dm_cards)"
    )
    sql.execute(
        "DELETE FROM main.dm_key_files WHERE passkey_id NOT NULL"
        " AND card IS NOT (SELECT dm_card FROM main.users WHERE id = dm_key_files.user_id)"
    )


def _missing_columns(sql: sqlite3.Connection, choice: Choice, newer: Iterable[str]) -> list[str]:
    """Return the `newer` columns of a choice that the restored data has no place for."""
    older = _columns(sql, "main", choice.table)
    if choice.steps == "delete" or not (older or "insert" in choice.steps):
        return []  # A revocation needs no place.
    if choice.optional:
        return []
    wanted = choice.columns.split()
    return [name for name in newer if name not in older and (name in wanted or not wanted)]


def _uses_missing_columns(sql: sqlite3.Connection, choice: Choice) -> bool:
    """Return whether a newer row has more than the default in a column that can't be copied."""
    info = sql.execute(f"PRAGMA newer.table_info({choice.table})")
    defaults = {row[1]: row[4] or "NULL" for row in info}
    missing = _missing_columns(sql, choice, defaults)
    if not missing:
        return False
    is_set = " OR ".join(f"{name} IS NOT {defaults[name]}" for name in missing)
    query = f"SELECT 1 FROM newer.{choice.table} WHERE ({choice.where}) AND ({is_set})"
    return sql.execute(query).fetchone() is not None


def _expire_lost_consents(sql: sqlite3.Connection) -> None:
    """Make a later bridge ask every member first, if the restored data can't hold opt-outs."""
    if _columns(sql, "main", "bridge_consents") or not _columns(sql, "newer", "bridge_consents"):
        return
    with sql:
        sql.execute(
            "REPLACE INTO main.cursors (consumer, n) SELECT DISTINCT ? || guild_id, ?"
            f" FROM newer.bridge_consents WHERE {_MEMBER} AND NOT enabled",
            (CONSENT_EXPIRY_MARKER, int(time.time() * 1000)),
        )


def _is_wiped(sql: sqlite3.Connection, choice: Choice, changes: int) -> bool:
    """Return whether the newer table has lost all its rows. Revocations apply regardless."""
    if choice.steps == "delete" or changes < MIN_SUSPICIOUS_ROWS:
        return False
    return sql.execute(f"SELECT 1 FROM newer.{choice.table}").fetchone() is None


def _copy_rows(sql: sqlite3.Connection, choice: Choice) -> int:
    """Make the restored rows follow the newer ones. Return how many have changed."""
    table = choice.table
    key, values = _shared_columns(sql, table, choice.columns)
    if not key:
        return 0
    same = " AND ".join(f"other.{name} = {table}.{name}" for name in key)
    match = f"FROM newer.{table} AS other WHERE {same}"
    names, everything = ", ".join(values), ", ".join(key + values)
    statements = {
        "delete": f"DELETE FROM main.{table} WHERE {choice.where}"
        f" AND NOT EXISTS (SELECT 1 {match})",
        "update": f"UPDATE main.{table} SET ({names}) = (SELECT {names} {match})"
        f" WHERE {choice.where} AND EXISTS (SELECT 1 {match})"
        f" AND ({names}) IS NOT (SELECT {names} {match})",
        "insert": f"INSERT OR IGNORE INTO main.{table} ({everything})"
        f" SELECT {everything} FROM newer.{table} WHERE {choice.where}",
    }
    steps = [step for step in choice.steps.split() if values or step != "update"]
    return sum(sql.execute(statements[step]).rowcount for step in steps)


def _erase_again(sql: sqlite3.Connection, messages: Path | None) -> tuple[int, bool]:
    """Have the server delete erased messages at its start. Return their number, and if it can."""
    if not _columns(sql, "newer", "erased_messages"):
        return 0, True
    rows = sql.execute("SELECT channel_id, id FROM newer.erased_messages")
    # A damaged log cannot be asked, and its repair may bring back any of them.
    back = list(rows) if messages is None else _select_stored(messages, rows)
    if has_outbox := bool(_columns(sql, "main", "outbox")):
        sql.executemany(
            "INSERT OR IGNORE INTO main.outbox (id, partition_id, operation, params, body) VALUES"
            " (?2, 0, 'delete_message', json_object('channel_id', ?1, 'message_id', ?2), x'c0')",
            back,
        )
    return len(back), has_outbox


def _select_stored(messages: Path, keys: Iterable[tuple[int, int]]) -> list[tuple[int, int]]:
    with (
        lmdb.open(str(messages), subdir=False, readonly=True, lock=False, max_dbs=16) as env,
        env.begin() as txn,
    ):
        table = env.open_db(b"messages", txn=txn, create=False)
        return [key for key in keys if txn.get(message_key.pack(*key), db=table) is not None]


def _count_consequences(sql: sqlite3.Connection, lost: list[str]) -> list[str]:
    """Return a label and a count for each kind of decision that is reverted."""
    found: list[str] = []
    for each in CONSEQUENCES:
        try:
            if count := _count_rows(sql, each):
                found.append(f"{each.label} ({count})")
        except sqlite3.DatabaseError as error:
            tolerate_corruption(error, f"list of {each.label}")
            lost.append(f"the count of {each.label}")
    return found


def _count_rows(sql: sqlite3.Connection, each: Consequence) -> int:
    key, values = _shared_columns(sql, each.table, each.columns)
    if not key:
        return 0

    def count_only(side: str, other: str, names: list[str]) -> int:
        rows = " EXCEPT ".join(
            f"SELECT {', '.join(names)} FROM {name}.{each.table} WHERE {where(name)}"
            for name in (side, other)
        )
        return sql.execute(f"SELECT count(*) FROM ({rows})").fetchone()[0]

    def where(side: str) -> str:
        is_unknown = "{side}" in each.where and not _columns(sql, side, f"deleted_{each.table}")
        return "true" if is_unknown else each.where.format(side=side)

    if each.change == "removed":
        return count_only("main", "newer", key)
    if each.change == "added":
        return count_only("newer", "main", key)
    different = count_only("newer", "main", key + values)
    return different - (count_only("newer", "main", key) if each.change == "changed" else 0)


def _shared_columns(
    sql: sqlite3.Connection, table: str, wanted: str
) -> tuple[list[str], list[str]]:
    """Return the primary key, and the other `wanted` columns, that both versions have."""
    newer = _columns(sql, "newer", table)
    shared = {
        name: is_key for name, is_key in _columns(sql, "main", table).items() if name in newer
    }
    key = [name for name, is_key in shared.items() if is_key]
    return key, [name for name in wanted.split() or shared if name in shared and name not in key]


def _columns(sql: sqlite3.Connection, side: str, table: str) -> dict[str, bool]:
    """Return whether each column is part of the primary key. Empty if there is no such table."""
    return {row[1]: bool(row[5]) for row in sql.execute(f"PRAGMA {side}.table_info({table})")}
