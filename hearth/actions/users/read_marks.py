"""Stores the read marks that clients have held back, with one call and one write per leader."""

import asyncio
from collections.abc import Iterable

from msgspec import Struct

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.users.mention_counts import count_mentions, load_user_state
from hearth.core.errors import ApiError
from hearth.core.messages.events import MessageAck
from hearth.core.operations import SYSTEM, Principal, operation
from hearth.core.rate_limits import Rate
from hearth.core.users.models import ReadState
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.channel_lists import load_channels, locate_channels
from hearth.runtime.dispatch import PEER_TIMEOUT_S, dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildLeaderScope, MessageScope

ACK_RATE = Rate(60, per=10)

SLICE_SIZE = 32
"""Marks per event loop iteration, so that a batch delays no message."""


class ReadMark(Struct, frozen=True, gc=False, array_like=True):
    """A user has read a channel up to a message. The session `session_id` already knows."""

    user_id: int
    channel_id: int
    message_id: int
    read_at_ms: int | None
    session_id: str = ""
    manual: bool = False
    """Whether the later messages become unread again."""
    to_newest: bool = False
    """Whether the later messages are read too. A session with a focus doesn't know of them."""


class ReadMarkBatch(Struct):
    """Request body for store_read_marks."""

    marks: list[ReadMark]


# On a crash: the caller repeats what is missing.
async def save_read_marks(runtime: Runtime, marks: Iterable[ReadMark]) -> set[ReadMark]:
    """Store marks durably, and return those to retry. Unreadable channels are skipped."""
    batches: dict[object, tuple[int, list[ReadMark]]] = {}
    failed = set[ReadMark]()
    marks = list(marks)
    await locate_channels(runtime, [mark.channel_id for mark in marks])
    for mark in marks:
        try:
            if aggregate_id := await runtime.aggregate_id_of(mark.channel_id):
                leader = runtime.placement.leader_key(aggregate_id)
                batches.setdefault(leader, (aggregate_id, []))[1].append(mark)
        except ApiError:
            failed.add(mark)

    async def send(aggregate_id: int, batch: list[ReadMark]) -> list[ReadMark]:
        params = {"guild_id": aggregate_id}
        try:
            async with asyncio.timeout(None if runtime.leads(aggregate_id) else PEER_TIMEOUT_S):
                return await dispatch(
                    runtime, store_read_marks, SYSTEM, params, ReadMarkBatch(batch)
                )
        except (ApiError, TimeoutError):
            return batch

    return failed.union(*await asyncio.gather(*(send(*batch) for batch in batches.values())))


@operation(rate=ACK_RATE, bucket="ack_message")
async def check_read_mark(scope: MessageScope) -> int:
    """Pass the checks and the rate limit of ack_message, and return the aggregate's ID."""
    return scope.aggregate.id


# On a crash: the caller repeats what is missing.
@operation()
async def store_read_marks(scope: GuildLeaderScope, body: ReadMarkBatch) -> list[ReadMark]:
    """Store marks in any of this leader's channels, and return those to retry."""
    runtime = scope.runtime
    allowed: dict[ReadMark, int] = {}
    failed: list[ReadMark] = []
    await load_channels(runtime, [mark.channel_id for mark in body.marks])
    for count, mark in enumerate(body.marks, 1):
        caller = Principal(kind="user", user_id=mark.user_id)
        try:
            allowed[mark] = await dispatch(
                runtime, check_read_mark, caller, {"channel_id": mark.channel_id}
            )
        except ApiError as exc:
            if exc.error.status in (429, 503):
                failed.append(mark)
        if not count % SLICE_SIZE:
            await asyncio.sleep(0)
    keys = [(mark.user_id, mark.channel_id) for mark in allowed]
    rewinds: dict[ReadMark, Aggregate] = {}
    async with runtime.read_states.lookup(keys) as get_state:
        for count, (mark, aggregate_id) in enumerate(allowed.items(), 1):
            aggregate = runtime.aggregates.get(aggregate_id)
            if aggregate is None or not runtime.leads(aggregate_id):
                failed.append(mark)
            elif mark.manual:
                rewinds[mark] = aggregate
            else:
                _apply(runtime, aggregate, mark, get_state((mark.user_id, mark.channel_id)))
            if not count % SLICE_SIZE:
                await asyncio.sleep(0)
    for user_id in {mark.user_id for mark in rewinds}:
        own = {mark: aggregate for mark, aggregate in rewinds.items() if mark.user_id == user_id}
        failed += await _rewind(runtime, user_id, own)
    await runtime.read_states.flush()
    return body.marks if runtime.read_states.has_failed else failed


def _apply(runtime: Runtime, aggregate: Aggregate, mark: ReadMark, state: ReadState | None) -> None:
    """Advance a read state, unless the user has marked the channel as unread since reading it."""
    runtime.activity.record(mark.user_id)
    now_ms = runtime.wall_ms()
    message_id = mark.message_id
    if mark.to_newest:
        message_id = max(message_id, aggregate.last_id(mark.channel_id) or 0)
    # Programs expect an event for each plain mark of a request, as they get for a single one.
    is_plain = mark.read_at_ms is None and not mark.session_id
    if state is not None and not is_plain:
        if message_id <= state.last_message_id:
            return
        # A time in the future is from a wrong clock, and must not keep the channel unread.
        if mark.read_at_ms is not None and mark.read_at_ms < state.unread_at_ms <= now_ms:
            return
    ack = MessageAck(mark.user_id, mark.channel_id, message_id, now_ms)
    ack.session_id = mark.session_id
    runtime.acknowledge(ack)


async def _rewind(
    runtime: Runtime, user_id: int, marks: dict[ReadMark, Aggregate]
) -> list[ReadMark]:
    """Mark a user's channels as unread, and return the marks to retry.

    One query counts the mentions of all channels.
    """
    await catch_up(runtime)  # Otherwise the user's newest message would undo the mark.
    now_ms = runtime.wall_ms()
    for mark, aggregate in marks.items():
        if runtime.leads(aggregate.id):
            runtime.read_states.set(
                user_id, mark.channel_id, mark.message_id, rewind=True, at_ms=now_ms
            )
    user_state = await load_user_state(runtime, user_id)
    aggregates = {aggregate.id: aggregate for aggregate in marks.values()}
    dm_ids = [mark.channel_id for mark in marks if mark.channel_id in aggregates]
    counts = await count_mentions(runtime, user_id, user_state, aggregates.values(), dm_ids)
    failed: list[ReadMark] = []
    for count, (mark, aggregate) in enumerate(marks.items(), 1):
        if runtime.leads(aggregate.id):
            ack = MessageAck(user_id, mark.channel_id, mark.message_id, now_ms, manual=True)
            ack.mention_count = counts.get(mark.channel_id, 0)
            runtime.acknowledge(ack)
        else:
            failed.append(mark)
        if not count % SLICE_SIZE:
            await asyncio.sleep(0)
    return failed
