"""A voice process: `python -m hearth.sfu.worker`, started by `hearth.sfu.processes`.

Its arguments are three descriptors (control, UDP and TCP handover sockets) and the server's PID. It
exits when the control socket closes, and ignores signals so that the server can end its calls
first.
"""

import asyncio
import contextlib
import faulthandler
import logging
import signal
import socket
import sys
from collections.abc import Callable, Mapping, Sequence

import msgspec

from hearth.core.voice.media_messages import Lane
from hearth.core.voice.ports import MediaKind, MediaPeer, PublishedStream
from hearth.core.voice.streams import StreamStatus
from hearth.sfu import control
from hearth.sfu.media import InProcessMedia, configure
from hearth.sfu.room import Peer
from hearth.sfu.sfu import Sfu
from hearth.util import logs, signals
from hearth.util.loop import run_loop
from hearth.util.memory import MemoryReclaimer, collect_young, tune_gc
from hearth.util.parent_process import exit_with_parent

logger = logging.getLogger(__name__)

HEARTBEAT_INTERVAL_S = 1.0
HEARTBEATS_PER_GC, HEARTBEATS_PER_TRIM = 5, 60


class MediaWorker:
    """Executes the server's requests and forwards media events to it."""

    def __init__(self, send: Callable[[control.ControlEvent], None]) -> None:
        self.send = send
        self.sfu = Sfu(self)
        self.media = InProcessMedia(self.sfu)
        self._peers: dict[int, Peer] = {}
        self._numbers: dict[MediaPeer, int] = {}
        self._reported: dict[int, tuple[PublishedStream, ...]] = {}
        """Each peer's streams, as last reported to the server."""

    async def handle(self, request: control.ControlRequest) -> None:
        """Execute a request. An error disconnects only the affected peer."""
        if isinstance(request, control.Begin):
            return
        try:
            await self._execute(request)
        except Exception as error:
            if not isinstance(error, ValueError):
                logger.exception("control request failed kind=%s", type(request).__name__)
            if isinstance(request, control.Expect | control.Select | control.Offer | control.Check):
                reason = str(error) if isinstance(error, ValueError) else "It failed."
                self.send(control.Answer(request.ask, reason, refused=True))
            elif request.peer in self._peers:
                self.send(control.Lost(request.peer, "failed"))
        if not isinstance(request, control.ReceiveMedia):
            self._refresh(request.peer)

    async def _execute(self, request: control.ControlRequest) -> None:
        if isinstance(request, control.Join):
            peer = self.sfu.join(request.room_id, request.user_id, request.may, request.ssrc)
            self._peers[request.peer] = peer
            self._numbers[peer] = request.peer
            return
        if isinstance(request, control.Check):
            self.send(control.Answer(request.ask, routes=tuple(await self.media.probe_routes())))
            return
        if isinstance(request, control.Advertise):
            self.sfu.advertise(request.advertisement)
            return
        assert not isinstance(request, control.Begin)
        peer = self._peers.get(request.peer)
        if peer is None:
            raise ValueError("The connection is closed.")
        if isinstance(request, control.ReceiveMedia):
            peer.receive_media(request.lane, request.message)
        elif isinstance(request, control.SelectWebSocket):
            peer.select_websocket(request.tracks, request.host)
        elif isinstance(request, control.SetLaneOpen):
            peer.set_lane_open(request.lane, request.is_open)
        elif isinstance(request, control.Allow):
            peer.set_permissions(request.may)
        elif isinstance(request, control.Expect):
            await self.media.expect_bot(peer, request.ip)
            self.send(control.Answer(request.ask))
        elif isinstance(request, control.Select):
            key = await self.media.select_mode(peer, request.mode)
            self.send(control.Answer(request.ask, key=key))
        elif isinstance(request, control.Offer):
            self.send(control.Answer(request.ask, await peer.offer(request.sdp)))
        elif isinstance(request, control.Label):
            peer.label_streams(request.kinds)
        elif isinstance(request, control.Want):
            peer.set_subscriptions(request.others, request.wanted, request.pixels)
        elif isinstance(request, control.ReportVideo):
            peer.set_video_report(request.report)
        else:
            del self._peers[request.peer], self._numbers[peer]
            self._reported.pop(request.peer, None)
            peer.close()

    def _refresh(self, number: int) -> None:
        """Tell the server what a peer publishes, if that changed."""
        peer = self._peers.get(number)
        if peer is not None:
            streams = tuple(peer.streams)
            if streams != self._reported.get(number):
                self._reported[number] = streams
                self.send(control.Published(number, streams, quiet=True))

    # Media server events

    def on_speaking(self, peer: MediaPeer, flags: int) -> None:
        if (number := self._numbers.get(peer)) is not None:
            self.send(control.Spoke(number, flags))

    def on_streams_changed(self, peer: MediaPeer) -> None:
        if (number := self._numbers.get(peer)) is not None:
            self._reported[number] = tuple(peer.streams)
            self.send(control.Published(number, self._reported[number], quiet=False))

    def on_slot_mapped(
        self, peer: MediaPeer, mid: str, user_id: int | None, ssrc: int, kind: MediaKind
    ) -> None:
        if (number := self._numbers.get(peer)) is not None:
            for other in self.sfu.peers(peer.room_id) if user_id is not None else ():
                if other.user_id == user_id and other in self._numbers:
                    self._refresh(self._numbers[other])
            self.send(control.Mapped(number, mid, user_id, ssrc, kind))

    def on_media(self, peer: MediaPeer, lane: Lane, data: bytes) -> None:
        if (number := self._numbers.get(peer)) is not None:
            self.send(control.SendMedia(number, lane, data))

    def on_lost(self, peer: MediaPeer, reason: str) -> None:
        if (number := self._numbers.get(peer)) is not None:
            self.send(control.Lost(number, reason))

    def on_plaintext(self, peer: MediaPeer) -> None:
        if (number := self._numbers.get(peer)) is not None:
            self.send(control.Plaintext(number))

    def on_crashed(self, peer: MediaPeer) -> None:
        """Never called here: only the server can tell that a process crashed."""

    def on_demand(self, peer: MediaPeer, wanted: Mapping[int, int]) -> None:
        if (number := self._numbers.get(peer)) is not None:
            self.send(control.Demand(number, dict(wanted)))

    def on_stream_status(self, peer: MediaPeer, streams: Sequence[StreamStatus]) -> None:
        if (number := self._numbers.get(peer)) is not None:
            self.send(control.Status(number, tuple(streams)))

    # TCP connections

    async def adopt_connection(self, number: int, sock: socket.socket, first: bytes) -> None:
        """Continue a TCP connection from which `first` was read already."""

        def left() -> None:
            self.send(control.Parted(number))

        protocol = self.sfu.accept_tcp(left, first)
        if protocol is None:
            sock.close()
            left()
            return
        try:
            await asyncio.get_running_loop().connect_accepted_socket(lambda: protocol, sock)
        except OSError:
            sock.close()
            left()

    def send_stats(self) -> None:
        """Report the state of the process."""
        (health,) = self.media.health()
        self.send(
            control.Pulse(
                health.rooms,
                health.peers,
                health.lag_s,
                health.resident_bytes,
                health.drops,
                health.video_bitrate,
                health.capped_viewers,
                health.upload_limit,
            )
        )


async def serve(
    control_socket: socket.socket, udp: socket.socket, handover_socket: socket.socket
) -> None:
    """Serve media until the control socket closes."""
    loop = asyncio.get_running_loop()
    reader, writer = await asyncio.open_connection(sock=control_socket)

    def send(event: control.ControlEvent) -> None:
        if not writer.is_closing():
            writer.write(control.encode_message(event))

    worker = MediaWorker(send)
    adoptions: set[asyncio.Task[None]] = set()

    def on_handover() -> None:
        with contextlib.suppress(BlockingIOError):
            data, descriptors, *_ = socket.recv_fds(handover_socket, control.MAX_HANDOVER_BYTES, 1)
            if not data:
                loop.remove_reader(handover_socket)
            for descriptor in descriptors:
                sock = socket.socket(fileno=descriptor)
                sock.setblocking(False)
                task = loop.create_task(
                    worker.adopt_connection(int.from_bytes(data[:8], "big"), sock, data[8:])
                )
                adoptions.add(task)
                task.add_done_callback(adoptions.discard)

    heartbeat = None
    try:
        begin = control.REQUEST_DECODER.decode(await control.read_message(reader))
        if not isinstance(begin, control.Begin):
            raise ValueError("The first request must be Begin.")
        logging.getLogger("hearth").setLevel(begin.level)
        configure(worker.sfu, udp, begin.settings)
        # Load the WebRTC libraries now: the process was started because a user is joining.
        await worker.sfu.load_webrtc()
        loop.add_reader(handover_socket, on_handover)
        tune_gc()
        collect_young()
        heartbeat = loop.create_task(_heartbeat_loop(worker))
        while True:
            await worker.handle(control.REQUEST_DECODER.decode(await control.read_message(reader)))
    except (EOFError, ConnectionError):
        pass
    except (msgspec.DecodeError, ValueError):
        logger.exception("invalid control request")
    finally:
        if heartbeat is not None:
            heartbeat.cancel()
        loop.remove_reader(handover_socket)
        await worker.media.close()
        writer.close()


async def _heartbeat_loop(worker: MediaWorker) -> None:
    reclaimer, count = MemoryReclaimer(), 0
    while True:
        worker.send_stats()
        await asyncio.sleep(HEARTBEAT_INTERVAL_S)
        count += 1
        if count % HEARTBEATS_PER_GC == 0:
            collect_young()
        if count % HEARTBEATS_PER_TRIM == 0:
            reclaimer.run()


def main() -> None:
    """Run until the server ends the process."""
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, signal.SIG_IGN)
    signals.unblock()
    faulthandler.enable()
    control_socket, udp, handover_socket, parent = map(int, sys.argv[1:])
    # The server could die without closing the socket.
    if not exit_with_parent(parent, serves_clients=True):
        return
    logs.setup("info")
    sockets = [socket.socket(fileno=sock) for sock in (control_socket, udp, handover_socket)]
    for sock in sockets:
        sock.setblocking(False)
    run_loop(serve(*sockets))


if __name__ == "__main__":
    main()
