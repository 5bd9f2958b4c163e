"""Decides whether a member or bot may only read in a guild."""

from hearth.core.errors import (
    MISSING_PERMISSIONS,
    VERIFICATION_TOO_HIGH,
    ApiError,
)
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import is_read_only, read_only_reason
from hearth.runtime.moderation.paused import is_silenced
from hearth.runtime.moderation.verification import unmet_requirement
from hearth.runtime.runtime import Runtime


async def sanction_error(runtime: Runtime, snapshot: Snapshot, member: Member) -> ApiError | None:
    """Return the error for a member who may only read in a guild, or None."""
    if is_read_only(snapshot, member, runtime.wall_ms()):
        return ApiError(MISSING_PERMISSIONS, {"reason": read_only_reason(member)})
    if runtime.user(member.user_id).bot:
        is_paused = await _shares_sanction(runtime, snapshot, member)
        return ApiError(MISSING_PERMISSIONS, {"reason": "bot paused"}) if is_paused else None
    if snapshot.required_guild.verification_level and await unmet_requirement(
        runtime, snapshot, member
    ):
        return ApiError(VERIFICATION_TOO_HIGH)
    return None


async def _shares_sanction(runtime: Runtime, snapshot: Snapshot, bot: Member) -> bool:
    """Return whether a bot is capped by a sanctioned user, or belongs only to them."""
    if snapshot.is_stranded(bot.user_id):
        return True
    integration = snapshot.integrations.get(bot.user_id)
    if integration is not None and not await is_silenced(runtime, snapshot, integration.user_id):
        return False
    if snapshot.sponsor_id(bot.user_id) is not None:
        return True
    application = await runtime.applications.find(bot.user_id)
    return application is not None and await is_silenced(runtime, snapshot, application.owner_id)
