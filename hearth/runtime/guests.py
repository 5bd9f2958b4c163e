"""A commit rule that keeps roles and overwrites from guests, whichever call offers them."""

from hearth.core.commits import Entity
from hearth.core.errors import MISSING_PERMISSIONS, ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.runtime.change import Change
from hearth.runtime.runtime import Runtime


async def confine_guests(runtime: Runtime, change: Change) -> None:
    """Raise 50013 if a change would give a guest more than their channel."""
    snapshot = change.aggregate.snapshot
    if snapshot and snapshot.guests and any(_promotes(snapshot, each) for each in change.save):
        text = "Guests can't have roles or permissions. Invite them as a member."
        raise ApiError(MISSING_PERMISSIONS, {"message": text, "reason": "guest"})


def _promotes(snapshot: Snapshot, entity: Entity) -> bool:
    if isinstance(entity, Member):
        return entity.is_guest and bool(entity.roles)
    # Locking a voice room names everyone in it. That must work, and changes nothing for a guest.
    if isinstance(entity, Channel) and not entity.temporary:
        return any(overwrite.id in snapshot.guests for overwrite in entity.overwrites)
    return False
