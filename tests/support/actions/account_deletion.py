"""The operator's calls around account deletion."""

from typing import Any

import msgspec

from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.serialization import decode
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import AppHarness


async def operate(
    app: AppHarness, name: str, user: str, *, purge: bool = False, **params: int
) -> Any:
    """Run an admin operation on a user."""
    operation = OPERATIONS[name]
    form = decode(operation.body, msgspec.json.encode({"user": user, "purge": purge}))
    return (await dispatch_operation(app.entry, operation, OPERATOR, params, form)).value
