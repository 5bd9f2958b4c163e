"""A guild's vanity address: an invite that never expires, with a code of the guild's choice."""

import re

from msgspec.structs import replace

from hearth.core.commits import Noun
from hearth.core.errors import invalid_form
from hearth.core.events.guilds import GuildUpdate
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.invites import VanityObject, VanityPatch
from hearth.core.models.welcome import VanityAddress
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.ports.failures import Conflict
from hearth.world.scopes import Audit, InGuild

CODE = re.compile("[a-z0-9][a-z0-9-]{0,30}[a-z0-9]")
FEATURE = "VANITY_URL"

_TAKEN = ("code",), "VANITY_CODE_TAKEN", "Another community has this address. Choose another one."


@operation("GET", "/guilds/{guild_id}/vanity-url", needs=P.MANAGE_GUILD)
async def get_guild_vanity_url(here: InGuild) -> VanityObject:
    """Return the code of the vanity address, and how many people joined by it."""
    code = here.guild.vanity_code
    address = None if code is None else await here.world.directory.vanity_address(code)
    return VanityObject(code=code, uses=0 if address is None else address.uses)


@operation(
    "PATCH",
    "/guilds/{guild_id}/vanity-url",
    needs=P.MANAGE_GUILD,
    commits=True,
    rate=Rate(10, per=60),
)
async def update_guild_vanity_url(here: InGuild, body: VanityPatch) -> VanityObject:
    """Set the code of the vanity address, or remove it with null. The old code is free again."""
    before, directory = here.guild, here.world.directory
    code = (body.code or "").strip().lower() or None
    if code == before.vanity_code:
        return await get_guild_vanity_url(here)
    if code is not None and not CODE.fullmatch(code):
        text = "Use 2 to 32 letters from a to z, numbers, and hyphens between them."
        raise invalid_form((("code",), "STRING_TYPE_REGEX", text))
    if code is not None and await directory.invite(code) is not None:
        raise invalid_form(_TAKEN)
    features = {*before.features} - {FEATURE} | ({FEATURE} if code else set[str]())
    address: list[Noun] = [VanityAddress(guild_id=before.id, code=code or "")]
    if code is not None and await directory.vanity_address(code) is not None:
        raise invalid_form(_TAKEN)
    change = Change("vanity_url_code", before.vanity_code, code)
    try:
        await here.commit(
            save=[replace(before, vanity_code=code, features=tuple(sorted(features)))],
            beside=address if code else [],
            delete=[] if code else address,
            audit=[Audit(AuditAction.GUILD_UPDATE, before.id, [change])],
            tell=[GuildUpdate()],
        )
    except Conflict:  # Another guild took the code in the same moment.
        raise invalid_form(_TAKEN) from None
    return VanityObject(code=code, uses=0)
