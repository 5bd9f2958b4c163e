"""Metadata consistency checks for `hearth admin check`."""

from collections import defaultdict
from collections.abc import Sequence
from typing import Any

import msgspec

from hearth.core.guilds.channels import ChannelType
from hearth.core.outbox import REFRESH_MEMBERS, RESTORE_MEMBERS
from hearth.store.metadata.base import is_live_sql
from hearth.store.metadata.queries.outbox import OUTBOX
from hearth.store.metadata.schema import TABLES
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

_BATCH_SIZE = 10_000
"""Number of rows that are read at a time."""


def find_problems(connection: SqlConnection, *, checks_integrity: bool = True) -> list[str]:
    """Return a message for each problem found."""
    problems = connection.check_integrity() if checks_integrity else []
    if problems:
        return problems  # Further checks on a corrupt file are meaningless.
    problems += connection.check_foreign_keys()
    for table in TABLES:
        problems += check_table(connection, table)
    broken = bool(problems)
    for check in (_check_owners, _check_parents, _check_roles, _check_recipients):
        try:
            problems += check(connection)
        except Exception:
            # Caused by a row that was already reported.
            if not broken:
                raise
    return problems


def check_table(connection: SqlConnection, table: Table[Any]) -> list[str]:
    """Report rows with invalid UTF-8, or with JSON that does not match its type."""
    table.few(connection, "LIMIT 0")  # Raises an error if the schema has lost a column.
    texts = table.text_columns
    keys = [connection.to_hex(name) if name in table.bytes_columns else name for name in table.key]
    order = ", ".join(table.key)
    problems: list[str] = []
    start = 0
    rows: Sequence[Sequence[Any]] = [[]] if texts else []
    while rows:
        source = f"FROM {table.name} ORDER BY {order} LIMIT {_BATCH_SIZE} OFFSET {start}"
        rows = _read(connection, keys, texts, source)
        start += _BATCH_SIZE
        for row in rows:
            for column, value in zip(texts, row[len(keys) :], strict=True):
                if (fault := check_value(table, column, value)) is not None:
                    names = zip(table.key, row, strict=False)
                    key = ", ".join(f"{name} {_format_key(value)}" for name, value in names)
                    problems.append(f"Table {table.name}, {key}: {column} is {fault}.")
    return problems


def _read(
    connection: SqlConnection, keys: list[str], texts: list[str], source: str
) -> Sequence[Sequence[Any]]:
    """Return rows of keys and texts. If one text is not valid UTF-8, all values are bytes."""
    try:
        return connection.bulk([*keys, *texts], source)
    except Exception:  # noqa: BLE001 - what is wrong with the rows themselves, the next line raises
        columns = ", ".join(f"CAST({name} AS BLOB)" for name in [*keys, *texts])
        return connection.all(f"SELECT {columns} {source}")


def _format_key(key: int | str | bytes) -> int | str:
    return key.decode(errors="backslashreplace") if isinstance(key, bytes) else key


def check_value(table: Table[Any], column: str, value: str | bytes | None) -> str | None:
    """Return what is wrong with one text."""
    if value is None:
        return None
    try:
        text = value.decode() if isinstance(value, bytes) else value
    except UnicodeDecodeError:
        return "not valid UTF-8"
    if column in table.json_columns:
        try:
            msgspec.json.decode(text)
            table.decode_field(column, text)
        except (msgspec.DecodeError, UnicodeError):
            return "not the expected JSON"
    return None


def _check_owners(connection: SqlConnection) -> list[str]:
    """Find guilds without their @everyone role, or whose owner is not a member."""
    source = (
        "FROM guilds g LEFT JOIN roles r ON r.id = g.id AND r.guild_id = g.id"
        " LEFT JOIN members m ON m.guild_id = g.id AND m.user_id = g.owner_id"
        f" WHERE (r.id IS NULL OR m.user_id IS NULL) AND {is_live_sql('g.id')} ORDER BY g.id"
    )
    problems: list[str] = []
    columns = ["g.id", "g.owner_id", "r.id", "m.user_id"]
    for guild_id, owner_id, role_id, user_id in connection.bulk(columns, source):
        if role_id is None:
            problems.append(f"Guild {guild_id} has no @everyone role.")
        if user_id is None:
            problems.append(f"Guild {guild_id} is owned by user {owner_id}, who is not a member.")
    return problems


def _check_parents(connection: SqlConnection) -> list[str]:
    """Find channels and threads under a channel that is not in their guild."""
    source = (
        "FROM channels c LEFT JOIN channels p ON p.id = c.parent_id"  # noqa: S608
        " WHERE c.parent_id IS NOT NULL AND (p.id IS NULL OR p.guild_id <> c.guild_id)"
        # The category of a deleted channel may be erased before the channel.
        " AND c.id NOT IN (SELECT channel_id FROM deleted_channels)"
        f" AND {is_live_sql('c.guild_id')} ORDER BY c.id"
    )
    return [
        f"Channel {channel_id} is under channel {parent_id}, which is not in its guild."
        for channel_id, parent_id in connection.bulk(["c.id", "c.parent_id"], source)
    ]


def _check_roles(connection: SqlConnection) -> list[str]:
    """Find members with a role that their guild does not have, and that no batch will remove."""
    pending = OUTBOX.few(
        connection, "WHERE operation IN (?, ?)", [REFRESH_MEMBERS, RESTORE_MEMBERS]
    )
    changing = {entry.params["guild_id"] for entry in pending}
    roles: defaultdict[int, set[int]] = defaultdict(set)
    for guild_id, role_id in connection.bulk(["guild_id", "id"], "FROM roles"):
        roles[guild_id].add(role_id)
    source = "FROM members WHERE roles <> '[]' ORDER BY guild_id, user_id"
    return [
        f"Member {user_id} of guild {guild_id} has role {role_id}, which is not in the guild."
        for guild_id, user_id, text in connection.bulk(["guild_id", "user_id", "roles"], source)
        for role_id in msgspec.json.decode(text, type=list[int])
        if role_id not in roles[guild_id] and guild_id not in changing
    ]


def _check_recipients(connection: SqlConnection) -> list[str]:
    """Find recipients of guild channels, and group DMs whose owner is not in them."""
    source = (
        "FROM recipients r JOIN channels c ON c.id = r.channel_id"
        " WHERE c.guild_id IS NOT NULL ORDER BY r.channel_id, r.user_id"
    )
    problems = [
        f"User {user_id} is a recipient of channel {channel_id}, which belongs to a guild."
        for channel_id, user_id in connection.bulk(["r.channel_id", "r.user_id"], source)
    ]
    source = (
        "FROM channels c JOIN users u ON u.id = c.owner_id"
        " LEFT JOIN recipients r ON r.channel_id = c.id AND r.user_id = c.owner_id"
        f" WHERE c.guild_id IS NULL AND c.type = {int(ChannelType.GROUP_DM)} AND r.user_id IS NULL"
        " ORDER BY c.id"
    )
    problems += [
        f"Group DM {channel_id} is owned by user {owner_id}, who is not in it."
        for channel_id, owner_id in connection.bulk(["c.id", "c.owner_id"], source)
    ]
    return problems
