"""Sends notifications through a process of its own, so that encryption never delays chat.

The process (`sender_process`) starts with the first notification. If it ends, the outbox sends open
notifications again through a new one, as after a network error.
"""

import asyncio
import logging
import os
import socket
import sys
from asyncio.subprocess import DEVNULL, Process
from collections.abc import Callable
from contextlib import ExitStack, suppress
from itertools import count

from hearth.core.ports.ways import Device, Notice, Sent
from hearth.core.push_faults import FAULTS
from hearth.net.outside.orders import ANSWER, Batch, Begin, Order, frame, whole

logger = logging.getLogger(__name__)

PAUSE_S = 2.0
"""Time between the end of a process and the next start. The outbox waits longer than this."""

WATCH_S = 1.0
PATIENT_WATCHES = 25
"""Seconds without any answer after which a process is killed. Push services have 10 seconds."""


class Sender:
    """The way to all push services. `begin` returns the settings when a process starts."""

    def __init__(self, begin: Callable[[], Begin]) -> None:
        self._begin = begin
        self._open: dict[int, asyncio.Future[Sent]] = {}
        self._numbers = count(1)
        self._batch = Batch(self._write)
        self._early: list[bytes] = []
        """Orders for a process that is still starting."""
        self._writer: asyncio.StreamWriter | None = None
        self._running: asyncio.Task[None] | None = None
        self._silent = 0
        self._start_at = 0.0
        self._closed = False

    async def send(self, device: Device, notice: Notice) -> Sent:
        """Send a notification to one device."""
        loop = asyncio.get_running_loop()
        wait_s = self._start_at - loop.time()
        if self._closed or wait_s > 0:
            return _later(wait_s)
        number = next(self._numbers)
        order = frame(Order(number, device, notice))
        answer = self._open[number] = loop.create_future()
        if self._running is None:
            self._running = loop.create_task(self._run(), name="push-process")
        self._batch.add(order)
        try:
            return await answer
        finally:
            self._open.pop(number, None)

    def _write(self, orders: bytes) -> None:
        if self._writer is None:
            if self._running is not None:
                self._early.append(orders)
        elif not self._writer.is_closing():  # uvloop raises an error for a closed socket.
            self._writer.write(orders)

    async def _run(self) -> None:
        """Run one process until it ends. Its open notifications are sent again later."""
        loop = asyncio.get_running_loop()
        try:
            await self._live()
        except OSError as error:
            logger.error("push process did not start reason=%s", error)
        except Exception:
            logger.exception("push process failed")
        finally:
            self._writer = self._running = None
            self._early.clear()
            self._start_at = loop.time() + PAUSE_S
            for answer in self._open.values():
                if not answer.done():
                    answer.set_result(_later(PAUSE_S))

    async def _live(self) -> None:
        with ExitStack() as stack:
            talk, far = socket.socketpair()
            for each in (talk, far):
                stack.callback(each.close)
                each.setblocking(False)
            words = [sys.executable, "-m", "hearth.net.outside.sender_process", str(os.getpid())]
            process = await asyncio.create_subprocess_exec(
                *words, stdin=far.fileno(), stdout=DEVNULL
            )
            far.close()
            watching = None
            try:
                reader, writer = await asyncio.open_connection(sock=talk)
                stack.callback(writer.transport.abort)
                writer.write(frame(self._begin()) + b"".join(self._early))
                self._early.clear()
                self._writer, self._silent = writer, 0
                logger.info("push process started pid=%d", process.pid)
                watching = asyncio.create_task(self._watch(process))
                while True:
                    self._hear(await whole(reader))
            except (EOFError, ConnectionError):
                pass
            finally:
                self._writer = None
                if watching is not None:
                    watching.cancel()
                with suppress(ProcessLookupError):
                    process.kill()
                code = await process.wait()
                if not self._closed:
                    logger.error("push process ended code=%d", code)

    def _hear(self, data: bytes) -> None:
        self._silent = 0
        told = ANSWER.decode(data)
        answer = self._open.get(told.number)
        if answer is not None and not answer.done():
            answer.set_result(told.sent)

    async def _watch(self, process: Process) -> None:
        """Kill a process that answers nothing.

        Turns of this event loop are counted, not seconds. If this process was suspended itself, it
        does not blame the other one.
        """
        while self._silent <= PATIENT_WATCHES:
            await asyncio.sleep(WATCH_S)
            self._silent = self._silent + 1 if self._open else 0
        logger.error("push process is stuck pid=%d", process.pid)
        with suppress(ProcessLookupError):
            process.kill()

    async def close(self) -> None:
        """End the process. The outbox has waited for running requests before."""
        self._closed = True
        if self._running is not None:
            self._running.cancel()
            await asyncio.wait([self._running])


def _later(wait_s: float) -> Sent:
    return Sent(result="later", wait_s=max(wait_s, 0.0), reason=FAULTS["unreachable"])
