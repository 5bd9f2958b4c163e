"""Voting in polls and ending them (Discord reference, "Poll resource")."""

import asyncio

from msgspec.structs import replace

from hearth.actions.messages.edit import post_change
from hearth.actions.messages.polls.create import schedule_poll_end
from hearth.actions.messages.render import (
    count_voters,
    get_referenced_message,
    load_message,
    load_message_users,
    poll_votes,
    render_messages,
    require_message,
    try_fetch_message,
)
from hearth.actions.messages.thread_activity import require_unlocked
from hearth.core.errors import (
    NOT_A_POLL,
    NOT_THE_AUTHOR,
    POLL_EXPIRED,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.readers import scan_readers
from hearth.core.messages.events import MessageCreate, MessageUpdate
from hearth.core.messages.log import EntryExistsError, EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.models import Message, MessageObject, MessageReference, MessageType
from hearth.core.messages.polls.events import PollVoteAdd, PollVoteRemove
from hearth.core.messages.polls.models import (
    MAX_POLL_AUDIENCE,
    VOTER_MARK,
    NonVotersObject,
    OpenPoll,
    Poll,
    PollVoteForm,
    VotersObject,
    VotersQuery,
    result_embeds,
    vote_mark,
)
from hearth.core.messages.record import encode_record
from hearth.core.operations import SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.users.models import user_json
from hearth.runtime.dispatch import dispatch
from hearth.runtime.moderation.dm_gate import dm_error
from hearth.runtime.moderation.paused import is_paused
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, MessageScope
from hearth.util.batches import paced

PATH = "/channels/{channel_id}/polls/{message_id}"

CHECK_INTERVAL_S = 30.0
"""Short enough, because every poll runs for at least an hour."""

DELETED_POLL_RETRY_MS = 600_000
"""How often to recheck a deleted poll that could still be restored."""

BATCH_SIZE = 100


def _require_poll(scope: ChannelScope, message_id: int) -> tuple[Message, Poll]:
    """Return a preloaded message and its poll; reject a message without one."""
    message = require_message(scope, message_id)
    if message.poll is None:
        raise ApiError(NOT_A_POLL)
    return message, message.poll


# Votes


@operation(
    "PUT", f"{PATH}/answers/@me", needs=P.READ_MESSAGE_HISTORY, rate=Rate(5, per=5), extension=True
)
async def create_poll_vote(scope: MessageScope, message_id: int, body: PollVoteForm) -> None:
    """Replace your votes in a poll. An empty list removes them. Bots cannot vote."""
    scope.require_human()
    scope.require_unarchived()
    require_unlocked(scope)
    # Serialize each user's votes, or concurrent requests could bypass single choice.
    key = b"vote %d %d" % (message_id, scope.caller.user_id)
    while (other := scope.aggregate.call_state.inflight.get(key)) is not None:
        await asyncio.wait([other])
    inflight = scope.aggregate.call_state.inflight
    inflight[key] = asyncio.get_running_loop().create_future()
    try:
        await _vote(scope, message_id, body.answer_ids)
    finally:
        inflight.pop(key).set_result(None)


async def _vote(scope: ChannelScope, message_id: int, chosen: list[int]) -> None:
    runtime, channel_id, caller_id = scope.runtime, scope.channel.id, scope.caller.user_id
    marks_by_id = await runtime.log.load_marks(channel_id, [message_id], caller_id)
    await load_message(scope, message_id)
    # Nothing awaits from here until the marks are queued, so no vote follows the end of the poll.
    _, poll = _require_poll(scope, message_id)
    if not poll.is_open(runtime.wall_ms()):
        raise ApiError(POLL_EXPIRED)
    _check_choice(poll, chosen)
    _, before = poll_votes(poll, marks_by_id.get(message_id))
    if {*before} - {*chosen}:
        runtime.stamps.require_changeable([message_id])
    # Add before removing: on a full disk the addition fails and the old vote survives.
    events = [
        *(
            PollVoteAdd(channel_id, message_id, caller_id, id)
            for id in sorted({*chosen} - {*before})
        ),
        *(
            PollVoteRemove(channel_id, message_id, caller_id, id)
            for id in before
            if id not in chosen
        ),
    ]
    changes: list[tuple[EntryKind, bytes, list[PollVoteAdd]]] = []
    if poll.voter_count is not None and bool(chosen) != bool(before):
        changes.append((EntryKind.MARK if chosen else EntryKind.UNMARK, VOTER_MARK, []))
        events[0] = replace(events[0], changes_voters=True)
    for event in events:
        kind = EntryKind.UNMARK if isinstance(event, PollVoteRemove) else EntryKind.MARK
        changes.append((kind, vote_mark(event.answer_id), [event]))
    posted: list[asyncio.Future[None]] = []
    for kind, name, published in changes:
        entry = LogEntry(
            kind,
            channel_id,
            message_id,
            name=name,
            user_id=caller_id,
            at_ms=runtime.wall_ms(),
            uses_reserve=bool(posted),
            has_next=len(posted) + 1 < len(changes),
        )
        posted.append(runtime.append(scope.aggregate, entry, *published))
    for outcome in await asyncio.gather(*posted, return_exceptions=True):
        if outcome is not None and not isinstance(outcome, EntryNotFoundError | EntryExistsError):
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
    scope: MessageScope, message_id: int, answer_id: int, query: VotersQuery
) -> VotersObject:
    """List the users who voted for an answer, ordered by ID."""
    runtime = scope.runtime
    await load_message(scope, message_id)
    _require_poll(scope, message_id)
    users = await runtime.log.mark_users(
        scope.channel.id, message_id, vote_mark(answer_id), query.after or 0, query.limit
    )
    await runtime.load_users(users)
    return VotersObject([user_json(runtime.user(user_id)) for user_id in users])


@operation(
    "GET", f"{PATH}/non-voters", needs=P.READ_MESSAGE_HISTORY, rate=Rate(10, per=10), extension=True
)
async def list_poll_non_voters(scope: MessageScope, message_id: int) -> NonVotersObject:
    """List the people who can see a poll and haven't voted, ordered by ID. Bots can't ask."""
    scope.require_human()
    await load_message(scope, message_id)
    _, poll = _require_poll(scope, message_id)
    user_ids: list[int] = []
    async for user_id in paced(scan_readers(scope.snapshot, scope.channel)):
        if user_id is not None:
            user_ids.append(user_id)
        if len(user_ids) > MAX_POLL_AUDIENCE:
            return NonVotersObject(None)
    user_ids.sort()
    for answer_id in poll.answer_ids:
        user_ids = await _without_mark(scope, message_id, vote_mark(answer_id), user_ids)
    await scope.runtime.load_users(user_ids)
    users = map(scope.runtime.user, user_ids)
    return NonVotersObject([user_json(user) for user in users if not user.bot])


async def _without_mark(
    scope: ChannelScope, message_id: int, name: bytes, user_ids: list[int]
) -> list[int]:
    """Return those of the sorted users who haven't set a mark."""
    marked: set[int] = set()
    unchecked = user_ids
    # A channel that used to be public can have many more voters than readers.
    while unchecked:
        page = await scope.runtime.log.mark_users(
            scope.channel.id, message_id, name, unchecked[0] - 1, BATCH_SIZE
        )
        marked.update(page)
        if len(page) < BATCH_SIZE:
            break
        unchecked = [id for id in unchecked if id > page[-1]]
    return [id for id in user_ids if id not in marked]


# Ending polls


@operation("POST", f"{PATH}/expire", rate=Rate(5, per=5), lock="call")
async def poll_expire(scope: MessageScope, message_id: int) -> MessageObject:
    """End your own poll now. A message announces the result."""
    await load_message(scope, message_id)
    message, poll = _require_poll(scope, message_id)
    if message.author_id != scope.caller.user_id:
        raise ApiError(NOT_THE_AUTHOR)
    if poll.counts is not None:
        raise ApiError(POLL_EXPIRED)
    scope.runtime.require_log_space()
    scope.runtime.stamps.require_changeable([message_id])
    await schedule_poll_end(scope.runtime, message, scope.runtime.wall_ms())
    await _finalize_poll(scope, message_id)
    return (await render_messages(scope, [require_message(scope, message_id)]))[0]


@operation(lock="call")
async def end_poll(scope: ChannelScope, message_id: int) -> None:
    """End an expired poll, or resume ending it after a crash."""
    await load_message(scope, message_id)
    await _finalize_poll(scope, message_id)


async def _finalize_poll(scope: ChannelScope, message_id: int) -> None:
    """Tally a poll and announce the result. Idempotent."""
    runtime = scope.runtime
    message, poll = _require_poll(scope, message_id)
    if poll.counts is None:
        message, poll = await _tally_votes(scope, message_id)
    assert poll.result_id is not None
    announced = await try_fetch_message(runtime, scope.channel.id, poll.result_id) is not None
    if not announced and not await _is_sanctioned(scope, message.author_id):
        await load_message_users(runtime, [message])
        guild = scope.snapshot.guild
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
        entry = LogEntry(EntryKind.CREATE, result.channel_id, result.id, encode_record(result))
        await runtime.append(scope.aggregate, entry, MessageCreate(result))
    await runtime.write([], [OpenPoll(message_id=message_id, channel_id=0, ends_at_ms=0)])


async def _is_sanctioned(scope: ChannelScope, author_id: int) -> bool:
    """Return whether a poll ends silently. Its result would be a new message of its author."""
    runtime, snapshot = scope.runtime, scope.snapshot
    if snapshot.guild is not None:
        return await is_paused(runtime, snapshot, author_id, P.VIEW_CHANNEL, scope.channel.id)
    if await dm_error(scope, author_id, "poll_expire"):
        return True
    return await runtime.sanctions.is_suspended(author_id)


async def _tally_votes(scope: ChannelScope, message_id: int) -> tuple[Message, Poll]:
    """Close a poll, store its final counts, and publish the update."""
    runtime = scope.runtime
    message, poll = _require_poll(scope, message_id)
    closed = replace(poll, ends_at_ms=min(poll.ends_at_ms, runtime.wall_ms()))
    # The log keeps its order: after this entry, all votes that were accepted are counted.
    record = encode_record(replace(message, poll=closed))
    await post_change(scope, LogEntry(EntryKind.UPDATE, message.channel_id, message_id, record))
    marks_by_id = await runtime.log.load_marks(message.channel_id, [message_id], 0)
    await load_message_users(runtime, [message, get_referenced_message(scope, message)])
    counts, _ = poll_votes(poll, marks_by_id.get(message_id))
    poll = replace(closed, counts=tuple(counts), result_id=runtime.make_id())
    if poll.voter_count is not None:
        poll = replace(poll, voter_count=count_voters(marks_by_id.get(message_id)))
    # Read the message again: a link preview may have come in.
    message = replace(require_message(scope, message_id), poll=poll)
    entry = LogEntry(EntryKind.UPDATE, message.channel_id, message_id, encode_record(message))
    await post_change(scope, entry, MessageUpdate(message, get_referenced_message(scope, message)))
    return message, poll


# On a crash: a job repeats the step.
async def end_due_polls(runtime: Runtime) -> float:
    """End expired polls, and return the seconds until the next check."""
    polls = await runtime.metadata.open_polls(BATCH_SIZE, runtime.jobs.partitions)
    for poll in polls:
        if (remaining_ms := poll.ends_at_ms - runtime.wall_ms()) > 0:
            return min(remaining_ms / 1000, CHECK_INTERVAL_S)
        runtime.clock_watch.check()
        if poll.corrected_end_ms > runtime.wall_ms():
            continue  # The clock has jumped, and the end is about to move.
        params = {"channel_id": poll.channel_id, "message_id": poll.message_id}
        try:
            await dispatch(runtime, end_poll, SYSTEM, params)
        except ApiError as exc:
            if exc.error.status >= 500:
                raise
            retained = await runtime.metadata.list_retained_copies(poll.message_id)
            is_lost = runtime.log.is_lost(poll.channel_id, poll.message_id)
            if retained or is_lost or await runtime.metadata.is_channel_deleted(poll.channel_id):
                await runtime.write(
                    [replace(poll, ends_at_ms=runtime.wall_ms() + DELETED_POLL_RETRY_MS)]
                )
            else:
                await runtime.write([], [poll])  # The poll was deleted, or never posted.
    return 0.0 if len(polls) == BATCH_SIZE else CHECK_INTERVAL_S
