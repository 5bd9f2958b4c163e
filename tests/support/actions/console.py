"""An operator in the console, for tests of operations."""

from typing import Any

import msgspec
import pytest

from hearth.core.errors import ApiError, ErrorSpec
from hearth.core.operations import OPERATIONS, OPERATOR, Principal
from hearth.core.serialization import decode
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.accounts import PASSWORD, register
from tests.support.actions.app import AppHarness


class ConsoleClient:
    """The console in one session of a user."""

    def __init__(self, app: AppHarness, token: str, who: Principal) -> None:
        self.app, self.token, self.who = app, token, who
        self.id = who.user_id
        self.proof = ""

    @classmethod
    async def of(cls, app: AppHarness, token: str) -> "ConsoleClient":
        """Return the console of a session, without a proof."""
        who = await app.entry.tokens.authenticate(token)
        assert who is not None
        return cls(app, token, who)

    @classmethod
    async def open(cls, app: AppHarness, name: str = "dan") -> "ConsoleClient":
        """Create an operator, and return their console with a proof."""
        console = await cls.of(app, await register(app, name))
        await run_admin(app, "add_operator", user=name)
        await console.prove(password=PASSWORD)
        return console

    async def prove(self, **body: str) -> None:
        """Get a proof for the next calls."""
        self.proof = (await _run(self.app, "create_console_proof", self.who, {}, body))["proof"]

    async def call(self, name: str, /, **arguments: Any) -> Any:
        """Run an operation through the console route, and return its result as JSON data."""
        params, body = {"name": name, "proof": self.proof}, {"arguments": arguments}
        return (await _run(self.app, "call_in_console", self.who, params, body))["value"]

    async def expect_error(self, error: ErrorSpec, name: str, /, **arguments: Any) -> None:
        """Run an operation that must fail with `error`."""
        with pytest.raises(ApiError) as caught:
            await self.call(name, **arguments)
        assert caught.value.error is error, caught.value.body


async def run_admin(app: AppHarness, name: str, /, **body: Any) -> Any:
    """Run an operation as `hearth admin` does."""
    return await _run(app, name, OPERATOR, {"uid": 7}, body)


async def _run(
    app: AppHarness, name: str, who: Principal, params: dict[str, Any], body: Any
) -> Any:
    operation = OPERATIONS[name]
    form = operation.body and decode(operation.body, msgspec.json.encode(body))
    reply = await dispatch_operation(app.entry, operation, who, params, form)
    return msgspec.json.decode(msgspec.json.encode(reply.value))
