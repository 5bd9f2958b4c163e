"""All automations on real processes, before and after a crash, a restore and an import."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.cluster.nodes import Node, leader_of, wait_balanced
from tests.support.cluster.outages import kill, three_nodes
from tests.support.feed_site import FeedSite, item, rss, serve_feeds
from tests.support.fork_server import override_constants
from tests.support.harness import Server, poll_until
from tests.support.integration.backups import made
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.imports import wait_for_import
from tests.support.variants import variants

pytestmark = [pytest.mark.timeout(300)]

SHORT_WAITS = {
    "hearth.actions.voice.voice_rooms.RECONNECT_GRACE_S": 1.0,
    "hearth.actions.voice.voice_rooms.POLL_INTERVAL_S": 0.1,
    "hearth.actions.webhooks.feeds.polling.CHECK_INTERVAL_S": 0.0,
    "hearth.runtime.voice.RECONNECT_GRACE_S": 1.0,
}


class Community(GuildEnv):
    """A guild that uses each automation."""

    def __init__(self, server: Server, site: FeedSite) -> None:
        super().__init__(server)
        self.site = site
        self.titles: list[str] = []
        self.greetings: list[str] = []

    async def manage(self, method: str, path: str, body: Any = None) -> Any:
        response = await self.ann.call(method, path, json=body)
        assert response.status < 300, response.body
        return response.body

    async def set_up(self) -> None:
        path = f"/guilds/{self.guild}"
        self.roles = [(await self.manage("POST", f"{path}/roles", {}))["id"] for _ in range(3)]
        self.menus = [(await self.say(self.ann, "Pick"))["id"] for _ in range(2)]
        await self.offer_roles()
        greeting = {"text": "Hi {member}", "channel_id": str(self.channel)}
        await self.manage("PUT", f"{path}/greeting", greeting)
        lobby = {"name": "Lobby", "type": 2, "creates_rooms": True}
        self.lobby = (await self.manage("POST", f"{path}/channels", lobby))["id"]
        feed = {"url": self.site.url(), "is_public": True}  # An export leaves out private ones.
        await self.manage("POST", f"/channels/{self.channel}/feeds", feed)
        await self.check_feed()

    async def offer_roles(self) -> None:
        await self.manage("PUT", f"/guilds/{self.guild}/auto-role", {"role_id": self.roles[2]})
        for style, id, role in zip(("buttons", "reactions"), self.menus, self.roles, strict=False):
            body = {"style": style, "options": [{"role_id": role, "emoji": {"name": "👍"}}]}
            await self.manage("PUT", f"/channels/{self.channel}/messages/{id}/role-menu", body)

    def publish(self, title: str) -> None:
        self.titles.append(title)
        self.site.pages["/feed"] = rss(*map(item, reversed(self.titles)))

    async def check_feed(self) -> None:
        [feed] = await self.manage("GET", f"/guilds/{self.guild}/feeds")
        assert (await self.manage("POST", f"/webhooks/{feed['id']}/feed/check"))["problem"] is None

    async def admit_member(self) -> str:
        """Let a new member join, pick both roles and open a room. Return the room's ID."""
        member = await asyncio.to_thread(self.create_user, "cat")
        invite = await self.manage("POST", f"/channels/{self.channel}/invites", {})
        assert (await member.post(f"/invites/{invite['code']}", {})).status == 200
        self.greetings.append(f"Hi <@{member.id}>")
        gateway = await member.connect()
        click = {
            "type": 3,
            "application_id": str(self.ann.id),
            "channel_id": str(self.channel),
            "message_id": self.menus[0],
            "data": {"component_type": 2, "custom_id": f"role-menu:{self.roles[0]}"},
        }
        assert (await member.post("/interactions", click)).status == 204
        await member.event("INTERACTION_SUCCESS")
        reaction = f"/channels/{self.channel}/messages/{self.menus[1]}/reactions/👍/@me"
        assert (await member.put(reaction)).status == 204
        assert (await member.event("MESSAGE_REACTION_ADD"))["user_id"] == str(member.id)
        found = await self.manage("GET", f"/guilds/{self.guild}/members/{member.id}")
        assert sorted(found["roles"]) == self.roles

        await gateway.send(4, {"guild_id": str(self.guild), "channel_id": self.lobby})
        room = (await member.event("CHANNEL_CREATE"))["id"]
        await member.event("VOICE_SERVER_UPDATE")
        assert (await member.patch(f"/channels/{room}/temporary", {"locked": True})).status == 200
        assert (await self.ann.get(f"/channels/{room}")).body["temporary"]["locked"]
        return room

    async def expect_posts(self) -> None:
        """Wait for all greetings and entries, and check that each appears once."""

        async def list_posts() -> list[str]:
            messages = await self.manage("GET", f"/channels/{self.channel}/messages")
            posts = (each for each in messages if "webhook_id" in each)
            return sorted(each["content"] or each["embeds"][0]["title"] for each in posts)

        async def has_all() -> bool:
            return len(await list_posts()) >= len(self.greetings + self.titles)

        await poll_until(has_all)
        assert await list_posts() == sorted(self.greetings + self.titles)

    async def expect_deleted(self, room: str) -> None:
        async def is_deleted() -> bool:
            return (await self.ann.get(f"/channels/{room}")).status == 404

        await poll_until(is_deleted)

    async def disconnect(self) -> None:
        for client in self.clients:
            await client.close()


@pytest.fixture
async def site() -> AsyncIterator[FeedSite]:
    async with serve_feeds() as running:
        yield running


@pytest.fixture
def servers(
    request: pytest.FixtureRequest, tmp_path: Path, site: FeedSite, change: str
) -> Iterator[list[Server]]:
    """Start a server with workers, or a cluster. The last one serves the clients."""
    env = {"HEARTH_PREVIEWS_ENABLED": "true", "HEARTH_OUTSIDE_ALLOWED_HOSTS": site.host}
    env |= override_constants(SHORT_WAITS)
    if change == "cluster":
        s3, roles = request.getfixturevalue("s3"), ("jobs", "jobs", "gateway,rest,voice")
        with three_nodes(tmp_path, s3, roles=roles, **env) as nodes:
            yield [*nodes]
    else:
        server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2", **env).start()
        yield [server]
        assert server.stop() == 0


async def replace_leader(community: Community, servers: list[Server], change: str) -> None:
    """End the guild's leader, and let another one continue. The feed gets an entry in between."""
    server, folder = community.server, community.server.data.parent
    if change == "cluster":
        nodes = [node for node in servers if isinstance(node, Node)]
        leader = await leader_of(nodes, community.guild)
        community.publish("during")
        kill(leader)
        await wait_balanced([node for node in nodes if node is not leader])
    elif change == "crash":
        server.kill()
        community.publish("during")
        server.start()
    elif change == "restore":
        await asyncio.to_thread(made, server.data, "backup", folder / "backup")
        server.stop()
        community.publish("during")
        server.data = folder / "restored"
        await asyncio.to_thread(made, server.data, "restore", folder / "backup")
        server.start()
    else:
        export = server.admin_call("export_guild", {"guild": str(community.guild)})["path"]
        server.stop()
        server.data = folder / "imported"
        community.ann = server.start().create_user("dan")
        community.clients.append(community.ann)
        await asyncio.to_thread(import_guild, server, export)
        await community.offer_roles()
        await community.check_feed()  # The first check posts nothing.
        community.publish("during")
        await community.check_feed()


def import_guild(server: Server, path: str) -> None:
    import_id = server.admin_call("check_import", {"kind": "hearth", "path": path})["id"]
    wait_for_import(server, import_id, "checked")
    server.admin_call("steer_import", {"id": import_id, "step": "start", "owner": "dan"})
    wait_for_import(server, import_id, "done")


@pytest.mark.parametrize("change", variants("crash", "restore", "import", "cluster"))
async def test_automations_continue(servers: list[Server], site: FeedSite, change: str) -> None:
    community = await asyncio.to_thread(Community, servers[-1], site)
    try:
        await community.set_up()
        room = await community.admit_member()
        community.publish("before")
        await community.check_feed()
        await community.expect_posts()

        await replace_leader(community, servers, change)
        await community.disconnect()
        await community.expect_deleted(room)
        await community.admit_member()
        await community.expect_posts()
    finally:
        await community.disconnect()
    for server in servers:
        assert "Traceback" not in server.log.read_text()
