"""After random changes and reconnects, a page that stayed open shows what a new one shows.

The seed fixes the choices, but background jobs can make two runs differ. The requests are printed.
"""

import random
import re
from functools import partial

import pytest
from playwright.async_api import Browser, Page

from tests.support.e2e.browser import WebUser
from tests.support.harness import Server
from tests.support.page_walk.comparison import PROBE, differences
from tests.support.page_walk.steps import DM, FORUM, GROUP, VOICE, Walk
from tests.support.sizes import seeds, size
from tests.support.variants import variants

WRONG_CLOCK = "{ const now = Date.now; Date.now = () => now() + 26 * 3600e3; }"
PANELS = ["Members", "Mentions", "Pinned messages", "Unread", "Threads", "Saved", "Members"]
OUTAGES = [None, "resume", None, "identify", None]

SEEMS_LARGE = """{
  const parse = JSON.parse;
  const grow = (_, v) => v?.member_count && v.voice_states ? { ...v, member_count: 260 } : v;
  JSON.parse = (text, reviver = grow) => parse(text, reviver);
}"""
"""Makes the page set a focus. A guild that is really large also withholds nicknames and roles.

The count is just above the client's threshold, because recounts wait longer with each member.
"""


async def open_panel(page: Page, name: str) -> None:
    """Open a side panel, if the channel has it. The member list shows unless another is open."""
    is_tab = name in ("Mentions", "Unread", "Saved")
    title = "Inbox" if is_tab else name
    label = re.compile("^Inbox") if is_tab else title  # It can end with a count.
    button = page.get_by_role("main").get_by_role("button", name=label, exact=True)
    panel = page.get_by_role("complementary", name=title)
    if await button.count() and not await panel.count():
        await button.click()
    elif not await panel.count():
        await page.evaluate("walk.closePanel()")
    if is_tab and await button.count():
        await panel.get_by_role("radio", name=name).check()


@pytest.mark.parametrize("is_large", variants(False, True), ids={False: "small", True: "large"}.get)
@pytest.mark.parametrize("seed", seeds(1, 12))
async def test_an_open_page_equals_a_reloaded_one(
    server: Server, browser: Browser, clients, seed, is_large
):
    for name in ("cat", "dan"):
        server.create_user(name)
    users = [*map(clients, ("ann", "bob", "cat", "dan"))]
    guild, home = server.guild("Walk", "ann")
    for user in users:
        user.id = int((await user.get("/users/@me")).body["id"])
        if user.name != "ann":
            server.join(guild, user.name)
    probe = PROBE + SEEMS_LARGE * is_large
    walk, rng = Walk(seed, users, guild, home), random.Random(seed)
    await walk.prepare()
    # All messages fit, so that both pages render the same ones.
    viewport = {"width": 1400, "height": 4000}
    live = await WebUser.open(browser, server, "bob", probe + WRONG_CLOCK, viewport=viewport)
    fresh = WebUser(await live.page.context.new_page())
    await fresh.page.add_init_script(probe)
    path = home_path = f"/channels/{guild}/{home}"
    failures = []
    for number in range(size(5, 20)):
        panel, outage = PANELS[(seed + number) % len(PANELS)], OUTAGES[number % len(OUTAGES)]
        walk.open_channel = path.rpartition("/")[2]
        walk.log.append(label := f"ROUND {number}: {path}, {panel}, {outage}")
        await live.page.evaluate("path => walk.go(path)", path)
        await open_panel(live.page, panel)
        await walk.advance(15)
        if outage:
            await live.page.evaluate("forget => walk.disconnect(forget)", outage == "identify")
        await walk.advance(15)
        await live.page.evaluate("walk.reconnect()")
        await live.connected()
        await walk.advance(10)

        # After a loss of access, an open page explains it and a new one goes elsewhere.
        kind = walk.channels[walk.open_channel]
        is_lost = (
            await walk.bob.get(f"/channels/{walk.open_channel}/messages/count?after=0")
        ).status != 200
        if kind in (DM, GROUP):
            dms = (await walk.bob.get("/users/@me/channels")).body
            is_lost = all(dm["id"] != walk.open_channel for dm in dms)
        path = home_path if is_lost else path
        await live.page.evaluate("path => walk.go(path)", path)
        await fresh.page.goto(server.url + path)
        await fresh.connected()
        # Threads keep their place in an open list, so that none moves away under the pointer.
        ordered = panel != "Threads" and kind != FORUM
        prepare = partial(open_panel, name=panel)
        if diff := await differences(live.page, fresh.page, prepare, ordered=ordered):
            failures.append(f"{label}\n{diff}")
            await live.page.reload()
            await live.connected()
        await fresh.page.goto("about:blank")

        listed = [
            *(await walk.bob.get(f"/guilds/{guild}/unread-states")).body,
            *(await walk.bob.get("/users/@me/channels")).body,
        ]
        ids = [c["id"] for c in listed if c["last_message_id"] and walk.channels[c["id"]] != VOICE]
        channel = rng.choice([walk.home, *ids])
        path = f"/channels/{'@me' if walk.channels[channel] in (DM, GROUP) else guild}/{channel}"
    print(*walk.log, sep="\n")  # noqa: T201
    assert failures or await live.page.evaluate("walk.hasFocus") == is_large
    assert not failures, "\n\n".join(failures)
    assert not [fault for fault in live.faults if "Failed to load resource" not in fault]
