"""Gives the demo months of history. Only an import can create messages with past dates."""

import asyncio
import json
import random
import time
from typing import Any

from tests.demo.content import COMMUNITY, DISPLAY_NAMES, OWNER, SMALL_TALK
from tests.support.harness import Server

DAYS = 120
DISCORD_EPOCH_S = 1_420_070_400


def _snowflake(days_ago: float) -> int:
    return int((time.time() - days_ago * 86_400 - DISCORD_EPOCH_S) * 1000) << 22


def _export() -> dict[str, Any]:
    """Return #general in DiscordChatExporter's format."""
    rng = random.Random(0)
    founded = _snowflake(DAYS + 1)
    authors = [{"id": founded + n, "name": name} for n, name in enumerate(DISPLAY_NAMES, 2)]
    messages = [
        {"id": _snowflake(day - n / 700), "author": rng.choice(authors), "content": text}
        for day in range(DAYS, 0, -1)
        for n, text in enumerate(rng.sample(SMALL_TALK, rng.randrange(8)))
    ]
    return {
        "guild": {"id": founded, "name": COMMUNITY},
        "channel": {"id": founded + 1, "type": "GuildTextChat", "name": "general"},
        "messages": messages,
    }


async def _wait_finished(server: Server, run: dict[str, Any]) -> dict[str, Any]:
    while run["state"] in ("checking", "running"):
        await asyncio.sleep(0.05)
        run = server.admin_call("show_import", {"id": run["id"]})
    return run


async def import_history(server: Server) -> int:
    """Create the community with its members and their old messages. Return its ID."""
    folder = server.data / "imports" / "history"
    folder.mkdir(parents=True)
    (folder / "general.json").write_text(json.dumps(_export()))
    run = server.admin_call("check_import", {"kind": "dce", "path": folder.name})
    await _wait_finished(server, run)
    start = {"id": run["id"], "step": "start", "owner": OWNER, "open_channels": True}
    run = await _wait_finished(server, server.admin_call("steer_import", start))
    assert run["state"] == "done", run
    for name in DISPLAY_NAMES:
        if name != OWNER:
            server.join(int(run["guild_id"]), name)
        claim = {"guild": run["guild_id"], "author": name, "step": "assign", "user": name}
        server.admin_call("steer_author_as_operator", claim)
    return int(run["guild_id"])
