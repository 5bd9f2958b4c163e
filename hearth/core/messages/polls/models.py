"""Stored, request and response models for polls (Discord reference, "Poll resource").

The poll is part of its message's record. The log stores each vote as a mark named `v` plus the
answer ID. A multiple-choice poll also has one `VOTER_MARK` for each user who has a vote.
"""

from collections.abc import Iterator, Sequence
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.ids import clock_shift_ms
from hearth.core.messages.embeds import EmbedFieldObject, EmbedObject
from hearth.core.messages.reactions import ReactionEmoji, ReactionEmojiObject, reaction_emoji_object
from hearth.core.serialization import Snowflake, encode, timestamp
from hearth.core.users.models import UserObject
from hearth.core.validation import FormProblem

MAX_ANSWERS = 10
"""Maximum answers per poll."""

DEFAULT_DURATION_HOURS, MAX_DURATION_HOURS = 24, 768
"""How long a poll is open."""

MAX_POLL_AUDIENCE = 500
"""If more people can see a poll, those who haven't voted aren't listed."""

VOTER_MARK = b"v0"
"""Its tally counts people, so that showing a poll never has to read its votes."""


class PollAnswer(Struct, frozen=True, gc=False, array_like=True):
    """A poll answer. Its ID is its position, starting at 1."""

    text: str
    emoji_name: str | None = None
    emoji_id: int | None = None
    animated: bool = False

    @property
    def emoji(self) -> ReactionEmojiObject | UnsetType:
        """Serialize the emoji."""
        if self.emoji_name is None:
            return UNSET
        return reaction_emoji_object(ReactionEmoji(self.emoji_id, self.emoji_name, self.animated))


class Poll(Struct, frozen=True, gc=False, array_like=True, kw_only=True):
    """A poll as the record of its message stores it. New fields must be appended.

    Once the poll is counted, `counts` has the votes of each answer, and `result_id` is the ID of
    the message that announces them.
    """

    question: str
    answers: tuple[PollAnswer, ...]
    ends_at_ms: int
    multiselect: bool = False
    counts: tuple[int, ...] | None = None
    result_id: int | None = None
    voter_count: int | None = None
    """The people who voted, or 0 until they are counted. None if the poll sets no `VOTER_MARK`."""

    @property
    def answer_ids(self) -> range:
        """Return the IDs of all answers."""
        return range(1, len(self.answers) + 1)

    @property
    def texts(self) -> list[str]:
        """Return the question and the answers."""
        return [self.question, *(answer.text for answer in self.answers)]

    def is_open(self, wall_ms: int) -> bool:
        """Return whether users can vote."""
        return self.counts is None and wall_ms < self.ends_at_ms


class OpenPoll(Struct, frozen=True, gc=False, kw_only=True):
    """A poll that has no result message yet, and the time at which it gets one."""

    message_id: int
    channel_id: int
    ends_at_ms: int
    original_ends_at_ms: int | None = None
    """The end that it had before a corrected clock moved it."""

    @property
    def corrected_end_ms(self) -> int:
        """Return the end that keeps the poll's duration after all corrections of the clock."""
        return (self.original_ends_at_ms or self.ends_at_ms) + clock_shift_ms(self.message_id)


def vote_mark(answer_id: int) -> bytes:
    """Return the name of the mark that a vote for an answer sets."""
    return b"v%d" % answer_id


# Responses


class PollMediaObject(Struct, gc=False):
    """The question, or the content of an answer."""

    text: str
    emoji: ReactionEmojiObject | UnsetType = UNSET


class PollAnswerObject(Struct, gc=False):
    """An answer of a poll."""

    answer_id: int
    poll_media: PollMediaObject


class AnswerCountObject(Struct, gc=False):
    """The votes for one answer, and whether the reader's is among them."""

    id: int
    count: int
    me_voted: bool


class PollResultsObject(Struct, gc=False):
    """The votes of a poll. Answers without votes are omitted."""

    answer_counts: list[AnswerCountObject]
    is_finalized: bool
    voter_count: int | UnsetType = UNSET
    """The number of people who voted in a multiple-choice poll. A Hearth extension."""


class PollObject(Struct, gc=False, kw_only=True):
    """A poll. Events about an earlier message have no `results` while the poll is open."""

    question: PollMediaObject
    answers: list[PollAnswerObject]
    expiry: str
    allow_multiselect: bool
    layout_type: int = 1
    results: PollResultsObject | UnsetType = UNSET


class VotersObject(Struct, gc=False):
    """The users who voted for an answer."""

    users: list[UserObject]


class NonVotersObject(Struct, gc=False):
    """The people who can see a poll and haven't voted. Null if more than 500 can see it."""

    users: list[UserObject] | None


def poll_object(poll: Poll) -> PollObject:
    """Return a poll with its final result, or without any votes."""
    rendered = PollObject(
        question=PollMediaObject(poll.question),
        answers=[
            PollAnswerObject(id, PollMediaObject(answer.text, answer.emoji))
            for id, answer in enumerate(poll.answers, 1)
        ],
        expiry=timestamp(poll.ends_at_ms),
        allow_multiselect=poll.multiselect,
    )
    rendered.results = results_object(poll, (), (), live_voter_count=0)
    return rendered


def results_object(
    poll: Poll, counts: Sequence[int], mine: Sequence[int], *, live_voter_count: int
) -> PollResultsObject:
    """Return the votes of a poll: its final ones, else `counts`. `mine` are IDs of answers."""
    results = PollResultsObject(
        [
            AnswerCountObject(id, count, id in mine)
            for id, count in enumerate(poll.counts or counts, 1)
            if count
        ],
        is_finalized=poll.counts is not None,
    )
    if poll.voter_count is not None:
        results.voter_count = poll.voter_count if results.is_finalized else live_voter_count
    return results


def result_embeds(poll: Poll) -> bytes:
    """Return the stored embeds of the message that announces a result. A tie has no victor."""
    counts = poll.counts or (0,)
    top_count = max(counts)
    fields: dict[str, object] = {
        "poll_question_text": poll.question,
        "victor_answer_votes": top_count,
        "total_votes": sum(counts),
        "total_voters": poll.voter_count,
    }
    if top_count and counts.count(top_count) == 1:
        victor = poll.answers[counts.index(top_count)]
        fields |= {
            "victor_answer_id": counts.index(top_count) + 1,
            "victor_answer_text": victor.text or None,
            "victor_answer_emoji_id": victor.emoji_id,
            "victor_answer_emoji_name": victor.emoji_name,
            "victor_answer_emoji_animated": victor.emoji_id and str(victor.animated).lower(),
        }
    rendered = [
        EmbedFieldObject(name=name, value=str(value), inline=False)
        for name, value in fields.items()
        if value is not None
    ]
    return encode([EmbedObject(type="poll_result", fields=rendered)])


# Requests


class PollEmoji(Struct, kw_only=True):
    """The emoji of an answer: a guild's by `id`, or a Unicode emoji by `name`."""

    id: Snowflake | None = None
    name: Annotated[str, Meta(max_length=32)] | None = None


class PollQuestion(Struct, kw_only=True):
    """The question of a new poll."""

    text: Annotated[str, Meta(min_length=1, max_length=300)]


class PollMedia(Struct, kw_only=True):
    """The content of a new answer."""

    text: Annotated[str, Meta(max_length=55)] | None = None
    emoji: PollEmoji | None = None


class PollAnswerCreate(Struct, kw_only=True):
    """An answer of a new poll."""

    poll_media: PollMedia


class PollCreate(Struct, kw_only=True):
    """A new poll. `duration` is in hours."""

    question: PollQuestion
    answers: Annotated[list[PollAnswerCreate], Meta(min_length=1, max_length=MAX_ANSWERS)]
    duration: Annotated[int, Meta(ge=1, le=MAX_DURATION_HOURS)] | None = None
    allow_multiselect: bool | None = None
    layout_type: Literal[1] | None = None

    def problems(self) -> Iterator[FormProblem]:
        """Yield the texts that are blank."""
        required = "BASE_TYPE_REQUIRED", "This field is required"
        if not self.question.text.strip():
            yield ("poll", "question", "text"), *required
        for index, answer in enumerate(self.answers):
            text, emoji = answer.poll_media.text or "", answer.poll_media.emoji
            if not text.strip() and not (emoji and (emoji.id or emoji.name)):
                yield ("poll", "answers", index, "poll_media", "text"), *required


class PollVoteForm(Struct, kw_only=True):
    """Request body for create_poll_vote: all answers that the caller chooses."""

    answer_ids: Annotated[list[int], Meta(max_length=MAX_ANSWERS)]


class VotersQuery(Struct, kw_only=True):
    """Query parameters for get_answer_voters."""

    after: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=100)] = 25
