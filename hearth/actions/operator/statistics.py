"""Lists and statistics for the operator: people, bots, guilds, and the use of the disk."""

import asyncio
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

from msgspec import Meta, Struct

from hearth import __version__
from hearth.actions.messages.reading import readable
from hearth.actions.operator.admin import GuildNamed, UserNamed, find_guild_id, find_user
from hearth.actions.people.emails import plain_address
from hearth.actions.people.sessions import id_hash
from hearth.actions.people.ways_in import ways_in
from hearth.core.errors import UNKNOWN_GUILD, Refused
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.models.accounts import ACTIVE, DELETED, DISABLED, SUSPENDED
from hearth.core.models.sign_in import WaysInObject
from hearth.core.operations import operation
from hearth.core.ports.overview import GuildLine, Totals
from hearth.core.ports.voice import Health
from hearth.core.wire import timestamp
from hearth.world.scopes import AsOperator
from hearth.world.world import World

STATES = {ACTIVE: "active", DISABLED: "disabled", SUSPENDED: "suspended", DELETED: "deleted"}

PAGE = 1000
"""Messages that are measured at a time."""

BLOCK_BYTES = 512
"""The unit of `st_blocks` (stat(2))."""

PARTS = {
    "metadata.db": "metadata",
    "metadata.db-wal": "metadata",
    "metadata.db-shm": "metadata",
    "messages": "messages",
    "search.db": "search",
    "search.db-wal": "search",
    "search.db-shm": "search",
    "blobs": "files",
    "cache": "cache",
    "recent": "cache",
}
"""Names of the parts of the data directory; the rest is `other`."""


class Page(Struct):
    """A part of a list: up to `limit` entries with IDs above `after`."""

    after: Annotated[int, Meta(ge=0, le=MAX_ID)] = 0
    limit: Annotated[int, Meta(ge=1, le=1000)] = 100


class AccountShown(Struct):
    """A person or bot in a list."""

    id: str
    username: str
    state: str
    created_at: str


class UsersShown(Struct):
    """People, by ID."""

    users: list[AccountShown]


class BotShown(AccountShown):
    """A bot in a list, with its owner."""

    owner: str | None


class BotsShown(Struct):
    """Bots, by ID."""

    bots: list[BotShown]


class GuildOfUser(Struct):
    """A guild of a user, and whether the user owns it."""

    id: str
    name: str
    owner: bool


class UserShown(AccountShown):
    """A person or bot in detail. `mfa` says whether they have a second factor.

    `verified` says whether the person has confirmed the e-mail address.
    """

    global_name: str | None
    bot: bool
    mfa: bool
    sessions: int
    guilds: list[GuildOfUser]
    bots: list[str]
    email: str | None = None
    verified: bool = False
    ways_in: WaysInObject | None = None
    operator: bool = False


class SessionShown(Struct):
    """A session. The token cannot be derived from `id`."""

    id: str
    os: str | None
    platform: str | None
    created_at: str
    last_used_at: str


class SessionsShown(Struct):
    """A user's tokens, the oldest first."""

    sessions: list[SessionShown]


class GuildShown(Struct):
    """A guild in a list. `file_bytes` counts a shared file once for each message that has it."""

    id: str
    name: str
    owner_id: str
    members: int
    channels: int
    files: int
    file_bytes: int
    created_at: str


class GuildsShown(Struct):
    """Guilds, by ID."""

    guilds: list[GuildShown]


class ChannelShown(Struct):
    """A channel of a guild."""

    id: str
    name: str | None
    type: int


class GuildDetails(GuildShown):
    """A guild with its owner's name, channels and features."""

    owner: str
    roles: int
    features: list[str]
    channel_list: list[ChannelShown]


class Usage(Struct):
    """The size of a guild's messages, as they are stored, and of their files."""

    id: str
    name: str
    messages: int
    message_bytes: int
    files: int
    file_bytes: int


class SearchStats(Struct):
    """The search index: its messages, its delay in seconds, and whether it is complete."""

    documents: int
    behind_s: float
    built: bool


class Damage(Struct):
    """The number of damaged files, and of messages found damaged since the server started."""

    files: int
    messages: int


class Stats(Struct):
    """Statistics of the server.

    `disk` has the bytes of each store, `voice` each process that carries media.
    """

    version: str
    totals: Totals
    messages: int
    search: SearchStats | None
    disk: dict[str, int]
    disk_free: int
    voice: list[Health]
    damage: Damage


@operation(name="list_users")
async def list_users(here: AsOperator, body: Page) -> UsersShown:
    """List people, by ID."""
    found = await here.world.directory.accounts_after(body.after, body.limit, bots=False)
    return UsersShown(
        [AccountShown(str(each.id), each.username, STATES[each.disabled], _age(each.id))
         for each in found]
    )  # fmt: skip


@operation(name="list_bots")
async def list_bots(here: AsOperator, body: Page) -> BotsShown:
    """List bots and their owners, by ID."""
    world = here.world
    shown: list[BotShown] = []
    for each in await world.directory.accounts_after(body.after, body.limit, bots=True):
        owner = await _owner(world, each.id)
        state = STATES[each.disabled]
        shown.append(BotShown(str(each.id), each.username, state, _age(each.id), owner))
    return BotsShown(shown)


@operation(name="show_account")
async def show_account(here: AsOperator, body: UserNamed) -> UserShown:
    """Show a person or bot with their guilds and number of sessions."""
    world = here.world
    directory = world.directory
    user = await find_user(world, body.user)
    account = await directory.account(user.id)
    address = await directory.mail_address(user.id)
    bots = [each.bot_id for each in await directory.applications_of(user.id)]
    await world.load_users(bots)
    guilds: list[GuildOfUser] = []
    for guild_id in await directory.guilds_of(user.id):
        snapshot = (await world.home(guild_id)).snapshot
        if snapshot is not None and snapshot.guild is not None:
            guild = snapshot.guild
            guilds.append(GuildOfUser(str(guild_id), guild.name, guild.owner_id == user.id))
    return UserShown(
        id=str(user.id),
        username=user.username,
        state=STATES[ACTIVE if account is None else account.disabled],
        created_at=_age(user.id),
        global_name=user.global_name,
        bot=user.bot,
        mfa=await directory.second_factor(user.id) is not None,
        sessions=len(await directory.tokens_of(user.id)),
        guilds=guilds,
        bots=[world.user(each).username for each in bots],
        email=plain_address(world, address),
        verified=address is not None and address.verified_at_ms is not None,
        ways_in=None if user.bot else await ways_in(world, user.id),
        operator=account is not None and account.operator,
    )


@operation(name="list_sessions")
async def list_sessions(here: AsOperator, body: UserNamed) -> SessionsShown:
    """List the sessions of a person or bot."""
    world = here.world
    user = await find_user(world, body.user)
    uses = await world.directory.token_uses(user.id)
    now = world.wall_ms()
    return SessionsShown(
        [
            SessionShown(
                id_hash(each.hash),
                each.os,
                each.platform,
                timestamp(each.created_at_ms),
                timestamp(
                    now
                    if each.hash in world.tokens.used
                    else uses.get(each.hash, each.created_at_ms)
                ),
            )
            for each in await world.directory.tokens_of(user.id)
        ]
    )


@operation(name="list_guilds")
async def list_guilds(here: AsOperator, body: Page) -> GuildsShown:
    """List guilds, by ID."""
    found = await here.world.directory.guilds_after(body.after, body.limit)
    return GuildsShown([guild_shown(each) for each in found])


@operation(name="show_guild")
async def show_guild(here: AsOperator, body: GuildNamed) -> GuildDetails:
    """Show a guild with its owner and channels."""
    world = here.world
    line = await _line(world, body.guild)
    snapshot = (await world.home(line.id)).snapshot
    if snapshot is None or snapshot.guild is None:
        raise Refused(UNKNOWN_GUILD)
    await world.load_users([line.owner_id])
    channels = sorted(snapshot.channels.values(), key=lambda each: (each.position, each.id))
    brief = guild_shown(line)
    return GuildDetails(
        **{name: getattr(brief, name) for name in GuildShown.__struct_fields__},
        owner=world.user(line.owner_id).username,
        roles=len(snapshot.roles),
        features=list(snapshot.guild.features),
        channel_list=[ChannelShown(str(each.id), each.name, each.type) for each in channels],
    )


@operation(name="measure_guild")
async def measure_guild(here: AsOperator, body: GuildNamed) -> Usage:
    """Measure a guild's messages and files. Reads every message, beside everything else."""
    world = here.world
    line = await _line(world, body.guild)
    snapshot = (await world.home(line.id)).snapshot
    count = size = 0
    thread_ids = await world.directory.thread_ids(line.id)
    for channel_id in [] if snapshot is None else [*snapshot.channels, *thread_ids]:
        last = world.log.last_id(channel_id)
        before = None if last is None else last + 1
        while before is not None:
            page = await world.log.page(channel_id, PAGE, before=before)
            more, before = await asyncio.to_thread(_measure, page)
            count, size = count + len(page), size + more
    return Usage(str(line.id), line.name, count, size, line.files, line.file_bytes)


@operation(name="show_stats")
async def show_stats(here: AsOperator) -> Stats:
    """Return the statistics of the server."""
    world = here.world
    index = None
    if world.search is not None:
        index = SearchStats(
            documents=await world.search.count(),
            behind_s=round(world.indexing.behind_s(world.clock.now()), 3),
            built=(await world.search.progress()).built,
        )
    disk, free = (
        ({}, 0)
        if world.settings.data is None
        else await asyncio.to_thread(_disk, world.settings.data)
    )
    totals, voice = await world.directory.totals(), list(world.voice_health())
    damage = Damage(len(world.blobs.damaged()), len(world.log.damaged()))
    return Stats(__version__, totals, world.log.count(), index, disk, free, voice, damage)


def _age(id: int) -> str:
    return timestamp(created_ms(id))


async def _owner(world: World, bot_id: int) -> str | None:
    application = await world.directory.application_of(bot_id)
    if application is None:
        return None
    await world.load_users([application.owner_id])
    return world.user(application.owner_id).username


def guild_shown(line: GuildLine) -> GuildShown:
    """Return a guild as lists show it."""
    return GuildShown(
        str(line.id),
        line.name,
        str(line.owner_id),
        line.members,
        line.channels,
        line.files,
        line.file_bytes,
        _age(line.id),
    )


async def _line(world: World, text: str) -> GuildLine:
    guild_id = await find_guild_id(world, text)
    found = await world.directory.guilds_after(guild_id - 1, 1)
    if not found or found[0].id != guild_id:
        raise Refused(UNKNOWN_GUILD)
    return found[0]


def _measure(page: Sequence[bytes]) -> tuple[int, int | None]:
    """Return the size of a page's records, and the ID before which the next page ends."""
    size = sum(map(len, page))
    if len(page) < PAGE:
        return size, None
    # The newest record is first. Damaged ones have no ID, so the next page can contain them again.
    known = (message for each in reversed(page) if (message := readable(each)) is not None)
    last = next(known, None)
    return size, None if last is None else last.id


def _disk(data: Path) -> tuple[dict[str, int], int]:
    """Return the disk space of each part of the data directory, and the free space."""
    sizes = dict.fromkeys([*dict.fromkeys(PARTS.values()), "other"], 0)
    for folder, _, names in os.walk(data):
        inside = Path(folder).relative_to(data)
        for name in names:
            part = PARTS.get((inside / name).parts[0], "other")
            try:
                sizes[part] += os.lstat(os.path.join(folder, name)).st_blocks * BLOCK_BYTES
            except FileNotFoundError:
                continue
    found = os.statvfs(data)
    return sizes, found.f_bavail * found.f_frsize
