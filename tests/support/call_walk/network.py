"""One caller's network, which carries the page's requests, sockets and media."""

import asyncio

from tests.support.harness import Server
from tests.support.link.bad_link import BadLink, Profile
from tests.support.link.path import NetworkPath

HOME = Profile(round_trip_s=0.04)
LOSS_IN_BURSTS = Profile(round_trip_s=0.04, loss=0.02, burst_s=0.06)


class CallerNetwork(BadLink):
    """A link with a round trip of 40 ms. The page must run `script`, and be loaded from `url`."""

    def __init__(self, server: Server) -> None:
        super().__init__(server.port)
        self._scheme = server.scheme
        self._relay = self.relay_media(("127.0.0.1", server.port))
        self.outage_s = 4.0
        """How long a tunnel or a sleep lasts. The server must give up within that time."""

    async def __aexit__(self, *exc: object) -> None:
        # The page outlives its link, so a connection may be on its way in.
        assert self._listener is not None
        self._listener.close()
        await asyncio.sleep(0.1)
        await super().__aexit__(*exc)

    @property
    def url(self) -> str:
        return f"{self._scheme}://127.0.0.1:{self.near}"

    @property
    def script(self) -> str:
        """A function that leads the server's ICE candidates over this link."""
        ports = {"udp": self._relay.address[1], "tcp": self.near}
        return f"() => probe.redirect({ports})"

    def block_udp(self, *, blocked: bool) -> None:
        """Drop all datagrams, or let them through again."""
        wall = NetworkPath()
        wall.is_silent = True
        self._relay.up, self._relay.down = (wall, wall) if blocked else (self.up, self.down)
