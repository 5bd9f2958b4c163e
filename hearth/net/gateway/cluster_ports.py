"""Ports for cluster-specific gateway behavior. `net/cluster` has the implementations."""

from collections.abc import Iterable
from typing import Protocol

from hearth.actions.users.gateway import MemberRequestResult
from hearth.core.guilds.models import Snapshot
from hearth.net.gateway.ready_guild import Roster
from hearth.net.gateway.session import Session
from hearth.runtime.aggregate import Aggregate


class GuildFeed(Protocol):
    """Lets the replicas of guilds lag while they are in the background of all sessions."""

    async def catch_up(self, guild_ids: Iterable[int]) -> None:
        """Bring replicas up to date, for a session that is about to need all of their events."""
        ...

    def wake(self, guild_ids: Iterable[int]) -> None:
        """Like `catch_up`, without waiting."""
        ...


class MemberSource(Protocol):
    """Supplies the members that partial replicas lack."""

    async def load_guilds(self, session: Session, guild_ids: Iterable[int]) -> list[Aggregate]:
        """Return replicas with all members that it takes to route a session's events."""
        ...

    async def load_rosters(self, replicas: Iterable[Aggregate]) -> dict[int, Roster]:
        """Return the rosters of the small guilds. They stay current while they are referenced."""
        ...

    async def complete(self, copy: Snapshot) -> None:
        """Add the missing members to a recent copy of a partial replica."""
        ...

    async def send_chunks(self, session: Session, request: MemberRequestResult) -> None:
        """Answer opcode 8 for a guild whose replica can be partial."""
        ...

    def owes_chunks(self, session: Session) -> bool:
        """Return whether a long response to opcode 8 is not completely queued yet."""
        ...
