"""Helpers for tests of accounts: registration, login and the authenticator app."""

import asyncio
import base64
from typing import Any

import msgspec
import pytest

from hearth.actions.users.auth.one_time_links import create_one_time_link
from hearth.core.errors import INVALID_FORM, ApiError, ErrorSpec
from hearth.core.operations import ANONYMOUS, OPERATIONS, OPERATOR
from hearth.core.serialization import decode
from hearth.core.users.auth.totp import PERIOD_S, code_at
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.runtime import Runtime
from tests.support.actions.app import AppHarness
from tests.support.passkey_authenticator import Authenticator

PASSWORD = "correct horse"
SECRET = b"12345678901234567890"
BASE32 = base64.b32encode(SECRET).decode()


async def call_with_token(
    app: AppHarness, token: str | None, name: str, body: Any = None, **params: Any
) -> Any:
    """Run a call as the HTTP API does, with a token or without one."""
    who = ANONYMOUS
    if token is not None:
        known = await app.entry.tokens.authenticate(token)
        assert known is not None, "the token is not good any more"
        who = known
    operation = OPERATIONS[name]
    form = None
    if operation.body is not None:
        form = decode(operation.body, msgspec.json.encode(body or {}))
    reply = await dispatch_operation(app.entry, operation, who, params, form)
    await asyncio.sleep(0)
    return msgspec.json.decode(msgspec.json.encode(reply.value))


async def expect_error(app: AppHarness, error: ErrorSpec, token: str | None, name: str, body: Any,
                  **params: Any) -> ApiError:  # fmt: skip
    before = await app.state()
    with pytest.raises(ApiError) as caught:
        await call_with_token(app, token, name, body, **params)
    assert caught.value.error is error, caught.value.error
    await app.assert_unchanged(before, name)
    return caught.value


async def register(app: AppHarness, name: str, **more: Any) -> str:
    """Register an account on an open server, and return its token."""
    app.entry.settings.registration = "open"
    body = {"username": name, "password": PASSWORD, **more}
    return (await call_with_token(app, None, "register", body))["token"]


async def log_in(app: AppHarness, name: str, password: str = PASSWORD, **params: Any) -> Any:
    return await call_with_token(
        app, None, "login", {"login": name, "password": password}, **params
    )


def totp_code(app: AppHarness, away: int = 0) -> str:
    """Return the current code of the authenticator app."""
    return code_at(SECRET, int(app.clock.wall()) // PERIOD_S + away)


async def enable_totp(app: AppHarness, token: str, password: str = PASSWORD) -> Any:
    body = {"password": password, "secret": BASE32, "code": totp_code(app)}
    return await call_with_token(app, token, "enable_totp", body)


async def create_link_code(runtime: Runtime, kind: str, user_id: int | None = None) -> str:
    """Create a link, and return the code at its end."""
    return (await create_one_time_link(runtime, kind, user_id)).partition(f"#{kind}=")[2]


async def operate(app: AppHarness, name: str, body: Any = None) -> Any:
    """Run an admin operation on the leader."""
    operation = OPERATIONS[name]
    form = None if body is None else decode(operation.body, msgspec.json.encode(body))
    return (await dispatch_operation(app.entry, operation, OPERATOR, {}, form)).value


async def field_error(
    app: AppHarness, token: str | None, name: str, body: Any, **params: Any
) -> str:
    """Run a call that must be rejected for one field, and return the code of that field's error."""
    errors = (await expect_error(app, INVALID_FORM, token, name, body, **params)).extra["errors"]
    (field,) = errors.values()
    return field["_errors"][0]["code"]


async def add_passkey(
    app: AppHarness, token: str, password: str = PASSWORD, device: Authenticator | None = None
) -> tuple[Authenticator, int]:
    """Create a passkey, and return its device and its ID."""
    device = device or Authenticator()
    requested = await call_with_token(app, token, "create_passkey", {"password": password})
    created = await call_with_token(
        app, token, "create_passkey", {"name": "Phone", **device.create(requested)}
    )
    return device, int(created["id"])


async def passkey_login_body(app: AppHarness, device: Authenticator) -> dict[str, str]:
    """Return the body that logs in with a passkey."""
    return device.get(await call_with_token(app, None, "start_passkey_login"))
