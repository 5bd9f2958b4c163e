"""Changes the settings of a running server and runs its tasks, as the console does."""

import asyncio
import json
from typing import Any

import pytest

from tests.support.harness import AdminError, Server, backoff

POLL_INTERVAL_S, TASK_TIMEOUT_S = 0.05, 120.0


def change_settings(server: Server, values: dict[str, Any]) -> dict[str, Any]:
    """Change settings, and return all of them."""
    return server.admin_call("change_server_settings", {"values": values})["settings"]


def setting_errors(server: Server, values: dict[str, Any]) -> dict[str, str]:
    """Return why a change is rejected, by setting."""
    with pytest.raises(AdminError) as caught:
        change_settings(server, values)
    found = json.loads(str(caught.value))["errors"]["values"]
    return {name: item["_errors"][0]["message"] for name, item in found.items()}


async def wait_for_state(server: Server, check: Any) -> Any:
    """Return the state of the server once it passes a check. The server may restart meanwhile."""
    async with asyncio.timeout(TASK_TIMEOUT_S):
        for delay_s in backoff(POLL_INTERVAL_S):
            try:
                if check(state := await asyncio.to_thread(server.admin_call, "show_server")):
                    return state
            except OSError:
                pass
            await asyncio.sleep(delay_s)


async def run_task(server: Server, name: str, **more: str) -> list[dict[str, str]]:
    """Run a task to its end, and return its findings."""
    server.admin_call("start_task", {"name": name, **more})
    state = await wait_for_state(server, lambda state: state["tasks"][name]["ended_at"])
    return state["tasks"][name]["findings"]
