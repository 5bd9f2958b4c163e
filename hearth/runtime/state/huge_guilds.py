"""The entry points of the services for partial replicas (`net/cluster/huge_guilds`)."""

from collections.abc import Awaitable, Callable

from hearth.core.users.subscriptions import MemberListEvent, MemberListPoll
from hearth.runtime.aggregate import Aggregate, GuildPart

MemberListPoller = Callable[[Aggregate, MemberListPoll], Awaitable[list[MemberListEvent] | None]]


class HugeGuildServices:
    """These are unused while all replicas are full."""

    def __init__(self) -> None:
        self.load_member: Callable[[int, int], Awaitable[Aggregate]] | None = None
        """In a worker, returns a guild's replica that has a user if they are a member."""
        self.loading_for: dict[int, int] = {}
        """By guild, a user to include in a new replica, which saves a round trip."""
        self.poll_member_lists: MemberListPoller | None = None
        """Set in a leader."""
        self.pack_members: Callable[[Aggregate], GuildPart] | None = None
        """In a leader, returns the compressed members of a small guild."""
