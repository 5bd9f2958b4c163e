"""Logging in with a password, and logging out."""

from collections.abc import AsyncIterator
from typing import Any

import pytest
from argon2 import PasswordHasher
from argon2.exceptions import VerifyMismatchError

from hearth.actions.people import auth
from tests.doors.conftest import Den
from tests.harness import PASSWORD, Answer, Gateway, Refusal


@pytest.fixture
def password() -> str:
    """The users log in with a password."""
    return PASSWORD


async def log_in(den: Den, **body: Any) -> Answer:
    """Log in from an unknown client."""
    return await den.ann.post("/auth/login", body, headers={"Authorization": ""})


async def test_logging_in_returns_a_token(den: Den) -> None:
    for name in (den.ann.name, den.ann.name.upper(), f" {den.ann.name} "):
        answer = await log_in(den, login=name, password=PASSWORD)
        assert answer.status == 200
        assert answer.body["user_id"] == str(den.ann.id)
        assert answer.body["user_settings"].keys() == {"locale", "theme"}
        headers = {"Authorization": answer.body["token"]}
        assert (await den.ann.get("/users/@me", headers=headers)).body["id"] == str(den.ann.id)


async def test_login_errors_do_not_reveal_the_wrong_field(den: Den) -> None:
    bot = den.bot()
    answers = [
        await log_in(den, login=den.ann.name, password="wrong horse"),
        await log_in(den, login="nobody.is.this", password=PASSWORD),
        await log_in(den, login=bot.name, password=PASSWORD),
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
async def test_invalid_login_forms_are_refused(
    den: Den, body: dict[str, Any], where: list[str]
) -> None:
    answer = await log_in(den, **body)
    assert (answer.status, answer.code) == (400, 50035)
    assert sorted(answer.body["errors"]) == where


async def test_logging_out_revokes_the_token(den: Den) -> None:
    token = (await log_in(den, login=den.bob.name, password=PASSWORD)).body["token"]
    gateway = await Gateway.open(den.server)
    await gateway.send(2, {"token": token, "properties": {}})
    await gateway.event("READY")
    other = await den.bob.connect()
    headers = {"Authorization": token}
    answer = await den.bob.post("/auth/logout", headers=headers)
    assert (answer.status, answer.body) == (204, None)
    # Sessions of this token end. Sessions of the user's other tokens continue.
    assert await gateway.closed() == 4004
    await gateway.close()
    assert (await den.bob.get("/users/@me", headers=headers)).status == 401
    assert (await den.bob.post("/auth/logout", headers=headers)).status == 401
    await den.say(den.ann, "x")
    await other.event("MESSAGE_CREATE")
    late = await Gateway.open(den.server)
    await late.send(2, {"token": token, "properties": {}})
    assert await late.closed() == 4004
    await late.close()


async def test_a_slow_request_does_not_outlive_its_token(den: Den) -> None:
    token = (await log_in(den, login=den.bob.name, password=PASSWORD)).body["token"]
    headers = {"Authorization": token, "Content-Type": "application/json"}

    async def body() -> AsyncIterator[bytes]:
        yield b'{"content": '
        assert (await den.bob.post("/auth/logout", headers=headers)).status == 204
        yield b'"late"}'

    answer = await den.bob.call(
        "POST", f"/channels/{den.channel}/messages", data=body(), headers=headers
    )
    assert answer.status == 401


def test_invalid_names_and_passwords_of_new_users_are_refused(den: Den) -> None:
    operate = den.server.operate
    for name in ("x", "Upper", "with space", "x" * 33, "ü"):
        with pytest.raises(Refusal, match=r"50035.*username"):
            operate("create_user", {"username": name, "password": PASSWORD})
    with pytest.raises(Refusal, match=r"50035.*password"):
        operate("create_user", {"username": "short", "password": "x" * 7})
    with pytest.raises(Refusal, match="USERNAME_ALREADY_TAKEN"):
        operate("create_user", {"username": den.ann.name, "password": PASSWORD})


async def test_the_operator_can_create_another_token(den: Den) -> None:
    for user in (den.ann.name, str(den.ann.id)):
        token = den.server.operate("create_token", {"user": user})["token"]
        headers = {"Authorization": token}
        assert (await den.ann.get("/users/@me", headers=headers)).body["id"] == str(den.ann.id)
    with pytest.raises(Refusal, match="10013"):
        den.server.operate("create_token", {"user": "nobody.is.this"})


def test_logins_with_unknown_names_take_the_same_time() -> None:
    hasher = PasswordHasher()
    assert not hasher.check_needs_rehash(auth._NOBODY)
    with pytest.raises(VerifyMismatchError):
        hasher.verify(auth._NOBODY, "password")
