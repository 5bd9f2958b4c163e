"""Creates the demo community through the API, for `make demo`, screenshots and browser tests."""

import json
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from string import Template
from typing import Any

from aiohttp import FormData

from hearth.core.permissions import P
from tests.demo import content, media
from tests.demo.content import BOT, MEMBER, OWNER
from tests.demo.history import import_history
from tests.support.harness import PASSWORD, Client, Server
from tests.support.samples.images import data_uri


@dataclass
class Demo:
    """The demo community, with its accounts and IDs by name."""

    guild: int
    clients: dict[str, Client]
    channels: dict[str, str] = field(default_factory=dict)
    roles: dict[str, str] = field(default_factory=dict)
    emoji: dict[str, str] = field(default_factory=dict)

    def path(self, channel: str) -> str:
        """Return a channel's path in the web client."""
        return f"/channels/{self.guild}/{self.channels[channel]}"

    def markup(self, text: str) -> str:
        """Replace each `$name` with Discord's markup."""
        return Template(text).substitute(
            {name: f"<@{client.id}>" for name, client in self.clients.items()}
            | {name: f"<#{id}>" for name, id in self.channels.items()}
            | {name: f"<@&{id}>" for name, id in self.roles.items()}
            | {name: f"<:{name}:{id}>" for name, id in self.emoji.items()},
            soon=f"<t:{int(time.time()) + 3 * 3600}:R>",
        )

    async def request(self, user: str, method: str, path: str, body: Any = None) -> Any:
        """Send a request that must succeed, and return the reply."""
        payload = {"data" if isinstance(body, FormData) else "json": body}
        response = await self.clients[user].call(method, path, **payload)
        assert response.status < 300, (method, path, response.body)
        return response.body

    async def manage(self, method: str, path: str, body: Any = None) -> Any:
        """Send a request about the community as its owner."""
        return await self.request(OWNER, method, f"/guilds/{self.guild}{path}", body)

    async def post(
        self, user: str, channel: str, text: str, files: dict[str, bytes] | None = None, **more: Any
    ) -> str:
        """Send a message, and return its ID."""
        body: Any = {"content": self.markup(text), **more}
        if files:
            body = FormData({"payload_json": json.dumps(body)}, quote_fields=False)
            for index, (name, data) in enumerate(files.items()):
                body.add_field(f"files[{index}]", data, filename=name)
        path = f"/channels/{self.channels[channel]}/messages"
        return (await self.request(user, "POST", path, body))["id"]

    @asynccontextmanager
    async def online(
        self, activities: Mapping[str, tuple[str, object]] = content.ACTIVITIES
    ) -> AsyncIterator[None]:
        """Keep some members connected, and close all clients afterward."""
        try:
            for name, (status, activity) in activities.items():
                presence = {"status": status, "activities": [activity], "afk": False, "since": 0}
                await self.clients[name].connect(intents=0, presence=presence)
            yield
        finally:
            for client in self.clients.values():
                await client.close()


async def create_demo(server: Server) -> Demo:
    """Fill an empty server."""
    clients = {
        name: server.create_user(name, PASSWORD if name in (OWNER, MEMBER) else None)
        for name in content.DISPLAY_NAMES
    }
    server.admin_call("add_operator", {"user": OWNER})
    demo = Demo(await import_history(server), clients)
    clients[BOT] = server.bot(BOT, OWNER, demo.guild)
    await _add_images(demo)
    await _add_roles(demo)
    await _add_channels(demo)
    await _add_profiles(demo)
    await _add_samples(demo)
    await _add_alerts(demo)
    await _add_plans(demo)
    await _add_evening(demo)
    await _add_direct_messages(demo)
    return demo


async def _add_images(demo: Demo) -> None:
    await demo.manage("PATCH", "", {"icon": data_uri(media.encode(media.landscape(300, 400, 0.8)))})
    emoji = {"name": "moon", "image": data_uri(media.encode(media.moon(128)))}
    demo.emoji["moon"] = (await demo.manage("POST", "/emojis", emoji))["id"]
    sticker = FormData({"name": "Good night", "tags": "zzz", "description": "A crescent moon"})
    sticker.add_field("file", media.encode(media.moon(320)), filename="moon.png")
    await demo.manage("POST", "/stickers", sticker)


async def _add_roles(demo: Demo) -> None:
    for name, (color, members) in content.ROLES.items():
        role = {"name": name, "color": color, "hoist": len(demo.roles) < 2, "mentionable": True}
        if name == "Moderators":
            role["permissions"] = str(int(P.KICK_MEMBERS | P.MANAGE_MESSAGES | P.MODERATE_MEMBERS))
        demo.roles[name] = (await demo.manage("POST", "/roles", role))["id"]
        for member in members:
            await demo.manage("PUT", f"/members/{demo.clients[member].id}/roles/{demo.roles[name]}")


async def _add_channels(demo: Demo) -> None:
    async def edit(name: str, **fields: Any) -> None:
        await demo.request(OWNER, "PATCH", f"/channels/{demo.channels[name]}", fields)

    async def create(name: str, **fields: Any) -> None:
        channel = await demo.manage("POST", "/channels", {"name": name, **fields})
        demo.channels[name] = channel["id"]

    (general,) = await demo.manage("GET", "/channels")
    demo.channels["general"] = general["id"]
    for category, channels in content.CHANNELS.items():
        await create(category, type=content.CATEGORY)
        for name, type in channels.items():
            if name != "general":
                await create(name, type=type, parent_id=demo.channels[category])
    await edit("general", topic=demo.markup(content.TOPIC), parent_id=demo.channels["Hangout"])
    await edit("horror", nsfw=True)
    await edit("🎮 Game night", user_limit=5)
    view = str(int(P.VIEW_CHANNEL))
    overwrites = [
        {"id": str(demo.guild), "type": 0, "deny": view},
        {"id": demo.roles["Moderators"], "type": 0, "allow": view},
    ]
    await edit("staff", permission_overwrites=overwrites)


async def _add_profiles(demo: Demo) -> None:
    for index, (name, display_name) in enumerate(content.DISPLAY_NAMES.items()):
        profile = {"global_name": display_name}
        if size := ((240, 320), (480, 200), None)[index % 3]:
            profile["avatar"] = data_uri(media.encode(media.landscape(*size, hue=index / 7)))
            profile["bio"] = demo.markup("Up **all night** :tada: Find me in $general")
        await demo.request(name, "PATCH", "/users/@me", profile)


async def _add_samples(demo: Demo) -> None:
    for channel, (author, text) in content.LANGUAGES.items():
        await demo.post(author, channel, text)
    for text in content.FORMATTING:
        await demo.post("snake_case_", "formatting", text)
    for text, files in media.albums():
        await demo.post("hedgehog", "photos", text, files)
    await demo.post("mole", "horror", "Something is digging under the house. Oh, it's me.")


async def _add_alerts(demo: Demo) -> None:
    """Post an embed with markup in every field. Discord shows authors and footers as plain text."""
    markup = demo.markup(content.MARKUP)
    embed = {
        "title": demo.markup(":warning: **eu_west_1** is down $moon"),
        "description": markup,
        "color": 0xD83C3E,
        "author": {"name": "status_page_bot"},
        "footer": {"text": "Schedule: */5 * * * *"},
        "timestamp": datetime.now(UTC).isoformat(),
        "fields": [
            {"name": "**Ping**", "value": "`timeout`", "inline": True},
            {"name": "", "value": "", "inline": True},
            {"name": demo.markup("$moon Players"), "value": "~~12~~ 0", "inline": True},
            {"name": "Details", "value": markup},
        ],
    }
    button = {"type": 2, "style": 5, "label": "Status page", "url": "https://example.org/status"}
    rows = [{"type": 1, "components": [button]}]
    await demo.post(BOT, "alerts", "$Moderators", embeds=[embed], components=rows)


async def _add_plans(demo: Demo) -> None:
    answers = [{"poll_media": {"text": text}} for text in ("Chess", "바둑", "Something with dice")]
    poll = {"question": {"text": "Which game is next?"}, "answers": answers, "duration": 72}
    await demo.post(OWNER, "announcements", "", poll=poll)
    event = {
        "name": "Game night",
        "description": demo.markup(content.TOPIC),
        "scheduled_start_time": (datetime.now(UTC) + timedelta(hours=3)).isoformat(),
        "channel_id": demo.channels["Lobby"],
        "entity_type": 2,
        "privacy_level": 2,
    }
    await demo.manage("POST", "/scheduled-events", event)
    for author, title in (("panda", "麦克风没有声音"), (MEMBER, "How do I format a message?")):
        post = {"name": title, "message": {"content": demo.markup(content.MARKUP)}}
        await demo.request(author, "POST", f"/channels/{demo.channels['help']}/threads", post)


async def _add_evening(demo: Demo) -> None:
    ids: dict[str, str] = {}
    for author, text in content.EVENING:
        extra: dict[str, Any] = {}
        if author == "tiger":
            extra["message_reference"] = {"message_id": ids["fox"]}
        if author == "hedgehog":
            extra["files"] = {"lake.jpg": media.encode(media.landscape(2400, 700), "JPEG")}
        ids[author] = await demo.post(author, "general", text, **extra)
    messages = f"/channels/{demo.channels['general']}/messages"
    for user, emoji in ((OWNER, "😍"), ("panda", "😍"), ("fox", f"moon:{demo.emoji['moon']}")):
        await demo.request(user, "PUT", f"{messages}/{ids['hedgehog']}/reactions/{emoji}/@me")
    path = f"{messages}/{ids['wombat']}/threads"
    demo.channels["thread"] = (await demo.request(OWNER, "POST", path, {"name": "Sunsets"}))["id"]
    await demo.post("panda", "thread", "$hedgehog which **lens** was that?")
    await demo.request(OWNER, "PUT", f"{messages}/pins/{ids[OWNER]}")


async def _add_direct_messages(demo: Demo) -> None:
    ids = {name: str(client.id) for name, client in demo.clients.items()}
    for first, second in ((OWNER, MEMBER), (OWNER, "fox"), (MEMBER, "fox")):
        await demo.request(first, "PUT", f"/users/@me/relationships/{ids[second]}", {})
        await demo.request(second, "PUT", f"/users/@me/relationships/{ids[first]}", {})
    await demo.request("falcon", "PUT", f"/users/@me/relationships/{ids[OWNER]}", {})
    for name, recipients in (("dm", [OWNER]), ("group", [OWNER, MEMBER])):
        body = {"recipients": [ids[recipient] for recipient in recipients]}
        demo.channels[name] = (await demo.request("fox", "POST", "/users/@me/channels", body))["id"]
        await demo.post("fox", name, "Can you bring the second controller?")
