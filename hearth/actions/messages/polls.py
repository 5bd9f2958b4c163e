"""Votes in polls, and their end by time or by the author (Discord reference, "Poll resource")."""

import asyncio
import logging

from msgspec.structs import replace

from hearth.actions.messages.in_threads import require_unlocked
from hearth.actions.messages.messages import post_change
from hearth.actions.messages.new_polls import note_end
from hearth.actions.messages.reading import (
    load_named,
    message_of,
    page,
    readable,
    referenced_by,
    votes_in,
)
from hearth.core.errors import (
    NOT_A_POLL,
    NOT_THE_AUTHOR,
    POLL_EXPIRED,
    USERS_ONLY,
    Refused,
    invalid_form,
)
from hearth.core.events.messages import MessageCreate, MessageUpdate
from hearth.core.events.polls import PollVoteAdd, PollVoteRemove
from hearth.core.limits import Rate
from hearth.core.models.channels import ChannelType
from hearth.core.models.messages import Message, MessageObject, MessageReference, MessageType
from hearth.core.models.polls import (
    OpenPoll,
    Poll,
    Vote,
    VotersObject,
    VotersQuery,
    result_embeds,
    vote_mark,
)
from hearth.core.models.users import user_json
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.ports.message_log import Entry, Exists, Kind, Missing
from hearth.core.record import encode
from hearth.world.gate import call
from hearth.world.paused import is_paused
from hearth.world.scopes import InChannel, InMessages
from hearth.world.world import World

logger = logging.getLogger(__name__)

PATH = "/channels/{channel_id}/polls/{message_id}"

LOOK_S = 30.0
"""Maximum pause between two looks for polls to end. No poll is open for less than an hour."""

KEPT_MS = 600_000
"""Time after which a deleted poll that can be restored is tried again."""

AT_ONCE = 100
"""Maximum polls that one look ends."""


def _poll_of(here: InChannel, message_id: int) -> tuple[Message, Poll]:
    """Return a message and its poll; refuse a message without one."""
    message = message_of(here, message_id)
    if message.poll is None:
        raise Refused(NOT_A_POLL)
    return message, message.poll


# Votes


@operation("PUT", f"{PATH}/answers/@me", needs=P.READ_MESSAGE_HISTORY, rate=Rate(5, per=5))
async def create_poll_vote(here: InMessages, message_id: int, body: Vote) -> None:
    """Replace your votes in a poll. An empty list takes them back. Bots cannot vote."""
    if here.who.kind != "user" or here.member is None:
        raise Refused(USERS_ONLY)
    here.require_unarchived()
    require_unlocked(here)
    # The votes of one person run one after the other. Otherwise, two could choose two answers.
    key = b"vote %d %d" % (message_id, here.who.user_id)
    while (other := here.home.busy.inflight.get(key)) is not None:
        await asyncio.wait([other])
    inflight = here.home.busy.inflight
    inflight[key] = asyncio.get_running_loop().create_future()
    try:
        await _vote(here, message_id, body.answer_ids)
    finally:
        inflight.pop(key).set_result(None)


async def _vote(here: InChannel, message_id: int, chosen: list[int]) -> None:
    world, channel_id, me = here.world, here.channel.id, here.who.user_id
    attached = await world.log.attached(channel_id, [message_id], me)
    # Nothing awaits from here until the marks are queued, so no vote follows the end of the poll.
    _, poll = _poll_of(here, message_id)
    if not poll.is_open(world.wall_ms()):
        raise Refused(POLL_EXPIRED)
    _check_choice(poll, chosen)
    _, before = votes_in(poll, attached.get(message_id))
    # New marks come first. If disk space is low, they are refused, and the earlier vote stays.
    changes = [
        *((Kind.MARK, PollVoteAdd, id) for id in sorted({*chosen}) if id not in before),
        *((Kind.UNMARK, PollVoteRemove, id) for id in before if id not in chosen),
    ]
    posted: list[asyncio.Future[None]] = []
    for kind, told, id in changes:
        entry = Entry(
            kind, channel_id, message_id, name=vote_mark(id), user_id=me, at_ms=world.wall_ms()
        )
        posted.append(world.post(here.home, entry, told(channel_id, message_id, me, id)))
    for outcome in await asyncio.gather(*posted, return_exceptions=True):
        if outcome is not None and not isinstance(outcome, Missing | Exists):
            raise outcome


def _check_choice(poll: Poll, chosen: list[int]) -> None:
    problems = [
        (("answer_ids", index), "POLL_UNKNOWN_ANSWER", "The poll has no such answer.")
        for index, id in enumerate(chosen)
        if id not in poll.answer_ids
    ]
    if problems:
        raise invalid_form(*problems)
    if len({*chosen}) > 1 and not poll.multiselect:
        text = "Must be 1 or fewer in length."
        raise invalid_form((("answer_ids",), "BASE_TYPE_MAX_LENGTH", text))


@operation("GET", f"{PATH}/answers/{{answer_id}}", needs=P.READ_MESSAGE_HISTORY)
async def get_answer_voters(
    here: InMessages, message_id: int, answer_id: int, query: VotersQuery
) -> VotersObject:
    """The users who voted for an answer, by ID."""
    world = here.world
    _poll_of(here, message_id)
    users = await world.log.marked(
        here.channel.id, message_id, vote_mark(answer_id), query.after or 0, query.limit
    )
    await world.load_users(users)
    return VotersObject([user_json(world.user(user_id)) for user_id in users])


# The end


@operation("POST", f"{PATH}/expire", rate=Rate(5, per=5), commits=True)
async def poll_expire(here: InMessages, message_id: int) -> MessageObject:
    """End your own poll now. A message announces the result."""
    message, poll = _poll_of(here, message_id)
    if message.author_id != here.who.user_id:
        raise Refused(NOT_THE_AUTHOR)
    if poll.counts is not None:
        raise Refused(POLL_EXPIRED)
    here.world.require_log_room()
    await note_end(here.world, message, here.world.wall_ms())
    await _end(here, message_id)
    return (await page(here, [message_of(here, message_id)]))[0]


@operation(name="end_poll", commits=True)
async def end_poll(here: InChannel, message_id: int) -> None:
    """End a poll whose time has come, or finish an end that a crash has interrupted."""
    await _end(here, message_id)


async def _end(here: InChannel, message_id: int) -> None:
    """Count a poll and announce its result. Steps that are done already are skipped."""
    world = here.world
    message, poll = _poll_of(here, message_id)
    if poll.counts is None:
        message, poll = await _count(here, message_id)
    assert poll.result_id is not None
    announced = readable(world.log.get(here.channel.id, poll.result_id)) is not None
    if not announced and not await _is_sanctioned(here, message.author_id):
        await load_named(world, [message])
        guild = here.snapshot.guild
        result = Message(
            id=poll.result_id,
            channel_id=message.channel_id,
            author_id=message.author_id,
            type=MessageType.POLL_RESULT,
            content="",
            embeds=result_embeds(poll),
            reference=MessageReference(message.channel_id, message.id, guild and guild.id),
            via=message.via,
        )
        entry = Entry(Kind.CREATE, result.channel_id, result.id, encode(result))
        await world.post(here.home, entry, MessageCreate(result))
    await world.write([], [OpenPoll(message_id=message_id, channel_id=0, ends_at_ms=0)])


async def _is_sanctioned(here: InChannel, author_id: int) -> bool:
    """Return whether a poll ends silently. Its result would be a new message of its author."""
    world, snapshot = here.world, here.snapshot
    if snapshot.guild is not None:
        return await is_paused(world, snapshot, author_id, P.VIEW_CHANNEL, here.channel.id)
    if here.channel.type == ChannelType.DM:
        for user_id in snapshot.recipients.keys() - {author_id}:
            if await world.ties.blocked(author_id, user_id):
                return True
    return await world.standing.is_suspended(author_id)


async def _count(here: InChannel, message_id: int) -> tuple[Message, Poll]:
    """Close a poll, store its final counts in the record, and tell its readers."""
    world = here.world
    message, poll = _poll_of(here, message_id)
    closed = replace(poll, ends_at_ms=min(poll.ends_at_ms, world.wall_ms()))
    # The log keeps its order: after this entry, all votes that were accepted are counted.
    record = encode(replace(message, poll=closed))
    await post_change(here, Entry(Kind.UPDATE, message.channel_id, message_id, record))
    attached = await world.log.attached(message.channel_id, [message_id], 0)
    await load_named(world, [message, referenced_by(here, message)])
    counts, _ = votes_in(poll, attached.get(message_id))
    poll = replace(closed, counts=tuple(counts), result_id=world.make_id())
    # Read the message again: a link preview may have come in.
    message = replace(message_of(here, message_id), poll=poll)
    entry = Entry(Kind.UPDATE, message.channel_id, message_id, encode(message))
    await post_change(here, entry, MessageUpdate(message, referenced_by(here, message)))
    return message, poll


async def end_polls(world: World) -> None:
    """End each poll at its time, until cancelled."""
    while True:
        pause_s = LOOK_S
        try:
            pause_s = await end_due_polls(world)
        except Refused as refused:  # The disk is full.
            logger.warning("polls wait reason=%s", refused.error.text)
        except Exception:
            logger.exception("polls wait")
        await asyncio.sleep(pause_s)


async def end_due_polls(world: World) -> float:
    """End the polls whose time has come; return the seconds until the next look."""
    polls = await world.directory.open_polls(AT_ONCE)
    for poll in polls:
        if (left_ms := poll.ends_at_ms - world.wall_ms()) > 0:
            return min(left_ms / 1000, LOOK_S)
        params = {"channel_id": poll.channel_id, "message_id": poll.message_id}
        try:
            await call(world, OPERATIONS["end_poll"], SYSTEM, params)
        except Refused as refused:
            if refused.error.status >= 500:
                raise
            kept = await world.directory.kept_copies(poll.message_id)
            if kept or await world.directory.is_deleted(poll.channel_id):
                await world.write([replace(poll, ends_at_ms=world.wall_ms() + KEPT_MS)])
            else:
                await world.write([], [poll])  # The poll was deleted, or never posted.
    return 0 if len(polls) == AT_ONCE else LOOK_S
