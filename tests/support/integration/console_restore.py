"""Restores through the console's API."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.cli import hearth
from tests.support.harness import Server, SocketActivatedServer
from tests.support.integration.maintenance import change_settings, wait_for_state
from tests.support.integration.rollback import good

Start = Callable[..., Server]


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    """Return the function that starts a server."""
    servers: list[Server] = []

    def started(name: str, kind: type[Server] = Server, **env: Any) -> Server:
        servers.append(server := kind(tmp_path / name, **env))
        return server.start()

    yield started
    for server in servers:
        if server.process is not None:
            server.stop()
        if isinstance(server, SocketActivatedServer):
            server.socket.close()


async def step(server: Server, name: str, **more: Any) -> str:
    """Run a step to its end, and return its findings as one text."""
    server.admin_call("start_recovery", {"step": name, **more})
    state = await wait_for_state(server, lambda state: state["tasks"][name]["ended_at"])
    return " ".join(
        f"{finding['text']} {finding['todo']}" for finding in state["tasks"][name]["findings"]
    )


async def run_restarting_step(server: Server, name: str, **more: Any) -> Any:
    """Run a step that restarts the server, and return the state afterwards."""
    before = server.admin_call("show_server")["machine"]["started_at"]
    server.admin_call("start_recovery", {"step": name, **more})

    def has_restarted(state: Any) -> bool:
        assert not state["tasks"].get(name, {}).get("findings")
        return state["machine"]["started_at"] != before

    return await wait_for_state(server, has_restarted)


def confirmation(server: Server) -> dict[str, str]:
    """Return what confirms the fetched backup."""
    prepared = server.admin_call("show_server")["machine"]["recovery"]["prepared"]
    return {"backup": prepared["backup"], "preparation": prepared["id"]}


async def back_up(server: Server, place: Path | dict[str, Any]) -> dict[str, str]:
    """Make ann an operator and set backups up. Return the first one with its key."""
    server.admin_call("add_operator", {"user": "ann"})
    keys = server.admin_call("create_backup_key")
    values = {"backups.public_keys": [keys["public_key"]], "backups.test_days": 0}
    change_settings(
        server, values | (place if isinstance(place, dict) else {"backups.place": str(place)})
    )
    state = await wait_for_state(server, lambda state: state["machine"]["backups"]["kept"])
    return {"backup": state["machine"]["backups"]["kept"][0]["name"], "key": keys["private_key"]}


def files_in(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def people(data: Path) -> str:
    return good(hearth("admin", "--data", data, "user", "list"))


def logged(server: Server) -> list[str]:
    return [entry["summary"] for entry in server.admin_call("read_operator_log", {})["entries"]]
