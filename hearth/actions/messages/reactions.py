"""Reactions to messages (Discord reference, "Message resource", from "Create Reaction")."""

from hearth.actions.messages.render import fetch_message, load_message
from hearth.actions.messages.role_menu_sync import seed_reactions
from hearth.actions.messages.role_menus import pick_by_reaction
from hearth.actions.messages.thread_activity import require_unlocked
from hearth.core.errors import (
    MAX_REACTIONS,
    REACTION_BLOCKED,
    UNKNOWN_EMOJI,
    UNKNOWN_MESSAGE,
    ApiError,
    missing_permissions,
)
from hearth.core.events.base import Event
from hearth.core.ids import MAX_ID
from hearth.core.messages.events import (
    ReactionAdd,
    ReactionRemove,
    ReactionRemoveAll,
    ReactionRemoveEmoji,
)
from hearth.core.messages.log import (
    EntryExistsError,
    EntryKind,
    EntryLimitError,
    EntryNotFoundError,
    LogEntry,
)
from hearth.core.messages.reactions import (
    MAX_MESSAGE_REACTIONS,
    REACTION_PREFIX,
    ReactionEmoji,
    ReactionsQuery,
    emoji_from_mark,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.text.emoji import CUSTOM_EMOJI_PATTERN, normalize_emoji
from hearth.core.users.models import User, UserObject, user_json
from hearth.core.users.relationships import RelationshipType
from hearth.runtime.scopes import ChannelScope, MessageScope

PATH = "/channels/{channel_id}/messages/{message_id}/reactions"
REACTION_RATE = Rate(1, per=0.25)
"""Matches Discord's limit, which bots that add several reactions expect."""


@operation(
    "PUT",
    f"{PATH}/{{emoji_name}}/@me",
    needs=P.READ_MESSAGE_HISTORY,
    rate=REACTION_RATE,
    guests=True,
)
async def add_my_message_reaction(scope: MessageScope, message_id: int, emoji_name: str) -> None:
    """React to a message. The first reaction with an emoji needs ADD_REACTIONS."""
    assert scope.member is not None
    scope.require_unarchived()
    require_unlocked(scope)
    runtime, member = scope.runtime, scope.member
    emoji = _parse_emoji(scope, emoji_name)
    menu = scope.snapshot.role_menus.get(message_id)
    if menu is not None and not menu.reactions.keys() <= scope.snapshot.roles.keys():
        await seed_reactions(scope, message_id)  # Earlier releases left a deleted role's emoji.
    if menu is not None and await pick_by_reaction(scope, menu, emoji, is_wanted=True):
        return
    message = await load_message(scope, message_id)
    author = message.author_id
    if await runtime.relationships.get_type(author, member.user_id) == RelationshipType.BLOCKED:
        raise ApiError(REACTION_BLOCKED)
    if emoji.id is not None:
        # Everyone may join an existing reaction, even with the emoji of another guild.
        emoji = await _find_existing_emoji(scope, message_id, emoji) or await usable_emoji(
            scope, emoji.id
        )
    can_add = scope.has_permission(P.ADD_REACTIONS)
    guild = scope.snapshot.guild
    event = ReactionAdd(
        scope.channel.id,
        message_id,
        member.user_id,
        emoji,
        author,
        None if guild is None else member,
    )
    entry = LogEntry(
        EntryKind.MARK,
        scope.channel.id,
        message_id,
        name=emoji.mark,
        user_id=member.user_id,
        at_ms=runtime.wall_ms(),
        limit=MAX_MESSAGE_REACTIONS if can_add else 0,
        label=emoji.label,
    )
    try:
        await runtime.append(scope.aggregate, entry, event)
    except EntryExistsError:
        return
    except EntryNotFoundError as error:
        raise ApiError(UNKNOWN_MESSAGE) from error
    except EntryLimitError as error:
        raise (
            ApiError(MAX_REACTIONS) if can_add else missing_permissions(P.ADD_REACTIONS)
        ) from error


@operation("DELETE", f"{PATH}/{{emoji_name}}/@me", rate=REACTION_RATE, guests=True)
async def delete_my_message_reaction(scope: MessageScope, message_id: int, emoji_name: str) -> None:
    """Remove your own reaction."""
    await _remove_reaction(scope, message_id, emoji_name, scope.caller.user_id)


@operation(
    "DELETE", f"{PATH}/{{emoji_name}}/{{user_id}}", needs=P.MANAGE_MESSAGES, rate=REACTION_RATE
)
async def delete_user_message_reaction(
    scope: MessageScope, message_id: int, emoji_name: str, user_id: int
) -> None:
    """Remove the reaction of another user."""
    await _remove_reaction(scope, message_id, emoji_name, user_id)


@operation(
    "GET", f"{PATH}/{{emoji_name}}", needs=P.READ_MESSAGE_HISTORY, runs_on="any_worker", guests=True
)
async def list_message_reactions_by_emoji(
    scope: MessageScope, message_id: int, emoji_name: str, query: ReactionsQuery
) -> list[UserObject]:
    """List the users who reacted with an emoji, by ID. Super reactions (type 1) are unsupported."""
    emoji = _parse_emoji(scope, emoji_name)
    await fetch_message(scope, message_id)
    if query.type:
        return []
    runtime = scope.runtime
    users = await runtime.log.mark_users(
        scope.channel.id, message_id, emoji.mark, query.after or 0, query.limit
    )
    await runtime.load_users(users)
    return [user_json(_get_reactor(scope, user_id)) for user_id in users]


def _get_reactor(scope: ChannelScope, user_id: int) -> User:
    """Return the user behind a reaction. A role menu's own reactions are the guild's."""
    guild = scope.snapshot.guild
    if guild is not None and user_id == guild.id:
        return User(id=guild.id, username=guild.name, bot=True)
    return scope.runtime.user(user_id)


@operation("DELETE", PATH, needs=P.MANAGE_MESSAGES, rate=REACTION_RATE)
async def delete_all_message_reactions(scope: MessageScope, message_id: int) -> None:
    """Remove all reactions to a message."""
    await load_message(scope, message_id)
    entry = LogEntry(EntryKind.CLEAR, scope.channel.id, message_id, name=REACTION_PREFIX)
    await _remove_marks(scope, entry, ReactionRemoveAll(scope.channel.id, message_id))


@operation("DELETE", f"{PATH}/{{emoji_name}}", needs=P.MANAGE_MESSAGES, rate=REACTION_RATE)
async def delete_all_message_reactions_by_emoji(
    scope: MessageScope, message_id: int, emoji_name: str
) -> None:
    """Remove all reactions to a message with one emoji."""
    emoji = await _emoji_on_message(scope, message_id, _parse_emoji(scope, emoji_name))
    entry = LogEntry(EntryKind.CLEAR, scope.channel.id, message_id, name=emoji.mark)
    await _remove_marks(scope, entry, ReactionRemoveEmoji(scope.channel.id, message_id, emoji))


async def _remove_reaction(
    scope: ChannelScope, message_id: int, emoji_name: str, user_id: int
) -> None:
    emoji = await _emoji_on_message(scope, message_id, _parse_emoji(scope, emoji_name))
    menu = scope.snapshot.role_menus.get(message_id)
    is_own = user_id == scope.caller.user_id  # Managing messages doesn't include taking roles.
    if menu is not None and is_own and await pick_by_reaction(scope, menu, emoji, is_wanted=False):
        return
    entry = LogEntry(
        EntryKind.UNMARK, scope.channel.id, message_id, name=emoji.mark, user_id=user_id
    )
    await _remove_marks(scope, entry, ReactionRemove(scope.channel.id, message_id, user_id, emoji))


async def _remove_marks(scope: ChannelScope, entry: LogEntry, event: Event) -> None:
    """Remove reactions and publish the event, unless there are none."""
    try:
        await scope.runtime.append(scope.aggregate, entry, event)
    except EntryNotFoundError:
        return
    if entry.id in scope.snapshot.role_menus:
        await seed_reactions(scope, entry.id)


def _parse_emoji(scope: ChannelScope, text: str) -> ReactionEmoji:
    """Parse the emoji in a URL path, or raise 10014."""
    custom = CUSTOM_EMOJI_PATTERN.fullmatch(text)
    if custom is not None and int(custom[1]) <= MAX_ID:
        return emoji_from_mark(
            REACTION_PREFIX + str(int(custom[1])).encode(), b"s", scope.snapshot.emojis
        )
    normalized = normalize_emoji(text)
    if normalized is None:
        raise ApiError(UNKNOWN_EMOJI)
    return ReactionEmoji(None, normalized)


async def usable_emoji(scope: ChannelScope, emoji_id: int) -> ReactionEmoji:
    """Return a custom emoji if the caller may use it here; raise 10014 otherwise."""
    assert scope.member is not None
    if scope.caller.guest:
        raise ApiError(UNKNOWN_EMOJI)
    emoji = scope.snapshot.emojis.get(emoji_id)
    roles = scope.member.roles
    if emoji is None:
        emoji = await scope.runtime.metadata.emoji(emoji_id)
        if emoji is None:
            return await _application_emoji(scope, emoji_id)
        source = await scope.runtime.load_membership(emoji.guild_id, [scope.member.user_id])
        member = None if source is None else source.members.get(scope.member.user_id)
        if source is None or member is None:
            raise ApiError(UNKNOWN_EMOJI)
        roles = source.without_deleted_roles(member).roles
        scope.require(P.USE_EXTERNAL_EMOJIS)
    if not emoji.available or (emoji.roles and not {*emoji.roles} & {*roles}):
        raise ApiError(UNKNOWN_EMOJI)
    return ReactionEmoji(emoji.id, emoji.name, emoji.animated)


async def _application_emoji(scope: ChannelScope, emoji_id: int) -> ReactionEmoji:
    """Return an emoji of the calling bot's application, which needs no permission."""
    emoji = await scope.runtime.metadata.get_application_emoji(emoji_id)
    if emoji is None or emoji.application_id != scope.caller.user_id:
        raise ApiError(UNKNOWN_EMOJI)
    return ReactionEmoji(emoji.id, emoji.name, emoji.animated)


async def _emoji_on_message(
    scope: ChannelScope, message_id: int, emoji: ReactionEmoji
) -> ReactionEmoji:
    """Return the emoji as the message shows it; raise 10008 if there is no such message."""
    await load_message(scope, message_id)
    if emoji.id is None:
        return emoji
    return await _find_existing_emoji(scope, message_id, emoji) or emoji


async def _find_existing_emoji(
    scope: ChannelScope, message_id: int, emoji: ReactionEmoji
) -> ReactionEmoji | None:
    """Return a guild's emoji as the message shows it, or None if nobody has reacted with it."""
    marks_by_id = await scope.runtime.log.load_marks(scope.channel.id, [message_id], 0)
    for tally in marks_by_id[message_id].tallies if message_id in marks_by_id else ():
        if tally.name == emoji.mark:
            return emoji_from_mark(tally.name, tally.label, scope.snapshot.emojis)
    return None
