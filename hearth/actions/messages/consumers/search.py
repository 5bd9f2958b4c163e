"""Keeps the search index up to date, and decides whether it can answer a search.

An unpartitioned log has one shard with all messages. A partition's shard has only the guilds and
DMs that someone has searched, and a search catches up before it answers.
"""

import asyncio
import logging
import math
import time

from hearth.actions.messages.consumers.journal import on_journal_change, throttle_since
from hearth.actions.messages.indexing import steps
from hearth.actions.messages.indexing.lifecycle import open_shard
from hearth.core.errors import ApiError
from hearth.core.ports.errors import StorageError, failure_reason
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.search import Shard

logger = logging.getLogger(__name__)

BATCH_DELAY_S = 1.0
"""Lets new entries accumulate into a batch."""

SHARDS_PER_S, MAX_DEFERRED_ROWS = 10, 200
"""How many shards with fewer new rows than this are updated per second. Each costs a commit."""

INLINE_STEPS = 3
"""Steps that a search runs itself, so that small aggregates need no second request."""

OPEN_TIMEOUT_S = 5.0
"""How long a search waits for a shard's download."""

RETRY_DELAY_S = 5.0
PRUNE_INTERVAL_S = 3600.0


async def run(runtime: Runtime) -> None:
    """Build and follow until canceled."""
    state = runtime.search
    if state.index is None:
        return

    def on_write() -> None:
        state.wakeup.set()
        if state.behind_since is None:
            state.behind_since = runtime.clock.now()

    on_journal_change(runtime, on_write)
    pruned_at = -PRUNE_INTERVAL_S
    state.behind_since = runtime.clock.now()

    async def index() -> None:
        nonlocal pruned_at
        await catch_up(runtime, may_defer=True)
        if any(shard.has_unread_files for shard in state.shards.values()):
            state.files_wakeup.set()
        if runtime.clock.now() - pruned_at >= PRUNE_INTERVAL_S:
            await prune_deleted_channels(runtime)
            pruned_at = runtime.clock.now()

    await supervise(
        "search",
        index,
        PRUNE_INTERVAL_S,
        wakeup=state.wakeup,
        pause=lambda _: runtime.load.sleep(BATCH_DELAY_S),
        backoff=Backoff(RETRY_DELAY_S, RETRY_DELAY_S),
    )


async def catch_up(runtime: Runtime, *, may_defer: bool = False) -> None:
    """Build the open shards if necessary, and process all rows that their journals have by now."""
    has_more, calls = True, runtime.load
    while has_more:
        started_at = time.monotonic()
        _, has_more = await _step(runtime, may_defer=may_defer)
        if has_more and (calls.is_saturated if runtime.search.ready else calls.is_busy):
            await throttle_since(started_at)


async def step(runtime: Runtime) -> int:
    """Do the next piece of work; return its size, 0 if all is done."""
    done, _ = await _step(runtime, may_defer=False)
    return done


async def _step(runtime: Runtime, *, may_defer: bool) -> tuple[int, bool]:
    """Advance each shard that has work. Return how much was done, and whether there is more."""
    state, total, has_more, failure = runtime.search, 0, False, None
    shards, started_at = steps.open_shards(runtime), runtime.clock.now()
    interval_s = len(shards) // SHARDS_PER_S if may_defer else 0
    for shard in shards:
        if state.is_lazy and not shard.unfinished and not state.index_of(shard.journal).is_damaged:
            if not (rows := _rows_behind(runtime, shard)):
                continue
            if rows < MAX_DEFERRED_ROWS and started_at < shard.followed_at + interval_s:
                state.wakeup.set()
                continue
        try:
            done, more = await steps.advance(runtime, shard)
            total, has_more = total + done, has_more or more
        except NotLeaderError:
            continue
        except Exception as error:  # noqa: BLE001 - one shard must not hold up the others
            failure = error
    if failure is not None:
        raise failure
    if not any(_rows_behind(runtime, shard) for shard in shards):
        state.behind_since = None
    elif not has_more or not any(
        _rows_behind(runtime, each) > MAX_DEFERRED_ROWS for each in shards
    ):
        state.behind_since = started_at
    return total, has_more


def _rows_behind(runtime: Runtime, shard: Shard) -> int:
    if runtime.search.is_lazy and not (shard.aggregates and steps.is_open(runtime, shard)):
        return 0
    return runtime.log.last_row(partition=shard.journal) - shard.cursor


def needs_build(runtime: Runtime, aggregate_id: int) -> bool:
    """Return whether `prepare_search` would have to open a shard or index an aggregate."""
    if not runtime.search.is_lazy:
        return False
    shard = runtime.search.shard(runtime.log.journal_of(aggregate_id))
    is_built = aggregate_id in shard.aggregates and aggregate_id not in shard.unfinished
    return not (is_built and steps.is_open(runtime, shard))


# On a crash: a job repeats the step.
async def prepare_search(runtime: Runtime, aggregate_id: int, max_lag_s: float = math.inf) -> bool:
    """Return whether an aggregate can be searched now. If not, its indexing has begun."""
    state, journal = runtime.search, runtime.log.journal_of(aggregate_id)
    if not state.is_lazy:
        is_ready = state.ready and not state.index_of(journal).is_damaged
        return is_ready and state.lag_s(runtime.clock.now()) <= max_lag_s
    shard, until = state.shard(journal), runtime.log.last_row(partition=journal)
    shard.searched_at, now_ms = runtime.clock.now(), runtime.wall_ms()
    if not steps.is_open(runtime, shard):
        if shard.opening is None or shard.opening.done():
            shard.opening = runtime.tasks.start(_open(runtime, shard), name="search-open")
        await asyncio.wait([shard.opening], timeout=OPEN_TIMEOUT_S)
        if not steps.is_open(runtime, shard):
            return False

    def has_reached(row: int) -> bool:
        entry = shard.aggregates.get(aggregate_id)
        if entry is None or entry.id in shard.unfinished:
            return False
        return now_ms - entry.used_at_ms <= steps.USE_PRECISION_MS and shard.cursor >= row

    # A file that was lost or damaged while it was closed comes back empty.
    if has_reached(until) and await state.index_of(journal).progress() == shard.progress:
        return True
    try:
        for _ in range(INLINE_STEPS):
            await steps.advance(runtime, shard, aggregate_id)
            if has_reached(until):
                return True
    finally:
        state.wakeup.set()
    return has_reached(shard.ready_row) and state.lag_s(runtime.clock.now()) <= max_lag_s


async def _open(runtime: Runtime, shard: Shard) -> None:
    try:
        await open_shard(runtime, shard)
    except (ApiError, StorageError) as error:
        logger.warning("%s consumer=search", failure_reason(error))


async def prune_deleted_channels(runtime: Runtime) -> int:
    """Remove the messages of deleted channels from the open shards, and return the count."""
    return sum([await steps.prune(runtime, shard) for shard in steps.open_shards(runtime)])
