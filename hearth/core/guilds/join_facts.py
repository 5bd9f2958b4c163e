"""The stored facts about a user who is about to join a guild."""

from collections.abc import Sequence

from msgspec import Struct

from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.members import Departure
from hearth.core.moderation.member_records import JoinSource
from hearth.core.users.models import User


class JoinFacts(Struct, frozen=True, kw_only=True):
    """Everything that a join checks. The guild's facts hold while its lock does."""

    user: User | None
    """None if the account is stored along with the membership."""
    settings: bytes | None
    """The user's settings as JSON."""
    guild_count: int
    is_banned: bool
    departure: Departure | None
    earlier_source: JoinSource | None
    audit_entries: Sequence[AuditEntry]
    """The newest entries that target the user."""
