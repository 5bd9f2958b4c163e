"""Decides whether a member meets a guild's verification level."""

from hearth.core.community.models import ONBOARDING_FEATURE
from hearth.core.community.verification_levels import (
    HIGH,
    MEDIUM,
    MIN_ACCOUNT_AGE_MS,
    MIN_MEMBERSHIP_MS,
    VerificationRequirement,
)
from hearth.core.cooldowns import cooldown_left_ms
from hearth.core.guilds.members import BYPASSES_VERIFICATION, Member
from hearth.core.guilds.models import Snapshot
from hearth.core.ids import created_ms
from hearth.core.permissions import P, resolve_permissions
from hearth.runtime.runtime import Runtime


async def unmet_requirement(
    runtime: Runtime, snapshot: Snapshot, member: Member
) -> VerificationRequirement | None:
    """Return what a member lacks for the guild's level, or None.

    Checks that nobody could pass are skipped: a phone number, and email on a server without it.
    """
    level = snapshot.required_guild.verification_level
    if not level or await _is_exempt(runtime, snapshot, member):
        return None
    if runtime.email.is_enabled and not await runtime.sanctions.has_verified_email(member.user_id):
        return VerificationRequirement("email")
    now = runtime.wall_ms()
    if level >= HIGH and (wait_ms := cooldown_left_ms(member.joined_at_ms, MIN_MEMBERSHIP_MS, now)):
        return VerificationRequirement("membership", wait_ms / 1000)
    signed_up_ms = created_ms(member.user_id)
    if signed_up_ms > now:  # IDs are ahead of the clock. The account is older than its membership.
        signed_up_ms = min(signed_up_ms, member.joined_at_ms)
    if level >= MEDIUM and (wait_ms := cooldown_left_ms(signed_up_ms, MIN_ACCOUNT_AGE_MS, now)):
        return VerificationRequirement("account_age", wait_ms / 1000)
    return None


async def _is_exempt(runtime: Runtime, snapshot: Snapshot, member: Member) -> bool:
    if member.flags & BYPASSES_VERIFICATION or member.is_guest or runtime.user(member.user_id).bot:
        return True
    guild, roles = snapshot.required_guild, {*snapshot.without_deleted_roles(member).roles}
    if roles and ONBOARDING_FEATURE in guild.features:
        # These roles are self-assignable.
        roles -= await runtime.sanctions.onboarding_roles(guild.id)
    if guild.auto_role is not None:
        roles.difference_update(guild.auto_role.used_role_ids)
    for menu in snapshot.role_menus.values():
        roles.difference_update(menu.role_ids)
    return bool(
        roles or resolve_permissions(snapshot, member, None, runtime.wall_ms()) & P.ADMINISTRATOR
    )
