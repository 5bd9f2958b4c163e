"""Imports and exports on a real server."""

import re
import time
from pathlib import Path
from typing import Any

import aiohttp

from tests.support.harness import PASSWORD, Client, Server, backoff, poll_until

IMPORT_POLL_INTERVAL_S = 0.04


def wait_for_import(server: Server, import_id: str, state: str, messages: int | None = None) -> Any:
    """Return an import once it has a state, or has brought a number of messages."""
    for delay_s in backoff(IMPORT_POLL_INTERVAL_S):
        run = server.admin_call("show_import", {"id": import_id})
        if run["state"] == state or (messages is not None and run["done"]["messages"] >= messages):
            return run
        assert run["problem"] is None
        time.sleep(delay_s if messages is None else IMPORT_POLL_INTERVAL_S)


def start_import(server: Server, export: Path, owner: str = "ann") -> str:
    """Start an import, and return its ID."""
    import_id = server.admin_call("check_import", {"kind": "dce", "path": str(export)})["id"]
    wait_for_import(server, import_id, "checked")
    server.admin_call("steer_import", {"id": import_id, "step": "start", "owner": owner})
    return import_id


async def in_console(ann: Client, name: str, /, **arguments: Any) -> Any:
    proof = (await ann.post("/console/proof", {"password": PASSWORD})).body["proof"]
    headers = {"X-Hearth-Proof": proof}
    response = await ann.post(f"/console/calls/{name}", {"arguments": arguments}, headers=headers)
    return response.body["value"]


async def exported(owner: Client, server: Server, guild: int) -> bytes:
    """Wait for the export of a guild, and download it without a token."""
    shown: Any = None

    async def is_written() -> bool:
        nonlocal shown
        shown = (await owner.get(f"/guilds/{guild}/export")).body
        return shown["status"] != "running"

    await poll_until(is_written)
    async with aiohttp.ClientSession() as http, http.get(server.url + shown["download_url"]) as got:
        named = r'attachment; filename="\w+_[\d-]{10}.zip"; filename\*=UTF-8\'\'\w+%20[\d-]{10}.zip'
        assert re.fullmatch(named, got.headers["Content-Disposition"])
        return await got.read()
