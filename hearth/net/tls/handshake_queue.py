"""Paces TLS handshakes, and lets requests and calls pass a crowd that reconnects.

docs/develop/design/overload.md explains the design.
"""

import asyncio
from collections import deque
from collections.abc import Iterable
from time import monotonic

from hearth.net.tls.handshake_threads import HandshakeThreads

MIN_TURNS_PER_STEP, MAX_TURNS_PER_STEP = 4, 16
"""Handshakes that start in one event loop iteration."""

STEP_S_PER_TURN = 0.003
"""After a long iteration, more handshakes start, so that other work doesn't starve them."""

RECENT_S = 15.0
"""An address is remembered for one to two times as long after its handshake."""

_HTTP2_OFFER = b"\x02h2\x08http/1.1"
"""A browser's ALPN list for requests. For a WebSocket, Chromium offers only HTTP/1.1."""

_CROWD = False, False
"""The lane of those who show neither sign: no request, and an unknown address."""


class HandshakeQueue:
    """A fair queue. Its lanes take turns, so a short one is fast and none starves."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._lanes: dict[tuple[bool, bool], deque[tuple[str, asyncio.Future[None]]]] = {}
        """The lanes that aren't empty, in the order of their next turns."""
        self._free_turns = MIN_TURNS_PER_STEP
        self._is_renewing = False
        self._recent, self._earlier = set[str](), set[str]()
        self._recent_since = monotonic()
        self._holds_crowd = False
        self.threads = HandshakeThreads(self._renew_soon)

    @property
    def _has_turn(self) -> bool:
        return self._free_turns > 0 and not self.threads.is_full

    @property
    def has_waiters(self) -> bool:
        """Whether a handshake is waiting for its turn."""
        return bool(self._lanes)

    def give_head_start(self, addresses: Iterable[str], duration_s: float) -> None:
        """Let these addresses pass the crowd, and hold the crowd back for a while."""
        self._recent.update(addresses)
        self._holds_crowd = True
        self._loop.call_later(duration_s, self._release_crowd)

    def _release_crowd(self) -> None:
        self._holds_crowd = False
        self._renew_soon()

    def try_turn(self, address: str) -> bool:
        """Take a turn if that needs no waiting."""
        if self._lanes or self._holds_crowd or not self._has_turn:
            return False
        self._take_turn(address)
        return True

    def wait_for_turn(self, address: str, hello: bytes) -> asyncio.Future[None]:
        """Wait in the lane for this kind of client. `hello` is the start of its ClientHello."""
        lane = _HTTP2_OFFER in hello, address in self._recent or address in self._earlier
        turn: asyncio.Future[None] = self._loop.create_future()
        self._lanes.setdefault(lane, deque()).append((address, turn))
        self._renew_soon()
        return turn

    def _take_turn(self, address: str) -> None:
        self._free_turns -= 1
        self._renew_soon()
        if (age_s := monotonic() - self._recent_since) > RECENT_S:
            self._earlier = self._recent if age_s < 2 * RECENT_S else set[str]()
            self._recent, self._recent_since = set[str](), monotonic()
        self._recent.add(address)

    def _renew_soon(self) -> None:
        if not self._is_renewing:
            self._is_renewing = True
            self._loop.call_soon(self._renew, monotonic())

    def _renew(self, since: float) -> None:
        earned = int((monotonic() - since) / STEP_S_PER_TURN) if self._lanes else 0
        self._free_turns = min(max(earned, MIN_TURNS_PER_STEP), MAX_TURNS_PER_STEP)
        self._is_renewing = False
        held = _CROWD if self._holds_crowd else None
        while self._has_turn and (lane := next((i for i in self._lanes if i != held), None)):
            waiters = self._lanes.pop(lane)
            address, turn = waiters.popleft()
            if waiters:
                self._lanes[lane] = waiters
            if not turn.done():
                turn.set_result(None)
                self._take_turn(address)
