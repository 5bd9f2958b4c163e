"""Copies a keyspace into a new log file, also while leaders write.

A scan alone would see each message at a different time. The export therefore follows the journals,
and reads every message again that has changed since the scan began.
"""

import time
from collections.abc import Callable, Container, Mapping

from hearth.core.batches import batched
from hearth.core.messages.log import EntryKind
from hearth.core.ports.errors import StorageOpenError
from hearth.store.cassandra.bulk.content import (
    Content,
    ContentHash,
    CopyResult,
    MessageKey,
    Pins,
    digest,
)
from hearth.store.cassandra.bulk.journals import merge_journals
from hearth.store.cassandra.bulk.log_file import BATCH_MESSAGES, LogFile
from hearth.store.cassandra.bulk.scan import (
    Positions,
    last_rows,
    read_heads,
    read_messages,
    read_states,
    scan_journals,
    scan_keys,
    settled_rows,
)
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.sql.database import SqlConnection

FOLLOW_INTERVAL_S = 30.0
"""How often a scan catches up. Leaders retain their journals for much longer."""

_LOST = Content(b"")
"""Stands for a listed message without a record, so that backups report and repair it."""


class KeyspaceExport:
    """One copy. Methods raise `StorageUnavailableError`, and the errors of `checkpoint`."""

    def __init__(
        self, connection: CassandraConnection, file: LogFile, checkpoint: Callable[[int], None]
    ) -> None:
        """`checkpoint` is called with the number of bytes before each write."""
        self._connection, self._file, self._checkpoint = connection, file, checkpoint
        self._positions = settled_rows(read_states(connection))
        self._channel_ids: set[int] = set()

    def scan(self) -> ContentHash:
        """Copy all messages. Return their hash, which is exact only if nobody writes."""
        connection, total = self._connection, ContentHash()
        followed_at = time.monotonic()
        for keys in scan_keys(connection, read_heads(connection)):
            found = read_messages(connection, keys)
            messages = {key: found.get(key, _LOST).recount() for key in keys}
            self._put(messages)
            for key, content in messages.items():
                total.add_message(key[0], digest(key, content))
            if time.monotonic() > followed_at + FOLLOW_INTERVAL_S:
                self.catch_up()
                followed_at = time.monotonic()
        return total

    def catch_up(self, until: Positions | None = None) -> set[MessageKey]:
        """Copy the messages that have changed up to these settled rows. Return their keys."""
        connection, after = self._connection, self._positions
        until = until or settled_rows(read_states(connection))
        until = {partition: max(row, after[partition]) for partition, row in until.items()}
        changed: set[MessageKey] = set()
        missing = sum(until.values()) - sum(after.values())
        for _, row in scan_journals(connection, after, until):
            changed.update((channel_id, id) for _, channel_id, id in row.entries)
            missing -= 1
        if missing:
            raise StorageOpenError("The copy fell too far behind new messages. Try again.")
        for keys in batched(sorted(changed), BATCH_MESSAGES):
            found = read_messages(connection, keys)
            self._put({key: found[key].recount() if key in found else None for key in keys})
        self._positions = until
        return changed

    def retain_channels(self, existing: Container[int]) -> None:
        """Delete all other channels. No journal lists the messages of a purge."""
        for channel_id in self._channel_ids:
            if channel_id not in existing:
                self._file.delete_channel(channel_id)

    def copy_pins(self) -> dict[int, Pins]:
        """Copy and return the pins of the copied messages."""
        pins = {
            channel_id: [pin for pin in head.pins if self._file.get((channel_id, pin[1]))]
            for channel_id, head in read_heads(self._connection).items()
        }
        self._file.put_pins(pins)
        return pins

    def copy_journals(self, sql: SqlConnection) -> None:
        """Copy the journals, and convert the cursors in `sql`."""
        file = self._file
        merge_journals(self._connection, self._positions, file, sql)
        # Tell the consumers about purges, and about changes that overtook the last read.
        corrections: dict[MessageKey, EntryKind] = {}
        for row in file.journal():
            self._checkpoint(0)
            for kind, channel_id, id in row.entries:
                exists = file.get((channel_id, id)) is not None
                if exists is (kind == EntryKind.DELETE):
                    corrections[channel_id, id] = EntryKind.RESTORE if exists else EntryKind.DELETE
                else:
                    corrections.pop((channel_id, id), None)
        for some in batched(corrections.items(), BATCH_MESSAGES):
            file.append_row((int(kind), *key) for key, kind in some)

    def _put(self, messages: Mapping[MessageKey, Content | None]) -> None:
        # Pages end up about half full.
        self._checkpoint(2 * sum(len(item.value) for item in messages.values() if item))
        self._file.put(messages)
        self._channel_ids.update(channel_id for channel_id, _ in messages)


def export_idle(
    connection: CassandraConnection,
    file: LogFile,
    sql: SqlConnection,
    checkpoint: Callable[[int], None],
) -> CopyResult:
    """Copy a keyspace whose writers are fenced, and verify the file. Raises `StorageOpenError`."""
    ends = last_rows(read_states(connection))
    export = KeyspaceExport(connection, file, checkpoint)
    expected = export.scan()
    for channel_id, pins in export.copy_pins().items():
        expected.add_pins(channel_id, pins)
    export.copy_journals(sql)
    file.flush()
    if last_rows(read_states(connection)) != ends:
        raise StorageOpenError(
            f"Another Hearth has written to {connection.location.name}. Stop it, and try again."
        )
    return expected.verify(file.hash())
