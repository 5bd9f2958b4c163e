"""Adds a session to this worker from its checkpoint, with the events that it has missed.

The session joins the hub at a *cut*, and gets later events live. The entries between its checkpoint
and the cut are replayed, and their events go in front. Sessions that arrive together share a cut,
so each event is decoded and encoded only once.
"""

import asyncio
import logging
from collections.abc import Sequence
from contextlib import suppress
from math import inf
from typing import NamedTuple

from hearth.actions.voice.placement import adopt_voice
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.dms.models import Recipient
from hearth.core.ports.broker import Position, Topic
from hearth.core.ports.errors import StorageError, StorageUnavailableError
from hearth.core.voice.events import VoiceStateUpdate
from hearth.core.voice.models import SavedVoiceStates
from hearth.net.cluster.bus.records import (
    USER,
    aggregate_topic,
    begins_history,
    read_entry,
    user_topic,
)
from hearth.net.cluster.client import ClusterClient
from hearth.net.cluster.sessions.records import Checkpoint, followed_dms
from hearth.net.cluster.sessions.replay import (
    Change,
    ReplayHub,
    copy_snapshot,
    find_join,
    needs_full_replica,
    read_changes,
    users_shown,
)
from hearth.net.gateway.arrivals import Arrival, GapError, load_session
from hearth.net.gateway.audience import in_shard
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.focus import presences
from hearth.net.gateway.presence.sessions import adopt_saved_status
from hearth.net.voice.dispatch import call_as_system
from hearth.util.batches import Batcher

logger = logging.getLogger(__name__)

BATCH_SIZE = 256

SPLIT_RECOVERY_S = 30.0
"""How long after a network split a node's presences can still be wrong."""

CHANGES_PER_STEP = 50
"""How many commits are replayed per event loop iteration."""


class Memberships(NamedTuple):
    """A user's guilds and DMs. Later joins follow `position` in the user's topic."""

    user_id: int
    guild_ids: list[int]
    dm_ids: list[int]
    position: Position | None


Prefetch = asyncio.Task[Memberships | None]


class ReplayedArrival(Arrival):
    """An arrival from a checkpoint. `stand_in` collects the replayed events."""

    def __init__(self, gateway: Gateway, checkpoint: Checkpoint) -> None:
        super().__init__(gateway, checkpoint.state.saved)
        self.checkpoint = checkpoint
        self.stand_in = load_session(self.saved)
        self.topics: list[Topic] = []
        self.lost_calls: list[SavedVoiceStates] = []
        """The session's voice states that no leader has."""
        self.error: Exception | None = None


class _Cut:
    """This worker's positions at one moment, and the snapshots that a replay needs."""

    def __init__(self) -> None:
        self.positions: dict[Topic, Position] = {}
        self.snapshots: dict[Topic, Snapshot] = {}
        self.first_epochs: dict[Topic, int] = {}


class SessionRestorer:
    """Restores sessions in `gateway`."""

    def __init__(self, gateway: Gateway, client: ClusterClient) -> None:
        self._gateway, self._hub, self._runtime = gateway, gateway.hub, gateway.runtime
        self._client = client
        self._batches = Batcher[ReplayedArrival](
            gateway.runtime.tasks, "restore-sessions", BATCH_SIZE, sequential=True
        )

    def prefetch(self, token: bytes) -> Prefetch:
        """Start reading what `restore` needs apart from the checkpoint."""

        async def read() -> Memberships | None:
            if (caller := self._runtime.tokens.cached(token)) is not None:
                with suppress(ApiError, StorageError):  # `restore` tries again.
                    return await self._read_memberships(caller.user_id)
            return None

        return self._runtime.tasks.start(read(), name="prefetch-session")

    def preload(self, prefetch: Prefetch) -> None:
        """Start loading the replicas of a session whose checkpoint is on its way."""

        async def load() -> None:
            found = await asyncio.shield(prefetch)
            if found is None or self._runtime.user(found.user_id).bot:
                return  # Only a bot's checkpoint tells its shard.
            self._runtime.presence.prefetch([found.user_id])
            with suppress(ApiError, StorageError):
                await self._runtime.load_aggregates([*found.guild_ids, *found.dm_ids])

        self._runtime.tasks.start(load(), name="prefetch-session")

    async def _read_memberships(self, user_id: int) -> Memberships:
        assert self._hub.follow_user is not None
        await self._hub.follow_user(user_id)
        position = self._client.position(user_topic(user_id))
        guild_ids, dm_ids = await self._runtime.metadata.aggregate_ids(user_id)
        return Memberships(user_id, guild_ids, dm_ids, position)

    async def restore(self, arrival: ReplayedArrival, prefetch: Prefetch) -> None:
        """Add a session to the hub, with the events that it has missed.

        Raises `GapError`, or an `ApiError` or `StorageUnavailableError` that is worth a retry.
        """
        session, checkpoint = arrival.session, arrival.checkpoint
        # The arrival has missed the revocations that came while its checkpoint was fetched.
        if session.token in self._runtime.tokens.revoked:
            raise GapError("its token was revoked")
        await self._load(arrival, prefetch)
        await asyncio.shield(self._batches.add(arrival, self._restore_batch))
        if arrival.error is not None:
            raise arrival.error
        arrival.prepend(checkpoint.seq, checkpoint.seq, checkpoint.events + arrival.stand_in.events)
        # A status from the replay applies too, unless a newer one has arrived live.
        before, replayed = arrival.saved.saved_status, arrival.stand_in.saved_status
        if replayed and replayed != before and session.saved_status == before:
            adopt_saved_status(session, replayed)
        if not session.trim():
            raise GapError("too many events were missed")

    def activate(self, arrival: ReplayedArrival) -> None:
        """Resume the voice states, presence and subscriptions of a session that is ours now."""
        hub, session, checkpoint = self._hub, arrival.session, arrival.checkpoint
        arrival.activate(i for _, i in arrival.topics if self._is_in_call(arrival, i))
        # Across a split, the session may have seen users go offline who never did here.
        age_s = self._runtime.clock.wall() - checkpoint.wall
        saw_split = self._client.discovery.since_split_s <= max(age_s, 0) + SPLIT_RECOVERY_S
        since_wall = checkpoint.wall
        if session.batches_presences:  # No journal has the batch that was still waiting.
            since_wall -= presences.MAX_DELAY_S
        hub.presences.catch_up(session, 0.0 if saw_split else since_wall)
        for call in arrival.lost_calls:
            self._runtime.tasks.start(self._rejoin(arrival, call), name="rejoin-voice")

    async def _load(self, arrival: ReplayedArrival, prefetch: Prefetch) -> None:
        """Follow the session's old and current topics, at least as far as its checkpoint."""
        runtime, session, state = self._runtime, arrival.session, arrival.checkpoint.state
        found = await asyncio.shield(prefetch)
        position = self._client.position(user_topic(session.user_id))
        # An entry that came before the arrival began to watch may have been a join.
        if found is None or position is None or position != found.position:
            found = await self._read_memberships(session.user_id)
        await self._client.subscriber.require_current()
        guild_ids = {*state.saved.guilds}
        guild_ids.update(i for i in found.guild_ids if in_shard(i, session.shard))
        await runtime.load_aggregates([*guild_ids, *state.dm_ids])
        for topic, position in arrival.checkpoint.positions.items():
            await self._client.subscriber.catch_up(topic, position)
        await arrival.load(guild_ids, found.dm_ids)

    async def _restore_batch(self, arrivals: list[ReplayedArrival]) -> None:
        cut = _Cut()
        for arrival in arrivals:
            self._join(arrival, cut)
        groups: dict[tuple[Topic, Position], list[ReplayedArrival]] = {}
        for arrival in arrivals:
            try:
                for topic in () if arrival.error else arrival.topics:
                    start = await self._start_of(arrival, topic, cut)
                    if start != cut.positions[topic] or topic in cut.snapshots:
                        groups.setdefault((topic, start), []).append(arrival)
            except (GapError, StorageUnavailableError) as error:
                arrival.error = error
        # A user's own events come last, because they may refer to new channels and messages.
        for (topic, start), group in sorted(groups.items(), key=lambda g: g[0][0].kind == USER):
            try:
                await self._replay(topic, start, cut, group)
            except Exception as error:
                is_expected = isinstance(error, GapError | ApiError | StorageUnavailableError)
                if not is_expected:
                    logger.exception("replay failed kind=%s id=%d", *topic)
                for arrival in group:
                    arrival.error = error if is_expected else GapError("the replay has failed")

    def _join(self, arrival: ReplayedArrival, cut: _Cut) -> None:
        session, checkpoint = arrival.session, arrival.checkpoint
        arrival.join()
        dm_ids = followed_dms(self._gateway, self._client.position, session.user_id)
        current = {*map(aggregate_topic, (*session.guilds, *dm_ids))}
        arrival.topics = [*current.union(checkpoint.positions)]
        for topic in arrival.topics:
            position = self._client.position(topic)
            aggregate = self._runtime.aggregates.get(topic.id)
            snapshot = None if aggregate is None else aggregate.snapshot
            if position is None or (snapshot is None and topic.kind != USER):
                arrival.error = GapError("a guild or DM is gone")
                return
            cut.positions[topic] = position
            if snapshot is None:
                continue
            is_behind = checkpoint.positions.get(topic) != position or topic.id in checkpoint.voice
            if is_behind and topic not in cut.snapshots:
                cut.snapshots[topic] = copy_snapshot(snapshot)
                cut.first_epochs[topic] = self._client.replicas.followed[topic.id].first_epoch
            has_access = snapshot.can_access(session.user_id)
            if topic not in current and (
                has_access or any(g.id == topic.id for g in arrival.guilds)
            ):
                arrival.error = ApiError(SHUTTING_DOWN)  # The membership has changed since `_load`.

    async def _start_of(self, arrival: ReplayedArrival, topic: Topic, cut: _Cut) -> Position:
        """Return the position after which a session lacks a topic's events."""
        if (known := arrival.checkpoint.positions.get(topic)) is not None:
            return known
        end = cut.positions[topic]
        start = await find_join(self._client.broker, topic, end, arrival.session.user_id)
        if cut.snapshots[topic].guild is not None:
            return start or end  # GUILD_CREATE is complete at any position.
        if start is None:  # A DM's first members have no join.
            start = Position(end.generation, 0)
            first = await read_entry(self._client.broker, topic, Position(end.generation, 1))
            if first is None or not begins_history(first.records[0]):
                raise GapError("the start of a new DM was lost")
        if (arrival.checkpoint.worker_positions.get(topic.id) or start) > start:
            raise GapError("a new DM may have been delivered in part")
        return start

    async def _replay(
        self, topic: Topic, start: Position, cut: _Cut, group: Sequence[ReplayedArrival]
    ) -> None:
        end, first_epoch = cut.positions[topic], cut.first_epochs.get(topic, inf)
        changes = await read_changes(self._client.broker, topic, start, end, first_epoch)
        await self._runtime.load_users({*users_shown(changes)})
        hub = ReplayHub(self._runtime, [arrival.stand_in for arrival in group])
        if topic.kind == USER:
            hub.replay_user(changes)
            await self._check_new_dms(changes, group)
            return
        now = cut.snapshots[topic]
        if now.is_partial and self._hub.members is not None:
            is_new = any(topic not in arrival.checkpoint.positions for arrival in group)
            if needs_full_replica(now, changes, hub.by_user.keys(), is_new=is_new):
                await self._hub.members.complete(now)
        hub.rewind(topic.id, now, changes, group[0].checkpoint.voice.get(topic.id, ()))
        for arrival in group:
            hub.enter(arrival.stand_in, is_new=topic not in arrival.checkpoint.positions)
        for number, change in enumerate(changes, 1):
            hub.replay(change.commit)
            if not number % CHANGES_PER_STEP:
                await asyncio.sleep(0)
        known = hub.end_lost_voice(now)
        for arrival in group:
            own = known.voice_states.get(arrival.session.user_id)
            if own and own.session == arrival.session.id and own.user_id not in now.voice_states:
                call = SavedVoiceStates(
                    home_id=topic.id,
                    states=[own],
                    channels=[*known.voice_channels.values()],
                    stages=[*known.stages.values()],
                    calls=[*known.calls.values()],
                )
                arrival.lost_calls.append(call)

    async def _check_new_dms(
        self, changes: Sequence[Change], group: Sequence[ReplayedArrival]
    ) -> None:
        """Try again if a DM was joined between `_load` and the cut, and so is not replayed."""
        joined = {r.channel_id for c, _ in changes for r in c.save if isinstance(r, Recipient)}
        for arrival in group:
            if missing := joined.difference(topic.id for topic in arrival.topics):
                current = await self._runtime.metadata.dm_channel_ids(arrival.session.user_id)
                if not missing.isdisjoint(current):
                    arrival.error = ApiError(SHUTTING_DOWN)

    async def _rejoin(self, arrival: ReplayedArrival, call: SavedVoiceStates) -> None:
        """Submit a voice state to the new leader, or else tell the client that it has ended."""
        await call_as_system(self._runtime, adopt_voice, call, home_id=call.home_id)
        aggregate, [state] = self._runtime.aggregates.get(call.home_id), call.states
        if (
            aggregate
            and aggregate.snapshot
            and state.user_id not in aggregate.snapshot.voice_states
        ):
            left = VoiceStateUpdate(state, None, gone=True)
            self._hub.router.send_all([arrival.session], [left], aggregate)
            self._hub.pump.wake()

    def _is_in_call(self, arrival: ReplayedArrival, aggregate_id: int) -> bool:
        aggregate = self._runtime.aggregates.get(aggregate_id)
        snapshot = None if aggregate is None else aggregate.snapshot
        state = None if snapshot is None else snapshot.voice_states.get(arrival.session.user_id)
        return state is not None and state.session == arrival.session.id
