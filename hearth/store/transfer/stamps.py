"""The stamps that transfers read and write, without a runtime."""

import secrets

from hearth.core.operator.stamps import (
    BUCKET_TAKEOVER_CURSOR,
    DOUBT_CURSOR,
    STAMP_MARKER,
    Stamp,
    StampHistory,
)
from hearth.store.sql.database import SqlConnection


def has_doubt(sql: SqlConnection) -> bool:
    """Return whether this data may be a copy even if it knows the latest stamps."""
    return bool(sql.all("SELECT 1 FROM cursors WHERE consumer = ? AND n > 0", (DOUBT_CURSOR,)))


def confirm_for_bucket(sql: SqlConnection) -> None:
    """Let this data delete in its bucket, even if it has a doubt."""
    insert = (
        "INSERT INTO cursors (consumer, n) VALUES (?, 1) ON CONFLICT (consumer) DO UPDATE SET n = 1"
    )
    sql.execute(insert, (BUCKET_TAKEOVER_CURSOR,))


def read_history(sql: SqlConnection, kind: str) -> StampHistory:
    """Return the stamps that this data has written to one kind of store."""
    prefix = f"{STAMP_MARKER}{kind}/"
    rows = sql.all("SELECT consumer, n FROM cursors WHERE consumer LIKE ?", (f"{prefix}%",))
    return {int(name.removeprefix(prefix)): term for name, term in rows}


def add_to_history(sql: SqlConnection, kind: str, stamp: Stamp | None = None) -> Stamp:
    """Record a stamp, or else the first one of a new term, and return it."""
    if stamp is None:
        value = max(read_history(sql, kind), default=0) + 1 + secrets.randbits(32)
        stamp = Stamp(value, value)
    insert = "INSERT INTO cursors (consumer, n) VALUES (?, ?) ON CONFLICT DO NOTHING"
    sql.execute(insert, (f"{STAMP_MARKER}{kind}/{stamp.value}", stamp.term))
    return stamp
