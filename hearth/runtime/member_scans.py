"""Finds members of a guild without stalling the event loop, however many it has."""

from hearth.core.guilds.member_table import scan_traits
from hearth.core.guilds.models import Snapshot
from hearth.util.batches import paced


async def find_role_holders(snapshot: Snapshot, role_id: int) -> list[int]:
    """Return the IDs of the members who have a role."""
    members = paced(scan_traits(snapshot.members))
    return [user_id async for user_id, traits in members if role_id in traits.roles]


async def find_held_members(snapshot: Snapshot, hold: int) -> list[int]:
    """Return the IDs of the members who are on this `Hold`."""
    members = paced(scan_traits(snapshot.members))
    return [user_id async for user_id, traits in members if traits.holds & hold]
