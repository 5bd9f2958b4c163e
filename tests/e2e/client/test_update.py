"""An update of the server replaces the web client, and everything typed stays."""

import asyncio
import re
from collections.abc import Callable
from pathlib import Path
from shutil import copytree, ignore_patterns
from typing import Any

import pytest
from playwright.async_api import Browser, Page, expect

import hearth
from hearth.net.rest.static import DIST
from perf.support.evening.client_files import list_upgraded_files
from tests.support.e2e.browser import WebUser
from tests.support.e2e.traffic import MAX_FIRST_VISIT_BYTES, MAX_FIRST_VISIT_REQUESTS, CountingProxy
from tests.support.earlier_versions import LAST_RELEASE, check_out
from tests.support.harness import Client, Server, poll_until
from tests.support.variants import variants

RENEWED_MS = 45_000
"""Maximum wait for the new client: the service worker first loads all of its files."""

MAX_UPGRADE_REQUESTS = 40

HIDE = """() => {
  Object.defineProperty(document, "visibilityState", { value: "hidden", configurable: true });
  document.dispatchEvent(new Event("visibilitychange"));
}"""
"""Hides the page. A headless browser has no other way."""


def _release(folder: Path) -> Path:
    """Install another release of Hearth: the scripts and styles of its client have other names."""
    package = Path(hearth.__file__).parent
    copytree(package, folder / "hearth", ignore=ignore_patterns("web"))
    dist = folder / "hearth/web/dist"
    copytree(DIST, dist, ignore=ignore_patterns("*.br", "*.gz"))
    assets = [item for item in (dist / "assets").iterdir() if item.suffix in (".js", ".css")]
    names = re.compile("|".join(re.escape(asset.stem) for asset in assets))
    for item in (*assets, dist / "index.html", dist / "sw.js"):
        text = names.sub(lambda name: f"{name[0]}.next", item.read_text())
        if item.name == "sw.js":
            text, count = re.subn(r"(version:.)[0-9a-f]{4}", r"\g<1>beef", text)
            assert count == 1
        item.write_text(text)
    for item in assets:
        item.rename(item.with_stem(f"{item.stem}.next"))
    return folder


async def _is_new(page: Page, new: bool) -> None:
    """Wait until the page runs the client of the other release, or the first one."""
    script = page.locator('script[src^="/assets/"]')
    await expect(script).to_have_attribute(
        "src", re.compile(r"\.next\.js$" if new else r"/[^.]+\.js$"), timeout=RENEWED_MS
    )


OFFER_LOADED = """async () => {
  const names = performance.getEntriesByType("resource").map((one) => one.name);
  const script = names.find((name) => name.includes("/assets/chat-") && name.endsWith(".js"));
  if (!script) return false;
  await import(script);
  return [...document.querySelectorAll("link[rel=stylesheet]")].every((link) => link.sheet);
}"""
"""Whether the line that offers to reload has arrived, with all of its imports and styles."""

SCROLL = """async () => {
  const timeline = document.querySelector("[data-timeline]");
  timeline.dispatchEvent(new WheelEvent("wheel"));
  timeline.scrollTop -= 700;
  await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  return document.querySelector("article").getBoundingClientRect().top;
}"""
"""Scroll up at once, and return the place of the first message on screen. A real wheel glides."""

IS_BACK = (
    "was => Math.abs(document.querySelector('article').getBoundingClientRect().top - was) <= 2"
)
"""Whether the first message is at its former place."""


@pytest.mark.parametrize("workers", variants("allow", "block"))
async def test_an_update_keeps_everything_typed(
    server: Server, browser: Browser, clients: Callable[[str], Client], tmp_path: Path, workers: str
) -> None:
    """The page offers the newer client to users who use it, and loads it by itself when hidden."""
    release = await asyncio.to_thread(_release, tmp_path / "release")
    bob = clients("bob")
    guild = (await bob.get("/users/@me/guilds")).body[0]["id"]
    general = (await bob.get(f"/guilds/{guild}")).body["system_channel_id"]
    requested = "Which cone?" + "\nIt matters." * 60
    await bob.post(f"/channels/{general}/messages", {"content": requested})
    reader = await WebUser.open(browser, server, "ann", service_workers=workers)
    page = reader.page
    if workers == "allow":
        await page.evaluate("navigator.serviceWorker.ready.then(() => true)")
    await reader.go("Den")
    await reader.say("cone 5")
    await reader.expect_messages([requested, "cone 5"])
    composer = page.locator("[data-composer]")
    await composer.press("ArrowUp")
    await page.get_by_label("Edit message").fill("cone 6")
    question = page.get_by_role("article").filter(has_text="Which cone?")
    # The old client loads this part soon after the first page. The new server has it no longer.
    await poll_until(lambda: page.evaluate(OFFER_LOADED))
    await asyncio.to_thread(server.stop)
    await reader.say("sent while the server was away")
    await expect(page.locator("[data-pending]")).to_have_count(1)
    await question.press("r")
    await composer.fill("half a thought")
    notes: Any = {"name": "notes.txt", "mimeType": "text/plain", "buffer": b"cone 6"}
    await page.get_by_label("Files to attach").set_input_files(files=[notes])

    server.prefix = ("env", "-C", str(release))
    await asyncio.to_thread(server.start)
    # The offer waits for the upload.
    await expect(page.get_by_text("Hearth was updated")).to_be_visible(timeout=RENEWED_MS)
    await _is_new(page, False)
    if workers == "allow":
        await page.get_by_role("button", name="Reload").click()
    else:
        # Without a service worker, this page cannot load the dialogs any more.
        await page.get_by_role("button", name="Add a community").click()
    await _is_new(page, True)
    await reader.connected()

    async def everything() -> None:
        await expect(composer).to_have_value("half a thought")
        await expect(page.get_by_label("Description of notes.txt")).to_be_visible()
        await expect(page.get_by_text("Replying to bob")).to_be_visible()
        await expect(page.get_by_label("Edit message")).to_have_value("cone 6")
        await reader.expect_messages([requested, "sent while the server was away"])

    await everything()
    place = await page.evaluate(SCROLL)
    await expect(page.get_by_role("button", name="Jump to present")).to_be_visible()
    await asyncio.to_thread(server.stop)
    server.prefix = ()
    await page.evaluate(HIDE)
    await page.add_init_script(f"({HIDE})()")  # The next client starts hidden, and must connect.
    await asyncio.to_thread(server.start)
    await _is_new(page, False)
    await reader.connected()
    await everything()
    await poll_until(lambda: page.evaluate(IS_BACK, place))
    await page.get_by_label("Edit message").press("Enter")
    await reader.expect_messages([requested, "cone 6", "sent while the server was away"])
    # A server that stops answers with 503. Only the browser without a worker misses scripts.
    known = re.compile("503|404|dynamically imported" if workers == "block" else "503")
    assert [fault for fault in reader.faults if not known.search(fault)] == []


async def test_a_first_visit_needs_few_requests(server: Server, browser: Browser) -> None:
    async with CountingProxy(server.port) as proxy:
        ann = await WebUser.open(browser, server, "ann", url=proxy.url, service_workers="allow")
        await ann.go("Den")
        await proxy.wait_until_quiet(ann.page)
        assert len(proxy.paths) <= MAX_FIRST_VISIT_REQUESTS
        assert proxy.bytes <= MAX_FIRST_VISIT_BYTES
        scripts = [path for path in proxy.paths if re.fullmatch(r"/assets/.*\.js", path)]
        assert len(scripts) == len(set(scripts))
        # A chunk that is rarely opened must not fail as it starts, for example by an import cycle.
        chunks = [path for path in scripts if not re.search(r"\.(worker|worklet)-", path)]
        await ann.page.evaluate(
            "all => Promise.all(all.map(path => import(path).then(() => {})))", chunks
        )
        assert ann.faults == []


@pytest.mark.timeout(600)
async def test_a_page_of_the_last_release_keeps_its_draft(browser: Browser, tmp_path: Path) -> None:
    """Ann's browser has a service worker. Bob's has none, as on a server without HTTPS."""
    server = Server(tmp_path / "data")
    server.prefix = await asyncio.to_thread(check_out, LAST_RELEASE, with_client=True)
    (bundle,) = DIST.glob("assets/base-*.js")
    await asyncio.to_thread(server.start)
    try:
        for name in ("ann", "bob"):
            server.create_user(name)
        server.join(server.guild("Den", "ann")[0], "bob")
        async with CountingProxy(server.port) as proxy:
            ann = await WebUser.open(browser, server, "ann", url=proxy.url, service_workers="allow")
            bob = await WebUser.open(browser, server, "bob")
            for user in (ann, bob):
                await user.go("Den")
                await user.page.locator("[data-composer]").fill("half a thought")
            await proxy.wait_until_quiet(ann.page)
            cached = set(proxy.paths)
            await asyncio.to_thread(server.stop)
            proxy.paths.clear()
            server.prefix = ()
            await asyncio.to_thread(server.start)
            for user in (ann, bob):
                await user.page.evaluate(HIDE)
                script = user.page.locator(f'script[src="/assets/{bundle.name}"]')
                await expect(script).to_have_count(1, timeout=RENEWED_MS)
                await user.connected()
                await expect(user.page.locator("[data-composer]")).to_have_value("half a thought")
            await proxy.wait_until_quiet(ann.page)
            files = [path for path in proxy.paths if not path.startswith(("/api/", "/gateway"))]
            assert len(files) <= MAX_UPGRADE_REQUESTS
            # The `restart` benchmark requests the same files.
            assert set(list_upgraded_files()) - cached <= set(files)
    finally:
        server.stop()
