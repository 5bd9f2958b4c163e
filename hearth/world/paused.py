"""Pauses the invites, webhooks, templates and applications of sanctioned people.

The state is computed at each use, so lifting or undoing a sanction needs no cleanup.
"""

from hearth.core.models.guilds import Snapshot
from hearth.core.models.invites import Invite
from hearth.core.models.members import Hold
from hearth.core.models.users import Application
from hearth.core.models.webhooks import Webhook
from hearth.core.permissions import P, is_read_only, resolve
from hearth.world.world import World


async def is_paused(
    world: World, snapshot: Snapshot, creator_id: int | None, needs: int, channel_id: int = 0
) -> bool:
    """Return whether something that a user created with the permission `needs` is paused.

    After a kick or ban, it resumes once its creator is back and has that permission again.
    Leaving in good standing pauses nothing.
    """
    if not creator_id:
        return False
    if await world.standing.is_suspended(creator_id) or await is_silenced(
        world, snapshot, creator_id
    ):
        return True
    if member := snapshot.members.get(creator_id):
        if member.holds & Hold.OWNER_EXPELLED:
            return True
        if resolve(snapshot, member, snapshot.channels.get(channel_id), world.wall_ms()) & needs:
            return False
    departure = await world.standing.departure(snapshot.the_guild.id, creator_id)
    return departure is not None and departure.expelled


async def is_silenced(world: World, snapshot: Snapshot, user_id: int) -> bool:
    """Return whether a timeout or hold applies to a user, or would if they joined again."""
    now = world.wall_ms()
    if member := snapshot.members.get(user_id):
        return is_read_only(snapshot, member, now)
    departure = await world.standing.departure(snapshot.the_guild.id, user_id)
    return departure is not None and (departure.queued or (departure.timeout_until_ms or 0) > now)


async def is_invite_paused(world: World, snapshot: Snapshot, invite: Invite) -> bool:
    """Return whether an invite lets nobody in because of a sanction."""
    needs = P.CREATE_INSTANT_INVITE
    return await is_paused(world, snapshot, invite.inviter_id, needs, invite.channel_id)


async def is_webhook_paused(world: World, snapshot: Snapshot, webhook: Webhook) -> bool:
    """Return whether a webhook cannot post because of a sanction."""
    if webhook.application_id and await world.standing.is_suspended(webhook.application_id):
        return True
    return await is_paused(world, snapshot, webhook.user_id, P.MANAGE_WEBHOOKS, webhook.channel_id)


async def is_application_paused(world: World, snapshot: Snapshot, app: Application) -> bool:
    """Return whether an application gets no interactions here. Bots that are members get a hold."""
    if await world.standing.is_suspended(app.bot_id):
        return True
    if app.bot_id in snapshot.members or snapshot.is_vouched_for(app.bot_id, app.owner_id):
        return False
    return await is_paused(world, snapshot, app.owner_id, P.MANAGE_GUILD)
