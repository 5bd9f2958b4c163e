"""Real providers decide who has access: Keycloak, and another Hearth."""

import asyncio
from contextlib import AsyncExitStack
from pathlib import Path

import pytest
from yarl import URL

from hearth.commands.doctor.sso import check_sso
from hearth.config import load
from hearth.core.errors import SSO_GROUP_REQUIRED, SSO_REQUIRED
from tests.support.cli import hearth as run_hearth
from tests.support.harness import PASSWORD, Client, Server, reserve_port, wait_until
from tests.support.services.keycloak import TIMEOUT_S, mock_keycloak, run_keycloak
from tests.support.variants import variants


def settings(**keys):
    keys |= {"new_accounts": "open", "recheck_s": "2"}
    return {f"HEARTH_SSO_CLUB_{key.upper()}": value for key, value in keys.items()}


async def eventually(check):
    async with asyncio.timeout(TIMEOUT_S):
        while not (result := await check()):  # noqa: ASYNC110
            await asyncio.sleep(0.5)
    return result


async def log_in(client, visit):
    """Log in or register, connect, and return the error code, if any."""

    async def attempt():  # A cold JVM on a busy machine can miss Hearth's timeout.
        started = await client.post("/auth/sso/start", {"provider": "club"})
        if started.status != 200:
            return None
        response = await client.post("/auth/sso/finish", await visit(started.body, client.name))
        return "errors" not in response.body and response.body

    await client.close()
    client.token = ""
    body = await eventually(attempt)
    if "code" in body:
        return body["code"]
    if "newcomer" in body:
        body["login"] = (await client.post("/auth/sso/register", body["newcomer"])).body
    client.token = body["login"]["token"]
    await client.connect()
    return None


async def expect_logout(client):
    assert await client.gateway.closed(TIMEOUT_S) == 4004
    assert (await client.get("/users/@me")).status == 401


@pytest.mark.timeout(1200)
@pytest.mark.parametrize("start", variants(mock_keycloak, run_keycloak), ids=["mock", "real"])
async def test_keycloak_decides_who_has_access(tmp_path: Path, start) -> None:
    async with AsyncExitStack() as stack:
        users = {"dan": ["members", "board"], "eve": []}
        club = stack.enter_context(start(tmp_path / "keycloak", users))
        server = Server(tmp_path / "data").start()
        stack.callback(server.stop)
        ann = server.create_user("ann", PASSWORD)
        dan, eve = (Client(server, 0, "", name=name) for name in users)
        for client in ann, dan, eve:
            stack.push_async_callback(client.close)
        guild, _ = server.guild("Club", "ann")
        role = (await ann.post(f"/guilds/{guild}/roles", {"name": "Board"})).body["id"]
        channels = (await ann.get(f"/guilds/{guild}/channels")).body
        voice = next(channel["id"] for channel in channels if channel["type"] == 2)
        await ann.close()
        server.stop()
        env = settings(
            issuer=club.issuer,
            client_id="hearth",
            client_secret="secret",
            required_group="members",
            groups=f'{{ members = ["{guild}"], board = ["{guild}/{role}"] }}',
        ) | {"HEARTH_REGISTRATION_SSO_ONLY": "true", "HEARTH_HTTP_PUBLIC_URL": server.url}
        server.env |= env | {"HEARTH_SERVER_WORKERS": "2"}
        server.start()

        async def visit(started, name):
            return await asyncio.to_thread(club.visit, started, name)

        async def has_roles(*roles):
            return (await dan.get(f"/users/@me/guilds/{guild}/member")).body["roles"] == [*roles]

        async def is_logged(text):
            return text in server.log.read_text()

        password = {"login": "ann", "password": PASSWORD}
        assert (await eve.post("/auth/login", password)).code == SSO_REQUIRED.code
        assert await log_in(eve, visit) == SSO_GROUP_REQUIRED.code
        assert await log_in(dan, visit) is None
        assert await has_roles(role)
        findings = await asyncio.to_thread(check_sso, load(None, env))
        assert {finding.state for finding in findings} == {"ok"}, findings

        for change, broken, repaired, error in (
            (club.enable_realm, False, True, "access_denied"),
            (club.set_secret, "new", "secret", "unauthorized"),
        ):
            await asyncio.to_thread(change, broken)
            await eventually(lambda error=error: is_logged(f"responds with {error}"))
            await asyncio.to_thread(change, repaired)
        await asyncio.to_thread(club.set_membership, "dan", "board", False)
        await eventually(has_roles)

        await ann.connect()
        state = {"guild_id": str(guild), "self_mute": False, "self_deaf": False}
        await dan.gateway.send(4, {**state, "channel_id": voice})
        assert (await ann.event("VOICE_STATE_UPDATE", TIMEOUT_S))["channel_id"] == voice
        await asyncio.to_thread(club.enable_user, "dan", False)
        await expect_logout(dan)
        assert (await ann.event("VOICE_STATE_UPDATE", TIMEOUT_S))["channel_id"] is None

        await asyncio.to_thread(club.enable_user, "dan", True)
        assert await log_in(dan, visit) is None
        await asyncio.to_thread(club.set_membership, "dan", "members", False)
        await expect_logout(dan)
        await ann.event("GUILD_MEMBER_REMOVE", TIMEOUT_S)

        await asyncio.to_thread(club.set_membership, "dan", "members", True)
        assert await log_in(dan, visit) is None
        assert await has_roles()
        await asyncio.to_thread(club.delete_user, "dan")
        await expect_logout(dan)
    assert "Traceback" not in server.log.read_text()


async def test_another_hearth_decides_who_has_access(tmp_path: Path) -> None:
    async with AsyncExitStack() as stack:
        home, port = Server(tmp_path / "home").start(), reserve_port()
        stack.callback(home.stop)
        ann, at_home = home.create_user("ann", PASSWORD), home.create_user("dan")
        id = (await ann.post("/applications", {"name": "Away"})).body["id"]
        uris = [f"http://127.0.0.1:{port}/login/sso/club"]
        await ann.patch(f"/applications/{id}", {"redirect_uris": uris})
        secret = (await ann.post(f"/applications/{id}/reset", {"password": PASSWORD})).body[
            "secret"
        ]
        env = settings(issuer=home.url, client_id=id, client_secret=secret)
        away = Server(tmp_path / "away", port=port, **env).start()
        stack.callback(lambda: away.process and away.stop())
        dan = Client(away, 0, "", name="dan")
        for client in ann, at_home, dan:
            stack.push_async_callback(client.close)

        async def visit(started, name):
            query = URL(started["url"]).query
            back = await at_home.post("/oauth2/authorize", {"authorize": True}, params=query)
            return {
                "ticket": started["ticket"],
                "provider": "club",
                **URL(back.body["location"]).query,
            }

        assert await log_in(dan, visit) is None
        backup, restored = tmp_path / "backup", Server(tmp_path / "restored", port=port, **env)
        assert run_hearth("admin", "--data", away.data, "backup", backup).returncode == 0
        await asyncio.sleep(5)  # Two checks, which must log nobody out.
        assert (await dan.get("/users/@me")).status == 200

        await dan.close()
        away.stop()
        assert run_hearth("admin", "--data", restored.data, "restore", backup).returncode == 0
        stack.callback(restored.start().stop)
        # Nor must the backup's outdated refresh token.
        await wait_until(lambda: "Since the restore" in restored.log.read_text())
        assert (await dan.get("/users/@me")).status == 200
        assert await log_in(dan, visit) is None
        home.admin_call("suspend_user", {"user": "dan"})
        await expect_logout(dan)
