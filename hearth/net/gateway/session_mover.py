"""Moves sessions between workers, with the same retries on one machine and in a cluster."""

import asyncio
import logging
import re
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from weakref import WeakValueDictionary

from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.gateway.arrivals import GapError
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import Session

logger = logging.getLogger(__name__)

FETCH_TIMEOUT_S = 20.0
"""How long a resume is retried before the client is asked to reconnect."""

RETRY_DELAY_S = 0.25

_SESSION_ID = re.compile("[0-9a-f]{32}")


class SessionMover(ABC):
    """Fetches the sessions that resume at `gateway`, and hands all over before it stops."""

    def __init__(self, gateway: Gateway) -> None:
        self._gateway, self._runtime = gateway, gateway.runtime
        self._locks = WeakValueDictionary[str, asyncio.Lock]()
        self._released_at = 0.0
        gateway.fetch_session = self.fetch

    async def fetch(self, session_id: str, token: bytes, seq: int = 0) -> None:
        """Make the gateway have a session if it can resume. Raises `ApiError` if in doubt."""
        if not _SESSION_ID.fullmatch(session_id):
            return
        deadline = self._runtime.clock.now() + FETCH_TIMEOUT_S
        async with self._lock(session_id):
            while self._runtime.clock.now() < deadline and not self._gateway.closing:
                try:
                    if await self._try_fetch(session_id, token, seq):
                        return
                except GapError as error:
                    logger.info("session not resumed session=%s reason=%s", session_id, error)
                    return
                except (ApiError, StorageUnavailableError, TimeoutError):
                    if self._is_isolated():
                        break
                await asyncio.sleep(RETRY_DELAY_S)
        raise ApiError(SHUTTING_DOWN)

    async def _hand_over_all(
        self,
        hand_over: Callable[[Sequence[str]], Awaitable[None]],
        batch_size: int,
        timeout_s: float,
    ) -> None:
        """Offer all session IDs to `hand_over`, until none has left for `timeout_s`."""
        sessions, now = self._gateway.sessions, self._runtime.clock.now
        self._released_at = now()
        remaining: list[str] = []
        while self._has_sessions():
            remaining = remaining or [*sessions]
            ids, remaining = remaining[:batch_size], remaining[batch_size:]
            with suppress(ApiError, StorageUnavailableError):  # The next round tries again.
                await hand_over(ids)
            is_stuck = not sessions.keys().isdisjoint(ids)
            if now() > self._released_at + timeout_s or (is_stuck and self._is_isolated()):
                break
            await asyncio.sleep(0 if remaining or not self._has_sessions() else RETRY_DELAY_S)
        if sessions:
            logger.warning("sessions lost count=%d", len(sessions))

    def _release(self, session: Session) -> list[int]:
        """Let a session go, and return the aggregates where it is in voice."""
        self._released_at = self._runtime.clock.now()
        return self._gateway.release(session)

    def _lock(self, name: str) -> asyncio.Lock:
        return self._locks.setdefault(name, asyncio.Lock())

    def _has_sessions(self) -> bool:
        return bool(self._gateway.sessions)

    def _is_isolated(self) -> bool:
        """Return whether retries are futile."""
        return False

    @abstractmethod
    async def _try_fetch(self, session_id: str, token: bytes, seq: int) -> bool:
        """Return False to try again, because another worker has interfered. Raises `GapError`."""
