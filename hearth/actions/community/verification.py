"""Tells members how a guild's verification level applies to them."""

from hearth.core.models.verification import LOW, VERY_HIGH, VerificationObject
from hearth.core.operations import operation
from hearth.world.scopes import InGuild
from hearth.world.verification import unmet_requirement


@operation("GET", "/guilds/{guild_id}/verification")
async def get_my_verification(here: InGuild) -> VerificationObject:
    """Return what the caller lacks for the verification level, and which checks are skipped."""
    level = here.guild.verification_level
    unmet = here.member and await unmet_requirement(here.world, here.snapshot, here.member)
    reply = VerificationObject(verification_level=level, unmet=unmet, skipped=[])
    if level >= LOW and not here.world.mail.on:
        reply.skipped.append("email")
    if level >= VERY_HIGH:
        reply.skipped.append("phone")
    return reply
