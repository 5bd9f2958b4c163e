"""Room placement in a cluster: the leader monitors nodes and assigns each room to one."""

import logging
from collections.abc import Sequence

from msgspec.structs import replace

from hearth.core.commits import Commit
from hearth.core.visibility import VisibilityIndex
from hearth.core.voice.models import VoiceState
from hearth.core.voice.placement import VoiceNodeRegistry
from hearth.core.voice.ports import MediaHealth, MediaRoute
from hearth.net.voice.dispatch import call_in_background
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)


class RoomPlacer:
    """Assigns the rooms of `runtime` to nodes. `name` is the leader's node name."""

    def __init__(self, runtime: Runtime, name: str) -> None:
        self._runtime = runtime
        self._nodes = runtime.voice.nodes = VoiceNodeRegistry(name)
        self._dirty: set[int] = set()
        """Aggregates whose rooms may need to move."""
        self._live_names: list[str] = []
        runtime.receivers.append(self._receive)

    def _receive(
        self, aggregate: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        if commit.is_presence or not (commit.save or commit.delete):
            return
        self._nodes.apply_commit(commit)
        if commit.changes_visibility or any(
            isinstance(entity, VoiceState) for entity in commit.save
        ):
            self._dirty.add(commit.aggregate_id)

    def tick(self) -> None:
        """Reassign rooms as needed. Call this periodically."""
        nodes, was_new = self._nodes, self._nodes.is_new
        dirty, self._dirty = self._dirty, set()
        if nodes.tick():
            dirty.update(nodes.aggregates)
            self._log()
        for aggregate_id in dirty & nodes.aggregates.keys():
            call_in_background(self._runtime, "place_rooms", home_id=aggregate_id)
        if was_new and not nodes.is_new:
            self._end_orphans()

    def _log(self) -> None:
        before, self._live_names = (
            self._live_names,
            sorted(node.name for node in self._nodes.live_nodes()),
        )
        if before != self._live_names:
            logger.info("voice nodes changed working=%s", ",".join(self._live_names))

    def _end_orphans(self) -> None:
        """End adopted voice states whose gateway session is lost: no logout would end them."""
        aggregates = self._runtime.aggregates
        for aggregate_id in self._nodes.aggregates.keys() & aggregates.keys():
            snapshot = aggregates[aggregate_id].snapshot
            for state in snapshot.voice_states.values() if snapshot else ():
                user = aggregates.get(state.user_id)
                if not user or all(
                    presence.session_id != state.session for presence in user.presences
                ):
                    params = {
                        "home_id": aggregate_id,
                        "user_id": state.user_id,
                        "session": state.session,
                    }
                    call_in_background(self._runtime, "leave_voice", **params)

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
