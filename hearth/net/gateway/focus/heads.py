"""Batches unread marks: the newest message IDs of channels that a session doesn't view."""

import asyncio
import random
from collections.abc import Callable, Container, Iterable
from math import ceil, inf

import msgspec

from hearth.core.threads.access import can_read_channel
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

MAX_DELAY_S = 1.0
"""Marks are spread over this time, so that a large guild's don't hold up its messages."""

BACKGROUND_INTERVAL_S = 15.0
"""Minimum interval between a session's marks for guilds that aren't on its screen."""

HIDDEN_INTERVAL_S = 60.0
"""The same for a hidden page, which shows only whether anything is unread."""

SLOT_S = 0.05
"""Sessions that are due within this time share an event loop iteration."""


class SessionTimers:
    """At most one coarse timer per session. Times are those of the event loop."""

    def __init__(self, callback: Callable[[Session], None]) -> None:
        self._callback = callback
        self._due: dict[Session, int] = {}
        self._slots: dict[int, set[Session]] = {}

    def __contains__(self, session: Session) -> bool:
        return session in self._due

    def start(self, session: Session, when: float) -> None:
        """Set a session's timer, unless it is due earlier."""
        slot = ceil(when / SLOT_S)
        if slot < self._due.get(session, inf):
            self.cancel(session)
            self._due[session] = slot
            if slot not in self._slots:
                self._slots[slot] = set()
                asyncio.get_running_loop().call_at(slot * SLOT_S, self._fire, slot)
            self._slots[slot].add(session)

    def cancel(self, session: Session) -> None:
        if (slot := self._due.pop(session, None)) is not None:
            self._slots[slot].remove(session)

    def _fire(self, slot: int) -> None:
        for session in [*self._slots[slot]]:
            self.cancel(session)
            self._callback(session)
        del self._slots[slot]


def can_read(session: Session, aggregate: Aggregate, channel_id: int) -> bool:
    """Return whether a session has access to the messages of a guild's channel or thread."""
    cohort = session.cohort(aggregate.id)
    if cohort is None or aggregate.snapshot is None or aggregate.visibility is None:
        return False
    if bit := aggregate.visibility.bit(channel_id):
        return bool(cohort.readable & bit)
    return can_read_channel(aggregate.snapshot, session.user_id, channel_id)


class HeadBatcher:
    """Sends CHANNEL_HEADS_UPDATE, with the IDs and the permissions of the moment of sending."""

    def __init__(
        self, runtime: Runtime, send: Callable[[Session, Payload], None], hidden: Container[Session]
    ) -> None:
        self._hidden = hidden
        self._runtime = runtime
        self._send = send
        self.pending: dict[Session, dict[int, int]] = {}
        """Each session's channels, with their guilds."""
        self._sent_at: dict[Session, float] = {}
        self._timers = SessionTimers(self.flush)

    def add(
        self, session: Session, guild_id: int, channel_ids: Iterable[int], *, urgent: bool = False
    ) -> None:
        pending = self.pending.setdefault(session, {})
        for channel_id in channel_ids:
            pending[channel_id] = guild_id
        if urgent or session not in self._timers:
            when = asyncio.get_running_loop().time()
            if not urgent:
                interval_s = HIDDEN_INTERVAL_S if session in self._hidden else BACKGROUND_INTERVAL_S
                when = max(when, self._sent_at.get(session, -inf) + interval_s)
            self._timers.start(session, when + random.random() * MAX_DELAY_S)  # noqa: S311

    def flush(self, session: Session) -> None:
        """Send a session's pending marks now."""
        self._timers.cancel(session)
        if self._runtime.tasks.is_closed:  # Timers outlive the message log.
            return
        heads: dict[int, str | None] = {}
        for channel_id, guild_id in self.pending.pop(session, {}).items():
            aggregate = self._runtime.aggregates.get(guild_id)
            if aggregate is not None and can_read(session, aggregate, channel_id):
                last_id = aggregate.last_id(channel_id)
                heads[channel_id] = str(last_id) if last_id else None
        if heads:
            self._sent_at[session] = asyncio.get_running_loop().time()
            data = msgspec.json.encode(heads)
            self._send(session, Payload.from_json("CHANNEL_HEADS_UPDATE", data))

    def forget(self, session: Session) -> None:
        self._timers.cancel(session)
        self.pending.pop(session, None)
        self._sent_at.pop(session, None)
