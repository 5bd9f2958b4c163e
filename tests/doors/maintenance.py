"""Changes the settings of a running server and runs its tasks, as the console does."""

import asyncio
import json
from typing import Any

import pytest

from tests.harness import Refusal, Server

LOOK_S, TASK_S = 0.05, 120.0


def change(server: Server, values: dict[str, Any]) -> dict[str, Any]:
    """Change settings, and return all of them."""
    return server.operate("change_server_settings", {"values": values})["settings"]


def faults(server: Server, values: dict[str, Any]) -> dict[str, str]:
    """Return why a change is refused, by setting."""
    with pytest.raises(Refusal) as caught:
        change(server, values)
    found = json.loads(str(caught.value))["errors"]["values"]
    return {name: each["_errors"][0]["message"] for name, each in found.items()}


async def state_with(server: Server, check: Any) -> Any:
    """Return the state of the server once it passes a check. The server may restart meanwhile."""
    async with asyncio.timeout(TASK_S):
        while True:
            try:
                if check(state := await asyncio.to_thread(server.operate, "show_server")):
                    return state
            except OSError:
                pass
            await asyncio.sleep(LOOK_S)


async def task(server: Server, name: str, **more: str) -> list[dict[str, str]]:
    """Run a task to its end, and return its findings."""
    server.operate("start_task", {"name": name, **more})
    state = await state_with(server, lambda state: state["tasks"][name]["ended_at"])
    return state["tasks"][name]["findings"]
