"""Downloads and uploads yield to calls, on real sockets."""

import asyncio
import math
import sys
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, nullcontext
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import aiohttp
import pytest
from aiohttp import web

from hearth.net.proxies import TrustedProxies
from hearth.net.rest.app import HttpApp
from hearth.util import socket_pacing
from hearth.util.shared_uplink import SharedUplink, is_lan_address, server_uplink
from tests.support.harness import wait_until
from tests.support.sfu.virtual_time import VirtualLoop

BODY = bytes(range(256)) * 400
PACED_S = 0.2


@pytest.fixture
def uplink() -> Iterator[SharedUplink]:
    """Begin a call that leaves transfers `PACED_S` for one body."""
    shared = server_uplink()
    shared.state.transfer_bitrate = 8 * len(BODY) / PACED_S
    shared.state.expires_at = math.inf
    yield shared
    shared.state.expires_at = shared.state.transfers_free_at = 0


@pytest.fixture
async def url(tmp_path: Path) -> AsyncIterator[str]:
    """Serve the body in each of aiohttp's ways, behind a trusted proxy."""
    (file := tmp_path / "body").write_bytes(BODY)

    async def respond(request: web.BaseRequest) -> web.StreamResponse:
        if request.path == "/whole":
            return web.Response(body=BODY)
        if request.path == "/avatar":
            return web.Response(body=BODY[:10_000])
        if request.path == "/file":
            return web.FileResponse(file)
        response = web.StreamResponse()
        await response.prepare(request)
        await response.write(BODY[:70_000])
        await response.write_eof(BODY[70_000:])
        return response

    app: Any = SimpleNamespace(_proxies=TrustedProxies(["127.0.0.1"]))
    create = partial(HttpApp.create_request, app)
    runner = web.ServerRunner(web.Server(respond, request_factory=create))
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    yield f"http://127.0.0.1:{runner.addresses[0][1]}"
    await runner.cleanup()


async def download(url: str, client: str, body: bytes = BODY) -> None:
    headers = {"X-Forwarded-For": client}
    async with aiohttp.ClientSession() as session, session.get(url, headers=headers) as response:
        assert await response.read() == body


async def test_downloads_share_the_rate_unless_they_are_small_or_stay_in_the_lan(
    uplink: SharedUplink, url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("aiohttp.web_fileresponse.NOSENDFILE", True)  # As with uvloop.
    loop, before = asyncio.get_running_loop(), uplink.state.transfer_bytes
    paths = "/whole", "/file", "/stream"
    began = loop.time()
    await asyncio.gather(*(download(url + path, "203.0.113.9") for path in paths))
    assert loop.time() - began > 0.9 * len(paths) * PACED_S
    await download(url + "/whole", "192.168.1.5")
    await download(url + "/avatar", "203.0.113.9", BODY[:10_000])
    uplink.state.expires_at = 0
    await download(url + "/whole", "203.0.113.9")
    assert uplink.state.transfer_bytes - before == len(paths) * len(BODY)


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux paces sockets")
async def test_an_upload_is_paced_by_the_kernel_until_it_ends(
    uplink: SharedUplink, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(socket_pacing, "is_lan_address", lambda _: False)
    monkeypatch.setattr(socket_pacing, "_DESCRIPTORS_PER_SCAN", 8)
    server = await asyncio.start_server(lambda *streams: accepted.append(streams), "127.0.0.1", 0)
    accepted: list[Any] = []
    port = server.sockets[0].getsockname()[1]
    _, writer = await asyncio.open_connection("127.0.0.1", port)
    sock, before = writer.get_extra_info("socket"), uplink.state.transfer_bytes

    def pacing_rate() -> int:
        return int.from_bytes(sock.getsockopt(1, 47, 4), sys.byteorder)

    with socket_pacing.SocketPacer(uplink).pacing([port]):
        await wait_until(lambda: pacing_rate() != 0xFFFFFFFF)
        writer.write(BODY)
        async with asyncio.timeout(10):
            while uplink.state.transfer_bytes - before < len(BODY) / 2:  # noqa: ASYNC110
                await asyncio.sleep(0.01)
        assert pacing_rate() == pytest.approx(len(BODY) / PACED_S, rel=0.01)
    assert pacing_rate() == 0xFFFFFFFF
    for stream in (writer, accepted[0][1]):
        stream.close()
    server.close()


class Upload(socket_pacing.SocketPacer):
    """A process with one connection, which sends at its pace unless the peer is stuck."""

    bytes_per_s = 0
    is_stuck = False

    def _scan(self) -> None:
        pass

    def _measure(self) -> tuple[int, int]:
        return 0 if self.is_stuck else self.bytes_per_s // 20, 1

    def _set_rate(self, bytes_per_s: int) -> None:
        self.bytes_per_s = bytes_per_s


def call_leaving(bitrate: float) -> SharedUplink:
    shared = SharedUplink()
    shared.state.transfer_bitrate, shared.state.expires_at = bitrate, math.inf
    return shared


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux paces sockets")
@pytest.mark.parametrize(("processes", "download_share"), [(1, 0.01), (2, 0), (3, 0), (1, 0.75)])
def test_uploads_use_what_others_leave(processes: int, download_share: float) -> None:
    shared = call_leaving(8e6)
    uploads = [Upload(shared) for _ in range(processes)]

    async def share_used() -> float:
        with ExitStack() as stack:
            for upload in uploads:
                stack.enter_context(upload.pacing([443]))
            await asyncio.sleep(1)
            before = shared.state.transfer_bytes
            for _ in range(400):
                shared.count_transfer(int(download_share * 1e4))
                await asyncio.sleep(0.01)
            return (shared.state.transfer_bytes - before) / 4e6

    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        assert 0.9 < runner.run(share_used()) < 1.15


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux paces sockets")
@pytest.mark.parametrize("trouble", ["", "peer is stuck", "slow without a call"])
def test_an_upload_does_not_time_out_for_yielding(trouble: str) -> None:
    upload = Upload(SharedUplink() if trouble == "slow without a call" else call_leaving(1e3))
    upload.is_stuck = trouble == "peer is stuck"

    async def send() -> None:
        with upload.pacing([443]):
            async with socket_pacing.upload_timeout(15):
                await asyncio.sleep(60)
            assert upload.bytes_per_s == socket_pacing.MIN_PACED_BYTES_PER_S

    outcome = pytest.raises(TimeoutError) if trouble else nullcontext()
    with asyncio.Runner(loop_factory=VirtualLoop) as runner, outcome:
        runner.run(send())


@pytest.mark.parametrize(
    ("address", "is_lan"),
    [
        ("", True),
        ("::ffff:10.0.0.2", True),
        ("fe80::1", True),
        ("100.100.1.2", False),
        ("2001:db8::1", False),
    ],
)
def test_which_addresses_are_on_the_lan(address: str, is_lan: bool) -> None:
    assert is_lan_address(address) == is_lan
