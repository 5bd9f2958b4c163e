"""The owner's part of voice in a cluster: it watches the nodes, and keeps each room on one."""

import logging
from collections.abc import Sequence

from msgspec.structs import replace

from hearth.core.commits import Commit
from hearth.core.models.voice import VoiceState
from hearth.core.ports.voice import Health, Route
from hearth.core.visibility import Views
from hearth.core.voice_nodes import VoiceNodes
from hearth.net.voice.asking import ask_later
from hearth.world.home import Home
from hearth.world.world import World

logger = logging.getLogger(__name__)


class Placing:
    """Places all rooms of `world`. `name` is that of the owner's node."""

    def __init__(self, world: World, name: str) -> None:
        self._world = world
        self._nodes = world.voice_nodes = VoiceNodes(name)
        self._due: set[int] = set()
        """Homes whose rooms may belong elsewhere."""
        self._working: list[str] = []
        world.receivers.append(self._receive)

    def _receive(self, home: Home | None, before: Views | None, commit: Commit) -> None:
        if commit.is_presence or not (commit.save or commit.delete):
            return
        self._nodes.learn(commit)
        if commit.moves_sight or any(isinstance(noun, VoiceState) for noun in commit.save):
            self._due.add(commit.home)

    def tick(self) -> None:
        """Move the rooms that must move. Call this every `TICK_S`."""
        nodes, was_new = self._nodes, self._nodes.is_new
        due, self._due = self._due, set()
        if nodes.tick():
            due.update(nodes.homes)
            self._log()
        for key in due & nodes.homes.keys():
            ask_later(self._world, "place_rooms", home_id=key)
        if was_new and not nodes.is_new:
            self._end_orphans()

    def _log(self) -> None:
        before, self._working = self._working, sorted(each.name for each in self._nodes.working())
        if before != self._working:
            logger.info("voice nodes changed working=%s", ",".join(self._working))

    def _end_orphans(self) -> None:
        """End adopted voice states whose gateway session is lost: no log-out would end them."""
        homes = self._world.homes
        for key in self._nodes.homes.keys() & homes.keys():
            snapshot = homes[key].snapshot
            for state in snapshot.voice_states.values() if snapshot else ():
                user = homes.get(state.user_id)
                if not user or all(each.session_id != state.session for each in user.presences):
                    at = {"home_id": key, "user_id": state.user_id, "session": state.session}
                    ask_later(self._world, "leave_voice", **at)

    async def check(self) -> Sequence[Route]:
        """Return the ways to the node that gets the next room. Raises OSError if there is none."""
        node = self._nodes.node(self._nodes.choose(None))
        if node is None:
            raise OSError('no node with the role "voice" runs')
        return node.routes

    def health(self) -> Sequence[Health]:
        """Return the state of the voice processes of all nodes."""
        return [
            replace(each, process=f"{node.name}/{each.process}")
            for node in self._nodes.working()
            for each in node.health
        ]
