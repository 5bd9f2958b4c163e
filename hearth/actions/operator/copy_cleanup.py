"""Deals once with the copies and invite codes that versions up to 0.2 showed to too many people."""

from hearth.actions.guilds.invites import is_invite_expired
from hearth.actions.guilds.raid_detection import post_alert
from hearth.actions.messages.copy_sync import PAGE_SIZE, sync_local_copies, trim_reports
from hearth.core.errors import UNAUTHORIZED, UNKNOWN_GUILD, ApiError
from hearth.core.i18n.negotiation import get_translations
from hearth.core.ids import MAX_ID
from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

CURSOR = "copy-cleanup"
"""Holds the last guild that was told of its invites, and `MAX_ID` once everything is done."""


# On a crash: a job repeats the step.
async def clean_old_copies(runtime: Runtime) -> None:
    """Tell owners of invites that give roles, and trim the stored reports and forwards."""
    metadata = runtime.metadata
    done = await metadata.cursor(CURSOR)
    if done == MAX_ID:
        return
    for guild_id in await metadata.guilds_with_role_invites(after=done):
        try:
            await dispatch(runtime, announce_role_invites, SYSTEM, {"guild_id": guild_id})
        except ApiError as error:
            if error.error is not UNKNOWN_GUILD:
                raise
        await metadata.consume(CURSOR, guild_id, (), ())
    report_id = 0
    while reports := await metadata.list_reports_after(report_id, PAGE_SIZE):
        await trim_reports(runtime, reports)
        report_id = reports[-1].id
    key = 0, 0
    while rows := await metadata.list_copies_after(*key, PAGE_SIZE):
        await sync_local_copies(runtime, rows)
        await runtime.load.yield_if_due()
        key = rows[-1].channel_id, rows[-1].id
    await metadata.consume(CURSOR, MAX_ID, (), ())


@operation()
async def announce_role_invites(scope: GuildScope) -> None:
    """Ask the owner to replace the invites that give roles, because their codes may be known."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    guild = scope.guild
    exposed = [
        invite
        for invite in await scope.runtime.metadata.guild_invites(guild.id)
        if invite.open_role_ids and not is_invite_expired(scope.runtime, invite)
    ]
    if exposed:
        alert_channel_id = guild.safety_alerts_channel_id or guild.public_updates_channel_id
        text = get_translations(guild.preferred_locale).role_invites_alert
        await post_alert(scope, text, channel_id=alert_channel_id or exposed[0].channel_id)
