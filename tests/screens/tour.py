"""Walks through the main screens of the demo community, on one device."""

import asyncio
import json
import re
from collections.abc import AsyncIterator, Iterable
from dataclasses import dataclass
from typing import Any, Literal

from playwright.async_api import Browser, Locator

from tests.demo.community import Demo
from tests.demo.content import MEMBER, OWNER
from tests.support.e2e.browser import WebUser, navigate, wait_for_history
from tests.support.e2e.input_devices import DOUBLE_CLICK_PAUSE_MS, DOUBLE_TAP_S
from tests.support.e2e.phone import KEYBOARD
from tests.support.harness import Server
from tests.support.paths import ROOT

VOICE_STATE_UPDATE = 4
IN_CALL = (MEMBER, "mole", "elephant", "panda", "lobster")
DRAFT = "Sounds good, I can bring the second controller and some snacks on Friday night"


@dataclass(frozen=True)
class Device:
    width: int
    height: int
    has_touch: bool = True
    keyboard_px: int = 0

    @property
    def is_phone(self) -> bool:
        return min(self.width, self.height) < 500


DEVICES = {
    "phone": Device(360, 740),
    "landscape": Device(740, 360),
    "keyboard": Device(360, 740, keyboard_px=320),
    "tablet": Device(820, 1180),
    "desktop": Device(1440, 900, has_touch=False),
}


def load_catalog(language: str) -> dict[str, Any]:
    return json.loads((ROOT / f"hearth/web/src/i18n/languages/{language}.json").read_text())


async def fill_call(demo: Demo, names: Iterable[str] = IN_CALL) -> None:
    """Let some members join the voice channel without media, which saves a browser each."""
    lobby = {"guild_id": str(demo.guild), "channel_id": demo.channels["Lobby"], "self_deaf": False}
    for name in names:
        client = demo.clients[name]
        gateway = client.gateway or await client.connect(intents=0)
        await gateway.send(VOICE_STATE_UPDATE, lobby | {"self_mute": name == "panda"})


class Tour:
    """The owner's page. Each walk yields the name of the screen that it has just opened."""

    def __init__(self, user: WebUser, demo: Demo, device: Device, language: str) -> None:
        self.user = user
        self.page = user.page
        self._demo = demo
        self._device = device
        self._english = load_catalog("en")
        self._catalog = load_catalog(language)

    @classmethod
    async def start(
        cls,
        browser: Browser,
        server: Server,
        demo: Demo,
        device: Device,
        scheme: Literal["dark", "light"],
        language: str,
    ) -> "Tour":
        user = await WebUser.open(
            browser,
            server,
            OWNER,
            path=demo.path("general"),
            viewport={"width": device.width, "height": device.height},
            has_touch=device.has_touch,
            is_mobile=device.has_touch,
            color_scheme=scheme,
            locale=language,
            bypass_csp=True,
        )
        return cls(user, demo, device, language)

    async def walk(self) -> AsyncIterator[str]:
        """Visit the screens without a call, and then with one."""
        if self._device.keyboard_px:
            await self.page.evaluate(KEYBOARD, self._device.height - self._device.keyboard_px)
            parts = self._type, self._search
        else:
            reading = self._read, self._view_media
            parts = *reading, self._type, self._search, self._browse, self._configure
        for part in parts:
            async for name in part():
                yield name
        async for name in self._call():
            yield name

    def _find(self, role: Any, english: str) -> Locator:
        """Return the first visible control whose name starts with this text's translation."""
        keys = [key for key, text in self._english.items() if text == english]
        assert keys, f"The client has no text {english!r}"
        names = "|".join(re.escape(self._catalog[key]) for key in keys)
        return self.page.get_by_role(role, name=re.compile(f"^({names})")).first

    async def _press(self, control: Locator) -> None:
        """Double-click, which must do what one click does.

        A touch screen gets a tap, because a mouse would leave hover styles behind.
        """
        if self._device.has_touch:
            await control.tap()
            # Another tap on this spot would be taken for a double tap.
            await asyncio.sleep(DOUBLE_TAP_S)
        else:
            await control.dblclick(delay=DOUBLE_CLICK_PAUSE_MS)

    async def _open(self, channel: str) -> None:
        await navigate(self.page, self._demo.path(channel))
        timeline = self.page.locator(f"[data-timeline='{self._demo.channels[channel]}']")
        await timeline.locator("article").last.wait_for()

    async def _go_back(self) -> None:
        if self._device.has_touch:
            await self.page.go_back()
        else:
            await self.page.keyboard.press("Escape")
        await wait_for_history(self.page)

    async def _go_home(self) -> None:
        await self._press(self._find("button", "Channels and communities"))
        await self._find("button", "You").wait_for()

    async def _read(self) -> AsyncIterator[str]:
        for channel in ("photos", "thread", "general"):
            await self._open(channel)
            yield channel
        message = self.page.locator("[data-timeline] article", has_text="That sunset").last
        await message.get_by_text("That sunset").click(button="right")
        await self.page.get_by_role("menu").wait_for()
        yield "message menu"
        await self.page.keyboard.press("Escape")
        await self.page.mouse.move(0, 0)

    async def _view_media(self) -> AsyncIterator[str]:
        await self._open("photos")
        button = self._find("button", "Media")
        if not await button.is_visible():
            await self._press(self.page.locator("main header [aria-haspopup=menu]").last)
            button = self._find("menuitem", "Media")
        await self._press(button)
        tile = self._find("group", "Media").get_by_role("button").last
        await tile.wait_for()
        yield "media"
        await self._press(tile)
        await self._find("button", "Jump to message").wait_for()
        yield "viewer"
        await self._go_back()
        await self._go_back()

    async def _type(self) -> AsyncIterator[str]:
        await self._open("general")
        composer = self.page.locator("[data-composer]").first
        await composer.fill(DRAFT)
        yield "typing"
        await composer.fill("Thanks @o")
        await self.page.get_by_role("option").first.wait_for()
        yield "suggestions"
        await composer.fill("")
        # The picker replaces a real keyboard, but the simulated one would stay.
        if self._device.keyboard_px:
            return
        await self._press(self._find("button", "Emoji"))
        await self.page.get_by_role("dialog").get_by_role("tab").first.wait_for()
        yield "emoji"
        await self.page.keyboard.press("Escape")

    async def _search(self) -> AsyncIterator[str]:
        await wait_for_history(self.page)
        await self.page.keyboard.press("Control+k")
        await self.page.get_by_role("dialog").get_by_role("combobox").fill("game")
        await self.page.get_by_role("option", name="Game night").wait_for()
        yield "search box"
        await self.page.keyboard.press("Escape")

    async def _browse(self) -> AsyncIterator[str]:
        await navigate(self.page, self._demo.path("help"))
        await self.page.locator("main").get_by_text("How do I format").first.wait_for()
        yield "forum"
        await self._open("general")
        if self._device.is_phone:
            await self._go_home()
            yield "channels"
            for tab in ("Home", "You"):
                await self._press(self._find("button", tab))
                yield tab
        await self._press(self._find("button", "Inbox"))
        yield "inbox"
        await self._go_back()

    async def _configure(self) -> AsyncIterator[str]:
        pages = {
            "settings": "/settings",
            "appearance": "/settings/appearance",
            "security": "/settings/security",
            "devices": "/settings/sessions",
            "review access": "/settings/security/review",
            "community settings": f"/settings/guild/{self._demo.guild}",
        }
        for name, path in pages.items():
            await navigate(self.page, path)
            # The previous page stays until the next one's code has arrived.
            links = path if "/guild/" in path else "/settings"
            await self.page.locator(f"a[href^='{links}/']").first.wait_for(state="attached")
            await self.page.get_by_role("heading", level=1).first.wait_for()
            yield name

    async def _call(self) -> AsyncIterator[str]:
        # Members without media time out, so they join only now.
        await fill_call(self._demo)
        await navigate(self.page, self._demo.path("Lobby"))
        await self._press(self._find("button", "Join voice"))
        await self.page.locator("[data-voice=connected]").first.wait_for(state="attached")
        await self._press(self._find("button", "Turn on camera"))
        await self._find("button", "Turn off camera").wait_for()
        if not self._device.keyboard_px:
            yield "call"
        await self._open("general")
        if self._device.keyboard_px:
            await self.page.locator("[data-composer]").fill(DRAFT)
        yield "chat in a call"
        await self.page.locator("[data-composer]").fill("")
        if self._device.is_phone and not self._device.keyboard_px:
            await self._go_home()
            yield "channels in a call"
