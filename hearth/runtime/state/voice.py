"""Per-process state for voice."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence

from hearth.core.voice.departures import DepartureLog
from hearth.core.voice.guests import Knock
from hearth.core.voice.models import VoiceState
from hearth.core.voice.placement import VoiceNodeRegistry
from hearth.core.voice.ports import IceServer, MediaHealth, MediaRoute
from hearth.core.voice.remote_status import RemoteStatusCache


class VoiceServices:
    """Hooks into the media server. The defaults apply while voice is disabled."""

    def __init__(self) -> None:
        self.check: Callable[[], Awaitable[Sequence[MediaRoute]]] | None = None
        """Find the routes to the media server, if there is one; raise OSError on failure."""
        self.relays: Callable[[int], Sequence[IceServer]] = lambda user_id: ()
        """Return the relays that a user can try; guests have the ID 0."""
        self.health: Callable[[], Sequence[MediaHealth]] = lambda: ()
        """Return the state of each media process."""
        self.nodes: VoiceNodeRegistry | None = None
        """The cluster's voice nodes. Leader only."""
        self.region = ""
        """The region of this process's clients. Only a cluster's workers have one."""
        self.has_bus: Callable[[], bool] = lambda: True
        """Return whether this leader can send voice tokens to clients."""
        self.remote_statuses = RemoteStatusCache()
        """The call statuses of users that this process leads."""
        self.departures = DepartureLog()
        self.voice_room_saved = asyncio.Event()
        self.knocks: dict[int, dict[str, Knock]] = {}
        """The knocks at each guild that this process leads, by ID."""
        self.guests_seen_at: dict[int, float] = {}
        """When each guest was last in their call together with a host."""
        self.guest_arrived = asyncio.Event()

    def end_unadopted(self, aggregate_id: int, matches: Callable[[VoiceState], bool]) -> None:
        """End matching voice states of the previous leader that have yet to arrive here."""
        if self.nodes is not None:
            self.nodes.end_unadopted(aggregate_id, matches)
