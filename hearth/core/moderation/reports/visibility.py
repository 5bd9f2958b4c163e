"""Decides who can see a report in the queue, the member list and events."""

from msgspec import Struct

from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.moderation.reports.models import Report
from hearth.core.permissions import P, has_message_access, resolve_permissions


class ReportSubject(Struct, frozen=True, gc=False):
    """The reported user and the channel. For a thread, the channel is its parent."""

    user_id: int | None
    channel_id: int | None
    private_thread: bool

    @classmethod
    def from_report(cls, report: Report) -> "ReportSubject":
        """Return a report's subject."""
        return cls(report.user_id, report.parent_id or report.channel_id, report.private_thread)

    def is_visible_to(self, snapshot: Snapshot, member: Member, wall_ms: int) -> bool:
        """Return whether a member can read the reported channel and is not the reported user."""
        if self.user_id == member.user_id:
            return False
        if (
            self.channel_id is None
            or resolve_permissions(snapshot, member, None, wall_ms) & P.ADMINISTRATOR
        ):
            return True
        channel = snapshot.channels.get(self.channel_id)
        if channel is None:
            return False
        bits = resolve_permissions(snapshot, member, channel, wall_ms)
        needs = P.READ_MESSAGE_HISTORY | (P.MANAGE_THREADS if self.private_thread else 0)
        return has_message_access(snapshot, member, channel, bits) and bits & needs == needs
