"""Room placement in a cluster: each leader monitors the nodes and assigns its rooms to them."""

import logging
from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from hearth.actions.voice.participants import leave_voice
from hearth.actions.voice.placement import place_rooms
from hearth.core.commits import Commit
from hearth.core.visibility import VisibilityIndex
from hearth.core.voice.models import VoiceState
from hearth.core.voice.placement import VoiceNodeRegistry
from hearth.core.voice.ports import MediaHealth, MediaRoute
from hearth.net.voice.dispatch import call_in_background
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

ORPHAN_SWEEP_INTERVAL_S = 10.0
"""A voice state ends once two sweeps in a row have found no gateway session for it."""


class RoomPlacer:
    """Assigns the rooms of `runtime` to nodes. `name` is the leader's node name."""

    def __init__(self, runtime: Runtime, name: str) -> None:
        self._runtime = runtime
        self._nodes = runtime.voice.nodes = VoiceNodeRegistry(name)
        self._dirty: set[int] = set()
        """Aggregates whose rooms may need to move."""
        self._live_names: list[str] = []
        self._orphans: set[str] = set()
        """The gateway sessions that the last sweep didn't find."""
        runtime.receivers.append(self._receive)
        runtime.presence.session_ended.append(self._on_session_ended)
        runtime.partitions.acquired.append(self._nodes.acquire)
        runtime.partitions.released.append(self._nodes.release)
        self._nodes.acquire(runtime.partitions.epochs.keys())

    def _receive(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if not (commit.save or commit.delete):
            return
        self._nodes.apply_commit(commit)
        if commit.changes_visibility or any(
            isinstance(entity, VoiceState) for entity in commit.save
        ):
            self._dirty.add(commit.aggregate_id)

    def tick(self) -> None:
        """Reassign rooms as needed. Call this periodically."""
        if not self._runtime.voice.has_bus():
            return  # Nodes send no heartbeats without it, and must not lose their rooms for that.
        nodes = self._nodes
        dirty, self._dirty = self._dirty, set()
        if nodes.tick():
            dirty.update(nodes.aggregates)
            self._log()
        for aggregate_id in dirty & nodes.aggregates.keys():
            call_in_background(self._runtime, place_rooms, home_id=aggregate_id)

    def _log(self) -> None:
        before, self._live_names = (
            self._live_names,
            sorted(node.name for node in self._nodes.live_nodes()),
        )
        if before != self._live_names:
            logger.info("voice nodes changed live=%s", ",".join(self._live_names))

    def _on_session_ended(self, user_id: int, session_id: str) -> None:
        for aggregate_id in self._nodes.aggregates_of(user_id):
            self._leave(aggregate_id, user_id, session_id)

    def end_orphans(self) -> None:
        """End voice states whose gateway session is lost: no logout would end them."""
        presence, suspects = self._runtime.presence, self._orphans
        self._orphans = set()
        for state in self._states() if presence.is_complete else ():
            if not presence.has_session(state.user_id, state.session):
                self._orphans.add(state.session)
                if state.session in suspects:
                    self._leave(state.home_id, state.user_id, state.session)

    def _states(self) -> Iterator[VoiceState]:
        for aggregate in map(self._runtime.aggregates.get, self._nodes.aggregates):
            if aggregate is not None and aggregate.snapshot is not None:
                yield from aggregate.snapshot.voice_states.values()

    def _leave(self, aggregate_id: int, user_id: int, session_id: str) -> None:
        call_in_background(
            self._runtime, leave_voice, home_id=aggregate_id, user_id=user_id, session=session_id
        )

    async def probe_routes(self) -> Sequence[MediaRoute]:
        """Return the media routes of the node next in line. Raises OSError if there is none."""
        node = self._nodes.node(self._nodes.choose_node(None))
        if node is None:
            raise OSError('no node with the role "voice" runs')
        return node.routes

    def health(self) -> Sequence[MediaHealth]:
        """Return the state of the voice processes of all nodes."""
        return [
            replace(process, process=f"{node.name}/{process.process}")
            for node in self._nodes.live_nodes()
            for process in node.health
        ]
