"""Creates the small, tidy community that the README and the manual show. Its members are animals.

The demo community doesn't suit those pictures, because its names and texts are hard on purpose.
"""

from base64 import b64encode
from datetime import UTC, datetime, timedelta
from typing import Any

from playwright.async_api import Browser

from hearth.core.permissions import P
from tests.demo import media
from tests.demo.community import Demo
from tests.demo.content import ANNOUNCEMENT, CATEGORY, COMMUNITY, FORUM, OWNER, TEXT, VOICE
from tests.support.harness import PASSWORD, Server
from tests.support.paths import ROOT
from tests.support.samples.images import data_uri

MEMBERS = {
    OWNER: ("🦉", "#f6d9a8"),
    "otter": ("🦦", "#b9e0f0"),
    "fox": ("🦊", "#4a3f6b"),
    "hedgehog": ("🦔", "#f4c7c3"),
    "panda": ("🐼", "#8fcf9d"),
    "swan": ("🦢", "#5b8fc7"),
    "badger": ("🦡", "#f0c36d"),
    "frog": ("🐸", "#fbeec1"),
    "koala": ("🐨", "#d9c2f0"),
    "penguin": ("🐧", "#a8dcd9"),
}
"""The emoji and the background of each avatar."""

EMOJI_FONT = ROOT / "hearth/web/node_modules/twemoji-colr-font/twemoji.woff2"
AVATAR_PAGE = """<style>
  @font-face { font-family: avatars; src: url(data:font/woff2;base64,%s) }
  body { display: grid; place-content: center; height: 100vh; margin: 0; font: 164px/1 avatars }
</style>"""
SHOW_AVATAR = """async ([emoji, background]) => {
  document.body.textContent = emoji;
  document.body.style.background = background;
  await document.fonts.load("1em avatars", emoji);
}"""
IN_CALL = ("otter", "fox", "panda", "swan", "badger")

ACTIVITIES = {
    "fox": ("online", {"type": 0, "name": "Chess"}),
    "otter": ("online", {"type": 4, "name": "Custom Status", "state": "Baking for Friday"}),
    "hedgehog": ("idle", {"type": 2, "name": "rain sounds"}),
    "panda": ("online", {"type": 4, "name": "Custom Status", "state": "Painting dragons"}),
    "swan": ("online", {"type": 3, "name": "the stars"}),
    "badger": ("dnd", {"type": 4, "name": "Custom Status", "state": "One more chapter"}),
}

ROLES = {
    "Hosts": (0xE0793B, (OWNER, "fox")),
    "Regulars": (0x5FA8A0, ("otter", "hedgehog", "panda")),
    "Artists": (0xC77DFF, ("panda", "swan")),
}

CHANNELS = {
    "Hangout": {"general": TEXT, "announcements": ANNOUNCEMENT, "photos": TEXT, "recipes": TEXT},
    "Games": {"board-games": TEXT, "campaign": TEXT, "ideas": FORUM},
    "Voice": {"Lobby": VOICE, "Game table": VOICE},
}

ELSEWHERE = (
    ("swan", "photos", "A clear night at last. I counted eleven shooting stars."),
    ("badger", "board-games", "Our last game night ended in a tie, so I demand a rematch."),
    ("otter", "recipes", "Let the dough rest overnight, and the rolls turn out twice as soft."),
)


async def create_sample(browser: Browser, server: Server) -> Demo:
    """Fill an empty server."""
    clients = {
        name: server.create_user(name, PASSWORD if name == OWNER else None) for name in MEMBERS
    }
    server.admin_call("add_operator", {"user": OWNER})
    guild, _ = server.guild(COMMUNITY, OWNER)
    sample = Demo(guild, clients)
    await _add_channels(sample)
    await _add_members(server, sample, await _draw_avatars(browser))
    await _add_roles(sample)
    await _add_event(sample)
    await _add_messages(sample)
    return sample


async def _draw_avatars(browser: Browser) -> dict[str, bytes]:
    """Draw each member's emoji in the client's font, which Pillow can't render."""
    font = b64encode(EMOJI_FONT.read_bytes()).decode()
    page = await browser.new_page(viewport={"width": 256, "height": 256})
    await page.set_content(AVATAR_PAGE % font)
    avatars: dict[str, bytes] = {}
    for name, look in MEMBERS.items():
        await page.evaluate(SHOW_AVATAR, look)
        avatars[name] = await page.screenshot()
    await page.close()
    return avatars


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
    icon = media.encode(media.landscape(256, 256, hue=0.8))
    await sample.manage("PATCH", "", {"icon": data_uri(icon)})


async def _add_members(server: Server, sample: Demo, avatars: dict[str, bytes]) -> None:
    for name, avatar in avatars.items():
        if name != OWNER:
            server.join(sample.guild, name)
        profile = {"global_name": name.title(), "avatar": data_uri(avatar)}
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

    lake = {"lake.jpg": media.encode(media.landscape(1500, 520), "JPEG", quality=92)}
    photo = await say("hedgehog", "Last night at the lake. More in $photos", files=lake)
    await react(photo, "😍", OWNER, "panda", "swan", "otter")
    await react(photo, "🔥", "fox", "badger")
    question = await say("fox", "Who's in for **game night** on Friday?")
    await say("otter", "Me! I'll bring cinnamon rolls.", message_reference={"message_id": question})
    rules = {"House rules.pdf": b"%PDF-1.4\n".ljust(84_000)}
    handout = await say("panda", "The house rules, now with dragons 🐉", files=rules)
    await react(handout, "🎲", "fox", "otter", "badger")
    await say("swan", "I'm new here. Is there room for one more?")
    await say(OWNER, "Always. Welcome, $swan!")
