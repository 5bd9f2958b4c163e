"""Outbound HTTPS verifies servers, although the CA certificates load only at first use."""

import asyncio
import json
import ssl
from pathlib import Path

import pytest
from aiohttp import ClientConnectorCertificateError, web
from aiohttp.test_utils import RawTestServer

from hearth.net.outbound import policy, releases, trust
from hearth.net.outbound.smtp import SmtpMailer, SmtpSettings
from hearth.net.outbound.trust import LazyTrust
from hearth.net.tls.local_ca import LocalCa
from tests.support.cli import hearth
from tests.support.services.smtp import mailbox


async def respond(request: web.BaseRequest) -> web.Response:
    return web.Response(status=204)


@pytest.mark.parametrize("has_policy", [True, False])
async def test_only_the_configured_authorities_are_trusted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, has_policy: bool
) -> None:
    created = await asyncio.to_thread(
        hearth, "admin", "--json", "--data", tmp_path, "cert", "--name", "localhost"
    )
    files = json.loads(created.stdout)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(files["certificate"], files["key"])
    server = RawTestServer(respond)
    await server.start_server(ssl=tls)
    host = f"localhost:{server.port}"

    async def fetch(name: str = "localhost") -> int:
        monkeypatch.setattr(policy if has_policy else releases, "SYSTEM_TRUST", LazyTrust())
        route = policy.OutboundPolicy([host]) if has_policy else None
        async with (
            releases._create_session(route, 60) as session,
            session.get(f"https://{host}/", server_hostname=name) as response,
        ):
            return response.status

    try:
        with pytest.raises(ClientConnectorCertificateError):
            await fetch()
        monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "tls" / "ca.pem"))
        assert await fetch() == 204
        with pytest.raises(ClientConnectorCertificateError):
            await fetch("other.test")
    finally:
        await server.close()


async def test_a_ca_that_is_installed_after_a_failure_is_trusted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    both, root = tmp_path / "both.pem", tmp_path / "root.pem"
    both.write_bytes(b"".join(LocalCa.create(root, "127.0.0.1").issue(["127.0.0.1"])))
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(both)
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "bundle.pem"))
    monkeypatch.setattr(trust, "RELOAD_INTERVAL_S", 0)
    monkeypatch.setattr(releases, "SYSTEM_TRUST", LazyTrust())
    server = RawTestServer(respond)
    await server.start_server(ssl=tls)
    async with server, mailbox(tls_context=tls) as box, releases._create_session(None, 60) as http:
        account = SmtpSettings(server="127.0.0.1", port=box.port, sender="a@mail.test", name="Den")
        mailer = SmtpMailer(account)
        assert await mailer.check()
        with pytest.raises(ClientConnectorCertificateError):
            await http.get(server.make_url("/"))
        root.rename(tmp_path / "bundle.pem")
        assert await mailer.check() == ""
        assert (await http.get(server.make_url("/"))).status == 204
