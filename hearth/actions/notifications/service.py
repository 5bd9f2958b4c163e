"""The notification service: consumes the journal, sends due notifications and saves decisions."""

import asyncio
import logging
from functools import partial

from hearth.actions.notifications.notifier import Notifier
from hearth.actions.notifications.push.revisions import REVISION_DELAY_S
from hearth.core.ports.errors import StorageError
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

BATCH_DELAY_S, IDLE_BATCH_DELAY_S = 0.05, 1.0
"""Delay before processing new messages, so that bursts are handled together.

The longer delay applies while no one can be notified.
"""

SAVE_DELAY_S, LARGE_SAVE_DELAY_S = 0.5, 10.0
"""Delay before sent notifications are saved, for small and for large batches.

A crash within this window sends them again.
"""

FULL_SAVE_INTERVAL_S = 30.0
"""How often all decisions are saved. Unsaved ones are recomputed after a crash."""

MAX_EAGER_SAVE_USERS = 200
"""Up to this many users, all decisions are saved at once."""

LARGE_SAVE_THRESHOLD = 20
"""Number of unsaved deliveries above which the longer save delay applies."""

RETRY_DELAY_S = 2.0


async def run(runtime: Runtime) -> None:
    """Notify users until canceled."""
    notifier = Notifier(runtime)
    new_messages, due = asyncio.Event(), asyncio.Event()
    runtime.after_batch_hooks.append(new_messages.set)
    notifier.delay_queue.on_change = due.set
    notifier.fanout.cursors.clear()  # A journal is followed only once it has been recovered.
    acquired = asyncio.Event()
    runtime.partitions.acquired.append(lambda _: acquired.set())

    async def recover() -> None:
        await notifier.recover()
        new_messages.set()

    async def follow_journal() -> None:
        # A busy server always has another row. Leave it for the next batch.
        while await notifier.process_journal() and notifier.fanout.is_behind:
            pass

    async def collect_batch(_: float) -> None:
        delay_s = BATCH_DELAY_S if notifier.fanout.has_recipients else IDLE_BATCH_DELAY_S
        await runtime.load.sleep(delay_s)

    async def send() -> float | None:
        await notifier.send_due()
        next_ms = notifier.delay_queue.next_due_ms
        return None if next_ms is None else max(next_ms - runtime.wall_ms(), 0) / 1000

    async def send_large_batches() -> None:
        await notifier.has_large_batches.wait()
        await notifier.send_large_batches()

    async def collect_changes(_: float) -> None:
        await runtime.load.sleep(REVISION_DELAY_S)

    async def save() -> None:
        nonlocal full_save_at
        decision_log = notifier.decision_log
        await asyncio.sleep(SAVE_DELAY_S)
        if decision_log.urgent_count > LARGE_SAVE_THRESHOLD or notifier.has_large_batches.is_set():
            await asyncio.sleep(LARGE_SAVE_DELAY_S - SAVE_DELAY_S)
        notifier.settle()
        now = runtime.clock.now()
        all_users = now - full_save_at >= FULL_SAVE_INTERVAL_S
        if all_users:
            full_save_at = now
            notifier.prune()
        if all_users or decision_log.urgent_count:
            await notifier.save(all_users=all_users or len(decision_log) <= MAX_EAGER_SAVE_USERS)

    full_save_at = runtime.clock.now()
    repeat = partial(supervise, backoff=Backoff(RETRY_DELAY_S, RETRY_DELAY_S))
    try:
        await asyncio.gather(
            repeat("notification-recovery", recover, wakeup=acquired),
            repeat(
                "notification-journal", follow_journal, wakeup=new_messages, pause=collect_batch
            ),
            repeat("notification-delivery", send, wakeup=due),
            repeat("notification-batches", send_large_batches, 0.0),
            repeat(
                "notification-revisions",
                notifier.reviser.revise,
                wakeup=notifier.reviser.has_work,
                pause=collect_changes,
            ),
            repeat("notification-decisions", save, 0.0),
        )
    finally:
        await _shut_down(notifier)


async def _shut_down(notifier: Notifier) -> None:
    if not notifier.runtime.tasks.is_closed:  # A failed startup cancels all tasks at once.
        await notifier.stop_waiting()
    await notifier.outbox.close()
    try:
        await notifier.save()
    except StorageError as error:
        logger.warning("%s, notification decisions lost", error.reason)
