"""Sends notifications through a subprocess, so that encryption never delays chat.

`sender_process` starts with the first notification. If it exits, the outbox retries pending
notifications through a new one, as it would after a network error.
"""

import asyncio
import logging
import socket
from asyncio.subprocess import DEVNULL
from collections.abc import Callable
from contextlib import ExitStack
from itertools import count

from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.net.outbound.push.ipc import (
    RESPONSE_DECODER,
    FrameBatcher,
    PushRequest,
    PushSenderConfig,
    encode_frame,
    read_frame,
)
from hearth.util import child_process
from hearth.util.child_process import Process

logger = logging.getLogger(__name__)

RESTART_DELAY_S = 2.0
"""Delay before restarting the process. The outbox's retry delay is longer."""

WATCHDOG_INTERVAL_S = 1.0
MAX_SILENT_CHECKS = 25
"""Watchdog checks without a response before the process is killed. Requests time out at 10 s."""


class PushSender:
    """The transport for all push services. `get_config` is called whenever the process starts."""

    def __init__(self, get_config: Callable[[], PushSenderConfig]) -> None:
        self._get_config = get_config
        self._pending: dict[int, asyncio.Future[DeliveryResult]] = {}
        self._request_ids = count(1)
        self._batch = FrameBatcher(self._write)
        self._startup_buffer: list[bytes] = []
        """Requests buffered while the process is starting."""
        self._writer: asyncio.StreamWriter | None = None
        self._task: asyncio.Task[None] | None = None
        self._silent_checks = 0
        self._start_at = 0.0
        self._is_reloading = False
        self._closed = False

    def start(self) -> None:
        """Start the process, unless it is running."""
        if self._task is None and not self._closed:
            self._task = asyncio.get_running_loop().create_task(self._run(), name="push-process")

    def reload(self) -> None:
        """End the process if it has its configuration already. The next one gets the new one."""
        if self._writer is not None:
            self._is_reloading = True
            self._writer.transport.abort()

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """Send a notification to one device."""
        loop = asyncio.get_running_loop()
        wait_s = self._start_at - loop.time()
        if self._closed or wait_s > 0:
            return _retry_later(wait_s)
        request_id = next(self._request_ids)
        request = encode_frame(PushRequest(request_id, device, notification))
        future = self._pending[request_id] = loop.create_future()
        self.start()
        self._batch.add(request)
        try:
            return await future
        finally:
            self._pending.pop(request_id, None)

    def _write(self, frames: bytes) -> None:
        if self._writer is None:
            if self._task is not None:
                self._startup_buffer.append(frames)
        elif not self._writer.is_closing():  # uvloop raises an error for a closed socket.
            self._writer.write(frames)

    async def _run(self) -> None:
        """Run one process until it exits. Its pending notifications are retried later."""
        loop = asyncio.get_running_loop()
        try:
            await self._run_process()
        except OSError as error:
            logger.error("push process did not start reason=%s", error)
        except Exception:
            logger.exception("push process failed")
        finally:
            self._writer = self._task = None
            self._startup_buffer.clear()
            self._start_at = loop.time() + RESTART_DELAY_S
            for future in self._pending.values():
                if not future.done():
                    future.set_result(_retry_later(RESTART_DELAY_S))

    async def _run_process(self) -> None:
        with ExitStack() as stack:
            parent_sock, child_sock = socket.socketpair()
            for sock in (parent_sock, child_sock):
                stack.callback(sock.close)
                sock.setblocking(False)
            process = await child_process.start_module(
                "hearth.net.outbound.push.sender_process", stdin=child_sock.fileno(), stdout=DEVNULL
            )
            child_sock.close()
            watchdog = None
            try:
                reader, writer = await asyncio.open_connection(sock=parent_sock)
                stack.callback(writer.transport.abort)
                writer.write(encode_frame(self._get_config()) + b"".join(self._startup_buffer))
                self._startup_buffer.clear()
                self._writer, self._silent_checks = writer, 0
                logger.info("push process started pid=%d", process.pid)
                watchdog = asyncio.create_task(self._watchdog(process))
                while True:
                    self._handle_response(await read_frame(reader))
            except (EOFError, ConnectionError):
                pass
            finally:
                self._writer = None
                if watchdog is not None:
                    watchdog.cancel()
                code = await child_process.stop(process)
                if not self._closed and not self._is_reloading:
                    logger.error("push process exited code=%d", code)
                self._is_reloading = False

    def _handle_response(self, data: bytes) -> None:
        self._silent_checks = 0
        response = RESPONSE_DECODER.decode(data)
        future = self._pending.get(response.number)
        if future is not None and not future.done():
            future.set_result(response.sent)

    async def _watchdog(self, process: Process) -> None:
        """Kill the process if it stops responding.

        This counts checks rather than elapsed time, so that suspending the server does not get the
        child killed.
        """
        while self._silent_checks <= MAX_SILENT_CHECKS:
            await asyncio.sleep(WATCHDOG_INTERVAL_S)
            self._silent_checks = self._silent_checks + 1 if self._pending else 0
        logger.error("push process is stuck pid=%d", process.pid)
        child_process.kill(process)

    async def close(self) -> None:
        """Stop the process. The outbox has already waited for in-flight requests."""
        self._closed = True
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])


def _retry_later(wait_s: float) -> DeliveryResult:
    return DeliveryResult(
        result="later", wait_s=max(wait_s, 0.0), reason=DELIVERY_ERRORS["unreachable"]
    )
