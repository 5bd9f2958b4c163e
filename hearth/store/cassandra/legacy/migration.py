"""Converts a keyspace of the first format in place.

Records stay where they are, and the other tables are filled from the replica. Until the hashes
match and `format` is set, nothing of the first format is deleted, so any node can start over.
"""

import logging
import time
from contextlib import closing
from pathlib import Path

from hearth.core.batches import batched
from hearth.store.cassandra.bulk.load import KeyspaceLoader
from hearth.store.cassandra.bulk.log_file import LogFile
from hearth.store.cassandra.bulk.ownership import drop_change_log, set_values
from hearth.store.cassandra.bulk.requests import write_each
from hearth.store.cassandra.bulk.scan import read_heads
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import FencedError
from hearth.store.cassandra.keyspace import read_server_table
from hearth.store.cassandra.mutations import MAX_SHARED_PARTITIONS
from hearth.store.cassandra.tables import BUCKET_BITS, EPOCH_BITS, FORMAT
from hearth.store.sql.database import SqlConnection

logger = logging.getLogger(__name__)

_PROGRESS_INTERVAL_S = 10.0

_DELETE_ITEMS = (
    "DELETE FROM {}.messages USING TIMESTAMP ?"
    " WHERE channel_id = ? AND bucket = ? AND id = ? AND item > 0x"
)


def migrate_keyspace(
    connection: CassandraConnection,
    replica: Path,
    ledger: Path,
    sql: SqlConnection,
    map_size_bytes: int,
) -> None:
    """Fill the new tables, convert the cursors in `sql`, and set the format."""
    token = read_server_table(connection).get("migrating", "")
    started_at = logged_at = time.monotonic()

    def on_progress(count: int) -> None:
        nonlocal logged_at
        if time.monotonic() > logged_at + _PROGRESS_INTERVAL_S:
            logged_at = time.monotonic()
            logger.info("migrating messages done=%d total=%d", count, file.count())

    with (
        closing(LogFile(replica, map_size_bytes)) as file,
        closing(KeyspaceLoader(connection, ledger, token, map_size_bytes)) as loader,
    ):
        # This process may have been frozen while another one migrated. If that happens from here
        # on, the loader's timestamps lose against those of any later message.
        if "format" in read_server_table(connection):
            raise FencedError
        set_values(connection, migrating=loader.token)
        logger.info("migrating messages done=0 total=%d", file.count())
        result = loader.complete(file, sql, on_progress)
    set_values(connection, format=FORMAT)
    seconds = time.monotonic() - started_at
    logger.info(
        "messages migrated count=%d hash=%s seconds=%.1f", result.messages, result.after, seconds
    )


def delete_first_format(connection: CassandraConnection) -> None:
    """Delete the old change log, pins and marks of a migrated keyspace. Idempotent."""
    [(epoch,)] = connection.all("SELECT max(epoch) FROM {}.epochs WHERE log = 0")
    timestamp = epoch << EPOCH_BITS
    drop_change_log(connection, timestamp)

    def delete_items(keys: list[tuple[int, int]]) -> None:
        rows = (
            (_DELETE_ITEMS, (timestamp, channel, id >> BUCKET_BITS, id)) for channel, id in keys
        )
        write_each(connection, batched(rows, MAX_SHARED_PARTITIONS))

    heads = read_heads(connection)
    delete_items([(channel_id, id) for channel_id, head in heads.items() for _, id in head.pins])
    for page in connection.pages("SELECT channel_id, id FROM {}.marks"):
        delete_items([*{*page}])
    set_values(connection, migrating=None)
