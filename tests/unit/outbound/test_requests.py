"""Outgoing requests use the proxy, and downloads follow the links of a release page."""

import ast
from pathlib import Path

import pytest
from aiohttp import test_utils, web

from hearth.config import load
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.outbound.releases import _create_session, download_release
from hearth.server.tls.issuers import AcmeIssuer, IssuanceError
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.bucket_location import BucketLocation
from tests.support.paths import ROOT

SOURCE = ROOT / "hearth"
NAME = "hearth-1.2.0-linux-amd64"


def test_every_http_client_gets_the_proxy() -> None:
    clients = ("ClientSession", "Outside", "S3Store", "urlopen", "HTTPSConnection")
    direct = {
        file.relative_to(SOURCE).as_posix()
        for package in SOURCE.iterdir()
        if package.is_dir() and package.name != "web"
        for file in package.rglob("*.py")
        if any(f"{name}(" in file.read_text() for name in clients)
        for call in ast.walk(ast.parse(file.read_text()))
        if isinstance(call, ast.Call)
        and ast.unparse(call.func).rpartition(".")[2] in clients
        and "proxy" not in {keyword.arg for keyword in call.keywords}
    }
    # Buckets are often internal, where this proxy must not lead. They follow HTTPS_PROXY.
    assert direct == {"store/files/bucket.py"}


async def test_certificate_orders_use_the_proxy(tmp_path: Path) -> None:
    methods: list[str] = []

    async def refuse(request: web.BaseRequest) -> web.Response:
        methods.append(request.method)
        return web.Response(status=403)

    async with test_utils.RawTestServer(refuse) as proxy:
        settings = {
            "server.data": str(tmp_path),
            "outside.proxy": f"http://127.0.0.1:{proxy.port}",
            "tls.names": "chat.example.org",
            "tls.acme_directory": f"https://127.0.0.1:{proxy.port}/directory",
        }
        with pytest.raises(IssuanceError, match="through the proxy"):
            await AcmeIssuer(load(None, {}, settings), None, has_http=lambda: False).issue(None)
    assert methods == ["CONNECT"]


async def test_configured_urls_honor_no_proxy(tmp_path: Path, monkeypatch) -> None:
    paths: list[str] = []

    async def refuse(request: web.BaseRequest) -> web.Response:
        paths.append(request.raw_path)
        return web.Response(status=403)

    monkeypatch.setenv("no_proxy", "127.0.0.0/8")
    async with test_utils.RawTestServer(refuse) as site:
        origin = f"http://127.0.0.1:{site.port}"
        settings = {
            "server.data": str(tmp_path),
            "outside.proxy": origin,
            "tls.names": "chat.example.org",
            "tls.acme_directory": f"https://127.0.0.1:{site.port}/directory",
        }
        with pytest.raises(IssuanceError, match="cannot be reached:"):
            await AcmeIssuer(load(None, {}, settings), None, has_http=lambda: False).issue(None)
        async with _create_session(origin, timeout_s=5) as session:
            await session.get(f"{origin}/latest")
    # A proxy would get CONNECT, and the whole URL.
    assert paths == ["/latest"]


@pytest.mark.parametrize(
    ("page", "folder"),
    [
        (f"0a1b  {NAME}", "/1.2.0/"),
        (f"0a1b  {NAME}", "/"),
        (f'<a href="../../files/{NAME}?a=1&amp;b=2">{NAME}</a>', "/files/"),
        (f"<a href=linux/{NAME}>Download</a> <a href=/x/{NAME}.deb>", "/1.2.0/linux/"),
        (f'{{"name": "{NAME}", "url": "ORIGIN\\/assets\\/{NAME}"}}', "/assets/"),
    ],
)
async def test_an_announced_release_can_be_downloaded(tmp_path: Path, page: str, folder: str):
    async def serve(request: web.BaseRequest) -> web.Response:
        if request.path == "/latest":
            return web.Response(status=302, headers={"Location": "/1.2.0/"})
        if request.path == "/1.2.0/":
            return web.Response(text=page.replace("ORIGIN", str(request.url.origin())))
        found = request.path.startswith(folder + NAME)
        return web.Response(status=200 if found else 404, text=request.url.name)

    async with test_utils.RawTestServer(serve) as server:
        for name in (NAME, f"{NAME}.minisig"):
            await download_release(str(server.make_url("/latest")), None, tmp_path / name)
            assert (tmp_path / name).read_text() == name


async def test_buckets_follow_the_proxy_of_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    methods: list[str] = []

    async def refuse(request: web.BaseRequest) -> web.Response:
        methods.append(request.method)
        return web.Response(status=403)

    async with test_utils.RawTestServer(refuse) as proxy:
        for name, value in (("https_proxy", f"http://127.0.0.1:{proxy.port}"), ("no_proxy", "")):
            monkeypatch.setenv(name, value)
            monkeypatch.setenv(name.upper(), value)
        bucket = S3Bucket(
            BucketLocation("files", "", f"https://127.0.0.1:{proxy.port}", "r", "id", "secret")
        )
        with pytest.raises(StorageUnavailableError):
            await bucket.get("name")
    assert set(methods) == {"CONNECT"}
