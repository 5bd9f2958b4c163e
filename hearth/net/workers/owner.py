"""The owner's side: answers the questions of the other workers, and tells them every commit."""

import asyncio
import logging
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from pathlib import Path
from weakref import WeakSet

import msgspec
from msgspec import Struct

from hearth.actions.messages.consumers.follow import rest
from hearth.actions.messages.consumers.unread import catch_up
from hearth.core.commits import Commit, Loaded, pack
from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.core.fingerprints import fingerprint, form
from hearth.core.models.guilds import Snapshot
from hearth.core.models.presence import MOST_TOGETHER, SessionPresence, SessionPresences
from hearth.core.operations import OPERATIONS, SYSTEM, Principal
from hearth.core.ports.failures import Unavailable
from hearth.core.ports.message_log import Entry, MessageLog
from hearth.edge.metrics import merged
from hearth.net.gateway.connection import ABSENT_S, Gateway
from hearth.net.rest.serve import Voice
from hearth.net.voice.conversation import Caller
from hearth.net.workers.moves import Moves, Turn, count, joined
from hearth.net.workers.reads import answer_read
from hearth.net.workers.relay import accept_relayed, listen, remove
from hearth.net.workers.wire import Failed, Gone, Kind, Wire
from hearth.world import link
from hearth.world.bus import MemoryBus
from hearth.world.gate import call
from hearth.world.home import Home
from hearth.world.world import World

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decode = msgspec.msgpack.decode


FINISH_S = 5.0
"""Time for the other workers to finish their requests when the server stops, and then to end."""

HOLD_S = 20.0
"""Time for running calls of the other workers to finish before another owner follows."""

MOVES_S = 1.0
"""Time after which sessions that are still moving wait for the next owner."""

JOIN_S = 10.0
"""Time within which workers must find a new owner. Later ones lose their sessions."""

ANSWER_S = 20.0
"""Time for the other workers to find a session or to give it away. Only a stuck one needs it."""

NOTICE_S = 5.0
"""Time within which all workers are told that the server stops."""


GATHER_S = 0.05
"""Time for which presences are gathered. If many people log in, each would wake every worker."""

KNOWS_ROWS = b"\0"
"""Precedes the two bytes of `HELLO` if a worker reads `LOGGED`. The number stays the same."""

NO_ROW = -1
"""In place of a row of the journal, if the owner's version names none."""


class Told(Struct, array_like=True):
    """Facts from the owner's start that the other workers need."""

    origin: str
    has_voice: bool
    complete: bool
    """Whether the worker gets every commit of this owner."""
    migrations: int = 0
    """The number of migrations of the owner's version. Owners that answer no reads send none."""
    form: bytes = b""
    """The form of the owner's fingerprints, if it sends any."""
    row: int = NO_ROW
    """On one machine: the row of the journal after which the worker gets every batch."""


class Follow(Struct, array_like=True):
    """The question `FOLLOW`. A client waits for an urgent one."""

    keys: list[int]
    is_urgent: bool


class OwnerBus(MemoryBus):
    """Hands each commit to this process, and to all other workers in the same order."""

    def __init__(self) -> None:
        super().__init__()
        self.wires: dict[Wire, None] = {}
        self.follows: dict[int, set[Wire]] = {}
        """The workers that follow each home."""
        self.knows_rows: WeakSet[Wire] = WeakSet()
        """The workers that get each batch of the message log as one frame, with its row."""
        self.row = 0
        """The last row of the journal whose events are published."""
        self._logged: list[bytes] | None = None

    def publish(self, commit: Commit) -> None:
        """Hand `commit` to everybody."""
        if self._is_heard():
            # First, because a subscriber can publish another commit at once.
            self._send(commit, GATHER_S if commit.is_presence else 0.0)
        super().publish(commit)

    def follow(self, key: int, wire: Wire) -> None:
        """Note that a worker has a copy of a home."""
        self.follows.setdefault(key, set()).add(wire)

    def unfollow(self, key: int, wire: Wire) -> None:
        """Note that a worker has no copy of a home any more."""
        followers = self.follows.get(key, set[Wire]())
        followers.discard(wire)
        if not followers:
            self.follows.pop(key, None)

    def tell_loaded(self, home: Home) -> None:
        """Let the other workers compare their copies with a home that was just read."""
        snapshot = home.snapshot
        if snapshot is not None and self._is_heard():
            counts = [each.count for each in snapshot.threads.values()]
            loaded = Loaded(home.key, home.n, fingerprint(snapshot), counts)
            self._send(Commit(0, 0, 0, [loaded]), GATHER_S)

    def begin_batch(
        self, log: MessageLog, results: Sequence[tuple[Entry, Exception | None]]
    ) -> None:
        """Collect the commits of a batch that the log has written, until `end_batch`."""
        self.row, self._logged = max(self.row, *(entry.row for entry, _ in results)), []

    def end_batch(self) -> None:
        """Send the collected commits in one frame, so a worker has all of a row or nothing."""
        if self._logged is None:  # The hooks also run to wake the journal's consumers.
            return
        data, self._logged = _encode((self.row, self._logged)), None
        for wire in self.wires:
            if wire in self.knows_rows:
                wire.say(Kind.LOGGED, data, gather_s=GATHER_S)  # It waits only without commits.

    def _is_heard(self) -> bool:
        return bool(self.wires)

    def _send(self, commit: Commit, gather_s: float) -> None:
        data, logged = pack(commit), self._logged
        if logged is not None:
            logged.append(data)
        for wire in self.wires:
            if logged is None or wire not in self.knows_rows:
                wire.say(Kind.COMMIT, data, gather_s=gather_s)
            else:
                wire.flush_soon()  # Other workers must not wait for the fan-out of this process.


class Owner:
    """The socket at `path`, and the workers that are connected to it.

    The metadata have this number of `migrations`. `count` counts a user's request, `metrics`
    returns those of this process, and `unready` returns why the server should get no requests now.
    """

    def __init__(
        self,
        world: World,
        gateway: Gateway,
        path: Path,
        *,
        migrations: int,
        count: Callable[[Principal], None],
        metrics: Callable[[], str],
        unready: Callable[[], str | None],
    ) -> None:
        assert isinstance(world.bus, OwnerBus)
        self._world = world
        self._bus = world.bus
        self._wires = world.bus.wires
        world.loaded = world.bus.tell_loaded
        world.bus.row = world.log.last_row()
        world.logging_hooks.append(partial(world.bus.begin_batch, world.log))
        world.logged_hooks.insert(0, world.bus.end_batch)
        self._gateway = gateway
        self._path = path
        self._migrations = migrations
        self._count = count
        self._metrics = metrics
        self._unready = unready
        self._begun = False
        """Whether this owner may have committed something."""
        self._up = asyncio.Event()
        self._stopping = asyncio.Event()
        """Set when the whole server stops."""
        self._ready: set[Wire] = set()
        """Workers that have finished their requests because the server stops."""
        self._leaving: WeakSet[Wire] = WeakSet()
        """Workers that give their sessions away."""
        self._moving: set[tuple[Wire, int]] = set()
        """Open questions whose answer waits for a third worker."""
        self._last = asyncio.Event()
        """Set after the last commit."""
        self._changed = asyncio.Event()
        """Set when a worker is ready to end, or gone."""
        self._moves = Moves(gateway, 0, self)
        self._follows = world.bus.follows
        self._loading = asyncio.Lock()
        """Held while homes load for which no client waits, so that they delay no others."""
        self._sessions: dict[str, tuple[int, Wire]] = {}
        """The user and the worker of each session that is shown to others."""
        self._server: asyncio.Server | None = None
        self._relayed: asyncio.Server | None = None
        self._voice: Path | None = None

    async def open(self, others: int) -> None:
        """Accept the other workers, and wait for the `others` that follow an owner before this one.

        Their sessions miss nothing if this owner commits nothing before they are here.
        """
        self._server = await listen(self._path, self.accept)
        await self._until(lambda: len(self._wires) >= others, JOIN_S)
        self._begun = True

    def accept(self) -> Wire:
        """Return the protocol of a worker's connection."""
        return Wire(self._heard, self._gone)

    def begin(self) -> None:
        """Answer the other workers from now on."""
        self._up.set()

    async def accept_voice(self, path: Path, make: Voice) -> None:
        """Accept connections to the voice gateway that other workers relay."""

        def accept(transport: asyncio.Transport, caller: Caller) -> asyncio.Protocol:
            return make(transport, caller, lambda: None)

        self._relayed = await accept_relayed(path, accept)
        self._voice = path

    def stop(self) -> None:
        """Prepare to stop the whole server."""
        self._stopping.set()

    async def hear_out(self) -> None:
        """Let the other workers finish their requests: because the server stops, or because another
        owner follows.
        """
        if self._stopping.is_set():
            await self._until(lambda: self._ready >= set(self._wires))
            return
        asyncio.get_running_loop().call_later(MOVES_S, self._give_moves_up)
        with suppress(TimeoutError):
            async with asyncio.timeout(HOLD_S):
                for each in _ask_all(self._wires, Kind.HOLD, b""):
                    with suppress(Gone, Failed):
                        await each

    def _give_moves_up(self) -> None:
        """Let workers ask again later. The third worker waits for the next owner already."""
        for wire, number in self._moving:
            wire.say(Kind.FAILED, b"", number)

    async def close(self) -> None:
        """Let the others end after the last commit, or leave them to the next owner."""
        if self._stopping.is_set():
            self._last.set()
            await self._until(lambda: not self._wires)
        for server in (self._server, self._relayed):
            if server is not None:
                server.close()
        # The last commits may still wait to be sent.
        await asyncio.gather(*(wire.end() for wire in list(self._wires)))
        for path in (self._path, self._voice):
            if path is not None:
                remove(path)

    async def _until(self, done: Callable[[], bool], within_s: float = FINISH_S) -> None:
        """Wait for the other workers, but not for long."""
        with suppress(TimeoutError):
            async with asyncio.timeout(within_s):
                while not done():
                    self._changed.clear()
                    await self._changed.wait()

    async def _let_end(self, wire: Wire) -> bytes:
        """Answer a worker that was told to stop. If it is the only one, it gets nothing."""
        self._ready.add(wire)
        self._changed.set()
        try:
            async with asyncio.timeout(NOTICE_S):
                await self._stopping.wait()
        except TimeoutError:
            self._ready.discard(wire)
            return b""
        await self._last.wait()
        return b"last"

    async def report(self) -> str:
        """Return the metrics of all workers together."""
        return await self._report(self._wires, own=True)

    async def _report(self, wires: Iterable[Wire], *, own: bool) -> str:
        texts = [self._metrics()] if own else []
        for each in _ask_all(wires, Kind.METRICS, b""):
            with suppress(Gone, Failed):
                texts.append((await each).decode())
        return merged(texts)

    def uses(self, key: int) -> bool:
        """Return whether a home must stay in memory for any worker."""
        return self._gateway.uses(key) or key in self._follows

    # Sessions that move

    async def find(self, session_id: str) -> bytes:
        """Return what the worker that has a session says about it, or nothing."""
        return await self._find(session_id, None)

    async def take(self, turn: Turn) -> bytes:
        """Let all workers take a turn; return what the old worker hands over, or nothing."""
        asked = _ask_all(self._wires, Kind.TAKE, _encode(turn))
        own = self._moves.turn(turn)
        found = [own] if own else []
        # Usually one worker has all of them, but a client may just have moved one elsewhere.
        await _collect(asked, found, lambda: sum(map(count, found)) >= len(turn.session_ids))
        return joined(found)

    async def _find(self, session_id: str, asking: Wire | None) -> bytes:
        others = [wire for wire in self._wires if wire is not asking]
        asked = _ask_all(others, Kind.FIND, session_id.encode())
        own = await self._moves.find(session_id)
        found = [own] if own else []
        await _collect(asked, found, lambda: bool(found))
        return found[0] if found else b""

    # The wires

    def _heard(self, wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        if kind is Kind.HELLO:
            wire.worker = int.from_bytes(data)
            self._wires[wire] = None
            if data[:-2] == KNOWS_ROWS:
                self._bus.knows_rows.add(wire)
            self._changed.set()
            hello = self._greet(wire, number, self._bus.row, complete=not self._begun)
            self._world.tasks.start(hello, name="worker")
        elif kind is Kind.UNFOLLOW:
            for key in _decode(data, type=list[int]):
                self._bus.unfollow(key, wire)
        elif kind is Kind.VANISHED:
            self._world.activity.lose(*_decode(data, type=tuple[int, float]))
        else:
            self._world.tasks.start(self._answer(wire, kind, number, data), name="worker")

    async def _greet(self, wire: Wire, number: int, row: int, *, complete: bool) -> None:
        await self._up.wait()
        wire.say(Kind.ANSWER, _encode(self._told(row, complete=complete)), number)

    def _told(self, row: int = NO_ROW, *, complete: bool) -> Told:
        origin = self._world.settings.origin
        return Told(origin, self._gateway.has_voice, complete, self._migrations, form(), row)

    def _follow(self, wire: Wire, key: int, snapshot: Snapshot) -> None:
        self._bus.follow(key, wire)

    async def _follow_again(self, wire: Wire, asked: Follow) -> None:
        homes = self._world.homes
        if asked.is_urgent:
            await self._load(asked.keys)
        elif any(key not in homes for key in asked.keys):
            async with self._loading:
                begun = time.monotonic()
                await self._load(asked.keys)
                await rest(begun)
        for home in map(homes.get, asked.keys):
            if home is not None and home.snapshot is not None and wire in self._wires:
                self._follow(wire, home.key, home.snapshot)

    async def _load(self, keys: Iterable[int]) -> None:
        """Load homes. A damaged one is logged by its task, and must not hold the others up."""
        for result in await asyncio.gather(*map(self._world.home, keys), return_exceptions=True):
            if isinstance(result, Unavailable):
                raise result.refused()

    async def _answer(self, wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        if kind in (Kind.INHERIT, Kind.FIND):
            self._moving.add((wire, number))
        try:
            said = await self._say(wire, kind, data)
        except (Gone, Refused):  # A third worker has ended, or this one ends.
            wire.say(Kind.FAILED, b"", number)
        except Exception:
            logger.exception("worker's question failed worker=%d kind=%s", wire.worker, kind.name)
            wire.say(Kind.FAILED, b"", number)
        else:
            wire.say(Kind.ANSWER, said, number)
        finally:
            self._moving.discard((wire, number))

    async def _say(self, wire: Wire, kind: Kind, data: bytes) -> bytes:
        if kind is Kind.CALL:
            return await link.answer(self._world, data, partial(self._note, wire))
        if kind is Kind.READ:
            return await answer_read(self._world.log, data)
        if kind is Kind.SNAPSHOT:
            key = int.from_bytes(data)
            home = await self._world.home(key)
            if home.snapshot is not None and wire in self._wires:
                self._follow(wire, key, home.snapshot)
            # No await follows, so the worker gets every later commit after this answer.
            return link.pack_snapshot(home.snapshot, home.n)
        if kind is Kind.FOLLOW:
            await self._follow_again(wire, _decode(data, type=Follow))
            return b""
        if kind is Kind.FLUSH:
            await self._world.read_marks.flush()
            await catch_up(self._world)
            return b""
        if kind is Kind.FIND:
            return await self._find(data.decode(), wire)
        if kind is Kind.TAKE:
            return await self.take(_decode(data, type=Turn))
        if kind is Kind.LAST:
            return await self._let_end(wire)
        if kind is Kind.INHERIT:
            self._leaving.add(wire)
            return await self._bequeath(data)
        if kind is Kind.KEEP:
            await self._world.blobs.touch(data)
            return b""
        if kind is Kind.UNREADY:
            return (self._unready() or "").encode()
        if kind is Kind.REPORT:
            return (await self.report()).encode()
        raise ValueError(f"unexpected kind {kind}")

    async def _bequeath(self, sessions: bytes) -> bytes:
        """Let a worker that can bring these sessions to itself, because theirs ends."""
        for heir in self._heirs():
            with suppress(Gone, Failed, TimeoutError):
                async with asyncio.timeout(ANSWER_S):
                    return await heir.ask(Kind.INHERIT, sessions)
        await self._moves.inherit(sessions)
        return b""

    def _heirs(self) -> list[Wire]:
        # The newest worker is the successor of the one that ends, if it has one.
        return [each for each in reversed(self._wires) if each not in self._leaving]

    def _note(self, wire: Wire, asked: link.Asked, body: Struct | None) -> None:
        """Note what the owner must know of a call from another worker. Can refuse the call."""
        who = asked.who
        if who.token in self._world.tokens.revoked:
            raise Refused(UNAUTHORIZED)
        if who.token:
            self._world.tokens.used.add(who.token)
        operation = OPERATIONS.get(asked.name)
        if who.user_id and (operation is None or operation.method):
            self._count(who)
        elif isinstance(body, SessionPresences):
            for each in body.sessions:
                self._place(each.session_id, None if each.put is None else (each.user_id, wire))
        elif asked.name == "set_session_presence":
            session_id, user_id = str(asked.params["session_id"]), int(asked.params["user_id"])
            self._place(session_id, None if asked.body is None else (user_id, wire))

    def _place(self, session_id: str, place: tuple[int, Wire] | None) -> None:
        """Note the user and the worker of a session, or its end."""
        if place is None:
            self._sessions.pop(session_id, None)
        else:
            self._sessions[session_id] = place

    # Workers that end

    def _gone(self, wire: Wire) -> None:
        if self._wires.pop(wire, self) is self:
            return
        self._changed.set()
        for key in [key for key, wires in self._follows.items() if wire in wires]:
            self._bus.unfollow(key, wire)
        if self._server is not None and self._server.is_serving():
            logger.info("worker gone worker=%d", wire.worker)
            self._world.tasks.start(self._forget(wire), name="forget-sessions")

    async def _forget(self, wire: Wire) -> None:
        """Show the people of a lost worker as offline, unless they return in time."""
        await asyncio.sleep(ABSENT_S)
        lost = {i: user_id for i, (user_id, of) in self._sessions.items() if of is wire}
        for session_id in lost:
            self._place(session_id, None)

        # Sessions that moved to this process say nothing over a wire, so they were still noted.
        def is_gone(session_id: str) -> bool:
            return session_id not in self._sessions and session_id not in self._gateway.sessions

        # Each call takes time, in which a later session can return.
        gone = (SessionPresence(lost[i], i, "", None) for i in filter(is_gone, lost))
        while some := [*islice(gone, MOST_TOGETHER)]:
            with suppress(Refused):
                body = SessionPresences(some)
                await call(self._world, OPERATIONS["set_session_presences"], SYSTEM, {}, body)
        for home in list(self._world.homes.values()):
            states = home.snapshot.voice_states.values() if home.snapshot is not None else ()
            for state in [
                each for each in states if each.session in lost and is_gone(each.session)
            ]:
                at: dict[str, int | str] = {"home_id": home.key, "user_id": state.user_id}
                with suppress(Refused):
                    await call(
                        self._world,
                        OPERATIONS["leave_voice"],
                        SYSTEM,
                        {**at, "session": state.session},
                    )


def _ask_all(wires: Iterable[Wire], kind: Kind, data: bytes) -> list[asyncio.Future[bytes]]:
    asked: list[asyncio.Future[bytes]] = []
    for wire in wires:
        with suppress(Gone):
            asked.append(wire.ask(kind, data))
    return asked


async def _collect(
    asked: Iterable[asyncio.Future[bytes]], found: list[bytes], enough: Callable[[], bool]
) -> None:
    """Add the answers with content to `found` until there are enough, or a worker is stuck."""
    loop, waiting = asyncio.get_running_loop(), set(asked)
    latest = loop.time() + ANSWER_S
    while waiting and not enough() and loop.time() < latest:
        done, waiting = await asyncio.wait(
            waiting, timeout=latest - loop.time(), return_when=asyncio.FIRST_COMPLETED
        )
        # A worker that has ended, or failed, has nothing.
        found += [each.result() for each in done if each.exception() is None and each.result()]
