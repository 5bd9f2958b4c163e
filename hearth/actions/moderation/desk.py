"""The scope of the members page and the panel for a person, and the signals that both show."""

from msgspec import Struct

from hearth.core.errors import MISSING_PERMISSIONS, Refused
from hearth.core.models.desk import Signal
from hearth.core.models.members import Hold, Member
from hearth.core.permissions import P
from hearth.world.scopes import InGuild

MODERATORS = (
    P.KICK_MEMBERS
    | P.BAN_MEMBERS
    | P.MODERATE_MEMBERS
    | P.MANAGE_MESSAGES
    | P.MANAGE_ROLES
    | P.MANAGE_GUILD
)
"""Each of these permissions in the guild makes a member a moderator."""

_SUSPECT = Hold.QUEUE | Hold.AUTOMOD


class AsModerator(InGuild):
    """For the moderators of the guild `guild_id`."""

    def admit(self) -> None:
        super().admit()
        if not self.permissions & MODERATORS:
            raise Refused(MISSING_PERMISSIONS)
        self.require(self.permissions & MODERATORS)


class Signals(Struct, frozen=True):
    """The reasons to look at members of one guild, at one moment."""

    flagged: set[int]
    reported: set[int]
    wall_ms: int

    def has_any(self, member: Member) -> bool:
        """Return whether `of` has a signal for a member; fast enough to ask for all members."""
        return (
            member.user_id in self.flagged
            or member.user_id in self.reported
            or bool(member.holds & _SUSPECT)
            or (member.communication_disabled_until_ms or 0) > self.wall_ms
        )

    def of(self, user_id: int, member: Member | None) -> list[Signal]:
        """Return the signals of a person, member or not."""
        holds = 0 if member is None else member.holds
        until_ms = None if member is None else member.communication_disabled_until_ms
        found: dict[Signal, object] = {
            "flagged": user_id in self.flagged,
            "reported": user_id in self.reported,
            "timed_out": (until_ms or 0) > self.wall_ms,
            "queued": holds & Hold.QUEUE,
            "automod": holds & Hold.AUTOMOD,
        }
        return [signal for signal, holds_now in found.items() if holds_now]


async def signals_in(here: InGuild) -> Signals:
    """Return the signals of a guild. Moderators do not learn of flags and reports on themselves."""
    directory, me = here.world.directory, here.who.user_id
    flagged = await directory.flagged(here.guild.id)
    member, wall_ms = here.member, here.world.wall_ms()
    reported = {
        subject.user_id
        for subject in await directory.reported(here.guild.id)
        if subject.user_id and (not member or subject.visible_to(here.snapshot, member, wall_ms))
    }
    flagged.discard(me)
    return Signals(flagged, reported, wall_ms)
