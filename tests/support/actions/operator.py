"""The operator's moderation calls."""

from typing import Any

import msgspec
import pytest

from hearth.core.errors import ApiError, ErrorSpec
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.serialization import decode
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import AppHarness


async def operate(app: AppHarness, name: str, **body: Any) -> Any:
    """Run an admin operation, and return the reply as JSON data."""
    operation = OPERATIONS[name]
    form = None
    if operation.body is not None:
        form = decode(operation.body, msgspec.json.encode(body))
    reply = await dispatch_operation(app.entry, operation, OPERATOR, {"uid": 7}, form)
    return msgspec.json.decode(msgspec.json.encode(reply.value))


async def is_refused(app: AppHarness, error: ErrorSpec, name: str, **body: Any) -> None:
    with pytest.raises(ApiError) as caught:
        await operate(app, name, **body)
    assert caught.value.error is error
