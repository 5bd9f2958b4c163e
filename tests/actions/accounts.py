"""Helpers for tests of accounts: registration, log-in and the authenticator app."""

import asyncio
import base64
from typing import Any

import msgspec
import pytest

from hearth.actions.people.accounts import make_link
from hearth.core.errors import INVALID_FORM, Error, Refused
from hearth.core.operations import ANONYMOUS, OPERATIONS, OPERATOR
from hearth.core.totp import PERIOD_S, code_at
from hearth.core.wire import decode
from hearth.world.gate import call
from hearth.world.world import World
from tests.actions.house import House
from tests.authenticator import Authenticator

PASSWORD = "correct horse"
SECRET = b"12345678901234567890"
BASE32 = base64.b32encode(SECRET).decode()


async def do(house: House, token: str | None, name: str, body: Any = None, **params: Any) -> Any:
    """Run a call as the HTTP API does, with a token or without one."""
    who = ANONYMOUS
    if token is not None:
        known = await house.entry.tokens.authenticate(token)
        assert known is not None, "the token is not good any more"
        who = known
    operation = OPERATIONS[name]
    form = None
    if operation.body is not None:
        form = decode(operation.body, msgspec.json.encode(body or {}))
    reply = await call(house.entry, operation, who, params, form)
    await asyncio.sleep(0)
    return msgspec.json.decode(msgspec.json.encode(reply.value))


async def refused(house: House, error: Error, token: str | None, name: str, body: Any,
                  **params: Any) -> Refused:  # fmt: skip
    before = await house.state()
    with pytest.raises(Refused) as caught:
        await do(house, token, name, body, **params)
    assert caught.value.error is error, caught.value.error
    await house.assert_unchanged(before, name)
    return caught.value


async def join(house: House, name: str, **more: Any) -> str:
    """Register an account on an open server, and return its token."""
    house.entry.settings.registration = "open"
    body = {"username": name, "password": PASSWORD, **more}
    return (await do(house, None, "register", body))["token"]


async def log_in(house: House, name: str, password: str = PASSWORD, **params: Any) -> Any:
    return await do(house, None, "login", {"login": name, "password": password}, **params)


def code(house: House, away: int = 0) -> str:
    """Return the current code of the authenticator app."""
    return code_at(SECRET, int(house.clock.wall()) // PERIOD_S + away)


async def enable(house: House, token: str, password: str = PASSWORD) -> Any:
    body = {"password": password, "secret": BASE32, "code": code(house)}
    return await do(house, token, "enable_totp", body)


async def code_of(world: World, kind: str, user_id: int | None = None) -> str:
    """Create a link, and return the code at its end."""
    return (await make_link(world, kind, user_id)).partition(f"#{kind}=")[2]


async def operate(house: House, name: str, body: Any) -> Any:
    """Run an operation of the operator, at the process that owns the data."""
    operation = OPERATIONS[name]
    form = decode(operation.body, msgspec.json.encode(body))
    return (await call(house.entry, operation, OPERATOR, {}, form)).value


async def problem(house: House, token: str | None, name: str, body: Any, **params: Any) -> str:
    """Run a call that must be refused for one field, and return the code of that field's error."""
    errors = (await refused(house, INVALID_FORM, token, name, body, **params)).more["errors"]
    (field,) = errors.values()
    return field["_errors"][0]["code"]


async def add_passkey(
    house: House, token: str, password: str = PASSWORD, device: Authenticator | None = None
) -> tuple[Authenticator, int]:
    """Create a passkey, and return its device and its ID."""
    device = device or Authenticator()
    asked = await do(house, token, "create_passkey", {"password": password})
    made = await do(house, token, "create_passkey", {"name": "Phone", **device.create(asked)})
    return device, int(made["id"])


async def answer(house: House, device: Authenticator) -> dict[str, str]:
    """Return the body that logs in with a passkey."""
    return device.get(await do(house, None, "start_passkey_login"))
