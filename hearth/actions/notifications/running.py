"""Runs notifications beside the chat: follows the journal, waits for moments, saves decisions."""

import asyncio
import logging
from collections.abc import Awaitable, Callable

from hearth.actions.notifications.notifier import Notifier
from hearth.core.ports.failures import StorageFull
from hearth.world.world import World

logger = logging.getLogger(__name__)

GATHER_S, ALONE_S = 0.05, 1.0
"""Pause before new messages are looked at, so that those of a busy moment are taken together.

It is longer as long as nobody can be notified.
"""

SAVE_S, SAVE_MANY_S = 0.5, 10.0
"""Time after which sent notifications are saved: those of a few people, and of a large group.

A crash before that repeats them.
"""

SAVE_ALL_S = 30.0
"""Time after which all decisions are saved. After a crash, they are made again."""

FEW = 200
"""Up to this many people, all decisions are saved at once."""

SOME = 20
"""Sent notifications that wait to be saved, above which they belong to a large group."""

FAILED_S = 2.0


async def run(world: World) -> None:
    """Notify people until cancelled."""
    notifier = Notifier(world)
    woken, due = asyncio.Event(), asyncio.Event()
    world.logged_hooks.append(woken.set)
    notifier.moments.changed = due.set
    await notifier.begin()
    woken.set()

    async def look() -> None:
        woken.clear()
        # In a busy chat there is always one more row. It waits for the pause, with the next ones.
        while await notifier.take() and notifier.first.is_behind:
            pass
        await woken.wait()
        await asyncio.sleep(GATHER_S if notifier.first.has_people else ALONE_S)

    async def send() -> None:
        due.clear()
        await notifier.send_due()
        next_ms = notifier.moments.next_ms
        wait_s = None if next_ms is None else max(next_ms - world.wall_ms(), 0) / 1000
        try:
            async with asyncio.timeout(wait_s):
                await due.wait()
        except TimeoutError:
            pass

    async def send_many() -> None:
        await notifier.has_many.wait()
        await notifier.send_many()

    async def save() -> None:
        nonlocal all_at
        explained = notifier.explained
        await asyncio.sleep(SAVE_S)
        if explained.urgent > SOME or notifier.has_many.is_set():
            await asyncio.sleep(SAVE_MANY_S - SAVE_S)
        now = world.clock.now()
        everybody = now - all_at >= SAVE_ALL_S
        if everybody:
            all_at = now
            notifier.tidy()
        if everybody or explained.urgent:
            await notifier.save(everybody=everybody or len(explained) <= FEW)

    all_at = world.clock.now()
    try:
        await asyncio.gather(_forever(look), _forever(send), _forever(send_many), _forever(save))
    finally:
        await _last_save(notifier)


async def _forever(work: Callable[[], Awaitable[None]]) -> None:
    """Do the work again and again. Log its errors."""
    while True:
        try:
            await work()
        except StorageFull as error:
            logger.warning("%s, notifications wait", error.reason)
        except Exception:
            logger.exception("notifications failed")
        else:
            continue
        await asyncio.sleep(FAILED_S)


async def _last_save(notifier: Notifier) -> None:
    await notifier.outbox.close()
    try:
        await notifier.save()
    except StorageFull as error:
        logger.warning("%s, decisions about notifications lost", error.reason)
