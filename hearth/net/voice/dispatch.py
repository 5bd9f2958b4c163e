"""Lets the voice gateway call operations."""

from typing import TypeVar

from msgspec import Struct

from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM, Handler, operation_of
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

T = TypeVar("T")


async def call_as_system(
    runtime: Runtime, handler: Handler[T], body: Struct | None = None, /, **params: int | str
) -> T | None:
    """Return an operation's result, or None if the call is rejected."""
    try:
        return await dispatch(runtime, handler, SYSTEM, params, body)
    except ApiError:
        return None


def call_in_background(runtime: Runtime, handler: Handler[object], /, **params: int | str) -> None:
    """Call an operation in the background."""
    runtime.tasks.start(call_as_system(runtime, handler, **params), name=operation_of(handler).name)
