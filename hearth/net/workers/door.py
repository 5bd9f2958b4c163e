"""The side of a worker that owns nothing: it asks the owner, and follows the owner's commits."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.core.commits import Commit, unpack
from hearth.core.errors import INTERNAL, SHUTTING_DOWN, Refused
from hearth.core.fingerprints import form
from hearth.core.limits import Limit
from hearth.core.models.attachments import Upload
from hearth.core.models.guilds import Snapshot
from hearth.core.operations import OPERATIONS, Principal, Reply
from hearth.core.ports.processes import OwnerChanged
from hearth.edge.tasks import Tasks
from hearth.net.workers.backlog import Backlog
from hearth.net.workers.moves import Moves, Turn
from hearth.net.workers.owner import KNOWS_ROWS, NO_ROW, Follow, Told
from hearth.net.workers.reads import Fetch
from hearth.net.workers.wire import Failed, Gone, Kind, Wire
from hearth.world import link
from hearth.world.bus import MemoryBus

logger = logging.getLogger(__name__)

_encode = msgspec.msgpack.encode
_decode = msgspec.msgpack.decode
_decode_logged = msgspec.msgpack.Decoder(tuple[int, list[bytes]]).decode

PATIENCE_S = 30.0
"""Time for which calls wait for a new owner."""

ANSWER_S = 10.0
"""Time for the owner to tell how it is. A call can take longer."""

MOVE_S = 25.0
"""Time for the owner to find or move sessions. The other workers have less."""

STOP_S = 20.0
"""Time for which this worker waits until the owner has stopped."""

BACKLOG_S, CALM_S = 5.0, 2.0
"""Maximum times for which other work waits until the backlog is sent, and until it is answered.

That work announces presences, which other workers remove after `ABSENT_S`.
"""

RETRY_S = 0.02

GATHER_S = 0.02
"""Time for which presences of new sessions are gathered, so that they wake the owner less often."""

AFTER_ERROR_S = 1.0
"""Pause after an unexpected error, before the next attempt to go on with an owner."""


class Gap(Struct, frozen=True):
    """The time in which a worker had no owner."""

    complete: bool
    """Whether the worker gets every commit of the present owner."""
    is_new: bool = True
    """Whether the owner is another one than before."""
    missed: Sequence[Commit] = ()
    """Events of messages that former owners stored, but did not send."""
    unsure: Collection[int] = ()
    """Homes with missed events that nobody can repeat."""
    rows: tuple[int, int] | None = None
    """On one machine: the worker lacks the journal's rows after the first, up to the second."""


class Line:
    """The wire to the owner at `path`, for the worker `number`, whose version has `migrations`.

    It is also the placement of this worker, because the owner has every home. Commits arrive on
    `bus`. If the owner ends, the line connects to the next one, and holds its commits back until
    `compare` has compared all copies with it.
    """

    def __init__(
        self, path: Path, number: int, migrations: int, bus: MemoryBus, tasks: Tasks
    ) -> None:
        self._path = path
        self.number = number
        self._migrations = migrations
        self.bus = bus
        self.tasks = tasks
        self._wire = self._new_wire()
        self._up = asyncio.Event()
        self._backlog = Backlog()
        self._held: list[Commit | Callable[[], None]] | None = None
        """Commits of a new owner, and turns between them, that wait for `compare`."""
        self._held_of: dict[int, list[Commit]] = {}
        self._missed = False
        """Whether commits were held for an owner that has ended meanwhile."""
        self._row = NO_ROW
        """The last row of the journal whose events this worker has."""
        self._level = asyncio.Event()
        """Set while nothing is held."""
        self._level.set()
        self._task: asyncio.Task[None] | None = None
        """Looks for the next owner, and compares all copies with it."""
        self._comparing: asyncio.Task[None] | None = None
        self._closing = False
        self._held_by: Wire | None = None
        """The wire of the last owner that has announced its end."""
        self.has_crashed = False
        """Whether the owner before the present one ended without announcing it."""
        self.has_announced = True
        """Whether the present owner was told all sessions of this worker."""
        self._damaged: list[tuple[int, int]] = []
        self.metrics: Callable[[], str] = str
        """Returns the metrics of this process."""
        self.revoke: Callable[[Commit], None] = lambda commit: None
        """Forgets revoked tokens at once, also while commits wait."""
        self.joining: Callable[[], frozenset[int]] = frozenset
        """Called before an owner is greeted. Returns the keys of all copies."""
        self.told = Told("", has_voice=False, complete=False)
        """The last owner's facts."""
        self.moves: Moves | None = None
        self._compare: Callable[[], Awaitable[None]] | None = None

    async def connect(self) -> None:
        """Connect to the owner, as soon as there is one."""
        while not self._closing:
            pause_s = RETRY_S
            try:
                self.told = await self._greet()
                if self._wire.is_open:
                    if self._compare is not None:
                        self._backlog.limit()
                    else:
                        self._reach(self.told.row)
                    self._up.set()
                    return
            except OSError:
                pass
            except Exception:
                self._wire.cut()
                if self._compare is None:  # The start fails, and the launcher notices that.
                    raise
                logger.exception("owner not reached worker=%d", self.number)
                pause_s = AFTER_ERROR_S
            await asyncio.sleep(pause_s)

    async def _greet(self) -> Told:
        """Try once to open the wire. Raises OSError."""
        self._wire = await self._open_here()
        self.joining()
        hello = KNOWS_ROWS + self.number.to_bytes(2)
        return _decode(await self._wire.ask(Kind.HELLO, hello), type=Told)

    async def _open_here(self) -> Wire:
        loop = asyncio.get_running_loop()
        return (await loop.create_unix_connection(self._new_wire, str(self._path)))[1]

    def _new_wire(self) -> Wire:
        return Wire(self._heard, self._gone)

    def follow(self, compare: Callable[[], Awaitable[None]]) -> None:
        """Connect to each next owner from now on, and `compare` all copies with its data."""
        self._compare = compare
        if not self._wire.is_open:  # The first owner has ended meanwhile.
            self._search(compare)

    async def close(self) -> None:
        """End the wire for good, once the owner has got everything."""
        self._closing = True
        await self._wire.end()

    async def caught_up(self) -> None:
        """Wait until no commit waits for `compare`."""
        await self._level.wait()

    async def calm(self) -> None:
        """Wait until the owner has answered the calls that have piled up, but not for long."""
        for done, within_s in (self._backlog.empty.wait, BACKLOG_S), (self._wire.answered, CALM_S):
            with suppress(TimeoutError):
                async with asyncio.timeout(within_s):
                    await done()

    def gap(self) -> Gap:
        """Return what happened while this worker had no owner."""
        complete, rows = self.told.complete and not self._missed, (self._row, self.told.row)
        if NO_ROW in rows or self._row == self.told.row:
            return Gap(complete)
        # Another version may have stored messages in a form that this one cannot read.
        return Gap(complete and self.told.migrations == self._migrations, rows=rows)

    def held_of(self, key: int) -> Sequence[Commit]:
        """Return the commits of a home that wait for `compare`."""
        return self._held_of.get(key, ())

    def compared(self) -> None:
        """Note that all copies go on with the present owner."""
        self._missed, self._row = False, self.told.row

    @property
    def has_fingerprints(self) -> bool:
        """Whether the owner sends fingerprints that this version can compare."""
        return self.told.form == form()

    async def follow_again(self, keys: list[int], *, is_urgent: bool) -> None:
        """Return once the fingerprints of these homes were on the bus. Raises `Refused`.

        Deleted homes have none. Without `has_fingerprints`, `compare` has left nothing to do.
        """
        while True:
            try:
                async with asyncio.timeout(PATIENCE_S):
                    while not (self._up.is_set() and self._level.is_set()):
                        await self._wait()
                        await self._level.wait()
                if self.has_fingerprints:
                    await self._wire.ask(Kind.FOLLOW, _encode(Follow(keys, is_urgent)))
                return
            except Gone:
                await asyncio.sleep(RETRY_S)
            except (Failed, TimeoutError):
                raise Refused(SHUTTING_DOWN, headers={"Retry-After": "1"}) from None

    def unfollow(self, keys: Iterable[int]) -> None:
        """Let the owner forget that this worker follows these homes."""
        self._wire.say(Kind.UNFOLLOW, _encode(list(keys)))

    def lose(self, user_id: int, heard: float) -> None:
        """Tell the owner of a client that vanished; see `world.activity`."""
        self._wire.say(Kind.VANISHED, _encode((user_id, heard)))

    def damaged(self, place: tuple[int, int]) -> None:
        """Let this owner and each later one read a damaged message, so that they report it."""
        self._damaged.append(place)
        self._report([place])

    def _report(self, damaged: list[tuple[int, int]]) -> None:
        if damaged and self.is_level:
            self._wire.say(Kind.READ, _encode(Fetch(damaged)))

    async def flush(self) -> None:
        """Let the owner write all read marks to SQL."""
        await self._ask(Kind.FLUSH)

    async def inherit(self, sessions: bytes) -> None:
        """Let another worker bring these sessions to itself."""
        await self._ask(Kind.INHERIT, sessions, again=False, within_s=MOVE_S)

    async def last(self) -> bool:
        """Wait for the last commit if the server stops; return False if only this worker does."""
        try:
            return bool(await self._ask(Kind.LAST, within_s=STOP_S))
        except Refused:
            return False

    async def hold(self, hash: bytes) -> None:
        """Let the owner keep a file."""
        await self._ask(Kind.KEEP, hash)

    async def unready(self) -> str | None:
        """Return why the server should get no requests now."""
        if not self._up.is_set():
            return "no owner"
        return (await self._ask(Kind.UNREADY, within_s=ANSWER_S)).decode() or None

    async def report(self) -> str:
        """Return the metrics of the whole server."""
        return (await self._ask(Kind.REPORT, within_s=ANSWER_S)).decode()

    # The placement and the link: see `core.ports.processes`

    def link(self, key: int) -> "Line":
        """Return this line: no home is here."""
        return self

    @property
    def is_level(self) -> bool:
        """Whether the copies follow an owner whose stored forms this version knows."""
        is_known = self.told.migrations == self._migrations
        return is_known and self._held is None and self._up.is_set()

    async def call(
        self,
        name: str,
        who: Principal,
        params: dict[str, int | str],
        body: Struct | None,
        query: Struct | None,
        reason: str | None,
        uploads: Sequence[Upload] = (),
    ) -> Reply:
        """Run an operation in the owner.

        If the owner ends during the call, operations that change nothing run again in the next
        owner, and so do messages with an enforced nonce. Others are refused with a 503, because
        they may have taken effect.
        """
        frame = link.pack_call(name, who, params, body, query, reason, uploads)
        operation = OPERATIONS.get(name)
        again = operation is None or operation.method in ("", "GET") or _is_once(body)
        is_presence = name in ("set_session_presences", "set_session_presence")
        try:
            gather_s = GATHER_S if is_presence else 0.0
            is_request = operation is not None and bool(operation.method)
            answer = await self._ask(
                Kind.CALL, frame, again=again, gather_s=gather_s, is_request=is_request
            )
        except Refused:
            if is_presence:  # The next owner gets all presences anyway.
                return Reply(None, None)
            raise
        return link.unpack_reply(name, answer)

    async def count(self, name: str, who: Principal, params: dict[str, int | str]) -> Limit | None:
        """Count a call in the owner, without running it."""
        answer = await self._ask(Kind.CALL, link.pack_count(name, who, params), is_request=True)
        return link.unpack_reply(name, answer).limit

    async def snapshot(self, key: int) -> Snapshot | None:
        """Return the owner's snapshot of a home, and follow the home."""
        return link.unpack_snapshot(await self._ask(Kind.SNAPSHOT, key.to_bytes(8)))

    async def read(self, kind: Kind, data: bytes) -> bytes:
        """Ask the present owner about the message log. Raises `OwnerChanged`."""
        try:
            if self.is_level:
                return await self._wire.ask(kind, data)
        except Gone:
            pass
        except Failed:
            raise Refused(INTERNAL) from None
        raise OwnerChanged

    async def _ask(
        self,
        kind: Kind,
        data: bytes = b"",
        *,
        again: bool = True,
        within_s: float | None = None,
        gather_s: float = 0.0,
        is_request: bool = False,
    ) -> bytes:
        """Ask the owner, and wait `within_s` for its answer; `again` if the owner ends meanwhile.

        A call has no limit: if it were cut off, nobody would know whether it took effect. Requests
        of clients wait in the backlog of a new owner.
        """
        try:
            while True:
                if not self._up.is_set():
                    async with asyncio.timeout(PATIENCE_S):
                        await self._wait()
                if has_place := is_request and self._backlog.is_limited:
                    await self._backlog.enter()
                    if not self._up.is_set():
                        continue
                try:
                    answer = self._wire.ask(kind, data, gather_s)
                except Gone:
                    await asyncio.sleep(RETRY_S)
                    continue
                if has_place:
                    answer.add_done_callback(lambda _: self._backlog.leave())
                try:
                    if within_s is None:
                        return await answer
                    async with asyncio.timeout(within_s):
                        return await answer
                except Gone:
                    if not again:
                        break
        except TimeoutError:
            pass
        except Failed:
            raise Refused(INTERNAL) from None
        raise Refused(SHUTTING_DOWN, headers={"Retry-After": "1"})

    async def _wait(self) -> None:
        """Wait for the next owner. Raises TimeoutError if that is useless."""
        await self._up.wait()

    # Sessions that move: see `moves.Others`

    async def find(self, session_id: str) -> bytes:
        """Return what the worker that has a session says about it, or nothing."""
        return await self._ask(Kind.FIND, session_id.encode(), within_s=MOVE_S)

    async def take(self, turn: Turn) -> bytes:
        """Let all workers take a turn; return what the old worker hands over, or nothing."""
        answer = await self._ask(Kind.TAKE, _encode(turn), again=False, within_s=MOVE_S)
        await self._level.wait()  # This worker's own turn can still wait for `compare`.
        return answer

    # The wire

    def _heard(self, wire: Wire, kind: Kind, number: int, data: bytes) -> None:
        if kind is Kind.COMMIT:
            self._receive(unpack(data))
        elif kind is Kind.LOGGED:
            row, commits = _decode_logged(data)
            for each in commits:
                self._receive(unpack(each))
            self._in_turn(partial(self._reach, row))
        elif kind is Kind.HOLD:
            self._up.clear()
            self._held_by = wire
            self.tasks.start(self._hold(wire, number), name="hold")
        elif kind is Kind.METRICS:
            wire.say(Kind.ANSWER, self.metrics().encode(), number)
        elif self.moves is None:
            # A worker that starts has no sessions, and cannot inherit any yet.
            wire.say(Kind.FAILED if kind is Kind.INHERIT else Kind.ANSWER, b"", number)
        elif kind is Kind.FIND:
            self._find(wire, self.moves, number, data.decode())
        elif kind is Kind.INHERIT:
            self.tasks.start(self._inherit(wire, self.moves, number, data), name="inherit")
        elif kind is Kind.TAKE:
            self._in_turn(partial(self._turn, wire, self.moves, number, _decode(data, type=Turn)))

    def _receive(self, commit: Commit) -> None:
        if self._held is None:
            self.bus.publish(commit)
        else:
            self._held.append(commit)
            self._held_of.setdefault(commit.home, []).append(commit)
            self.revoke(commit)

    def _reach(self, row: int) -> None:
        self._row = max(self._row, row)

    def _in_turn(self, step: Callable[[], None]) -> None:
        """Do something after all commits so far."""
        if self._held is None:
            step()
        else:
            self._held.append(step)

    def _turn(self, wire: Wire, moves: Moves, number: int, turn: Turn) -> None:
        wire.say(Kind.ANSWER, moves.turn(turn), number)

    def _find(self, wire: Wire, moves: Moves, number: int, session_id: str) -> None:
        if moves.is_coming(session_id) or moves.is_doubted(session_id):
            self.tasks.start(self._find_later(wire, moves, number, session_id), name="find")
        else:
            # At once: the next frame can be the turn in which the session leaves.
            wire.say(Kind.ANSWER, moves.look(session_id), number)

    async def _find_later(self, wire: Wire, moves: Moves, number: int, session_id: str) -> None:
        wire.say(Kind.ANSWER, await moves.find(session_id), number)

    async def _inherit(self, wire: Wire, moves: Moves, number: int, data: bytes) -> None:
        try:
            await moves.inherit(data)
        except Refused:
            wire.say(Kind.FAILED, b"", number)
        else:
            wire.say(Kind.ANSWER, b"", number)

    async def _hold(self, wire: Wire, number: int) -> None:
        await wire.answered()
        wire.say(Kind.ANSWER, b"", number)

    def _gone(self, wire: Wire) -> None:
        if wire is not self._wire:
            return
        self._up.clear()
        self._backlog.lift()
        self.has_crashed = wire is not self._held_by
        if self._comparing is not None:
            self._comparing.cancel()  # It would wait for answers of the owner that has ended.
        if self._task is None and not self._closing and self._compare is not None:
            self._search(self._compare)

    def _search(self, compare: Callable[[], Awaitable[None]]) -> None:
        logger.warning("owner gone worker=%d", self.number)
        self._task = asyncio.get_running_loop().create_task(self._again(compare), name="owner")

    async def _again(self, compare: Callable[[], Awaitable[None]]) -> None:
        """Continue with the next owner."""
        self._level.clear()
        while not self._wire.is_open:
            self.has_announced = False
            self._up.clear()
            self._hold_back()
            await self.connect()
            if self._closing:
                return
            self._comparing = asyncio.ensure_future(compare())
            await asyncio.wait((self._comparing,))
            done, self._comparing = self._comparing, None
            if not done.cancelled() and (error := done.exception()) is not None:
                logger.error("copies not compared worker=%d", self.number, exc_info=error)
                await asyncio.sleep(AFTER_ERROR_S)
                self._wire.cut()
        self._task = None
        self._release()

    def _hold_back(self) -> None:
        """Let commits wait from now on. Those of an owner that ended meanwhile are forgotten."""
        changes = (
            each for each in self._held or () if not isinstance(each, Commit) or not each.loaded
        )
        self._missed = self._missed or any(changes)
        self._held, self._held_of = [], {}

    def _release(self) -> None:
        held, self._held, self._held_of = self._held or [], None, {}
        for each in held:
            if isinstance(each, Commit):
                self.bus.publish(each)
            else:
                each()
        self._level.set()
        self._report(self._damaged)


def _is_once(body: Struct | None) -> bool:
    """Return whether a request takes effect only once, however often it is sent."""
    return bool(getattr(body, "enforce_nonce", False) and getattr(body, "nonce", None))
