"""Gateway discovery, and the gateway commands that request guild data."""

from contextlib import suppress
from typing import Annotated, Any

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.actions.guilds.members import find_members
from hearth.actions.messages.history import list_messages
from hearth.core.errors import ApiError
from hearth.core.messages.models import MessageObject, MessagesQuery
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.serialization import Snowflake
from hearth.core.users.gateway import (
    MAX_CONCURRENCY,
    GatewayBotObject,
    GatewayObject,
    SessionStartLimit,
)
from hearth.core.users.subscriptions import LARGE_GUILD_THRESHOLD
from hearth.core.voice.soundboard import SoundObject, sound_object
from hearth.runtime.channel_lists import locate_channels
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import BotScope, GuildScope, PublicScope

MAX_REQUESTED_MEMBERS = 100
"""Maximum members in a search by name or ID."""

MAX_NONCE_BYTES = 32

FULL_LIST_RATE = Rate(1, per=30)
"""Rate limit for requests of all members of a guild."""

MAX_REQUESTED_GUILDS = 100
"""Maximum guilds in one command of a user."""

IDENTIFIES_PER_DAY = 1000

IDENTIFY_RATE = Rate(8, per=5)
"""Rate limit of shards with the same number modulo `MAX_CONCURRENCY`. Discord allows one."""

DAILY_IDENTIFY_RATE = Rate(IDENTIFIES_PER_DAY, per=86_400)
_DAY_BUCKET = "start_session day"


class MemberRequestResult(Struct):
    """The response to opcode 8: the matching members in order, and the IDs not found."""

    guild_id: int
    user_ids: list[int]
    not_found: list[int]
    presences: bool
    nonce: str | None


class RequestGuildMembers(Struct, kw_only=True):
    """Opcode 8 (topic "Gateway events", "Request guild members")."""

    guild_id: Snowflake | Annotated[list[Snowflake], Meta(max_length=MAX_REQUESTED_GUILDS)]
    query: str | None = None
    limit: Annotated[int, Meta(ge=0)] = 0
    presences: bool = False
    user_ids: list[Snowflake] | Snowflake | None = None
    nonce: Any = None
    match_part: bool = False

    @property
    def wants_all(self) -> bool:
        """Whether all members are requested."""
        return self.user_ids is None and not self.query


def sanitize_nonce(nonce: Any) -> str | None:
    """Return the nonce for the response, or None if it is invalid or too long."""
    if isinstance(nonce, str) and len(nonce.encode()) <= MAX_NONCE_BYTES:
        return nonce
    return None


@operation("GET", "/gateway", runs_on="any_leader")
async def get_gateway(scope: PublicScope) -> GatewayObject:
    """Return the URL of the gateway."""
    return GatewayObject(url=str(scope.params["gateway_url"]))


@operation("GET", "/gateway/bot")
async def get_bot_gateway(scope: BotScope) -> GatewayBotObject:
    """Return the URL of the gateway, the number of shards, and the limits for IDENTIFY."""
    total = max(1, int(DAILY_IDENTIFY_RATE.limit * scope.runtime.settings.scale))
    now = scope.runtime.clock.now()
    count = scope.runtime.counters.calls.get(
        (_DAY_BUCKET, scope.aggregate.id, scope.caller.user_id), now
    )
    reset_after_s = 0.0 if count is None else count.ends - now
    remaining = total if count is None else max(0, total - count.amount)
    return GatewayBotObject(
        url=str(scope.params["gateway_url"]),
        shards=1,
        session_start_limit=SessionStartLimit(
            total=total,
            remaining=remaining,
            reset_after=int(reset_after_s * 1000) if reset_after_s > 0 else 86_400_000,
            max_concurrency=MAX_CONCURRENCY,
        ),
    )


@operation(rate=Rate(IDENTIFY_RATE.limit * MAX_CONCURRENCY, per=IDENTIFY_RATE.per))
async def start_session(scope: BotScope) -> None:
    """Count an IDENTIFY of a bot's shard. Rejected ones do not count for the daily limit.

    (Discord topic "Gateway", "Rate limiting" and "Max concurrency".)
    """
    scope.rate_limit(f"start_session {int(scope.params['shard']) % MAX_CONCURRENCY}", IDENTIFY_RATE)
    scope.rate_limit(_DAY_BUCKET, DAILY_IDENTIFY_RATE)
    # Cache the bot's owner for sanction checks, so that it can post during a database outage.
    await scope.runtime.applications.find(scope.caller.user_id)


@operation(op=8, rate=Rate(60, per=60))
async def request_guild_members(
    scope: GuildScope, body: RequestGuildMembers
) -> MemberRequestResult:
    """Return members of a guild: by ID, by the start of their name, or all of them."""
    members = scope.snapshot.members
    nonce = sanitize_nonce(body.nonce)
    not_found: list[int] = []
    if body.user_ids is not None:
        requested = body.user_ids if isinstance(body.user_ids, list) else [body.user_ids]
        matches = [
            user_id
            for user_id in dict.fromkeys(requested[:MAX_REQUESTED_MEMBERS])
            if user_id in members
        ]
        not_found = [
            user_id for user_id in requested[:MAX_REQUESTED_MEMBERS] if user_id not in members
        ]
    elif body.query:
        limit = min(body.limit or MAX_REQUESTED_MEMBERS, MAX_REQUESTED_MEMBERS)
        found = await find_members(scope, body.query, limit, match_part=body.match_part)
        matches = [member.user_id for member in found]
    else:
        # When a guild becomes small, all of a user's pages ask at once.
        if scope.caller.kind != "user" or len(members) > LARGE_GUILD_THRESHOLD:
            scope.rate_limit("request_guild_members whole", FULL_LIST_RATE)
        matches = scope.aggregate.member_cache.sorted_ids(scope.snapshot)
        if body.limit:
            matches = matches[: body.limit]
    return MemberRequestResult(scope.guild.id, matches, not_found, body.presences, nonce)


class RequestSoundboardSounds(Struct, kw_only=True):
    """Opcode 31 (topic "Gateway events", "Request soundboard sounds")."""

    guild_ids: Annotated[list[Snowflake], Meta(max_length=MAX_REQUESTED_GUILDS)]


class SoundboardSounds(Struct, kw_only=True):
    """The response to opcode 31 for one guild."""

    guild_id: str
    soundboard_sounds: list[SoundObject]


@operation(op=31, rate=Rate(120, per=60))
async def request_soundboard_sounds(
    scope: GuildScope, body: RequestSoundboardSounds
) -> SoundboardSounds:
    """The sounds of a guild's soundboard."""
    sounds = [sound_object(sound) for sound in scope.snapshot.sounds.values()]
    return SoundboardSounds(guild_id=str(scope.guild.id), soundboard_sounds=sounds)


class RequestChannelInfo(Struct, kw_only=True):
    """Opcode 43 (topic "Gateway events", "Request channel info"), or 36 without `fields`."""

    guild_id: Snowflake
    fields: list[str] = []


class ChannelInfoObject(Struct, kw_only=True, omit_defaults=True):
    """The requested fields of a voice channel."""

    id: str
    status: str | UnsetType | None = UNSET
    voice_start_time: int | UnsetType | None = UNSET


class ChannelInfo(Struct, kw_only=True):
    """The response to opcodes 36 and 43. Channels with nothing to report are omitted."""

    guild_id: str
    channels: list[ChannelInfoObject]


@operation(op=36, rate=Rate(60, per=60))
async def request_channel_statuses(scope: GuildScope, body: RequestChannelInfo) -> ChannelInfo:
    """Return the statuses of a guild's visible voice channels."""
    return _channel_info(scope, {"status"})


@operation(op=43, rate=Rate(60, per=60))
async def request_channel_info(scope: GuildScope, body: RequestChannelInfo) -> ChannelInfo:
    """Return statuses and start times of a guild's visible voice channels."""
    return _channel_info(scope, {*body.fields})


def _channel_info(scope: GuildScope, fields: set[str]) -> ChannelInfo:
    infos: list[ChannelInfoObject] = []
    for voice_channel in scope.snapshot.voice_channels.values():
        if not scope.can_view(voice_channel.channel_id):
            continue
        rendered = ChannelInfoObject(id=str(voice_channel.channel_id))
        if "status" in fields and voice_channel.status is not None:
            rendered.status = voice_channel.status
        if "voice_start_time" in fields and voice_channel.started_s is not None:
            rendered.voice_start_time = voice_channel.started_s
        if rendered.status is not UNSET or rendered.voice_start_time is not UNSET:
            infos.append(rendered)
    return ChannelInfo(guild_id=str(scope.guild.id), channels=infos)


class RequestLastMessages(Struct, kw_only=True):
    """Opcode 34: the newest messages of up to 100 channels of a guild."""

    guild_id: Snowflake
    channel_ids: Annotated[list[Snowflake], Meta(max_length=100)]


class LastMessages(Struct, kw_only=True):
    """The response to opcode 34, in the order of the requested channels."""

    guild_id: str
    messages: list[MessageObject]


@operation(op=34, rate=Rate(30, per=60))
async def request_last_messages(scope: GuildScope, body: RequestLastMessages) -> LastMessages:
    """Return the newest message of each channel whose history the caller can read."""
    messages: list[MessageObject] = []
    channel_ids = [id for id in dict.fromkeys(body.channel_ids) if id in scope.snapshot.channels]
    await locate_channels(scope.runtime, channel_ids)
    for channel_id in channel_ids:
        params = {"channel_id": channel_id}
        with suppress(ApiError):
            messages += await dispatch(
                scope.runtime, list_messages, scope.caller, params, query=MessagesQuery(limit=1)
            )
    return LastMessages(guild_id=str(scope.guild.id), messages=messages)
