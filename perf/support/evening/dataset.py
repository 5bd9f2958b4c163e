"""Generates the people, communities and history of an evening, for any storage backend."""

import asyncio
import random
import shutil
import tempfile
import time
from collections.abc import Iterator
from itertools import accumulate, islice
from pathlib import Path
from typing import NamedTuple

import msgspec
from msgspec import Struct

from hearth.actions.messages.copy_sync import BACKFILL_CURSOR
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import MAX_ID, SnowflakeGenerator
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.core.messages.search.index import IndexProgress
from hearth.core.permissions import DEFAULT_PERMISSIONS
from hearth.core.users.models import ReadState, User
from hearth.core.users.relationships import Relationship, RelationshipType
from hearth.runtime.maintenance import CONSUMERS
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata.store import SqlMetadataStore
from hearth.store.search.fts import FtsIndex
from hearth.store.secret_key import load_secret_key
from perf.support import seed
from perf.support.harness import cache_dir, progress
from perf.support.year_dataset import CHUNK, BatchWriter, vocabulary

CACHE_VERSION = 1
"""Raise this number when the data changes."""


class Tier(NamedTuple):
    """A size of community. Each person is in one of every tier."""

    members: int
    online: int
    channels: int


TIERS = (
    Tier(20_000, 1000, 20),
    Tier(5000, 500, 12),
    Tier(2000, 250, 10),
    Tier(1000, 125, 8),
    Tier(500, 100, 6),
    Tier(200, 40, 4),
    Tier(100, 20, 3),
    Tier(50, 10, 2),
    Tier(30, 5, 2),
    Tier(20, 5, 2),
)
MIN_MENTIONS_ONLY_MEMBERS = 1000
"""Smaller communities keep the default, and notify of all messages."""

FRIENDS = 4
MESSAGES_PER_CHANNEL = 50
AUTHORS_PER_CHANNEL = 12

_WORDS = vocabulary()
_WORD_WEIGHTS = [*accumulate(1 / (rank + 2.7) for rank in range(len(_WORDS)))]


class Community(Struct):
    """A guild, with its busiest channel first and the IDs of its online members."""

    id: int
    channels: list[int]
    online: list[int]


class Population(Struct):
    """The tokens of the people who come online, by user ID, and their communities."""

    tokens: dict[int, str]
    communities: list[Community]


def random_text(rng: random.Random) -> str:
    """Return a message of about ten words."""
    return " ".join(
        rng.choices(_WORDS, cum_weights=_WORD_WEIGHTS, k=2 + int(rng.expovariate(0.12)))
    )


def generate(online: int, copy: int = 0) -> tuple[Population, list[Struct], list[LogEntry]]:
    """Return a population, its metadata and its messages, which everyone has read.

    If there are too few people to fill a community, it shrinks in proportion. Populations with
    different `copy` numbers share no ID or name, so they fit in one server.
    """
    rng = random.Random(online + copy)
    generator = SnowflakeGenerator(copy)
    wall_ms = int(time.time() * 1000)

    def spread_ids(step_ms: int) -> Iterator[int]:
        # Consecutive IDs would compress better than real ones.
        at_ms = wall_ms - 30 * 86_400_000
        while True:
            at_ms += rng.randrange(step_ms)
            yield generator.generate(at_ms)

    ids = spread_ids(20_000_000 // online)
    accounts = [*islice(ids, online * TIERS[0].members // TIERS[0].online)]
    rows: list[Struct] = []
    for number, user_id in enumerate(accounts, copy * len(accounts)):
        name = rng.choice(_WORDS)
        rows.append(User(id=user_id, username=f"{name}{number}", global_name=name.title()))
    rng.shuffle(accounts)
    people, offline = accounts[:online], accounts[online:]
    population = Population({}, [])
    for number, user_id in enumerate(people):
        stored, population.tokens[user_id] = seed.create_token(user_id, wall_ms)
        rows.append(stored)
        for friend_id in (people[number - 1 - step] for step in range(FRIENDS // 2)):
            rows += (
                Relationship(user_id=a, other_id=b, type=RelationshipType.FRIEND, since_ms=wall_ms)
                for a, b in ((user_id, friend_id), (friend_id, user_id))
            )
    for tier in TIERS:
        rng.shuffle(people)
        for start in range(0, online, tier.online):
            present = people[start : start + tier.online]
            absent = rng.sample(offline, len(present) * (tier.members // tier.online - 1))
            community = Community(next(ids), [*islice(ids, tier.channels)], present)
            population.communities.append(community)
            rows += _community_rows(rng, tier, community, absent, wall_ms)
    entries: list[LogEntry] = []
    for community in population.communities:
        for channel_id in community.channels:
            entries += _history(
                rng, community, channel_id, page := [*islice(ids, MESSAGES_PER_CHANNEL)]
            )
            rows += (
                ReadState(user_id=user_id, channel_id=channel_id, last_message_id=page[-1])
                for user_id in community.online
            )
    return population, rows, entries


def _community_rows(
    rng: random.Random, tier: Tier, community: Community, offline: list[int], wall_ms: int
) -> Iterator[Struct]:
    guild_id = community.id
    yield Guild(
        id=guild_id,
        name=rng.choice(_WORDS).title(),
        owner_id=offline[0],
        default_message_notifications=int(tier.members >= MIN_MENTIONS_ONLY_MEMBERS),
    )
    yield Role(id=guild_id, guild_id=guild_id, name="@everyone", permissions=DEFAULT_PERMISSIONS)
    for position, channel_id in enumerate(community.channels):
        name, text = rng.choice(_WORDS), ChannelType.GUILD_TEXT
        yield Channel(id=channel_id, guild_id=guild_id, type=text, name=name, position=position)
    for user_id in sorted(community.online + offline):
        joined_at_ms = wall_ms - rng.randrange(30 * 86_400_000, 365 * 86_400_000)
        yield Member(guild_id=guild_id, user_id=user_id, joined_at_ms=joined_at_ms)


def _history(
    rng: random.Random, community: Community, channel_id: int, message_ids: list[int]
) -> Iterator[LogEntry]:
    authors = rng.choices(community.online, k=AUTHORS_PER_CHANNEL)
    for message_id in message_ids:
        author_id, text = rng.choice(authors), random_text(rng)
        message = Message(
            id=message_id, channel_id=channel_id, author_id=author_id, type=0, content=text
        )
        yield LogEntry(EntryKind.CREATE, channel_id, message_id, encode_record(message))


async def create(data: Path, online: int) -> Population:
    """Generate a population in a new data directory. Its history isn't searchable."""
    population, rows, entries = generate(online)
    seed.prepare_directory(data, None)
    load_secret_key(data)
    writer = BatchWriter()
    log = LmdbLog(data / "messages", writer.committed, sync=False)
    for start in range(0, len(entries), CHUNK):
        await writer.put(log, entries[start : start + CHUNK])
    end = log.last_row()
    await log.close()
    index = await FtsIndex.open(data / "search.db")
    await index.put((), (), IndexProgress(end, built=True))
    await index.close()
    store = await SqlMetadataStore.open(data / seed.DATABASE)
    await store.commit(rows, [])
    for name, cursor in (dict.fromkeys(CONSUMERS, end) | {BACKFILL_CURSOR: MAX_ID}).items():
        await store.consume(name, cursor, [], [])
    await store.close()
    return population


def copy_cached(data: Path, online: int) -> Population:
    """Like `create`, but generate each size only once."""
    cached = cache_dir() / f"evening-{online}-v{CACHE_VERSION}"
    if not cached.exists():
        progress(f"  seeding {cached}")
        cached.parent.mkdir(parents=True, exist_ok=True)
        draft = Path(tempfile.mkdtemp(dir=cached.parent))
        population = asyncio.run(create(draft / "data", online))
        (draft / "population.json").write_bytes(msgspec.json.encode(population))
        draft.rename(cached)
    shutil.copytree(cached / "data", data)
    return msgspec.json.decode((cached / "population.json").read_bytes(), type=Population)
