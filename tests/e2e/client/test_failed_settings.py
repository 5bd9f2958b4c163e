"""Fails each request of each settings page once, and finds nothing guessed or overwritten.

The pages come from the client's source, and their requests from a visit without failures. While
a request fails, the test edits and submits every field that the page still offers.
"""

import re
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from urllib.parse import urlsplit

import pytest
from playwright.async_api import Browser, Locator, Page, Request, Route
from playwright.async_api import TimeoutError as PlaywrightTimeoutError

from tests.support.e2e.browser import WebUser
from tests.support.e2e.client_sources import SETTINGS_PATHS
from tests.support.harness import Client, Server

SHARDS = 6
RETRY_MS = 10_000
"""A failed load is repeated within this time."""

API = "/api/v10"
CONSOLE_CALLS = "/console/calls/"
EMPTY = re.compile(r"^(No|Nothing|Nobody|You have no|You haven't)\b.*\.$", re.MULTILINE)
"""How the client says that a list is empty."""

LATE_LOAD = "/users/@me/notification-preferences"
"""Every page requests this at some time after its start."""

FORGET_LOCAL_SETTINGS = """if (location.protocol === "http:")
  for (const key of Object.keys(localStorage))
    if (key !== "hearth.token") delete localStorage[key]"""

READ_FIELDS = """root => Object.fromEntries([...root.querySelectorAll("input, textarea, select")]
  .filter(field => field.checkVisibility() && !field.matches(":disabled, [readonly]"))
  .map(field => [
    field.ariaLabel ?? field.labels[0]?.textContent,
    field.matches("[type=checkbox], [type=radio]") ? field.checked : field.value,
  ]))"""

EDIT_EVERYTHING = """root => {
  const all = selector => [...root.querySelectorAll(selector)].filter(one => !one.disabled);
  const send = (field, type) => field.dispatchEvent(new Event(type, { bubbles: true }));
  for (const field of all("textarea, input:not([type], [readonly]), input[type=text]")) {
    field.value += "42";
    send(field, "input");
    send(field, "change");
  }
  for (const select of all("select")) {
    select.selectedIndex = (select.selectedIndex + 1) % select.length;
    send(select, "change");
  }
  for (const box of all("input[type=checkbox]")) box.click();
  for (const button of all("button"))
    if (button.type === "submit" || /^(Save|Add)\\b/.test(button.textContent)) button.click();
}"""


def _subject(request: Request) -> str:
    """Return what a request reads or writes. The console's calls pair up by their names."""
    path = urlsplit(request.url).path.removeprefix(API)
    return path.replace(f"{CONSOLE_CALLS}change_", f"{CONSOLE_CALLS}show_")


@dataclass
class View:
    """What a page requested and showed."""

    loads: set[str]
    fields: dict[str, object]
    text: str


class Saboteur:
    """Opens pages while some of their requests fail. No edit reaches the server."""

    def __init__(self, page: Page) -> None:
        self.page = page
        self.faults: list[str] = []
        self._failing: set[str] = set()
        self._loads: list[str] = []
        self._writes: set[str] = set()
        self._unanswered: set[Request] = set()
        self._is_editing = False

    async def start(self) -> None:
        await self.page.route(f"**{API}/**", self._answer)
        # Edits of the settings that only this browser keeps must not reach the next visit.
        await self.page.add_init_script(FORGET_LOCAL_SETTINGS)
        self.page.on("request", lambda request: self._unanswered.add(request))
        self.page.on("requestfinished", lambda request: self._unanswered.discard(request))
        self.page.on("requestfailed", lambda request: self._unanswered.discard(request))

    async def _answer(self, route: Route) -> None:
        request = route.request
        subject = _subject(request)
        is_call = subject.startswith(CONSOLE_CALLS)
        is_load = request.method == "GET" or (is_call and "/change_" not in request.url)
        if self._is_editing and request.method != "GET":
            if not is_load:
                self._writes.add(subject)
            await route.fulfill(status=400, json={"code": 0, "message": "Refused."})
        elif is_load and subject in self._failing:
            self._loads.append(subject)
            await route.fulfill(status=500, json={"code": 0, "message": "Sabotaged."})
        else:
            self._loads += [subject] if is_load else []
            await route.continue_()

    async def _settle(self) -> None:
        """Wait until the page has stopped loading."""
        count = -1
        while count != len(self._loads) or self._unanswered:
            count = len(self._loads)
            await self.page.wait_for_timeout(400)

    async def visit(self, show: Callable[[], Awaitable[object]], failing: set[str]) -> View:
        await self.page.goto("about:blank")
        self._unanswered.clear()
        self._failing, self._loads, self._writes, self._is_editing = failing, [], set(), False
        await show()
        await self._root.get_by_role("heading").first.wait_for()
        await self._settle()
        fields = await self._root.evaluate(READ_FIELDS)
        return View(set(self._loads), fields, await self._root.inner_text())

    @property
    def _root(self) -> Locator:
        return self.page.locator("main, dialog[open]").last

    async def check(self, name: str, show: Callable[[], Awaitable[object]], skip: set[str]) -> None:
        """Fail each of a page's requests, except those in `skip`."""
        healthy = await self.visit(show, failing=set())
        for subject in sorted(healthy.loads - skip):
            broken = await self.visit(show, failing={subject})
            where = f"{name} without {subject}"
            for label, value in broken.fields.items():
                if healthy.fields.get(label, value) != value:
                    self.faults.append(f"{where}: {label!r} shows the guess {value!r}")
            guesses = {line.group() for line in EMPTY.finditer(broken.text)}
            self.faults += [
                f"{where}: says {line!r}" for line in guesses if line not in healthy.text
            ]
            if subject in broken.loads and "Sabotaged." not in broken.text:
                await self._expect_retry(where, subject)
            self._is_editing = True
            await self._root.evaluate(EDIT_EVERYTHING)
            await self._settle()
            if subject in self._writes:
                self.faults.append(f"{where}: overwrites it")

    async def _expect_retry(self, where: str, subject: str) -> None:
        try:
            await self.page.wait_for_event(
                "request", lambda request: _subject(request) == subject, timeout=RETRY_MS
            )
        except PlaywrightTimeoutError:
            self.faults.append(f"{where}: neither retries nor says so")


async def _fill(ann: Client, bob: Client) -> str:
    """Store values that differ from the defaults, and rows for the lists. Return the guild's ID."""
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    base = f"/guilds/{guild}"
    channel = (await ann.get(base)).body["system_channel_id"]
    terms = {"field_type": "TERMS", "label": "Rules", "required": True, "values": ["Be kind"]}
    bob_id = (await bob.get("/users/@me")).body["id"]
    responses = [
        await ann.patch("/users/@me/notification-preferences", {"keywords": ["kiln"]}),
        await ann.patch(f"{base}/vanity-url", {"code": "the-den"}),
        await ann.patch(f"{base}/widget", {"enabled": True}),
        await ann.patch(f"{base}/raid-protection", {"joins_per_minute": 20}),
        await ann.patch(f"{base}/member-verification", {"form_fields": [terms]}),
        await ann.put(f"{base}/retention", {"message_days": 400, "file_days": None}),
        await ann.put(f"{base}/greeting", {"text": "Hello", "channel_id": channel}),
        await ann.put(f"{base}/bans/{bob_id}", {}),
        await ann.post(f"{base}/templates", {"name": "Pottery"}),
        await ann.patch(f"/channels/{channel}", {"type": 5}),
        await ann.put(f"/channels/{channel}/retention", {"message_days": 300, "file_days": None}),
        await ann.post(f"/channels/{channel}/invites", {}),
        await ann.post(f"/channels/{channel}/webhooks", {"name": "Kiln"}),
    ]
    assert [response.body for response in responses if response.status >= 300] == []
    return guild


async def _open(server: Server, browser: Browser) -> Saboteur:
    server.admin_call("add_operator", {"user": "ann"})
    saboteur = Saboteur((await WebUser.open(browser, server, "ann")).page)
    await saboteur.start()
    return saboteur


@pytest.mark.parametrize("shard", range(SHARDS))
async def test_a_failed_request_overwrites_no_setting(
    server: Server, browser: Browser, clients: Callable[[str], Client], shard: int
) -> None:
    guild = await _fill(clients("ann"), clients("bob"))
    saboteur = await _open(server, browser)
    goto = saboteur.page.goto
    # This page loads nothing of its own. What every page loads belongs to the user's settings.
    shell = await saboteur.visit(partial(goto, f"{server.url}/settings/keys"), failing=set())
    for path in SETTINGS_PATHS[shard::SHARDS]:
        skip = set() if path == "/settings/notifications" else shell.loads | {LATE_LOAD}
        await saboteur.check(path, partial(goto, server.url + path.format(guild=guild)), skip)
    assert "\n".join(saboteur.faults) == ""


async def test_a_failed_request_overwrites_no_channel_setting(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    guild = await _fill(clients("ann"), clients("bob"))
    saboteur = await _open(server, browser)
    page = saboteur.page
    tabs = page.get_by_role("dialog").get_by_role("group").first.get_by_role("radio")

    async def show(index: int) -> None:
        await page.goto(f"{server.url}/channels/{guild}")
        await page.get_by_role("link", name="general").first.click(button="right")
        await page.get_by_role("menuitem", name="Edit channel").click()
        await tabs.nth(index).click()

    overview = await saboteur.visit(partial(show, 0), failing=set())
    count = await tabs.count()
    assert count > 5
    for index in range(1, count):
        await saboteur.check(
            f"tab {index}", partial(show, index), skip=overview.loads | {LATE_LOAD}
        )
    assert "\n".join(saboteur.faults) == ""
