"""Messages between workers. Each has a topic in the broker, and a heartbeat that expires."""

import asyncio
import secrets
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from itertools import count
from math import inf

import msgspec
from msgspec import Struct

from hearth.core.ports.broker import Broker, Position, Publication, Topic
from hearth.core.ports.cache import CacheEntry
from hearth.core.ports.clock import Clock
from hearth.core.ports.errors import StorageUnavailableError
from hearth.util.batches import Batcher
from hearth.util.tasks import BackgroundTasks

MAILBOX = "mailbox"
"""The kind of the topic, and the group of the heartbeat."""

HEARTBEAT_TTL_S = 4.0
"""Nobody waits for a worker that has been silent for longer."""

BATCH_SIZE = 64


class Request(Struct, array_like=True, tag=0):
    """Asks for a copy of a session, with its events after `seq`."""

    sender: int
    number: int
    session_id: str
    seq: int


class Reply(Struct, array_like=True, tag=1):
    """The requested record, or nothing if the worker doesn't have the session."""

    number: int
    record: bytes


class Claimed(Struct, array_like=True, tag=2):
    """Another worker has replaced this claim on a session."""

    session_id: str
    claim: bytes | None


class CallerRequest(Struct, array_like=True, tag=3):
    """Asks whether a user is connected with the token that has this hash."""

    sender: int
    number: int
    user_id: int
    token: bytes


Message = Request | Reply | Claimed | CallerRequest

_decode = msgspec.msgpack.Decoder(Message).decode


class Mailbox:
    """The mailbox of `worker`. Messages can be lost while it is not connected."""

    def __init__(
        self,
        broker: Broker,
        clock: Clock,
        tasks: BackgroundTasks,
        worker: int,
        on_message: Callable[[Request | Claimed | CallerRequest], None],
    ) -> None:
        self._broker, self._clock, self._worker = broker, clock, worker
        self._on_message = on_message
        self._subscription = broker.subscription(self._on_entry, lambda topics: self._on_reset())
        self._outbox = Batcher[Publication](tasks, MAILBOX, BATCH_SIZE, sequential=True)
        self._producer, self._numbers = secrets.randbits(62), count(1)
        self._replies: dict[int, asyncio.Future[bytes]] = {}
        self._peers: set[int] = set()
        """The workers whose heartbeat was there at the last check."""
        self._is_connected = self._was_connected = False
        self._recovered_at = -inf
        self.losses = 0
        """Increases whenever the broker may have lost messages or values."""

    @property
    def is_recovering(self) -> bool:
        """Whether the broker may be new, and the other workers may not have found it yet."""
        return not self._is_connected or self._clock.now() < self._recovered_at

    def note_loss(self) -> None:
        """Give the other workers time to write their heartbeats and locations again."""
        self._recovered_at = self._clock.now() + HEARTBEAT_TTL_S
        self.losses += 1

    async def beat(self) -> None:
        """Connect if necessary, and renew the heartbeat. Raises `StorageUnavailableError`."""
        await self._subscription.ping()
        if not self._is_connected:
            await self._subscription.subscribe([Topic(MAILBOX, self._worker)])
            if self._was_connected:
                self.note_loss()
            self._is_connected = self._was_connected = True
        await self._broker.put(MAILBOX, [CacheEntry(b"%d" % self._worker, b"", HEARTBEAT_TTL_S)])

    async def send_if_alive(self, worker: int, message: Message) -> bool:
        """Return whether a worker may still reply to a message. Raises `StorageUnavailableError`.

        Only a known worker gets the message before its heartbeat is read. A client can make up the
        worker in a session ID, and each new topic takes memory in the broker.
        """
        is_known = worker in self._peers
        if is_known:
            self.send(worker, message)
        if await self._broker.get(MAILBOX, [b"%d" % worker]) == [None]:
            self._peers.discard(worker)
            return False
        if not is_known:
            self._peers.add(worker)
            self.send(worker, message)
        return True

    def send(self, worker: int, message: Message) -> None:
        """Send a message in the background."""
        entry = Publication(Topic(MAILBOX, worker), 0, msgspec.msgpack.encode(message))
        self._outbox.add(entry, self._publish)

    @contextmanager
    def expect_reply(self) -> Generator[tuple[int, asyncio.Future[bytes]]]:
        """Yield a request number, and the future of its first reply."""
        number = next(self._numbers)
        self._replies[number] = asyncio.get_running_loop().create_future()
        try:
            yield number, self._replies[number]
        finally:
            del self._replies[number]

    async def _publish(self, entries: list[Publication]) -> None:
        with suppress(StorageUnavailableError):
            await self._broker.publish(self._producer, next(self._numbers), entries)

    def _on_entry(self, topic: Topic, position: Position, data: bytes) -> None:
        try:
            message: Message = _decode(data)
        except msgspec.DecodeError:
            return  # From a newer version.
        if not isinstance(message, Reply):
            self._on_message(message)
        elif (reply := self._replies.get(message.number)) is not None and not reply.done():
            reply.set_result(message.record)

    def _on_reset(self) -> None:
        self._is_connected = False
