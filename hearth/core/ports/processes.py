"""The ports between the processes of one Hearth: who owns a home, and how changes reach the rest.

A single process owns every home (`Alone`). Tests run the same rules through two processes.
"""

from collections.abc import Callable, Sequence
from typing import Protocol

from msgspec import Struct

from hearth.core.commits import Commit
from hearth.core.limits import Limit
from hearth.core.models.attachments import Upload
from hearth.core.models.guilds import Snapshot
from hearth.core.operations import Principal, Reply


class Bus(Protocol):
    """Carries commits to every process that keeps a copy of their home."""

    def publish(self, commit: Commit) -> None:
        """Deliver `commit` to every subscriber.

        Subscribers in this process get it at once, others in the order of publication.
        """
        ...

    def subscribe(self, receive: Callable[[Commit], None]) -> None:
        """Call `receive` with every commit from now on."""
        ...


class OwnerChanged(Exception):
    """The owner ended while a call ran on a copy. The next owner must run the call."""


class Link(Protocol):
    """The connection to the process that owns a home."""

    @property
    def is_level(self) -> bool:
        """Whether each commit reaches the copies of this process before any later answer does."""
        ...

    async def call(
        self,
        name: str,
        who: Principal,
        params: dict[str, int | str],
        body: Struct | None,
        query: Struct | None,
        reason: str | None,
        uploads: Sequence[Upload] = (),
    ) -> Reply:
        """Run the operation `name` in the owner, and raise its refusal here.

        The reply's value is JSON (`Raw`).
        """
        ...

    async def count(self, name: str, who: Principal, params: dict[str, int | str]) -> Limit | None:
        """Count a call that runs or was refused here against its rate limit. Can raise a 429."""
        ...

    async def snapshot(self, key: int) -> Snapshot | None:
        """Return the owner's current snapshot of a guild."""
        ...


class Placement(Protocol):
    """Knows which process owns which home."""

    def link(self, key: int) -> Link | None:
        """Return the link to the owner of `key`, or None if this process owns it."""
        ...


class Alone:
    """The placement of a single process, which owns every home."""

    def link(self, key: int) -> Link | None:
        """Return None: every home is here."""
        return None
