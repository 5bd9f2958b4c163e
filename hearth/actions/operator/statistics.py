"""Lists and statistics for the operator: users, bots, guilds and disk usage."""

import asyncio
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

from msgspec import Meta, Struct

from hearth import __version__
from hearth.actions.messages.render import try_decode_message
from hearth.actions.operator.provisioning import (
    GuildSelector,
    UserSelector,
    find_guild_id,
    find_user,
)
from hearth.actions.users.auth.login_methods import load_login_methods
from hearth.actions.users.auth.tokens import session_id_hash
from hearth.actions.users.email_addresses import decrypt_address
from hearth.core.errors import UNKNOWN_GUILD, ApiError
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.operations import operation
from hearth.core.operator.ports import GuildListRow, ServerTotals
from hearth.core.serialization import timestamp
from hearth.core.users.auth.login_methods import LoginMethodsObject
from hearth.core.users.auth.models import ACTIVE, DELETED, DISABLED, SUSPENDED
from hearth.core.voice.ports import MediaHealth
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope

ACCOUNT_STATES = {
    ACTIVE: "active",
    DISABLED: "disabled",
    SUSPENDED: "suspended",
    DELETED: "deleted",
}

PAGE_SIZE = 1000
"""Messages that are measured at a time."""

BLOCK_BYTES = 512
"""The unit of `st_blocks` (stat(2))."""

DISK_CATEGORIES = {
    "metadata.db": "metadata",
    "metadata.db-wal": "metadata",
    "metadata.db-shm": "metadata",
    "messages": "messages",
    "search": "search",
    "search.db": "search",
    "search.db-wal": "search",
    "search.db-shm": "search",
    "blobs": "files",
    "parts": "files",
    "backups": "backups",
    "cache": "cache",
    "recent": "cache",
}
"""Usage category for each entry of the data directory. The default is `other`."""


class PageForm(Struct):
    """A page of up to `limit` entries with IDs above `after`."""

    after: Annotated[int, Meta(ge=0, le=MAX_ID)] = 0
    limit: Annotated[int, Meta(ge=1, le=1000)] = 100


class AccountSummary(Struct):
    """A user or bot in a list."""

    id: str
    username: str
    state: str
    created_at: str


class AdminUserList(Struct):
    """Users, by ID."""

    users: list[AccountSummary]


class BotSummary(AccountSummary):
    """A bot in a list, with its owner."""

    owner: str | None


class AdminBotList(Struct):
    """Bots, by ID."""

    bots: list[BotSummary]


class MembershipSummary(Struct):
    """A guild of a user, and whether the user owns it."""

    id: str
    name: str
    owner: bool


class AccountDetails(AccountSummary):
    """A user or bot in detail. `mfa` says whether they have a second factor.

    `verified` says whether the user has confirmed the email address.
    """

    global_name: str | None
    bot: bool
    mfa: bool
    sessions: int
    guilds: list[MembershipSummary]
    bots: list[str]
    email: str | None = None
    verified: bool = False
    ways_in: LoginMethodsObject | None = None
    operator: bool = False


class SessionSummary(Struct):
    """A session. The token cannot be derived from `id`."""

    id: str
    os: str | None
    platform: str | None
    created_at: str
    last_used_at: str


class AdminSessionList(Struct):
    """A user's tokens, oldest first."""

    sessions: list[SessionSummary]


class GuildSummary(Struct):
    """A guild in a list. `file_bytes` counts a shared file once for each message that has it."""

    id: str
    name: str
    owner_id: str
    members: int
    channels: int
    files: int
    file_bytes: int
    created_at: str


class AdminGuildList(Struct):
    """Guilds, by ID."""

    guilds: list[GuildSummary]


class ChannelSummary(Struct):
    """A channel of a guild."""

    id: str
    name: str | None
    type: int


class GuildDetails(GuildSummary):
    """A guild with its owner's name, channels and features."""

    owner: str
    roles: int
    features: list[str]
    channel_list: list[ChannelSummary]


class GuildUsage(Struct):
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


class CorruptionCounts(Struct):
    """The number of damaged files, and of messages found damaged since the server started."""

    files: int
    messages: int


class ServerStats(Struct):
    """Statistics of the server.

    `disk` has the bytes of each store, `voice` each process that carries media.
    """

    version: str
    totals: ServerTotals
    messages: int
    search: SearchStats | None
    disk: dict[str, int]
    disk_free: int
    voice: list[MediaHealth]
    damage: CorruptionCounts


@operation()
async def list_users(scope: OperatorScope, body: PageForm) -> AdminUserList:
    """List users, by ID."""
    rows = await scope.runtime.metadata.accounts_after(body.after, body.limit, bots=False)
    return AdminUserList(
        [AccountSummary(str(row.id), row.username, ACCOUNT_STATES[row.disabled],
                        _created_at(row.id))
         for row in rows]
    )  # fmt: skip


@operation()
async def list_bots(scope: OperatorScope, body: PageForm) -> AdminBotList:
    """List bots and their owners, by ID."""
    runtime = scope.runtime
    bots: list[BotSummary] = []
    for row in await runtime.metadata.accounts_after(body.after, body.limit, bots=True):
        owner = await _get_owner_name(runtime, row.id)
        state = ACCOUNT_STATES[row.disabled]
        bots.append(BotSummary(str(row.id), row.username, state, _created_at(row.id), owner))
    return AdminBotList(bots)


@operation()
async def show_account(scope: OperatorScope, body: UserSelector) -> AccountDetails:
    """Show a user or bot with their guilds and number of sessions."""
    runtime = scope.runtime
    metadata = runtime.metadata
    user = await find_user(runtime, body.user)
    account = await metadata.account(user.id)
    address = await metadata.get_email_address(user.id)
    bots = [application.bot_id for application in await metadata.owned_applications(user.id)]
    await runtime.load_users(bots)
    guilds: list[MembershipSummary] = []
    for guild_id in await metadata.user_guild_ids(user.id):
        snapshot = await runtime.load_membership(guild_id, ())
        if snapshot is not None and snapshot.guild is not None:
            guild = snapshot.guild
            guilds.append(MembershipSummary(str(guild_id), guild.name, guild.owner_id == user.id))
    return AccountDetails(
        id=str(user.id),
        username=user.username,
        state=ACCOUNT_STATES[ACTIVE if account is None else account.disabled],
        created_at=_created_at(user.id),
        global_name=user.global_name,
        bot=user.bot,
        mfa=await metadata.second_factor(user.id) is not None,
        sessions=len(await metadata.user_tokens(user.id)),
        guilds=guilds,
        bots=[runtime.user(bot).username for bot in bots],
        email=decrypt_address(runtime, address),
        verified=address is not None and address.verified_at_ms is not None,
        ways_in=None if user.bot else await load_login_methods(runtime, user.id),
        operator=account is not None and account.operator,
    )


@operation()
async def list_sessions(scope: OperatorScope, body: UserSelector) -> AdminSessionList:
    """List the sessions of a user or bot."""
    runtime = scope.runtime
    user = await find_user(runtime, body.user)
    uses = await runtime.metadata.token_uses(user.id)
    now = runtime.wall_ms()
    return AdminSessionList(
        [
            SessionSummary(
                session_id_hash(token.hash),
                token.os,
                token.platform,
                timestamp(token.created_at_ms),
                timestamp(
                    now
                    if token.hash in runtime.tokens.used
                    else uses.get(token.hash, token.created_at_ms)
                ),
            )
            for token in await runtime.metadata.user_tokens(user.id)
        ]
    )


@operation()
async def list_guilds(scope: OperatorScope, body: PageForm) -> AdminGuildList:
    """List guilds, by ID."""
    rows = await scope.runtime.metadata.guilds_after(body.after, body.limit)
    return AdminGuildList([summarize_guild(row) for row in rows])


@operation()
async def show_guild(scope: OperatorScope, body: GuildSelector) -> GuildDetails:
    """Show a guild with its owner and channels."""
    runtime = scope.runtime
    row = await _get_guild_row(runtime, body.guild)
    snapshot = (await runtime.load_aggregate(row.id, members=())).snapshot
    if snapshot is None:
        raise ApiError(UNKNOWN_GUILD)
    await runtime.load_users([row.owner_id])
    channels = sorted(
        snapshot.channels.values(), key=lambda channel: (channel.position, channel.id)
    )
    summary = summarize_guild(row)
    return GuildDetails(
        **{name: getattr(summary, name) for name in GuildSummary.__struct_fields__},
        owner=runtime.user(row.owner_id).username,
        roles=len(snapshot.roles),
        features=list(snapshot.required_guild.features),
        channel_list=[
            ChannelSummary(str(channel.id), channel.name, channel.type) for channel in channels
        ],
    )


@operation()
async def measure_guild(scope: OperatorScope, body: GuildSelector) -> GuildUsage:
    """Measure a guild's messages and files. This reads every message, without blocking."""
    runtime = scope.runtime
    row = await _get_guild_row(runtime, body.guild)
    snapshot = (await runtime.load_aggregate(row.id, members=())).snapshot
    count = size = 0
    thread_ids = await runtime.metadata.thread_ids(row.id)
    for channel_id in [] if snapshot is None else [*snapshot.channels, *thread_ids]:
        await runtime.log.load_heads([channel_id])
        last = runtime.log.last_id(channel_id)
        before = None if last is None else last + 1
        while before is not None:
            page = await runtime.log.page(channel_id, PAGE_SIZE, before=before)
            more, before = _measure_page(page)
            count, size = count + len(page), size + more
    return GuildUsage(str(row.id), row.name, count, size, row.files, row.file_bytes)


@operation()
async def show_metrics_token(scope: OperatorScope) -> dict[str, str]:
    """Return the token for `/metrics`."""
    return {"token": scope.runtime.settings.get_metrics_token()}


@operation()
async def show_stats(scope: OperatorScope) -> ServerStats:
    """Return the statistics of the server."""
    runtime = scope.runtime
    index = None
    if runtime.search.index is not None:
        index = SearchStats(
            documents=await runtime.search.count(),
            behind_s=round(runtime.search.lag_s(runtime.clock.now()), 3),
            built=runtime.search.is_lazy or (await runtime.search.index.progress()).built,
        )
    disk, free = (
        ({}, 0)
        if runtime.settings.data is None
        else await asyncio.to_thread(_measure_disk, runtime.settings.data)
    )
    totals, voice = await runtime.metadata.totals(), list(runtime.voice.health())
    damage = CorruptionCounts(len(runtime.blobs.damaged()), len(runtime.log.damaged()))
    messages = await runtime.log.count_all()
    return ServerStats(__version__, totals, messages, index, disk, free, voice, damage)


def _created_at(id: int) -> str:
    return timestamp(created_ms(id))


async def _get_owner_name(runtime: Runtime, bot_id: int) -> str | None:
    application = await runtime.metadata.bot_application(bot_id)
    if application is None:
        return None
    await runtime.load_users([application.owner_id])
    return runtime.user(application.owner_id).username


def summarize_guild(row: GuildListRow) -> GuildSummary:
    """Return a guild as lists show it."""
    return GuildSummary(
        str(row.id),
        row.name,
        str(row.owner_id),
        row.members,
        row.channels,
        row.files,
        row.file_bytes,
        _created_at(row.id),
    )


async def _get_guild_row(runtime: Runtime, text: str) -> GuildListRow:
    guild_id = await find_guild_id(runtime, text)
    rows = await runtime.metadata.guilds_after(guild_id - 1, 1)
    if not rows or rows[0].id != guild_id:
        raise ApiError(UNKNOWN_GUILD)
    return rows[0]


def _measure_page(page: Sequence[bytes]) -> tuple[int, int | None]:
    """Return the size of a page's records, and the cursor of the next page."""
    size = sum(map(len, page))
    if len(page) < PAGE_SIZE:
        return size, None
    # The newest record is first. Damaged ones have no ID, so the next page can contain them again.
    known = (
        message for record in reversed(page) if (message := try_decode_message(record)) is not None
    )
    last = next(known, None)
    return size, None if last is None else last.id


def _measure_disk(data: Path) -> tuple[dict[str, int], int]:
    """Return the disk space of each part of the data directory, and the free space."""
    sizes = dict.fromkeys([*dict.fromkeys(DISK_CATEGORIES.values()), "other"], 0)
    for folder, _, names in os.walk(data):
        inside = Path(folder).relative_to(data)
        for name in names:
            part = DISK_CATEGORIES.get((inside / name).parts[0], "other")
            try:
                status = os.lstat(os.path.join(folder, name))
            except FileNotFoundError:
                continue
            size = status.st_blocks * BLOCK_BYTES
            if part != "files" and status.st_nlink > 1:  # Backups share uploads as hard links.
                is_in_use = os.path.exists(f"{data}/blobs/{name[:2]}/{name[2:4]}/{name}")
                size = 0 if is_in_use else size // status.st_nlink
            sizes[part] += size
    stat = os.statvfs(data)
    return sizes, stat.f_bavail * stat.f_frsize
