"""The parts of `Runtime` and `PresenceUplink` that the directory uses. Both import it."""

from collections.abc import Callable, Iterable
from typing import Protocol

from hearth.core.cluster.presence.records import Request
from hearth.core.ports.clock import Clock
from hearth.core.users.models import User
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.presence.history import ChangeHistory
from hearth.runtime.state.activity import ActivityTracker


class PresenceHost(Protocol):
    """A `Runtime`."""

    clock: Clock
    is_leader: bool
    has_peers: bool
    partitions: LedPartitions
    activity: ActivityTracker
    aggregates: dict[int, Aggregate]
    load_hooks: list[Callable[[Aggregate], None]]

    def wall_ms(self) -> int: ...
    def user(self, user_id: int) -> User: ...


class RemoteActivity(Protocol):
    """An `ActivityExchange`."""

    def report(self, user_id: int) -> None: ...
    def rearm(self, user_ids: Iterable[int]) -> None: ...
    async def load(self, user_ids: Iterable[int]) -> None: ...


class Uplink(Protocol):
    """A `PresenceUplink`."""

    people: int
    watched: set[int]
    history: ChangeHistory

    @property
    def activity(self) -> RemoteActivity: ...
    @property
    def is_complete(self) -> bool: ...
    def send(self, request: Request) -> None: ...
    def watch(self, topics: Iterable[int]) -> None: ...
    def reload(self, topic: int) -> None: ...
    def unwatch(self, topic: int) -> None: ...
    def has_content(self, topic: int, *, final: bool = False) -> bool: ...
    async def wait(self, topics: Iterable[int]) -> None: ...
