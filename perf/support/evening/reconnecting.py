"""The common part of a page's two gateways: heartbeats, and reconnects with growing pauses.

The rules are those of the web client's gateway/line.ts.
"""

import asyncio
import random
import time
from abc import ABC, abstractmethod
from collections.abc import Callable

import msgspec
from websockets.frames import Opcode

from perf.support.evening.lanes import get_lane
from perf.support.evening.wire import Connection, Link

FIRST_PAUSE_S = 0.25
NO_CLOSE_FRAME, GIVEN_UP = 1006, 4000


async def _raise(error: Exception) -> None:
    raise error


class Timers:
    """At most one timer per callback. A callback's error ends the task group."""

    def __init__(self, tasks: asyncio.TaskGroup) -> None:
        self._tasks = tasks
        self._handles: dict[Callable[[], None], asyncio.TimerHandle] = {}

    def set(self, callback: Callable[[], None], delay_s: float) -> None:
        self.cancel(callback)
        loop = asyncio.get_running_loop()
        self._handles[callback] = loop.call_later(delay_s, self._fire, callback)

    def cancel(self, callback: Callable[[], None]) -> None:
        if handle := self._handles.pop(callback, None):
            handle.cancel()

    def cancel_all(self) -> None:
        while self._handles:
            self._handles.popitem()[1].cancel()

    def _fire(self, callback: Callable[[], None]) -> None:
        self._handles.pop(callback, None)
        try:
            callback()
        except Exception as error:  # noqa: BLE001  The event loop would only log it.
            self._tasks.create_task(_raise(error))


class ReconnectingSocket(ABC):
    """A connection that outlasts its sockets."""

    TARGET: str
    HELLO_TIMEOUT_S: float
    PAUSE_GROWTH: float
    LONGEST_PAUSE_S: float

    def __init__(self, link: Link, tasks: asyncio.TaskGroup) -> None:
        self.is_ready, self.lost_at = False, 0.0
        self._link, self._tasks, self._timers = link, tasks, Timers(tasks)
        self._socket: Connection | None = None
        self._is_upgraded = self._awaits_ack = self._is_pausing = False
        self._tries, self._heartbeat_s = 0, 0.0

    @property
    def arrived_at(self) -> float:
        return self._socket.arrived_at if self._socket else 0

    @property
    def crowd_s(self) -> float:
        """How long a crowd may delay this socket's return."""
        return 0

    @property
    @abstractmethod
    def _priority(self) -> str: ...

    def dial(self) -> None:
        self._timers.cancel(self._queue_dial)
        self._is_pausing = False
        try:
            self._socket = Connection(self._link, is_websocket=True, lane=self._priority)
        except ConnectionError:
            self._on_closed(NO_CLOSE_FRAME)
        else:
            self._timers.set(self._give_up, self.HELLO_TIMEOUT_S + self.crowd_s)
            self._tasks.create_task(self._upgrade(self._socket))

    def hurry(self) -> None:
        """End a pause."""
        if self._is_pausing:
            self.dial()

    def retry(self, extra_s: float = 0) -> None:
        pause_s = min(FIRST_PAUSE_S * self.PAUSE_GROWTH**self._tries, self.LONGEST_PAUSE_S)
        self._tries += 1
        self._is_pausing = True
        self._timers.set(self._queue_dial, pause_s * random.uniform(0.7, 1) + extra_s)

    def _queue_dial(self) -> None:
        get_lane(asyncio.get_running_loop(), self._priority).queue_dial(self.hurry)

    def send(self, op: int, data: object) -> None:
        if self._socket and self._is_upgraded:
            self._socket.change_lane(self._priority)  # Each change comes with a command.
            self._socket.send_frame(msgspec.json.encode({"op": op, "d": data}))

    def hang_up(self, code: int | None = None) -> None:
        """Close the socket, with a close frame if there is a code."""
        if self._socket:
            if code and self._is_upgraded:
                self._socket.send_frame(code.to_bytes(2), Opcode.CLOSE)
            self._socket.close()
        if self.is_ready:
            self.lost_at = time.monotonic()
        self._socket, self.is_ready, self._is_upgraded = None, False, False
        self._is_pausing = False
        self._timers.cancel_all()

    @abstractmethod
    def _on_message(self, opcode: int, frame: bytes) -> None: ...

    @abstractmethod
    def _on_closed(self, code: int) -> None:
        """Decide what follows a socket that has closed, or never opened."""

    @abstractmethod
    def _send_heartbeat(self) -> None: ...

    async def _upgrade(self, socket: Connection) -> None:
        try:
            await socket.upgrade(self.TARGET, self._on_frame)
        except ConnectionError:
            if socket is self._socket:
                self.hang_up()
                self._on_closed(NO_CLOSE_FRAME)

    def _on_frame(self, opcode: int, frame: bytes) -> None:
        try:
            if opcode == Opcode.CLOSE:
                code = int.from_bytes(frame[:2])
                self.hang_up(code)
                self._on_closed(code or NO_CLOSE_FRAME)
            else:
                self._is_upgraded = True
                self._on_message(opcode, frame)
        except Exception as error:  # noqa: BLE001  The event loop would only log it.
            self._tasks.create_task(_raise(error))

    def _start_heartbeats(self, interval_ms: float) -> None:
        self._timers.cancel(self._give_up)
        self._heartbeat_s, self._awaits_ack = interval_ms / 1000, False
        self._timers.set(self._beat, self._heartbeat_s * random.random())

    def _beat(self) -> None:
        if self._awaits_ack:
            self._give_up()
        else:
            self._awaits_ack = True
            self._send_heartbeat()
            self._timers.set(self._beat, self._heartbeat_s)

    def _give_up(self) -> None:
        self.hang_up(GIVEN_UP)
        self._on_closed(GIVEN_UP)
