"""Operations by which the operator manages guilds, members, sessions and messages.

They run the operations of members, after recording it in the operator log. The guild's audit log
has them without a name, because no member did it.
"""

from collections.abc import Iterable, Mapping
from typing import Annotated, Any

from msgspec import Meta, Struct

from hearth.actions.bots.owners import new_token
from hearth.actions.messages.scheduled import hold_scheduled
from hearth.actions.operator.admin import GuildNamed, TokenMade, UserNamed, find_guild_id, find_user
from hearth.actions.operator.operator_log import write_down
from hearth.actions.people.accounts import links_made_by
from hearth.actions.people.ended_sessions import ended
from hearth.actions.people.sessions import id_hash
from hearth.core.errors import (
    INVALID_ACCOUNT_TYPE,
    UNAUTHORIZED,
    UNKNOWN_CHANNEL,
    UNKNOWN_EMOJI,
    UNKNOWN_MESSAGE,
    UNKNOWN_ROLE,
    UNKNOWN_STICKER,
    Error,
    Refused,
    invalid_form,
)
from hearth.core.events.messages import MessageDelete
from hearth.core.ids import MAX_ID
from hearth.core.models.bans import BanObject, BanPut, BansQuery, DeleteSeconds
from hearth.core.models.emojis import Emoji, EmojiObject
from hearth.core.models.guild_forms import GuildPatch
from hearth.core.models.invites import InviteCreate, InviteObject
from hearth.core.models.members import MemberObject, MemberSearchQuery, MembersQuery
from hearth.core.models.messages import MessageObject
from hearth.core.models.roles import Role, RoleObject
from hearth.core.models.stickers import Sticker, StickerObject
from hearth.core.operations import OPERATIONS, OPERATOR, SYSTEM, operation
from hearth.core.ports.message_log import Entry, Kind, Missing
from hearth.core.wire import Snowflake
from hearth.world.gate import call
from hearth.world.scopes import AsOperator, InChannel, OfUser
from hearth.world.world import World

After = Annotated[int, Meta(ge=0, le=MAX_ID)]
Most = Annotated[int, Meta(ge=1, le=1000)]


class Done(Struct):
    """The ID of the changed thing, or the code of an invite."""

    id: str


class Ended(Struct):
    """The number of ended sessions."""

    ended: int


class SessionsEnd(UserNamed):
    """The user whose sessions end: one, by its ID in the list, or all."""

    session: str | None = None


class SessionsOf(Struct):
    """The session to end; None ends all."""

    session: str | None = None


class GuildPage(GuildNamed):
    """A part of a guild's list: up to `limit` users with IDs above `after`."""

    after: After = 0
    limit: Most = 100


class MembersPage(GuildPage):
    """A part of a guild's members. With `query`, those whose name begins with it, on one page."""

    query: Annotated[str, Meta(max_length=100)] = ""


class GuildGiven(GuildNamed):
    """A guild and a user."""

    user: str


class RoleGiven(GuildGiven):
    """A guild's role, by name or ID, and a member."""

    role: str


class EmojiNamed(GuildNamed):
    """A guild's emoji, by name or ID."""

    emoji: str


class StickerNamed(GuildNamed):
    """A guild's sticker, by name or ID."""

    sticker: str


class BanAdd(GuildGiven):
    """The user to ban, the reason, and the period whose messages are deleted."""

    reason: Annotated[str, Meta(max_length=512)] | None = None
    delete_message_seconds: DeleteSeconds = 0


class InviteAdd(Struct):
    """The channel of a new invite, its lifetime in seconds and its maximum uses; 0 is no limit."""

    channel: Snowflake
    max_age: Annotated[int, Meta(ge=0, le=60 * 24 * 3600)] = 24 * 3600
    max_uses: Annotated[int, Meta(ge=0, le=100)] = 0


class InviteNamed(Struct):
    """An invite by its code."""

    code: str


class MessageNamed(Struct):
    """A message, by the IDs of its channel and its own."""

    channel: Snowflake
    message: Snowflake


class Members(Struct):
    """Members, by ID."""

    members: list[MemberObject]


class Invites(Struct):
    """Invites."""

    invites: list[InviteObject]


class Roles(Struct):
    """Roles."""

    roles: list[RoleObject]


class Bans(Struct):
    """Bans, by user ID."""

    bans: list[BanObject]


class Emojis(Struct):
    """Emojis."""

    emojis: list[EmojiObject]


class Stickers(Struct):
    """Stickers."""

    stickers: list[StickerObject]


class MessageShown(Struct):
    """A message as its readers see it. `private` is true for DMs and groups."""

    private: bool
    message: MessageObject


async def _ask(
    here: AsOperator,
    name: str,
    params: Mapping[str, int | str],
    body: Struct | None = None,
    query: Struct | None = None,
    reason: str | None = None,
) -> Any:
    """Return the result of a member's operation, run by the operator."""
    reply = await call(here.world, OPERATIONS[name], OPERATOR, params, body, query, reason)
    return reply.value


async def _in_guild(world: World, body: GuildGiven) -> dict[str, int]:
    guild_id = await find_guild_id(world, body.guild)
    return {"guild_id": guild_id, "user_id": (await find_user(world, body.user)).id}


# Sessions and tokens


@operation(name="end_sessions")
async def end_sessions(here: AsOperator, body: SessionsEnd) -> Ended:
    """End one or all sessions of a person or bot. Their tokens stop working."""
    user = await find_user(here.world, body.user)
    await write_down(here, "end_sessions", user.id)
    return Ended(await _end(here, user.id, body.session))


@operation(name="reset_bot_token")
async def reset_bot_token(here: AsOperator, body: UserNamed) -> TokenMade:
    """Replace all tokens of a bot by a new one."""
    user = await find_user(here.world, body.user)
    if not user.bot:
        raise Refused(INVALID_ACCOUNT_TYPE)
    await write_down(here, "reset_bot_token", user.id)
    return TokenMade((await new_token(here.world, user.id)).token)


async def _end(here: AsOperator, user_id: int, session: str | None) -> int:
    operation = OPERATIONS["end_sessions_of"]
    wish = SessionsOf(session)
    return (await call(here.world, operation, SYSTEM, {"user_id": user_id}, wish)).value.ended


@operation(name="end_sessions_of", commits=True)
async def end_sessions_of(here: OfUser, body: SessionsOf) -> Ended:
    """End sessions of a user and close their connections, under the lock of the user's home."""
    world, user_id = here.world, int(here.params["user_id"])
    tokens = await world.directory.tokens_of(user_id)
    gone = [each for each in tokens if body.session in (None, id_hash(each.hash))]
    if body.session is not None and not gone:
        raise invalid_form((("session",), "INVALID_SESSION", "There is no such session."))
    links = await links_made_by(world, user_id)
    trusted = {token.hash: token.hash for token in tokens if token not in gone}
    held, tell = await hold_scheduled(world, user_id, trusted)
    await world.commit(here.home, [], [*gone, *links], tell, [*ended(world, gone), *held])
    return Ended(len(gone))


# Guilds


@operation(name="list_members_as_operator")
async def list_members_as_operator(here: AsOperator, body: MembersPage) -> Members:
    """List a guild's members by ID, or search them by name."""
    guild_id = await find_guild_id(here.world, body.guild)
    if body.query:
        search = MemberSearchQuery(query=body.query, limit=body.limit)
        found = await _ask(here, "search_guild_members", {"guild_id": guild_id}, query=search)
        return Members([] if body.after else found)
    query = MembersQuery(limit=body.limit, after=body.after)
    return Members(await _ask(here, "list_guild_members", {"guild_id": guild_id}, query=query))


@operation(name="delete_guild_as_operator")
async def delete_guild_as_operator(here: AsOperator, body: GuildNamed) -> Done:
    """Delete a guild and everything in it."""
    guild_id = await find_guild_id(here.world, body.guild)
    await write_down(here, "delete_guild", guild_id)
    await _ask(here, "delete_guild", {"guild_id": guild_id})
    return Done(str(guild_id))


@operation(name="erase_deleted_as_operator")
async def erase_deleted_as_operator(here: AsOperator, body: GuildNamed) -> Done:
    """Erase the deleted channels, roles and messages of a guild before their time."""
    guild_id = await find_guild_id(here.world, body.guild)
    await write_down(here, "erase_deleted", guild_id)
    await call(here.world, OPERATIONS["erase_deletions"], SYSTEM, {"guild_id": guild_id})
    return Done(str(guild_id))


@operation(name="transfer_guild")
async def transfer_guild(here: AsOperator, body: GuildGiven) -> Done:
    """Make a member the owner of a guild. Bots cannot own guilds."""
    where = await _in_guild(here.world, body)
    await write_down(here, "transfer_guild", where["guild_id"])
    wish = GuildPatch(owner_id=where["user_id"])
    await _ask(here, "update_guild", {"guild_id": where["guild_id"]}, wish)
    return Done(str(where["guild_id"]))


# Invites


@operation(name="list_invites_as_operator")
async def list_invites_as_operator(here: AsOperator, body: GuildNamed) -> Invites:
    """List a guild's invites and their uses."""
    guild_id = await find_guild_id(here.world, body.guild)
    return Invites(await _ask(here, "list_guild_invites", {"guild_id": guild_id}))


@operation(name="create_invite")
async def create_invite(here: AsOperator, body: InviteAdd) -> Done:
    """Create an invite to a channel. Return its code."""
    await write_down(here, "create_invite", body.channel)
    form = InviteCreate(max_age=body.max_age, max_uses=body.max_uses, unique=True)
    made = await _ask(here, "create_channel_invite", {"channel_id": body.channel}, form)
    return Done(made.code)


@operation(name="delete_invite")
async def delete_invite(here: AsOperator, body: InviteNamed) -> Done:
    """Revoke an invite."""
    invite = await here.world.directory.invite(body.code)
    await write_down(here, "delete_invite", invite.channel_id if invite else 0)
    await _ask(here, "invite_revoke", {"code": body.code})
    return Done(body.code)


# Roles


@operation(name="list_roles_as_operator")
async def list_roles_as_operator(here: AsOperator, body: GuildNamed) -> Roles:
    """List a guild's roles."""
    guild_id = await find_guild_id(here.world, body.guild)
    return Roles(await _ask(here, "list_guild_roles", {"guild_id": guild_id}))


@operation(name="grant_role")
async def grant_role(here: AsOperator, body: RoleGiven) -> Done:
    """Give a member a role."""
    return await _give(here, body, "grant_role", "add_guild_member_role")


@operation(name="revoke_role")
async def revoke_role(here: AsOperator, body: RoleGiven) -> Done:
    """Remove a role from a member."""
    return await _give(here, body, "revoke_role", "delete_guild_member_role")


async def _give(here: AsOperator, body: RoleGiven, action: str, name: str) -> Done:
    where = await _in_guild(here.world, body)
    snapshot = (await here.world.home(where["guild_id"])).snapshot
    roles = {} if snapshot is None else snapshot.roles
    role_id = _named(roles.values(), "role", body.role, UNKNOWN_ROLE)
    await write_down(here, action, where["user_id"])
    await _ask(here, name, {**where, "role_id": role_id})
    return Done(str(role_id))


def _named(nouns: Iterable[Role | Emoji | Sticker], what: str, text: str, unknown: Error) -> int:
    """Return the ID of the only thing with this name or ID, or refuse."""
    found = [each.id for each in nouns if text in (each.name, str(each.id))]
    if not found:
        raise Refused(unknown)
    if len(found) > 1:
        said = f"Several {what}s have it: {', '.join(map(str, found))}."
        raise invalid_form(((what,), f"{what.upper()}_AMBIGUOUS", said))
    return found[0]


# Emojis and stickers


@operation(name="list_emojis_as_operator")
async def list_emojis_as_operator(here: AsOperator, body: GuildNamed) -> Emojis:
    """List a guild's emojis and their creators."""
    guild_id = await find_guild_id(here.world, body.guild)
    return Emojis(await _ask(here, "list_guild_emojis", {"guild_id": guild_id}))


@operation(name="delete_emoji")
async def delete_emoji(here: AsOperator, body: EmojiNamed) -> Done:
    """Delete an emoji and its picture. Messages keep its name."""
    guild_id = await find_guild_id(here.world, body.guild)
    snapshot = (await here.world.home(guild_id)).snapshot
    emojis = {} if snapshot is None else snapshot.emojis
    emoji_id = _named(emojis.values(), "emoji", body.emoji, UNKNOWN_EMOJI)
    await write_down(here, "delete_emoji", guild_id)
    await _ask(here, "delete_guild_emoji", {"guild_id": guild_id, "emoji_id": emoji_id})
    return Done(str(emoji_id))


@operation(name="list_stickers_as_operator")
async def list_stickers_as_operator(here: AsOperator, body: GuildNamed) -> Stickers:
    """List a guild's stickers and their creators."""
    guild_id = await find_guild_id(here.world, body.guild)
    return Stickers(await _ask(here, "list_guild_stickers", {"guild_id": guild_id}))


@operation(name="delete_sticker")
async def delete_sticker(here: AsOperator, body: StickerNamed) -> Done:
    """Delete a sticker and its picture. Messages keep its name."""
    guild_id = await find_guild_id(here.world, body.guild)
    snapshot = (await here.world.home(guild_id)).snapshot
    stickers = {} if snapshot is None else snapshot.stickers
    sticker_id = _named(stickers.values(), "sticker", body.sticker, UNKNOWN_STICKER)
    await write_down(here, "delete_sticker", guild_id)
    await _ask(here, "delete_guild_sticker", {"guild_id": guild_id, "sticker_id": sticker_id})
    return Done(str(sticker_id))


# Bans


@operation(name="list_bans_as_operator")
async def list_bans_as_operator(here: AsOperator, body: GuildPage) -> Bans:
    """List a guild's bans, by user ID."""
    guild_id = await find_guild_id(here.world, body.guild)
    query = BansQuery(limit=body.limit, after=body.after)
    return Bans(await _ask(here, "list_guild_bans", {"guild_id": guild_id}, query=query))


@operation(name="add_ban")
async def add_ban(here: AsOperator, body: BanAdd) -> Done:
    """Ban a user from a guild. The user need not be a member."""
    where = await _in_guild(here.world, body)
    await write_down(here, "add_ban", where["user_id"])
    form = BanPut(delete_message_seconds=body.delete_message_seconds)
    await _ask(here, "ban_user_from_guild", where, form, reason=body.reason)
    return Done(str(where["user_id"]))


@operation(name="remove_ban")
async def remove_ban(here: AsOperator, body: GuildGiven) -> Done:
    """Lift a ban."""
    where = await _in_guild(here.world, body)
    await write_down(here, "remove_ban", where["user_id"])
    await _ask(here, "unban_user_from_guild", where)
    return Done(str(where["user_id"]))


# Messages


@operation(name="show_message")
async def show_message(here: AsOperator, body: MessageNamed) -> MessageShown:
    """Read one message, after recording it in the operator log."""
    private = await _is_private(here.world, body.channel)
    await write_down(here, "read_private_messages" if private else "read_messages", body.channel)
    where = {"channel_id": body.channel, "message_id": body.message}
    return MessageShown(private, await _ask(here, "get_message", where))


@operation(name="delete_message_as_operator")
async def delete_message_as_operator(here: AsOperator, body: MessageNamed) -> Done:
    """Delete a message of any channel, also a damaged one."""
    await _is_private(here.world, body.channel)
    await write_down(here, "delete_message", body.channel)
    where = {"channel_id": body.channel, "message_id": body.message}
    try:
        await _ask(here, "delete_message", where)
    except Refused as refused:
        if refused.error is not UNKNOWN_MESSAGE:
            raise
        await call(here.world, OPERATIONS["delete_damaged_message"], SYSTEM, where)
    return Done(str(body.message))


@operation(name="delete_damaged_message")
async def delete_damaged_message(here: InChannel) -> None:
    """Delete a message that cannot be read; its author is unknown, so no member may do this."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    channel_id, message_id = here.channel.id, int(here.params["message_id"])
    entry = Entry(Kind.DELETE, channel_id, message_id)
    try:
        await here.world.post(here.home, entry, MessageDelete(channel_id, message_id))
    except Missing as error:
        raise Refused(UNKNOWN_MESSAGE) from error


async def _is_private(world: World, channel_id: int) -> bool:
    key = await world.home_of(channel_id)
    if key is None:
        raise Refused(UNKNOWN_CHANNEL)
    return key == channel_id
