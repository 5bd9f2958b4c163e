"""Fills a server through the API, so that each list that the web client shows has many rows."""

import asyncio
import random
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

from hearth.core.permissions import P
from perf.support.harness import BenchmarkError
from tests.demo.content import ANNOUNCEMENT, FORUM, SMALL_TALK, TECHNICAL, VOICE
from tests.support.harness import Client, Server
from tests.support.samples.images import data_uri, still

OWNER = "owner"

USUAL = {
    "members": 100,
    "communities": 10,
    "channels": 40,
    "roles": 20,
    "emoji": 20,
    "friends": 30,
    "dms": 30,
    "bans": 20,
    "invites": 20,
    "webhooks": 10,
    "events": 5,
    "threads": 20,
    "mentions": 20,
    "reports": 5,
    "reactors": 20,
    "scheduled": 5,
    "pages": 5,
    "characters": 20,
}
"""How many of each thing there are at the usual size. Each mention is also pinned and saved."""


class Account(NamedTuple):
    """The user who owns the community and operates the server."""

    token: str
    ids: dict[str, str]
    """The values for the placeholders in a screen's path."""


async def fill(server: Server, size: int, seed: int) -> Account:
    """Fill an empty server with `size` times the usual data."""
    filler = await asyncio.to_thread(Filler, server, size, seed)
    try:
        await filler.add_people()
        await filler.add_settings()
        await filler.add_conversations()
        await filler.add_latest_messages()
    finally:
        for client in (filler.owner, *filler.members):
            await client.close()
    return Account(filler.owner.token, filler.ids)


class Filler:
    """Creates the accounts and communities at once, and their contents on request."""

    def __init__(self, server: Server, size: int, seed: int) -> None:
        self.size = size
        self.random = random.Random(seed)
        self.owner = server.create_user(OWNER)
        server.admin_call("add_operator", {"user": OWNER})
        guilds = [server.guild(name, OWNER) for name in self.names("communities")]
        guild, channel = guilds[0]
        self.guild_ids = [str(guild_id) for guild_id, _ in guilds]
        self.ids = {"guild": str(guild), "channel": str(channel)}
        self.guild = f"/guilds/{guild}"
        self.channel = f"/channels/{channel}"
        self.members = [server.create_user(name) for name in self.names("members")]
        for member in self.members:
            server.join(guild, member.name)
        self.tomorrow = (datetime.now(UTC) + timedelta(days=1)).isoformat()

    def names(self, kind: str) -> list[str]:
        numbers = self.random.sample(range(100_000), USUAL[kind] * self.size)
        return [f"{kind}_{number}" for number in numbers]

    def people(self, kind: str) -> list[Client]:
        return self.members[: USUAL[kind] * self.size]

    def text(self) -> dict[str, str]:
        return {"content": self.random.choice(SMALL_TALK)}

    async def call(self, method: str, path: str, body: Any = None, by: Client | None = None) -> Any:
        response = await (by or self.owner).call(method, path, json=body)
        if response.status >= 300:
            raise BenchmarkError(f"{method} {path}: {response.body}")
        return response.body

    async def create(self, path: str, body: Any, by: Client | None = None) -> str:
        return (await self.call("POST", path, body, by))["id"]

    async def add_people(self) -> None:
        for friend in self.people("friends"):
            await self.call("PUT", f"/users/@me/relationships/{friend.id}", {})
            await self.call("PUT", f"/users/@me/relationships/{self.owner.id}", {}, by=friend)
        for other in self.people("dms"):
            dm = await self.create("/users/@me/channels", {"recipients": [str(other.id)]})
            await self.create(f"/channels/{dm}/messages", self.text(), by=other)
            self.ids["dm"] = dm
        recipients = [str(friend.id) for friend in self.members[:3]]
        self.ids["group"] = await self.create("/users/@me/channels", {"recipients": recipients})
        # A long title would move the header's commands into its menu.
        await self.call("PATCH", f"/channels/{self.ids['group']}", {"name": "Trip"})
        for member in self.members[-USUAL["bans"] * self.size :]:
            await self.call("PUT", f"{self.guild}/bans/{member.id}", {})

    async def add_settings(self) -> None:
        await self.call("PATCH", self.guild, {"issue_url": "https://bugs.example/{number}"})
        for name, member in zip(self.names("roles"), self.members, strict=False):
            role = await self.create(f"{self.guild}/roles", {"name": name})
            await self.call("PUT", f"{self.guild}/members/{member.id}/roles/{role}")
        for name in self.names("characters"):
            await self.create("/users/@me/characters", {"name": name, "tags": [{"prefix": name}]})
        for name in self.names("emoji"):
            await self.create(f"{self.guild}/emojis", {"name": name, "image": data_uri(still())})
        for _ in self.names("invites"):
            await self.call("POST", f"{self.channel}/invites", {"unique": True})
        voice = {"name": "Voice", "type": VOICE}
        self.ids["voice"] = await self.create(f"{self.guild}/channels", voice)
        event = {
            "scheduled_start_time": self.tomorrow,
            "channel_id": self.ids["voice"],
            "entity_type": 2,
            "privacy_level": 2,
        }
        for name in self.names("events"):
            await self.create(f"{self.guild}/scheduled-events", {"name": name, **event})
        folder = {"id": 1, "name": "Others", "color": None, "guild_ids": self.guild_ids[-2:]}
        await self.call("PATCH", "/users/@me/settings", {"guild_folders": [folder]})

    async def add_conversations(self) -> None:
        channels = f"{self.guild}/channels"
        created = [await self.create(channels, {"name": name}) for name in self.names("channels")]
        for channel, member in zip(created, self.members, strict=False):
            await self.create(f"/channels/{channel}/messages", self.text(), by=member)
        for name, channel in zip(self.names("webhooks"), created, strict=False):
            await self.create(f"/channels/{channel}/webhooks", {"name": name})
        self.ids["news"] = await self.create(channels, {"name": "news", "type": ANNOUNCEMENT})
        forum = {"name": "forum", "type": FORUM, "questions": True}
        self.ids["forum"] = await self.create(channels, forum)
        posts = f"/channels/{self.ids['forum']}/threads"
        for name in self.names("threads"):
            post = {"name": name, "message": self.text()}
            self.ids["post"] = await self.create(posts, post, by=self.members[0])
            thread = {"name": name, "type": 11}
            self.ids["thread"] = await self.create(f"{self.channel}/threads", thread)
        for _ in self.names("scheduled"):
            planned = {"channel_id": self.ids["channel"], "scheduled_at": self.tomorrow}
            await self.create("/users/@me/scheduled-messages", planned | self.text())

    async def add_pages(self) -> None:
        """Add pages. The last one has a version for each of them."""
        messages, names = f"{self.channel}/messages", self.names("pages")
        path, page = "", dict[str, Any]()
        for name in names:
            path = f"{messages}/{await self.create(messages, {'content': name})}"
            page = await self.call("PUT", f"{path}/page", {"role_ids": []})
        for name in names:
            edit = {"content": f"# {name}", "page_version_id": page["page"]["version_id"]}
            page = await self.call("PATCH", path, edit)

    async def add_latest_messages(self) -> None:
        messages = f"{self.channel}/messages"
        mention = {"content": f"<@{self.owner.id}> hello"}
        mentions = [await self.create(messages, mention, by=one) for one in self.people("mentions")]
        for message in mentions:
            await self.call("PUT", f"{messages}/pins/{message}")
            await self.call("PUT", f"/users/@me/saved-messages/{self.ids['channel']}/{message}", {})
        for reporter, message in zip(self.people("reports"), reversed(mentions), strict=False):
            report = {"category": "spam", "comment": ""}
            await self.call("POST", f"{messages}/{message}/reports", report, by=reporter)
        role = await self.create(f"{self.guild}/roles", {"permissions": str(P.MANAGE_THREADS)})
        await self.call("PUT", f"{self.guild}/members/{self.owner.id}/roles/{role}")
        # In the main channel, the requests would push its other threads out of the sidebar.
        support = await self.create(f"{self.guild}/channels", {"name": "support"})
        settings = {"channel_id": support, "role_id": role}
        await self.call("PUT", f"{self.guild}/contact", settings)
        for member in self.people("reports"):
            await self.call(
                "POST", f"/channels/{support}/contact", {"name": "Help"} | self.text(), by=member
            )
        await self.add_pages()
        for content in TECHNICAL:
            await self.create(messages, {"content": content})
        answers = [{"poll_media": {"text": text}} for text in ("Yes", "No")]
        question = {"question": {"text": "Tonight?"}, "answers": answers, "duration": 24}
        poll = await self.create(messages, {"poll": question})
        latest = await self.create(messages, self.text(), by=self.members[0])
        for member in self.people("reactors"):
            vote = {"answer_ids": [1]}
            await self.call("PUT", f"{self.channel}/polls/{poll}/answers/@me", vote, by=member)
            await self.call("PUT", f"{messages}/{latest}/reactions/👍/@me", by=member)
        # The channel then opens at its end, at both sizes.
        await self.call("POST", f"{messages}/{latest}/ack", {})
