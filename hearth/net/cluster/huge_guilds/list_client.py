"""In a worker: polls leaders for the member lists that partial replicas cannot sort.

Polling needs no state that survives a failure: after any error, the subscriptions start over.
"""

import asyncio
import logging
import secrets
from collections.abc import Iterable
from contextlib import suppress

from hearth.actions.guilds.partial_replicas import poll_member_lists
from hearth.core.cluster.presence.records import signal_topic
from hearth.core.commits import Commit
from hearth.core.errors import ApiError
from hearth.core.guilds.member_lists import member_list_id, visibility_key
from hearth.core.operations import SYSTEM
from hearth.core.users.subscriptions import MemberListEvent, MemberListPoll, RemoteSubscription
from hearth.core.visibility import VisibilityIndex
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.member_lists import subscriptions
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import Payload
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.presence.uplink import PresenceUplink

logger = logging.getLogger(__name__)

BUSY_POLLS = 1
"""Further polls after a sign of change. The first one can come too soon after the last flush."""

IDLE_INTERVAL_S = 20.0
"""Keeps subscriptions alive, and bounds the delay after a lost signal."""


class MemberListClient:
    """Runs a poller for each partial replica that has subscribers."""

    def __init__(self, hub: Hub, uplink: PresenceUplink) -> None:
        self._hub, self._uplink = hub, uplink
        self._pollers: dict[int, _GuildPoller] = {}
        hub.subscriptions.delegate = self._on_subscriptions
        hub.runtime.receivers.append(self._on_commit)
        hub.runtime.presence.demands.append(lambda: map(signal_topic, self._pollers))
        uplink.on_signal = lambda topic: self._wake(topic - signal_topic(0))

    def _on_subscriptions(self, guild_id: int, resend: Iterable[Session]) -> None:
        if guild_id not in self._pollers:
            self._pollers[guild_id] = _GuildPoller(self._hub, guild_id)
            self._hub.runtime.tasks.start(self._run(guild_id), name="member-lists")
        self._pollers[guild_id].resend.update(resend)
        self._pollers[guild_id].wake()

    async def _run(self, guild_id: int) -> None:
        self._uplink.watch([signal_topic(guild_id)])
        try:
            await self._uplink.wait([signal_topic(guild_id)])
            await self._pollers[guild_id].run()
        finally:
            del self._pollers[guild_id]

    def _on_commit(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if commit.save or commit.delete:
            self._wake(commit.aggregate_id)

    def _wake(self, guild_id: int) -> None:
        if poller := self._pollers.get(guild_id):
            poller.wake()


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

    async def run(self) -> None:
        """Poll until the last subscription ends, or the replica is no longer partial."""
        busy_polls = 0
        while wanted := self._wanted():
            if await self._wait_for_leader():
                continue
            busy_polls = BUSY_POLLS if self._woken.is_set() else busy_polls - 1
            self._woken.clear()
            events = await self._poll(wanted)
            if events is None:
                self._start_over()
                self.wake()
            elif events:
                self._deliver(events)
                events.clear()  # They can take megabytes, and the next poll may be seconds away.
            await asyncio.sleep(subscriptions.FLUSH_INTERVAL_S)
            if busy_polls <= 0:
                with suppress(TimeoutError):
                    async with asyncio.timeout(IDLE_INTERVAL_S):
                        await self._woken.wait()

    async def _wait_for_leader(self) -> bool:
        """Let a new leader load the guild behind those with posts. Return whether it had to."""
        runtime = self._hub.runtime
        replica = runtime.aggregates[self._guild_id]
        if replica.version != UNCONFIRMED or runtime.confirm_in_background is None:
            return False
        try:
            await runtime.confirm_in_background(replica)
        except ApiError:
            await asyncio.sleep(subscriptions.FLUSH_INTERVAL_S)
        return True

    def _wanted(self) -> dict[Session, RemoteSubscription]:
        hub = self._hub
        guild = hub.subscriptions.guilds.get(self._guild_id)
        replica = hub.runtime.aggregates.get(self._guild_id)
        if not (guild and replica and replica.snapshot and replica.snapshot.is_partial):
            return {}
        return {
            session: RemoteSubscription(
                session.user_id,
                state.channels,
                state.members,
                session in hub.detached,
                session.batches_presences,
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
        params = {"guild_id": self._guild_id}
        try:
            return await dispatch(self._hub.runtime, poll_member_lists, SYSTEM, params, poll)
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
