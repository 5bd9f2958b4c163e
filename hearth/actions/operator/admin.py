"""Operations of the operator: create people, bots, guilds and links, and explain permissions."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from typing import Annotated, Any

from msgspec import Meta, Struct

from hearth.actions.bots.owners import make_application, new_token
from hearth.actions.guilds.guilds import starting_channels
from hearth.actions.operator.operator_log import person_of, write_down
from hearth.actions.people.accounts import check_free, make_link, save_account
from hearth.actions.people.auth import give_token, make_credential
from hearth.actions.people.login_letters import tell_of_operator
from hearth.core import names
from hearth.core.commits import Noun
from hearth.core.console_errors import LAST_OPERATOR
from hearth.core.errors import (
    BANNED,
    INVALID_ACCOUNT_TYPE,
    NOT_IN_DM,
    UNKNOWN_CHANNEL,
    UNKNOWN_GUILD,
    UNKNOWN_USER,
    Refused,
    invalid_form,
)
from hearth.core.events.guilds import GuildMemberAdd, GuildRoleCreate
from hearth.core.ids import MAX_ID
from hearth.core.models.accounts import ACTIVE, DELETED, Password
from hearth.core.models.applications import INTENT_FLAGS
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import Channel
from hearth.core.models.guild_forms import GuildName
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.members import Member
from hearth.core.models.roles import Role
from hearth.core.models.users import Credential, User
from hearth.core.operations import operation
from hearth.core.permissions import ALL, EVERYONE, allows, explain, parse
from hearth.world import future_ids
from hearth.world.scopes import AsOperator, AsOperatorInGuild, Audit
from hearth.world.upkeep import check
from hearth.world.world import World

Username = Annotated[str, Meta(min_length=2, max_length=32, pattern=r"^[a-z0-9._]+$")]
BotName = Annotated[str, Meta(min_length=2, max_length=32)]


class UserMade(Struct):
    """A new account and its token."""

    id: str
    username: str
    token: str


class LinkMade(Struct):
    """A link that works once, within a day."""

    link: str


class TokenMade(Struct):
    """A new token."""

    token: str


class ChannelMade(Struct):
    """A channel of a new guild."""

    id: str
    name: str
    type: int


class GuildMade(Struct):
    """A new guild."""

    id: str
    channels: list[ChannelMade]


class BotMade(Struct):
    """A new bot."""

    application_id: str
    user_id: str
    token: str


class Found(Struct):
    """The ID that belongs to a name."""

    id: str


class Why(Struct):
    """Whether a user has a permission in a channel, and the roles and rules that decide it."""

    allowed: bool
    because: list[str]


class Checked(Struct):
    """The faults in the stored data; none if all is well."""

    faults: list[str]


class UserCreate(Struct):
    """A new person. Without a password, they set one by a link before the first log-in."""

    username: Username
    password: Password | None = None


class GuildCreate(Struct):
    """A new guild."""

    name: GuildName
    owner: str


class BotCreate(Struct):
    """A new bot and its owner."""

    username: BotName
    owner: str


class BotJoin(Struct):
    """A bot that joins a guild with a managed role."""

    user: str
    permissions: Annotated[int, Meta(ge=0, le=MAX_ID)] = 0


class UserNamed(Struct):
    """A user by name or ID."""

    user: str


class GuildNamed(Struct):
    """A guild by name or ID."""

    guild: str


class WhyAsked(Struct):
    """A question: does `user` have `permission` in `channel`?"""

    user: str
    channel: str
    permission: str


def _is_id(text: str) -> bool:
    return text.isdecimal() and len(text) < 20 and int(text) <= MAX_ID


async def find_user(world: World, text: str) -> User:
    """Return the user with an ID or name, or refuse.

    The ID goes first, because anybody can take the digits of another account's ID as their name.
    """
    found = await world.directory.users([int(text)]) if _is_id(text) else []
    user = found[0] if found else await world.directory.user_named(names.normal(text))
    if user is None or user.imported_in is not None:
        raise Refused(UNKNOWN_USER)
    return user


async def require_existing(world: World, user_id: int) -> None:
    """Refuse a deleted account."""
    account = await world.directory.account(user_id)
    if account is not None and account.disabled == DELETED:
        raise Refused(UNKNOWN_USER)


@asynccontextmanager
async def operators_locked(world: World, user_id: int, *, keep_one: bool) -> AsyncGenerator[None]:
    """Hold the lock of the operators while an account changes. Take the lock of its home first.

    With `keep_one`, refuse if the user is the only active operator.
    """
    async with world.alerts.lock:
        if keep_one:
            operators = await world.directory.operators()
            if [each.id for each in operators if each.disabled == ACTIVE] == [user_id]:
                raise Refused(LAST_OPERATOR)
        yield


async def tell_of_reset(here: AsOperator, user: User) -> None:
    """Tell a person by mail that an operator creates a password link for them in the console."""
    if operator_id := person_of(here):
        await here.world.load_users([operator_id])
        await tell_of_operator(here.world, user, here.world.user(operator_id).username)


async def find_guild_id(world: World, text: str) -> int:
    """Return the ID of the guild with a name or ID, or refuse."""
    directory = world.directory
    if _is_id(text):
        guild_id = int(text)
        if guild_id in await directory.guild_ids():
            return guild_id
    ids = await directory.guilds_named(text)
    if len(ids) > 1:
        names = ", ".join(map(str, ids))
        raise invalid_form((("guild",), "GUILD_AMBIGUOUS", f"Several guilds have it: {names}."))
    if not ids:
        raise Refused(UNKNOWN_GUILD)
    return ids[0]


@operation(name="find_guild")
async def find_guild(here: AsOperator, body: GuildNamed) -> Found:
    """Find the guild with a name or ID."""
    return Found(str(await find_guild_id(here.world, body.guild)))


@operation(name="create_user")
async def create_user(here: AsOperator, body: UserCreate) -> UserMade:
    """Create a person's account. Return its first token."""
    user = await make_person(here.world, body.username, body.password)
    return UserMade(str(user.id), user.username, await give_token(here.world, user))


async def make_person(world: World, username: str, password: str | None) -> User:
    """Store a new account for a person. Without a password, nobody can log in to it yet."""
    wrong = names.problem(username, by_operator=True)
    if wrong is not None:
        raise invalid_form(wrong)
    await check_free(world, username)
    user = User(id=world.make_id(), username=username, skeleton=names.skeleton(username))
    if password is None:
        credential = Credential(user_id=user.id, password_hash="")
    else:
        credential = await make_credential(user.id, password)
    await save_account(world, [user, credential])
    return user


@operation(name="create_claim_link")
async def create_claim_link(here: AsOperator) -> LinkMade:
    """Create a link to create an owner's account. Older links stop working."""
    return LinkMade(await make_link(here.world, "claim", person_of(here) or None))


@operation(name="create_reset_link")
async def create_reset_link(here: AsOperator, body: UserNamed) -> LinkMade:
    """Create a link to set a new password. Older links stop working."""
    user = await find_user(here.world, body.user)
    if user.bot:
        raise Refused(INVALID_ACCOUNT_TYPE)
    await write_down(here, "create_reset_link", user.id)
    await tell_of_reset(here, user)
    return LinkMade(await make_link(here.world, "reset", user.id, maker_id=person_of(here)))


@operation(name="create_token")
async def create_token(here: AsOperator, body: UserNamed) -> TokenMade:
    """Create another token for a person or bot."""
    user = await find_user(here.world, body.user)
    await write_down(here, "create_token", user.id)
    return TokenMade(await give_token(here.world, user))


@operation(name="create_guild")
async def create_guild(here: AsOperator, body: GuildCreate) -> GuildMade:
    """Create a guild with a text and a voice channel."""
    world = here.world
    owner = await find_user(world, body.owner)
    await require_existing(world, owner.id)
    guild_id = world.make_id()
    channels = starting_channels(world.make_id, guild_id)
    nouns: list[Noun] = [
        Guild(id=guild_id, name=body.name, owner_id=owner.id, system_channel_id=channels[2].id),
        Role(id=guild_id, guild_id=guild_id, name="@everyone", permissions=EVERYONE),
        *channels,
        Member(guild_id=guild_id, user_id=owner.id, joined_at_ms=world.wall_ms()),
    ]
    await world.save(nouns, home=guild_id)
    return GuildMade(str(guild_id), [ChannelMade(str(c.id), c.name, c.type) for c in channels])


@operation(name="join_guild", commits=True)
async def join_guild(here: AsOperatorInGuild, body: UserNamed) -> None:
    """Add a user to a guild. Members stay as they are."""
    user = await find_user(here.world, body.user)
    if user.id in here.snapshot.members:
        return
    if await here.world.directory.bans_among(here.guild.id, [user.id]):
        raise Refused(BANNED)
    here.tell((), save=[user])
    member = Member(guild_id=here.guild.id, user_id=user.id, joined_at_ms=here.world.wall_ms())
    await here.commit(save=[member], tell=[GuildMemberAdd(member)])


@operation(name="create_bot")
async def create_bot(here: AsOperator, body: BotCreate) -> BotMade:
    """Create an application and its bot, with all privileged intents. Return the bot's token."""
    world = here.world
    owner = await find_user(world, body.owner)
    made = await make_application(
        world, owner.id, body.username, flags=INTENT_FLAGS, by_operator=True
    )
    return BotMade(str(made.id), str(made.bot_id), (await new_token(world, made.bot_id)).token)


@operation(name="join_bot", commits=True)
async def join_bot(here: AsOperatorInGuild, body: BotJoin) -> None:
    """Add a bot to a guild, with a managed role that has `permissions`."""
    world = here.world
    bot = await find_user(world, body.user)
    if not bot.bot:
        raise Refused(INVALID_ACCOUNT_TYPE)
    if bot.id in here.snapshot.members:
        return
    here.tell((), save=[bot])
    save: list[Noun] = []
    roles: tuple[int, ...] = ()
    tell: list[Any] = []
    if body.permissions:
        role = Role(
            id=world.make_id(),
            guild_id=here.guild.id,
            name=bot.username,
            permissions=body.permissions & ALL,
            position=1,
            managed=True,
            bot_id=bot.id,
        )
        save.append(role)
        tell.append(GuildRoleCreate(role))
        roles = (role.id,)
    member = Member(
        guild_id=here.guild.id, user_id=bot.id, joined_at_ms=world.wall_ms(), roles=roles
    )
    await here.commit(
        save=[*save, member],
        audit=[Audit(AuditAction.BOT_ADD, bot.id)],
        tell=[*tell, GuildMemberAdd(member)],
    )


@operation(name="explain_permission")
async def explain_permission(here: AsOperator, body: WhyAsked) -> Why:
    """Explain which roles and channel rules give or deny a user a permission."""
    world = here.world
    user = await find_user(world, body.user)
    try:
        bit = parse(body.permission)
    except ValueError as error:
        raise invalid_form((("permission",), "BASE_TYPE_CHOICES", str(error))) from None
    snapshot, channel = await _find_channel(world, user, body.channel)
    if snapshot.guild is None:
        raise Refused(NOT_IN_DM)
    member = snapshot.members.get(user.id)
    if member is None:
        return Why(False, [f"{user.username} is not a member of {snapshot.guild.name}"])
    now = world.wall_ms()
    allowed = allows(snapshot, member, channel, bit, now)
    return Why(allowed, explain(snapshot, member, channel, bit, now))


async def _find_channel(world: World, user: User, text: str) -> tuple[Snapshot, Channel]:
    """Return the channel with an ID, or with a name in one of the user's guilds."""
    if _is_id(text):
        key = await world.home_of(int(text))
        keys = [] if key is None else [key]
    else:
        keys = await world.directory.guilds_of(user.id)
    wanted = text.removeprefix("#")
    homes = [await world.home(key) for key in keys]
    ids = [int(text)] if _is_id(text) else []
    snapshots = [await world.threads.including(h.snapshot, ids) for h in homes if h.snapshot]
    found = [
        (snapshot, channel)
        for snapshot in snapshots
        for channel in (
            *snapshot.channels.values(),
            *(t.channel for t in map(snapshot.thread, ids) if t),
        )
        if wanted in (channel.name, str(channel.id))
    ]
    if not found:
        raise Refused(UNKNOWN_CHANNEL)
    if len(found) > 1:
        ids = ", ".join(str(channel.id) for _, channel in found)
        raise invalid_form((("channel",), "CHANNEL_AMBIGUOUS", f"Several have it: {ids}."))
    return found[0]


@operation(name="check_storage")
async def check_storage(here: AsOperator) -> Checked:
    """Verify all stored data."""
    return Checked([*await check(here.world), *await future_ids.faults(here.world)])
