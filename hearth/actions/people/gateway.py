"""Commands and facts of the gateway: its address, and members of guilds."""

from contextlib import suppress
from typing import Annotated, Any

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.actions.guilds.members import members_named
from hearth.core.errors import Refused
from hearth.core.limits import Rate
from hearth.core.models.gateway import GatewayBotObject, GatewayObject, SessionStartLimit
from hearth.core.models.messages import MessageObject, MessagesQuery
from hearth.core.models.sounds import SoundObject, sound_object
from hearth.core.operations import OPERATIONS, operation
from hearth.core.permissions import P
from hearth.core.wire import Snowflake
from hearth.world.gate import call
from hearth.world.scopes import AsBot, InGuild, Open

MOST_ASKED = 100
"""Maximum members in a search by name or ID."""

MOST_NONCE_BYTES = 32

WHOLE_LIST = Rate(1, per=30)
"""Rate limit for requests of all members of a guild."""

MOST_GUILDS_ASKED = 100
"""Maximum guilds in one command of a person."""

IDENTIFIES_PER_DAY = 1000
MAX_CONCURRENCY = 16
"""Shards of a bot that can identify at the same time."""

IDENTIFIES = Rate(8, per=5)
"""Rate limit of shards with the same number modulo `MAX_CONCURRENCY`. Discord allows one."""

DAY = Rate(IDENTIFIES_PER_DAY, per=86_400)
_DAY_BUCKET = "start_session day"


class MembersAsked(Struct):
    """The answer to opcode 8: members in order, and the IDs that are no members."""

    guild_id: int
    user_ids: list[int]
    not_found: list[int]
    presences: bool
    nonce: str | None


class RequestGuildMembers(Struct, kw_only=True):
    """Opcode 8 (topic "Gateway events", "Request guild members")."""

    guild_id: Snowflake | Annotated[list[Snowflake], Meta(max_length=MOST_GUILDS_ASKED)]
    query: str | None = None
    limit: Annotated[int, Meta(ge=0)] = 0
    presences: bool = False
    user_ids: list[Snowflake] | Snowflake | None = None
    nonce: Any = None

    @property
    def whole(self) -> bool:
        """Whether all members are requested."""
        return self.user_ids is None and not self.query


def nonce_of(nonce: Any) -> str | None:
    """Return the nonce for the answer, or None if it is invalid or too long."""
    if isinstance(nonce, str) and len(nonce.encode()) <= MOST_NONCE_BYTES:
        return nonce
    return None


@operation("GET", "/gateway")
async def get_gateway(here: Open) -> GatewayObject:
    """Return the URL of the gateway."""
    return GatewayObject(url=str(here.params["gateway_url"]))


@operation("GET", "/gateway/bot")
async def get_bot_gateway(here: AsBot) -> GatewayBotObject:
    """Return the URL of the gateway, the number of shards, and the limits for IDENTIFY."""
    total = max(1, int(DAY.limit * here.world.settings.scale))
    now = here.world.clock.now()
    count = here.world.counters.calls.get((_DAY_BUCKET, here.home.key, here.who.user_id), now)
    left = 0.0 if count is None else count.ends - now
    remaining = total if count is None else max(0, total - count.amount)
    return GatewayBotObject(
        url=str(here.params["gateway_url"]),
        shards=1,
        session_start_limit=SessionStartLimit(
            total=total,
            remaining=remaining,
            reset_after=int(left * 1000) if left > 0 else 86_400_000,
            max_concurrency=MAX_CONCURRENCY,
        ),
    )


@operation(name="start_session", rate=Rate(IDENTIFIES.limit * MAX_CONCURRENCY, per=IDENTIFIES.per))
async def start_session(here: AsBot) -> None:
    """Count an IDENTIFY of a bot's shard. Refused ones do not count for the daily limit.

    (Discord topic "Gateway", "Rate limiting" and "Max concurrency".)
    """
    here.limit(f"start_session {int(here.params['shard']) % MAX_CONCURRENCY}", IDENTIFIES)
    here.limit(_DAY_BUCKET, DAY)
    # Sanction checks need the owner, and the bot must be able to post during a database outage.
    await here.world.applications.find(here.who.user_id)


@operation(name="request_guild_members", op=8, rate=Rate(60, per=60))
async def request_guild_members(here: InGuild, body: RequestGuildMembers) -> MembersAsked:
    """Return members of a guild: by ID, by the start of their name, or all of them."""
    members = here.snapshot.members
    nonce = nonce_of(body.nonce)
    not_found: list[int] = []
    if body.user_ids is not None:
        asked = body.user_ids if isinstance(body.user_ids, list) else [body.user_ids]
        found = [user_id for user_id in dict.fromkeys(asked[:MOST_ASKED]) if user_id in members]
        not_found = [user_id for user_id in asked[:MOST_ASKED] if user_id not in members]
    elif body.query:
        most = min(body.limit or MOST_ASKED, MOST_ASKED)
        found = [each.user_id for each in await members_named(here, body.query, most)]
    else:
        here.limit("request_guild_members whole", WHOLE_LIST)
        found = sorted(members)
        if body.limit:
            found = found[: body.limit]
    return MembersAsked(here.guild.id, found, not_found, body.presences, nonce)


class RequestSoundboardSounds(Struct, kw_only=True):
    """Opcode 31 (topic "Gateway events", "Request soundboard sounds")."""

    guild_ids: Annotated[list[Snowflake], Meta(max_length=MOST_GUILDS_ASKED)]


class SoundboardSounds(Struct, kw_only=True):
    """The answer to opcode 31 for one guild."""

    guild_id: str
    soundboard_sounds: list[SoundObject]


@operation(name="request_soundboard_sounds", op=31, rate=Rate(120, per=60))
async def request_soundboard_sounds(
    here: InGuild, body: RequestSoundboardSounds
) -> SoundboardSounds:
    """The sounds of a guild's soundboard."""
    sounds = [sound_object(each) for each in here.snapshot.sounds.values()]
    return SoundboardSounds(guild_id=str(here.guild.id), soundboard_sounds=sounds)


class RequestChannelInfo(Struct, kw_only=True):
    """Opcode 43 (topic "Gateway events", "Request channel info"), or 36 without `fields`."""

    guild_id: Snowflake
    fields: list[str] = []


class ChannelInfoObject(Struct, kw_only=True, omit_defaults=True):
    """The requested facts about a voice channel; null if there is none."""

    id: str
    status: str | UnsetType | None = UNSET
    voice_start_time: int | UnsetType | None = UNSET


class ChannelInfo(Struct, kw_only=True):
    """The answer to opcodes 36 and 43. Channels without any fact are left out."""

    guild_id: str
    channels: list[ChannelInfoObject]


@operation(name="request_channel_statuses", op=36, rate=Rate(60, per=60))
async def request_channel_statuses(here: InGuild, body: RequestChannelInfo) -> ChannelInfo:
    """Return the statuses of a guild's visible voice channels."""
    return _info(here, {"status"})


@operation(name="request_channel_info", op=43, rate=Rate(60, per=60))
async def request_channel_info(here: InGuild, body: RequestChannelInfo) -> ChannelInfo:
    """Return statuses and start times of a guild's visible voice channels."""
    return _info(here, {*body.fields})


def _info(here: InGuild, fields: set[str]) -> ChannelInfo:
    found: list[ChannelInfoObject] = []
    for each in here.snapshot.voice_channels.values():
        channel = here.snapshot.channels.get(each.channel_id)
        if channel is None or not here.permissions_in(channel) & P.VIEW_CHANNEL:
            continue
        shown = ChannelInfoObject(id=str(each.channel_id))
        if "status" in fields and each.status is not None:
            shown.status = each.status
        if "voice_start_time" in fields and each.started_s is not None:
            shown.voice_start_time = each.started_s
        if shown.status is not UNSET or shown.voice_start_time is not UNSET:
            found.append(shown)
    return ChannelInfo(guild_id=str(here.guild.id), channels=found)


class RequestLastMessages(Struct, kw_only=True):
    """Opcode 34: the newest messages of up to 100 channels of a guild."""

    guild_id: Snowflake
    channel_ids: Annotated[list[Snowflake], Meta(max_length=100)]


class LastMessages(Struct, kw_only=True):
    """The answer to opcode 34, in the order of the requested channels."""

    guild_id: str
    messages: list[MessageObject]


@operation(name="request_last_messages", op=34, rate=Rate(30, per=60))
async def request_last_messages(here: InGuild, body: RequestLastMessages) -> LastMessages:
    """Return the newest message of each channel whose history the caller can read."""
    messages: list[MessageObject] = []
    for channel_id in dict.fromkeys(body.channel_ids):
        if channel_id not in here.snapshot.channels:
            continue
        params = {"channel_id": channel_id}
        with suppress(Refused):
            page = OPERATIONS["list_messages"]
            reply = await call(here.world, page, here.who, params, query=MessagesQuery(limit=1))
            messages += reply.value
    return LastMessages(guild_id=str(here.guild.id), messages=messages)
