"""Reactions to messages (Discord reference, "Message resource", from "Create Reaction")."""

from hearth.actions.messages.in_threads import require_unlocked
from hearth.actions.messages.reading import fetch_message, message_of
from hearth.core.emoji import CUSTOM, spelled
from hearth.core.errors import (
    MAX_REACTIONS,
    REACTION_BLOCKED,
    UNKNOWN_EMOJI,
    UNKNOWN_MESSAGE,
    Refused,
    lacking,
)
from hearth.core.events.base import Event
from hearth.core.events.messages import (
    ReactionAdd,
    ReactionRemove,
    ReactionRemoveAll,
    ReactionRemoveEmoji,
)
from hearth.core.ids import MAX_ID
from hearth.core.limits import Rate
from hearth.core.models.reactions import (
    FAMILY,
    MOST_REACTIONS,
    ReactionEmoji,
    ReactionsQuery,
    emoji_of,
)
from hearth.core.models.social import RelationshipType
from hearth.core.models.users import UserObject, user_json
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.ports.message_log import Entry, Exists, Kind, Missing, TooMany
from hearth.world.scopes import InChannel, InMessages

PATH = "/channels/{channel_id}/messages/{message_id}/reactions"
RATE = Rate(1, per=0.25)
"""Discord's limit. Bots that add several reactions in a row are made for it."""


@operation("PUT", f"{PATH}/{{emoji_name}}/@me", needs=P.READ_MESSAGE_HISTORY, rate=RATE)
async def add_my_message_reaction(here: InMessages, message_id: int, emoji_name: str) -> None:
    """React to a message. The first reaction with an emoji needs ADD_REACTIONS."""
    assert here.member is not None
    here.require_unarchived()
    require_unlocked(here)
    world, member = here.world, here.member
    emoji = _parse_emoji(here, emoji_name)
    message = message_of(here, message_id)
    author = message.author_id
    if await world.ties.of(author, member.user_id) == RelationshipType.BLOCKED:
        raise Refused(REACTION_BLOCKED)
    if emoji.id is not None:
        # Everybody may join an existing reaction, even with the emoji of another guild.
        emoji = await _existing(here, message_id, emoji) or await usable_emoji(here, emoji.id)
    may_add = here.may(P.ADD_REACTIONS)
    guild = here.snapshot.guild
    told = ReactionAdd(
        here.channel.id,
        message_id,
        member.user_id,
        emoji,
        author,
        None if guild is None else member,
    )
    entry = Entry(
        Kind.MARK,
        here.channel.id,
        message_id,
        name=emoji.mark,
        user_id=member.user_id,
        at_ms=world.wall_ms(),
        most=MOST_REACTIONS if may_add else 0,
        label=emoji.label,
    )
    try:
        await world.post(here.home, entry, told)
    except Exists:
        return
    except Missing as error:
        raise Refused(UNKNOWN_MESSAGE) from error
    except TooMany as error:
        raise (Refused(MAX_REACTIONS) if may_add else lacking(P.ADD_REACTIONS)) from error


@operation("DELETE", f"{PATH}/{{emoji_name}}/@me", rate=RATE)
async def delete_my_message_reaction(here: InMessages, message_id: int, emoji_name: str) -> None:
    """Remove your own reaction."""
    await _remove_reaction(here, message_id, emoji_name, here.who.user_id)


@operation("DELETE", f"{PATH}/{{emoji_name}}/{{user_id}}", needs=P.MANAGE_MESSAGES, rate=RATE)
async def delete_user_message_reaction(
    here: InMessages, message_id: int, emoji_name: str, user_id: int
) -> None:
    """Remove the reaction of another person."""
    await _remove_reaction(here, message_id, emoji_name, user_id)


@operation("GET", f"{PATH}/{{emoji_name}}", needs=P.READ_MESSAGE_HISTORY, anywhere=True)
async def list_message_reactions_by_emoji(
    here: InMessages, message_id: int, emoji_name: str, query: ReactionsQuery
) -> list[UserObject]:
    """The users who reacted with an emoji, by ID. Super reactions (type 1) do not exist."""
    emoji = _parse_emoji(here, emoji_name)
    await fetch_message(here, message_id)
    if query.type:
        return []
    world = here.world
    users = await world.log.marked(
        here.channel.id, message_id, emoji.mark, query.after or 0, query.limit
    )
    await world.load_users(users)
    return [user_json(world.user(user_id)) for user_id in users]


@operation("DELETE", PATH, needs=P.MANAGE_MESSAGES, rate=RATE)
async def delete_all_message_reactions(here: InMessages, message_id: int) -> None:
    """Remove all reactions to a message."""
    message_of(here, message_id)
    entry = Entry(Kind.CLEAR, here.channel.id, message_id, name=FAMILY)
    await _remove_marks(here, entry, ReactionRemoveAll(here.channel.id, message_id))


@operation("DELETE", f"{PATH}/{{emoji_name}}", needs=P.MANAGE_MESSAGES, rate=RATE)
async def delete_all_message_reactions_by_emoji(
    here: InMessages, message_id: int, emoji_name: str
) -> None:
    """Remove all reactions to a message with one emoji."""
    emoji = await _emoji_on_message(here, message_id, _parse_emoji(here, emoji_name))
    entry = Entry(Kind.CLEAR, here.channel.id, message_id, name=emoji.mark)
    await _remove_marks(here, entry, ReactionRemoveEmoji(here.channel.id, message_id, emoji))


async def _remove_reaction(here: InChannel, message_id: int, emoji_name: str, user_id: int) -> None:
    emoji = await _emoji_on_message(here, message_id, _parse_emoji(here, emoji_name))
    entry = Entry(Kind.UNMARK, here.channel.id, message_id, name=emoji.mark, user_id=user_id)
    await _remove_marks(here, entry, ReactionRemove(here.channel.id, message_id, user_id, emoji))


async def _remove_marks(here: InChannel, entry: Entry, told: Event) -> None:
    """Remove reactions and tell readers; do neither if there are none."""
    try:
        await here.world.post(here.home, entry, told)
    except Missing:
        return


def _parse_emoji(here: InChannel, text: str) -> ReactionEmoji:
    """Return the emoji that a path names; refuse other texts with 10014."""
    custom = CUSTOM.fullmatch(text)
    if custom is not None and int(custom[1]) <= MAX_ID:
        return emoji_of(FAMILY + str(int(custom[1])).encode(), b"s", here.snapshot.emojis)
    spelling = spelled(text)
    if spelling is None:
        raise Refused(UNKNOWN_EMOJI)
    return ReactionEmoji(None, spelling)


async def usable_emoji(here: InChannel, emoji_id: int) -> ReactionEmoji:
    """Return a custom emoji if the caller may use it here; refuse with 10014 otherwise."""
    assert here.member is not None
    emoji = here.snapshot.emojis.get(emoji_id)
    roles = here.member.roles
    if emoji is None:
        emoji = await here.world.directory.emoji(emoji_id)
        if emoji is None:
            return await _own_emoji(here, emoji_id)
        home = await here.world.home(emoji.guild_id)
        member = None if home.snapshot is None else home.snapshot.members.get(here.member.user_id)
        if member is None:
            raise Refused(UNKNOWN_EMOJI)
        roles = member.roles
        here.require(P.USE_EXTERNAL_EMOJIS)
    if not emoji.available or (emoji.roles and not {*emoji.roles} & {*roles}):
        raise Refused(UNKNOWN_EMOJI)
    return ReactionEmoji(emoji.id, emoji.name, emoji.animated)


async def _own_emoji(here: InChannel, emoji_id: int) -> ReactionEmoji:
    """Return an emoji of the calling bot's application, which needs no permission."""
    emoji = await here.world.directory.application_emoji(emoji_id)
    if emoji is None or emoji.application_id != here.who.user_id:
        raise Refused(UNKNOWN_EMOJI)
    return ReactionEmoji(emoji.id, emoji.name, emoji.animated)


async def _emoji_on_message(
    here: InChannel, message_id: int, emoji: ReactionEmoji
) -> ReactionEmoji:
    """Return the emoji as the message shows it; refuse with 10008 if there is no such message."""
    message_of(here, message_id)
    if emoji.id is None:
        return emoji
    return await _existing(here, message_id, emoji) or emoji


async def _existing(here: InChannel, message_id: int, emoji: ReactionEmoji) -> ReactionEmoji | None:
    """Return a guild's emoji as the message shows it, or None if nobody has reacted with it."""
    attached = await here.world.log.attached(here.channel.id, [message_id], 0)
    for tally in attached[message_id].tallies if message_id in attached else ():
        if tally.name == emoji.mark:
            return emoji_of(tally.name, tally.label, here.snapshot.emojis)
    return None
