"""Saves sessions on graceful shutdown, so that clients can resume after the restart.

The file holds a table of distinct payloads, and each session's fields and event indexes. It is used
once. After a crash there is no file, and clients identify again.

With a shared cache, the data goes there and the file holds only its random key. The file still
decides validity, because a cache replica could resurrect a used value. A cluster uses its broker
instead: see `net/cluster/sessions`.
"""

import asyncio
import logging
import os
import zlib
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.actions.voice.participants import (
    RestoreVoiceRequest,
    collect_voice_states,
    restore_voice,
)
from hearth.core.encryption import NONCE_BYTES, seal_ticket, unseal_ticket
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM
from hearth.core.ports.cache import CacheEntry, SharedCache
from hearth.core.ports.errors import StorageUnavailableError
from hearth.core.voice.models import SavedVoiceStates
from hearth.net.gateway.arrivals import dump_sessions
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.restoration import Restoration
from hearth.net.gateway.session import RESUME_TIMEOUT_S
from hearth.net.gateway.session_record import SavedSession
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.dispatch import dispatch
from hearth.util.atomic_write import write_atomically
from hearth.util.memory import gc_paused

logger = logging.getLogger(__name__)

SessionFinder = Callable[[str], Awaitable[bytes]]
"""Looks up a session ID in the other workers. Returns empty bytes if none has it."""

FIND_TIMEOUT_S = 2.0
"""Timeout for that lookup, which blocks the whole server."""

JOIN_TIMEOUT_S = 2.0
"""How long saving waits for the guilds and contacts whose events are outstanding."""


class SessionFile(Struct, array_like=True):
    """The file: format number, epoch seconds, payloads as (name, JSON), sessions and voice."""

    format: int
    wall: float
    payloads: list[tuple[str, bytes]]
    sessions: list[SavedSession]
    voice: list[SavedVoiceStates] = []
    idle_s: dict[int, float] = {}
    """How long ago users last did something. Those at their desk get no push notifications."""
    caller_addresses: bytes = b""
    """An encrypted JSON list of IP addresses."""
    checksum: bytes = b""
    """The CRC-32 of all bytes before it. A changed ID could give a session to another user."""


FORMAT = 1

_CHECKSUM_BYTES = 4

CACHE_GROUP = "sessions"

CACHE_POINTER_PREFIX = b"shelved "
"""Marks a file that holds a shared cache key instead of the sessions."""

CACHE_TIMEOUT_S = 2.0
"""Timeout for writing to the shared cache. The file is the fallback."""


EVENT_WITH_TOKEN = "INTERACTION_CREATE"  # noqa: S105 - the name of an event
"""The event that contains a token. It is saved encrypted, as a JSON string."""


def _encrypt(key: bytes, json: bytes) -> bytes:
    return b'"%s"' % seal_ticket(key, CACHE_GROUP, json, os.urandom(NONCE_BYTES)).encode()


def _decrypt(key: bytes, json: bytes) -> bytes:
    return unseal_ticket(key, CACHE_GROUP, json.decode().strip('"')) or b"null"


async def save(gateway: Gateway, path: Path, cache: SharedCache | None = None) -> None:
    """Write all sessions to the shared cache or to `path`. If writing fails, there is no file."""
    with suppress(TimeoutError):
        async with asyncio.timeout(JOIN_TIMEOUT_S):
            await gateway.runtime.tasks.wait("welcome")
            await gateway.hub.presences.contacts.load_restored()
    gateway.hub.subscriptions.flush_presences()
    for session in [*gateway.hub.joining]:
        gateway.release(session)  # It would resume without its new guild.
    if _write(path, await pack(gateway, collect_voice_states(gateway.runtime), cache)):
        logger.info("saved sessions=%d", len(gateway.sessions))


async def pack(gateway: Gateway, voice: list[SavedVoiceStates], cache: SharedCache | None) -> bytes:
    """Return the encoded sessions and voice states, or their key in the shared cache."""
    with gc_paused():
        rows, sessions = dump_sessions(gateway, gateway.sessions.values())
    key = gateway.runtime.settings.key
    payloads = [(t, _encrypt(key, d) if t == EVENT_WITH_TOKEN else d) for t, d in rows]
    clock, active_at = gateway.runtime.clock, gateway.runtime.activity.active_at
    now = clock.now()
    idle_s = {user_id: now - at for user_id, at in active_at.items()}
    addresses = gateway.caller_addresses  # Without any, the successor needn't load the cipher.
    callers = _encrypt(key, msgspec.json.encode(addresses)) if addresses else b""
    data = SessionFile(FORMAT, clock.wall(), payloads, sessions, voice, idle_s, callers)
    data.checksum = bytes(_CHECKSUM_BYTES)
    content = msgspec.msgpack.encode(data)[:-_CHECKSUM_BYTES]
    content += _checksum(content)
    if cache is not None:
        name = CACHE_POINTER_PREFIX + os.urandom(16)
        with suppress(StorageUnavailableError, TimeoutError):
            async with asyncio.timeout(CACHE_TIMEOUT_S):
                await cache.put(CACHE_GROUP, [CacheEntry(name, content, RESUME_TIMEOUT_S)])
            return name
    return content


def _checksum(content: bytes) -> bytes:
    return zlib.crc32(content).to_bytes(_CHECKSUM_BYTES)


def _decode(raw: bytes) -> SessionFile:
    """Raise ValueError for damaged data. Earlier versions wrote no checksum."""
    with gc_paused():
        data = msgspec.msgpack.decode(raw, type=SessionFile)
    if data.checksum and data.checksum != _checksum(raw[: raw.rindex(data.checksum)]):
        raise ValueError("wrong checksum")
    return data


def _write(path: Path, content: bytes) -> bool:
    try:
        write_atomically(path, content)
    except OSError as error:
        logger.warning("sessions were not saved: %s", error.strerror)
        return False
    return True


def _read_once(path: Path) -> bytes | None:
    try:
        raw = path.read_bytes()
        path.unlink()
    except OSError as error:
        logger.warning("saved sessions were dropped reason=%s", error)
        return None
    return raw


async def _resolve_content(packed: bytes, cache: SharedCache | None) -> bytes | None:
    """Return the saved data, removing it from the shared cache if it is there."""
    if not packed.startswith(CACHE_POINTER_PREFIX):
        return packed
    try:
        return None if cache is None else await cache.pop(CACHE_GROUP, packed)
    except StorageUnavailableError as error:
        logger.warning("saved sessions were dropped reason=%s", error)
        return None


async def restore(
    gateway: Gateway,
    files: Iterable[Path],
    cache: SharedCache | None = None,
    find: SessionFinder | None = None,
) -> None:
    """Restore the sessions in these files, and remove the files."""
    contents = [await asyncio.to_thread(_read_once, file) for file in files]
    await unpack(gateway, [content for content in contents if content is not None], cache, find)


async def unpack(
    gateway: Gateway,
    parts: Iterable[bytes],
    cache: SharedCache | None,
    find: SessionFinder | None = None,
) -> None:
    """Restore sessions without a connection, then voice states. Each part is a result of `pack`.

    Users stay in voice if their session is restored, or if `find` says that it goes on elsewhere.
    """
    files = [data for packed in parts if (data := await _decode_file(gateway, packed, cache))]
    if not files:
        return
    await _restore_sessions(gateway, files)
    # Each worker has saved the voice states of its aggregates, and the leader those of all.
    voice = {each.home_id: each for data in reversed(files) for each in data.voice}
    with suppress(ApiError):
        await gateway.runtime.load_aggregates(voice)
    states = [state for saved_voice in voice.values() for state in saved_voice.states]
    live = await _find_live_sessions(gateway, {state.session for state in states}, find)
    for saved_voice in voice.values():
        staying = [state.user_id for state in saved_voice.states if state.session in live]
        with suppress(ApiError):  # The aggregate may have been deleted.
            params: dict[str, int | str] = {"home_id": saved_voice.home_id}
            request = RestoreVoiceRequest(saved_voice, staying)
            await dispatch(gateway.runtime, restore_voice, SYSTEM, params, request)
    # Otherwise, callers would wait for SQL behind the guilds that the first posts load.
    callers = filter(None, map(gateway.sessions.get, live))
    preloads = (gateway.runtime.tokens.preload(session.token) for session in callers)
    await asyncio.gather(*preloads, return_exceptions=True)


async def _decode_file(
    gateway: Gateway, packed: bytes, cache: SharedCache | None
) -> SessionFile | None:
    """Return what was saved, unless it is unreadable or too old."""
    raw = await _resolve_content(packed, cache)
    if raw is None:
        return None
    try:
        data = _decode(raw)
    except ValueError:
        logger.warning("saved sessions are unreadable and were dropped")
        return None
    age = gateway.runtime.clock.wall() - data.wall
    return data if data.format == FORMAT and 0 <= age < RESUME_TIMEOUT_S else None


async def _restore_sessions(gateway: Gateway, files: Sequence[SessionFile]) -> None:
    runtime = gateway.runtime
    await runtime.load_users(s.user_id for data in files for s in data.sessions if s.bot)
    origin_at = runtime.clock.now() - runtime.clock.wall()
    for data in files:
        saved_at = origin_at + data.wall
        runtime.activity.active_at |= {i: saved_at - idle_s for i, idle_s in data.idle_s.items()}
    key = runtime.settings.key
    for sealed in filter(None, (data.caller_addresses for data in files)):
        gateway.caller_addresses += msgspec.json.decode(_decrypt(key, sealed)) or ()
    with gc_paused():  # Nobody can post yet, and none of this is garbage.
        Restoration(gateway).start((data.sessions, _load_payloads(key, data)) for data in files)
    logger.info("restored sessions=%d", len(gateway.sessions))


def _load_payloads(key: bytes, data: SessionFile) -> list[Payload]:
    return [
        Payload.from_json(t, _decrypt(key, d) if t == EVENT_WITH_TOKEN else d)
        for t, d in data.payloads
    ]


async def _find_live_sessions(
    gateway: Gateway, session_ids: set[str], find: SessionFinder | None
) -> set[str]:
    """Return the session IDs that exist in any process."""
    live = session_ids & gateway.sessions.keys()

    async def look_up(find: SessionFinder, session_id: str) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(FIND_TIMEOUT_S):
                if await find(session_id):
                    live.add(session_id)

    if find is not None:
        await asyncio.gather(*[look_up(find, missing_id) for missing_id in session_ids - live])
    return live
