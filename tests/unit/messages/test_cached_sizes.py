"""The caches of messages hold a bounded number of bytes, whatever the size of each message."""

import tracemalloc

from hearth.core.caches import MAX_CACHED_BYTES
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message, message_json
from hearth.core.messages.record import add_checksum, decode_record, encode_record, verify_checksum
from hearth.core.users.models import User
from hearth.store.messages.journal_cache import JournalCache
from hearth.store.messages.tables import message_key


def test_reading_many_large_messages_keeps_little_memory() -> None:
    author, ciphertext = User(id=3, username="ann"), bytes(MAX_CACHED_BYTES // 100)
    tracemalloc.start()
    try:
        for id in range(1, 1000):
            message = Message(
                id=id, channel_id=2, author_id=3, type=0, content="", ciphertext=ciphertext
            )
            key = message_key.pack(2, id)
            stored = add_checksum(key, encode_record(message))
            json = message_json(decode_record(verify_checksum(key, stored)), author)
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 6 * MAX_CACHED_BYTES
    assert message_json(decode_record(verify_checksum(key, stored)), author) is json


async def test_the_journal_keeps_only_small_records() -> None:
    cache = JournalCache()
    records = {1: b"small", 2: bytes(30_000)}
    cache.add([(LogEntry(EntryKind.CREATE, 2, id, value), None) for id, value in records.items()])
    assert [cache.records([message_key.pack(2, id)]) for id in records] == [[b"small"], None]
    cache.clear()
