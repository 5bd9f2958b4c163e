"""Decides whether a member meets a guild's verification level."""

from hearth.core.ids import created_ms
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import BYPASSES_VERIFICATION, Member
from hearth.core.models.verification import (
    HIGH,
    MEDIUM,
    MIN_ACCOUNT_AGE_MS,
    MIN_MEMBERSHIP_MS,
    Requirement,
)
from hearth.core.models.welcome import ONBOARDING
from hearth.core.permissions import P, resolve
from hearth.world.world import World


async def unmet_requirement(world: World, snapshot: Snapshot, member: Member) -> Requirement | None:
    """Return what a member lacks for the guild's level, or None.

    Checks that nobody could pass are skipped: a phone number, and email on a server without it.
    """
    level = snapshot.the_guild.verification_level
    if not level or await _is_exempt(world, snapshot, member):
        return None
    if world.mail.on and not await world.standing.has_verified_email(member.user_id):
        return Requirement("email")
    now = world.wall_ms()
    if level >= HIGH and (wait_ms := member.joined_at_ms + MIN_MEMBERSHIP_MS - now) > 0:
        return Requirement("membership", wait_ms / 1000)
    if level >= MEDIUM and (wait_ms := created_ms(member.user_id) + MIN_ACCOUNT_AGE_MS - now) > 0:
        return Requirement("account_age", wait_ms / 1000)
    return None


async def _is_exempt(world: World, snapshot: Snapshot, member: Member) -> bool:
    if member.flags & BYPASSES_VERIFICATION or world.user(member.user_id).bot:
        return True
    guild, roles = snapshot.the_guild, {*member.roles}
    if roles and ONBOARDING in guild.features:
        roles -= await world.standing.onboarding_roles(guild.id)  # Anybody can pick these.
    return bool(roles or resolve(snapshot, member, None, world.wall_ms()) & P.ADMINISTRATOR)
