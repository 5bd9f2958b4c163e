"""The ports between the processes of one Hearth: who owns an aggregate, and how changes reach the
rest.

A single process owns every aggregate (`LocalPlacement`). Tests run the same rules through two
processes.
"""

from collections.abc import Callable, Sequence
from typing import Protocol

from msgspec import Struct

from hearth.core.commits import Commit
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.files.attachments import Upload
from hearth.core.operations import OperationResult, Principal
from hearth.core.rate_limits import RateLimitStatus


class CommitBus(Protocol):
    """Carries commits to every process that keeps a copy of their aggregate."""

    def publish(self, commit: Commit) -> None:
        """Deliver `commit` to every subscriber.

        Subscribers in this process get it at once, others in the order of publication.
        """
        ...

    def subscribe(self, receive: Callable[[Commit], None]) -> None:
        """Call `receive` with every commit from now on."""
        ...


class LeaderChangedError(Exception):
    """The owner ended while a call ran on a copy. The next owner must run the call."""


class RpcClient(Protocol):
    """The connection to the process that owns an aggregate."""

    @property
    def is_synced(self) -> bool:
        """Whether each commit reaches the copies of this process before any later answer does."""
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
        """Run the operation `name` in the owner, and raise its refusal here.

        The reply's value is JSON (`Raw`).
        """
        ...

    async def count(
        self, name: str, caller: Principal, params: dict[str, int | str]
    ) -> RateLimitStatus | None:
        """Count a call that runs or was refused here against its rate limit. Can raise a 429."""
        ...

    async def snapshot(self, aggregate_id: int) -> Snapshot | None:
        """Return the owner's current snapshot of a guild."""
        ...


class Placement(Protocol):
    """Knows which process owns which aggregate."""

    def leader_for(self, aggregate_id: int) -> RpcClient | None:
        """Return the link to the owner of `aggregate_id`, or None if this process owns it."""
        ...


class LocalPlacement:
    """The placement of a single process, which owns every aggregate."""

    def leader_for(self, aggregate_id: int) -> RpcClient | None:
        """Return None: every aggregate is here."""
        return None
