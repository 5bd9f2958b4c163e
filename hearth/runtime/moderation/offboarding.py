"""Adds side effects to every commit that ends a membership, or bans or demotes a user.

This is a commit rule, so it covers leaves, kicks, bans, prunes and undos alike.
"""

from collections.abc import Sequence, Set

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.demotions import (
    find_demoted,
    preview_roles,
    weakens_roles,
    without_exposed_roles,
)
from hearth.core.guilds.events import ChannelUpdate, GuildMemberUpdate, GuildUpdate
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.member_overwrites import without_access
from hearth.core.guilds.members import Departure, Hold, Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.oauth.events import GuildIntegrationsUpdate
from hearth.core.oauth.integrations import BOT_SCOPE, COMMANDS_SCOPE, Integration
from hearth.core.users.models import Application
from hearth.core.webhooks.events import WebhooksUpdate
from hearth.core.webhooks.models import Webhook
from hearth.runtime.moderation.retention import cancel_waiting_rules
from hearth.runtime.runtime import Runtime


class OffboardingChanges(Struct):
    """The additions to a commit. They come last, so they replace its versions of an object."""

    save: list[Entity] = []
    store_only: list[Entity] = []
    events: list[Event] = []

    def set_paused(self, bots: Sequence[Member], *, paused: bool) -> None:
        """Pause or resume bots."""
        for bot in bots:
            if bool(bot.holds & Hold.OWNER_EXPELLED) != paused:
                after = replace(bot, holds=bot.holds ^ Hold.OWNER_EXPELLED)
                self.save.append(after)
                self.events += [GuildMemberUpdate(after), GuildIntegrationsUpdate()]


async def offboard(
    runtime: Runtime,
    before: Snapshot,
    entries: Sequence[AuditEntry],
    save: Sequence[Entity],
    delete: Sequence[Entity],
) -> OffboardingChanges:
    """Revoke departing users' personal access, record sanctions and demotions, and limit bots."""
    result = OffboardingChanges()
    leaving = {entity.user_id: entity for entity in delete if isinstance(entity, Member)}
    banned = {entity.user_id for entity in save if isinstance(entity, Ban)}
    removed = banned | leaving.keys()
    demoted, invites = await _plan_demotions(runtime, before, save, delete)
    result.store_only += invites
    if not removed and not demoted:
        return result
    guild_id = before.required_guild.id
    kicked = {e.target_id or 0 for e in entries if e.action_type == AuditAction.MEMBER_KICK}
    expelled = banned | kicked
    if canceled := await cancel_waiting_rules(runtime, guild_id, expelled | demoted):
        result.store_only += canceled
        result.events.append(GuildUpdate())

    channels = dict(before.channels)
    channels |= {entity.id: entity for entity in save if isinstance(entity, Channel)}
    for channel in without_access(channels.values(), removed):
        if not any(isinstance(entity, Channel) and entity.id == channel.id for entity in delete):
            result.save.append(channel)
            result.events.append(ChannelUpdate(channel))

    affected = removed | demoted
    earlier = {
        row.user_id: row for row in await runtime.metadata.list_departures(guild_id, affected)
    }
    for user_id in affected:
        row = earlier.get(user_id) or Departure(guild_id=guild_id, user_id=user_id)
        if member := leaving.get(user_id):
            row = replace(
                row,
                # A kick or ban resolves the pending queue item.
                queued=bool(member.holds & Hold.QUEUE) and user_id not in expelled,
                mute=member.mute,
                deaf=member.deaf,
                timeout_until_ms=member.communication_disabled_until_ms,
            )
        row = replace(row, expelled=row.expelled or user_id in expelled)
        result.store_only.append(replace(row, demoted=row.demoted or user_id in demoted))

    # An earlier URL would otherwise resume once its creator has deleted their account.
    webhooks = before.webhooks | {row.id: row for row in save if isinstance(row, Webhook)}
    deleted_ids = {row.id for row in delete if isinstance(row, Webhook)}
    result.save += [
        replace(webhook, outlives_creator=False)
        for webhook in webhooks.values()
        if webhook.outlives_creator and webhook.user_id in demoted and webhook.id not in deleted_ids
    ]
    # A former owner may run the site behind a feed that has passed on. As theirs, it is paused.
    for feed in webhooks.values():
        if feed.is_feed and feed.former_user_id in expelled and feed.id not in deleted_ids:
            result.save.append(replace(feed, user_id=feed.former_user_id, former_user_id=None))
            result.events.append(WebhooksUpdate(feed.channel_id))

    saved_bots = {row.bot_id: row for row in save if isinstance(row, Integration)}
    sponsors = {
        added.bot_id: replace(added, is_cap_deferred=False)
        for added in (before.integrations | saved_bots).values()
        if added.is_cap_deferred and added.user_id in affected
    }
    for application, bot in await _owned_bots(runtime, before, save, expelled | demoted):
        if bot.user_id in removed:
            continue
        if application.owner_id in expelled:
            result.set_paused([bot], paused=True)
        else:
            # The owner has the token, so they would keep their access whoever added the bot.
            sponsors[bot.user_id] = Integration(
                guild_id=guild_id,
                application_id=application.id,
                bot_id=bot.user_id,
                user_id=application.owner_id,
                scopes=(COMMANDS_SCOPE, BOT_SCOPE),
            )
    for bot_id, added in sponsors.items():
        if bot_id not in removed and added != before.integrations.get(bot_id):
            result.save.append(added)
            result.events.append(GuildIntegrationsUpdate())
    return result


async def _plan_demotions(
    runtime: Runtime, before: Snapshot, save: Sequence[Entity], delete: Sequence[Entity]
) -> tuple[set[int], list[Invite]]:
    """Return the users whom a commit demotes, and the invites that lose roles because of it.

    Of a role's members, only those who have created something are returned.
    """
    is_relevant = any(isinstance(entity, Member | Role | Guild) for entity in (*save, *delete))
    if not is_relevant or before.guild is None:
        return set(), []
    changed: dict[int, Member | None] = {m.user_id: m for m in save if isinstance(m, Member)}
    changed |= {m.user_id: None for m in delete if isinstance(m, Member)}
    after = preview_roles(before, save, delete)
    is_weakening = weakens_roles(before, after)
    user_ids = set(changed)
    if is_weakening:
        user_ids |= await runtime.metadata.list_creator_ids(before.guild.id)
    demoted = find_demoted(before, after, changed, user_ids)
    if not demoted and not is_weakening:
        return demoted, []
    invites = await runtime.metadata.guild_invites(before.guild.id)
    kept = [invite for invite in invites if invite not in delete]
    return demoted, without_exposed_roles(before, after, changed, kept)


async def pardon(
    runtime: Runtime, before: Snapshot, save: Sequence[Entity], user_ids: Set[int]
) -> OffboardingChanges:
    """Resume what these users set up, because their kick or ban is undone."""
    result = OffboardingChanges()
    if user_ids:
        rows = await runtime.metadata.list_departures(before.required_guild.id, user_ids)
        result.store_only += [replace(row, expelled=False) for row in rows if row.expelled]
        bots = await _owned_bots(runtime, before, save, user_ids)
        result.set_paused([bot for _, bot in bots], paused=False)
    return result


async def _owned_bots(
    runtime: Runtime, before: Snapshot, save: Sequence[Entity], owner_ids: Set[int]
) -> list[tuple[Application, Member]]:
    """Return the bot members that these users own, as of the commit, with their applications."""
    if not owner_ids:
        return []
    guild = before.required_guild
    saved = {entity.user_id: entity for entity in save if isinstance(entity, Member)}
    return [
        (app, saved.get(app.bot_id, bot))
        for app in await runtime.metadata.list_guild_applications(guild.id)
        if app.owner_id in owner_ids
        and app.bot_id != guild.owner_id
        and (bot := before.members.get(app.bot_id))
    ]
