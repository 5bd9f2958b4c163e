"""A walk through every feature of a DM, in any browser. It puts a marked word into each."""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

from playwright.async_api import Page

from tests.support.e2e.browser import SENT_MESSAGES
from tests.support.e2e.firefox import TIMEOUT_S, Tab
from tests.support.harness import poll_until
from tests.support.link.tcp import TcpProxy
from tests.support.samples.photos import camera_exif, encode, quadrants

TEXTS = "send", "reply", "edit", "mention", "links", "offline", "schedule", "reschedule", "group"
MARKS = {name: f"quokka{name}word" for name in (*TEXTS, "photo", "file", "content", "search")}
MARKS |= {"invite": "quokkainvite", "user": "1177777777777777771", "place": "1188888888888888881"}
MARKS |= {"voice": "OpusHead"}
"""The IDs and the invite exist only in a message's text. The last mark begins every recording."""

_HAS_TEXT = """([selector, text]) =>
  [...document.querySelectorAll(selector)].some((one) => one.textContent.includes(text))"""
_CLICK = """(name) => {
  const buttons = [...document.querySelectorAll("button, [role=menuitem]")].reverse();
  const found = buttons.find((one) => (one.ariaLabel ?? one.textContent).trim().startsWith(name));
  if (!found || found.disabled) return false;
  found.click();
  return true;
}"""
_FOCUS = """(selector) => {
  const element = [...document.querySelectorAll(selector)].at(-1);
  element?.focus();
  return element === document.activeElement;
}"""
_NAVIGATE = """(path) => {
  history.pushState({ index: history.state.index + 1 }, "", path);
  dispatchEvent(new PopStateEvent("popstate"));
}"""


class ChromiumTab:
    """A page with the methods of Firefox's `Tab` that the walk uses."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self.run: Callable[..., Awaitable[Any]] = page.evaluate
        self.press = page.keyboard.press
        self.type = page.keyboard.type

    async def until(self, function: str, *words: Any) -> None:
        try:
            async with asyncio.timeout(TIMEOUT_S):
                await poll_until(lambda: self.run(function, *words))
        except TimeoutError:
            shown = await self.page.locator("body").inner_text()
            raise AssertionError(f"{function} {words} is false on: {shown}") from None

    async def attach(self, selector: str, *files: Path) -> None:
        await self.page.locator(selector).first.set_input_files(files)


class DmWalk:
    """The steps of a person who has a DM open."""

    def __init__(self, tab: Tab | ChromiumTab, link: TcpProxy, folder: Path) -> None:
        self._tab = tab
        self._link = link
        self._folder = folder

    async def run(self, friend_id: str, group: str) -> None:
        await self._say(MARKS["send"])
        await self._reply_and_edit()
        await self._pin_save_and_react()
        await self._say(f"{MARKS['mention']} <@{friend_id}> <@{MARKS['user']}>")
        await self._send_links()
        await self._send_files()
        await self._record_voice()
        await self._send_offline()
        await self._schedule()
        await self._search()
        await self._tab.run(_NAVIGATE, f"/channels/@me/{group}")
        await self._tab.until(_HAS_TEXT, ["main header", "cat"])
        await self._say(MARKS["group"])

    async def _type(self, text: str) -> None:
        await self._tab.until(_FOCUS, "[data-composer]")
        await self._tab.type(text)

    async def _wait_until_sent(self, text: str) -> None:
        await self._tab.until(_HAS_TEXT, [SENT_MESSAGES, text])

    async def _say(self, text: str) -> None:
        await self._type(text)
        await self._tab.press("Enter")
        await self._wait_until_sent(text.split()[0])

    async def _click(self, name: str) -> None:
        await self._tab.until(_CLICK, name)

    async def _press_on_last_message(self, key: str) -> None:
        await self._tab.until(_FOCUS, "[data-timeline] article:has([data-text])")
        await self._tab.type(key)

    async def _reply_and_edit(self) -> None:
        await self._press_on_last_message("r")
        await self._say(MARKS["reply"])
        await self._press_on_last_message("e")
        await self._tab.until("() => document.activeElement.matches('article :read-write')")
        await self._tab.type(f" {MARKS['edit']}")
        await self._tab.press("Enter")
        await self._wait_until_sent(MARKS["edit"])

    async def _pin_save_and_react(self) -> None:
        await self._press_on_last_message("s")
        await self._tab.until(_HAS_TEXT, ["body", "Saved. Find it in your inbox."])
        await self._press_on_last_message("+")
        await self._tab.until("() => document.activeElement.matches('input')")
        await self._tab.type("fire")
        await self._tab.press("Enter")
        await self._tab.until(_HAS_TEXT, ["article", "🔥"])
        await self._press_on_last_message("p")
        await self._tab.until(_HAS_TEXT, ["[data-timeline]", "pinned"])

    async def _send_links(self) -> None:
        origin, place = self._link.url, MARKS["place"]
        links = (
            f"{origin}/{MARKS['links']}.png",
            f"{origin}/invite/{MARKS['invite']}",
            f"{origin}/channels/{place}/{place}/{place}",
            f"https://discord.gg/{MARKS['invite']}",
            f"https://discord.com/channels/{place}/{place}/{place}",
            f"<#{place}>",
        )
        await self._say(" ".join((MARKS["links"], *links)))

    async def _send_files(self) -> None:
        photo, file = self._folder / f"{MARKS['photo']}.jpg", self._folder / f"{MARKS['file']}.txt"
        comment = MARKS["photo"].encode()
        photo.write_bytes(encode(quadrants(900, 600), "JPEG", exif=camera_exif(1), comment=comment))
        file.write_text(MARKS["content"])
        await self._tab.attach("input[type=file]", photo, file)
        await self._say("Attached")
        await self._tab.until(
            "() => document.querySelector('article img[alt*=photo]')?.naturalWidth"
        )

    async def _record_voice(self) -> None:
        await self._click("Record a voice message")
        await self._tab.until(_HAS_TEXT, ["[role=timer]", "0:01"])
        await self._click("Send voice message")
        sent = "article:not([data-pending]) [aria-label^='Voice message']"
        await self._tab.until(_HAS_TEXT, [sent, ""])

    async def _schedule(self) -> None:
        await self._type(MARKS["schedule"])
        for name in ("Send later", "Tomorrow morning", "1 scheduled message"):
            await self._click(name)
        await self._tab.until(_HAS_TEXT, ["dialog", "Send now"])
        await self._click("Edit")
        await self._tab.until(_FOCUS, "dialog textarea")
        await self._tab.type(f" {MARKS['reschedule']} ")
        await self._click("Save")
        await self._click("Send now")
        await self._wait_until_sent(MARKS["reschedule"])
        await self._tab.press("Escape")
        await self._tab.until("() => !document.querySelector('dialog[open]')")

    async def _send_offline(self) -> None:
        await self._type(MARKS["offline"])
        self._link.cut()
        await self._tab.press("Enter")
        await self._tab.until(_HAS_TEXT, ["[data-pending]", MARKS["offline"]])
        self._link.reconnect()
        await self._wait_until_sent(MARKS["offline"])

    async def _search(self) -> None:
        await self._tab.press("Control+f")
        await self._tab.until("() => document.activeElement.matches('[role=combobox]')")
        await self._tab.type(MARKS["send"])
        await self._tab.press("Enter")
        await self._tab.until(_HAS_TEXT, ["[data-result]", MARKS["send"]])
        await self._tab.until(_FOCUS, "[role=search] [role=combobox], search [role=combobox]")
        await self._tab.type(f" {MARKS['search']} ")
        await self._tab.press("Enter")
        await self._tab.until("() => !document.querySelector('[data-result]')")
