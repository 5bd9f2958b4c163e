"""Operator actions that create users, bots, guilds and links, and explain permissions."""

from typing import Annotated, Any

from msgspec import Meta, Struct

from hearth.actions.bots.developer_portal import create_application_with_bot, rotate_bot_token
from hearth.actions.guilds.guilds import default_channels
from hearth.actions.guilds.memberships import begin_memberships
from hearth.actions.operator.operator_log import get_operator_id, log_operator_action
from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.one_time_links import create_one_time_link
from hearth.actions.users.auth.passwords import make_credential
from hearth.actions.users.auth.registration import (
    require_username_available,
    save_account,
)
from hearth.actions.users.auth.security_emails import notify_operator_reset
from hearth.actions.users.auth.tokens import issue_token
from hearth.core.bots.models import INTENT_FLAGS
from hearth.core.commits import Entity
from hearth.core.errors import (
    INVALID_ACCOUNT_TYPE,
    LAST_OPERATOR,
    NOT_IN_DM,
    UNKNOWN_CHANNEL,
    UNKNOWN_GUILD,
    UNKNOWN_USER,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.events import GuildMemberAdd, GuildRoleCreate
from hearth.core.guilds.forms import GuildName
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.ids import MAX_ID
from hearth.core.operations import operation
from hearth.core.permissions import (
    DEFAULT_PERMISSIONS,
    DISCORD_PERMISSIONS,
    explain_access,
    has_permission,
    parse_permission,
)
from hearth.core.ports.preconditions import KeepOperator
from hearth.core.users import usernames
from hearth.core.users.auth.models import ACTIVE, DELETED, Password
from hearth.core.users.models import Credential, User
from hearth.runtime.maintenance import check_stores
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, OperatorGuildScope, OperatorScope

Username = Annotated[str, Meta(min_length=2, max_length=32, pattern=r"^[a-z0-9._]+$")]
BotName = Annotated[str, Meta(min_length=2, max_length=32)]


class CreatedUser(Struct):
    """A new account and its token."""

    id: str
    username: str
    token: str


class CreatedLink(Struct):
    """A one-time link that is valid for a day."""

    link: str


class CreatedToken(Struct):
    """A new token."""

    token: str


class CreatedChannel(Struct):
    """A channel of a new guild."""

    id: str
    name: str
    type: int


class CreatedGuild(Struct):
    """A new guild."""

    id: str
    channels: list[CreatedChannel]


class CreatedBot(Struct):
    """A new bot."""

    application_id: str
    user_id: str
    token: str


class ResolvedId(Struct):
    """The ID that belongs to a name."""

    id: str


class PermissionExplanation(Struct):
    """Whether a user has a permission in a channel, and the roles and rules that decide it."""

    allowed: bool
    because: list[str]


class StorageCheckResult(Struct):
    """The problems found in the stored data."""

    faults: list[str]


class AdminUserForm(Struct):
    """A new user. Without a password, they set one through a link before logging in."""

    username: Username
    password: Password | None = None


class AdminGuildForm(Struct):
    """A new guild."""

    name: GuildName
    owner: str


class AdminBotForm(Struct):
    """A new bot and its owner."""

    username: BotName
    owner: str


class BotJoinForm(Struct):
    """A bot that joins a guild with a managed role."""

    user: str
    permissions: Annotated[int, Meta(ge=0, le=MAX_ID)] = 0


class UserSelector(Struct):
    """A user by name or ID."""

    user: str


class GuildSelector(Struct):
    """A guild by name or ID."""

    guild: str


class ExplainPermissionForm(Struct):
    """A question: does `user` have `permission` in `channel`?"""

    user: str
    channel: str
    permission: str


def _is_id(text: str) -> bool:
    return text.isdecimal() and len(text) < 20 and int(text) <= MAX_ID


async def find_user(runtime: Runtime, text: str) -> User:
    """Return the user with this ID or name. Raises `ApiError` if there is none.

    IDs take precedence, because anyone can choose another account's ID as their username.
    """
    metadata, text = runtime.metadata, text.strip()
    matches = await metadata.users([int(text)]) if _is_id(text) else []
    user = matches[0] if matches else await metadata.user_by_name(usernames.parse_username(text))
    if user is None and text.startswith("@"):  # It can be a part of a bot's name.
        user = await metadata.user_by_name(usernames.normalize_username(text))
    if user is None or user.imported_in is not None:
        raise ApiError(UNKNOWN_USER)
    return user


async def require_existing(runtime: Runtime, user_id: int) -> None:
    """Reject a deleted account."""
    account = await runtime.metadata.account(user_id)
    if account is not None and account.disabled == DELETED:
        raise ApiError(UNKNOWN_USER)


async def protect_last_operator(runtime: Runtime, user_id: int) -> list[KeepOperator]:
    """Fail if a user is the only active operator. The caller must hold the user's lock.

    Return the preconditions for the write, because another operator may be leaving right now.
    """
    active = [row.id for row in await runtime.metadata.operators() if row.disabled == ACTIVE]
    if active == [user_id]:
        raise ApiError(LAST_OPERATOR)
    return [KeepOperator(user_id)] if user_id in active else []


async def notify_password_reset(scope: OperatorScope, user: User) -> None:
    """Email a user that an operator has created a reset link for them in the console."""
    if operator_id := get_operator_id(scope):
        await scope.runtime.load_users([operator_id])
        await notify_operator_reset(scope.runtime, user, scope.runtime.user(operator_id).username)


async def find_guild_id(runtime: Runtime, text: str) -> int:
    """Return the ID of the guild with this name or ID. Raises `ApiError` if there is none."""
    metadata = runtime.metadata
    if _is_id(text):
        guild_id = int(text)
        if await metadata.get_guild_names([guild_id]):
            return guild_id
    ids = await metadata.guild_ids_by_name(text)
    if len(ids) > 1:
        names = ", ".join(map(str, ids))
        raise invalid_form((("guild",), "GUILD_AMBIGUOUS", f"Several guilds match: {names}."))
    if not ids:
        raise ApiError(UNKNOWN_GUILD)
    return ids[0]


@operation()
async def find_guild(scope: OperatorScope, body: GuildSelector) -> ResolvedId:
    """Find the guild with a name or ID."""
    return ResolvedId(str(await find_guild_id(scope.runtime, body.guild)))


@operation()
async def create_user(scope: OperatorScope, body: AdminUserForm) -> CreatedUser:
    """Create a user's account. Return its first token."""
    user = await provision_user(scope.runtime, body.username, body.password)
    return CreatedUser(
        str(user.id),
        user.username,
        await issue_token(scope.runtime, user, "signup", is_local=False),
    )


async def provision_user(runtime: Runtime, username: str, password: str | None) -> User:
    """Store a new account for a user. Without a password, nobody can log in to it yet."""
    problem = usernames.username_problem(username, by_operator=True)
    if problem is not None:
        raise invalid_form(problem)
    await require_username_available(runtime, username)
    user = User(id=runtime.make_id(), username=username, skeleton=usernames.skeleton(username))
    if password is None:
        credential = Credential(user_id=user.id, password_hash="")
    else:
        credential = await make_credential(user.id, password)
    await save_account(runtime, [user, credential])
    return user


@operation()
async def create_claim_link(scope: OperatorScope) -> CreatedLink:
    """Create a link to create an owner's account. Older links stop working."""
    return CreatedLink(
        await create_one_time_link(scope.runtime, "claim", get_operator_id(scope) or None)
    )


@operation()
async def create_reset_link(scope: OperatorScope, body: UserSelector) -> CreatedLink:
    """Create a link to set a new password. Older links stop working."""
    user = await find_user(scope.runtime, body.user)
    if user.bot:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    await log_operator_action(scope, "create_reset_link", user.id)
    await notify_password_reset(scope, user)
    event = await build_security_event(scope, "operator_action", "reset_link", user_id=user.id)
    await scope.runtime.write([event.row], events=[event])
    return CreatedLink(
        await create_one_time_link(
            scope.runtime, "reset", user.id, creator_id=get_operator_id(scope)
        )
    )


@operation()
async def create_token(scope: OperatorScope, body: UserSelector) -> CreatedToken:
    """Create another token for a user or bot."""
    user = await find_user(scope.runtime, body.user)
    await log_operator_action(scope, "create_token", user.id)
    return CreatedToken(await issue_token(scope.runtime, user, "operator", is_local=False))


@operation()
async def create_guild(scope: OperatorScope, body: AdminGuildForm) -> CreatedGuild:
    """Create a guild with a text and a voice channel."""
    runtime = scope.runtime
    owner = await find_user(runtime, body.owner)
    await require_existing(runtime, owner.id)
    guild_id = runtime.make_id()
    channels = default_channels(runtime.make_id, guild_id)
    entities: list[Entity] = [
        Guild(id=guild_id, name=body.name, owner_id=owner.id, system_channel_id=channels[2].id),
        Role(id=guild_id, guild_id=guild_id, name="@everyone", permissions=DEFAULT_PERMISSIONS),
        *channels,
    ]
    member = Member(guild_id=guild_id, user_id=owner.id, joined_at_ms=runtime.wall_ms())
    async with begin_memberships(scope, [member]) as (members, entries):
        await runtime.save([*entities, *members], aggregate_id=guild_id, store_only=entries)
    return CreatedGuild(
        str(guild_id), [CreatedChannel(str(c.id), c.name, c.type) for c in channels]
    )


@operation(lock="call")
async def join_guild(scope: OperatorGuildScope, body: UserSelector) -> None:
    """Add a user to a guild, unless they are a member already."""
    user = await find_user(scope.runtime, body.user)
    if user.id in scope.snapshot.members:
        return
    member = Member(guild_id=scope.guild.id, user_id=user.id, joined_at_ms=scope.runtime.wall_ms())
    async with begin_memberships(scope, [member]) as ([member], entries):
        scope.publish((), save=[user])
        await scope.commit(save=[member], store_only=entries, events=[GuildMemberAdd(member)])


@operation()
async def create_bot(scope: OperatorScope, body: AdminBotForm) -> CreatedBot:
    """Create an application and its bot, with all privileged intents. Return the bot's token."""
    runtime = scope.runtime
    owner = await find_user(runtime, body.owner)
    application = await create_application_with_bot(
        runtime, owner.id, body.username, flags=INTENT_FLAGS, by_operator=True
    )
    return CreatedBot(
        str(application.id),
        str(application.bot_id),
        (await rotate_bot_token(runtime, application.bot_id)).token,
    )


@operation(lock="call")
async def join_bot(scope: OperatorGuildScope, body: BotJoinForm) -> None:
    """Add a bot to a guild, with a managed role that has `permissions`."""
    runtime = scope.runtime
    bot = await find_user(runtime, body.user)
    if not bot.bot:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    if bot.id in scope.snapshot.members:
        return
    save: list[Entity] = []
    roles: tuple[int, ...] = ()
    events: list[Any] = []
    if body.permissions:
        role = Role(
            id=runtime.make_id(),
            guild_id=scope.guild.id,
            name=bot.username,
            permissions=body.permissions & DISCORD_PERMISSIONS,
            position=1,
            managed=True,
            bot_id=bot.id,
        )
        save.append(role)
        events.append(GuildRoleCreate(role))
        roles = (role.id,)
    member = Member(
        guild_id=scope.guild.id, user_id=bot.id, joined_at_ms=runtime.wall_ms(), roles=roles
    )
    async with begin_memberships(scope, [member]) as ([member], entries):
        scope.publish((), save=[bot])
        await scope.commit(
            save=[*save, member],
            store_only=entries,
            audit=[AuditDraft(AuditAction.BOT_ADD, bot.id)],
            events=[*events, GuildMemberAdd(member)],
        )


@operation()
async def explain_permission(
    scope: OperatorScope, body: ExplainPermissionForm
) -> PermissionExplanation:
    """Explain which roles and channel rules give or deny a user a permission."""
    runtime = scope.runtime
    user = await find_user(runtime, body.user)
    try:
        bit = parse_permission(body.permission)
    except ValueError as error:
        raise invalid_form((("permission",), "BASE_TYPE_CHOICES", str(error))) from None
    snapshot, channel = await _find_channel(runtime, user, body.channel)
    if snapshot.guild is None:
        raise ApiError(NOT_IN_DM)
    member = snapshot.members.get(user.id)
    if member is None:
        return PermissionExplanation(
            False, [f"{user.username} is not a member of {snapshot.guild.name}"]
        )
    now = runtime.wall_ms()
    allowed = has_permission(snapshot, member, channel, bit, now)
    return PermissionExplanation(allowed, explain_access(snapshot, member, channel, bit, now))


async def _find_channel(runtime: Runtime, user: User, text: str) -> tuple[Snapshot, Channel]:
    """Return the channel with an ID, or with a name in one of the user's guilds."""
    if _is_id(text):
        key = await runtime.aggregate_id_of(int(text))
        keys = [] if key is None else [key]
    else:
        keys = await runtime.metadata.user_guild_ids(user.id)
    channel_name = text.removeprefix("#")
    aggregates = [await runtime.load_aggregate(key, members=[user.id]) for key in keys]
    ids = [int(text)] if _is_id(text) else []
    snapshots = [
        await runtime.archived_threads.extend_snapshot(h.snapshot, ids)
        for h in aggregates
        if h.snapshot
    ]
    matches = [
        (snapshot, channel)
        for snapshot in snapshots
        for channel in (
            *snapshot.channels.values(),
            *(t.channel for t in map(snapshot.thread, ids) if t),
        )
        if channel_name in (channel.name, str(channel.id))
    ]
    if not matches:
        raise ApiError(UNKNOWN_CHANNEL)
    if len(matches) > 1:
        ids = ", ".join(str(channel.id) for _, channel in matches)
        raise invalid_form((("channel",), "CHANNEL_AMBIGUOUS", f"Several match: {ids}."))
    return matches[0]


@operation()
async def check_storage(scope: OperatorScope) -> StorageCheckResult:
    """Verify all stored data."""
    return StorageCheckResult(await check_stores(scope.runtime))
