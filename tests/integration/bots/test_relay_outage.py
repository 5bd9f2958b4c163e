"""The relay keeps a program's session alive while its server is down."""

import aiohttp
from aiohttp.test_utils import RawTestServer
from yarl import URL

from hearth.net.bot_relay import relay, upstream
from tests.support.harness import WAIT_TIMEOUT_S, reserve_port


async def test_the_gateway_closes_resumably_instead_of_failing_the_handshake(monkeypatch):
    monkeypatch.setattr(upstream, "RESTART_WAIT_S", 0.01)
    monkeypatch.setattr(relay, "RECONNECT_DELAY_S", 0)
    stopped = upstream.Upstream(URL(f"http://127.0.0.1:{reserve_port()}"), b"")
    async with (
        stopped.session,
        RawTestServer(relay.Relay(stopped, None, "").handle) as listener,
        aiohttp.ClientSession(headers={"Host": "gateway.discord.gg"}) as http,
        http.ws_connect(listener.make_url("/")) as socket,
    ):
        assert (await socket.receive(WAIT_TIMEOUT_S)).data == aiohttp.WSCloseCode.GOING_AWAY
