"""Passkeys and single sign-on with several workers or nodes, and the operator's commands."""

import asyncio
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.cli import hearth
from tests.support.cluster.nodes import Node
from tests.support.cluster.outages import three_nodes
from tests.support.harness import Client, Server, poll_until, reserve_port
from tests.support.passkey_authenticator import Authenticator
from tests.support.services.oidc import OidcProvider, provider
from tests.support.services.s3 import S3Server

PUBLIC = "http://localhost"
MINE, FINISH = "/users/@me/mfa/webauthn/credentials", "/auth/conditional/finish"


async def post(server: Server, path: str, body: Any = None, token: str = "") -> Any:
    """Send a request on a connection of its own, which any worker can take."""
    client = Client(server, 0, token, name="dan")
    try:
        response = await client.post(path, body or {})
    finally:
        await client.close()
    return response.body


async def visit(server: Server, club: OidcProvider, path: str, token: str = "", **more: str) -> Any:
    return await club.visit(await post(server, path, {"provider": "club", **more}, token), "d-1")


async def test_log_ins_go_on_in_other_processes(tmp_path: Path) -> None:
    with provider() as club:
        port = reserve_port()
        settings = club.settings(new_accounts="open")
        server = Server(tmp_path / "data", port=port, HEARTH_SERVER_WORKERS="2", **settings).start()
        try:
            back = await visit(server, club, "/auth/sso/start")
            newcomer = (await post(server, "/auth/sso/finish", back))["newcomer"]
            body = {"ticket": newcomer["ticket"], "username": "dan"}
            token = (await post(server, "/auth/sso/register", body))["token"]
            back = await visit(server, club, "/users/@me/sso/start", token, purpose="proof")
            proof = (await post(server, "/users/@me/proofs/sso", back, token))["proof"]
            device = Authenticator(f"http://localhost:{port}")
            requested = await post(server, MINE, {"password": proof}, token)
            await post(server, MINE, {"name": "Phone", **device.create(requested)}, token)
            used, waiting = [
                device.get(await post(server, "/auth/passwordless/start")) for _ in "ab"
            ]
            assert "token" in await post(server, FINISH, used)
            back = await visit(server, club, "/auth/sso/start")

            assert server.stop() == 0
            server.start()
            assert "ticket" in (await post(server, FINISH, used))["errors"]
            assert "token" in await post(server, FINISH, waiting)
            assert "token" in (await post(server, "/auth/sso/finish", back))["login"]

            async def user(*words: str) -> str:
                words = ("admin", "--data", str(server.data), "user", *words)
                done = await asyncio.to_thread(hearth, *words)
                assert done.returncode == 0, done.stderr
                return done.stdout

            shown = await user("show", "dan")
            for line in ("no password", "passkey Phone", f"linked to d-1 at {club.issuer}"):
                assert line in shown
            assert "#reset=" in await user("reset", "dan", "--remove-all")
            ways = server.admin_call("show_account", {"user": "dan"})["ways_in"]
            assert not any(ways.values())
        finally:
            assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


@pytest.fixture
def nodes(tmp_path: Path, s3: S3Server) -> Iterator[tuple[OidcProvider, list[Node]]]:
    """A provider, and a cluster that uses it."""
    with provider() as club:
        settings = {
            **club.settings(new_accounts="open", recheck_s="1"),
            "HEARTH_HTTP_PUBLIC_URL": PUBLIC,
        }
        with three_nodes(tmp_path, s3, **settings) as created:
            yield club, created


async def test_each_step_can_reach_another_node(nodes: tuple[OidcProvider, list[Node]]) -> None:
    club, (one, two, three) = nodes
    back = await visit(one, club, "/auth/sso/start")
    newcomer = (await post(two, "/auth/sso/finish", back))["newcomer"]
    body = {"ticket": newcomer["ticket"], "username": "dan"}
    token = (await post(three, "/auth/sso/register", body))["token"]
    back = await visit(two, club, "/users/@me/sso/start", token, purpose="proof")
    proof = (await post(one, "/users/@me/proofs/sso", back, token))["proof"]
    device = Authenticator(PUBLIC)
    requested = await post(three, MINE, {"password": proof}, token)
    await post(two, MINE, {"name": "Phone", **device.create(requested)}, token)
    body = device.get(await post(one, "/auth/passwordless/start"))
    assert "token" in await post(three, FINISH, body)
    assert "ticket" in (await post(two, FINISH, body))["errors"]

    async def is_locked() -> bool:
        return "Unauthorized" in (await post(three, "/guilds/1/roles", {}, token))["message"]

    assert not await is_locked()
    club.is_revoked = True
    await poll_until(is_locked)
