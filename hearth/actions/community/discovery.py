"""Discovery: people with an account find listed guilds and live stages, and join without invite."""

from collections import Counter

from msgspec import Struct

from hearth.actions.guilds.joining import Way, join
from hearth.core.errors import UNAUTHORIZED, UNKNOWN_GUILD, USERS_ONLY, Refused
from hearth.core.limits import Rate
from hearth.core.models.channels import Channel
from hearth.core.models.discovery import (
    LISTED,
    DiscoveryQuery,
    ListedGuildObject,
    ListedGuildsObject,
    LiveStageObject,
)
from hearth.core.models.guilds import Guild, GuildPreviewObject, Snapshot, guild_preview_object
from hearth.core.models.invites import InviteChannelObject
from hearth.core.models.voice import stage_object
from hearth.core.operations import operation
from hearth.core.outsiders import open_to_all
from hearth.core.permissions import P, resolve
from hearth.core.text.words import search_terms, words
from hearth.world.scopes import AsPerson, InGuild
from hearth.world.world import World

PUBLIC = 1
"""The privacy level of a stage that people outside of its guild can find."""

MOST_STAGES = 48
"""Maximum stages in the list."""


class JoinedObject(Struct, gc=False, kw_only=True):
    """The result of joining. Without `is_member`, the guild wants a join request first."""

    guild_id: str
    is_member: bool


class AsVisitor(InGuild):
    """For members of the guild `guild_id`, and for all accounts if the guild is listed.

    Visitors have no permissions. Others get the same answer as for an unknown guild.
    """

    def admit(self) -> None:
        snapshot = self.home.snapshot
        if self.who.kind not in ("user", "bot"):
            raise Refused(UNAUTHORIZED)
        if snapshot is None or snapshot.guild is None:
            raise Refused(UNKNOWN_GUILD)
        self.snapshot, self._permissions = snapshot, -1
        self.member = snapshot.members.get(self.who.user_id)
        if self.member is None and not _is_listed(self.world, snapshot.guild):
            raise Refused(UNKNOWN_GUILD)

    def permissions_in(self, channel: Channel | None) -> int:
        return 0 if self.member is None else super().permissions_in(channel)


@operation("GET", "/guilds/{guild_id}/preview")
async def get_guild_preview(here: AsVisitor) -> GuildPreviewObject:
    """Return the preview of a listed guild, or of one of the caller's, with emojis and counts."""
    return guild_preview_object(here.snapshot)


@operation("PUT", "/guilds/{guild_id}/members/@me", commits=True, rate=Rate(10, per=60))
async def join_listed_guild(here: AsVisitor) -> JoinedObject:
    """Join a listed guild. Bans, rules, questions and raid protection apply as with an invite."""
    if here.who.kind != "user":
        raise Refused(USERS_ONLY)
    member = here.member or await join(here, here.who.user_id, Way())
    return JoinedObject(guild_id=str(here.guild.id), is_member=member is not None)


@operation("GET", "/discoverable-guilds", rate=Rate(20, per=10))
async def list_discoverable_guilds(here: AsPerson, query: DiscoveryQuery) -> ListedGuildsObject:
    """Return listed guilds, the largest first.

    Each word of `query` must be part of the name or the description. Matches by name come first.
    """
    world, wanted = here.world, search_terms(query.query)
    found: list[tuple[bool, int, ListedGuildObject]] = []
    for guild in await _listed(world):
        if _fits(wanted, f"{guild.name} {guild.description or ''}"):
            shown = await _shown(world, guild)
            found.append((not _fits(wanted, guild.name), -shown.approximate_member_count, shown))
    found.sort(key=lambda each: each[:2])
    page = [each[2] for each in found[query.offset : query.offset + query.limit]]
    return ListedGuildsObject(guilds=page, total=len(found), offset=query.offset, limit=query.limit)


@operation("GET", "/stage-instances", rate=Rate(20, per=10))
async def list_live_stages(here: AsPerson) -> list[LiveStageObject]:
    """Return the live stages of the caller's guilds, and the public ones of listed guilds.

    A public stage is in a channel that members without roles can join. The fullest comes first.
    """
    world, me = here.world, here.who.user_id
    listed = (guild.id for guild in await _listed(world))
    found: list[LiveStageObject] = []
    for guild_id in dict.fromkeys((*await world.directory.guilds_of(me), *listed)):
        snapshot = _in_memory(world, guild_id)
        if snapshot is None or not snapshot.stages:
            continue
        member = snapshot.members.get(me)
        people = Counter(state.channel_id for state in snapshot.voice_states.values())
        for stage in snapshot.stages.values():
            channel = snapshot.channels.get(stage.channel_id)
            if channel is None:
                continue
            if member is None:
                shown = stage.privacy_level == PUBLIC and open_to_all(
                    snapshot, channel.id, P.CONNECT
                )
            else:
                shown = resolve(snapshot, member, channel, world.wall_ms()) & P.VIEW_CHANNEL
            if shown:
                place = InviteChannelObject(
                    id=str(channel.id), type=channel.type, name=channel.name
                )
                live = LiveStageObject(
                    instance=stage_object(stage),
                    guild=await _shown(world, snapshot.the_guild),
                    channel=place,
                    participant_count=people[channel.id],
                )
                found.append(live)
    return sorted(found, key=lambda each: -each.participant_count)[:MOST_STAGES]


def _is_listed(world: World, guild: Guild) -> bool:
    return world.settings.discovery and LISTED in guild.features


async def _listed(world: World) -> list[Guild]:
    return await world.directory.listed_guilds() if world.settings.discovery else []


def _fits(wanted: list[str], text: str) -> bool:
    folded = " ".join(words(text)) if wanted else ""
    return all(word in folded for word in wanted)


def _in_memory(world: World, guild_id: int) -> Snapshot | None:
    """Return a guild without loading it. A guild with people online is always in memory."""
    home = world.homes.get(guild_id)
    return None if home is None else home.snapshot


async def _shown(world: World, guild: Guild) -> ListedGuildObject:
    snapshot = _in_memory(world, guild.id)
    members = len(snapshot.members) if snapshot else await world.directory.member_count(guild.id)
    return ListedGuildObject(
        id=str(guild.id),
        name=guild.name,
        icon=guild.icon,
        description=guild.description,
        banner=guild.banner,
        discovery_splash=guild.discovery_splash,
        preferred_locale=guild.preferred_locale,
        approximate_member_count=members,
        approximate_presence_count=len(snapshot.presences) if snapshot else 0,
    )
