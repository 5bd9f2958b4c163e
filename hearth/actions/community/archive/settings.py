"""A manager publishes a channel, and each author chooses which of their messages it shows."""

from msgspec.structs import replace

from hearth.actions.community.widget import new_permanent_invite
from hearth.actions.guilds.channels import update_audits
from hearth.core.community.archive.models import (
    ArchiveConsent,
    ArchiveConsentForm,
    ArchiveConsentObject,
    ChannelArchiveForm,
)
from hearth.core.community.archive.rules import PUBLISH_PERMISSIONS, can_publish
from hearth.core.errors import UNKNOWN_GUILD, ApiError, invalid_form
from hearth.core.guilds.events import ChannelUpdate, InviteCreate, InviteDelete
from hearth.core.operations import operation
from hearth.core.users.events import ArchiveConsentUpdate
from hearth.runtime.scopes import ChannelScope, HumanScope


@operation(
    "PUT", "/channels/{channel_id}/archive", needs=PUBLISH_PERMISSIONS, lock="call", extension=True
)
async def set_channel_archive(scope: ChannelScope, body: ChannelArchiveForm) -> None:
    """Publish a forum or announcement channel on the web, or stop publishing it.

    The invite for readers belongs to the caller, and is revoked when it is turned off.
    """
    scope.reject_thread()
    runtime, before = scope.runtime, scope.channel
    if body.published and not runtime.settings.public_archive:
        text = "Public archives are turned off on this server. Ask its operator."
        raise invalid_form((("published",), "ARCHIVE_DISABLED", text))
    if body.published and not can_publish(scope.snapshot, before):
        text = (
            "Only forums and announcement channels can be published. "
            "They must be readable by @everyone, and not age-restricted."
        )
        raise invalid_form((("published",), "ARCHIVE_CHANNEL_INVALID", text))
    old = await runtime.metadata.invite(before.archive_invite) if before.archive_invite else None
    new = (old or new_permanent_invite(scope, before)) if body.published and body.invite else None
    after = replace(
        before,
        published=body.published,
        publish_apps=body.published and body.apps,
        archive_invite=new and new.code,
    )
    if after != before:
        created, revoked = ([invite] if invite and old != new else [] for invite in (new, old))
        await scope.commit(
            save=[after],
            store_only=created,
            delete=revoked,
            audit=update_audits(before, after),
            events=[ChannelUpdate(after), *map(InviteCreate, created), *map(InviteDelete, revoked)],
        )


@operation("GET", "/users/@me/archive-consents", runs_on="any_worker", extension=True)
async def list_archive_consents(scope: HumanScope) -> list[ArchiveConsentObject]:
    """Return the caller's choice for each public archive, including guilds that they have left."""
    return await scope.runtime.metadata.archive_consents(scope.caller.user_id)


@operation("PUT", "/users/@me/archive-consents/{guild_id}", lock="call", extension=True)
async def set_archive_consent(scope: HumanScope, guild_id: int, body: ArchiveConsentForm) -> None:
    """Choose which of the caller's messages a current or former guild may show on the web."""
    metadata, user_id = scope.runtime.metadata, scope.caller.user_id
    is_member = guild_id in await metadata.user_guild_ids(user_id)
    if not is_member and not await metadata.list_departures(guild_id, [user_id]):
        raise ApiError(UNKNOWN_GUILD)
    row = ArchiveConsent(guild_id=guild_id, user_id=user_id, choice=body.choice)
    await scope.runtime.commit(
        scope.aggregate, events=[ArchiveConsentUpdate(user_id)], store_only=[row]
    )
