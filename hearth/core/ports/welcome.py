"""Reads of what newcomers meet: a part of the `Directory` port."""

from typing import Protocol

from hearth.core.models.welcome import (
    InviteTargets,
    JoinRequest,
    OnboardingAnswers,
    VanityAddress,
    Welcome,
)


class Welcomes(Protocol):
    """Welcome settings, join requests, vanity addresses and the targets of invites."""

    async def welcome(self, guild_id: int) -> Welcome | None:
        """Return a guild's welcome settings, if it ever saved any."""
        ...

    async def onboarding_answers(self, guild_id: int, user_id: int) -> OnboardingAnswers | None:
        """Return the options that a member chose. They are deleted with the member."""
        ...

    async def join_request(self, guild_id: int, request_id: int) -> JoinRequest | None:
        """Return a guild's join request by its ID."""
        ...

    async def join_request_of(self, guild_id: int, user_id: int) -> JoinRequest | None:
        """Return a user's request to join a guild. A user has at most one for each guild."""
        ...

    async def join_requests_of(self, user_id: int) -> list[JoinRequest]:
        """Return all join requests of a user, the oldest first."""
        ...

    async def join_requests(
        self, guild_id: int, status: str, limit: int, *, before: int | None, after: int | None
    ) -> list[JoinRequest]:
        """Return a guild's join requests in one state: newest first, with `after` oldest first."""
        ...

    async def join_requests_by_invite(self, guild_id: int, code: str) -> list[JoinRequest]:
        """Return the join requests that came by an invite and are not approved."""
        ...

    async def count_join_requests(self, guild_id: int, status: str) -> int:
        """Return the number of a guild's join requests in one state."""
        ...

    async def vanity_address(self, code: str) -> VanityAddress | None:
        """Return the vanity address with exactly this code. Saving a code twice is a `Conflict`."""
        ...

    async def invite_targets(self, code: str) -> InviteTargets | None:
        """Return the users of a targeted invite. They are deleted with the invite."""
        ...
