"""The WebSocket base class of both gateways: frame parsing and a queue for async handlers."""

import asyncio
import logging
from collections.abc import Sequence
from typing import Any, ClassVar

from hearth.core.ports.errors import StorageError
from hearth.net.gateway.websocket.frames import (
    CloseFrame,
    FrameReader,
    PingFrame,
    PongFrame,
    WebSocketMessage,
    pong_frame,
)
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

MAX_READ_AHEAD = 32
"""Queued requests at which `read_ahead` ends."""


class WebSocketConnection(asyncio.Protocol):
    """A socket after its upgrade to WebSocket. Subclasses handle the messages."""

    __slots__ = ("_paused", "_queue", "reader", "transport")

    NAME: ClassVar[str]
    """The name of the socket's tasks, also for the log."""
    DECODE_ERROR_CODE: ClassVar[int]
    """The close code for invalid frames."""
    INTERNAL_ERROR_CODE: ClassVar[int]
    """The close code for an error in the server."""

    def __init__(self, transport: asyncio.Transport, limit_bytes: int) -> None:
        self.transport = transport
        self.reader = FrameReader(limit_bytes)
        self._paused = False
        """Whether the transport is full."""
        self._queue: list[Any] | None = None

    def data_received(self, data: bytes) -> None:
        if self.transport.is_closing():
            return
        for item in self.reader.feed(data):
            if isinstance(item, WebSocketMessage):
                self.on_message(item)
            elif isinstance(item, PingFrame):
                # Skip pongs while the client isn't reading. RFC 6455 5.5.3 requires only the last
                # one.
                if not self._paused:
                    self.transport.write(pong_frame(item.data))
            elif isinstance(item, CloseFrame):
                self.on_close_frame(item.code)
            elif not isinstance(item, PongFrame):
                self.close(self.DECODE_ERROR_CODE)
            if self.transport.is_closing():
                return

    def eof_received(self) -> bool:
        """Close the socket if the client closed its side."""
        return False

    def pause_writing(self) -> None:
        self._paused = True

    def resume_writing(self) -> None:
        self._paused = False

    def on_message(self, message: WebSocketMessage) -> None:
        """Handle one message."""
        raise NotImplementedError

    def on_close_frame(self, code: int) -> None:
        """Handle a close frame with this code."""
        raise NotImplementedError

    def close(self, code: int) -> None:
        """Close with a code. Do nothing if the socket is already closing."""
        raise NotImplementedError

    async def process(self, request: Any) -> None:
        """Handle one queued request."""
        raise NotImplementedError

    def enqueue(self, request: Any, tasks: BackgroundTasks) -> None:
        """Queue a request for `process`. Reading pauses until the queue is empty."""
        if self._queue is not None:
            self._queue.append(request)
            if len(self._queue) == MAX_READ_AHEAD:
                self.transport.pause_reading()
        else:
            self._queue = [request]
            self.transport.pause_reading()
            tasks.start(self._drain_queue(self._queue), name=self.NAME)

    def read_ahead(self) -> None:
        """Resume reading although requests are queued."""
        if self._queue is not None and len(self._queue) < MAX_READ_AHEAD:
            self.transport.resume_reading()

    async def _drain_queue(self, queue: Sequence[Any]) -> None:
        try:
            for request in queue:  # It may grow.
                await self.process(request)
        except StorageError as error:
            logger.warning("%s, closed socket=%s", error.reason, self.NAME)
            self.close(self.INTERNAL_ERROR_CODE)
        except Exception:
            logger.exception("WebSocket handler failed socket=%s", self.NAME)
            self.close(self.INTERNAL_ERROR_CODE)
        finally:
            self._queue = None
            if not self.transport.is_closing():
                self.transport.resume_reading()
