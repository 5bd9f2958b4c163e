"""In a worker: polls leaders for the member lists that partial replicas cannot sort.

Polling needs no state that survives a failure: after any error, the subscriptions start over.
"""

import asyncio
import logging
import secrets
from collections.abc import Callable, Iterable
from contextlib import suppress

from hearth.core.cluster.presence.records import TableChanges
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.guilds.member_lists import member_list_id, visibility_key
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.users.subscriptions import MemberListEvent, MemberListPoll, RemoteSubscription
from hearth.core.visibility import VisibilityIndex
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.member_lists import subscriptions
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.presence.gossiped import GossipDirectory

logger = logging.getLogger(__name__)

BUSY_POLLS = 8
"""Polls at the full rate after a sign of change. Gossip may reach the leader later than us."""

IDLE_INTERVAL_S = 5.0

MAX_EAGER_GUILDS = 50
"""Up to this many guilds are polled after any user's change. More guilds share that rate."""


class MemberListClient:
    """Runs a poller for each partial replica that has subscribers."""

    def __init__(self, hub: Hub, presence: GossipDirectory) -> None:
        self._hub = hub
        self._pollers: dict[int, _GuildPoller] = {}
        hub.subscriptions.delegate = self._on_subscriptions
        hub.runtime.receivers.append(self._on_commit)
        presence.listeners.append(self._on_presences)

    def _on_subscriptions(self, guild_id: int, resend: Iterable[Session]) -> None:
        if guild_id not in self._pollers:
            self._pollers[guild_id] = _GuildPoller(self._hub, guild_id)
            self._hub.runtime.tasks.start(self._run(guild_id), name="member-lists")
        self._pollers[guild_id].resend.update(resend)
        self._pollers[guild_id].wake()

    async def _run(self, guild_id: int) -> None:
        try:
            await self._pollers[guild_id].run(self._idle_interval_s)
        finally:
            del self._pollers[guild_id]

    def _on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if not self._pollers or not (commit.save or commit.delete):
            return
        if poller := self._pollers.get(commit.aggregate_id):
            poller.wake()

    def _on_presences(self, changes: TableChanges | None) -> None:
        if changes is None or changes.visible:
            self._wake_all()  # Only the leaders know whether these users are members.

    def _wake_all(self) -> None:
        if len(self._pollers) <= MAX_EAGER_GUILDS:
            for poller in self._pollers.values():
                poller.wake()

    def _idle_interval_s(self) -> float:
        excess = len(self._pollers) / MAX_EAGER_GUILDS - 1
        if excess <= 0:
            return IDLE_INTERVAL_S
        return min(IDLE_INTERVAL_S, excess * subscriptions.FLUSH_INTERVAL_S)


class _GuildPoller:
    """Mirrors this worker's subscriptions to one guild in its leader."""

    def __init__(self, hub: Hub, guild_id: int) -> None:
        self._hub, self._guild_id = hub, guild_id
        self.resend: set[Session] = set()
        self._woken = asyncio.Event()
        self.wake = self._woken.set
        self._start_over()

    def _start_over(self) -> None:
        self._id, self._sequence = secrets.randbits(62), 0
        self._sent: dict[Session, RemoteSubscription] = {}
        self._out_of_step: set[Session] = set()
        """Sessions that were denied an update, so later ones would not fit their rows."""

    async def run(self, idle_interval_s: Callable[[], float]) -> None:
        """Poll until the last subscription ends, or the replica is no longer partial."""
        busy_polls = 0
        while wanted := self._wanted():
            busy_polls = BUSY_POLLS if self._woken.is_set() else busy_polls - 1
            self._woken.clear()
            events = await self._poll(wanted)
            if events is None:
                self._start_over()
                self.wake()
            elif events:
                self._deliver(events)
            await asyncio.sleep(subscriptions.FLUSH_INTERVAL_S)
            if busy_polls <= 0:
                with suppress(TimeoutError):
                    async with asyncio.timeout(idle_interval_s()):
                        await self._woken.wait()

    def _wanted(self) -> dict[Session, RemoteSubscription]:
        hub = self._hub
        guild = hub.subscriptions.guilds.get(self._guild_id)
        replica = hub.runtime.aggregates.get(self._guild_id)
        if not (guild and replica and replica.snapshot and replica.snapshot.is_partial):
            return {}
        return {
            session: RemoteSubscription(
                session.user_id, state.channels, state.members, session in hub.detached
            )
            for session, state in guild.tracker.subscriptions.items()
            if state.channels or state.members
        }

    async def _poll(
        self, wanted: dict[Session, RemoteSubscription]
    ) -> list[MemberListEvent] | None:
        removed = (self._sent.keys() - wanted.keys()) | self._out_of_step
        changed = {
            session.id: state
            for session, state in wanted.items()
            if state != self._sent.get(session) or session in removed or session in self.resend
        }
        poll = MemberListPoll(
            self._id,
            self._sequence,
            [session.id for session in removed],
            changed,
            {session.id for session in self.resend},
        )
        self._sequence += 1
        self._sent, self._out_of_step, self.resend = wanted, set(), set()
        operation, params = OPERATIONS["poll_member_lists"], {"guild_id": self._guild_id}
        try:
            return (await dispatch(self._hub.runtime, operation, SYSTEM, params, poll)).value
        except ApiError:
            return None
        except Exception:
            logger.exception("member list update failed guild=%d", self._guild_id)
            await asyncio.sleep(IDLE_INTERVAL_S)
            return None

    def _deliver(self, events: list[MemberListEvent]) -> None:
        """Send events after checking access again, which can have ended since they were made."""
        wanted = self._wanted()
        sessions = {session.id: session for session in self._sent}
        list_ids: dict[int, str] = {}
        for event in events:
            payload = Payload.from_json(event.name, event.json.encode())
            for session in map(sessions.__getitem__, event.session_ids):
                if session in self._out_of_step:
                    continue
                if session in wanted and (
                    event.list_id is None
                    or event.list_id in self._visible_lists(session, wanted[session], list_ids)
                ):
                    self._hub.send(session, payload)
                else:
                    self._out_of_step.add(session)
                    self.wake()

    def _visible_lists(
        self, session: Session, state: RemoteSubscription, cache: dict[int, str]
    ) -> Iterable[str]:
        guild, cohort = self._hub.guilds[self._guild_id], session.cohort(self._guild_id)
        for channel_id in state.channels:
            if cohort is not None and cohort.visible & guild.visibility.bit(channel_id):
                if channel_id not in cache:
                    overwrites = guild.last_snapshot.channels[channel_id].overwrites
                    cache[channel_id] = member_list_id(visibility_key(overwrites))
                yield cache[channel_id]
