"""Security emails of a real server, as a mail server receives them."""

import asyncio
import base64
import time
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from hearth.core.users.auth.totp import PERIOD_S, code_at
from tests.support.harness import PASSWORD, Client, Server, reserve_port
from tests.support.services.oidc import provider
from tests.support.services.smtp import Mailbox, link_in, mailbox, text_of

ADDRESS, OTHER_ADDRESS = "dan@mail.test", "other@mail.test"
SECURE = "/users/@me/security/secure"
FIREFOX = "Mozilla/5.0 (Windows NT 10.0; Win64; x64; rv:130.0) Gecko/20100101 Firefox/130.0"


@asynccontextmanager
async def serve(data: Path, **env: str) -> AsyncGenerator[tuple[Client, Mailbox]]:
    """Run a server that sends email. Yield a client without a token, and the mailbox."""
    async with mailbox() as box:
        env |= {
            "HEARTH_MAIL_SERVER": "127.0.0.1",
            "HEARTH_MAIL_PORT": str(box.port),
            "HEARTH_MAIL_SENDER": "hearth@mail.test",
            "HEARTH_MAIL_TLS": "none",
        }
        server = Server(data, port=reserve_port(), **env)
        await asyncio.to_thread(server.start)
        client = Client(server, 0, "", name="dan")
        try:
            yield client, box
        finally:
            await client.close()
            assert await asyncio.to_thread(server.stop) == 0
    assert "Traceback" not in server.log.read_text()


async def send(client: Client, method: str, path: str, body: Any, **more: Any) -> Any:
    """Send a request that must succeed, and continue with the token that it returns, if any."""
    response = await client.call(method, path, json=body, **more)
    assert response.status < 300, (path, response.body)
    if response.body and "token" in response.body:
        client.token = response.body["token"]
    return response.body


async def status_of(client: Client, token: str) -> int:
    return (await client.get("/users/@me", headers={"Authorization": token})).status


async def confirm_address(client: Client, box: Mailbox, address: str, password: str) -> None:
    await send(client, "PATCH", "/users/@me", {"email": address, "password": password})
    code = link_in(await box.next("Confirm")).partition("#verify=")[2]
    await send(client, "POST", "/auth/verify", {"token": code})


async def read(box: Mailbox, subject: str, to: str = ADDRESS) -> str:
    """Wait for an email to an address, and return its text in one line."""
    while (email := await box.next(subject))["To"] != to:
        pass
    return " ".join(text_of(email).split())


async def test_the_owner_is_told_of_each_step_of_a_takeover_and_undoes_it(tmp_path: Path) -> None:
    async with serve(tmp_path / "data") as (dan, box):
        dan.token = (await asyncio.to_thread(dan.server.create_user, "dan", PASSWORD)).token
        await confirm_address(dan, box, ADDRESS, PASSWORD)

        login = {"login": "dan", "password": PASSWORD}
        await send(dan, "POST", "/auth/login", login, headers={"User-Agent": FIREFOX})
        assert "Firefox on Windows" in await read(box, "login")

        stolen = "the intruder's password"
        await send(dan, "PATCH", "/users/@me", {"password": PASSWORD, "new_password": stolen})
        assert "other devices were logged out" in await read(box, "password was changed")

        secret = b"12345678901234567890"
        factor = {
            "password": stolen,
            "secret": base64.b32encode(secret).decode(),
            "code": code_at(secret, int(time.time()) // PERIOD_S),
        }
        await send(dan, "POST", "/users/@me/mfa/totp/enable", factor)
        assert "#reset=" in await read(box, "Two-factor authentication was turned on")

        await send(dan, "PATCH", "/users/@me", {"username": "mallory", "password": stolen})
        await confirm_address(dan, box, OTHER_ADDRESS, stolen)
        code = link_in(await box.next("address was changed")).partition("#reset=")[2]

        intruder_token = dan.token
        await send(dan, "POST", "/auth/reset", {"token": code, "password": PASSWORD})
        report = await read(box, "was secured")
        for fact in ("account dan", "new password", "two-factor", "recently changed username"):
            assert fact in report
        assert await status_of(dan, intruder_token) == 401
        assert "token" in await send(dan, "POST", "/auth/login", login)


@pytest.mark.parametrize("sso_only", ["false", "true"])
async def test_an_account_with_only_single_sign_on_is_secured(
    tmp_path: Path, sso_only: str
) -> None:
    with provider() as club:
        env = club.settings(new_accounts="open") | {"HEARTH_REGISTRATION_SSO_ONLY": sso_only}
        async with serve(tmp_path / "data", **env) as (dan, box):

            async def visit(start: str, finish: str, **more: str) -> Any:
                started = await send(dan, "POST", start, {"provider": "club", **more})
                return await send(dan, "POST", finish, await club.visit(started, "d-1"))

            async def log_in() -> Any:
                return await visit("/auth/sso/start", "/auth/sso/finish")

            async def prove() -> Any:
                return await visit("/users/@me/sso/start", "/users/@me/proofs/sso", purpose="proof")

            signup = {"ticket": (await log_in())["newcomer"]["ticket"], "username": "dan"}
            first_token = (await send(dan, "POST", "/auth/sso/register", signup))["token"]
            await confirm_address(dan, box, ADDRESS, (await prove())["proof"])
            dan.token = old_token = (await log_in())["login"]["token"]

            proof = await prove()
            assert (await dan.post(SECURE, {"password": proof["proof"]})).status == 400
            body = {"password": proof["proof"], "keep_method_id": proof["method_id"]}
            await send(dan, "POST", SECURE, body)

            tokens = first_token, old_token, dan.token
            assert [await status_of(dan, token) for token in tokens] == [401, 401, 200]
            report = await read(box, "was secured")
            assert "logins on other devices" in report
            assert "password" not in report
            assert await status_of(dan, (await log_in())["login"]["token"]) == 200
