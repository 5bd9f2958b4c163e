"""Hearth behind nginx, Caddy and HAProxy, with the configurations in packaging/."""

import asyncio
import io
import shutil
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack
from pathlib import Path

import aiohttp
import pytest

from hearth.net.rest.static import DIST
from tests.support.harness import PASSWORD, Client, Server, reserve_port
from tests.support.integration.tls import connect
from tests.support.services.proxies import Proxy, ProxyCommand, caddy, haproxy, nginx, program
from tests.support.variants import variants

pytestmark = [
    pytest.mark.skipif(shutil.which("openssl") is None, reason="the openssl command is missing"),
]


@pytest.fixture(
    scope="module", params=variants(nginx, caddy, haproxy), ids=lambda each: each.__name__
)
def recipe(request: pytest.FixtureRequest) -> ProxyCommand:
    """Return each configuration whose program is installed."""
    program(request.param)
    return request.param


@pytest.fixture(scope="module")
def proxy(recipe: ProxyCommand, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Proxy]:
    """Start a server that trusts the proxy, as the configuration says."""
    folder = tmp_path_factory.mktemp("proxy")
    server = Server(folder / "data", HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1").start()
    running = Proxy(recipe, folder, server)
    yield running
    running.stop()
    assert server.stop() == 0


@pytest.fixture
async def http(proxy: Proxy) -> AsyncIterator[aiohttp.ClientSession]:
    """Return an HTTP client."""
    async with proxy.http() as session:
        yield session
    await proxy.hang_up()


async def test_messages_and_resuming_work_through_a_proxy(
    proxy: Proxy, http: aiohttp.ClientSession
) -> None:
    ann: Client = proxy.server.create_user("ann")
    _, channel = proxy.server.guild("Den", "ann")
    async with http.get(f"{proxy.url}/api/v10/gateway") as response:
        url = (await response.json())["url"]
    assert url == f"wss://localhost:{proxy.port}/gateway"

    async def say(content: str) -> None:
        async with http.post(
            f"{proxy.url}/api/v10/channels/{channel}/messages",
            json={"content": content},
            headers={"Authorization": ann.token},
        ) as response:
            assert response.status == 200

    gateway = await connect(proxy, 2, {"token": ann.token, "properties": {}}, url)
    ready = await gateway.event("READY")
    assert ready["resume_gateway_url"] == url
    for number in range(3):
        await say(f"{number}")
        assert (await gateway.event("MESSAGE_CREATE"))["content"] == f"{number}"
    seq = gateway.seq
    gateway.cut()
    await gateway.closed()
    await gateway.close()
    await say("meanwhile")
    wish = {"token": ann.token, "session_id": ready["session_id"], "seq": seq}
    again = await connect(proxy, 6, wish, ready["resume_gateway_url"])
    assert (await again.event("MESSAGE_CREATE"))["content"] == "meanwhile"
    await again.event("RESUMED")
    await again.close()
    await ann.close()


async def test_metrics_stay_private(proxy: Proxy, http: aiohttp.ClientSession) -> None:
    async with http.get(f"{proxy.url}/metrics") as response:
        assert response.status == 401
    async with http.get(f"{proxy.url}/healthz") as response:
        assert await response.json() == {"status": "ok"}
    # The server decides about large bodies, not the proxy.
    async with http.post(
        f"{proxy.url}/api/v10/auth/login", data=io.BytesIO(bytes(2 << 20))
    ) as response:
        assert (response.status, response.headers["Content-Type"]) == (413, "application/json")


async def test_the_server_gets_the_real_client_address(
    recipe: ProxyCommand, tmp_path: Path
) -> None:
    """Failed logins count for the address that the proxy sees, regardless of the
    client's headers.
    """
    server = Server(tmp_path / "data", scale=0.1, HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1").start()
    server.create_user("cat", PASSWORD)
    proxy = await asyncio.to_thread(Proxy, recipe, tmp_path, server)

    async def log_in(address: str, name: str, password: str, **headers: str) -> int:
        async with (
            proxy.http(address) as http,
            http.post(
                f"{proxy.url}/api/v10/auth/login",
                json={"login": name, "password": password},
                headers=headers,
            ) as response,
        ):
            return response.status

    async def together(**addresses: str) -> set[int]:
        """Send eight requests at once. Each has its own username, because usernames have a limit
        too.
        """
        wrong = [
            log_in(
                "127.0.0.2",
                f"nobody{i}.{len(addresses)}",
                "wrong",
                **{k: v % i for k, v in addresses.items()},
            )
            for i in range(8)
        ]
        return {*await asyncio.gather(*wrong)}

    assert await together() == {400, 429}
    # If the server trusted the client's header, each of these addresses would be new.
    assert 429 in await together(**{"X-Forwarded-For": "198.51.100.%d"})
    assert await log_in("127.0.0.3", "cat", PASSWORD) == 200
    await proxy.hang_up()
    proxy.stop()
    assert server.stop() == 0


async def test_haproxy_leaves_out_a_machine_that_is_away(tmp_path: Path) -> None:
    program(haproxy)
    away = Server(tmp_path / "away", port=reserve_port())
    server = Server(tmp_path / "data", HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1").start()
    proxy = await asyncio.to_thread(Proxy, haproxy, tmp_path, server, away)
    async with proxy.http() as http:
        for _ in range(20):
            async with http.get(f"{proxy.url}/api/v10/gateway") as response:
                assert response.status == 200
    proxy.stop()
    assert server.stop() == 0


@pytest.fixture(scope="module")
def versions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Server]]:
    """Start three servers. The web client of the last one has an extra file."""
    if not (DIST / "index.html").exists():
        pytest.skip("the web client is not built: make setup")
    folder = tmp_path_factory.mktemp("versions")
    unused = shutil.ignore_patterns("node_modules", "src", "*.pyc.*")
    shutil.copytree(DIST.parents[1], folder / "hearth", ignore=unused)
    (folder / "hearth/web/dist/assets/new.js").write_text("// new")
    servers = [Server(folder / name) for name in ("node1", "node2", "node3")]
    servers[-1].prefix = "env", "-C", str(folder)
    with ExitStack() as stack:
        for server in servers:
            stack.callback(server.start().stop)
        yield servers


@pytest.mark.parametrize("balancer", variants(nginx, haproxy), ids=lambda each: each.__name__)
async def test_files_of_a_new_version_are_found_during_an_update(
    balancer: ProxyCommand, versions: list[Server], tmp_path: Path
) -> None:
    async def status(path: str) -> int:
        async with http.get(proxy.url + path) as response:
            return response.status

    with ExitStack() as stack:
        proxy = Proxy(balancer, tmp_path, *versions)
        stack.callback(proxy.stop)
        async with proxy.http() as http:
            assert await asyncio.gather(*map(status, ["/assets/new.js"] * 30)) == [200] * 30
            assert await status("/assets/unknown.js") == 404
