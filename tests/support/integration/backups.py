"""A server with history to back up."""

import hashlib
import json
import time
from pathlib import Path
from typing import Any

import aiohttp

from hearth.core.operator.models import OperatorLogEntry
from tests.support.cli import hearth
from tests.support.harness import Client


def made(data: Path, *words: str | Path) -> dict[str, Any]:
    """Run a command that must succeed, and return its JSON."""
    done = hearth("admin", "--data", data, *words, "--json")
    assert (done.returncode, done.stderr) == (0, ""), done
    return json.loads(done.stdout)


def open_to_others(folder: Path) -> list[Path]:
    """Return files that other users of the machine can read."""
    return [item for item in (folder, *folder.rglob("*")) if item.stat().st_mode & 0o077]


async def send(ann: Client, channel: int, data: bytes | None) -> dict[str, Any]:
    path = f"/channels/{channel}/messages"
    if data is None:
        response = await ann.post(path, {"content": "words only"})
    else:
        form = aiohttp.FormData(default_to_multipart=True)
        form.add_field("files[0]", data, filename="f.bin")
        form.add_field("payload_json", json.dumps({"content": hashlib.sha256(data).hexdigest()}))
        response = await ann.call("POST", path, data=form)
    assert response.status == 200, response.body
    return response.body


async def history(ann: Client, channel: int) -> dict[str, dict[str, Any]]:
    """Return all messages of a channel by ID."""
    found: dict[str, dict[str, Any]] = {}
    before: dict[str, str] = {}
    while messages := (
        await ann.get(f"/channels/{channel}/messages", params={"limit": "100", **before})
    ).body:
        before = {"before": messages[-1]["id"]}
        found |= {message["id"]: message for message in messages}
    return found


def entry_of_now() -> OperatorLogEntry:
    at_ms = int(time.time() * 1000)
    return OperatorLogEntry(id=1, at_ms=at_ms, uid=0, action="start_recovery", target_id=0)
