"""Requests a data export and a search, and waits for their results."""

import asyncio
import io
import sqlite3
import zipfile
from contextlib import closing, suppress
from typing import Any

import aiohttp

from hearth.core.operator.exports import COMPLETED
from tests.support.harness import Client, Server

POLL_INTERVAL_S = 0.05


async def wait_for_export(who: Client, status: int = COMPLETED) -> Any:
    """Return a user's export once it has this status."""
    while (found := (await who.get("/users/@me/harvest")).body).get("status") != status:  # noqa: ASYNC110
        await asyncio.sleep(POLL_INTERVAL_S)
    return found


async def download_export(who: Client, server: Server, export: Any) -> bytes:
    """Return the contents of all files of an export, as one server sends them."""
    async with aiohttp.ClientSession(headers={"Authorization": who.token}) as http:
        while (answer := await http.get(server.url + export["download_url"])).status == 503:
            await answer.read()
            await asyncio.sleep(POLL_INTERVAL_S)
        assert (answer.status, answer.headers["Cache-Control"]) == (200, "no-store")
        with zipfile.ZipFile(io.BytesIO(await answer.read())) as archive:
            return b"".join(map(archive.read, archive.namelist()))


def has_indexed(server: Server, word: str) -> bool:
    """Return whether the search index on the disk of a server has a message of this word."""
    for path in (server.data / "search.db", *server.data.glob("search/*.db")):
        uri = f"file:{path}?mode=ro"
        with suppress(sqlite3.Error), closing(sqlite3.connect(uri, uri=True)) as index:
            if index.execute("SELECT 1 FROM found(?)", (word,)).fetchall():
                return True
    return False
