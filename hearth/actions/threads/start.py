"""Builds and commits a new thread or post."""

from collections.abc import Sequence
from contextlib import AbstractContextManager
from functools import partial
from typing import Any

from hearth.actions.messages.bridge import title_mark
from hearth.actions.messages.thread_activity import (
    MAX_MEMBERS_PER_THREAD,
    eligible_thread_members,
    free_active_thread_slot,
    new_thread_members,
)
from hearth.actions.threads.update import thread_audit
from hearth.core.cluster.partitions import partition_of
from hearth.core.commits import Entity
from hearth.core.errors import (
    SLOWMODE,
    rate_limited,
)
from hearth.core.events.base import Event
from hearth.core.guilds.channels import Channel
from hearth.core.operations import operation
from hearth.core.outbox import OutboxEntry
from hearth.core.permissions import P
from hearth.core.threads.events import (
    ThreadCreate,
    ThreadDelete,
    ThreadMembersUpdate,
    render_thread,
)
from hearth.core.threads.models import (
    DEFAULT_ARCHIVE_MINUTES,
    ThreadCount,
    ThreadFromMessage,
    ThreadObject,
    searchable_name,
)
from hearth.runtime.outbox import Step
from hearth.runtime.receipts import pending_receipt
from hearth.runtime.scopes import ChannelScope


def new_thread(
    scope: ChannelScope, thread_id: int, kind: int, body: ThreadFromMessage, **fields: Any
) -> Channel:
    """Return the caller's new thread in this channel. `fields` are further fields of `Channel`."""
    parent, now_ms = scope.channel, scope.runtime.wall_ms()
    slow_s = body.rate_limit_per_user
    if slow_s is None:
        slow_s = parent.default_thread_rate_limit_per_user or 0
    elif slow_s < (parent.default_thread_rate_limit_per_user or 0):
        scope.require(P.MANAGE_THREADS)
    minutes = body.auto_archive_duration or parent.default_auto_archive_duration
    return Channel(
        id=thread_id,
        guild_id=parent.guild_id,
        type=kind,
        name=body.name,
        name_words=searchable_name(body.name),
        parent_id=parent.id,
        owner_id=scope.caller.user_id,
        rate_limit_per_user=slow_s,
        auto_archive_duration=minutes or DEFAULT_ARCHIVE_MINUTES,
        archive_changed_ms=now_ms,
        created_at_ms=now_ms,
        bridged_title_ms=title_mark(scope),
        **fields,
    )


async def start_thread(
    scope: ChannelScope,
    thread: Channel,
    *,
    starter_id: int = 0,
    user_ids: Sequence[int] = (),
    store_only: Sequence[Entity] = (),
) -> None:
    """Commit a new thread in the caller's channel. The caller holds the guild's lock.

    The caller and `user_ids` join. The message `starter_id` will open the thread.
    """
    slowed = check_thread_slow_mode(scope)
    joining = eligible_thread_members(scope.snapshot, thread, [scope.caller.user_id, *user_ids])[
        :MAX_MEMBERS_PER_THREAD
    ]
    save, events = plan_thread(scope, thread, starter_id=starter_id, user_ids=joining)
    await scope.commit(
        save=save, audit=[thread_audit(None, thread)], events=events, store_only=store_only
    )
    if starter_id:
        scope.rollback.append(partial(_discard, scope, thread, _get_receipt_hash()))
    if slowed:
        interval_s, now = scope.channel.rate_limit_per_user, scope.runtime.clock.now()
        scope.runtime.counters.slow_mode.use(_slow_mode_key(scope), 1, 1, now, interval_s)
        scope.rollback.append(
            partial(scope.runtime.counters.slow_mode.refund, _slow_mode_key(scope))
        )


def plan_thread(
    scope: ChannelScope, thread: Channel, *, starter_id: int, user_ids: Sequence[int]
) -> tuple[list[Entity], list[Event]]:
    """Return the rows and events of a new thread with its first members."""
    save, events = free_active_thread_slot(scope)
    save += [thread, ThreadCount(thread_id=thread.id, starter_id=starter_id)]
    save += new_thread_members(scope, thread.id, user_ids)
    events.append(ThreadCreate(thread.id))
    if user_ids:
        events.append(ThreadMembersUpdate(thread.id, added=tuple(user_ids), founding=True))
    return save, events


def discard_if_interrupted(
    scope: ChannelScope, thread: Channel
) -> AbstractContextManager[list[OutboxEntry]]:
    """Surround the creation of a thread and of its first message."""
    step = Step("discard_empty_thread", {"channel_id": thread.id, "receipt": _get_receipt_hash()})
    return scope.runtime.outbox.on_failure(scope.aggregate.id, step)


@operation(lock="call")
async def discard_empty_thread(scope: ChannelScope) -> None:
    """Delete a thread whose first message was lost in a crash."""
    await scope.runtime.log.load_heads([scope.channel.id])
    await _discard(scope, scope.channel, str(scope.params.get("receipt", "")))


async def awaits_discard(scope: ChannelScope, thread_id: int) -> bool:
    """Return whether a crash has left a thread without its first message."""
    runtime = scope.runtime
    for entry in await runtime.metadata.outbox_entries({partition_of(scope.aggregate.id)}):
        if entry.operation == "discard_empty_thread" and entry.params["channel_id"] == thread_id:
            return not await runtime.log.page(thread_id, 1)
    return False


def _get_receipt_hash() -> str:
    pending = pending_receipt.get()
    return "" if pending is None else pending.receipt.hash.hex()


async def _discard(scope: ChannelScope, thread: Channel, receipt_hash: str) -> None:
    """Delete a new thread whose first message the log has failed to store."""
    runtime = scope.runtime
    if runtime.log.last_id(thread.id) is None:
        entries = await runtime.metadata.audit_entries(scope.guild.id, 1, target_id=thread.id)
        # Without its receipt, a retry creates the thread again.
        receipt = await runtime.metadata.receipt(bytes.fromhex(receipt_hash))
        if receipt is not None and receipt.result == str(thread.id):
            await runtime.write([], [receipt])
        await scope.commit(delete=[thread, *entries], events=[ThreadDelete(thread.id, thread, ())])


def _slow_mode_key(scope: ChannelScope) -> tuple[int, int]:
    """Return the cooldown key for creating threads, which is separate from that for messages."""
    return -scope.channel.id, scope.caller.user_id


def check_thread_slow_mode(scope: ChannelScope) -> bool:
    """Raise 429 during the caller's cooldown. Return whether slow mode applies to the caller."""
    if not scope.channel.rate_limit_per_user or scope.caller.kind != "user":
        return False
    if scope.has_permission(P.BYPASS_SLOWMODE):
        return False
    now = scope.runtime.clock.now()
    if cooldown := scope.runtime.counters.slow_mode.get(_slow_mode_key(scope), now):
        raise rate_limited(round(cooldown.ends - now, 3), error=SLOWMODE)
    return True


def render_new_thread(scope: ChannelScope, channel: Channel) -> ThreadObject:
    """Return a thread that the caller has just started."""
    assert scope.aggregate.snapshot is not None
    return render_thread(
        scope.aggregate, scope.aggregate.snapshot.threads[channel.id], scope.caller.user_id
    )
