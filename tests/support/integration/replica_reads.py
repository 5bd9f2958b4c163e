"""Reads that any worker may serve."""

import asyncio
from typing import Any

import msgspec

from hearth.core.operations import OPERATIONS, OperationResult, Principal
from hearth.core.serialization import decode_query
from hearth.runtime.dispatch import RequestContent, dispatch_operation
from hearth.runtime.runtime import Runtime
from tests.support.integration.gateway import BOB, TEXT


async def read(
    runtime: Runtime, name: str = "list_messages", who: int = BOB, **params: Any
) -> OperationResult:
    """Run a read. Without parameters, it is for the text channel."""
    operation = OPERATIONS[name]
    query = operation.query and decode_query(operation.query, params.pop("query", {}))
    caller = Principal(kind="user", user_id=who)
    content = RequestContent(query=query)
    params = params or {"channel_id": TEXT}
    return await dispatch_operation(
        runtime, operation, caller, params, read=lambda _: asyncio.sleep(0, content)
    )


def ran_in_owner(reply: OperationResult) -> bool:
    """Return whether a worker got the reply as the leader's JSON."""
    return isinstance(reply.value, msgspec.Raw)


def data(reply: OperationResult) -> Any:
    """Return a reply as a client sees it."""
    return msgspec.json.decode(msgspec.json.encode(reply.value))
