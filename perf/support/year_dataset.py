"""Creates a year of data: 200 users, a million messages and 10,000 files of 2 GB.

This takes several minutes, so the data is kept in the cache directory. Messages, edits,
deletions, reactions and pins go through the message log, and files through the blob store. The
server's own consumers derive mentions, file references and the search index.
"""

from __future__ import annotations

import asyncio
import base64
import dataclasses
import io
import json
import os
import random
import shutil
import time
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from dataclasses import asdict, dataclass, field
from functools import cache
from itertools import accumulate, islice
from pathlib import Path
from typing import Any

from msgspec import Struct
from msgspec.structs import replace
from PIL import Image

from hearth.actions.messages.consumers import attachments, search, unread
from hearth.actions.messages.copy_sync import BACKFILL_CURSOR
from hearth.actions.users.mentions import trim_mentions
from hearth.commands.config import load_config
from hearth.core.guilds.channels import Channel, ChannelType, Overwrite, OverwriteType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import MAX_ID, SnowflakeGenerator
from hearth.core.messages.dms.models import Recipient, dm_pair_key
from hearth.core.messages.embeds import Embed, EmbedField, embeds_json
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.thumbhash import thumbhash
from hearth.core.messages.log import EntryKind, LogEntry, MessageLog
from hearth.core.messages.models import Message, MessageReference, MessageType
from hearth.core.messages.reactions import ReactionEmoji
from hearth.core.messages.record import encode_record
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.users.models import ReadState, User
from hearth.core.users.relationships import Relationship, RelationshipType
from hearth.runtime.cursors import led_journals, save_cursors
from hearth.runtime.maintenance import CONSUMERS, check_stores
from hearth.runtime.runtime import Runtime
from hearth.server.bootstrap import open_runtime
from hearth.store.files.disk import DiskBlobStore
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata.store import SqlMetadataStore
from hearth.store.secret_key import load_secret_key
from perf.support import seed
from perf.support.harness import BenchmarkError, cache_dir, progress

CACHE_VERSION = 4
"""Raise this number when the data changes."""

NODE = 1
"""The node number in IDs, different from that of guilds that are added later."""

YEAR_S = 365 * 86_400
CATEGORIES = ("welcome", "talk", "projects", "games", "archive", "staff")
CHANNELS = 30
HIDDEN = 2
"""The last two categories are visible to one role and the staff only."""

ROLES = ("staff", "friends", "builders", "players", "veterans", "guests")
STAFF = 6
DMS, GROUPS = 120, 12
VOCABULARY = 30_000
EMOJI = ("👍", "❤️", "😂", "🎉", "🔥", "👀", "🚀", "😢")
HOSTS = ("example.org", "wiki.example.com", "video.example.net", "code.example.dev")
IDEOGRAPHS = "的一是在不了有和人这中大为上个国我以要他时来用们生到作地于出就分对成会可主发年动"
CHUNK = 8_192


@dataclass(frozen=True)
class YearDataset:
    """The created data. Never start a server on `data`: `seed.prepare_directory` copies it.

    `open` has the channels that everyone sees. `words` has the most frequent words first. `files`
    is the number of files, with `bytes` in total. The lines of `tokens` belong to `users`, and the
    first `STAFF` users see all channels.
    """

    data: Path
    tokens: Path
    guild: int
    channels: list[int]
    open: list[int]
    users: list[int]
    owner_token: str
    words: list[str]
    roles: list[int]
    messages: int = 0
    files: int = 0
    bytes: int = 0


@dataclass
class ActiveChannel:
    """A channel and its writers, the most active first."""

    id: int
    guild: int | None
    people: list[int]
    weight: float
    last: list[int] = field(default_factory=list[int])


class BatchWriter:
    """Adds entries to a log that was opened with `committed`, and reports when they are stored."""

    def __init__(self) -> None:
        self._left = 0
        self._done: asyncio.Future[None]

    def put(self, log: MessageLog, entries: Sequence[LogEntry]) -> asyncio.Future[None]:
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


def load_or_create(quick: bool) -> YearDataset:
    """Return the year of data, or a small one if `quick`."""
    users, messages, files, size = (200, 1_000_000, 10_000, 2_000_000_000)
    if quick:
        users, messages, files, size = 40, 4_000, 100, 20_000_000
    place = cache_dir() / f"year-{messages}"
    note = place / "made.json"
    found: dict[str, Any] = json.loads(note.read_text()) if note.exists() else {}
    if found.pop("format", None) == CACHE_VERSION:
        found |= {name: Path(found[name]) for name in ("data", "tokens")}
        return YearDataset(**found)
    progress(f"  living {place}: {users} people, {messages} messages, {files} files")
    begun = time.monotonic()
    shutil.rmtree(place, ignore_errors=True)
    place.mkdir(parents=True)
    created = asyncio.run(_generate(place, users, messages, files, size))
    os.sync()
    note.write_text(json.dumps({"format": CACHE_VERSION, **asdict(created)}, default=str))
    progress(f"  lived in {time.monotonic() - begun:.0f} s")
    return created


async def _generate(place: Path, people: int, messages: int, files: int, size: int) -> YearDataset:
    data = place / "data"
    data.mkdir(mode=0o700)
    rng, ids = random.Random(3), SnowflakeGenerator(NODE)
    began_ms = int((time.time() - YEAR_S) * 1000)
    blobs = DiskBlobStore(data / "blobs", wall=time.time)
    try:
        found = await _files(rng, blobs, files, size)
        faces = await _create_avatars(rng, blobs, people)
    finally:
        await blobs.close()
    progress("  files are there")
    rng.shuffle(found)
    entities, created, rooms = _create_entities(place, rng, ids, began_ms, people, faces)
    load_secret_key(data)
    store = await SqlMetadataStore.open(data / seed.DATABASE)
    await store.commit(entities, [])
    await store.close()
    committing = BatchWriter()
    log = LmdbLog(data / "messages", committing.committed, sync=False)
    entries = _entries(rng, ids, began_ms, created, rooms, messages, found)
    while chunk := list(islice(entries, CHUNK)):
        await committing.put(log, chunk)
    await log.close()
    progress("  messages are there")
    await _run_consumers(data, rng, created, rooms)
    size = sum(item.size for item in found)
    return dataclasses.replace(created, messages=messages, files=len(found), bytes=size)


# Users and channels


def _create_entities(
    place: Path,
    rng: random.Random,
    ids: SnowflakeGenerator,
    wall_ms: int,
    people: int,
    faces: list[Asset],
) -> tuple[list[Struct], YearDataset, list[ActiveChannel]]:
    """Create users, channels and roles, and return them with the rooms to write in."""

    def new() -> int:
        return ids.generate(wall_ms)

    entities: list[Struct] = []
    tokens: list[str] = []
    users: list[int] = []
    for i in range(people + 1):
        user = User(id=new(), username=f"person{i}", global_name=f"Person {i}")
        if i < len(faces):
            user = replace(user, avatar=faces[i].hash)
            entities.append(replace(faces[i], path=f"avatars/{user.id}", user_id=user.id))
        stored, token = seed.create_token(user.id, wall_ms)
        entities += [user, stored]
        users.append(user.id)
        tokens.append(token)
    owner, owner_token = users.pop(), tokens.pop()
    guild = new()
    roles = [new() for _ in ROLES]
    entities += [
        Guild(id=guild, name="A year", owner_id=owner),
        Role(id=guild, guild_id=guild, name="@everyone", permissions=DEFAULT_PERMISSIONS),
        Member(guild_id=guild, user_id=owner, joined_at_ms=wall_ms),
    ]
    for i, (role, name) in enumerate(zip(roles, ROLES, strict=True)):
        bits = P.MANAGE_MESSAGES | P.PIN_MESSAGES | P.KICK_MEMBERS if name == "staff" else 0
        entities.append(
            Role(
                id=role,
                guild_id=guild,
                name=name,
                position=len(ROLES) - i,
                permissions=bits,
                hoist=i < 2,
                color=rng.getrandbits(24),
                mentionable=True,
            )
        )
    holders: dict[int, list[int]] = {role: [] for role in roles}
    for i, user in enumerate(users):
        # The staff also sees the veterans' channels.
        mine = [roles[0], roles[4]] if i < STAFF else rng.sample(roles[1:], rng.randrange(3))
        entities.append(
            Member(guild_id=guild, user_id=user, joined_at_ms=wall_ms, roles=tuple(sorted(mine)))
        )
        for role in mine:
            holders[role].append(user)
    rooms: list[ActiveChannel] = []
    seen: list[int] = []
    for i, category in enumerate(CATEGORIES):
        sees = (None, roles[4], roles[0])[max(0, i - len(CATEGORIES) + HIDDEN + 1)]
        overwrites: tuple[Overwrite, ...] = ()
        if sees is not None:
            role = int(OverwriteType.ROLE)
            overwrites = (
                Overwrite(guild, role, 0, P.VIEW_CHANNEL),
                Overwrite(sees, role, P.VIEW_CHANNEL, 0),
            )
        parent = new()
        kind = int(ChannelType.GUILD_CATEGORY)
        entities.append(
            Channel(
                id=parent,
                guild_id=guild,
                type=kind,
                name=category,
                position=i,
                overwrites=overwrites,
            )
        )
        for j in range(CHANNELS // len(CATEGORIES)):
            channel = new()
            entities.append(
                Channel(
                    id=channel,
                    guild_id=guild,
                    type=ChannelType.GUILD_TEXT,
                    name=f"{category}-{j}",
                    position=j,
                    parent_id=parent,
                    overwrites=overwrites,
                    topic=f"All about {category}",
                )
            )
            who = [*users] if sees is None else [*holders[sees]]
            rng.shuffle(who)
            rooms.append(ActiveChannel(channel, guild, who, 1 / (1 + len(rooms))))
            if sees is None:
                seen.append(channel)
    _create_dms(entities, new, rng, wall_ms, users, rooms)
    path = place / "tokens"
    path.write_text("".join(f"{token}\n" for token in tokens))
    channels = [room.id for room in rooms if room.guild is not None]
    created = YearDataset(
        place / "data", path, guild, channels, seen, users, owner_token, vocabulary(), roles
    )
    return entities, created, rooms


def _create_dms(
    entities: list[Struct],
    new: Callable[[], int],
    rng: random.Random,
    wall_ms: int,
    users: list[int],
    rooms: list[ActiveChannel],
) -> None:
    """Create DMs of friends, and groups."""
    pairs = {tuple(sorted(rng.sample(users, 2))) for _ in range(DMS)}
    for one, other in sorted(pairs):
        for mine, theirs in ((one, other), (other, one)):
            entities.append(
                Relationship(
                    user_id=mine,
                    other_id=theirs,
                    type=RelationshipType.FRIEND,
                    since_ms=wall_ms,
                )
            )
    groups = [tuple(rng.sample(users, rng.randint(3, 8))) for _ in range(GROUPS)]
    for who in [*sorted(pairs), *groups]:
        channel, dm = new(), len(who) == 2
        entities.append(
            Channel(
                id=channel,
                guild_id=None,
                type=ChannelType.DM if dm else ChannelType.GROUP_DM,
                name="",
                owner_id=None if dm else who[0],
                pair=dm_pair_key(*who) if dm else None,
            )
        )
        entities += [
            Recipient(channel_id=channel, user_id=user, joined_at_ms=wall_ms, open=True)
            for user in who
        ]
        rooms.append(ActiveChannel(channel, None, [*who], 1 / 150))


# Files


async def _store_blob(blobs: DiskBlobStore, data: bytes) -> bytes:
    async def pieces() -> AsyncIterator[bytes]:
        yield data

    return (await blobs.put(pieces(), len(data))).hash


async def _files(
    rng: random.Random, blobs: DiskBlobStore, count: int, size: int
) -> list[Attachment]:
    """Create files: two thirds images from a hundred motifs, and others for the remaining size.

    Their IDs are 0.
    """
    motifs = [_sample_jpeg(rng) for _ in range(max(3, min(100, count // 20)))]
    images: list[Attachment] = []
    for i in range(count * 2 // 3):
        data, width, height, placeholder = rng.choice(motifs)
        # A comment makes each image unique.
        data = data[:2] + b"\xff\xfe\x00\x0a" + i.to_bytes(8, "big") + data[2:]
        images.append(
            Attachment(
                id=0,
                filename=f"IMG_{i:05}.jpg",
                size=len(data),
                blob=await _store_blob(blobs, data),
                content_type="image/jpeg",
                width=width,
                height=height,
                placeholder=placeholder,
            )
        )
    others: list[Attachment] = []
    kinds = (("pdf", "application/pdf"), ("zip", "application/zip"), ("mp4", "video/mp4"),
             ("ogg", "audio/ogg"), ("txt", "text/plain"))  # fmt: skip
    shares = [rng.lognormvariate(0, 1.2) for _ in range(count - len(images))]
    item = max(size - sum(image.size for image in images), 1000 * len(shares)) / sum(shares)
    for i, share in enumerate(shares):
        ending, kind = rng.choice(kinds)
        data = rng.randbytes(max(1, int(share * item)))
        others.append(
            Attachment(
                id=0,
                filename=f"file-{i}.{ending}",
                size=len(data),
                blob=await _store_blob(blobs, data),
                content_type=kind,
            )
        )
    return images + others


def _sample_jpeg(rng: random.Random) -> tuple[bytes, int, int, str]:
    """Return a JPEG of varied size with its width, height and placeholder."""
    width, height = rng.randint(320, 1920), rng.randint(240, 1280)
    small = (max(2, width // 3), max(2, height // 3))
    bands = [Image.effect_noise(small, rng.uniform(20, 90)) for _ in range(3)]
    box = (0.0, 0.0, 1.0 * small[0], 1.0 * small[1])
    image = Image.merge("RGB", bands).transform(
        (width, height), Image.Transform.EXTENT, box, Image.Resampling.BICUBIC
    )
    into = io.BytesIO()
    image.save(into, "JPEG", quality=80)
    tiny = image.convert("RGBA")
    tiny.thumbnail((100, 100))
    mark = base64.b64encode(thumbhash(tiny.width, tiny.height, tiny.tobytes())).decode()
    return into.getvalue(), width, height, mark


async def _create_avatars(rng: random.Random, blobs: DiskBlobStore, count: int) -> list[Asset]:
    """Create avatars. The caller adds their owners."""
    found: list[Asset] = []
    for _ in range(count):
        image = Image.merge("RGB", [Image.effect_noise((128, 128), 60) for _ in range(3)])
        into = io.BytesIO()
        image.save(into, "PNG")
        blob = await _store_blob(blobs, into.getvalue())
        found.append(Asset(path="", hash=blob.hex()[:32], blob=blob, type="image/png"))
    return found


# Messages


@cache
def vocabulary() -> list[str]:
    """Return made-up words, the most frequent first."""
    rng = random.Random(4)
    parts = [a + b for a in "bdfgklmnprstvz" for b in ("a", "e", "i", "o", "u", "ei", "or")]
    found: dict[str, None] = {}
    while len(found) < VOCABULARY:
        found["".join(rng.choices(parts, k=rng.choice((1, 2, 2, 3, 3, 4))))] = None
    return [*found]


def _entries(
    rng: random.Random,
    ids: SnowflakeGenerator,
    began_ms: int,
    made: YearDataset,
    rooms: list[ActiveChannel],
    count: int,
    files: list[Attachment],
) -> Iterator[LogEntry]:
    """Yield a year's events in order, up to an hour ago."""
    words = made.words
    weights = list(accumulate(1 / (i + 2.7) for i in range(len(words))))
    busy = list(accumulate(room.weight for room in rooms))
    step_ms = (YEAR_S - 3600) * 1000 / count
    bundles = [
        item for i in range(0, len(files), 3) for item in (files[i : i + 2], files[i + 2 : i + 3])
    ]
    with_files = frozenset(rng.sample(range(count), len(bundles)))
    room, burst = rooms[0], 0
    for i in range(count):
        if not burst:
            room = rng.choices(rooms, cum_weights=busy)[0]
            burst = 1 + int(rng.expovariate(1 / 8))
        burst -= 1
        now_ms = began_ms + 1000 + int(i * step_ms)
        # In each room a few users write most of the messages.
        author = room.people[int(len(room.people) * rng.random() ** 2)]
        text = " ".join(rng.choices(words, cum_weights=weights, k=2 + int(rng.expovariate(0.09))))
        message = Message(
            id=0, channel_id=room.id, author_id=author, type=int(MessageType.DEFAULT), content=text
        )
        message = enrich(rng, made.roles, room, message)
        if i in with_files:
            kept = tuple(replace(item, id=ids.generate(now_ms)) for item in bundles.pop())
            message = replace(message, attachments=kept)
        message = replace(message, id=ids.generate(now_ms))
        yield LogEntry(EntryKind.CREATE, room.id, message.id, encode_record(message))
        yield from later_changes(rng, room, message, now_ms)
        room.last.append(message.id)
        del room.last[:-20]


def enrich(rng: random.Random, roles: list[int], room: ActiveChannel, message: Message) -> Message:
    """Add links, mentions, replies, embeds or other scripts to some messages."""
    chance = rng.random()
    text = message.content
    if chance < 0.04:
        text += f" https://{rng.choice(HOSTS)}/{rng.getrandbits(24):x}"
        message = replace(message, content=text)
    elif chance < 0.10:
        user = rng.choice(room.people)
        message = replace(message, content=f"<@{user}> {text}", mentions=(user,))
    elif chance < 0.12:
        message = replace(message, content="".join(rng.choices(IDEOGRAPHS, k=12)))
    elif chance < 0.125 and room.guild is not None:
        role = rng.choice(roles)
        message = replace(message, content=f"<@&{role}> {text}", mention_roles=(role,))
    elif chance < 0.126 and room.guild is not None:
        message = replace(message, content=f"@everyone {text}", mention_everyone=True)
    elif chance < 0.146:
        embed = Embed(
            title=text[:60],
            description=text,
            url=f"https://{rng.choice(HOSTS)}/",
            fields=[EmbedField(name="what", value=text[:40])],
        )
        message = replace(message, embeds=embeds_json([embed]))
    elif chance < 0.27 and room.last:
        to = MessageReference(room.id, rng.choice(room.last), room.guild)
        message = replace(message, type=int(MessageType.REPLY), reference=to)
    return message


def later_changes(
    rng: random.Random, room: ActiveChannel, message: Message, now_ms: int
) -> Iterator[LogEntry]:
    """Yield the later edits, deletions, reactions and pins of a message."""
    chance = rng.random()
    if chance < 0.02 and not message.attachments:
        yield LogEntry(EntryKind.DELETE, room.id, message.id)
        return
    if chance < 0.06:
        edited = replace(message, content=f"{message.content} edited", edited_at_ms=now_ms + 9000)
        yield LogEntry(EntryKind.UPDATE, room.id, message.id, encode_record(edited))
    elif chance < 0.14:
        for name in rng.sample(EMOJI, rng.choice((1, 1, 1, 2, 3))):
            emoji = ReactionEmoji(None, name)
            for user in rng.sample(room.people, min(len(room.people), rng.randint(1, 5))):
                yield LogEntry(
                    EntryKind.MARK,
                    room.id,
                    message.id,
                    name=emoji.mark,
                    user_id=user,
                    at_ms=now_ms + 5000,
                    label=emoji.label,
                )
    elif chance < 0.1405:
        yield LogEntry(EntryKind.PIN, room.id, message.id, at_ms=now_ms + 5000)


async def finish_consumers(runtime: Runtime) -> None:
    """Derive mentions, counters, file references and the search index from generated messages."""
    for consumer in (unread, attachments):
        while await consumer.step(runtime):
            pass
    # The others have nothing to do with these messages, but would read them during a measurement.
    ends = {journal: runtime.log.last_row(partition=journal) for journal in led_journals(runtime)}
    for name in CONSUMERS:
        await save_cursors(runtime, name, {journal: row for journal, row in ends.items() if row})
    # A real server finishes this one-time scan of the log on its first start.
    await runtime.metadata.consume(BACKFILL_CURSOR, MAX_ID, [], [])
    await search.catch_up(runtime)
    # Do the hourly clean-up now, so that it does not disturb a measurement.
    await trim_mentions(runtime)


async def _run_consumers(
    data: Path, rng: random.Random, made: YearDataset, rooms: list[ActiveChannel]
) -> None:
    """Let all consumers catch up, then check that everything agrees."""
    states: list[ReadState] = []
    async with open_runtime(load_config(None, str(data), "127.0.0.1:0")) as runtime:
        await finish_consumers(runtime)
        for room in rooms:
            last = runtime.log.last_id(room.id)
            if last is not None:
                states += [
                    ReadState(user_id=user, channel_id=room.id, last_message_id=last)
                    for user in room.people
                    if rng.random() < 0.9
                ]
        await runtime.write(states)
        faults = await check_stores(runtime)
    if faults:
        raise BenchmarkError(f"the year is not sound: {faults[:5]}")
