"""Calls of operations by the voice gateway itself."""

from typing import Any

from msgspec import Struct

from hearth.core.errors import Refused
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.world.gate import call
from hearth.world.world import World


async def ask(world: World, name: str, body: Struct | None = None, /, **at: int | str) -> Any:
    """Return the reply of an operation, or None if the call is refused."""
    try:
        return (await call(world, OPERATIONS[name], SYSTEM, at, body)).value
    except Refused:
        return None


def ask_later(world: World, name: str, /, **at: int | str) -> None:
    """Call an operation in the background."""
    world.tasks.start(ask(world, name, **at), name=name)
