"""Discovery: finding listed guilds and live stages, and joining without an invite."""

from collections import Counter

from msgspec import Struct

from hearth.actions.guilds.join import JoinOptions, join_guild
from hearth.core.community.discovery import (
    DISCOVERABLE_FEATURE,
    DiscoveryQuery,
    ListedGuildObject,
    ListedGuildsObject,
    LiveStageObject,
)
from hearth.core.errors import UNAUTHORIZED, UNKNOWN_GUILD, USERS_ONLY, ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.invites import InviteChannelObject
from hearth.core.guilds.models import Guild, GuildPreviewObject, Snapshot, guild_preview_object
from hearth.core.guilds.public_access import is_open_to_everyone
from hearth.core.operations import SYSTEM, operation
from hearth.core.permissions import P, resolve_permissions
from hearth.core.rate_limits import Rate
from hearth.core.text.words import fold, search_terms, signed_words, tokenize
from hearth.core.voice.models import stage_object
from hearth.runtime.dispatch import dispatch_to_available
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, HumanScope, SystemScope

PUBLIC_PRIVACY_LEVEL = 1
"""The privacy level that makes a stage discoverable outside its guild."""

MAX_STAGES = 48
"""Maximum stages in the list."""


class JoinedObject(Struct, gc=False, kw_only=True):
    """The result of joining. If `is_member` is false, the guild requires a join request."""

    guild_id: str
    is_member: bool


class GuildSelection(Struct):
    """Guilds that each leader looks up in its memory."""

    ids: list[int]


class GuildVisitorScope(GuildScope):
    """Admits members, and any account if the guild is listed.

    Visitors have no permissions. Everyone else gets "Unknown Guild".
    """

    def authorize(self) -> None:
        snapshot = self.aggregate.snapshot
        if self.caller.kind not in ("user", "bot"):
            raise ApiError(UNAUTHORIZED)
        if snapshot is None or snapshot.guild is None:
            raise ApiError(UNKNOWN_GUILD)
        self.snapshot, self._permissions = snapshot, -1
        self.member = snapshot.members.get(self.caller.user_id)
        if self.member is None and not _is_listed(self.runtime, snapshot.guild):
            raise ApiError(UNKNOWN_GUILD)

    def permissions_in(self, channel: Channel | None) -> int:
        return 0 if self.member is None else super().permissions_in(channel)


@operation("GET", "/guilds/{guild_id}/preview")
async def get_guild_preview(scope: GuildVisitorScope) -> GuildPreviewObject:
    """Preview a guild that is listed or that the caller belongs to."""
    return guild_preview_object(scope.snapshot)


@operation(
    "PUT", "/guilds/{guild_id}/members/@me", lock="call", rate=Rate(10, per=60), extension=True
)
async def join_listed_guild(scope: GuildVisitorScope) -> JoinedObject:
    """Join a listed guild. Bans, rules, questions and raid protection apply as with an invite."""
    if scope.caller.kind != "user":
        raise ApiError(USERS_ONLY)
    member = scope.member or await join_guild(scope, scope.caller.user_id, JoinOptions())
    return JoinedObject(guild_id=str(scope.guild.id), is_member=member is not None)


@operation("GET", "/discoverable-guilds", rate=Rate(20, per=10), extension=True)
async def list_discoverable_guilds(scope: HumanScope, query: DiscoveryQuery) -> ListedGuildsObject:
    """Return listed guilds, largest first.

    Each word of `query` must be part of the name or the description. Matches by name come first.
    """
    runtime, terms = scope.runtime, search_terms(query.query) + signed_words(query.query)
    guilds = [
        guild
        for guild in await _load_listed_guilds(runtime)
        if _matches_terms(terms, f"{guild.name} {guild.description or ''}")
    ]
    selection = GuildSelection([guild.id for guild in guilds])
    parts = await dispatch_to_available(runtime, list_loaded_guilds, SYSTEM, {}, selection)
    loaded = {int(item.id): item for part in parts for item in part}
    ranked = [
        loaded.get(guild.id) or await _render_listed_guild(runtime, guild) for guild in guilds
    ]
    ranked.sort(
        key=lambda item: (not _matches_terms(terms, item.name), -item.approximate_member_count)
    )
    page = ranked[query.offset : query.offset + query.limit]
    return ListedGuildsObject(
        guilds=page, total=len(ranked), offset=query.offset, limit=query.limit
    )


@operation(runs_on="any_leader")
async def list_loaded_guilds(scope: SystemScope, body: GuildSelection) -> list[ListedGuildObject]:
    """Render those of the guilds that this leader has in memory, with their live counts."""
    return [
        await _render_listed_guild(scope.runtime, snapshot.required_guild)
        for guild_id in body.ids
        if (snapshot := _cached_snapshot(scope.runtime, guild_id))
    ]


@operation("GET", "/stage-instances", rate=Rate(20, per=10), extension=True)
async def list_live_stages(scope: HumanScope) -> list[LiveStageObject]:
    """List live stages in the caller's guilds and public stages in listed guilds, busiest first.

    A public stage must be in a channel that @everyone can join.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    listed = (guild.id for guild in await _load_listed_guilds(runtime))
    ids = [*dict.fromkeys((*await runtime.metadata.user_guild_ids(caller_id), *listed))]
    params = {"caller_id": caller_id}
    parts = await dispatch_to_available(
        runtime, find_live_stages, SYSTEM, params, GuildSelection(ids)
    )
    return _busiest([stage for part in parts for stage in part])


@operation(runs_on="any_leader")
async def find_live_stages(
    scope: SystemScope, caller_id: int, body: GuildSelection
) -> list[LiveStageObject]:
    """Return the live stages that a user may see in this leader's share of the guilds."""
    runtime = scope.runtime
    live_stages: list[LiveStageObject] = []
    for guild_id in body.ids:
        snapshot = _cached_snapshot(runtime, guild_id)
        if snapshot is None or not snapshot.stages:
            continue
        member = snapshot.members.get(caller_id)
        participant_counts = Counter(state.channel_id for state in snapshot.voice_states.values())
        for stage in snapshot.stages.values():
            channel = snapshot.channels.get(stage.channel_id)
            if channel is None or channel.nsfw:
                continue
            if member is None:
                is_visible = stage.privacy_level == PUBLIC_PRIVACY_LEVEL and is_open_to_everyone(
                    snapshot, channel.id, P.CONNECT
                )
            else:
                is_visible = (
                    resolve_permissions(snapshot, member, channel, runtime.wall_ms())
                    & P.VIEW_CHANNEL
                )
            if is_visible:
                channel_object = InviteChannelObject(
                    id=str(channel.id), type=channel.type, name=channel.name
                )
                live = LiveStageObject(
                    instance=stage_object(stage),
                    guild=await _render_listed_guild(runtime, snapshot.required_guild),
                    channel=channel_object,
                    participant_count=participant_counts[channel.id],
                )
                live_stages.append(live)
    return _busiest(live_stages)


def _busiest(stages: list[LiveStageObject]) -> list[LiveStageObject]:
    return sorted(stages, key=lambda item: -item.participant_count)[:MAX_STAGES]


def _is_listed(runtime: Runtime, guild: Guild) -> bool:
    return runtime.settings.discovery and DISCOVERABLE_FEATURE in guild.features


async def _load_listed_guilds(runtime: Runtime) -> list[Guild]:
    return await runtime.metadata.listed_guilds() if runtime.settings.discovery else []


def _matches_terms(terms: list[str], text: str) -> bool:
    folded = " ".join([*tokenize(text), fold(text)]) if terms else ""
    return all(word in folded for word in terms)


def _cached_snapshot(runtime: Runtime, guild_id: int) -> Snapshot | None:
    """Return a guild without loading it. One with users online is in memory, or about to be."""
    aggregate = runtime.aggregates.get(guild_id)
    return None if aggregate is None else aggregate.snapshot


async def _render_listed_guild(runtime: Runtime, guild: Guild) -> ListedGuildObject:
    snapshot = _cached_snapshot(runtime, guild.id)
    members = snapshot.member_count if snapshot else await runtime.metadata.member_count(guild.id)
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
