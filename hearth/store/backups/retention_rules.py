"""Keeps restored retention rules from repeating the loss that a restore is meant to repair."""

import sqlite3

import msgspec

from hearth.core.moderation.retention.models import GRACE_MS, RetentionLimits, loosest
from hearth.store.sql.sqlite_tools import column_names


def loosen_rules(new: sqlite3.Connection, old: sqlite3.Connection) -> None:
    """Give each target that both databases have the looser of its two rules."""
    columns = column_names(old, "retention_rules")
    if not (columns and column_names(new, "retention_rules")):
        return
    restored, newer, off = _read_limits(old), _read_limits(new), RetentionLimits()
    for target_id in restored.keys() | newer.keys():
        if not (_find_target(new, target_id) and (target := _find_target(old, target_id))):
            continue
        limits = loosest(restored.get(target_id, off), newer.get(target_id, off)).normalized()
        if limits == off:
            old.execute("DELETE FROM retention_rules WHERE target_id = ?", [target_id])
        elif limits != restored.get(target_id):
            old.execute(
                "INSERT INTO retention_rules"
                " (target_id, guild_id, channel_id, limits, revision, interim, wait_ms, clock_ms)"
                " VALUES (?, ?, ?, ?, 0, '{}', 0, 0)"
                " ON CONFLICT (target_id) DO UPDATE SET limits = excluded.limits",
                [target_id, *target, msgspec.json.encode(limits).decode()],
            )
    if "author_id" not in columns:  # That version would apply a guild's rule to exempt channels.
        old.execute(
            "DELETE FROM retention_rules WHERE target_id IN"
            " (SELECT guild_id FROM retention_rules WHERE json_extract(limits, '$.exempt'))"
        )


def restart_rules(sql: sqlite3.Connection) -> list[str]:
    """Restart every grace period, and return a description of each rule."""
    if not (columns := column_names(sql, "retention_rules")):
        return []
    sql.execute("UPDATE retention_rules SET wait_ms = ?, interim = '{}'", [GRACE_MS])
    if "author_id" in columns:
        sql.execute("UPDATE retention_rules SET author_id = NULL")
    rules = _read_limits(sql).items()
    return [limits.describe(*_find_names(sql, id)) for id, limits in rules if not limits.is_off]


def _find_names(sql: sqlite3.Connection, target_id: int) -> tuple[str | None, str | None]:
    """Return the names of a target's guild and channel."""
    guild_id, channel_id = _find_target(sql, target_id) or (None, None)
    query = (
        "SELECT (SELECT name FROM guilds WHERE id = ?), (SELECT name FROM channels WHERE id = ?)"
    )
    return sql.execute(query, [guild_id, channel_id]).fetchone()


def _read_limits(sql: sqlite3.Connection) -> dict[int, RetentionLimits]:
    rows = sql.execute("SELECT target_id, limits FROM retention_rules")
    return {id: msgspec.json.decode(limits, type=RetentionLimits) for id, limits in rows}


def _find_target(sql: sqlite3.Connection, id: int) -> tuple[int | None, int | None] | None:
    """Return a target's guild and channel IDs, or None if it doesn't exist."""
    if id < 0:
        return sql.execute("SELECT guild_id, id FROM channels WHERE id = ?", [-id]).fetchone()
    if id > 0:
        return sql.execute("SELECT id, NULL FROM guilds WHERE id = ?", [id]).fetchone()
    return None, None
