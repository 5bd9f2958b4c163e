"""The empty lists that libraries read when they log in."""

from typing import Any

from hearth.core.operations import operation
from hearth.world.scopes import SignedIn


@operation("GET", "/sticker-packs")
async def list_sticker_packs(here: SignedIn) -> dict[str, list[Any]]:
    """Return an empty list: Hearth has no sticker packs."""
    return {"sticker_packs": []}
