"""Converts between a log file's single journal and a keyspace's journal per partition.

A consumer's cursor is `NAME` for a file and `NAME/PARTITION` for a keyspace. A conversion changes
only the target's cursors, so the source stays usable and the conversion can be repeated.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from itertools import pairwise

from hearth.core.cluster.partitions import partition_of
from hearth.core.messages.log import CONSUMERS, JournalRow
from hearth.store.cassandra.bulk.log_file import LogFile
from hearth.store.cassandra.bulk.scan import Positions, read_states, scan_journals, trimmed_rows
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.sql.database import SqlConnection

_PAGE_SIZE = 10_000


def read_aggregates(sql: SqlConnection) -> dict[int, int]:
    """Return the guild or DM of every channel."""
    query = "SELECT id, coalesce(guild_id, id) FROM channels WHERE id > ? ORDER BY id LIMIT ?"
    aggregates: dict[int, int] = {}
    while rows := sql.all(query, (next(reversed(aggregates), -1), _PAGE_SIZE)):
        aggregates |= {row[0]: row[1] for row in rows}
    return aggregates


def split_journal(
    file: LogFile, sql: SqlConnection, aggregates: Mapping[int, int]
) -> Iterator[tuple[int, JournalRow]]:
    """Yield a file's journal by partition, and finally store the matching cursors."""
    cursors, converted, ends = _read_cursors(sql), dict[str, int](), Counter[int]()
    for row in file.journal():
        parts = defaultdict[int, list[tuple[int, int, int]]](list)
        for entry in row.entries:
            parts[partition_of(aggregates.get(entry[1], entry[1]))].append(entry)
        for partition, entries in parts.items():
            ends[partition] += 1
            for name in CONSUMERS:
                if row.n <= cursors[name]:
                    converted[f"{name}/{partition}"] = ends[partition]
            yield partition, JournalRow(ends[partition], tuple(entries))
    _replace_cursors(sql, "/%", converted)


def merge_journals(
    connection: CassandraConnection, ends: Positions, file: LogFile, sql: SqlConnection
) -> None:
    """Append the journals to a file, and store the matching cursors.

    No order suits every consumer, so some may see rows again. That is harmless except for `unread`,
    which counts thread messages. The rows that it has read therefore come first.
    """
    cursors, starts = _read_cursors(sql), trimmed_rows(read_states(connection))

    def read_by(*names: str) -> Positions:
        return {
            part: max(starts[part], min(end, *(cursors[f"{name}/{part}"] for name in names)))
            for part, end in ends.items()
        }

    converted: dict[str, int] = {}
    last = file.append_row(())  # Every cursor must name an existing row.
    stages = read_by(*CONSUMERS), read_by("unread", "notifications"), read_by("unread")
    for after, until in pairwise([starts, *stages, ends]):
        for partition, row in scan_journals(connection, after, until):
            for name in CONSUMERS:
                if row.n > cursors[f"{name}/{partition}"]:
                    converted.setdefault(name, last)
            last = file.append_row(row.entries)
    _replace_cursors(sql, "", dict.fromkeys(CONSUMERS, last) | converted)


def _read_cursors(sql: SqlConnection) -> Counter[str]:
    return Counter({row[0]: row[1] for row in sql.all("SELECT consumer, n FROM cursors")})


def _replace_cursors(sql: SqlConnection, suffix: str, cursors: Mapping[str, int]) -> None:
    sql.begin(write=True)
    try:
        for name in CONSUMERS:
            sql.execute("DELETE FROM cursors WHERE consumer LIKE ?", (name + suffix,))
        for row in cursors.items():
            sql.execute("INSERT INTO cursors (consumer, n) VALUES (?, ?)", row)
        sql.commit()
    except BaseException:
        sql.rollback()
        raise
