"""Asks clients to confirm their events with a heartbeat, and reports those that stay silent.

A frozen page keeps its socket, so only an answer shows that a notification has arrived. Answers
stay in this process. Leaders hear only of silence, and then push what they have suppressed.
"""

import asyncio
import time
from collections.abc import Callable

from msgspec import Struct

from hearth.core.notifications.rules import CONFIRMATION_TIMEOUT_S
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.protocol import HEARTBEAT_INTERVAL_S
from hearth.net.gateway.session import Session

CHECK_INTERVAL_S = 0.5
"""A client gets at most one request per interval, so that its answers fit its rate limit."""

TRANSIT_S = 1.0
"""A message that the server didn't ask for says nothing about events this recent."""

OVERLOAD_TIMEOUT_S = 10.0
"""The timeout while the process is overloaded, and may not have read the answers."""

RETURN_TIMEOUT_S = 4.0
"""How long a client that was asked to reconnect may take, in addition to two spreads."""

STALL_S = 0.1
"""Timer lag above which the event loop counts as stalled."""

SESSIONS_PER_STEP = 32


class _Request(Struct, gc=False):
    started_at: float
    seq: int | None = None
    """The event that the client must confirm, or None if it hasn't been asked yet."""
    sent_at: float = 0.0
    must_repeat: bool = False
    """Whether events after `seq` need a confirmation too."""


class Confirmations:
    """The outstanding requests of one gateway. Only sessions that opted in get any."""

    def __init__(
        self, hub: Hub, request_heartbeat: Callable[[Session], bool], spread_ms: Callable[[], int]
    ) -> None:
        self._hub = hub
        self._clock = hub.runtime.clock
        self._request_heartbeat = request_heartbeat
        self._spread_ms = spread_ms
        self._requests: dict[Session, _Request] = {}
        self._task: asyncio.Task[None] | None = None
        hub.runtime.presence.on_confirmation_request = self._request_from_user

    def _request_from_user(self, user_id: int) -> None:
        for session in self._hub.by_user.get(user_id, ()):
            self._request(session)

    def _request(self, session: Session) -> None:
        if not session.confirms or session.is_silent:
            return
        request = self._requests.setdefault(session, _Request(self._clock.now()))
        request.must_repeat = request.seq is not None
        if self._task is None or self._task.done():
            self._task = self._hub.runtime.tasks.start(self._run(), name="confirmations")

    def request_if_overdue(self, session: Session, now: float) -> None:
        """Ask a client whose heartbeat is late. This covers the notifications that can wait."""
        is_overdue = now - session.confirmed_at > HEARTBEAT_INTERVAL_S + 2 * TRANSIT_S
        if is_overdue and not session.presence.afk:
            self._request(session)

    def on_heartbeat(self, session: Session, seq: int) -> None:
        """Record that a client has the events up to `seq`."""
        request = self._requests.get(session)
        if session.presence.afk:
            return
        if request is None:
            self.on_sign_of_life(session)
        elif request.seq is not None and seq >= request.seq:
            session.confirmed_at = request.sent_at
            del self._requests[session]
            if request.must_repeat:
                self._requests[session] = _Request(self._clock.now())

    def on_sign_of_life(self, session: Session) -> None:
        """Record a message of a client that is in use. It doesn't answer a request."""
        if not session.confirms or session in self._requests:
            return
        session.confirmed_at = max(session.confirmed_at, self._clock.now() - TRANSIT_S)
        if session.is_silent:
            session.is_silent = False
            self._hub.presences.set_silence(session, 0)

    def on_attach(self, session: Session) -> None:
        """Repeat an outstanding request on a session's new connection."""
        if session in self._requests:
            self._requests[session] = _Request(self._clock.now())
        elif not session.presence.afk:
            self.on_sign_of_life(session)

    def on_leave(self, session: Session) -> None:
        """Give up on the answer of a session that ends, or moves to another process."""
        if session in self._requests:
            self.report_silence(session)

    def report_silence(self, session: Session) -> None:
        """Tell leaders that a client may have missed everything since it last confirmed."""
        self._requests.pop(session, None)
        if not session.confirms or session.is_silent:
            return
        session.is_silent = True
        # A session from another process has confirmed nothing here.
        since = session.confirmed_at or session.detached_at - HEARTBEAT_INTERVAL_S
        # Rounding down keeps what was confirmed out of the period.
        silent_ms = int((self._clock.now() - since) * 1000)
        self._hub.presences.set_silence(session, max(silent_ms, 1))

    async def _run(self) -> None:
        while self._requests:
            await self.check()
            due_at = time.monotonic() + CHECK_INTERVAL_S
            await asyncio.sleep(CHECK_INTERVAL_S)
            if time.monotonic() - due_at > STALL_S:
                await asyncio.sleep(STALL_S)  # Read the answers that arrived during the stall.

    async def check(self) -> None:
        """Send the new requests, and report the sessions whose time is up."""
        now = self._clock.now()
        for count, session in enumerate(list(self._requests), 1):
            if not count % SESSIONS_PER_STEP:
                await asyncio.sleep(0)
            request = self._requests.get(session)
            if request is None:
                continue
            if session.presence.afk:
                self.report_silence(session)
            elif request.seq is None and self._request_heartbeat(session):
                request.seq = session.sent
                request.sent_at = self._clock.now()
            elif now >= self._get_deadline(session, request):
                self.report_silence(session)

    def _get_deadline(self, session: Session, request: _Request) -> float:
        is_overloaded = self._hub.runtime.shedder.is_overloaded
        timeout_s = OVERLOAD_TIMEOUT_S if is_overloaded else CONFIRMATION_TIMEOUT_S
        deadline = request.started_at + timeout_s
        if self._hub.detached.get(session) is False:
            return_s = RETURN_TIMEOUT_S + 2 * self._spread_ms() / 1000
            return max(deadline, session.detached_at + return_s)
        return deadline
