"""Voice remotes in real calls: a phone, and the companion on X11."""

import asyncio
from collections.abc import Callable, Iterator
from pathlib import Path
from shutil import copytree

import pytest
from playwright.async_api import Browser, expect

from tests.support.companion import PASSPHRASE, build_companion, open_desktop
from tests.support.e2e.browser import CHROMIUM, LOW_CPU_ARGS, WebUser
from tests.support.e2e.calls import Speaker, set_mode, shared_code
from tests.support.harness import Client, Server, reserve_port

SILENT = "tones().length === 0"

THROTTLING_SWITCHES = [
    "--disable-background-timer-throttling",
    "--disable-backgrounding-occluded-windows",
    "--disable-renderer-backgrounding",
]

COUNT_WAKE_LOCKS = """window.wakeLocks = 0;
navigator.wakeLock.request = async () => { wakeLocks += 1; return { release() {} }; };"""


async def start_pairing(user: Speaker) -> str:
    """Switch to push-to-talk, and return a pairing link."""
    await user.page.get_by_role("button", name="Settings", exact=True).click()
    await user.page.get_by_role("link", name="Voice and video").click()
    await user.page.get_by_role("radio", name="Push to talk").check()
    await user.page.get_by_role("button", name="Pair a remote").click()
    return await user.page.get_by_label("Pairing link").input_value()


async def finish_pairing(user: Speaker) -> None:
    await expect(user.page.get_by_text("Controls calls in this browser")).to_be_visible()
    await user.page.get_by_role("button", name="Close settings").click()


async def stays_silent(listener: Speaker) -> None:
    await listener.until(SILENT)
    await asyncio.sleep(0.8)
    assert await listener.page.evaluate(SILENT)


async def test_a_phone_is_a_talk_button(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 0)
    context = await browser.new_context(
        viewport={"width": 390, "height": 800}, has_touch=True, service_workers="block"
    )
    phone = WebUser(await context.new_page()).page
    await phone.add_init_script(COUNT_WAKE_LOCKS)
    await phone.goto(await start_pairing(ann))
    await phone.get_by_role("button", name="Pair").tap()
    await finish_pairing(ann)
    await phone.reload()
    await expect(phone.get_by_text("Not in a call")).to_be_visible()
    assert await phone.evaluate("wakeLocks") == 1
    await ann.join("General")
    await bob.join("General")
    await expect(phone.get_by_text("In a call", exact=True)).to_be_visible()
    touch = await context.new_cdp_session(phone)

    async def finger(kind: str) -> None:
        points = [{"x": 195, "y": 400}] if kind == "touchStart" else []
        await touch.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": points})

    for ending in ("touchEnd", "touchCancel"):
        await finger("touchStart")
        await bob.hears(440)
        await finger(ending)
        await bob.until(SILENT)

    # A remote of another login has no effect here.
    other = clients("ann")
    code = (await other.post("/voice/remote-codes", {})).body["code"]
    token = (await other.post("/voice/remotes", {"code": code, "name": "Pedal"})).body
    assert (await other.post("/voice/remote-signals", token | {"action": "press"})).status == 200
    await stays_silent(bob)

    await phone.get_by_role("button", name="Mute", exact=True).tap()
    await expect(phone.get_by_role("button", name="You're muted")).to_be_visible()
    unmute = ann.page.get_by_role("button", name="Unmute", exact=True).first
    await expect(unmute).to_be_visible()
    await finger("touchStart")
    await stays_silent(bob)
    await ann.page.get_by_role("button", name="Deafen", exact=True).first.click()
    await expect(phone.get_by_role("button", name="Undeafen")).to_be_visible()
    await unmute.click()
    await expect(phone.get_by_role("button", name="Hold to talk")).to_be_visible()
    await bob.hears(440)

    await ann.page.get_by_role("button", name="Settings", exact=True).click()
    await ann.page.get_by_role("link", name="Devices").click()
    await ann.page.get_by_role("button", name="Remove Phone").click()
    await bob.until(SILENT)
    await expect(phone.get_by_text("no longer paired")).to_be_visible()
    assert ann.faults == bob.faults == []


@pytest.fixture
def private_ca_server(tmp_path: Path, seeded_data: Path) -> Iterator[Server]:
    """Start a server whose CA the companion knows only from the pairing link."""
    server = Server(
        Path(copytree(seeded_data, tmp_path / "data")),
        HEARTH_TLS_ISSUER="own",
        HEARTH_TLS_NAMES="127.0.0.1",
        HEARTH_TLS_REDIRECT=f"127.0.0.1:{reserve_port()}",
    )
    yield server.start()
    assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


@pytest.mark.timeout(600)
async def test_a_minimized_browser_talks_by_a_global_key_in_an_encrypted_call(
    private_ca_server: Server, browser: Browser, tmp_path: Path
) -> None:
    server = private_ca_server
    built = await asyncio.to_thread(build_companion, server.data / "companion")
    async with (
        open_desktop(tmp_path) as desktop,
        await browser.browser_type.launch(
            executable_path=CHROMIUM,
            headless=False,
            args=[arg for arg in LOW_CPU_ARGS if not arg.startswith("--headless")],
            ignore_default_args=THROTTLING_SWITCHES,
            env=desktop.env,
        ) as windowed,
    ):
        ann = await Speaker.come(windowed, server, "ann", 440, ignore_https_errors=True)
        bob = await Speaker.come(browser, server, "bob", 880, ignore_https_errors=True)
        link = await start_pairing(ann)
        path = await ann.page.get_by_role("link", name="Download for Linux").get_attribute("href")
        assert await (await ann.page.request.get(server.url + path)).body() == built.read_bytes()
        companion = desktop.start(built)
        companion.type(link)
        for question in ("Choose a passphrase", "Repeat the passphrase"):
            await companion.prints(question)
            companion.type(PASSPHRASE)
        await finish_pairing(ann)
        await set_mode(ann, "Required")
        await ann.join("General")
        await bob.join("General")

        window = await desktop.xdotool("search --sync --onlyvisible --class chromium")
        await desktop.xdotool(f"windowminimize --sync {window}")
        assert "Iconic" in await desktop.run("xprop", "-id", window, "WM_STATE")
        game = desktop.start("stdbuf", "-oL", "xev", "-name", "game")
        await desktop.xdotool("search --sync --onlyvisible --name ^game$ windowactivate --sync")
        # Keycode 29 is Y in the US layout, and Z in the German one.
        for action, down, up in (
            ("Push to talk", "keydown 29", "keyup 29"),
            ("Toggle mute", "mousedown 8", "mouseup 8"),
            ("Toggle deafen", "keydown F9", "keyup F9"),
        ):
            await companion.prints(f"{action}: press")
            await desktop.xdotool(down)
            await companion.prints("Now let go")
            await desktop.xdotool(up)
        await companion.prints(": connected")
        companion.type("quit")
        assert await asyncio.to_thread(companion.process.wait, 60) == 0
        companion = desktop.start(built, "--background")
        companion.type(PASSPHRASE)
        await companion.prints(": connected")
        await desktop.start(built).prints("already running")
        await shared_code(ann, bob)
        await ann.hears(880)
        await stays_silent(bob)

        await desktop.run("setxkbmap", "de")
        await desktop.xdotool("key Caps_Lock key Num_Lock keydown shift+ctrl keydown 29")
        await bob.hears(440)
        await game.prints("keycode 29 (keysym 0x7a, z)")
        await desktop.xdotool("keyup 29 keyup shift+ctrl")
        await bob.until(SILENT)

        await desktop.xdotool("keydown 29")
        await bob.hears(440)
        # The page undoes each toggle, because a busy machine can delay a signal too long to unmute.
        for press, undo in (("keydown F9", "Undeafen"), ("mousedown 8", "Unmute")):
            await desktop.xdotool(press)
            await bob.until(SILENT)
            await ann.page.get_by_role("button", name=undo).first.dispatch_event("click")
            await bob.hears(440)

        # The key is still down, no release is sent, and the page's timers never fire.
        await ann.page.evaluate("""() => {
          for (let id = setTimeout(() => {}); id > 0; id -= 1) clearTimeout(id);
          window.setTimeout = window.setInterval = () => 0;
        }""")
        companion.process.kill()
        await bob.until(SILENT)
        await ann.hears(880)
        assert ann.faults == bob.faults == []
