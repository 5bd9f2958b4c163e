"""Retention on a real server: a crash during a sweep, and a restored backup."""

import asyncio
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.ids import EPOCH_MS, first_id
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.store.messages.log import LmdbLog
from tests.support.cli import hearth
from tests.support.harness import Server, wait_until
from tests.support.integration.backups import made
from tests.support.services import cassandra
from tests.support.variants import variants

OLD_MESSAGES = 2000
RULE = {"message_days": 30, "file_days": None}


def count_expired(server: Server) -> int:
    return server.admin_call("preview_server_retention", RULE)["messages"]


@pytest.mark.parametrize("engine", variants("lmdb", "cassandra"))
async def test_a_sweep_survives_a_crash_and_waits_after_a_restore(
    tmp_path: Path, engine: str
) -> None:
    env = {"HEARTH_STORAGE_MESSAGES": cassandra.reset_keyspace()} if engine == "cassandra" else {}
    server = Server(tmp_path / "data", **env).start()
    ann = server.create_user("ann")
    guild, channel = server.guild("Den", "ann")
    await ann.post(f"/channels/{channel}/messages", {"content": "new"})
    await ann.close()
    server.admin_call("set_server_retention", RULE)
    server.stop()
    log = await cassandra.open_log(*range(PARTITIONS)) if env else LmdbLog(server.data / "messages")
    for id in (first_id(EPOCH_MS + 1 + n) for n in range(OLD_MESSAGES)):
        message = Message(id=id, channel_id=channel, author_id=ann.id, type=0, content="old")
        log.put(LogEntry(EntryKind.IMPORT, channel, id, encode_record(message), aggregate_id=guild))
    await log.close()
    server.start()
    assert count_expired(server) == OLD_MESSAGES
    server.stop()
    with closing(sqlite3.connect(server.data / "metadata.db")) as sql, sql:
        sql.execute("UPDATE retention_rules SET wait_ms = 0")
    backup = "admin", "--data", server.data, "backup", tmp_path / "backup"
    assert (await asyncio.to_thread(hearth, *backup, **env)).returncode == 0

    def newest_old_id() -> int:
        form = {"channel": channel, "limit": 1, "before": channel}
        return sum(int(item["id"]) for item in server.admin_call("read_messages", form)["messages"])

    server.start()
    await wait_until(lambda: newest_old_id() < first_id(EPOCH_MS + OLD_MESSAGES))
    server.kill()
    server.start()
    await wait_until(lambda: newest_old_id() == 0)
    assert count_expired(server) == 0
    left = server.admin_call("read_messages", {"channel": channel})["messages"]
    assert [message["content"] for message in left] == ["new"]
    assert server.admin_call("check_storage")["faults"] == []
    server.stop()

    restored = Server(tmp_path / "restored")
    await asyncio.to_thread(made, restored.data, "restore", tmp_path / "backup")
    restored.start()
    assert restored.admin_call("get_server_retention")["rules"][0]["starts_at"]
    assert count_expired(restored) == OLD_MESSAGES
    warning = f"Messages: {OLD_MESSAGES}."
    await wait_until(lambda: warning in str(restored.admin_call("list_alerts")))
    restored.stop()


@pytest.mark.slow
async def test_files_expire_on_a_full_disk(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann")
    await ann.close()
    _, channel = server.guild("Den", "ann")
    server.admin_call("set_server_retention", {"message_days": None, "file_days": 1})
    server.stop()
    log, id = LmdbLog(server.data / "messages"), first_id(EPOCH_MS + 1)
    file = Attachment(id=id, filename="a", size=1, blob=bytes(32))
    message = Message(
        id=id, channel_id=channel, author_id=ann.id, type=0, content="", attachments=(file,)
    )
    log.put(LogEntry(EntryKind.CREATE, channel, id, encode_record(message)))
    await log.close()
    server.start()
    with closing(sqlite3.connect(server.data / "metadata.db", isolation_level=None)) as sql:
        await wait_until(lambda: sql.execute("SELECT 1 FROM attachments").fetchall())
        server.stop()
        sql.execute("UPDATE retention_rules SET wait_ms = 0")
        full = Server(server.data, HEARTH_STORAGE_RESERVE_BYTES=str(1 << 45)).start()
        await wait_until(lambda: not sql.execute("SELECT 1 FROM attachments").fetchall())
    full.stop()
