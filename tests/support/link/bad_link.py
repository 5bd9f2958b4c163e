"""A phone's link to the server, for requests, sockets and the media of calls."""

import socket
from dataclasses import dataclass

from tests.support.link.tcp import TcpProxy
from tests.support.link.udp import LossyRelay


@dataclass(frozen=True)
class Profile:
    """The quality of a link. `NetworkPath` explains the fields."""

    down_kbps: int = 0
    up_kbps: int = 0
    round_trip_s: float = 0.0
    queue_s: float = 0.3
    loss: float = 0.0
    burst_s: float = 0.0


PERFECT = Profile()
CELLULAR = Profile(down_kbps=5000, up_kbps=1000, round_trip_s=0.1)
WEAK_SIGNAL = Profile(
    down_kbps=700, up_kbps=300, round_trip_s=0.4, queue_s=1.0, loss=0.03, burst_s=0.6
)


class BadLink(TcpProxy):
    """Carries TCP and UDP over the same two paths, so that both compete and fail together."""

    def __init__(self, port: int, seed: int = 0) -> None:
        super().__init__(port, seed=seed)
        self._relays: list[LossyRelay] = []
        self._moves = 0

    async def __aexit__(self, *exc: object) -> None:
        for relay in self._relays:
            relay.close()
        await super().__aexit__(*exc)

    def shape(self, profile: Profile) -> None:
        """Set the link's quality, and end a silence."""
        for path, kbps in ((self.down, profile.down_kbps), (self.up, profile.up_kbps)):
            path.rate = kbps * 1000
            path.delay_s = profile.round_trip_s / 2
            path.queue_s = profile.queue_s
            path.loss = profile.loss
            path.burst_s = profile.burst_s
            path.is_silent = False

    def silence(self) -> None:
        """Let nothing through, as in a tunnel. Connections survive it."""
        self.up.is_silent = True
        self.down.is_silent = True

    def reset(self) -> None:
        """Break all connections visibly. New ones work at once."""
        self.cut()
        self.reconnect()

    def change_address(self) -> None:
        """Silence all connections for good. New ones reach the server from another address."""
        self._moves += 1
        self.source = (f"127.0.1.{1 + self._moves % 250}", 0)
        self.strand()
        for relay in self._relays:
            relay.strand()

    def time_out(self) -> None:
        """End all connections for the server, as its heartbeat timeouts do. Clients aren't told."""
        self.strand()
        for end in self._ends:
            if end.get_extra_info("peername")[1] == self.far:
                end.transport.abort()

    def relay_media(self, target: tuple[str, int]) -> LossyRelay:
        """Return a relay that leads a call's datagrams over this link."""
        relay = LossyRelay(target, 0)
        relay.up = self.up
        relay.down = self.down
        self._relays.append(relay)
        return relay

    def _listen(self) -> socket.socket:
        listener = super()._listen()
        # Loopback's buffers would take megabytes at once, so an upload would seem to be done.
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32768)
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        return listener
