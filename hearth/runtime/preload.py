"""Members and users that a standby leader has preloaded (see `server/workers/standby.py`)."""

from collections.abc import MutableMapping, Sequence
from typing import NamedTuple

from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, MemberSummary
from hearth.core.users.models import User


class Roster(NamedTuple):
    """All members of a guild."""

    members: MutableMapping[int, Member]
    summary: MemberSummary


class Preload:
    """The costly parts of large guilds. The first load of a guild takes its roster."""

    def __init__(self) -> None:
        self.rosters: dict[int, Roster] = {}
        self.users: dict[int, User] = {}

    def invalidate(self, save: Sequence[object], delete: Sequence[object]) -> None:
        """Drop the rosters that a write may have changed."""
        if not self.rosters:
            return
        for row in *save, *delete:
            if isinstance(row, Member):
                self.rosters.pop(row.guild_id, None)
        for row in delete:  # The database deletes their memberships.
            if isinstance(row, Guild):
                self.rosters.pop(row.id, None)
            elif isinstance(row, User):
                self.rosters.clear()

    def clear(self) -> None:
        """Drop everything."""
        self.rosters.clear()
        self.users.clear()
