"""Creates the data of a server that was used for years.

Creating it takes minutes, so each size is made once and kept in a cache directory
(`HEARTH_PERF_CACHE` or ~/.cache/hearth-perf). The data goes through the message log, the search
index and the metadata store, as in the server, but without a disk flush for each commit. All
journal consumers are up to date, so a server that starts on the data has nothing to catch up.
"""

from __future__ import annotations

import asyncio
import json
import os
import random
import shutil
import time
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from itertools import islice
from pathlib import Path
from typing import Any

from msgspec import Struct

from hearth.actions.messages.consumers import attachments, unread
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.mentions import Mention
from hearth.core.messages.models import Message, MessageType
from hearth.core.messages.record import encode_record
from hearth.core.messages.search.index import IndexProgress, build_document
from hearth.core.users.models import ReadState
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata.store import SqlMetadataStore
from hearth.store.search.fts import FtsIndex
from perf.support import seed
from perf.support.harness import progress

CACHE_VERSION = 2
"""Raise this number when the data changes. Older caches are then created again."""

YEARS_S = 3 * 365 * 86_400
BURST = 32
"""Consecutive messages of one channel, as in a conversation."""

MESSAGES_PER_MENTION = 50
"""One message in 50 mentions someone."""

CHANNELS_READ = 10
"""Channels that each member has read."""

CHUNK = 16_384


def cache_dir() -> Path:
    given = os.environ.get("HEARTH_PERF_CACHE")
    return Path(given) if given else Path.home() / ".cache" / "hearth-perf"


def load_or_create(messages: int, members: int, channels: int) -> seed.SeededGuild:
    """Return a data directory of this size, from the cache if possible."""
    place = cache_dir() / f"{messages}-{members}-{channels}{'-year' if seed.under else ''}"
    note = place / "made.json"
    found: dict[str, Any] = json.loads(note.read_text()) if note.exists() else {}
    if found.pop("format", None) == CACHE_VERSION:
        found |= {name: Path(found[name]) for name in ("data", "tokens", "posts", "gets")}
        return seed.SeededGuild(**found)
    progress(f"  filling {place}: {messages} messages, {members} members, {channels} channels")
    begun = time.monotonic()
    shutil.rmtree(place, ignore_errors=True)
    created = seed.create_guild(place / "data", members, channels, age_s=YEARS_S)
    asyncio.run(_fill(created, messages))
    os.sync()
    note.write_text(json.dumps({"format": CACHE_VERSION, **asdict(created)}, default=str))
    progress(f"  filled in {time.monotonic() - begun:.0f} s")
    return created


class BatchWriter:
    """Adds entries to a log that was opened with `committed`, and reports when they are stored."""

    def __init__(self) -> None:
        self._left = 0
        self._done: asyncio.Future[None]

    def put(self, log: LmdbLog, entries: Sequence[LogEntry]) -> asyncio.Future[None]:
        """Queue the entries. The future is done when all of them are stored."""
        self._left, self._done = len(entries), asyncio.get_running_loop().create_future()
        for entry in entries:
            log.put(entry)
        return self._done

    def committed(self, results: Sequence[tuple[LogEntry, Exception | None]]) -> None:
        """Receive the results from the log."""
        self._left -= len(results)
        failed = [error for _, error in results if error is not None]
        if failed and not self._done.done():
            self._done.set_exception(failed[0])
        elif not self._left and not self._done.done():
            self._done.set_result(None)


def _messages(made: seed.SeededGuild, count: int) -> Iterator[Message]:
    """Yield messages in the order of their IDs, spread over years up to an hour ago."""
    rng, ids = random.Random(1), SnowflakeGenerator(0)
    words = ["and", "then", "the", "server", "comes", "back", "within", "a", "second", "of", "it"]
    texts = [" ".join(rng.choices(words, k=1 + int(rng.expovariate(1 / 20)))) for _ in range(999)]
    first_ms = int((time.time() - YEARS_S) * 1000) + 1000
    step_ms = (YEARS_S - 3600) * 1000 / count
    channel = 0
    for i in range(count):
        if i % BURST == 0:
            channel = rng.choice(made.channels)
        mentions = (rng.choice(made.users),) if i % MESSAGES_PER_MENTION == 0 else ()
        yield Message(
            id=ids.generate(first_ms + int(i * step_ms)),
            channel_id=channel,
            author_id=made.users[rng.getrandbits(30) % len(made.users)],
            type=int(MessageType.DEFAULT),
            content=texts[i % 999],
            mentions=mentions,
        )


async def _fill(made: seed.SeededGuild, count: int) -> None:
    """Store the messages, and the metadata that the journal consumers would derive."""
    entities: list[Struct] = []
    newest = dict.fromkeys(made.channels, 0)
    committing = BatchWriter()
    log = LmdbLog(made.data / "messages", committing.committed, sync=False)
    index = await FtsIndex.open(made.data / "search.db")
    indexed = asyncio.ensure_future(asyncio.sleep(0))
    messages = _messages(made, count)
    while chunk := list(islice(messages, CHUNK)):
        entries = [
            LogEntry(EntryKind.CREATE, message.channel_id, message.id, encode_record(message))
            for message in chunk
        ]
        done = committing.put(log, entries)
        for message in chunk:
            newest[message.channel_id] = message.id
            entities += [
                Mention(
                    channel_id=message.channel_id,
                    message_id=message.id,
                    target_id=target,
                    author_id=message.author_id,
                )
                for target in message.mentions
            ]
        documents = [
            build_document(message, made.guild, "user", pinned=False, replied_to=None)
            for message in chunk
        ]
        await asyncio.gather(done, indexed)
        indexed = asyncio.create_task(index.put(documents, (), IndexProgress()))
    await indexed
    end = await _last_journal_row(log)
    await log.close()
    await index.put((), (), IndexProgress(end, built=True))
    await index.close()

    rng = random.Random(2)
    entities += [
        ReadState(user_id=user_id, channel_id=channel_id, last_message_id=newest[channel_id])
        for user_id in made.users
        for channel_id in rng.sample(made.channels, min(CHANNELS_READ, len(made.channels)))
    ]
    store = await SqlMetadataStore.open(made.data / seed.DATABASE)
    for i in range(0, len(entities), CHUNK):
        await store.commit(entities[i : i + CHUNK], [])
    for name in (unread.NAME, attachments.NAME):
        await store.consume(name, end, [], [])
    await store.close()


async def _last_journal_row(log: LmdbLog) -> int:
    """Return the journal's last row."""
    end = 0
    while rows := await log.journal(end, 1000):
        end = rows[-1].n
    return end
