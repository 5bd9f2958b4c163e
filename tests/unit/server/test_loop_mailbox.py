"""A thread's callbacks reach the event loop."""

import asyncio
import threading
from unittest.mock import patch

from hearth.util.loop_mailbox import LoopMailbox


async def test_callbacks_run_in_order_and_outlast_a_failed_one() -> None:
    mailbox, done = LoopMailbox(), asyncio.Event()
    numbers: list[int] = []

    def report() -> None:
        mailbox.post(numbers.remove, -1)
        for number in range(200):
            mailbox.post(numbers.append, number)
        mailbox.post(done.set)

    thread = threading.Thread(target=report)
    with patch.object(asyncio.get_running_loop(), "call_exception_handler") as on_error:
        thread.start()
        thread.join()
        assert numbers == []
        await asyncio.wait_for(done.wait(), 30)
    mailbox.close()
    assert numbers == [*range(200)]
    assert isinstance(on_error.call_args.args[0]["exception"], ValueError)
