"""An operator in the console, for tests of operations."""

from typing import Any

import msgspec
import pytest

from hearth.core.errors import Error, Refused
from hearth.core.operations import OPERATIONS, OPERATOR, Principal
from hearth.core.wire import decode
from hearth.world.gate import call
from tests.actions.accounts import PASSWORD, join
from tests.actions.house import House


class Console:
    """The console in one session of a person."""

    def __init__(self, house: House, token: str, who: Principal) -> None:
        self.house, self.token, self.who = house, token, who
        self.id = who.user_id
        self.proof = ""

    @classmethod
    async def of(cls, house: House, token: str) -> "Console":
        """Return the console of a session, without a proof."""
        who = await house.entry.tokens.authenticate(token)
        assert who is not None
        return cls(house, token, who)

    @classmethod
    async def open(cls, house: House, name: str = "dan") -> "Console":
        """Create an operator, and return their console with a proof."""
        console = await cls.of(house, await join(house, name))
        await command(house, "add_operator", user=name)
        await console.prove(password=PASSWORD)
        return console

    async def prove(self, **body: str) -> None:
        """Get a proof for the next calls."""
        self.proof = (await _run(self.house, "create_console_proof", self.who, {}, body))["proof"]

    async def call(self, name: str, /, **arguments: Any) -> Any:
        """Run an operation through the door, and return its result as JSON data."""
        params, body = {"name": name, "proof": self.proof}, {"arguments": arguments}
        return (await _run(self.house, "call_in_console", self.who, params, body))["value"]

    async def refused(self, error: Error, name: str, /, **arguments: Any) -> None:
        """Run an operation that must fail with `error`."""
        with pytest.raises(Refused) as caught:
            await self.call(name, **arguments)
        assert caught.value.error is error, caught.value.body


async def command(house: House, name: str, /, **body: Any) -> Any:
    """Run an operation as `hearth admin` does."""
    return await _run(house, name, OPERATOR, {"uid": 7}, body)


async def _run(house: House, name: str, who: Principal, params: dict[str, Any], body: Any) -> Any:
    operation = OPERATIONS[name]
    form = operation.body and decode(operation.body, msgspec.json.encode(body))
    reply = await call(house.entry, operation, who, params, form)
    return msgspec.json.decode(msgspec.json.encode(reply.value))
