"""Runs the image worker processes, in lanes in which people take turns.

A malicious image can crash a worker, but never this process. Workers start on demand and exit after
a minute idle.
"""

import asyncio
import json
import logging
from asyncio.subprocess import DEVNULL
from collections import Counter
from typing import Any

from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.util import child_process
from hearth.util.child_process import Process
from hearth.util.fair_queue import FairQueue

logger = logging.getLogger(__name__)

IDLE_TIMEOUT_S = 60.0

MAX_WORKER_WAIT_S = 0.1
"""Most quick work ends within this time, which is less than a new worker needs to start."""

REQUEST_TIMEOUT_S = 40.0
"""Timeout for one image. Workers have a lower limit on CPU time."""

BYTES_PER_S = 10_000_000
"""Large files get one more second per this many bytes."""


class WorkerProcesses:
    """Sends each request to the quick lane, where a worker finishes it or names a slow lane."""

    def __init__(self) -> None:
        self._lanes = {
            "quick": FairQueue(2, per_person=1),
            # One at a time, so that their memory peaks do not add up.
            "large": FairQueue(),
            "long": FairQueue(),
        }
        self._running = Counter[str]()
        self._wanted: asyncio.Future[None] | None = None
        """Done when a worker becomes idle. Only one quick request can wait for another."""
        self._idle: list[Process] = []
        self._idle_timer: asyncio.TimerHandle | None = None

    async def send(self, request: dict[str, Any], size: int) -> dict[str, Any]:
        """Return the response to a request for a file of `size` bytes.

        Raises `InvalidImageError` on failure.
        """
        timeout_s = REQUEST_TIMEOUT_S + size / BYTES_PER_S
        response = await self._send_in_lane("quick", {**request, "quick": True}, timeout_s)
        if "lane" in response:
            response = await self._send_in_lane(response["lane"], request, timeout_s)
        if "bad" in response:
            raise InvalidImageError(response["bad"], response["cause"])
        return response

    async def close(self) -> None:
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        idle, self._idle = self._idle, []
        for worker in idle:
            await child_process.stop(worker)

    async def _send_in_lane(
        self, lane: str, request: dict[str, Any], timeout_s: float
    ) -> dict[str, Any]:
        async with self._lanes[lane].turn():
            worker = await self._take_worker(lane)
            assert worker.stdin is not None
            assert worker.stdout is not None
            self._running[lane] += 1
            try:
                worker.stdin.write(json.dumps(request).encode() + b"\n")
                await worker.stdin.drain()
                line = await asyncio.wait_for(worker.stdout.readline(), timeout_s)
                response: dict[str, Any] = json.loads(line)
            except (TimeoutError, ConnectionError, ValueError) as error:
                await child_process.stop(worker)
                logger.warning(
                    "image worker failed; restart Hearth if it was just updated code=%s reason=%s",
                    worker.returncode,
                    type(error).__name__,
                )
                raise InvalidImageError("The image needs too much memory or time.") from None
            except BaseException:
                child_process.kill(worker)
                raise
            finally:
                self._running[lane] -= 1
            self._idle.append(worker)
            if self._wanted is not None and not self._wanted.done():
                self._wanted.set_result(None)
            self._reset_idle_timer()
        return response

    async def _take_worker(self, lane: str) -> Process:
        """Return a running worker. The OOM killer takes idle ones before the server."""
        if lane == "quick" and self._running[lane] and not self._idle:
            self._wanted = asyncio.get_running_loop().create_future()
            await asyncio.wait([self._wanted], timeout=MAX_WORKER_WAIT_S)
        # Long work leaves a worker idle, so that the next photo needn't wait for one to start.
        spare = 1 if lane == "long" else 0
        while len(self._idle) > spare:
            worker = self._idle.pop()
            if worker.stdin is not None and not worker.stdin.is_closing():
                return worker
            await child_process.stop(worker)
        return await child_process.start_module("hearth.store.images.worker", stderr=DEVNULL)

    def _reset_idle_timer(self) -> None:
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        self._idle_timer = asyncio.get_running_loop().call_later(IDLE_TIMEOUT_S, self._stop_idle)

    def _stop_idle(self) -> None:
        idle, self._idle = self._idle, []
        for worker in idle:
            # A worker exits when its stdin is closed.
            assert worker.stdin is not None
            worker.stdin.close()
