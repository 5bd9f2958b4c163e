"""Continues a session in another process: after a restart, in another worker, or on another node.

An arriving session loads its replicas, joins the hub, gets its earlier events in front of the live
ones, and is activated. Only the source of those events differs: a file, a barrier or the broker.
After a restart, a session is activated first, and enters its guilds later: see `restoration.py`.
"""

import logging
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from contextlib import ExitStack
from itertools import count
from typing import Self

from msgspec.structs import replace

from hearth.core.events.base import GUEST_INTENTS, USER_INTENTS
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import ONLINE, QueuedPayload, Session
from hearth.net.gateway.session_record import SavedSession
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate

logger = logging.getLogger(__name__)


class GapError(Exception):
    """Some of a session's events cannot be recovered. The message is the reason for the log."""


def dump_sessions(
    gateway: Gateway, sessions: Collection[Session]
) -> tuple[list[tuple[str, bytes]], list[SavedSession]]:
    """Return a table of distinct payloads as (name, JSON), and the sessions that refer to it.

    A session is left out if one of its events cannot be encoded, or if it waits for member chunks,
    which no other process would send.
    """
    for session in sessions:
        gateway.hub.focus.presences.flush(session)
    table = defaultdict[QueuedPayload, int](count().__next__)
    index_of, marks = table.__getitem__, gateway.hub.focus.heads.pending
    members = gateway.hub.members
    saved = [
        dump_session(gateway, session, [*map(index_of, session.events)], marks.get(session, {}))
        for session in sessions
        if members is None or not members.owes_chunks(session)
    ]
    rows: list[tuple[str, bytes]] = []
    failed: set[int] = set()
    for event in table:
        try:
            payload = event if isinstance(event, Payload) else event.payload
            rows.append((payload.t, payload.d))
        except Exception:
            logger.exception("event failed")
            failed.add(len(rows))
            rows.append(("", b"null"))
    return rows, [each for each in saved if failed.isdisjoint(each.events)] if failed else saved


def dump_session(
    gateway: Gateway,
    session: Session,
    indexes: list[int] | None = None,
    marks: dict[int, int] | None = None,
) -> SavedSession:
    """Serialize a session, given its events' indexes in a table of payloads."""
    hub = gateway.hub
    saved = SavedSession(
        session.id,
        session.user_id,
        session.token,
        session.intents,
        not session.is_user,
        session.shard,
        session.client,
        session.base,
        session.sent,
        indexes or [],
        session.guilds,
        session.large_threshold,
        session.presence,
        session.present,
        hub.subscriptions.for_session(session),
        hub.focus.sessions.get(session),
        marks,
        hub.detached.get(session, False),
        session.confirms,
        session.batches_presences,
        session.saved_status,
    )
    if hub.restoration is not None:
        hub.restoration.complete_dump(session, saved)
    return saved


def load_session(saved: SavedSession) -> Session:
    """Return the session that `dump_session` described. It has no guilds or events yet."""
    session = Session(
        saved.id,
        saved.user_id,
        saved.token,
        # This version may send users more events than the version that saved the session.
        intents=saved.intents if saved.bot or saved.intents == GUEST_INTENTS else USER_INTENTS,
        bot=saved.bot,
        shard=saved.shard,
        client=saved.client,
    )
    session.base, session.sent = saved.base, saved.sent
    session.large_threshold = saved.large_threshold
    session.presence = saved.presence or ONLINE
    session.confirms = saved.confirms
    session.batches_presences = saved.batches_presences
    session.saved_status = saved.saved_status
    return session


class Arrival:
    """A session on its way into the hub. Unless it is activated, it leaves with the block."""

    def __init__(self, gateway: Gateway, saved: SavedSession) -> None:
        self._gateway, self._hub = gateway, gateway.hub
        self.saved, self.session = saved, load_session(saved)
        self.guilds: list[Aggregate] = []
        self._entered_ids: list[int] = []
        self._is_active = False

    def __enter__(self) -> Self:
        self._stack = ExitStack()
        self._pending = self._stack.enter_context(self._hub.pending_sessions.watch(self.session))
        return self

    def __exit__(self, *error: object) -> None:
        self._stack.close()
        if not self._is_active and self._is_in_hub:
            self._gateway.release(self.session)

    @property
    def _is_in_hub(self) -> bool:
        return self._hub.sessions.get(self.session.id) is self.session

    async def load(
        self, new_guild_ids: Iterable[int] = (), dm_ids: Sequence[int] | None = None
    ) -> None:
        """Load the user, their DMs, and the session's old and new guilds. Raises `ApiError`."""
        await self._hub.runtime.load_users([self.saved.user_id])
        await self._hub.dms.follow(self.saved.user_id, dm_ids)
        self.guilds = await self._hub.load_guilds(
            self.session, {*self.saved.guilds, *new_guild_ids}
        )

    def join(self) -> None:
        """Start collecting live events."""
        entered = self._hub.join(self.session, self.guilds, self._pending.joined_guilds)
        self._entered_ids = sorted(aggregate.id for aggregate in entered)

    def prepend(self, base: int, sent: int, events: Iterable[QueuedPayload]) -> None:
        """Add the events between the number `base` and the join. Raises `GapError`."""
        if self._pending.revoked or self._pending.has_gap or not self._is_in_hub:
            raise GapError("the session has ended meanwhile")
        self.session.base, self.session.sent = base, sent
        self.session.events[:0] = events

    def activate(self, call_ids: Iterable[int]) -> None:
        """Let the session resume, with its subscriptions and its calls in these aggregates."""
        hub, session, self._is_active = self._hub, self.session, True
        hub.await_resume(session, hub.runtime.clock.now(), has_dropped=self.saved.has_dropped)
        hub.voice.adopt(session, call_ids)
        hub.subscriptions.restore(session, self.saved.follows)
        hub.focus.restore(session, self.saved.focus, self.saved.marks)

    def complete(
        self, final: SavedSession, payloads: Sequence[Payload], call_ids: Iterable[int] = ()
    ) -> None:
        """Activate a session that joined exactly where `final` was dumped. Raises `GapError`."""
        if self._entered_ids != final.guilds:
            raise GapError("its user has joined or left a guild")
        session = self.session
        if final.token != self.saved.token:  # It was rotated before the join.
            session.token, self._pending.revoked = final.token, False
        self.prepend(final.base, final.sent, (payloads[index] for index in final.events))
        session.presence, session.present = final.presence or session.presence, final.present
        session.saved_status = final.saved_status
        self.saved = final
        self.activate(call_ids)

    # In a leader that has not committed anything since the session was saved

    def activate_early(self, payloads: Sequence[Payload]) -> None:
        """Activate the session without its guilds. It must `enter` each before its first commit."""
        saved, session = self.saved, self.session
        session.events += map(payloads.__getitem__, saved.events)
        session.present = saved.present
        self._hub.register(session)
        self.activate(())
        if saved.present:
            self._hub.presences.restore(session, saved.guilds)

    def enter(self, aggregate: Aggregate) -> None:
        """Enter a guild, with the saved subscription and focus. Raises `GapError`."""
        hub, saved, session = self._hub, self.saved, self.session
        snapshot = aggregate.snapshot
        if not self._is_in_hub or snapshot is None or not snapshot.can_access(session.user_id):
            raise GapError("its user has left a guild")
        hub.join_guild(session, aggregate)
        if subscription := saved.follows.get(aggregate.id):
            hub.subscriptions.restore(
                session, {aggregate.id: subscription}, is_current=saved.marks is not None
            )
        if saved.focus and (wanted := saved.focus.guilds.get(aggregate.id)):
            hub.focus.enter(session, aggregate.id, wanted, saved.marks)

    def copy_guilds(self, guild_ids: Sequence[int], dump: SavedSession) -> None:
        """Add what was saved about some guilds to a newer dump of the session."""
        saved = self.saved
        dump.guilds = sorted([*dump.guilds, *guild_ids])
        dump.follows = {i: saved.follows[i] for i in guild_ids if i in saved.follows} | dump.follows
        if saved.focus and dump.focus:
            wanted = {i: saved.focus.guilds[i] for i in guild_ids if i in saved.focus.guilds}
            dump.focus = replace(dump.focus, guilds=wanted | dump.focus.guilds)
        if saved.marks is None or dump.marks is None:
            dump.marks = None
        else:
            dump.marks = {c: i for c, i in saved.marks.items() if i in guild_ids} | dump.marks
