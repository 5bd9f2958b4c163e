"""Commands and facts of the gateway: its address, presences, and members of guilds."""

from contextlib import suppress
from typing import Annotated, Any

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.actions.guilds.members import members_named
from hearth.core.errors import Refused
from hearth.core.events.guilds import GuildMemberRemove
from hearth.core.events.presence import PresenceUpdate
from hearth.core.events.social import FriendPresence, SessionsReplace
from hearth.core.limits import Rate
from hearth.core.models.gateway import GatewayBotObject, GatewayObject, SessionStartLimit
from hearth.core.models.messages import MessageObject, MessagesQuery
from hearth.core.models.presence import Presence, PresencePut, Shown, merge, session_object
from hearth.core.models.sounds import SoundObject, sound_object
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.ports.failures import Unavailable
from hearth.core.wire import Snowflake
from hearth.world.gate import call
from hearth.world.scopes import AsBot, InGuild, OfUser, Open, Scope, SignedIn
from hearth.world.world import World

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


@operation(rate=Rate(IDENTIFIES.limit * MAX_CONCURRENCY, per=IDENTIFIES.per))
async def start_session(here: AsBot) -> None:
    """Count an IDENTIFY of a bot's shard. Refused ones do not count for the daily limit.

    (Discord topic "Gateway", "Rate limiting" and "Max concurrency".)
    """
    here.limit(f"start_session {int(here.params['shard']) % MAX_CONCURRENCY}", IDENTIFIES)
    here.limit(_DAY_BUCKET, DAY)


@operation(op=8, rate=Rate(60, per=60))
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


@operation(op=31, rate=Rate(120, per=60))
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


@operation(op=36, rate=Rate(60, per=60))
async def request_channel_statuses(here: InGuild, body: RequestChannelInfo) -> ChannelInfo:
    """Return the statuses of a guild's visible voice channels."""
    return _info(here, {"status"})


@operation(op=43, rate=Rate(60, per=60))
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


@operation(op=34, rate=Rate(30, per=60))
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


@operation(op=3, rate=Rate(120, per=60), commits=True)
async def update_presence(here: SignedIn, body: PresencePut) -> None:
    """Set the presence of one of the caller's sessions."""
    if not body.afk:
        here.world.activity.note(here.who.user_id)
    await _show(here, here.who.user_id, body)


@operation(commits=True)
async def set_session_presence(here: OfUser, body: PresencePut | None) -> None:
    """Set the presence of a session that begins or ends, without a rate limit.

    With the parameter `quiet`, nobody is told: the presence is the same as before a restart.
    """
    await _show(here, int(here.params["user_id"]), body)


@operation(commits=True)
async def show_presence(here: OfUser) -> None:
    """Show a user's presence to a guild that the user has just joined."""
    user_id = int(here.params["user_id"])
    presence = merge(user_id, here.home.presences)
    await _announce(here, int(here.params["guild_id"]), Announced(user_id, presence))


async def _show(here: Scope, user_id: int, body: PresencePut | None) -> None:
    """Merge the presences of a user's sessions, and tell the guilds if the result changes.

    The lock of the user's home keeps the order of changes the same in all guilds.
    """
    session_id, client = str(here.params["session_id"]), str(here.params["client"])
    home = here.home
    here.world.activity.visitors.add(user_id)
    before = merge(user_id, home.presences)
    others = tuple(shown for shown in home.presences if shown.session_id != session_id)
    home.presences = others if body is None else (*others, Shown(session_id, client, body))
    after = merge(user_id, home.presences)
    gone = not home.presences
    if max(len(others), len(home.presences)) > 1 or (others and body is None):
        # A user's only session knows its own presence.
        sessions = [session_object(shown) for shown in home.presences]
        here.tell([SessionsReplace(user_id, sessions)])
    if after == before and not gone:
        return
    announced = Announced(user_id, after, "quiet" in here.params, gone)
    guild_ids, friends = await _audience(here.world, user_id)
    for guild_id in guild_ids:
        await _announce(here, guild_id, announced)
    if friends and not announced.quiet and after != before:
        here.tell([FriendPresence(each, user_id, after) for each in friends])


async def _audience(world: World, user_id: int) -> tuple[list[int], list[int]]:
    """Return the guilds and the users that see a user's presence."""
    try:
        return await world.directory.audience(user_id)
    except Unavailable:
        # Guilds that are not in memory have no presences.
        homes = world.homes.items()
        return [
            key
            for key, home in homes
            if home.snapshot and home.snapshot.guild and user_id in home.snapshot.members
        ], []


@operation()
async def find_presence(here: OfUser) -> Presence | None:
    """Return a user's presence as others see it."""
    return merge(int(here.params["user_id"]), here.home.presences)


async def presence_of(world: World, user_id: int) -> Presence | None:
    """Return a user's presence, from the process that has the user's home."""
    if world.placement.link(user_id) is None:
        home = world.homes.get(user_id)
        return None if home is None else merge(user_id, home.presences)
    operation = OPERATIONS["find_presence"]
    return (await call(world, operation, SYSTEM, {"user_id": user_id})).value


class Announced(Struct):
    """A user's presence on its way to a guild; None means offline or invisible.

    `gone` is whether the user has no session left.
    """

    user_id: int
    presence: Presence | None
    quiet: bool = False
    gone: bool = False


async def _announce(here: Scope, guild_id: int, announced: Announced) -> None:
    operation = OPERATIONS["announce_presence"]
    with suppress(Refused):  # The guild may have been deleted.
        await call(here.world, operation, SYSTEM, {"guild_id": guild_id}, announced)


@operation()
async def announce_presence(here: InGuild, body: Announced) -> None:
    """Store a member's presence in the guild's snapshot, and tell its sessions."""
    old = here.snapshot.presences.get(body.user_id)
    member = here.snapshot.members.get(body.user_id)
    if body.gone and member is not None and member.temporary:
        params = {"guild_id": here.guild.id, "user_id": body.user_id}
        leave = call(here.world, OPERATIONS["end_temporary_stay"], SYSTEM, params)
        here.world.tasks.start(leave, name="end-temporary-stay")
    if body.user_id not in here.snapshot.members or body.presence == old:
        return
    tell = [] if body.quiet else [PresenceUpdate(body.user_id, body.presence)]
    if body.presence is not None:
        here.tell(tell, save=[body.presence])
    elif old is not None:
        here.tell(tell, delete=[old])


@operation()
async def is_connected(here: OfUser) -> bool:
    """Return whether a user has a session, with or without a connection."""
    return bool(here.home.presences)


async def end_stays(world: World) -> None:
    """Remove temporary members who did not return after a restart."""
    for member in await world.directory.passing_members():
        at: dict[str, int | str] = {"guild_id": member.guild_id, "user_id": member.user_id}
        with suppress(Refused):  # The guild may be deleted, or the disk full.
            await call(world, OPERATIONS["end_temporary_stay"], SYSTEM, at)


@operation(commits=True)
async def end_temporary_stay(here: InGuild) -> None:
    """Remove a temporary member whose last session has ended.

    Members with a role stay, and so do the owner and members who have returned meanwhile.
    """
    member = here.snapshot.members.get(int(here.params["user_id"]))
    if member is None or not member.temporary or member.roles:
        return
    if member.user_id == here.guild.owner_id:
        return
    at: dict[str, int | str] = {"user_id": member.user_id}
    if (await call(here.world, OPERATIONS["is_connected"], SYSTEM, at)).value:
        return
    await here.commit(delete=[member], tell=[GuildMemberRemove(member)])
