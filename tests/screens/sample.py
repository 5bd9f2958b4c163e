"""Creates the small, tidy community that the README and the manual show. Its members are animals.

The demo community doesn't suit those pictures, because its names and texts are hard on purpose.
"""

from datetime import UTC, datetime, timedelta
from typing import Any

from hearth.core.permissions import P
from tests.demo import media
from tests.demo.community import Demo
from tests.demo.content import ANNOUNCEMENT, CATEGORY, COMMUNITY, FORUM, OWNER, TEXT, VOICE
from tests.support.harness import PASSWORD, Server
from tests.support.samples.images import data_uri

MEMBERS = (OWNER, "otter", "fox", "hedgehog", "panda", "heron", "badger", "mole", "lynx", "puffin")
IN_CALL = ("otter", "fox", "panda", "heron", "badger")

ACTIVITIES = {
    "fox": ("online", {"type": 0, "name": "Chess"}),
    "otter": ("online", {"type": 4, "name": "Custom Status", "state": "Baking for Friday"}),
    "hedgehog": ("idle", {"type": 2, "name": "rain sounds"}),
    "panda": ("online", {"type": 4, "name": "Custom Status", "state": "Painting dragons"}),
    "heron": ("online", {"type": 3, "name": "the stars"}),
    "badger": ("dnd", {"type": 4, "name": "Custom Status", "state": "One more chapter"}),
}

ROLES = {
    "Hosts": (0xE0793B, (OWNER, "fox")),
    "Regulars": (0x5FA8A0, ("otter", "hedgehog", "panda")),
    "Artists": (0xC77DFF, ("panda", "heron")),
}

CHANNELS = {
    "Hangout": {"general": TEXT, "announcements": ANNOUNCEMENT, "photos": TEXT, "recipes": TEXT},
    "Games": {"board-games": TEXT, "campaign": TEXT, "ideas": FORUM},
    "Voice": {"Lobby": VOICE, "Game table": VOICE},
}

ELSEWHERE = (
    ("heron", "photos", "A clear night at last. I counted eleven shooting stars."),
    ("badger", "board-games", "Our last game night ended in a tie, so I demand a rematch."),
    ("otter", "recipes", "Let the dough rest over night, and the rolls turn out twice as soft."),
)


async def create_sample(server: Server) -> Demo:
    """Fill an empty server."""
    clients = {
        name: server.create_user(name, PASSWORD if name == OWNER else None) for name in MEMBERS
    }
    server.admin_call("add_operator", {"user": OWNER})
    guild, _ = server.guild(COMMUNITY, OWNER)
    sample = Demo(guild, clients)
    await _add_channels(sample)
    await _add_members(server, sample)
    await _add_roles(sample)
    await _add_event(sample)
    await _add_messages(sample)
    return sample


def _picture(width: int, height: int, hue: float) -> str:
    return data_uri(media.encode(media.landscape(width, height, hue)))


async def _add_channels(sample: Demo) -> None:
    for channel in await sample.manage("GET", "/channels"):
        await sample.request(OWNER, "DELETE", f"/channels/{channel['id']}")
    for category, channels in CHANNELS.items():
        parent = await sample.manage("POST", "/channels", {"name": category, "type": CATEGORY})
        for name, kind in channels.items():
            fields = {"name": name, "type": kind, "parent_id": parent["id"]}
            if name == "general":
                fields["topic"] = "Pull up a chair. Game night is every Friday."
            sample.channels[name] = (await sample.manage("POST", "/channels", fields))["id"]
    await sample.manage("PATCH", "", {"icon": _picture(256, 256, hue=0.8)})


async def _add_members(server: Server, sample: Demo) -> None:
    for index, name in enumerate(MEMBERS):
        if name != OWNER:
            server.join(sample.guild, name)
        profile = {"global_name": name.title(), "avatar": _picture(256, 256, hue=index * 0.37)}
        await sample.request(name, "PATCH", "/users/@me", profile)


async def _add_roles(sample: Demo) -> None:
    for name, (color, members) in ROLES.items():
        role = {"name": name, "color": color, "hoist": name != "Artists", "mentionable": True}
        if name == "Hosts":
            role["permissions"] = str(int(P.MANAGE_MESSAGES | P.MODERATE_MEMBERS))
        role_id = sample.roles[name] = (await sample.manage("POST", "/roles", role))["id"]
        for member in members:
            await sample.manage("PUT", f"/members/{sample.clients[member].id}/roles/{role_id}")


async def _add_event(sample: Demo) -> None:
    event = {
        "name": "Game night",
        "scheduled_start_time": (datetime.now(UTC) + timedelta(days=3)).isoformat(),
        "channel_id": sample.channels["Lobby"],
        "entity_type": 2,
        "privacy_level": 2,
    }
    await sample.manage("POST", "/scheduled-events", event)


async def _add_messages(sample: Demo) -> None:
    for author, channel, text in ELSEWHERE:
        await sample.post(author, channel, text)
    messages = f"/channels/{sample.channels['general']}/messages"

    async def say(author: str, text: str, **more: Any) -> str:
        return await sample.post(author, "general", text, **more)

    async def react(message: str, emoji: str, *members: str) -> None:
        for member in members:
            await sample.request(member, "PUT", f"{messages}/{message}/reactions/{emoji}/@me")

    welcome = await say(OWNER, "Welcome, $heron! Make yourself at home.")
    await react(welcome, "👋", "otter", "fox", "panda")
    lake = {"lake.jpg": media.encode(media.landscape(1500, 560), "JPEG", quality=92)}
    photo = await say("hedgehog", "Last night at the lake. The rest is in $photos", files=lake)
    await react(photo, "😍", OWNER, "panda", "heron", "otter")
    await react(photo, "🔥", "fox", "badger")
    question = await say("fox", "Who's in for **game night**? We meet in $Lobby at eight.")
    await say("otter", "Me! I'll bring cinnamon rolls.", message_reference={"message_id": question})
    rules = {"House rules.pdf": b"%PDF-1.4\n".ljust(84_000)}
    handout = await say("panda", "Here are the house rules, now with dragons 🐉", files=rules)
    await react(handout, "🎲", "fox", "otter", "badger")
    await say("heron", "I think I'm going to like it here.")
