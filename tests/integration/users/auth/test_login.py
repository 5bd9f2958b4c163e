"""Logging in with a password, and logging out."""

from collections.abc import AsyncIterator
from typing import Any

import pytest
from argon2 import PasswordHasher
from argon2.exceptions import VerifyMismatchError

from hearth.actions.users.auth import passwords
from tests.support.harness import PASSWORD, AdminError, ApiResponse, Gateway
from tests.support.integration.guilds import GuildEnv


@pytest.fixture
def password() -> str:
    """The users log in with a password."""
    return PASSWORD


async def log_in(guild_env: GuildEnv, **body: Any) -> ApiResponse:
    """Log in from an unknown client."""
    return await guild_env.ann.post("/auth/login", body, headers={"Authorization": ""})


async def test_logging_in_returns_a_token(guild_env: GuildEnv) -> None:
    for name in (guild_env.ann.name, guild_env.ann.name.upper(), f" {guild_env.ann.name} "):
        answer = await log_in(guild_env, login=name, password=PASSWORD)
        assert answer.status == 200
        assert answer.body["user_id"] == str(guild_env.ann.id)
        assert answer.body["user_settings"].keys() == {"locale", "theme"}
        headers = {"Authorization": answer.body["token"]}
        assert (await guild_env.ann.get("/users/@me", headers=headers)).body["id"] == str(
            guild_env.ann.id
        )


async def test_login_errors_do_not_reveal_the_wrong_field(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    answers = [
        await log_in(guild_env, login=guild_env.ann.name, password="wrong horse"),
        await log_in(guild_env, login="nobody.is.this", password=PASSWORD),
        await log_in(guild_env, login=bot.name, password=PASSWORD),
    ]
    assert {answer.status for answer in answers} == {400}
    bodies = [answer.body for answer in answers]
    assert bodies[0] == bodies[1] == bodies[2]
    assert bodies[0]["code"] == 50035
    assert bodies[0]["errors"].keys() == {"login", "password"}


@pytest.mark.parametrize(
    ("body", "where"),
    [
        ({}, ["login", "password"]),
        ({"login": "x"}, ["password"]),
        ({"login": "x", "password": "y" * 1025}, ["password"]),
        ({"login": "", "password": "y"}, ["login"]),
        ({"login": [5], "password": "y"}, ["login"]),
    ],
)
async def test_invalid_login_forms_are_rejected(
    guild_env: GuildEnv, body: dict[str, Any], where: list[str]
) -> None:
    answer = await log_in(guild_env, **body)
    assert (answer.status, answer.code) == (400, 50035)
    assert sorted(answer.body["errors"]) == where


async def test_logging_out_revokes_the_token(guild_env: GuildEnv) -> None:
    token = (await log_in(guild_env, login=guild_env.bob.name, password=PASSWORD)).body["token"]
    gateway = await Gateway.open(guild_env.server)
    await gateway.send(2, {"token": token, "properties": {}})
    await gateway.event("READY")
    other = await guild_env.bob.connect()
    headers = {"Authorization": token}
    response = await guild_env.bob.post("/auth/logout", headers=headers)
    assert (response.status, response.body) == (204, None)
    # Sessions of this token end. Sessions of the user's other tokens continue.
    assert await gateway.closed() == 4004
    await gateway.close()
    assert (await guild_env.bob.get("/users/@me", headers=headers)).status == 401
    assert (await guild_env.bob.post("/auth/logout", headers=headers)).status == 401
    await guild_env.say(guild_env.ann, "x")
    await other.event("MESSAGE_CREATE")
    late = await Gateway.open(guild_env.server)
    await late.send(2, {"token": token, "properties": {}})
    assert await late.closed() == 4004
    await late.close()


async def test_a_slow_request_does_not_outlive_its_token(guild_env: GuildEnv) -> None:
    token = (await log_in(guild_env, login=guild_env.bob.name, password=PASSWORD)).body["token"]
    headers = {"Authorization": token, "Content-Type": "application/json"}

    async def body() -> AsyncIterator[bytes]:
        yield b'{"content": '
        assert (await guild_env.bob.post("/auth/logout", headers=headers)).status == 204
        yield b'"late"}'

    response = await guild_env.bob.call(
        "POST", f"/channels/{guild_env.channel}/messages", data=body(), headers=headers
    )
    assert response.status == 401


def test_invalid_names_and_passwords_of_new_users_are_rejected(guild_env: GuildEnv) -> None:
    operate = guild_env.server.admin_call
    for name in ("x", "Upper", "with space", "x" * 33, "ü"):
        with pytest.raises(AdminError, match=r"50035.*username"):
            operate("create_user", {"username": name, "password": PASSWORD})
    with pytest.raises(AdminError, match=r"50035.*password"):
        operate("create_user", {"username": "short", "password": "x" * 7})
    with pytest.raises(AdminError, match="USERNAME_ALREADY_TAKEN"):
        operate("create_user", {"username": guild_env.ann.name, "password": PASSWORD})


async def test_the_operator_can_create_another_token(guild_env: GuildEnv) -> None:
    for user in (guild_env.ann.name, str(guild_env.ann.id)):
        token = guild_env.server.admin_call("create_token", {"user": user})["token"]
        headers = {"Authorization": token}
        assert (await guild_env.ann.get("/users/@me", headers=headers)).body["id"] == str(
            guild_env.ann.id
        )
    with pytest.raises(AdminError, match="10013"):
        guild_env.server.admin_call("create_token", {"user": "nobody.is.this"})


def test_logins_with_unknown_names_take_the_same_time() -> None:
    hasher = PasswordHasher()
    assert not hasher.check_needs_rehash(passwords._make_dummy_hash())
    with pytest.raises(VerifyMismatchError):
        hasher.verify(passwords._make_dummy_hash(), "password")
