"""Lets the voice gateway call operations."""

from typing import Any

from msgspec import Struct

from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime


async def call_as_system(
    runtime: Runtime, name: str, body: Struct | None = None, /, **params: int | str
) -> Any:
    """Return an operation's result, or None if the call is rejected."""
    try:
        return (await dispatch(runtime, OPERATIONS[name], SYSTEM, params, body)).value
    except ApiError:
        return None


def call_in_background(runtime: Runtime, name: str, /, **params: int | str) -> None:
    """Call an operation in the background."""
    runtime.tasks.start(call_as_system(runtime, name, **params), name=name)
