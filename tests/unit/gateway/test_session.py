"""Gateway sessions: a client gets every event once and in order, or must start again."""

import random
import zlib
from typing import Any

import msgspec
import pytest
import zstandard
from hypothesis import settings
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule
from hypothesis.strategies import booleans, integers, sampled_from

from hearth.net.compression.zstd import ZstdStream
from hearth.net.gateway import session as module
from hearth.net.gateway.protocol import HELLO
from hearth.net.gateway.session import LazyPayload, Session
from hearth.net.gateway.websocket import codec
from hearth.net.gateway.websocket.codec import PLAIN, ZLIB_STREAM, Encoding, Payload, encode_control


def make(**more: Any) -> Session:
    """Return a session of a bot."""
    return Session("abc", 1, b"token", intents=1, bot=True, **more)


def payload(number: int, size: int = 0) -> Payload:
    """Return an event with its number and `size` bytes that compress badly."""
    more = random.Random(number).randbytes(size // 2).hex()
    return Payload.from_json("TEST", msgspec.json.encode({"number": number, "more": more}))


def split(stream: bytes) -> tuple[list[bytes], bytes]:
    """Return the payloads of complete server frames (RFC 6455 5.2, unmasked), and the remaining
    bytes.
    """
    bodies: list[bytes] = []
    while len(stream) >= 2:
        start, length = 2, stream[1]
        if length >= 126:
            start = 4 if length == 126 else 10
            length = int.from_bytes(stream[2:start])
        if len(stream) < start + length:
            break
        bodies.append(stream[start : start + length])
        stream = stream[start + length :]
    return bodies, stream


class Wire:
    """One connection with unread data. It reports a full buffer above a limit."""

    def __init__(self, session: Session, encoding: Encoding, mark: int) -> None:
        self.session = session
        self.mark = mark
        self.held = encode_control(HELLO, b"{}", encoding, first=True)
        self.inflate = zlib.decompressobj() if encoding is ZLIB_STREAM else None
        self.greeted = False
        self.most = 0

    def write(self, data: bytes) -> None:
        """Receive data from the session. The transport can report a full buffer before
        this returns.
        """
        assert self.session.write is not None
        self.most = max(self.most, len(data))
        self.held += data
        if len(self.held) > self.mark:
            self.session.write = None

    def read(self, most: int) -> list[dict[str, Any]]:
        """Return what the client decodes from the next `most` bytes."""
        taken, self.held = self.held[:most], self.held[most:]
        bodies, rest = split(taken)
        self.held = rest + self.held
        received: list[dict[str, Any]] = []
        for body in bodies:
            if self.inflate is not None:
                body = self.inflate.decompress(body)
            received.append(msgspec.json.decode(body))
        if received and not self.greeted:
            assert received.pop(0)["op"] == HELLO
            self.greeted = True
        return received


class Sessions(RuleBasedStateMachine):
    """Random actions on a session, its successive connections, and the client."""

    PIECE, EVENTS, BYTES = 300, 12, 4000

    @initialize(encoding=sampled_from([PLAIN, ZLIB_STREAM]))
    def begin(self, encoding: Encoding) -> None:
        self.before = module.MAX_WRITE_BYTES, module.MAX_EVENTS, module.MAX_BYTES
        module.MAX_WRITE_BYTES, module.MAX_EVENTS, module.MAX_BYTES = (
            self.PIECE,
            self.EVENTS,
            self.BYTES,
        )
        self.identify(encoding)

    def identify(self, encoding: Encoding) -> None:
        self.session = make()
        self.session.coding = self.encoding = encoding
        self.pushed = self.seen = 0
        self.lost = False
        self.attach(600)

    def teardown(self) -> None:
        if not hasattr(self, "before"):
            return
        if not self.lost:
            if self.wire is None:
                self.go_on(PLAIN, 600)
            for _ in range(0 if self.lost else self.pushed + 1):
                self.take(10**6)
                self.room()
            assert self.lost or self.seen == self.pushed
        module.MAX_WRITE_BYTES, module.MAX_EVENTS, module.MAX_BYTES = self.before

    def attach(self, mark: int) -> None:
        self.wire: Wire | None = Wire(self.session, self.encoding, mark)
        self.session.write = self.wire.write

    def take(self, most: int) -> None:
        assert self.wire is not None
        for received in self.wire.read(most):
            assert received["s"] == self.seen + 1, "a gap or a double"
            assert received["d"]["number"] == received["s"]
            self.seen += 1

    alive = precondition(lambda self: not self.lost)
    attached = precondition(lambda self: not self.lost and self.wire is not None)
    detached = precondition(lambda self: not self.lost and self.wire is None)

    @alive
    @rule(count=integers(1, 5), size=sampled_from([0, 10, 200, 700]), later=booleans())
    def push(self, count: int, size: int, later: bool) -> None:
        for _ in range(count):
            self.pushed += 1
            event = payload(self.pushed, size)
            self.session.push(LazyPayload(lambda event=event: event) if later else event)

    @alive
    @rule()
    def pump(self) -> None:
        self.session.flush()

    @attached
    @rule()
    def full(self) -> None:
        self.session.write = None

    @attached
    @rule()
    def room(self) -> None:
        assert self.wire is not None
        self.session.write = self.wire.write
        self.session.flush()

    @attached
    @rule(most=integers(1, 2000))
    def read(self, most: int) -> None:
        self.take(most)

    @attached
    @rule()
    def beat(self) -> None:
        assert self.session.acknowledge(self.seen)

    @alive
    @rule(beyond=integers(1, 5))
    def lie(self, beyond: int) -> None:
        before = self.session.base, self.session.sent
        assert not self.session.acknowledge(self.session.sent + beyond)
        assert not self.session.resume(self.session.sent + beyond)
        assert (self.session.base, self.session.sent) == before

    @attached
    @rule(most=integers(0, 2000))
    def cut(self, most: int) -> None:
        self.take(most)
        self.wire = None
        self.session.write = None

    @detached
    @rule(encoding=sampled_from([PLAIN, ZLIB_STREAM]), mark=sampled_from([0, 600, 5000]))
    def go_on(self, encoding: Encoding, mark: int) -> None:
        possible = self.session.base <= self.seen
        assert self.session.resume(self.seen) is possible
        if not possible:
            self.lost = True
            return
        self.encoding = self.session.coding = encoding
        self.attach(mark)
        self.session.flush()

    @alive
    @rule()
    def sweep(self) -> None:
        unsent = self.session.unsent
        bound = sum(event.size for event in self.session.events)
        if self.session.trim():
            assert self.session.unsent == unsent
            assert len(self.session.events) <= self.EVENTS
            assert sum(event.size for event in self.session.events) <= self.BYTES
        else:
            assert unsent > self.EVENTS or bound > self.BYTES
            self.lost = True

    @precondition(lambda self: self.lost)
    @rule(encoding=sampled_from([PLAIN, ZLIB_STREAM]))
    def anew(self, encoding: Encoding) -> None:
        self.identify(encoding)

    @invariant()
    def counts(self) -> None:
        if hasattr(self, "session"):
            session = self.session
            assert session.last == self.pushed
            assert session.base <= session.sent <= session.last
            assert session.unsent == session.last - session.sent
            assert self.seen <= session.sent or self.lost
            if self.wire is not None and self.wire.most > self.PIECE:
                assert self.wire.most < 1100, "only a single event may exceed a piece"


Sessions.TestCase.settings = settings(
    max_examples=250, stateful_step_count=40, deadline=None, derandomize=True
)
TestSessions = Sessions.TestCase


@pytest.fixture(params=[PLAIN, ZLIB_STREAM], ids=lambda e: e.value)
def attached(request: pytest.FixtureRequest) -> tuple[Session, Wire]:
    session = make()
    session.coding = request.param
    wire = Wire(session, request.param, 10**9)
    session.write = wire.write
    return session, wire


def test_events_are_written_in_pieces(attached: tuple[Session, Wire]) -> None:
    session, wire = attached
    for number in range(1, 101):
        session.push(payload(number, 1000))
    session.flush()
    assert session.unsent == 0
    assert [received["s"] for received in wire.read(10**9)] == list(range(1, 101))
    assert wire.most <= module.MAX_WRITE_BYTES


def test_a_full_buffer_stops_further_writes(attached: tuple[Session, Wire]) -> None:
    session, wire = attached
    wire.mark = 0
    for number in range(1, 101):
        session.push(payload(number, 1000))
    session.flush()
    sent = session.sent
    assert 0 < sent < 100
    session.flush()
    assert session.sent == sent


def test_deferred_events_are_built_when_they_are_sent(attached: tuple[Session, Wire]) -> None:
    session, wire = attached
    created: list[int] = []

    def late() -> Payload:
        created.append(1)
        return payload(1)

    event = LazyPayload(late)
    session.push(event)
    assert event.size == 0
    assert session.trim()
    assert created == []
    session.flush()
    assert event.payload is event.payload
    assert event.size == event.payload.size > 0
    assert created == [1]
    assert [received["d"]["number"] for received in wire.read(10**9)] == [1]


@pytest.mark.parametrize("name", ["zlib", "zstd"])
def test_a_large_event_is_compressed_in_steps_without_its_secrets(
    monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    monkeypatch.setattr(codec, "COMPRESSION_BATCH_BYTES", 200)
    monkeypatch.setattr(module, "MAX_BYTES", 1000)
    secret = "s" * 300 + '},{"a},{'
    d = [{"name": "n" * 300, "token": secret}] * 5
    session = make()
    session.coding, decompressor = {
        "zlib": (ZLIB_STREAM, zlib.decompressobj()),
        "zstd": (ZstdStream(), zstandard.ZstdDecompressor().decompressobj()),
    }[name]
    written = [encode_control(HELLO, b"{}", session.coding, first=True)]
    session.write = written.append
    session.push(payload(1))
    session.push(LazyPayload(lambda: Payload.from_json("READY", msgspec.json.encode(d))))
    steps = 0
    while session.flush():
        steps += 1
        assert session.trim(), "an event counts toward the backlog only once it is complete"
        written.append(encode_control(11, b"null", session.coding))
    assert steps == len(d) + 1
    session.push(Payload.from_json("READY", msgspec.json.encode(d[0])))
    session.flush()
    *bodies, last = split(b"".join(written))[0]
    _, _, *acks, ready = map(decompressor.decompress, bodies)
    assert [msgspec.json.decode(ack)["op"] for ack in acks] == [11] * steps
    assert msgspec.json.decode(decompressor.decompress(last))["d"] == d[0]
    assert b"n" * 300 not in last
    assert msgspec.json.decode(ready) == {"s": 2, "op": 0, "t": "READY", "d": d}
    assert b"n" * 300 not in bodies[-1]
    assert bodies[-1].count(msgspec.json.encode(secret)) == len(d)


def test_a_zstd_stream_stays_readable_after_an_abandoned_event() -> None:
    stream, decompressor = ZstdStream(), zstandard.ZstdDecompressor().decompressobj()
    text = b"".join(b'{"id":%d},' % (number * number) for number in range(2000))
    assert decompressor.decompress(stream.compress(b"hello")) == b"hello"
    next(stream.prepare(text, [(text, ())]))
    assert decompressor.decompress(stream.compress(text)) == text
    list(stream.prepare(text, [(text, ())]))
    assert decompressor.decompress(stream.compress(text)) == text


def test_acknowledged_events_are_removed() -> None:
    session = make()
    session.write = lambda _: None
    for number in range(1, 6):
        session.push(payload(number))
    session.flush()
    assert session.acknowledge(3)
    assert (session.base, len(session.events)) == (3, 2)
    assert session.acknowledge(1), "an old number is no fault"
    assert session.acknowledge(-1)
    assert (session.base, len(session.events)) == (3, 2)
    assert not session.resume(2), "it has said that it has more"
    assert not session.resume(-1)
    assert session.resume(4)
    assert session.unsent == 1


def test_acknowledging_an_unsent_event_is_rejected() -> None:
    session = make()
    session.push(payload(1))
    assert not session.acknowledge(1)
    assert not session.resume(1), "queued is not sent"
    assert session.resume(0)


def test_only_sent_events_are_dropped() -> None:
    session = make()
    session.write = lambda _: None
    for number in range(1, module.MAX_EVENTS + 11):
        session.push(payload(number))
    session.sent = 10
    assert session.trim()
    assert (session.base, session.unsent) == (10, module.MAX_EVENTS)
    session.push(payload(0))
    assert not session.trim()
    assert session.last == module.MAX_EVENTS + 11, "nothing was thrown away"


def test_stored_events_are_limited_by_size() -> None:
    session = make()
    session.write = lambda _: None
    for number in range(1, 6):
        session.push(payload(number, module.MAX_BYTES // 4))
    session.flush()
    assert session.trim()
    assert session.base == 2
    assert session.trim()
    assert session.base == 2


def test_a_session_knows_its_shard_and_client() -> None:
    session = make(shard=(1, 2), client="mobile")
    assert (session.shard, session.client, session.is_user) == ((1, 2), "mobile", False)
    user = Session("def", 1, b"token", intents=1, bot=False)
    assert user.is_user
    assert user.presence is module.ONLINE
