"""The moderator scope, and the warning signals shown for members."""

from typing import Protocol

from msgspec import Struct

from hearth.core.errors import MISSING_PERMISSIONS, UNAUTHORIZED, ApiError
from hearth.core.guilds.members import Hold, Member
from hearth.core.moderation.member_records import Signal
from hearth.core.operations import Principal
from hearth.core.permissions import P
from hearth.runtime.scopes import GuildScope

MODERATOR_PERMISSIONS = (
    P.KICK_MEMBERS
    | P.BAN_MEMBERS
    | P.MODERATE_MEMBERS
    | P.MANAGE_MESSAGES
    | P.MANAGE_ROLES
    | P.MANAGE_GUILD
)
"""Each of these permissions in the guild makes a member a moderator."""

_SUSPECT_HOLDS = Hold.QUEUE | Hold.AUTOMOD


class ModeratorScope(GuildScope):
    """Admits moderators of `guild_id`."""

    def authorize(self) -> None:
        super().authorize()
        if not self.permissions & MODERATOR_PERMISSIONS:
            raise ApiError(MISSING_PERMISSIONS)
        self.require(self.permissions & MODERATOR_PERMISSIONS)


class MemberSignals(Struct, frozen=True):
    """A snapshot of the warning signals for one guild's members."""

    flagged: set[int]
    reported: set[int]
    wall_ms: int

    def has_any(self, member: Member) -> bool:
        """Return whether a member has any signal. Fast enough to call for every member."""
        return (
            member.user_id in self.flagged
            or member.user_id in self.reported
            or bool(member.holds & _SUSPECT_HOLDS)
            or (member.communication_disabled_until_ms or 0) > self.wall_ms
        )

    def for_user(self, user_id: int, member: Member | None) -> list[Signal]:
        """Return the signals of a user, member or not."""
        holds = 0 if member is None else member.holds
        until_ms = None if member is None else member.communication_disabled_until_ms
        values: dict[Signal, object] = {
            "flagged": user_id in self.flagged,
            "reported": user_id in self.reported,
            "timed_out": (until_ms or 0) > self.wall_ms,
            "queued": holds & Hold.QUEUE,
            "automod": holds & Hold.AUTOMOD,
        }
        return [signal for signal, holds_now in values.items() if holds_now]


async def load_signals(scope: GuildScope) -> MemberSignals:
    """Load a guild's signals. Moderators never see flags or reports about themselves."""
    metadata, caller_id = scope.runtime.metadata, scope.caller.user_id
    flagged = await metadata.get_flagged_user_ids(scope.guild.id)
    member, wall_ms = scope.member, scope.runtime.wall_ms()
    reported = {
        subject.user_id
        for subject in await metadata.get_report_subjects(scope.guild.id)
        if subject.user_id
        and (not member or subject.is_visible_to(scope.snapshot, member, wall_ms))
    }
    flagged.discard(caller_id)
    return MemberSignals(flagged, reported, wall_ms)


class PendingChange(Protocol):
    """The body of a step that continues a moderator's change."""

    user_id: int
    """The moderator, or 0 for the operator."""
    reason: str | None


def resume_as_moderator(scope: GuildScope, change: PendingChange) -> None:
    """Continue a moderator's change with their current permissions."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    scope.reason = change.reason
    if user_id := change.user_id:
        kind = "bot" if scope.aggregate.user(user_id).bot else "user"
        scope.caller = Principal(kind=kind, user_id=user_id, mfa=True)
        scope.authorize()
