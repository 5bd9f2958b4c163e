"""An import from a fake Discord."""

import asyncio
from typing import Any

from tests.support.harness import Client, Server, backoff


class BotImport:
    """An import by bot into a real server, whose new owner is `owner`."""

    def __init__(self, server: Server, owner: Client, **asked: Any) -> None:
        self.server, self.owner = server, owner
        self.id = server.admin_call("check_import", {"kind": "discord", **asked})["id"]

    async def reach(self, state: str) -> Any:
        """Wait until the import stands still, which must be in `state`."""
        for delay_s in backoff(0.05):
            shown = self.server.admin_call("show_import", {"id": self.id})
            if shown["state"] not in ("checking", "running"):
                assert shown["state"] == state, shown
                return shown
            await asyncio.sleep(delay_s)

    async def step(self, step: str, state: str | None, **more: Any) -> Any:
        """Take a step, and wait for the state that follows."""
        owner = {"owner": self.owner.name} if step == "start" else {}
        self.server.admin_call("steer_import", {"id": self.id, "step": step, **owner, **more})
        return state and await self.reach(state)


async def got(client: Client, path: str) -> Any:
    response = await client.get(path)
    assert response.status == 200, (path, response.body)
    return response.body


async def history(client: Client, channel_id: str | int) -> list[Any]:
    found: list[Any] = []
    path = f"/channels/{channel_id}/messages?limit=100&after="
    while True:
        page = await got(client, path + (found[-1]["id"] if found else "0"))
        found += reversed(page)
        if len(page) < 100:
            return found
