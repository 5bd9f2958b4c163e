"""Imports that run straight through the converter."""

from collections import Counter
from typing import Any

from hearth.core.imports.foreign import ForeignUser
from hearth.core.imports.reasons import REASONS
from hearth.runtime.maintenance import check_stores
from tests.conformance.facts import response_errors
from tests.support.actions.fake_source import EVE
from tests.support.actions.import_runs import ImportEnv

eve = ForeignUser(id=EVE, username="eve")


def losses(run: Any) -> dict[str, int]:
    """Return the number of losses for each reason."""
    found = Counter[str]()
    for loss in run["losses"]:
        found[loss["reason"]] += loss["count"]
    return dict(found)


async def run_import(move: ImportEnv) -> dict[str, int]:
    """Import the old community, check the stores, and return the losses."""
    run = await move.whole()
    assert (run["state"], run["problem"]) == ("done", None)
    await move.consume()
    assert await check_stores(move.runtime) == []
    assert set(losses(run)) <= set(REASONS)
    return losses(run)


async def read(move: ImportEnv, channel_id: int) -> list[Any]:
    """Return the messages of a channel, the oldest first. They must have the API's form."""
    query = {"limit": "100"}
    result = await move.app.call("list_messages", move.owner, query=query, channel_id=channel_id)
    assert [
        item for item in response_errors("list_messages", result) if ".imported" not in item
    ] == []
    return result[::-1]
