"""Checks the poll of a new message, and notes when it ends."""

from hearth.actions.messages.reactions import usable_emoji
from hearth.core.emoji import spelled
from hearth.core.errors import POLL_STAYS, UNKNOWN_EMOJI, Refused, invalid_form
from hearth.core.models.messages import FieldsWithPoll, Message, MessageFields, MessageFlag
from hearth.core.models.polls import (
    DEFAULT_HOURS,
    OpenPoll,
    Poll,
    PollAnswer,
    PollCreate,
    PollEmoji,
)
from hearth.core.models.reactions import ReactionEmoji
from hearth.core.permissions import P
from hearth.core.wire import Problem
from hearth.world.scopes import InChannel
from hearth.world.world import World

HOUR_MS = 3_600_000


async def compose_poll(here: InChannel, asked: PollCreate) -> Poll:
    """Return the poll that a request describes; refuse emojis that the caller cannot use."""
    here.require(P.SEND_POLLS)
    answers: list[PollAnswer] = []
    problems: list[Problem] = []
    for index, answer in enumerate(asked.answers):
        text, wish = (answer.poll_media.text or "").strip(), answer.poll_media.emoji
        if wish is None or not (wish.id or wish.name):
            answers.append(PollAnswer(text))
        elif (emoji := await _emoji(here, wish)) is not None:
            answers.append(PollAnswer(text, emoji.name, emoji.id, emoji.animated))
        else:
            path = ("poll", "answers", index, "poll_media", "emoji")
            problems.append((path, "POLL_INVALID_EMOJI", "Unknown emoji"))
    if problems:
        raise invalid_form(*problems)
    return Poll(
        question=asked.question.text.strip(),
        answers=tuple(answers),
        ends_at_ms=here.world.wall_ms() + (asked.duration or DEFAULT_HOURS) * HOUR_MS,
        multiselect=bool(asked.allow_multiselect),
    )


async def edited_poll(here: InChannel, before: Message, body: MessageFields) -> Poll | None:
    """Return the poll that an edit adds, and note its end. Only a deferred answer can get one."""
    if not isinstance(body, FieldsWithPoll) or body.poll is None:
        return None
    if not before.flags & MessageFlag.LOADING:
        raise Refused(POLL_STAYS)
    refuse_ephemeral(before.flags)
    poll = await compose_poll(here, body.poll)
    await note_end(here.world, before, poll.ends_at_ms)
    return poll


async def _emoji(here: InChannel, wish: PollEmoji) -> ReactionEmoji | None:
    """Return an emoji that the caller can use here. Callers with a token get the guild's only."""
    if not wish.id:
        name = spelled(wish.name or "")
        return None if name is None else ReactionEmoji(None, name)
    if here.member is None:
        own = here.snapshot.emojis.get(wish.id)
        return None if own is None else ReactionEmoji(own.id, own.name, own.animated)
    try:
        return await usable_emoji(here, wish.id)
    except Refused as refused:
        if refused.error is UNKNOWN_EMOJI:
            return None
        raise


def refuse_ephemeral(flags: int) -> None:
    """Refuse a poll in a message with these flags if only one person would see it."""
    if flags & MessageFlag.EPHEMERAL:
        text = "An ephemeral message cannot have a poll."
        raise invalid_form((("poll",), "POLL_EPHEMERAL", text))


async def note_end(world: World, message: Message, ends_at_ms: int) -> None:
    """Store when the poll of a message ends. Call this first: a row without a poll is harmless."""
    row = OpenPoll(message_id=message.id, channel_id=message.channel_id, ends_at_ms=ends_at_ms)
    await world.write([row])
