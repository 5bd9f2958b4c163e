"""Interfaces between the leader and its workers: the commit bus, RPC and placement.

The leader owns every aggregate (`LocalPlacement`). Tests also run the same rules through a second
runtime.
"""

from collections.abc import Callable, Collection, Sequence
from typing import Protocol

from msgspec import Struct

from hearth.core.commits import Commit
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.files.attachments import Upload
from hearth.core.operations import OperationResult, Principal
from hearth.core.rate_limits import RateLimitStatus


class CommitBus(Protocol):
    """Carries commits to every process that keeps a replica of their aggregate."""

    def publish(self, commit: Commit) -> None:
        """Deliver `commit` to every subscriber.

        Local subscribers receive it synchronously, and remote ones in publication order.
        """
        ...

    def subscribe(self, receive: Callable[[Commit], None]) -> None:
        """Call `receive` with every commit from now on."""
        ...


class LeaderChangedError(Exception):
    """The leader exited while a call ran on a replica. Retry the call on the next leader."""


class RpcClient(Protocol):
    """A worker's client for the leader."""

    @property
    def is_synced(self) -> bool:
        """Whether commits are applied to this process's replicas before any later response."""
        ...

    async def call(
        self,
        name: str,
        caller: Principal,
        params: dict[str, int | str],
        body: Struct | None,
        query: Struct | None,
        reason: str | None,
        uploads: Sequence[Upload] = (),
    ) -> OperationResult:
        """Run the operation `name` in the leader, and re-raise its error.

        The result's value is encoded JSON (`Raw`).
        """
        ...

    async def count(
        self, name: str, caller: Principal, params: dict[str, int | str]
    ) -> RateLimitStatus | None:
        """Charge the rate limit for a call served or rejected locally. Can raise a 429."""
        ...

    async def snapshot(
        self, aggregate_id: int, members: Collection[int] | None = None
    ) -> Snapshot | None:
        """Return the leader's current snapshot. With `members`, it may omit all other members."""
        ...


class Placement(Protocol):
    """Knows which process owns which aggregate."""

    def leader_key(self, aggregate_id: int) -> object:
        """Return a value that the aggregates of one leader currently share."""
        ...

    def leader_for(self, aggregate_id: int) -> RpcClient | None:
        """Return the connection to the leader of `aggregate_id`, or None if this process owns
        it.
        """
        ...

    def leaders(self) -> Sequence[RpcClient | None]:
        """Return a client for each leader. None stands for this process."""
        ...


class LocalPlacement:
    """The placement of a single process, which owns every aggregate."""

    def leader_key(self, aggregate_id: int) -> object:
        """Return None, because there is only one leader."""
        return None

    def leader_for(self, aggregate_id: int) -> RpcClient | None:
        """Return None, because every aggregate is local."""
        return None

    def leaders(self) -> Sequence[RpcClient | None]:
        """Return only this process."""
        return (None,)
