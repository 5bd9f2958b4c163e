"""Welcome settings, join requests, vanity URLs and the targets of invites in SQL."""

from hearth.core.community.models import (
    APPROVED,
    InviteTargets,
    JoinRequest,
    OnboardingAnswers,
    VanityUrl,
    WelcomeSettings,
)
from hearth.core.community.role_menus.models import RoleMenu
from hearth.core.ids import MAX_ID
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries
from hearth.store.metadata.tables import Table

WELCOMES = Table(WelcomeSettings, "welcomes", ["guild_id"])
ONBOARDING_ANSWERS = Table(OnboardingAnswers, "onboarding_answers", ["guild_id", "user_id"])
JOIN_REQUESTS = Table(JoinRequest, "join_requests", ["guild_id", "user_id"], ids=["id"])
VANITY_URLS = Table(VanityUrl, "vanity_addresses", ["guild_id"])
INVITE_TARGETS = Table(InviteTargets, "invite_targets", ["code"])
ROLE_MENUS = Table(RoleMenu, "role_menus", ["guild_id", "id"])

WELCOME_TABLES = (
    WELCOMES,
    ONBOARDING_ANSWERS,
    JOIN_REQUESTS,
    VANITY_URLS,
    INVITE_TARGETS,
    ROLE_MENUS,
)


class WelcomeQueries(BaseQueries):
    """Queries for welcome settings, join requests and special invites."""

    async def welcome_settings(self, guild_id: int) -> WelcomeSettings | None:
        """Return a guild's welcome settings, if it ever saved any."""
        return await self._one(WELCOMES, "guild_id = ?", guild_id)

    async def onboarding_answers(self, guild_id: int, user_id: int) -> OnboardingAnswers | None:
        """Return the options that a member chose. They are deleted with the member."""
        return await self._one(
            ONBOARDING_ANSWERS, "guild_id = ? AND user_id = ?", guild_id, user_id
        )

    async def join_request(self, guild_id: int, request_id: int) -> JoinRequest | None:
        """Return a guild's join request by its ID."""
        return await self._one(JOIN_REQUESTS, "guild_id = ? AND id = ?", guild_id, request_id)

    async def user_join_request(self, guild_id: int, user_id: int) -> JoinRequest | None:
        """Return a user's request to join a guild. A user has at most one for each guild."""
        return await self._one(JOIN_REQUESTS, "guild_id = ? AND user_id = ?", guild_id, user_id)

    async def user_join_requests(self, user_id: int) -> list[JoinRequest]:
        """Return all join requests of a user, oldest first."""
        return await self._many(JOIN_REQUESTS, "WHERE user_id = ? ORDER BY id", user_id)

    async def join_requests(
        self, guild_id: int, status: str, limit: int, *, before: int | None, after: int | None
    ) -> list[JoinRequest]:
        """Return a guild's join requests in one state: newest first, with `after` oldest first."""
        order = "DESC" if after is None else "ASC"
        clause = (
            f"WHERE guild_id = ? AND status = ? AND id > ? AND id < ? ORDER BY id {order} LIMIT ?"
        )
        below = MAX_ID if before is None else min(before, MAX_ID)
        above = min(after or 0, MAX_ID)
        return await self._many(JOIN_REQUESTS, clause, guild_id, status, above, below, limit)

    async def join_requests_by_invite(self, guild_id: int, code: str) -> list[JoinRequest]:
        """Return the join requests that came by an invite and are not approved."""
        clause = "WHERE guild_id = ? AND invite_code = ? AND status <> ?"
        return await self._many(JOIN_REQUESTS, clause, guild_id, code, APPROVED)

    async def count_join_requests(self, guild_id: int, status: str) -> int:
        """Return the number of a guild's join requests in one state."""
        statement = "SELECT count(*) FROM join_requests WHERE guild_id = ? AND status = ?"
        return await self._value(statement, guild_id, status) or 0

    async def vanity_url(self, code: str) -> VanityUrl | None:
        """Return the vanity URL with exactly this code.

        Saving a code twice is a `ConflictError`.
        """
        return await self._one(VANITY_URLS, f"code = ? AND {IN_LIVE_GUILD}", code)

    async def invite_targets(self, code: str) -> InviteTargets | None:
        """Return the users of a targeted invite. They are deleted with the invite."""
        return await self._one(INVITE_TARGETS, "code = ?", code)
