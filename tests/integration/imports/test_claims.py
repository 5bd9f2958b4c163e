"""Imported authors and their claims in a cluster, and through `hearth move`, backup and restore."""

import asyncio
from pathlib import Path
from typing import Any

import pytest

from tests.support.cli import hearth
from tests.support.cluster.nodes import cluster, coordinator, leader_of, wait_balanced
from tests.support.fakes.discord_api import FakeDiscord, fake_discord_thread
from tests.support.harness import PASSWORD, Client, Server, poll_until
from tests.support.integration.bridge import call
from tests.support.integration.discord_import import BotImport, got, history
from tests.support.integration.transfer import run_move, sides
from tests.support.samples.discord_guild import sample
from tests.support.services import postgres
from tests.support.services.s3 import S3Server

__all__ = ["sides"]

pytestmark = [pytest.mark.timeout(600)]


class ClaimEnv:
    """The fake's community, which ann owns after an import. bob is a member."""

    def __init__(self, server: Server, discord: FakeDiscord) -> None:
        self.discord, self.at = discord, f"/guilds/{discord.guild_id}"
        self.ann, self.bob = server.create_user("ann", PASSWORD), server.create_user("bob")
        self.said = {name: str(discord.say("general", "Tea", name)) for name in ("dan", "cat")}

    async def bring(self, server: Server) -> None:
        move = BotImport(server, self.ann, token=self.discord.token)
        await move.reach("checked")
        await move.step("start", "done")
        server.join(self.discord.guild_id, "bob")

    async def steer(self, who: Client, name: str, step: str, **more: Any) -> Any:
        path = f"{self.at}/imported-authors/{self.discord.community.id(name)}"
        response = await who.post(path, {"step": step, **more})
        assert response.status == 200, response.body
        return response.body

    async def claim(self, step: str, **more: str) -> str:
        response = await self.bob.post(f"{self.at}/claims", {"step": step, **more})
        assert response.status == 200, response.body
        return response.body["result"]

    async def shows(self, **writers: str | None) -> None:
        """Wait until the messages of old authors have these usernames. None means deleted."""

        async def is_so() -> bool:
            page = await history(self.ann, self.discord.community.id("general"))
            names = {item["id"]: item["author"]["username"] for item in page}
            return all(names.get(self.said[old]) == new for old, new in writers.items())

        await poll_until(is_so)

    async def erase(self, server: Server) -> None:
        await call(self.ann, "DELETE", self.at, {"password": PASSWORD})
        server.admin_call("erase_guild_as_operator", {"guild": str(self.discord.guild_id)})

    async def close(self) -> None:
        await self.ann.close()
        await self.bob.close()


async def test_claims_pass_a_move_and_a_restore(tmp_path: Path, sides: tuple[Path, Path]) -> None:
    now, later = sides
    backup, database = tmp_path / "backup", {"HEARTH_STORAGE_METADATA": postgres.server().create()}
    with fake_discord_thread(sample(messages=0)) as discord:
        server = Server(tmp_path / "data", **discord.settings()).start()
        again = Server(tmp_path / "again", **discord.settings(), **database)
        it = ClaimEnv(server, discord)

        async def stop() -> Any:
            listed = await got(it.ann, f"{it.at}/imported-authors")
            assert server.admin_call("check_storage")["faults"] == []
            await it.close()
            assert await asyncio.to_thread(server.stop) == 0
            return listed["total"], listed["claimed"], len(listed["requests"])

        try:
            await it.bring(server)
            link = (await it.steer(it.ann, "dan", "link"))["url"].partition("#as=")[2]
            assert await it.claim("request", username="cat") == "requested"
            total, *rest = await stop()
            assert rest == [0, 1]

            await asyncio.to_thread(run_move, server, now, later)
            server.words = ("--config", str(later))
            server.start()
            assert await it.claim("link", secret=link) == "claimed"
            await it.steer(it.ann, "gus", "erase")
            await it.shows(dan="bob", cat="cat")
            assert await stop() == (total - 1, 1, 1)

            await asyncio.to_thread(run_move, server, later, now)
            server.words = ("--config", str(now))
            server.start()
            done = await asyncio.to_thread(hearth, "admin", "--data", server.data, "backup", backup)
            assert done.returncode == 0, done.stderr
            await it.steer(it.bob, "dan", "release")
            await it.shows(dan="dan")
            assert await stop() == (total - 1, 0, 1)

            done = hearth("admin", "--data", again.data, "restore", backup, **database)
            assert done.returncode == 0, done.stderr
            server = it.ann.server = it.bob.server = again.start()
            await it.shows(dan="bob")
            assert await it.claim("send_code", username="cat") == "sent"  # The token came along.
            await it.erase(server)
            move = BotImport(server, it.ann, token=discord.token)
            await move.reach("checked")
            await move.step("start", "done")
            assert await stop() == (total - 1, 0, 0)  # gus stays out.
        finally:
            await it.close()
            if server.process is not None:
                server.kill()


async def test_the_guilds_next_leader_ends_a_sweep(tmp_path: Path, s3: S3Server) -> None:
    nodes = (await cluster(tmp_path, s3))[:3]
    with fake_discord_thread(sample(messages=0)) as discord:
        try:
            for node in nodes:
                node.env |= discord.settings()
                await asyncio.to_thread(node.start)
            await wait_balanced(nodes)
            it = ClaimEnv(nodes[0], discord)
            await it.bring(nodes[0])
            first = await leader_of(nodes, int(discord.guild_id))
            rest = [node for node in nodes if node is not first]
            it.ann.server, it.bob.server = rest
            await it.shows(dan="dan", cat="cat")
            assert await it.claim("request", username="dan") == "requested"
            await it.steer(it.ann, "dan", "assign", user_id=str(it.bob.id))
            await it.steer(it.ann, "cat", "erase")
            first.kill()
            second = await coordinator(rest)
            await wait_balanced(rest)
            for it.ann.server in rest:
                await it.shows(dan="bob", cat=None)
                cat = await got(it.ann, f"/users/{discord.community.id('cat')}")
                assert cat["username"] == "deleted_user"
            await it.steer(it.bob, "dan", "release")
            await it.shows(dan="dan")
            assert second.admin_call("check_storage")["faults"] == []
            await it.erase(second)
            assert second.admin_call("check_storage")["faults"] == []
            await it.close()
        finally:
            for node in nodes:
                if node.process is not None:
                    node.kill()
    assert not any("Traceback" in node.log.read_text() for node in nodes)
