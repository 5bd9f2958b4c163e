"""Deleted things can be restored after a crash, from a backup, after a move, and in a cluster."""

import asyncio
from pathlib import Path
from typing import Any

import aiohttp

from tests.support.cli import hearth
from tests.support.cluster.outages import three_nodes
from tests.support.harness import Client, Server, poll_until
from tests.support.integration.transfer import run_move, shown, sides
from tests.support.services.s3 import S3Server

__all__ = ["sides"]


class DeletionEnv:
    """A guild in which the moderator bob deletes a channel, a role, and messages of ann."""

    def __init__(self, server: Server) -> None:
        self.ann, self.bob = server.create_user("ann"), server.create_user("bob")
        self.guild, self.channel = server.guild("Den", "ann")
        server.join(self.guild, "bob")
        self.at = f"/guilds/{self.guild}"
        self.before: list[Any] = []

    async def fill(self, messages: int = 3) -> None:
        """Create everything that gets deleted."""
        ann, place = self.ann, f"/channels/{self.channel}/messages"
        for name in ("boss", "gardener"):
            self.role = (await ann.post(f"{self.at}/roles", {"name": name, "permissions": 8})).body
            await ann.put(f"{self.at}/members/{self.bob.id}/roles/{self.role['id']}")
        form = aiohttp.FormData()
        form.add_field("files[0]", b"a text", filename="a.txt")
        first = (await ann.post(place, data=form)).body
        self.file = first["attachments"][0]["url"]
        await self.bob.put(f"{place}/{first['id']}/reactions/\N{SEEDLING}/@me")
        await ann.put(f"{place}/pins/{first['id']}")
        await asyncio.gather(*(ann.post(place, {"content": str(i)}) for i in range(messages)))
        await self.bob.post(place, {"content": "mine"})
        self.before = await self.seen()

    async def seen(self) -> list[Any]:
        """Return what ann sees. A restored role or channel is at the end of its list."""
        *found, roles, members, channels = await shown(self.ann, self.guild, self.channel)
        found[1] = [item["id"] for item in found[1]]
        return [*found, members, sorted([*roles, *channels], key=lambda item: item["id"])]

    async def delete_messages(self) -> None:
        """Delete ann's last hour."""
        response = await self.bob.post(f"{self.at}/messages/bulk-delete", {"user_id": self.ann.id})
        assert response.status == 200, response.body

    async def delete_all(self) -> None:
        """Delete the messages, the role and the channel."""
        await self.delete_messages()
        assert (await self.bob.delete(f"{self.at}/roles/{self.role['id']}")).status == 204
        assert (await self.bob.delete(f"/channels/{self.channel}")).status == 200

    async def undo(self, *, after_crash: bool = False) -> None:
        """Take back all that bob did, and compare with the beginning."""
        response = await self.ann.post(f"{self.at}/actions/undo", {"user_id": self.bob.id})
        assert (response.status, response.body["left"]) == (200, [])
        if after_crash:  # A start finishes an interrupted undo in the background.
            await poll_until(self._is_restored)
        assert await self.seen() == self.before

    async def _is_restored(self) -> bool:
        return await self.seen() == self.before

    async def close(self) -> None:
        """Close the connections. New requests open new ones."""
        await self.ann.close()
        await self.bob.close()


async def test_deleted_things_survive_a_crash_and_a_backup(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    wreck = DeletionEnv(server)
    try:
        await wreck.fill()
        await wreck.delete_all()
        async with aiohttp.ClientSession() as http, http.get(wreck.file) as response:
            assert response.status == 404
        await wreck.close()
        server.kill()
        for args in (("data", "backup"), ("again", "restore")):
            done = hearth("admin", "--data", tmp_path / args[0], args[1], tmp_path / "backup")
            assert done.returncode == 0, done
        server.data = tmp_path / "again"
        server.start()
        await wreck.undo()

        await wreck.bob.delete(f"/channels/{wreck.channel}")
        args = "admin", "--data", server.data, "guild", "erase-deleted", "Den", "--yes"
        assert (await asyncio.to_thread(hearth, *args)).returncode == 0
        assert (await wreck.ann.get(f"{wreck.at}/actions?deleted=true")).body["actions"] == []
        assert server.admin_call("check_storage")["faults"] == []
    finally:
        await wreck.close()
        server.stop()


async def test_a_kill_during_a_deletion_or_restore_loses_nothing(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    wreck = DeletionEnv(server)
    try:
        await wreck.fill(90)
        for step in range(16):
            work = wreck.delete_messages()
            if step % 2:
                await work
                work = wreck.undo()
            running = asyncio.create_task(work)
            await asyncio.sleep(step * 0.003)
            server.kill()
            await asyncio.gather(running, return_exceptions=True)
            await wreck.close()
            server.start()
            await wreck.undo(after_crash=True)
        assert server.admin_call("check_storage")["faults"] == []
    finally:
        await wreck.close()
        server.stop()


async def test_deleted_things_move_to_cassandra(tmp_path: Path, sides: tuple[Path, Path]) -> None:
    server = Server(tmp_path / "data").start()
    wreck = DeletionEnv(server)
    try:
        await wreck.fill()
        for now, later in (sides, sides[::-1]):
            await wreck.delete_all()
            await wreck.close()
            server.stop()
            run_move(server, now, later)
            server.words = ("--config", str(later))
            server.start()
            await wreck.undo()
        assert server.admin_call("check_storage")["faults"] == []
    finally:
        await wreck.close()
        server.stop()


async def test_another_node_learns_of_a_restored_channel(tmp_path: Path, s3: S3Server) -> None:
    with three_nodes(tmp_path, s3) as nodes:
        wreck = DeletionEnv(nodes[0])
        ann = Client(nodes[2], wreck.ann.id, wreck.ann.token, name="ann")
        await wreck.fill()
        newest = wreck.before[0][0]["id"]
        await wreck.delete_all()
        await ann.connect()
        await wreck.undo()
        assert (await ann.event("CHANNEL_CREATE"))["last_message_id"] == newest
        assert len((await ann.event("MESSAGES_RESTORE"))["ids"]) == 5
        await ann.close()
        await wreck.close()
