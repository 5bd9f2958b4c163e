"""An asyncio transport for the server side of TLS, in which OpenSSL uses the socket directly.

The event loop's own TLS copies all data through memory buffers, which never shrink. Here, an idle
connection has no buffers at all.
"""

import asyncio
import logging
import os
import socket
import ssl
from collections.abc import Callable
from contextlib import suppress
from contextvars import copy_context
from functools import cache
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any, Literal, cast

from hearth.net.tls.handshake_threads import HandshakeThreads

logger = logging.getLogger(__name__)

CLOSE_TIMEOUT_S = 30.0
"""A closing connection is aborted once its peer has taken no data for this long."""

HIGH_WATER_BYTES = 1 << 16

_RECORD_BYTES = 1 << 14
"""The largest TLS record. A shorter read would leave data in OpenSSL, where polling misses it."""

_RECORDS_PER_STEP = 16
"""Limits reads and writes per event loop iteration, so that other connections are not starved."""

_MAX_MESSAGES_PER_STEP = 8 * _RECORDS_PER_STEP
"""More messages in one step are a flood. OpenSSL reports two or three for each record."""

_set_message_callback = cast(Any, ssl)._SSLContext._msg_callback.__set__
"""Bypasses the wrapper in `SSLContext`, which converts each argument to an enum."""

_WOULD_BLOCK = (ssl.SSLWantReadError, ssl.SSLWantWriteError)


async def accept_tls(
    sock: socket.socket,
    context: ssl.SSLContext,
    protocol: asyncio.Protocol,
    threads: HandshakeThreads,
) -> None:
    """Take over a non-blocking socket, and connect `protocol` after the handshake.

    Raises OSError if the handshake fails. Cancellation closes the socket.
    """
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    peer = sock.getpeername()
    handshake: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
    wrapped = context.wrap_socket(sock, server_side=True, do_handshake_on_connect=False)
    uses_threads = threads.admit()
    if uses_threads:
        await threads.shake_hands(wrapped)
    transport = TlsTransport(wrapped, peer, protocol, handshake)
    if uses_threads:
        transport.read_now()  # The socket may have nothing more to report.
    try:
        if not await handshake:
            raise ConnectionAbortedError("The TLS handshake failed.")
    except asyncio.CancelledError:
        transport.abort()
        raise


def _awaited_event(error: ssl.SSLError) -> int:
    """Return what OpenSSL waits for. In a key update, a read may have to write, and vice versa."""
    return EVENT_READ if isinstance(error, ssl.SSLWantReadError) else EVENT_WRITE


@cache
def _scratch_context() -> ssl.SSLContext:
    return ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)


def _clear_openssl_errors() -> None:
    """Empty this thread's error queue, which Python does when it rejects a cipher list.

    A failed write of a ticket or alert can leave an error there, even in a call that succeeds.
    The next connection that has to wait for data would fail with it.
    """
    with suppress(ssl.SSLError):
        _scratch_context().set_ciphers("")


class _FloodGuard:
    """Ends a connection that keeps OpenSSL reading records without data, such as key updates.

    OpenSSL doesn't return while those keep arriving, which would block the event loop. Only its
    message callback runs meanwhile. That is set just for reads, because it would slow down fan-out.
    """

    __slots__ = ("_messages", "_socket", "_tls")

    def __init__(self, sock: ssl.SSLSocket) -> None:
        self._socket, self._tls, self._messages = sock, cast(Any, sock)._sslobj, 0

    def __enter__(self) -> None:
        self._set_callback(self._count)

    def __exit__(self, *_: object) -> None:
        self._set_callback(None)

    def _set_callback(self, callback: Callable[..., None] | None) -> None:
        _set_message_callback(context := self._tls.context, callback)
        self._tls.context = context  # This copies the callback to the connection.

    def _count(self, *_: object) -> None:
        self._messages += 1
        if self._messages == _MAX_MESSAGES_PER_STEP:
            # OpenSSL still uses the descriptor, so it can't be closed yet.
            with suppress(OSError):
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)
            with suppress(OSError):
                while os.read(self._socket.fileno(), _RECORD_BYTES):
                    pass


class TlsTransport(asyncio.Transport):
    """A TLS connection. Like asyncio's, it can't be half closed, and ignores late writes."""

    __slots__ = (
        "_close_timer",
        "_closing",
        "_contextvars",
        "_fd",
        "_handshake",
        "_high_water",
        "_input",
        "_loop",
        "_low_water",
        "_peer",
        "_polled_events",
        "_protocol",
        "_read_event",
        "_send",
        "_socket",
        "_unsent",
        "_write_event",
        "_writing_paused",
    )

    def __init__(
        self,
        sock: ssl.SSLSocket,
        peer: object,
        protocol: asyncio.Protocol,
        handshake: asyncio.Future[bool],
    ) -> None:
        self._loop, self._contextvars = asyncio.get_running_loop(), copy_context()
        self._socket, self._fd, self._peer = sock, sock.fileno(), peer
        # `SSLSocket.send` only adds Python calls, which fan-out would pay for every session.
        self._send: Callable[[Any], int] = getattr(cast(Any, sock)._sslobj, "write", sock.send)
        self._protocol = protocol
        self._handshake: asyncio.Future[bool] | None = handshake
        self._input: Literal["open", "ended", "failed", "discarded"] = "open"
        self._unsent = bytearray()
        self._closing = self._writing_paused = False
        self._close_timer: asyncio.TimerHandle | None = None
        self._read_event = self._write_event = self._polled_events = 0
        """The socket events that reading and writing wait for, or 0, and their union."""
        self.set_write_buffer_limits()
        self.resume_reading()

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        match name:
            case "peername":
                return self._peer
            case "sslcontext":
                return self._socket.context
            case "socket" if self._fd >= 0:
                return self._socket
            case "sockname" if self._fd >= 0:
                return self._socket.getsockname()
            case _:
                return default

    def get_protocol(self) -> asyncio.BaseProtocol:
        return self._protocol

    def set_protocol(self, protocol: asyncio.BaseProtocol) -> None:
        self._protocol = cast(asyncio.Protocol, protocol)

    # Polling

    def _poll(self, read_event: int, write_event: int) -> None:
        """Set the socket events that reading and writing wait for."""
        self._read_event, self._write_event = read_event, write_event
        events, loop = read_event | write_event, self._loop
        changed, self._polled_events = events ^ self._polled_events, events
        # Callbacks must not inherit the context variables of the request that is running.
        if changed & events & EVENT_READ:
            self._contextvars.run(loop.add_reader, self._fd, self._on_event, EVENT_READ)
        elif changed & EVENT_READ:
            loop.remove_reader(self._fd)
        if changed & events & EVENT_WRITE:
            self._contextvars.run(loop.add_writer, self._fd, self._on_event, EVENT_WRITE)
        elif changed & EVENT_WRITE:
            loop.remove_writer(self._fd)

    def _on_event(self, event: int) -> None:
        try:
            if self._write_event == event:
                self._flush()
            if self._read_event != event:
                return
            if self._input == "open":
                self._receive()
            elif self._input == "ended":
                self._protocol.eof_received()
                self.close()
            elif self._input == "failed":
                self._fail()
            elif self._discard_input():
                self.abort()
            else:
                self._renew_poll()
        except Exception:
            logger.exception("TLS connection handler failed")
            self._fail()

    def _renew_poll(self) -> None:
        """Poll anew after an incomplete read: uvloop reports a reset once, then stops polling."""
        self._poll(0, self._write_event)
        self._poll(EVENT_READ, self._write_event)

    # Reading

    def is_reading(self) -> bool:
        return bool(self._read_event) and not self._closing

    def pause_reading(self) -> None:
        if not self._closing:
            self._poll(0, self._write_event)

    def resume_reading(self) -> None:
        if not self._closing:
            self._poll(EVENT_READ, self._write_event)
            if self._input != "open":  # The socket may have nothing more to report.
                self._loop.call_soon(self._on_event, EVENT_READ)

    def read_now(self) -> None:
        """Read without waiting for the socket to become readable."""
        self._on_event(EVENT_READ)

    def _receive(self) -> None:
        """Continue the handshake, and pass on the data that has arrived."""
        records: list[bytes] = []
        finished_handshake = None
        try:
            if self._handshake is not None:
                self._socket.do_handshake()
                finished_handshake, self._handshake = self._handshake, None
            with _FloodGuard(self._socket):
                while record := self._socket.recv(_RECORD_BYTES):
                    records.append(record)
                    if len(records) == _RECORDS_PER_STEP:
                        self._renew_poll()
                        break
                else:
                    self._input = "ended"
        except _WOULD_BLOCK as error:
            self._poll(_awaited_event(error), self._write_event)
        except OSError:
            self._input = "failed"
        if self._input != "open" or len(records) == _RECORDS_PER_STEP:
            _clear_openssl_errors()
        if finished_handshake is not None:
            if not finished_handshake.done():
                finished_handshake.set_result(True)
            self._protocol.connection_made(self)
        if records and not self._closing:
            self._protocol.data_received(b"".join(records))
        if self._input != "open" and self._read_event:
            self.resume_reading()

    def _discard_input(self) -> bool:
        """Drop data without decrypting it; return whether the peer has closed."""
        try:
            return not os.read(self._fd, _RECORDS_PER_STEP * _RECORD_BYTES)
        except OSError as error:
            return not isinstance(error, BlockingIOError)

    # Writing

    def can_write_eof(self) -> bool:
        return False

    def get_write_buffer_size(self) -> int:
        return len(self._unsent)

    def get_write_buffer_limits(self) -> tuple[int, int]:
        return self._low_water, self._high_water

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._high_water = HIGH_WATER_BYTES if high is None else high
        self._low_water = self._high_water // 4 if low is None else low

    def write(self, data: "bytes | bytearray | memoryview[Any]") -> None:
        if self._closing or not data:
            return
        if self._write_event:
            self._unsent += data
        else:
            try:
                sent = self._send(data)
            except _WOULD_BLOCK:
                sent = 0
            except OSError:
                self._fail()
                return
            if sent == len(data):
                return
            self._unsent += memoryview(data)[sent:]
            self._flush()
        if len(self._unsent) > self._high_water and not self._writing_paused:
            self._writing_paused = True
            self._protocol.pause_writing()

    def _flush(self) -> None:
        """Write buffered data. A blocked record stays first, because OpenSSL requires a retry."""
        unsent, event = self._unsent, EVENT_WRITE
        try:
            for _ in range(_RECORDS_PER_STEP):
                if not unsent:
                    break
                del unsent[: self._send(unsent)]
        except _WOULD_BLOCK as error:
            event = _awaited_event(error)
        except OSError:
            self._fail()
            return
        self._poll(self._read_event, event if unsent else 0)
        if self._closing and not unsent:
            self._send_close_notify()
        if self._writing_paused and len(unsent) <= self._low_water:
            self._writing_paused = False
            self._protocol.resume_writing()

    # Closing

    def is_closing(self) -> bool:
        return self._closing

    def close(self) -> None:
        if not self._closing:
            self.pause_reading()
            self._closing = True
            self._check_progress(None)
            if not self._unsent:
                self._send_close_notify()

    def _check_progress(self, unsent_before: int | None) -> None:
        if (unsent := len(self._unsent)) == unsent_before:
            self._fail()
        else:
            self._close_timer = self._loop.call_later(CLOSE_TIMEOUT_S, self._check_progress, unsent)

    def _send_close_notify(self) -> None:
        """End the output, and wait for the peer to close.

        Closing while it still sends would reset the connection, and destroy the last response.
        """
        try:
            with _FloodGuard(self._socket):
                self._socket.unwrap()
        except ssl.SSLWantWriteError:
            self._poll(0, EVENT_WRITE)
            return
        except OSError:
            pass  # The peer hasn't answered yet, has sent more data, or has left.
        _clear_openssl_errors()
        if self._input != "open":
            self.abort()
            return
        with suppress(OSError):
            self._socket.shutdown(socket.SHUT_WR)
        self._input = "discarded"
        self._poll(EVENT_READ, 0)

    def abort(self) -> None:
        self._disconnect(None)

    def _fail(self) -> None:
        _clear_openssl_errors()
        # The original error's traceback would form a reference cycle with the protocol.
        self._disconnect(ConnectionResetError("The TLS connection was lost."))

    def _disconnect(self, error: Exception | None) -> None:
        if self._fd < 0:
            return
        self._poll(0, 0)
        if self._close_timer is not None:
            self._close_timer.cancel()
        if self._handshake is None:
            self._loop.call_soon(self._report_loss, error)
        elif not self._handshake.done():
            self._discard_input()  # A reset would hide the alert that explains the failure.
            self._handshake.set_result(False)
        self._socket.close()
        self._unsent.clear()
        self._fd, self._closing, self._close_timer = -1, True, None

    def _report_loss(self, error: Exception | None) -> None:
        protocol, self._protocol = self._protocol, asyncio.Protocol()
        protocol.connection_lost(error)
