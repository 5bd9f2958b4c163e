"""A page's session on the main gateway, by the rules of the web client's gateway/machine.ts."""

from __future__ import annotations

import random
import time
import zlib
from functools import cache, lru_cache
from typing import TYPE_CHECKING

import msgspec
from msgspec import Raw, Struct
from websockets.frames import Opcode

from perf.support.evening.reconnecting import GIVEN_UP, ReconnectingSocket
from perf.support.harness import BenchmarkError

if TYPE_CHECKING:
    from perf.support.evening.page import Page

FINAL_CODES, SESSION_GONE_CODES = {4004, 4012, 4015}, {4003, 4007, 4009}
REFUSED_S = 1.5
ANNOUNCED_RETURN = {"call": (0, 0), "visible": (0.2, 0.4), "hidden": (0.8, 1.8)}
SUDDEN_RETURN = {"call": (0, 0), "visible": (0, 0), "hidden": (1.5, 3.5)}
"""When a page returns after RECONNECT and after any other loss, in multiples of the spread."""

HIDDEN_TIMER_S = 1
"""Browsers run the timers of a hidden page only this often, unless it is in a call."""

PHONE_QUIET_S = 5
DESKTOP_QUIET_S = 15
"""A visible page tests a gateway that has been quiet for this long (gateway/monitor.ts)."""

SEQUENCE_BYTES = 10
MAX_SHARED_BYTES = 800


class _Payload(Struct, gc=False):
    op: int
    d: Raw = Raw(b"null")
    s: int | None = None
    t: str | None = None


class _Session(Struct):
    session_id: str


_decode = msgspec.json.Decoder(_Payload).decode


@cache
def _inflate_dictionary(frame: bytes) -> bytes:
    return zlib.decompressobj(-15).decompress(frame)


def _inflate(dictionary: bytes, data: bytes) -> _Payload:
    return _decode(b'{"s":null' + zlib.decompressobj(-15, dictionary).decompress(data))


_inflate_shared = lru_cache(1 << 17)(_inflate)
"""Most small events go to many pages."""


class Gateway(ReconnectingSocket):
    """Keeps a page's session, and checks its sequence numbers."""

    TARGET = "/gateway?v=10&encoding=json&compress=deflate-dictionary&spread=1"
    HELLO_TIMEOUT_S, PAUSE_GROWTH, LONGEST_PAUSE_S = 15, 1.5, 15

    def __init__(self, page: Page) -> None:
        super().__init__(page.link, page.tasks)
        self._page, self._recorder = page, page.recorder
        self._session_id, self._sequence, self._dictionary = "", 0, b""
        self._spread_s = 0.0
        self._heard_at = 0.0

    @property
    def crowd_s(self) -> float:
        return self._spread_s * (1 if self._page.is_watching else 3)

    @property
    def _priority(self) -> str:
        if self._page.is_in_call:
            return "call"
        return "visible" if self._page.is_watching else "hidden"

    @property
    def _timer_delay_s(self) -> float:
        return random.uniform(0, HIDDEN_TIMER_S) if self._priority == "hidden" else 0

    def acknowledge(self) -> None:
        """Send the next heartbeat now, so that the server frees the events so far."""
        self._send_heartbeat()

    def _on_closed(self, code: int) -> None:
        if code in FINAL_CODES:
            raise BenchmarkError(f"the gateway closed with {code}")
        self._recorder.fault(f"closed with {code}")
        if code in SESSION_GONE_CODES:
            self._forget()
        factor = random.uniform(*SUDDEN_RETURN[self._priority])
        self.retry(factor * self._spread_s + self._timer_delay_s)

    def _send_heartbeat(self) -> None:
        self.send(1, self._sequence)

    def _test_if_quiet(self) -> None:
        if not self.is_ready:
            return
        limit_s = PHONE_QUIET_S if self._page.is_phone else DESKTOP_QUIET_S
        quiet_s = time.monotonic() - self._heard_at
        if self._page.is_watching and limit_s <= quiet_s < 2 * limit_s:
            self._send_heartbeat()
        self._timers.set(self._test_if_quiet, limit_s - quiet_s % limit_s)

    def _on_message(self, opcode: int, frame: bytes) -> None:
        self._heard_at = time.monotonic()
        if opcode == Opcode.TEXT:
            payload = _decode(frame)
            sequence = payload.s
        elif self._dictionary:
            inflate = _inflate_shared if len(frame) < MAX_SHARED_BYTES else _inflate
            payload = inflate(self._dictionary, frame[SEQUENCE_BYTES:])
            sequence = msgspec.json.decode(frame[:SEQUENCE_BYTES])
        else:
            self._dictionary = _inflate_dictionary(frame)
            self._recorder.count("dictionary", len(frame))
            return
        self._recorder.count(payload.t or f"op {payload.op}", len(frame))
        if sequence is not None:
            if sequence != self._sequence + 1:
                kind = "lost event" if sequence > self._sequence else "doubled event"
                self._recorder.fault(kind, f"{sequence} after {self._sequence}")
            self._sequence = sequence
        if payload.t:
            self._on_event(payload.t, payload.d)
        else:
            self._on_command(payload.op, payload.d)

    def _on_event(self, name: str, data: Raw) -> None:
        if name == "READY":
            self._session_id = msgspec.json.decode(data, type=_Session).session_id
        if name in ("READY", "RESUMED"):
            self.is_ready, self._tries = True, 0
            self._test_if_quiet()
        self._page.dispatch(name, data)

    def _on_command(self, op: int, data: Raw) -> None:
        fields: dict[str, int] = (op in (7, 10, 11) and msgspec.json.decode(data)) or {}
        spread_s = fields.get("spread_ms", 0) / 1000
        if "spread_ms" in fields:
            self._spread_s = max(spread_s, self._spread_s if op == 10 else 0)
        match op:
            case 1:
                self._send_heartbeat()
            case 7:
                self.hang_up(GIVEN_UP)
                self._recorder.fault("told to reconnect")
                factor = random.uniform(*ANNOUNCED_RETURN[self._priority])
                self.retry(factor * spread_s + self._timer_delay_s)
            case 9:
                self._on_invalid_session(msgspec.json.decode(data))
            case 10:
                self._dictionary = b""
                self._start_heartbeats(fields["heartbeat_interval"])
                self._introduce()
            case 11:
                self._awaits_ack = False
            case 100:
                self._page.dispatch("READ_MARKS_STORED", data)
            case _:
                pass

    def _on_invalid_session(self, is_resumable: bool) -> None:
        if self._session_id and not is_resumable:
            self._forget()
            self._introduce()
        else:
            self._recorder.fault("refused login")
            pause_s = REFUSED_S * random.uniform(0.2, 1)
            self._timers.set(self._introduce, pause_s + self._timer_delay_s)

    def _forget(self) -> None:
        self._recorder.fault("lost session")
        self._session_id, self._sequence = "", 0

    def _introduce(self) -> None:
        common = {"token": self._page.token, "priority": self._priority}
        if self._session_id:
            self.send(6, {**common, "session_id": self._session_id, "seq": self._sequence})
        else:
            properties = {"os": "Linux x86_64", "browser": "hearth", "device": ""}
            options = {"capabilities": 0, "compress": False, "cached_parts": [*self._page.parts]}
            options |= {"confirms": True, "batches_presences": True}
            self.send(2, {**common, "properties": properties, **options})
