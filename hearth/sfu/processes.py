"""A pool of voice processes: rooms are spread across them, and crashed ones restart.

This is the out-of-process alternative to `hearth.sfu.media`. The parent hosts no rooms, but keeps
each child's UDP socket open, so ports survive restarts.
"""

import asyncio
import logging
import secrets
import socket
import zlib
from asyncio.subprocess import DEVNULL
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from itertools import count
from typing import cast

import msgspec
from msgspec.structs import replace

from hearth.core.retry import backoff_s
from hearth.core.voice.media_messages import Lane, MediaMessage, TrackDeclaration
from hearth.core.voice.ports import (
    Advertisement,
    MediaHealth,
    MediaKind,
    MediaListener,
    MediaPeer,
    MediaPermissions,
    MediaRoute,
    MediaSettings,
    PublishedStream,
)
from hearth.core.voice.streams import VideoReport
from hearth.sfu import control
from hearth.sfu.transport.tcp_handover import HandoverTarget, TcpHandover
from hearth.util import child_process
from hearth.util.child_process import Process

logger = logging.getLogger(__name__)

MIN_UPTIME_S = 10.0
"""A process that ran this long restarts immediately; others restart after a delay."""

MIN_RESTART_DELAY_S, MAX_RESTART_DELAY_S = 0.25, 10.0
STOP_TIMEOUT_S = 3.0
"""How long a process may take to stop."""

WATCHDOG_INTERVAL_S = 1.0
STARTUP_TIMEOUT_TICKS, HANG_TIMEOUT_TICKS = 60, 15
"""Seconds of silence before a process is killed: during startup, and afterward."""

MAX_UNSENT_BYTES = 16 << 20
"""A process is killed if its unread requests exceed this many bytes."""

MAX_UNSENT_MEDIA_BYTES: Mapping[Lane, int] = {"video": 1 << 20, "audio": 2 << 20}
"""Media is dropped beyond this backlog, so that clients can't get a busy process killed."""

CLOSED_MESSAGE = "The connection is closed."

_SSRC_LIMIT = 1 << 32
_MAX_INT = 1 << 62


class RemotePeer:
    """A peer whose room is in another process."""

    def __init__(
        self,
        process: "MediaProcess",
        number: int,
        room_id: int,
        user_id: int,
        permissions: MediaPermissions,
    ) -> None:
        self.process = process
        self.number = number
        self.closed = False
        self.reported_streams: tuple[PublishedStream, ...] = ()
        self._permissions = permissions
        self._room_id, self._user_id = room_id, user_id
        self._ssrc = secrets.randbits(31) | 1

    @property
    def room_id(self) -> int:
        return self._room_id

    @property
    def user_id(self) -> int:
        return self._user_id

    @property
    def ssrc(self) -> int:
        """The SSRC, which is chosen here to avoid waiting for the voice process."""
        return self._ssrc

    @property
    def port(self) -> int:
        return self.process.port

    @property
    def streams(self) -> Sequence[PublishedStream]:
        """The peer's streams. Those it may not publish are inactive."""
        return [
            stream._replace(active=stream.active and self._permits(stream))
            for stream in self.reported_streams
        ]

    def _permits(self, stream: PublishedStream) -> bool:
        if stream.kind != "audio":
            return self._permissions.video_in
        return (
            self._permissions.audio_in
            if stream.ssrc == self._ssrc
            else self._permissions.screen_sound
        )

    def set_permissions(self, permissions: MediaPermissions) -> None:
        """Set permissions, effective once the voice process receives the request."""
        self._permissions = permissions
        self._send(control.Allow(self.number, permissions))

    def close(self) -> None:
        self._send(control.Leave(self.number))
        self.closed = True
        self.process.peers.pop(self.number, None)

    async def offer(self, sdp: str) -> str:
        if self.closed:
            raise ValueError(CLOSED_MESSAGE)
        response = await self.process.request(
            lambda request_id: control.Offer(self.number, request_id, sdp)
        )
        return response.text

    def select_websocket(self, tracks: Sequence[TrackDeclaration], host: str = "") -> None:
        self._send(control.SelectWebSocket(self.number, tuple(tracks), host))

    def set_lane_open(self, lane: Lane, is_open: bool) -> None:
        self._send(control.SetLaneOpen(self.number, lane, is_open))

    def receive_media(self, lane: Lane, message: MediaMessage) -> None:
        """Pass a message on, without its payload if the process is backlogged."""
        if not message.payload or self.process.unsent_bytes < MAX_UNSENT_MEDIA_BYTES[lane]:
            self._send(control.ReceiveMedia(self.number, lane, message))
        else:
            # An unknown source is only acknowledged, which keeps the client's window open.
            dropped = message._replace(source=_SSRC_LIMIT - 1, payload=b"")
            self._send(control.ReceiveMedia(self.number, lane, dropped))

    def label_streams(self, kinds: Mapping[str, MediaKind]) -> None:
        self._send(control.Label(self.number, dict(kinds)))

    def set_subscriptions(
        self, others: int, wanted: Mapping[int, int], pixels: Mapping[int, int]
    ) -> None:
        """Set subscriptions, skipping invalid SSRCs."""
        self._send(
            control.Want(self.number, _clamp(others), _valid_ssrcs(wanted), _valid_ssrcs(pixels))
        )

    def set_video_report(self, report: VideoReport) -> None:
        self._send(control.ReportVideo(self.number, report))

    def _send(self, request: control.ControlRequest) -> None:
        if not self.closed:
            self.process.send(request)


def _clamp(number: int) -> int:
    return max(-_MAX_INT, min(number, _MAX_INT))


def _valid_ssrcs(numbers: Mapping[int, int]) -> dict[int, int]:
    return {ssrc: _clamp(value) for ssrc, value in numbers.items() if 0 <= ssrc < _SSRC_LIMIT}


class MediaProcess:
    """One voice process, across restarts."""

    def __init__(
        self, index: int, udp: socket.socket, begin: control.Begin, listener: MediaListener
    ):
        self.index = index
        self.peers: dict[int, RemotePeer] = {}
        self.pid = 0
        self.restarts = 0
        self.stats = control.Pulse(0, 0, 0.0, 0, 0)
        self.port: int = udp.getsockname()[1]
        """The UDP port."""
        self._udp = udp
        self._begin = begin
        self._advertise: control.Advertise | None = None
        self._listener = listener
        self._loop = asyncio.get_running_loop()
        self._pending: dict[int, asyncio.Future[control.Answer]] = {}
        self._request_ids = count(1)
        self._handed_over: dict[int, Callable[[], None]] = {}
        self._handover_ids = count(1)
        self._handover_socket: socket.socket | None = None
        self._writer: asyncio.StreamWriter | None = None
        self._waiting: list[bytes] = []
        """Requests queued while the process starts."""
        self._silent_ticks = 0
        self._timeout_ticks = STARTUP_TIMEOUT_TICKS
        self._kill: Callable[[], None] = lambda: None
        self._running: asyncio.Task[None] | None = None
        self._closing = False

    # Requests

    @property
    def unsent_bytes(self) -> int:
        """The size of the queued requests."""
        if self._writer is None:
            return sum(map(len, self._waiting))
        return 0 if self._writer.is_closing() else self._writer.transport.get_write_buffer_size()

    def send(self, request: control.ControlRequest) -> None:
        """Send a request, starting the process if necessary. Raises UnicodeEncodeError."""
        if self._closing:
            return
        data = control.encode_message(request)
        if self._running is None:
            self._running = self._loop.create_task(self._run(), name=f"voice-{self.index}")
        if self._writer is None:
            self._waiting.append(data)
        elif not self._writer.is_closing():  # Otherwise `_on_exit` follows, and tells the peers.
            self._writer.write(data)

    async def request(self, request: Callable[[int], control.ControlRequest]) -> control.Answer:
        """Send a request and return its response. Raises ValueError with the reason."""
        number = next(self._request_ids)
        response: asyncio.Future[control.Answer] = self._loop.create_future()
        self._pending[number] = response
        try:
            self.send(request(number))
            return await response
        except UnicodeEncodeError:
            raise ValueError("The offer is not valid text.") from None
        finally:
            self._pending.pop(number, None)

    def advertise(self, advertisement: Advertisement) -> None:
        """Set the addresses of this process and its successors, without starting one."""
        self._advertise = control.Advertise(advertisement)
        if self._writer is not None:
            self.send(self._advertise)

    def hand_over(self, descriptor: int, data: bytes, on_close: Callable[[], None]) -> bool:
        """Hand over a TCP connection; return whether it worked. `on_close` runs when it ends."""
        if self._handover_socket is None:
            return False
        number = next(self._handover_ids)
        try:
            socket.send_fds(self._handover_socket, [number.to_bytes(8, "big"), data], [descriptor])
        except OSError as error:  # The process is backlogged or exiting.
            logger.info("connection handover failed process=%d reason=%s", self.index, error)
            return False
        self._handed_over[number] = on_close
        return True

    # Lifecycle

    async def _run(self) -> None:
        failures = 0
        while not self._closing:
            started_at = self._loop.time()
            try:
                await self._run_once()
            except OSError as error:
                logger.error("voice process did not start process=%d reason=%s", self.index, error)
            except Exception:
                logger.exception("voice process failed process=%d", self.index)
            self._on_exit()
            if self._closing:
                return
            if self._loop.time() - started_at >= MIN_UPTIME_S:
                failures = 0
            else:
                await asyncio.sleep(backoff_s(failures, MIN_RESTART_DELAY_S, MAX_RESTART_DELAY_S))
                failures += 1
            self.restarts += 1

    async def _run_once(self) -> None:
        """Start a process and read its messages until it ends."""
        with ExitStack() as stack:
            control_socket, child_control = socket.socketpair()
            handover_socket, child_handover = socket.socketpair(
                socket.AF_UNIX, socket.SOCK_SEQPACKET
            )
            for sock in (control_socket, child_control, handover_socket, child_handover):
                stack.callback(sock.close)
                sock.setblocking(False)
            child_fds = child_control.fileno(), self._udp.fileno(), child_handover.fileno()
            uplink = self._begin.settings.uplink_descriptor
            process = await child_process.start_module(
                "hearth.sfu.worker",
                *child_fds,
                pid_last=True,
                stdin=DEVNULL,
                stdout=DEVNULL,
                pass_fds=child_fds if uplink < 0 else (*child_fds, uplink),
            )
            child_control.close()
            child_handover.close()
            try:
                reader, writer = await asyncio.open_connection(sock=control_socket)
                self._on_started(process, writer, handover_socket)
                watching = self._loop.create_task(self._watchdog(writer))
                try:
                    while True:
                        self._handle_event(
                            control.EVENT_DECODER.decode(await control.read_message(reader))
                        )
                except (EOFError, ConnectionError):
                    pass
                except (msgspec.DecodeError, ValueError):
                    logger.exception("invalid message from voice process process=%d", self.index)
                finally:
                    watching.cancel()
                    writer.transport.abort()
            finally:
                is_graceful = self._closing and self._writer is not None
                code = await child_process.stop(process, STOP_TIMEOUT_S if is_graceful else 0.0)
                if not self._closing:
                    logger.error("voice process ended process=%d code=%d", self.index, code)

    def _on_started(
        self, process: Process, writer: asyncio.StreamWriter, handover_socket: socket.socket
    ) -> None:
        self.pid = process.pid
        self._kill = partial(child_process.kill, process)
        self._handover_socket = handover_socket
        self._silent_ticks, self._timeout_ticks = 0, STARTUP_TIMEOUT_TICKS
        self._writer = writer
        first = [control.encode_message(each) for each in (self._begin, self._advertise) if each]
        writer.write(b"".join(first + self._waiting))
        self._waiting.clear()
        if self._closing:
            writer.write_eof()
        logger.info("voice process started process=%d pid=%d", self.index, process.pid)

    async def _watchdog(self, writer: asyncio.StreamWriter) -> None:
        """Kill an unresponsive process.

        This counts ticks instead of elapsed time, so the child isn't blamed if the parent was
        suspended.
        """
        while True:
            await asyncio.sleep(WATCHDOG_INTERVAL_S)
            self._silent_ticks += 1
            behind = writer.transport.get_write_buffer_size() > MAX_UNSENT_BYTES
            if self._silent_ticks > self._timeout_ticks or behind:
                logger.error("voice process is stuck process=%d behind=%d", self.index, behind)
                self._kill()
                return

    def _on_exit(self) -> None:
        """Clean up after a process has exited, and notify its peers."""
        self.pid = 0
        self.stats = control.Pulse(0, 0, 0.0, 0, 0)
        self._writer = self._handover_socket = None
        self._waiting.clear()
        peers, self.peers = list(self.peers.values()), {}
        for peer in peers:
            peer.closed = True
        for on_close in self._handed_over.values():
            on_close()
        self._handed_over.clear()
        for peer in peers:
            self._call_safely(partial(self._listener.on_crashed, peer))
        for response in self._pending.values():
            if not response.done():
                response.set_exception(ValueError(CLOSED_MESSAGE))

    async def close(self) -> None:
        """Stop the process and reject further requests."""
        self._closing = True
        running, writer = self._running, self._writer
        if running is not None:
            if writer is None:
                running.cancel()
            else:
                writer.write_eof()
            _, late = await asyncio.wait([running], timeout=STOP_TIMEOUT_S)
            if late:
                self._kill()
                await asyncio.wait(late)
        self._udp.close()

    # Events from the process

    def _handle_event(self, event: control.ControlEvent) -> None:
        self._silent_ticks = 0
        if isinstance(event, control.Pulse):
            self.stats, self._timeout_ticks = event, HANG_TIMEOUT_TICKS
        elif isinstance(event, control.Answer):
            response = self._pending.get(event.ask)
            if response is None or response.done():
                return
            if event.refused:
                response.set_exception(ValueError(event.text))
            else:
                response.set_result(event)
        elif isinstance(event, control.Parted):
            on_close = self._handed_over.pop(event.connection, None)
            if on_close is not None:
                on_close()
        elif (peer := self.peers.get(event.peer)) is not None:
            self._call_safely(partial(self._notify_listener, peer, event))

    def _notify_listener(
        self,
        peer: RemotePeer,
        event: control.Spoke
        | control.Published
        | control.Mapped
        | control.Lost
        | control.Demand
        | control.Status
        | control.SendMedia
        | control.Plaintext,
    ) -> None:
        listener = self._listener
        if isinstance(event, control.SendMedia):
            listener.on_media(peer, event.lane, event.data)
        elif isinstance(event, control.Spoke):
            listener.on_speaking(peer, event.flags)
        elif isinstance(event, control.Published):
            peer.reported_streams = event.streams
            if not event.quiet:
                listener.on_streams_changed(peer)
        elif isinstance(event, control.Mapped):
            listener.on_slot_mapped(peer, event.mid, event.user_id, event.ssrc, event.kind)
        elif isinstance(event, control.Plaintext):
            listener.on_plaintext(peer)
        elif isinstance(event, control.Status):
            listener.on_stream_status(peer, event.streams)
        elif isinstance(event, control.Lost):
            listener.on_lost(peer, event.why)
        else:
            listener.on_demand(peer, event.wanted)

    def _call_safely(self, callback: Callable[[], None]) -> None:
        try:
            callback()
        except Exception:
            logger.exception("voice event failed process=%d", self.index)


class MediaProcessPool:
    """A media server with one process per socket. They split the operator's limit equally."""

    def __init__(
        self, listener: MediaListener, udp: Sequence[socket.socket], settings: MediaSettings
    ) -> None:
        level = logging.getLogger("hearth").getEffectiveLevel()
        share = -(-settings.upload_kbps // len(udp))
        self._processes: list[MediaProcess] = []
        for index, sock in enumerate(udp):
            process_settings = replace(
                settings, name=_ufrag_prefix(index), upload_kbps=share, process_index=index
            )
            begin = control.Begin(process_settings, level)
            self._processes.append(MediaProcess(index, sock, begin, listener))
        self._numbers = count(1)

    def join(self, room_id: int, user_id: int, permissions: MediaPermissions) -> MediaPeer:
        """Create a peer in the process that the channel ID maps to."""
        process = self._processes[zlib.crc32(room_id.to_bytes(8, "big")) % len(self._processes)]
        peer = RemotePeer(process, next(self._numbers), room_id, user_id, permissions)
        process.peers[peer.number] = peer
        process.send(control.Join(peer.number, room_id, user_id, peer.ssrc, permissions))
        return peer

    async def expect_bot(self, peer: MediaPeer, ip: str) -> None:
        """Expect a bot, and wait until the process is ready for its discovery request."""
        remote = cast(RemotePeer, peer)
        if remote.closed:
            raise ValueError(CLOSED_MESSAGE)
        await remote.process.request(
            lambda request_id: control.Expect(remote.number, request_id, ip)
        )

    async def select_mode(self, peer: MediaPeer, mode: str) -> bytes:
        remote = cast(RemotePeer, peer)
        if remote.closed:
            raise ValueError(CLOSED_MESSAGE)
        response = await remote.process.request(
            lambda request_id: control.Select(remote.number, request_id, mode)
        )
        return response.key

    def accept_tcp(self, on_close: Callable[[], None]) -> asyncio.Protocol | None:
        """Accept a TCP connection. Its first frame selects the process."""
        if not any(process.pid for process in self._processes):
            return None

        def find(ufrag: str) -> HandoverTarget | None:
            for process in self._processes:
                if ufrag.startswith(_ufrag_prefix(process.index)):
                    return lambda descriptor, data: process.hand_over(descriptor, data, on_close)
            return None

        return TcpHandover(find, on_close)

    def advertise(self, advertisement: Advertisement) -> None:
        for process in self._processes:
            process.advertise(advertisement)

    async def probe_routes(self) -> Sequence[MediaRoute]:
        """Start all processes and return their routes, omitting unresponsive ones."""
        pending = [process.request(control.Check) for process in self._processes]
        responses = await asyncio.gather(*pending, return_exceptions=True)
        return [
            route
            for response in responses
            if isinstance(response, control.Answer)
            for route in response.routes
        ]

    def health(self) -> Sequence[MediaHealth]:
        return [
            MediaHealth(
                process=str(process.index),
                pid=process.pid,
                port=process.port,
                rooms=process.stats.rooms,
                peers=process.stats.peers,
                lag_s=process.stats.lag_s,
                resident_bytes=process.stats.resident_bytes,
                drops=process.stats.drops,
                restarts=process.restarts,
                video_bitrate=process.stats.video_bitrate,
                capped_viewers=process.stats.capped_viewers,
                upload_limit=process.stats.upload_limit,
            )
            for process in self._processes
        ]

    async def close(self) -> None:
        await asyncio.gather(*(process.close() for process in self._processes))


def _ufrag_prefix(index: int) -> str:
    """Return a process's ICE username prefix."""
    return f"{index:02x}"
