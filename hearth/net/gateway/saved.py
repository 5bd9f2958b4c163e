"""Saves the sessions at an orderly stop, so that clients can resume after the restart.

The file has one table of distinct payloads, and for each session its values and the indices of its
events. It is used once. After a crash there is no file, and clients identify again.

With a shelf, this content is there, and the file has only its random name. The file still decides
whether the sessions are valid: a replica could bring back a value that was used already. A cluster
has a row of its database in place of the file: see `server/waiting_sessions.py`.
"""

import asyncio
import logging
import os
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.actions.voice.seats import Returned, keep_voice
from hearth.core.errors import Refused
from hearth.core.events.base import EVERYTHING
from hearth.core.models.presence import PresencePut
from hearth.core.models.voice import KeptVoice
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.ports.failures import StorageAway
from hearth.core.ports.shelf import Shelf, Shelved
from hearth.core.seal import NONCE_BYTES, opened, ticket
from hearth.net.gateway.codec import Payload
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.followed import Wish
from hearth.net.gateway.session import DETACHED_S, ONLINE, Session
from hearth.world.gate import call

logger = logging.getLogger(__name__)

Find = Callable[[str], Awaitable[bytes]]
"""Gets the ID of a session. Returns nothing unless another worker has the session."""

FIND_S = 2.0
"""Time for the other workers to answer that, in seconds. The whole server waits meanwhile."""


class SavedSession(Struct, array_like=True):
    """One session: its own values, and the indices of its events."""

    id: str
    user_id: int
    token: bytes
    intents: int
    bot: bool
    shard: tuple[int, int] | None
    client: str
    base: int
    sent: int
    events: list[int]
    guilds: list[int]
    large_threshold: int = 50
    presence: PresencePut | None = None
    present: bool = False
    follows: dict[int, Wish] = {}


class Saved(Struct, array_like=True):
    """The file: format number, epoch seconds, payloads as (name, JSON), sessions and voice."""

    format: int
    wall: float
    payloads: list[tuple[str, bytes]]
    sessions: list[SavedSession]
    voice: list[KeptVoice] = []


FORMAT = 1

GROUP = "sessions"

SHELVED = b"shelved "
"""The beginning of a file whose content is the name of a value on the shelf."""

SHELF_S = 2.0
"""Seconds for storing sessions on the shelf. Afterwards they go into the file."""


WITH_TOKEN = "INTERACTION_CREATE"  # noqa: S105 - the name of an event
"""The event that contains a token. It is saved encrypted, as a JSON string."""


def _sealed(key: bytes, json: bytes) -> bytes:
    return b'"%s"' % ticket(key, GROUP, json, os.urandom(NONCE_BYTES)).encode()


def _opened(key: bytes, json: bytes) -> bytes:
    return opened(key, GROUP, json.decode().strip('"')) or b"null"


class Payloads:
    """A table of distinct payloads, as (name, JSON)."""

    def __init__(self) -> None:
        self.rows: list[tuple[str, bytes]] = []
        self._places: dict[int, int] = {}

    def places(self, session: Session) -> list[int]:
        """Add the events of a session; return their places in the table."""
        found: list[int] = []
        for event in session.events:
            payload = event if isinstance(event, Payload) else event.payload
            place = self._places.get(id(payload))
            if place is None:
                place = self._places[id(payload)] = len(self.rows)
                self.rows.append((payload.t, payload.d))
            found.append(place)
        return found


def describe(gateway: Gateway, session: Session, places: list[int]) -> SavedSession:
    """Return a session with the places of its events in a table of payloads."""
    return SavedSession(
        session.id,
        session.user_id,
        session.token,
        session.intents,
        not session.wants_all,
        session.shard,
        session.client,
        session.base,
        session.sent,
        places,
        session.guilds,
        session.large_threshold,
        session.presence,
        session.present,
        gateway.hub.subscriptions.wishes(session),
    )


def rebuild(one: SavedSession, payloads: Sequence[Payload]) -> Session:
    """Return the session that `describe` described. It is in no guild yet."""
    session = Session(
        one.id,
        one.user_id,
        one.token,
        # This version may send people more events than the version that saved the session.
        intents=one.intents if one.bot else EVERYTHING,
        bot=one.bot,
        shard=one.shard,
        client=one.client,
    )
    session.base, session.sent = one.base, one.sent
    session.events = [payloads[place] for place in one.events]
    session.large_threshold = one.large_threshold
    session.presence = one.presence or ONLINE
    return session


async def save(gateway: Gateway, path: Path, shelf: Shelf | None = None) -> None:
    """Write all sessions to the shelf or to `path`. If writing fails, there is no file."""
    if _write(path, await pack(gateway, keep_voice(gateway.world), shelf)):
        logger.info("saved sessions=%d", len(gateway.sessions))


async def pack(gateway: Gateway, voice: list[KeptVoice], shelf: Shelf | None) -> bytes:
    """Return all sessions and these voice states, or their name if the shelf has taken them."""
    table = Payloads()
    sessions = [
        describe(gateway, session, table.places(session)) for session in gateway.sessions.values()
    ]
    key = gateway.world.settings.key
    payloads = [(t, _sealed(key, d) if t == WITH_TOKEN else d) for t, d in table.rows]
    data = Saved(FORMAT, gateway.world.clock.wall(), payloads, sessions, voice)
    content = msgspec.msgpack.encode(data)
    if shelf is not None:
        name = SHELVED + os.urandom(16)
        with suppress(StorageAway, TimeoutError):
            async with asyncio.timeout(SHELF_S):
                await shelf.put(GROUP, [Shelved(name, content, DETACHED_S)])
            return name
    return content


def _write(path: Path, content: bytes) -> bool:
    temporary = path.with_suffix(".new")
    try:
        descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
        with os.fdopen(descriptor, "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(path)
    except OSError as error:
        temporary.unlink(missing_ok=True)
        logger.warning("sessions were not saved: %s", error.strerror)
        return False
    return True


def path(data: Path, worker: int) -> Path:
    """Return the file for the sessions of a worker. The owner's number is 0."""
    return data / (f"sessions-{worker}" if worker else "sessions")


def paths(data: Path) -> list[Path]:
    """Return the files of all workers that have saved sessions, the owner's first."""
    return sorted(found for found in data.glob("sessions*") if found.suffix != ".new")


def _read_once(path: Path) -> bytes | None:
    try:
        raw = path.read_bytes()
    except FileNotFoundError:
        return None
    path.unlink()
    return raw


async def _content(packed: bytes, shelf: Shelf | None) -> bytes | None:
    """Return the saved sessions. The shelf gives them only once."""
    if not packed.startswith(SHELVED):
        return packed
    try:
        return None if shelf is None else await shelf.take(GROUP, packed)
    except StorageAway as error:
        logger.warning("saved sessions were dropped reason=%s", error)
        return None


async def restore(
    gateway: Gateway, files: Iterable[Path], shelf: Shelf | None = None, find: Find | None = None
) -> None:
    """Restore the sessions in these files, and remove the files."""
    found = [await asyncio.to_thread(_read_once, file) for file in files]
    await unpack(gateway, [each for each in found if each is not None], shelf, find)


async def unpack(
    gateway: Gateway, parts: Iterable[bytes], shelf: Shelf | None, find: Find | None = None
) -> None:
    """Restore sessions without a connection, then voice states. Each part is a result of `pack`.

    People stay in voice if their session is restored, or if `find` says that it goes on elsewhere.
    """
    voice: dict[int, KeptVoice] = {}
    for packed in parts:
        if (data := await _saved(gateway, packed, shelf)) is not None:
            await _restore_sessions(gateway, data)
            logger.info("restored sessions=%d", len(gateway.sessions))
            # Each worker has saved the voice states of its homes, and the owner those of all.
            voice = {kept.home_id: kept for kept in data.voice} | voice
    states = [state for kept in voice.values() for state in kept.states]
    there = await _running(gateway, {state.session for state in states}, find)
    for kept in voice.values():
        staying = [each.user_id for each in kept.states if each.session in there]
        with suppress(Refused):  # A home that is gone.
            at: dict[str, int | str] = {"home_id": kept.home_id}
            returned = Returned(kept, staying)
            await call(gateway.world, OPERATIONS["restore_voice"], SYSTEM, at, returned)


async def _saved(gateway: Gateway, packed: bytes, shelf: Shelf | None) -> Saved | None:
    """Return what was saved, unless it is unreadable or too old."""
    raw = await _content(packed, shelf)
    if raw is None:
        return None
    try:
        data = msgspec.msgpack.decode(raw, type=Saved)
    except msgspec.DecodeError:
        logger.warning("saved sessions are unreadable and were dropped")
        return None
    age = gateway.world.clock.wall() - data.wall
    return data if data.format == FORMAT and 0 <= age < DETACHED_S else None


async def _restore_sessions(gateway: Gateway, data: Saved) -> None:
    world = gateway.world
    payloads = [
        Payload.of(t, _opened(world.settings.key, d) if t == WITH_TOKEN else d)
        for t, d in data.payloads
    ]
    for one in data.sessions:
        session = rebuild(one, payloads)
        homes = await gateway.hub.open(session, one.guilds)
        await world.load_users([one.user_id])
        await gateway.hub.copies.follow(one.user_id)
        if [home.key for home in homes] != one.guilds:
            continue
        gateway.hub.join(session, homes, ())
        gateway.hub.expect(session, world.clock.now())
        gateway.hub.subscriptions.restore(session, one.follows)
        if one.present:
            # If the session does not return, its user goes offline, and others are told.
            session.present = True
            gateway.announce(session, quiet=True)


async def _running(gateway: Gateway, session_ids: set[str], find: Find | None) -> set[str]:
    """Return those of the sessions that this process or another one has."""
    found = session_ids & gateway.sessions.keys()

    async def look(find: Find, session_id: str) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(FIND_S):
                if await find(session_id):
                    found.add(session_id)

    if find is not None:
        await asyncio.gather(*[look(find, each) for each in session_ids - found])
    return found
