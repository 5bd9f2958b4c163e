"""Operator actions on guilds, members, sessions and messages.

Each one writes to the operator log, then calls the regular operation. The guild's audit log shows
no user for it, because no member acted.
"""

from collections.abc import Iterable, Mapping
from typing import Annotated, TypeVar

from msgspec import Meta, Struct

from hearth.actions.bots.developer_portal import rotate_bot_token
from hearth.actions.community.ownership import delete_guild, update_guild
from hearth.actions.guilds.bans import ban_user_from_guild, list_guild_bans, unban_user_from_guild
from hearth.actions.guilds.invites import create_channel_invite, invite_revoke, list_guild_invites
from hearth.actions.guilds.members import list_guild_members, search_guild_members
from hearth.actions.guilds.roles import (
    add_guild_member_role,
    delete_guild_member_role,
    list_guild_roles,
)
from hearth.actions.messages.delete import delete_message
from hearth.actions.messages.expressions.emojis import delete_guild_emoji, list_guild_emojis
from hearth.actions.messages.expressions.stickers import delete_guild_sticker, list_guild_stickers
from hearth.actions.messages.history import get_message
from hearth.actions.moderation.undo.expiry import erase_deletions
from hearth.actions.operator.operator_log import log_operator_action
from hearth.actions.operator.provisioning import (
    CreatedToken,
    GuildSelector,
    UserSelector,
    find_guild_id,
    find_user,
)
from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.revocation import plan_revocation
from hearth.actions.users.auth.tokens import session_id_hash
from hearth.core.errors import (
    INVALID_ACCOUNT_TYPE,
    UNAUTHORIZED,
    UNKNOWN_CHANNEL,
    UNKNOWN_EMOJI,
    UNKNOWN_MESSAGE,
    UNKNOWN_ROLE,
    UNKNOWN_STICKER,
    ApiError,
    ErrorSpec,
    invalid_form,
)
from hearth.core.guilds.bans import BanObject, BanPut, BansQuery, DeleteSeconds
from hearth.core.guilds.forms import GuildPatch
from hearth.core.guilds.invites import InviteCreateForm, InviteObject
from hearth.core.guilds.members import MemberObject, MemberSearchQuery, MembersQuery
from hearth.core.guilds.ownership import OwnerProof
from hearth.core.guilds.roles import Role, RoleObject
from hearth.core.ids import MAX_ID
from hearth.core.messages.events import MessageDelete
from hearth.core.messages.expressions.emojis import Emoji, EmojiObject
from hearth.core.messages.expressions.stickers import Sticker, StickerObject
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.models import MessageObject
from hearth.core.moderation.notices import SHOW_REASON_PARAM
from hearth.core.operations import OPERATOR, SYSTEM, Handler, operation
from hearth.core.serialization import Snowflake
from hearth.core.users.auth.access import Trigger
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, OperatorScope, SystemUserScope

T = TypeVar("T")

AfterId = Annotated[int, Meta(ge=0, le=MAX_ID)]
PageLimit = Annotated[int, Meta(ge=1, le=1000)]


class AffectedId(Struct):
    """The ID of the affected object, or an invite code."""

    id: str


class EndedSessionCount(Struct):
    """The number of ended sessions."""

    ended: int


class EndSessionsForm(UserSelector):
    """Ends one session of a user, by its listed ID, or all of them."""

    session: str | None = None


class SessionSelector(Struct):
    """The session to end; None ends all."""

    session: str | None = None


class GuildPageForm(GuildSelector):
    """A page of up to `limit` users of a guild, with IDs above `after`."""

    after: AfterId = 0
    limit: PageLimit = 100


class MemberPageForm(GuildPageForm):
    """A page of members. `query` searches by name prefix, and returns a single page."""

    query: Annotated[str, Meta(max_length=100)] = ""


class MemberSelector(GuildSelector):
    """A guild and a user."""

    user: str


class MemberRoleForm(MemberSelector):
    """A guild's role, by name or ID, and a member."""

    role: str


class EmojiSelector(GuildSelector):
    """A guild's emoji, by name or ID."""

    emoji: str


class StickerSelector(GuildSelector):
    """A guild's sticker, by name or ID."""

    sticker: str


class AdminBanForm(MemberSelector):
    """The user to ban, the reason, and the period whose messages are deleted.

    The banned user can read the reason only with `show_reason`.
    """

    reason: Annotated[str, Meta(max_length=512)] | None = None
    delete_message_seconds: DeleteSeconds = 0
    show_reason: bool = False


class AdminInviteForm(Struct):
    """The channel of a new invite, its lifetime in seconds and its maximum uses; 0 is no limit."""

    channel: Snowflake
    max_age: Annotated[int, Meta(ge=0, le=60 * 24 * 3600)] = 24 * 3600
    max_uses: Annotated[int, Meta(ge=0, le=100)] = 0


class InviteSelector(Struct):
    """An invite by its code."""

    code: str


class MessageSelector(Struct):
    """A message, by the IDs of its channel and its own."""

    channel: Snowflake
    message: Snowflake


class AdminMemberList(Struct):
    """Members, by ID."""

    members: list[MemberObject]


class AdminInviteList(Struct):
    """Invites."""

    invites: list[InviteObject]


class AdminRoleList(Struct):
    """Roles."""

    roles: list[RoleObject]


class AdminBanList(Struct):
    """Bans, by user ID."""

    bans: list[BanObject]


class AdminEmojiList(Struct):
    """Emojis."""

    emojis: list[EmojiObject]


class AdminStickerList(Struct):
    """Stickers."""

    stickers: list[StickerObject]


class AdminMessageDetails(Struct):
    """A message as its readers see it. `private` is true for DMs and groups."""

    private: bool
    message: MessageObject


async def _call_as_operator(
    scope: OperatorScope,
    handler: Handler[T],
    params: Mapping[str, int | str],
    body: Struct | None = None,
    query: Struct | None = None,
    reason: str | None = None,
) -> T:
    """Call a regular operation with the operator's privileges, and return its result."""
    return await dispatch(scope.runtime, handler, OPERATOR, params, body, query, reason)


async def _resolve_member(runtime: Runtime, body: MemberSelector) -> dict[str, int]:
    guild_id = await find_guild_id(runtime, body.guild)
    return {"guild_id": guild_id, "user_id": (await find_user(runtime, body.user)).id}


# Sessions and tokens


@operation()
async def end_sessions(scope: OperatorScope, body: EndSessionsForm) -> EndedSessionCount:
    """End one or all sessions of a user or bot. Their tokens stop working."""
    user = await find_user(scope.runtime, body.user)
    await log_operator_action(scope, "end_sessions", user.id)
    return EndedSessionCount(await _end_sessions(scope, user.id, body.session))


@operation()
async def reset_bot_token(scope: OperatorScope, body: UserSelector) -> CreatedToken:
    """Replace all tokens of a bot by a new one."""
    user = await find_user(scope.runtime, body.user)
    if not user.bot:
        raise ApiError(INVALID_ACCOUNT_TYPE)
    await log_operator_action(scope, "reset_bot_token", user.id)
    return CreatedToken((await rotate_bot_token(scope.runtime, user.id)).token)


async def _end_sessions(scope: OperatorScope, user_id: int, session: str | None) -> int:
    form = SessionSelector(session)
    result = await dispatch(scope.runtime, end_sessions_of, SYSTEM, {"user_id": user_id}, form)
    return result.ended


@operation(lock="call")
async def end_sessions_of(scope: SystemUserScope, body: SessionSelector) -> EndedSessionCount:
    """End a user's sessions and close their connections.

    Runs under the lock of the user's aggregate.
    """
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    tokens = await runtime.metadata.user_tokens(user_id)
    revoked = [token for token in tokens if body.session in (None, session_id_hash(token.hash))]
    if body.session is not None and not revoked:
        raise invalid_form((("session",), "INVALID_SESSION", "There is no such session."))
    trigger = Trigger.FULL_LOGOUT if body.session is None else Trigger.DEVICE_LOGOUT
    plan = await plan_revocation(scope, trigger, sessions=revoked)
    await runtime.load_users([user_id])
    if not runtime.user(user_id).bot:
        plan.record(await build_security_event(scope, "operator_action", "logout", is_quiet=True))
    await plan.commit()
    return EndedSessionCount(len(revoked))


# Guilds


@operation()
async def list_members_as_operator(scope: OperatorScope, body: MemberPageForm) -> AdminMemberList:
    """List a guild's members by ID, or search them by name."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    if body.query:
        search = MemberSearchQuery(query=body.query, limit=body.limit, match_part=True)
        result = await _call_as_operator(
            scope, search_guild_members, {"guild_id": guild_id}, query=search
        )
        return AdminMemberList([] if body.after else result)
    query = MembersQuery(limit=body.limit, after=body.after)
    return AdminMemberList(
        await _call_as_operator(scope, list_guild_members, {"guild_id": guild_id}, query=query)
    )


@operation()
async def delete_guild_as_operator(scope: OperatorScope, body: GuildSelector) -> AffectedId:
    """Delete a guild and everything in it. Only an operator can restore it."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    await log_operator_action(scope, "delete_guild", guild_id)
    await _call_as_operator(scope, delete_guild, {"guild_id": guild_id}, OwnerProof())
    return AffectedId(str(guild_id))


@operation()
async def erase_deleted_as_operator(scope: OperatorScope, body: GuildSelector) -> AffectedId:
    """Erase a guild's deleted channels, roles and messages before their retention ends."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    await log_operator_action(scope, "erase_deleted", guild_id)
    await dispatch(scope.runtime, erase_deletions, SYSTEM, {"guild_id": guild_id})
    return AffectedId(str(guild_id))


@operation()
async def transfer_guild(scope: OperatorScope, body: MemberSelector) -> AffectedId:
    """Make a member the owner of a guild. Bots cannot own guilds."""
    params = await _resolve_member(scope.runtime, body)
    await log_operator_action(scope, "transfer_guild", params["guild_id"])
    form = GuildPatch(owner_id=params["user_id"])
    await _call_as_operator(scope, update_guild, {"guild_id": params["guild_id"]}, form)
    return AffectedId(str(params["guild_id"]))


# Invites


@operation()
async def list_invites_as_operator(scope: OperatorScope, body: GuildSelector) -> AdminInviteList:
    """List a guild's invites and their uses."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    return AdminInviteList(
        await _call_as_operator(scope, list_guild_invites, {"guild_id": guild_id})
    )


@operation()
async def create_invite(scope: OperatorScope, body: AdminInviteForm) -> AffectedId:
    """Create an invite to a channel. Return its code."""
    await log_operator_action(scope, "create_invite", body.channel)
    form = InviteCreateForm(max_age=body.max_age, max_uses=body.max_uses, unique=True)
    invite = await _call_as_operator(
        scope, create_channel_invite, {"channel_id": body.channel}, form
    )
    return AffectedId(invite.code)


@operation()
async def delete_invite(scope: OperatorScope, body: InviteSelector) -> AffectedId:
    """Revoke an invite."""
    invite = await scope.runtime.metadata.invite(body.code)
    await log_operator_action(scope, "delete_invite", invite.channel_id if invite else 0)
    await _call_as_operator(scope, invite_revoke, {"code": body.code})
    return AffectedId(body.code)


# Roles


@operation()
async def list_roles_as_operator(scope: OperatorScope, body: GuildSelector) -> AdminRoleList:
    """List a guild's roles."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    return AdminRoleList(await _call_as_operator(scope, list_guild_roles, {"guild_id": guild_id}))


@operation()
async def grant_role(scope: OperatorScope, body: MemberRoleForm) -> AffectedId:
    """Give a member a role."""
    return await _change_role(scope, body, "grant_role", add_guild_member_role)


@operation()
async def revoke_role(scope: OperatorScope, body: MemberRoleForm) -> AffectedId:
    """Remove a role from a member."""
    return await _change_role(scope, body, "revoke_role", delete_guild_member_role)


async def _change_role(
    scope: OperatorScope, body: MemberRoleForm, action: str, handler: Handler[None]
) -> AffectedId:
    params = await _resolve_member(scope.runtime, body)
    snapshot = await scope.runtime.load_membership(params["guild_id"], ())
    roles = {} if snapshot is None else snapshot.roles
    role_id = _resolve_name(roles.values(), "role", body.role, UNKNOWN_ROLE)
    await log_operator_action(scope, action, params["user_id"])
    await _call_as_operator(scope, handler, {**params, "role_id": role_id})
    return AffectedId(str(role_id))


def _resolve_name(
    entities: Iterable[Role | Emoji | Sticker], field: str, text: str, unknown: ErrorSpec
) -> int:
    """Return the ID of the one entity with this name or ID. Raises `ApiError` otherwise."""
    matches = [entity.id for entity in entities if text in (entity.name, str(entity.id))]
    if not matches:
        raise ApiError(unknown)
    if len(matches) > 1:
        message = f"Several {field}s match: {', '.join(map(str, matches))}."
        raise invalid_form(((field,), f"{field.upper()}_AMBIGUOUS", message))
    return matches[0]


# Emojis and stickers


@operation()
async def list_emojis_as_operator(scope: OperatorScope, body: GuildSelector) -> AdminEmojiList:
    """List a guild's emojis and their creators."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    return AdminEmojiList(await _call_as_operator(scope, list_guild_emojis, {"guild_id": guild_id}))


@operation()
async def delete_emoji(scope: OperatorScope, body: EmojiSelector) -> AffectedId:
    """Delete an emoji and its image. Messages keep its name."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    snapshot = (await scope.runtime.load_aggregate(guild_id, members=())).snapshot
    emojis = {} if snapshot is None else snapshot.emojis
    emoji_id = _resolve_name(emojis.values(), "emoji", body.emoji, UNKNOWN_EMOJI)
    await log_operator_action(scope, "delete_emoji", guild_id)
    await _call_as_operator(scope, delete_guild_emoji, {"guild_id": guild_id, "emoji_id": emoji_id})
    return AffectedId(str(emoji_id))


@operation()
async def list_stickers_as_operator(scope: OperatorScope, body: GuildSelector) -> AdminStickerList:
    """List a guild's stickers and their creators."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    return AdminStickerList(
        await _call_as_operator(scope, list_guild_stickers, {"guild_id": guild_id})
    )


@operation()
async def delete_sticker(scope: OperatorScope, body: StickerSelector) -> AffectedId:
    """Delete a sticker and its image. Messages keep its name."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    snapshot = (await scope.runtime.load_aggregate(guild_id, members=())).snapshot
    stickers = {} if snapshot is None else snapshot.stickers
    sticker_id = _resolve_name(stickers.values(), "sticker", body.sticker, UNKNOWN_STICKER)
    await log_operator_action(scope, "delete_sticker", guild_id)
    await _call_as_operator(
        scope, delete_guild_sticker, {"guild_id": guild_id, "sticker_id": sticker_id}
    )
    return AffectedId(str(sticker_id))


# Bans


@operation()
async def list_bans_as_operator(scope: OperatorScope, body: GuildPageForm) -> AdminBanList:
    """List a guild's bans, by user ID."""
    guild_id = await find_guild_id(scope.runtime, body.guild)
    query = BansQuery(limit=body.limit, after=body.after)
    return AdminBanList(
        await _call_as_operator(scope, list_guild_bans, {"guild_id": guild_id}, query=query)
    )


@operation()
async def add_ban(scope: OperatorScope, body: AdminBanForm) -> AffectedId:
    """Ban a user from a guild. The user need not be a member."""
    params = await _resolve_member(scope.runtime, body)
    await log_operator_action(scope, "add_ban", params["user_id"])
    if body.show_reason:
        params[SHOW_REASON_PARAM] = 1
    form = BanPut(delete_message_seconds=body.delete_message_seconds)
    await _call_as_operator(scope, ban_user_from_guild, params, form, reason=body.reason)
    return AffectedId(str(params["user_id"]))


@operation()
async def remove_ban(scope: OperatorScope, body: MemberSelector) -> AffectedId:
    """Lift a ban."""
    params = await _resolve_member(scope.runtime, body)
    await log_operator_action(scope, "remove_ban", params["user_id"])
    await _call_as_operator(scope, unban_user_from_guild, params)
    return AffectedId(str(params["user_id"]))


# Messages


@operation()
async def show_message(scope: OperatorScope, body: MessageSelector) -> AdminMessageDetails:
    """Read one message, after recording it in the operator log."""
    private = await _is_dm(scope.runtime, body.channel)
    await log_operator_action(
        scope, "read_private_messages" if private else "read_messages", body.channel
    )
    params = {"channel_id": body.channel, "message_id": body.message}
    return AdminMessageDetails(private, await _call_as_operator(scope, get_message, params))


@operation()
async def delete_message_as_operator(scope: OperatorScope, body: MessageSelector) -> AffectedId:
    """Delete a message in any channel, even a corrupt one."""
    await _is_dm(scope.runtime, body.channel)
    await log_operator_action(scope, "delete_message", body.channel)
    params = {"channel_id": body.channel, "message_id": body.message}
    try:
        await _call_as_operator(scope, delete_message, params)
    except ApiError as exc:
        if exc.error is not UNKNOWN_MESSAGE:
            raise
        await dispatch(scope.runtime, delete_damaged_message, SYSTEM, params)
    return AffectedId(str(body.message))


@operation()
async def delete_damaged_message(scope: ChannelScope) -> None:
    """Delete a message that cannot be read; its author is unknown, so no member may do this."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    channel_id, message_id = scope.channel.id, int(scope.params["message_id"])
    entry = LogEntry(EntryKind.DELETE, channel_id, message_id)
    try:
        await scope.runtime.append(scope.aggregate, entry, MessageDelete(channel_id, message_id))
    except EntryNotFoundError as error:
        raise ApiError(UNKNOWN_MESSAGE) from error


async def _is_dm(runtime: Runtime, channel_id: int) -> bool:
    if await runtime.aggregate_id_of(channel_id) is None:
        raise ApiError(UNKNOWN_CHANNEL)
    return await runtime.is_dm(channel_id)
