"""Runs the later steps of a change, and retries them from the outbox until they succeed."""

import asyncio
import logging
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import TypeVar

import msgspec
from msgspec import Struct

from hearth.core.batches import batched
from hearth.core.encryption import unseal
from hearth.core.errors import INVALID_FORM, UNKNOWN_GUILD, ApiError
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.outbox import BATCH_PARAM, OutboxEntry, SealedBody
from hearth.core.ports.errors import UNCONFIRMED_REASON, StorageError, failure_reason
from hearth.core.retry import backoff_s
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.outbox import Step
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope

T = TypeVar("T")

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 30.0
"""Finds entries that were stored after their partition moved. Takeovers and failures don't wait."""

MAX_BACKOFF_S = 3600.0

BATCH_SIZE = 500
"""Maximum number of members that one batch changes."""


class _GuildDeletedError(Exception):
    """A step waits until its guild is restored or erased."""


def follow_up(
    scope: Scope, *steps: Step, background: bool = False, name: str = "follow-up"
) -> AbstractAsyncContextManager[list[OutboxEntry]]:
    """Like a commit's `then`, for a block whose first write stores the yielded entries.

    The block may replace entries in the list, or remove them.
    """
    return run_after(scope.runtime, scope.aggregate.id, steps, background=background, name=name)


@asynccontextmanager
async def run_after(
    runtime: Runtime,
    aggregate_id: int,
    steps: Sequence[Step],
    *,
    background: bool = False,
    name: str = "follow-up",
) -> AsyncGenerator[list[OutboxEntry]]:
    """Yield the steps' entries, and run them after the block. A step never fails the call."""
    outbox = runtime.outbox
    claimed = outbox.claim(aggregate_id, steps)
    entries = [*claimed]
    with outbox.attempt(claimed):
        yield entries
    kept = {entry.id for entry in entries}
    outbox.finish([entry for entry in claimed if entry.id not in kept])
    with outbox.attempt(entries):
        while entries:
            work = _run(runtime, entries.pop(0), is_retry=False)
            if background:
                runtime.tasks.start(work, name=name)
            else:
                await work


@asynccontextmanager
async def follow_up_in_batches(
    scope: Scope, steps: Sequence[Step]
) -> AsyncGenerator[list[OutboxEntry]]:
    """Like `follow_up`, for work that grows with a guild. The operation has `lock="batches"`.

    The block's commit decides the change. Each step then takes the lock for one batch, so other
    calls get their turn, and the scope is outdated afterward.
    """
    runtime, outbox = scope.runtime, scope.runtime.outbox
    if steps and not scope.aggregate.call_state.batch_lock.locked():
        # A retry of the request would take the released lock, and then wait for this call.
        raise RuntimeError('an operation with batches must declare lock="batches"')
    entries = outbox.claim(scope.aggregate.id, steps)
    with outbox.attempt(entries):
        yield entries
    if not entries:
        return
    remaining = [*entries]
    async with scope.aggregate.call_state.unlocked():
        try:
            # A handover must not wait for all batches. The next leader finds the rest.
            while remaining and runtime.jobs.covers(scope.aggregate.id):
                if not await _run(runtime, remaining.pop(0), is_retry=False):
                    break
        finally:
            outbox.abandon(remaining)


def batch_step(operation: str, guild_id: int, body: Struct | None = None) -> Step:
    """Return a step of a large change."""
    return Step(operation, {"guild_id": guild_id, BATCH_PARAM: 1}, body)


def batch_steps(
    operation: str, guild_id: int, items: Sequence[T], build_body: Callable[[list[T]], Struct]
) -> list[Step]:
    """Return one step for each batch of items."""
    bodies = (build_body(batch) for batch in batched(items, BATCH_SIZE))
    return [batch_step(operation, guild_id, body) for body in bodies]


@asynccontextmanager
async def roll_forward(scope: Scope, step: Step) -> AsyncGenerator[None]:
    """Store a step before the block begins. It completes the block's work if that fails."""
    with scope.runtime.outbox.on_failure(scope.aggregate.id, step) as entries:
        await scope.runtime.write(entries)
        yield


def is_retry(scope: Scope) -> bool:
    """Return whether an earlier attempt at this step may have taken effect."""
    return bool(scope.params.get("is_retry"))


async def unfinished_entries(scope: Scope) -> list[OutboxEntry] | None:
    """Return the rows to delete along with a change that must happen once, or None if it has."""
    if "outbox_id" not in scope.params:  # The change needs no step.
        return []
    entry = await scope.runtime.metadata.outbox_entry(int(scope.params["outbox_id"]))
    return None if entry is None else [entry]


def seal_body(runtime: Runtime, body: Struct) -> SealedBody:
    """Encrypt a step's request, because it holds private data."""
    return SealedBody(runtime.seal("outbox", msgspec.msgpack.encode(body)))


def unseal_body(runtime: Runtime, body: SealedBody, kind: type[T]) -> T:
    """Decrypt a step's request. Reject the step if the server's key has changed."""
    if (payload := unseal(runtime.settings.key, "outbox", body.content)) is None:
        raise ApiError(INVALID_FORM)
    return msgspec.msgpack.decode(payload, type=kind)


async def drain_outbox(runtime: Runtime) -> None:
    """Retry each abandoned entry in a task of its own, so that none holds up the others."""
    outbox, entries = runtime.outbox, await runtime.metadata.outbox_entries(runtime.jobs.partitions)
    if entries:
        deleted_ids = await _list_restorable_guilds(runtime)
        entries = [entry for entry in entries if entry.params.get("guild_id") not in deleted_ids]
    now = runtime.clock.now()
    outbox.found_at = {entry.id: outbox.found_at.get(entry.id, now) for entry in entries}
    for id in outbox.backoffs.keys() - outbox.found_at.keys():
        del outbox.backoffs[id]
    for entry in entries:
        _start_retry(runtime, entry)


async def _list_restorable_guilds(runtime: Runtime) -> set[int]:
    actions = await runtime.metadata.list_owner_actions()
    return {action.guild_id for action in actions if action.is_deletion}


async def retry_earlier(runtime: Runtime, new: OutboxEntry) -> None:
    """Retry the abandoned entries with the same operation and parameters, and wait for them."""
    for entry in await runtime.metadata.outbox_entries({new.partition_id}):
        if (entry.operation, entry.params) == (new.operation, new.params):
            _start_retry(runtime, entry)
            if retry := runtime.outbox.retries.get(entry.id):
                await asyncio.wait([retry])


def _start_retry(runtime: Runtime, entry: OutboxEntry) -> None:
    outbox, now = runtime.outbox, runtime.clock.now()
    _, due_at = outbox.backoffs.get(entry.id, (0, now))
    # A newer version's operation waits for this leader's upgrade.
    if entry.id not in outbox.claimed and entry.operation in OPERATIONS and due_at <= now:
        outbox.claimed.add(entry.id)
        task = runtime.tasks.start(_run(runtime, entry, is_retry=True), name="follow-up")
        outbox.retries[entry.id] = task
        task.add_done_callback(lambda _: outbox.retries.pop(entry.id, None))


async def _run(runtime: Runtime, entry: OutboxEntry, *, is_retry: bool) -> bool:
    """Make one attempt at a step. Return whether it has succeeded."""
    try:
        with runtime.outbox.attempt([entry]):
            if not is_retry:
                await _call(runtime, entry, is_retry=False)
            elif await runtime.metadata.outbox_entry(entry.id):  # It may have just finished.
                async with runtime.jobs.step(entry.partition_id):
                    await _call(runtime, entry, is_retry=True)
    except _GuildDeletedError:
        logger.info("step waits for a deleted community name=%s", entry.operation)
    except (ApiError, StorageError) as error:
        # A rejected step is dropped: its guild, channel or user is gone.
        if not isinstance(error, ApiError) or error.error.status >= 500:
            logger.warning("step delayed name=%s reason=%s", entry.operation, failure_reason(error))
        if failure_reason(error) == UNCONFIRMED_REASON:  # That can take days.
            runtime.outbox.backoffs[entry.id] = 0, runtime.clock.now() + POLL_INTERVAL_S
    except Exception:
        logger.exception("step failed name=%s id=%d", entry.operation, entry.id)
        if is_retry:
            failures, _ = runtime.outbox.backoffs.get(entry.id, (0, 0))
            delay_s = backoff_s(failures, POLL_INTERVAL_S, MAX_BACKOFF_S)
            runtime.outbox.backoffs[entry.id] = failures + 1, runtime.clock.now() + delay_s
    else:
        runtime.outbox.finish([entry])
        return True
    return False


async def _call(runtime: Runtime, entry: OutboxEntry, *, is_retry: bool) -> None:
    operation = OPERATIONS[entry.operation]
    body = operation.body and msgspec.msgpack.decode(entry.body, type=operation.body)
    params = entry.params | {"outbox_id": entry.id, "is_retry": int(is_retry)}
    while True:
        try:
            result = await dispatch_operation(runtime, operation, SYSTEM, params, body)
        except ApiError as exc:
            is_unknown = exc.error is UNKNOWN_GUILD
            if is_unknown and params.get("guild_id") in await _list_restorable_guilds(runtime):
                raise _GuildDeletedError from None
            raise
        if BATCH_PARAM not in params or not result.value:
            return
        if not runtime.jobs.covers(entry.partition_id):
            raise NotLeaderError(entry.partition_id)
