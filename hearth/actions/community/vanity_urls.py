"""Vanity URLs: permanent invites with a custom code."""

import re

from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.community.models import VanityUrl
from hearth.core.errors import invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildUpdate
from hearth.core.guilds.invites import VanityObject, VanityPatch
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.ports.errors import ConflictError
from hearth.core.rate_limits import Rate
from hearth.runtime.scopes import AuditDraft, GuildScope

VANITY_CODE_PATTERN = re.compile("[a-z0-9][a-z0-9-]{0,30}[a-z0-9]")
VANITY_URL_FEATURE = "VANITY_URL"

_CODE_TAKEN = (
    ("code",),
    "VANITY_CODE_TAKEN",
    "Another community has this URL. Choose another one.",
)


@operation("GET", "/guilds/{guild_id}/vanity-url", needs=P.MANAGE_GUILD)
async def get_guild_vanity_url(scope: GuildScope) -> VanityObject:
    """Return the vanity URL's code and use count."""
    code = scope.guild.vanity_code
    vanity = None if code is None else await scope.runtime.metadata.vanity_url(code)
    return VanityObject(code=code, uses=0 if vanity is None else vanity.uses)


@operation(
    "PATCH",
    "/guilds/{guild_id}/vanity-url",
    needs=P.MANAGE_GUILD,
    lock="call",
    rate=Rate(10, per=60),
    extension=True,
)
async def update_guild_vanity_url(scope: GuildScope, body: VanityPatch) -> VanityObject:
    """Set the vanity URL's code, or remove it with null. The old code becomes available."""
    before, metadata = scope.guild, scope.runtime.metadata
    code = (body.code or "").strip().lower() or None
    if code == before.vanity_code:
        return await get_guild_vanity_url(scope)
    if code is not None and not VANITY_CODE_PATTERN.fullmatch(code):
        text = "Use 2 to 32 letters from a to z, numbers, and hyphens between them."
        raise invalid_form((("code",), "STRING_TYPE_REGEX", text))
    if code is not None and await metadata.invite(code) is not None:
        raise invalid_form(_CODE_TAKEN)
    features = {*before.features} - {VANITY_URL_FEATURE} | (
        {VANITY_URL_FEATURE} if code else set[str]()
    )
    vanity: list[Entity] = [VanityUrl(guild_id=before.id, code=code or "")]
    if code is not None and await metadata.vanity_url(code) is not None:
        raise invalid_form(_CODE_TAKEN)
    change = FieldChange("vanity_url_code", before.vanity_code, code)
    try:
        await scope.commit(
            save=[replace(before, vanity_code=code, features=tuple(sorted(features)))],
            store_only=vanity if code else [],
            delete=[] if code else vanity,
            audit=[AuditDraft(AuditAction.GUILD_UPDATE, before.id, [change])],
            events=[GuildUpdate()],
        )
    except ConflictError:  # Another guild claimed the code concurrently.
        raise invalid_form(_CODE_TAKEN) from None
    return VanityObject(code=code, uses=0)
