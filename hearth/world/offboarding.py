"""Adds the consequences to each commit that ends a membership or bans a user.

`InGuild.commit` calls this, so leaving, kicks, bans, prunes and undos all have them.
"""

from collections.abc import Sequence, Set

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.commits import Noun
from hearth.core.events.base import Event
from hearth.core.events.guilds import ChannelUpdate, GuildMemberUpdate
from hearth.core.events.integrations import GuildIntegrationsUpdate
from hearth.core.models.audit import AuditAction, AuditEntry
from hearth.core.models.bans import Ban
from hearth.core.models.channels import Channel
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import Departure, Hold, Member
from hearth.core.personal_access import without_access
from hearth.world.world import World


class Consequences(Struct):
    """The additions to a commit. They come last, so they replace its versions of an object."""

    save: list[Noun] = []
    beside: list[Noun] = []
    tell: list[Event] = []

    def set_paused(self, bots: Sequence[Member], *, paused: bool) -> None:
        """Pause or resume bots."""
        for bot in bots:
            if bool(bot.holds & Hold.OWNER_EXPELLED) != paused:
                after = replace(bot, holds=bot.holds ^ Hold.OWNER_EXPELLED)
                self.save.append(after)
                self.tell += [GuildMemberUpdate(after), GuildIntegrationsUpdate()]


async def offboard(
    world: World,
    before: Snapshot,
    entries: Sequence[AuditEntry],
    save: Sequence[Noun],
    delete: Sequence[Noun],
) -> Consequences:
    """End the personal access of those who go, remember their sanctions, and pause their bots."""
    result = Consequences()
    leaving = {noun.user_id: noun for noun in delete if isinstance(noun, Member)}
    banned = {noun.user_id for noun in save if isinstance(noun, Ban)}
    gone = banned | leaving.keys()
    if not gone:
        return result
    guild_id = before.the_guild.id
    kicked = {e.target_id or 0 for e in entries if e.action_type == AuditAction.MEMBER_KICK}
    expelled = banned | kicked

    channels = before.channels | {noun.id: noun for noun in save if isinstance(noun, Channel)}
    for channel in without_access(channels.values(), gone):
        if not any(isinstance(noun, Channel) and noun.id == channel.id for noun in delete):
            result.save.append(channel)
            result.tell.append(ChannelUpdate(channel))

    earlier = {row.user_id: row for row in await world.directory.departures(guild_id, gone)}
    for user_id in gone:
        row = earlier.get(user_id) or Departure(guild_id=guild_id, user_id=user_id)
        if member := leaving.get(user_id):
            row = replace(
                row,
                # A kick or ban is the decision that the queue waits for.
                queued=bool(member.holds & Hold.QUEUE) and user_id not in expelled,
                mute=member.mute,
                deaf=member.deaf,
                timeout_until_ms=member.communication_disabled_until_ms,
            )
        result.beside.append(replace(row, expelled=row.expelled or user_id in expelled))

    bots = [
        bot
        for owner_id, bot in await _bots_of(world, before, save, expelled)
        if bot.user_id not in gone
        and (owner_id in banned or not before.is_vouched_for(bot.user_id, owner_id))
    ]
    result.set_paused(bots, paused=True)
    return result


async def pardon(
    world: World, before: Snapshot, save: Sequence[Noun], user_ids: Set[int]
) -> Consequences:
    """Resume what these users set up, because their kick or ban is undone."""
    result = Consequences()
    if user_ids:
        rows = await world.directory.departures(before.the_guild.id, user_ids)
        result.beside += [replace(row, expelled=False) for row in rows if row.expelled]
        bots = await _bots_of(world, before, save, user_ids)
        result.set_paused([bot for _, bot in bots], paused=False)
    return result


async def _bots_of(
    world: World, before: Snapshot, save: Sequence[Noun], owner_ids: Set[int]
) -> list[tuple[int, Member]]:
    """Return the members that these people own, as the commit leaves them, each with its owner."""
    if not owner_ids:
        return []
    guild = before.the_guild
    saved = {noun.user_id: noun for noun in save if isinstance(noun, Member)}
    return [
        (app.owner_id, saved.get(app.bot_id, bot))
        for app in await world.directory.integrated_applications(guild.id)
        if app.owner_id in owner_ids
        and app.bot_id != guild.owner_id
        and (bot := before.members.get(app.bot_id))
    ]
