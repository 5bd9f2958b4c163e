"""Accounts on a real server: first start, sessions, two-factor authentication and waits."""

import asyncio
import base64
import json
import math
import re
import stat
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from hearth.core.users.auth.totp import PERIOD_S, code_at
from tests.support.cli import hearth
from tests.support.harness import PASSWORD, Client, Gateway, Server
from tests.support.integration.guilds import GuildEnv

SECRET = b"12345678901234567890"
BASE32 = base64.b32encode(SECRET).decode()


@pytest.fixture
def password() -> str:
    """The users log in with a password."""
    return PASSWORD


@pytest.fixture
def fresh(tmp_path: Path) -> Iterator[Server]:
    """Start an unused server with the default limits."""
    server = Server(tmp_path / "data", scale=1.0).start()
    yield server
    if server.process is not None:
        assert server.stop() == 0


def anybody(server: Server) -> Client:
    return Client(server, 0, "", name="anybody")


async def session(server: Server, token: str) -> Gateway:
    """Open a gateway session for a token, and return it after READY."""
    gateway = await Gateway.open(server)
    await gateway.send(2, {"token": token, "properties": {}})
    await gateway.event("READY")
    return gateway


async def test_the_first_start_logs_a_link_for_the_first_account(fresh: Server) -> None:
    (link,) = re.findall(rf"{fresh.url}/#claim=([\w-]+)", fresh.log.read_text())
    client = anybody(fresh)
    body = {"username": "ann", "password": PASSWORD}
    assert (await client.get("/auth/registration")).body.items() >= {
        "mode": "invite",
        "mail": False,
    }.items()
    assert (await client.post("/auth/register", body)).code == 20024
    created = await client.post("/auth/register", {**body, "claim": link})
    assert created.status == 200
    headers = {"Authorization": created.body["token"]}
    assert (await client.get("/users/@me", headers=headers)).body["username"] == "ann"
    body["username"] = "bob"
    assert (await client.post("/auth/register", {**body, "claim": link})).code == 50020
    # After the first account exists, later starts log no link.
    await client.close()
    assert await asyncio.to_thread(fresh.stop) == 0
    fresh.start()
    log = fresh.log.read_text()
    assert len(re.findall("#claim=", log)) == 1
    assert created.body["token"] not in log
    assert PASSWORD not in log


async def test_a_lost_claim_link_can_be_replaced(fresh: Server) -> None:
    (first,) = re.findall(r"#claim=([\w-]+)", fresh.log.read_text())
    done = await asyncio.to_thread(hearth, "admin", "--data", fresh.data, "claim", "--json")
    address, _, link = json.loads(done.stdout)["link"].partition("/#claim=")
    assert address == fresh.url
    client = anybody(fresh)
    body = {"username": "ann", "password": PASSWORD}
    assert (await client.post("/auth/register", {**body, "claim": first})).code == 50020
    assert (await client.post("/auth/register", {**body, "claim": link})).status == 200
    await client.close()


def test_only_the_owner_can_read_the_key(fresh: Server) -> None:
    key = fresh.data / "key"
    assert stat.S_IMODE(key.stat().st_mode) == 0o600
    assert len(key.read_bytes()) == 32
    before = key.read_bytes()
    fresh.stop()
    fresh.start()
    assert key.read_bytes() == before
    fresh.stop()
    key.write_bytes(b"short")
    done = hearth("admin", "--data", fresh.data, "check")
    assert done.returncode == 1
    assert "key" in done.stderr
    key.write_bytes(before)


async def test_registering_with_an_invite_joins_the_guild(guild_env: GuildEnv) -> None:
    invite = await guild_env.ann.post(f"/channels/{guild_env.channel}/invites", {})
    gateway = await guild_env.ann.connect()
    properties = base64.b64encode(b'{"os": "Linux", "browser": "Hearth page"}').decode()
    client = anybody(guild_env.server)
    guild_env.clients.append(client)
    name = f"new{guild_env.ann.name}"
    created = await client.post(
        "/auth/register",
        {"username": name, "password": PASSWORD, "invite": invite.body["code"]},
        headers={"X-Super-Properties": properties},
    )
    assert created.status == 200, created.body
    assert (await gateway.event("GUILD_MEMBER_ADD"))["user"]["username"] == name
    headers = {"Authorization": created.body["token"]}
    shown = (await client.get("/auth/sessions", headers=headers)).body["user_sessions"]
    assert [item["client_info"] for item in shown] == [
        {"os": "Linux", "platform": "Hearth page", "location": None}
    ]


async def test_logging_out_and_password_changes_close_the_right_sessions(
    guild_env: GuildEnv,
) -> None:
    tokens = [
        (
            await guild_env.ann.post(
                "/auth/login", {"login": guild_env.bob.name, "password": PASSWORD}
            )
        ).body["token"]
        for _ in range(2)
    ]
    kept, ended = [await session(guild_env.server, token) for token in tokens]
    ready = next(d for _, t, d in ended.dispatches if t == "READY")
    headers = {"Authorization": tokens[0]}
    body = {"session_id_hashes": [ready["auth_session_id_hash"]]}
    response = await guild_env.bob.post("/auth/sessions/logout", body, headers=headers)
    assert response.status == 204
    assert await ended.closed() == 4004
    # A new password ends all other sessions. The current one identifies with the new token.
    own = await guild_env.bob.connect()
    change = {"password": PASSWORD, "new_password": "another horse"}
    changed = await guild_env.bob.patch("/users/@me", change, headers=headers)
    assert changed.status == 200
    assert await own.closed() == 4004
    event = await kept.event("AUTH_SESSION_CHANGE")
    assert event["auth_session_id_hash"]
    assert (await guild_env.bob.get("/users/@me", headers=headers)).status == 401
    await kept.other(9)
    await kept.send(2, {"token": changed.body["token"], "properties": {}})
    await kept.event("READY")
    await guild_env.say(guild_env.ann, "still here?")
    assert (await kept.event("MESSAGE_CREATE"))["content"] == "still here?"
    for gateway in (kept, ended):
        await gateway.close()


async def test_two_factor_authentication_works_on_a_real_server(guild_env: GuildEnv) -> None:
    def code(away: int = 0) -> str:
        return code_at(SECRET, int(time.time()) // PERIOD_S + away)

    gateway = await guild_env.ann.connect()
    body = {"password": PASSWORD, "secret": BASE32, "code": code()}
    enabled = await guild_env.ann.post("/users/@me/mfa/totp/enable", body)
    assert enabled.status == 200, enabled.body
    await gateway.other(9)
    await gateway.send(2, {"token": enabled.body["token"], "properties": {}})
    assert (await gateway.event("READY"))["user"]["mfa_enabled"] is True
    login = {"login": guild_env.ann.name, "password": PASSWORD}
    requested = (await guild_env.bob.post("/auth/login", login)).body
    assert requested["mfa"] is True
    assert "token" not in requested
    # The code of the next step is valid already. The code that enabled the second factor does not
    # work again.
    given = {"ticket": requested["ticket"], "code": body["code"]}
    assert (await guild_env.bob.post("/auth/mfa/totp", given)).code == 60008
    given["code"] = code(1)
    done = await guild_env.bob.post("/auth/mfa/totp", given)
    assert done.status == 200, done.body
    given["code"] = enabled.body["backup_codes"][0]["code"]
    assert (await guild_env.bob.post("/auth/mfa/backup", given)).status == 200
    assert (await guild_env.bob.post("/auth/mfa/backup", given)).code == 60008
    log = guild_env.server.log.read_text()
    for secret in (BASE32, done.body["token"], enabled.body["backup_codes"][1]["code"]):
        assert secret not in log


async def test_failed_logins_do_not_delay_known_addresses(tmp_path: Path) -> None:
    """Requests name their client address as a local proxy does."""
    server = Server(tmp_path / "data", scale=1.0, HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1").start()
    ann = server.create_user("ann", PASSWORD)
    client = anybody(server)

    async def log_in(password: str, address: str) -> Any:
        headers = {"X-Forwarded-For": address}
        body = {"login": "ann", "password": password}
        return await client.post("/auth/login", body, headers=headers)

    assert (await log_in(PASSWORD, "192.0.2.1")).status == 200
    answers = [await log_in("wrong horse", f"198.51.100.{i}") for i in range(5)]
    assert [answer.status for answer in answers] == [400] * 5
    # Each wait is twice as long as the last. Stop at a wait that outlasts the rest of the test.
    longest, last = 1, answers[-1]
    while last.status == 400 or last.body["retry_after"] < 3:
        if last.status == 429:
            await asyncio.sleep(last.body["retry_after"])
        last = await log_in("wrong horse", "198.51.100.9")
        if last.status == 400:
            longest *= 2
        else:
            assert 0 < last.body["retry_after"] <= longest
    assert last.body["message"] == "You are being rate limited."
    assert last.headers["Retry-After"] == str(math.ceil(last.body["retry_after"]))
    assert last.headers["Via"]
    assert (await log_in(PASSWORD, "203.0.113.1")).status == 429
    assert (await log_in(PASSWORD, "192.0.2.1")).status == 200

    async def resolve(address: str) -> Any:
        """Resolve an invite without a token."""
        return await client.get("/invites/nowhere", headers={"X-Forwarded-For": address})

    answers = [await resolve("198.51.100.1") for _ in range(51)]
    assert [answer.status for answer in answers] == [404] * 50 + [429]
    assert answers[0].headers["X-RateLimit-Remaining"] == "49"
    assert (await resolve("198.51.100.2")).status == 404
    await client.close()
    await ann.close()
    assert await asyncio.to_thread(server.stop) == 0
    assert "192.0.2.1" not in server.log.read_text()
    assert b"192.0.2.1" not in (server.data / "metadata.db").read_bytes()


async def test_the_operator_resets_disables_and_deletes_accounts(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect()

    async def admin(*words: str) -> Any:
        done = await asyncio.to_thread(
            hearth, "admin", "--data", guild_env.server.data, "user", *words, "--json"
        )
        assert (done.returncode, done.stderr) == (0, ""), done
        return json.loads(done.stdout)

    link = (await admin("reset", guild_env.bob.name))["link"].partition("#reset=")[2]
    body = {"token": link, "password": "another horse"}
    token = (await guild_env.ann.post("/auth/reset", body)).body["token"]
    assert await gateway.closed() == 4004
    again = await session(guild_env.server, token)
    assert await admin("disable", guild_env.bob.name) == {}
    assert await again.closed() == 4004
    login = {"login": guild_env.bob.name, "password": "another horse"}
    assert (await guild_env.ann.post("/auth/login", login)).code == 20013
    assert await admin("enable", guild_env.bob.name) == {}
    assert (await guild_env.ann.post("/auth/login", login)).status == 200
    watching = await guild_env.ann.connect()
    assert await admin("delete", guild_env.bob.name) == {}
    assert (await watching.event("GUILD_MEMBER_REMOVE"))["user"]["id"] == str(guild_env.bob.id)
    assert (await guild_env.ann.post("/auth/login", login)).code == 50035
    await again.close()
