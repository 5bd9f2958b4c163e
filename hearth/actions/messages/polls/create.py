"""Validating a new poll and scheduling its end."""

from hearth.actions.messages.reactions import usable_emoji
from hearth.core.errors import POLL_STAYS, UNKNOWN_EMOJI, ApiError, invalid_form
from hearth.core.messages.models import FieldsWithPoll, Message, MessageFields, MessageFlag
from hearth.core.messages.polls.models import (
    DEFAULT_DURATION_HOURS,
    OpenPoll,
    Poll,
    PollAnswer,
    PollCreate,
    PollEmoji,
)
from hearth.core.messages.reactions import ReactionEmoji
from hearth.core.permissions import P
from hearth.core.text.emoji import normalize_emoji
from hearth.core.validation import FormProblem
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope

HOUR_MS = 3_600_000


async def compose_poll(scope: ChannelScope, form: PollCreate) -> Poll:
    """Return the poll that a request describes; reject emojis that the caller cannot use."""
    scope.require(P.SEND_POLLS)
    answers: list[PollAnswer] = []
    problems: list[FormProblem] = []
    for index, answer in enumerate(form.answers):
        text, requested = (answer.poll_media.text or "").strip(), answer.poll_media.emoji
        if requested is None or not (requested.id or requested.name):
            answers.append(PollAnswer(text))
        elif (emoji := await _resolve_emoji(scope, requested)) is not None:
            answers.append(PollAnswer(text, emoji.name, emoji.id, emoji.animated))
        else:
            path = ("poll", "answers", index, "poll_media", "emoji")
            problems.append((path, "POLL_INVALID_EMOJI", "Unknown emoji"))
    if problems:
        raise invalid_form(*problems)
    return Poll(
        question=form.question.text.strip(),
        answers=tuple(answers),
        ends_at_ms=scope.runtime.wall_ms() + (form.duration or DEFAULT_DURATION_HOURS) * HOUR_MS,
        multiselect=bool(form.allow_multiselect),
        voter_count=0 if form.allow_multiselect else None,
    )


async def poll_from_edit(scope: ChannelScope, before: Message, body: MessageFields) -> Poll | None:
    """Return and schedule the poll that an edit adds. Only a deferred response can gain one."""
    if not isinstance(body, FieldsWithPoll) or body.poll is None:
        return None
    if not before.flags & MessageFlag.LOADING:
        raise ApiError(POLL_STAYS)
    reject_ephemeral_poll(before.flags)
    poll = await compose_poll(scope, body.poll)
    await schedule_poll_end(scope.runtime, before, poll.ends_at_ms)
    return poll


async def _resolve_emoji(scope: ChannelScope, requested: PollEmoji) -> ReactionEmoji | None:
    """Return an emoji that the caller may use. Webhooks cannot use external emojis."""
    if not requested.id:
        name = normalize_emoji(requested.name or "")
        return None if name is None else ReactionEmoji(None, name)
    if scope.member is None:
        guild_emoji = scope.snapshot.emojis.get(requested.id)
        return (
            None
            if guild_emoji is None
            else ReactionEmoji(guild_emoji.id, guild_emoji.name, guild_emoji.animated)
        )
    try:
        return await usable_emoji(scope, requested.id)
    except ApiError as exc:
        if exc.error is UNKNOWN_EMOJI:
            return None
        raise


def reject_ephemeral_poll(flags: int) -> None:
    if flags & MessageFlag.EPHEMERAL:
        text = "An ephemeral message cannot have a poll."
        raise invalid_form((("poll",), "POLL_EPHEMERAL", text))


async def schedule_poll_end(runtime: Runtime, message: Message, ends_at_ms: int) -> None:
    """Schedule a poll's end. Call this before posting, because an orphaned row is harmless."""
    row = OpenPoll(message_id=message.id, channel_id=message.channel_id, ends_at_ms=ends_at_ms)
    await runtime.write([row])
