"""Monitoring with /healthz, /readyz and /metrics, and requests through trusted proxies."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from hearth.actions.users.auth.attempts import FREE_ATTEMPTS_PER_IP
from hearth.config.sections import ClusterConfig
from tests.support.cli import hearth
from tests.support.harness import METRICS_HEADERS, PASSWORD, Server, poll_until, wait_until

TOKEN = "a long random text".replace(" ", "-")
FOR, HOST, PROTO = "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"


@pytest.fixture(scope="module")
def behind(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a server that trusts local proxies, with low limits."""
    server = Server(
        tmp_path_factory.mktemp("behind") / "data",
        scale=0.1,
        HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.0/8",
        HEARTH_HTTP_CONNECTIONS_PER_ADDRESS="2",
        HEARTH_METRICS_TOKEN=TOKEN,
    ).start()
    yield server
    assert server.stop() == 0


@pytest.fixture
async def http() -> AsyncIterator[aiohttp.ClientSession]:
    """Return an HTTP client."""
    async with aiohttp.ClientSession() as session:
        yield session


async def get(http: aiohttp.ClientSession, url: str, **headers: str) -> tuple[int, str]:
    """Return the status and text of a page."""
    async with http.get(url, headers=headers) as response:
        return response.status, await response.text()


async def test_a_running_server_is_healthy_and_ready(
    server: Server, http: aiohttp.ClientSession
) -> None:
    assert await get(http, f"{server.url}/healthz") == (200, '{"status":"ok"}')
    assert await get(http, f"{server.url}/readyz") == (200, '{"status":"ready"}')


async def test_readiness_names_an_unknown_role(server: Server, http: aiohttp.ClientSession) -> None:
    for role in ClusterConfig().roles:
        assert await get(http, f"{server.url}/readyz?role={role}") == (200, '{"status":"ready"}')
    text = '{"status":"unknown role","roles":["gateway","rest","voice","jobs"]}'
    for role in ("api", "", "REST"):
        assert await get(http, f"{server.url}/readyz?role={role}") == (400, text)


async def test_a_full_disk_is_not_ready(tmp_path: Path, http: aiohttp.ClientSession) -> None:
    server = Server(tmp_path / "data", HEARTH_STORAGE_RESERVE_BYTES=str(1 << 45)).start()
    ann = server.create_user("ann")
    _, channel = server.guild("Den", "ann")
    assert await get(http, f"{server.url}/readyz") == (503, '{"status":"disk full"}')
    assert await get(http, f"{server.url}/healthz") == (200, '{"status":"ok"}')
    assert "\nhearth_ready 0\n" in (await get(http, f"{server.url}/metrics", **METRICS_HEADERS))[1]
    assert (await ann.post(f"/channels/{channel}/messages", {"content": "hello"})).status == 503
    await ann.close()
    assert server.stop() == 0


async def test_running_requests_are_answered_during_a_stop(
    tmp_path: Path, http: aiohttp.ClientSession
) -> None:
    server = Server(tmp_path / "data").start()
    reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
    body = b'{"login":"nobody","password":"wrong"}'
    writer.write(
        b"POST /api/v10/auth/login HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
        b"Content-Length: %d\r\n\r\n" % len(body)
    )

    async def both() -> bool:
        return (
            "hearth_http_connections 2"
            in (await get(http, f"{server.url}/metrics", **METRICS_HEADERS))[1]
        )

    await poll_until(both)
    stopping = asyncio.create_task(asyncio.to_thread(server.stop))
    await wait_until(lambda: "draining" in server.log.read_text())
    writer.write(body)
    received = await asyncio.wait_for(reader.read(), 20)
    assert received.startswith((b"HTTP/1.1 400", b"HTTP/1.1 503"))
    assert await stopping == 0
    writer.close()


async def test_metrics_are_available_on_the_same_machine(
    server: Server, http: aiohttp.ClientSession
) -> None:
    ann = server.create_user("wanda")
    _, channel = server.guild("Wanda's", "wanda")
    await ann.connect()
    await ann.post(f"/channels/{channel}/messages", {"content": "a secret"})
    await ann.event("MESSAGE_CREATE")
    assert (await ann.get("/channels/1")).status == 404
    status, text = await get(http, f"{server.url}/metrics", **METRICS_HEADERS)
    assert status == 200
    assert 'hearth_requests_total{operation="create_message",status="200"} 1\n' in text
    assert 'hearth_requests_total{operation="get_channel",status="404"} 1\n' in text
    assert 'hearth_request_seconds_count{operation="create_message"} 1\n' in text
    assert "\nhearth_sessions 1\n" in text
    assert "\nhearth_gateway_connections 1\n" in text
    assert "\nhearth_errors_total 0\n" in text
    assert "\nhearth_log_queue 0\n" in text
    found = dict(line.rsplit(" ", 1) for line in text.splitlines() if line[0] != "#")
    assert float(found["hearth_events_total"]) >= 2  # READY and the message
    assert float(found["hearth_commit_messages_count"]) >= 1
    assert float(found["hearth_resident_bytes"]) > 1e7
    for word in ("secret", "wanda", str(ann.id), str(channel)):
        assert word not in text
    await ann.close()


async def test_metrics_never_leak_without_the_token(
    tmp_path: Path, behind: Server, http: aiohttp.ClientSession
) -> None:
    default = Server(tmp_path / "data")
    del default.env["HEARTH_METRICS_TOKEN"]
    default.start()
    generated = hearth("admin", "--data", default.data, "metrics-token").stdout.strip()
    for server, token, other in ((default, generated, TOKEN), (behind, TOKEN, generated)):
        url = f"{server.url}/metrics"
        assert (await get(http, url, Authorization=f"Bearer {token}"))[0] == 200
        assert (await get(http, url))[0] == 401  # This is how a tunnel's visitor arrives.
        for wrong in (f"Bearer {token}x", token, f"Bearer {other}", "Bearer ", "Bearer é"):
            assert (await get(http, url, Authorization=wrong))[0] == 401
    assert default.stop() == 0
    assert generated not in default.log.read_text()


async def test_the_public_address_comes_from_the_proxy(
    server: Server, behind: Server, http: aiohttp.ClientSession
) -> None:
    reported = {PROTO: "https", HOST: "chat.example.org", FOR: "192.0.2.1"}
    path = "/api/v10/gateway"
    assert "wss://chat.example.org/gateway" in (await get(http, behind.url + path, **reported))[1]
    assert (
        f"ws://127.0.0.1:{server.port}/gateway"
        in (await get(http, server.url + path, **reported))[1]
    )
    # The gateway address in HELLO and READY comes from the proxy too.
    gateway = await http.ws_connect(f"{behind.url}/gateway?v=10&encoding=json", headers=reported)
    ann = behind.create_user("ann")
    await gateway.receive_json()
    await gateway.send_json({"op": 2, "d": {"token": ann.token, "properties": {}}})
    ready = await gateway.receive_json()
    assert ready["d"]["resume_gateway_url"] == "wss://chat.example.org/gateway"
    await gateway.close()


async def test_the_public_url_setting_overrides_the_proxy(
    tmp_path: Path, http: aiohttp.ClientSession
) -> None:
    server = Server(
        tmp_path / "data",
        HEARTH_HTTP_PUBLIC_URL="https://public.example.org",
        HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1",
    ).start()
    received = await get(http, f"{server.url}/api/v10/gateway", **{HOST: "other.example.org"})
    assert received == (200, '{"url":"wss://public.example.org/gateway"}')
    assert server.stop() == 0


async def log_in(http: aiohttp.ClientSession, server: Server, name: str, way: str) -> int:
    """Log in through the proxy, and return the status. Only cat has an account."""
    body = {"login": name, "password": PASSWORD}
    url = f"{server.url}/api/v10/auth/login"
    async with http.post(url, json=body, headers={FOR: way}) as response:
        return response.status


async def test_failed_logins_count_for_the_client_and_not_the_proxy(
    behind: Server, http: aiohttp.ClientSession
) -> None:
    """Addresses that the client itself claims do not count."""
    behind.create_user("cat", PASSWORD)

    async def together(client: str) -> set[int]:
        """Send the requests at once, because one by one they could take longer than the
        first wait.
        """
        many = range(FREE_ATTEMPTS_PER_IP // 10 + 6)
        names = [f"nobody{i}.{len(client)}" for i in many]
        requested = [
            log_in(http, behind, name, client.replace("*", f"{i:x}"))
            for i, name in enumerate(names)
        ]
        return {*await asyncio.gather(*requested)}

    assert await together("198.51.100.1") == {400, 429}
    assert 429 in await together("203.0.113.*, 198.51.100.1")
    assert await log_in(http, behind, "cat", "198.51.100.1, 203.0.113.50") == 200
    # All addresses of an IPv6 /64 network count as one.
    assert await together("2001:db8::*") == {400, 429}


async def test_gateway_connections_per_client_are_limited(
    behind: Server, http: aiohttp.ClientSession
) -> None:
    url = f"{behind.url}/gateway?v=10&encoding=json"

    async def connect(client: str) -> Any:
        return await http.ws_connect(url, headers={FOR: client})

    first, second = await connect("198.51.100.9"), await connect("198.51.100.9")
    with pytest.raises(aiohttp.WSServerHandshakeError) as refused:
        await connect("198.51.100.9")
    assert refused.value.status == 429
    assert refused.value.headers is not None
    assert refused.value.headers["Retry-After"] == "5"
    others = [await connect("198.51.100.10"), await connect("127.0.0.1")]
    await first.close()
    again = None
    while again is None:
        with contextlib.suppress(aiohttp.WSServerHandshakeError):
            again = await connect("198.51.100.9")
    for gateway in (second, again, *others):
        await gateway.close()
