"""The log deletes expired nonces even if no process lives to scan their whole table."""

import random
from pathlib import Path

import pytest

from hearth.core.messages.log import EntryKind, LogEntry
from hearth.store.messages.tables import LogTables, message_key
from hearth.store.messages.writer import LogWriter

MESSAGES_PER_DAY = 64


async def test_daily_restarts_keep_the_table_bounded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    generator = random.Random(1)
    monkeypatch.setattr("secrets.token_bytes", generator.randbytes)
    tables = LogTables(tmp_path, 1 << 24, sync=False)

    async def run_day(day: int) -> None:
        writer = LogWriter(tables, lambda *_: None, wall=lambda: day * 86_400, reserve_bytes=0)
        for id in range(day * MESSAGES_PER_DAY, (day + 1) * MESSAGES_PER_DAY):
            nonce = generator.randbytes(16)
            entry = LogEntry(EntryKind.CREATE, 1, id, b"x", nonce, has_lasting_nonce=True)
            writer.put(message_key.pack(1, id), entry)
        await writer.stop()

    for day in range(1, 61):
        await run_day(day)
    with tables.env, tables.env.begin() as txn:
        stored_days = txn.stat(tables.nonces)["entries"] / MESSAGES_PER_DAY
    assert 7 <= stored_days < 14
