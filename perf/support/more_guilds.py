"""Adds smaller guilds to a copy of the year of data, each with all of its users."""

import random
import time
from itertools import accumulate
from pathlib import Path

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.core.permissions import DEFAULT_PERMISSIONS
from hearth.core.threads.models import ThreadCount, searchable_name
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata.store import SqlMetadataStore
from perf.support import seed
from perf.support.year_dataset import CHUNK, NODE, YEAR_S, BatchWriter, YearDataset

CHANNELS, THREADS_PER_CHANNEL = 20, 10
LAST_TEXT = "finale"
"""Only the last message has this word, so the index is complete once a search finds it."""


async def add_guilds(data: Path, year: YearDataset, guilds: int, messages: int) -> None:
    """Add guilds with archived threads, and spread `messages` over them and over the year."""
    rng, ids = random.Random(6), SnowflakeGenerator(NODE + 1)
    start_ms = int((time.time() - YEAR_S) * 1000)
    weights = [*accumulate(1 / (i + 2.7) for i in range(len(year.words)))]

    def text(words: int) -> str:
        return " ".join(rng.choices(year.words, cum_weights=weights, k=words))

    entities, channel_ids = list[Struct](), list[int]()
    for _ in range(guilds):
        guild = ids.generate(start_ms)
        entities += [
            Guild(id=guild, name=text(2), owner_id=year.users[-1]),
            Role(id=guild, guild_id=guild, name="@everyone", permissions=DEFAULT_PERMISSIONS),
            *(Member(guild_id=guild, user_id=id, joined_at_ms=start_ms) for id in year.users),
        ]
        for _ in range(CHANNELS):
            id = ids.generate(start_ms)
            parent = Channel(id=id, guild_id=guild, type=ChannelType.GUILD_TEXT, name=text(1))
            entities.append(parent)
            channel_ids.append(id)
            for name in map(text, [5] * THREADS_PER_CHANNEL):
                thread = replace(
                    parent, id=ids.generate(start_ms), type=ChannelType.PUBLIC_THREAD, parent_id=id,
                    name=name, name_words=searchable_name(name), owner_id=rng.choice(year.users),
                    archived=True, auto_archive_duration=60, archive_changed_ms=start_ms,
                    created_at_ms=start_ms,
                )  # fmt: skip
                entities += [thread, ThreadCount(thread_id=thread.id)]
    store = await SqlMetadataStore.open(data / seed.DATABASE)
    await store.commit(entities, [])
    await store.close()

    def entry(number: int) -> LogEntry:
        message = Message(
            id=ids.generate(start_ms + number * YEAR_S * 1000 // messages),
            channel_id=rng.choice(channel_ids),
            author_id=rng.choice(year.users),
            type=0,
            content=LAST_TEXT if number == messages - 1 else text(12),
        )
        return LogEntry(EntryKind.CREATE, message.channel_id, message.id, encode_record(message))

    writer = BatchWriter()
    log = LmdbLog(data / "messages", writer.committed, sync=False)
    for first in range(0, messages, CHUNK):
        await writer.put(log, [*map(entry, range(messages)[first : first + CHUNK])])
    await log.close()
