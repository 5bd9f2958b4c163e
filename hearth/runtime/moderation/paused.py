"""Pauses the invites, webhooks, templates and applications of sanctioned or demoted users.

The state is computed at each use, so lifting or undoing a sanction needs no cleanup.
"""

from hearth.core.community.archive.rules import public_channel
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, is_read_only, resolve_permissions
from hearth.core.users.models import Application
from hearth.core.voice.guests import GUEST_LINK_PERMISSIONS, accepts_knocks
from hearth.core.webhooks.models import Webhook
from hearth.runtime.runtime import Runtime

WEBHOOK_PAUSED_REASON = "webhook paused"


async def is_paused(
    runtime: Runtime, snapshot: Snapshot, creator_id: int | None, needs: int, channel_id: int = 0
) -> bool:
    """Return whether something that a user created with the permission `needs` is paused.

    After a demotion, kick or ban, it resumes once its creator has that permission again. Whoever
    leaves in good standing keeps what a member without roles could create.
    """
    if not creator_id:
        return False
    if await runtime.sanctions.is_suspended(creator_id) or await is_silenced(
        runtime, snapshot, creator_id
    ):
        return True
    member = snapshot.members.get(creator_id)
    channel = snapshot.channels.get(channel_id)
    if member is not None:
        if snapshot.is_stranded(creator_id):
            return True
        if resolve_permissions(snapshot, member, channel, runtime.wall_ms()) & needs:
            return False
        if snapshot.sponsor_id(creator_id) is not None:
            return True  # The demotion of a bot's sponsor isn't recorded for the bot.
    departure = await runtime.sanctions.departure(snapshot.required_guild.id, creator_id)
    if departure is None:
        return False
    if departure.expelled or member is not None:
        return departure.expelled or departure.demoted
    roleless = Member(guild_id=departure.guild_id, user_id=creator_id, joined_at_ms=0)
    return departure.demoted and not resolve_permissions(snapshot, roleless, channel, 0) & needs


async def is_silenced(runtime: Runtime, snapshot: Snapshot, user_id: int) -> bool:
    """Return whether a timeout or hold applies to a user, or would if they joined again."""
    now = runtime.wall_ms()
    if member := snapshot.members.get(user_id):
        return is_read_only(snapshot, member, now)
    departure = await runtime.sanctions.departure(snapshot.required_guild.id, user_id)
    return departure is not None and (departure.queued or (departure.timeout_until_ms or 0) > now)


async def is_invite_paused(runtime: Runtime, snapshot: Snapshot, invite: Invite) -> bool:
    """Return whether a sanction has paused an invite, or its public archive is offline."""
    channel = snapshot.channels.get(invite.channel_id)
    is_for_readers = channel and channel.archive_invite == invite.code
    if is_for_readers and not (
        runtime.settings.public_archive and public_channel(snapshot, channel)
    ):
        return True
    if invite.guest and not _admits_guests(runtime, snapshot, invite):
        return True
    needs = P.CREATE_INSTANT_INVITE
    return await is_paused(runtime, snapshot, invite.inviter_id, needs, invite.channel_id)


def _admits_guests(runtime: Runtime, snapshot: Snapshot, link: Invite) -> bool:
    """Return whether a guest link's creator could still create it."""
    channel = snapshot.channels.get(link.channel_id)
    creator = snapshot.members.get(link.inviter_id or 0)
    if not runtime.settings.guest_links or creator is None or channel is None:
        return False
    permissions = resolve_permissions(snapshot, creator, channel, runtime.wall_ms())
    return accepts_knocks(snapshot, channel) and not GUEST_LINK_PERMISSIONS & ~permissions


def has_lost_webhook(
    snapshot: Snapshot, webhook: Webhook, reader_id: int | None, wall_ms: int
) -> bool:
    """Return whether a reader, or else the creator, can no longer manage a webhook."""
    if reader_id == 0 or (reader_id is None and webhook.outlives_creator):
        return False  # The operator needs no permission.
    member = snapshot.members.get(reader_id or webhook.user_id or 0)
    if member is None:
        return True
    channel = snapshot.channels.get(webhook.channel_id)
    return not resolve_permissions(snapshot, member, channel, wall_ms) & P.MANAGE_WEBHOOKS


async def is_webhook_paused(
    runtime: Runtime, snapshot: Snapshot, webhook: Webhook, reader_id: int | None = None
) -> bool:
    """Return whether a webhook cannot post with a reader's token, or else for its creator."""
    if has_lost_webhook(snapshot, webhook, reader_id, runtime.wall_ms()):
        return True
    if webhook.application_id and await runtime.sanctions.is_suspended(webhook.application_id):
        return True
    # A former owner may run the site behind a feed that has passed on.
    former_id = webhook.former_user_id if webhook.is_feed else None
    if former_id and await runtime.sanctions.is_suspended(former_id):
        return True
    user_id = webhook.user_id if reader_id is None else reader_id
    return await is_paused(runtime, snapshot, user_id, P.MANAGE_WEBHOOKS, webhook.channel_id)


async def is_application_paused(runtime: Runtime, snapshot: Snapshot, app: Application) -> bool:
    """Return whether an application gets no interactions here. Bots that are members get a hold."""
    if await runtime.sanctions.is_suspended(app.bot_id):
        return True
    if app.bot_id in snapshot.members or snapshot.has_independent_sponsor(app.bot_id, app.owner_id):
        return False
    return await is_paused(runtime, snapshot, app.owner_id, P.MANAGE_GUILD)
