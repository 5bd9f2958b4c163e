"""The configurations from `hearth proxy` and the setup page work in the real proxies."""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

import aiohttp
import pytest

from tests.support.cli import hearth
from tests.support.harness import Server, poll_until, reserve_port
from tests.support.services import proxies
from tests.support.services.proxies import CADDY_OFFLINE, Proxy, ProxyCommand, program


def lines(name: str, server: Server, *changes: tuple[str, str]) -> str:
    """Return the printed lines of a proxy, after changes that must all apply."""
    text = hearth("proxy", "localhost", "--for", name, "--port", str(server.port)).stdout
    for old, new in changes:
        text, count = re.subn(old, new, text)
        assert count, old
    return text


def files(certificate: str, key: str) -> list[tuple[str, str]]:
    return [(r"/etc/\S+/fullchain\.pem", certificate), (r"/etc/\S+/privkey\.pem", key)]


def logged(folder: Path) -> str:
    return "".join(path.read_text() for path in folder.glob("*.log"))


def nginx(folder: Path, servers: Sequence[Server], port: int, *pair: str) -> list[str]:
    ports = (r"listen 443", f"listen 127.0.0.1:{port}"), (r"listen \[::\].*", "")
    kinds = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"
    paths = "".join(f"{name}_temp_path {folder / name};\n" for name in kinds)
    (folder / "conf").write_text(
        f"daemon off;\nerror_log stderr;\npid {folder / 'pid'};\nevents {{}}\n"
        f"http {{\naccess_log {folder / 'access.log'};\n"
        f"{paths}{lines('nginx', servers[0], *ports, *files(*pair))}}}\n"
    )
    return ["nginx", "-c", str(folder / "conf")]


def caddy(folder: Path, servers: Sequence[Server], port: int, *pair: str) -> list[str]:
    site = r"localhost \{", f"https://localhost:{port} {{\nbind 127.0.0.1\ntls {' '.join(pair)}"
    (folder / "conf").write_text(lines("caddy", servers[0], site, CADDY_OFFLINE))
    return ["caddy", "run", "--adapter", "caddyfile", "--config", str(folder / "conf")]


def apache2(folder: Path, servers: Sequence[Server], port: int, *pair: str) -> list[str]:
    modules = Path(program(apache2)).parents[1] / "lib" / "apache2" / "modules"
    names = "mpm_event", "authz_core", "ssl", "proxy", "proxy_http", "headers"
    head = "".join(f"LoadModule {name}_module {modules}/mod_{name}.so\n" for name in names)
    head += f"ServerName localhost\nListen 127.0.0.1:{port}\nErrorLog error.log\nPidFile pid\n"
    head += "DefaultRuntimeDir .\nUser nobody\nGroup nogroup\nTransferLog access.log\n"
    site = lines("apache", servers[0], (r"\*:443", f"*:{port}"), *files(*pair))
    (folder / "conf").write_text(head + site)
    return ["apache2", "-DFOREGROUND", "-d", str(folder), "-f", str(folder / "conf")]


def traefik(folder: Path, servers: Sequence[Server], port: int, *pair: str) -> list[str]:
    (folder / "conf").mkdir()
    (folder / "conf/hearth.yml").write_text(lines("traefik", servers[0]))
    certificates = [{"certFile": pair[0], "keyFile": pair[1]}]
    (folder / "conf/own.yml").write_text(json.dumps({"tls": {"certificates": certificates}}))
    resolver = "--certificatesResolvers.letsencrypt.acme"
    return [
        "traefik",
        "--global.checkNewVersion=false",
        "--global.sendAnonymousUsage=false",
        f"--entryPoints.websecure.address=127.0.0.1:{port}",
        f"--providers.file.directory={folder / 'conf'}",
        # The name has a certificate already, so the resolver needs no authority.
        f"{resolver}.caServer=https://127.0.0.1:{reserve_port()}/dir",
        f"{resolver}.storage={folder / 'acme.json'}",
        f"{resolver}.tlsChallenge=true",
    ]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    data = tmp_path_factory.mktemp("lines") / "data"
    running = Server(data, HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1").start()
    yield running
    assert running.stop() == 0


@pytest.mark.parametrize("recipe", [nginx, caddy, apache2, traefik])
async def test_requests_and_the_gateway_pass(
    recipe: ProxyCommand, server: Server, tmp_path: Path
) -> None:
    program(recipe)
    proxy = Proxy(recipe, tmp_path, server)
    try:
        async with proxy.http() as http:

            async def is_up() -> bool:  # Traefik opens its port before it reads the lines.
                with suppress(aiohttp.ClientConnectorError):
                    async with http.get(f"{proxy.url}/healthz") as reply:
                        return reply.status == 200
                return False

            await poll_until(is_up)
            async with http.get(f"{proxy.url}/api/v10/gateway") as reply:
                url = (await reply.json())["url"]
            assert url == f"wss://localhost:{proxy.port}/gateway"
            async with http.ws_connect(f"{url}?v=10") as gateway:
                assert (await gateway.receive_json())["op"] == 10
            async with http.get(f"{proxy.url}/metrics") as reply:
                assert reply.status == 401
            # Some proxies refuse or decode an escaped character in a path.
            ann = server.create_user(recipe.__name__)
            messages = f"/channels/{server.guild('Den', ann.name)[1]}/messages"
            path = f"{messages}/{(await ann.post(messages, {'content': 'a'})).body['id']}"
            hook = await ann.post(messages.replace("messages", "webhooks"), {"name": "Builds"})
            await ann.close()
            for api in ("api", "api/v10"):
                url = f"{proxy.url}/{api}/webhooks/{hook.body['id']}/{hook.body['token']}"
                async with http.post(url, json={"content": "b"}) as reply:
                    assert reply.status == 204
            url = f"{proxy.url}/api/v10{path}/reactions/%23%EF%B8%8F%E2%83%A3/@me"
            async with http.put(url, headers={"Authorization": ann.token}) as reply:
                assert reply.status == 204
    finally:
        proxy.process.kill() if recipe is traefik else proxy.process.terminate()
        proxy.process.wait()  # A Traefik that has just started can hang at an orderly stop.
    assert hook.body["token"] not in logged(tmp_path)


@pytest.mark.parametrize("recipe", [nginx, caddy, apache2, proxies.nginx, proxies.caddy])
async def test_no_url_leaks_into_a_log(recipe: ProxyCommand, tmp_path: Path) -> None:
    """Proxies log a failed request even without an access log, so this server is down."""
    program(recipe)
    proxy = Proxy(recipe, tmp_path, Server(tmp_path / "data", port=reserve_port()))
    referrer = {"Referer": "https://localhost/invite/s3cret"}
    try:
        async with proxy.http() as http:
            for path in ("/invite/s3cret", "/cdn/a?hm=s3cret", "/api/v10/search?content=s3cret"):
                async with http.get(proxy.url + path, headers=referrer) as reply:
                    assert reply.status in (502, 503)
    finally:
        proxy.stop()
    assert "s3cret" not in logged(tmp_path)


def test_only_a_domain_gets_into_the_lines() -> None:
    assert "rule: Host(`chat.example.org`)" in hearth("proxy", "Chat.Example.org").stdout
    done = hearth("proxy", "a.org; return 200")
    assert (done.returncode, done.stdout) == (2, "")
