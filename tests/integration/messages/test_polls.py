"""A server that was killed ends its polls and delivers its published messages at its next start."""

import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Any

from tests.support.harness import Server, poll_until


async def test_polls_and_copies_survive_a_kill(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    ann = server.create_user("ann")
    guild, text = server.guild("Den", "ann")
    path = f"/channels/{text}/messages"

    async def shown() -> list[tuple[int, str]]:
        messages: list[Any] = (await ann.get(path)).body
        return sorted((m["type"], m["content"]) for m in messages if m["flags"] or m["type"] == 46)

    async def restart(expected: list[tuple[int, str]]) -> None:
        server.kill()
        with closing(sqlite3.connect(server.data / "metadata.db")) as database, database:
            database.execute("UPDATE open_polls SET ends_at_ms = 0")  # A day has passed.
        await ann.close()
        server.start()

        async def is_shown() -> bool:
            return await shown() == expected

        await poll_until(is_shown)

    try:
        news = (await ann.post(f"/guilds/{guild}/channels", {"name": "news", "type": 5})).body["id"]
        await ann.post(f"/channels/{news}/followers", {"webhook_channel_id": text})
        poll = {"question": {"text": "Tea?"}, "answers": [{"poll_media": {"text": "Yes"}}]}
        await ann.post(path, {"poll": poll})
        sent = (await ann.post(f"/channels/{news}/messages", {"content": "One"})).body
        original = f"/channels/{news}/messages/{sent['id']}"
        await ann.post(f"{original}/crosspost")
        await restart([(0, "One"), (46, "")])
        await ann.patch(original, {"content": "Two"})
        await restart([(0, "Two"), (46, "")])
        await ann.delete(original)
        await restart([(0, "[Original Message Deleted]"), (46, "")])
    finally:
        await ann.close()
        server.stop()
