"""The web client in WebKit: writing, editing, dialogs and the phone layout."""

from collections.abc import Callable
from pathlib import Path

from tests.support.e2e.webkit import ARROW_UP, ENTER, ESCAPE, WebKit, launch_webkit
from tests.support.harness import PASSWORD, Client, Server, poll_until

COMPOSER = "[data-composer]"
EDITOR = "[data-edit]"
COLLECT_ERRORS = "window.errors = [], addEventListener('error', (e) => errors.push(e.message))"


async def test_chat_works_in_webkit(
    server: Server, clients: Callable[[str], Client], tmp_path: Path
) -> None:
    ann = clients("ann")
    bob_id = (await clients("bob").get("/users/@me")).body["id"]
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    messages = f"/channels/{channel}/messages"
    await ann.post(messages, {"content": "\n".join("abcdef")})

    async def newest_is(content: str) -> bool:
        return (await ann.get(messages)).body[0]["content"] == content

    async with launch_webkit(tmp_path) as browser:
        await browser.command("/window/rect", width=1440, height=940)
        await browser.command("/url", url=f"{server.url}/channels/{guild}/{channel}")
        await browser.evaluate(COLLECT_ERRORS)
        await browser.type("[name=username]", "ann")
        await browser.type("[name=password]", PASSWORD + ENTER)
        await browser.find("[data-text]")

        # The editor shows all lines, and leaves no toolbar behind.
        await browser.type(COMPOSER, ARROW_UP)
        await _shows_all_lines(browser, EDITOR)
        await browser.type(EDITOR, ESCAPE)
        await browser.wait_for(f"!$('{EDITOR}')")
        toolbar = "$('article:not(:hover, :focus-within) > [role=group]')"
        await browser.wait_for(f"!{toolbar}?.checkVisibility({{visibilityProperty: true}})")
        await browser.type(COMPOSER, ARROW_UP)
        await browser.type(EDITOR, "g" + ENTER)
        await poll_until(lambda: newest_is("a\nb\nc\nd\ne\nfg"))
        await browser.wait_for(f"!$('{EDITOR}')")

        await browser.type(COMPOSER, "hi @bo")
        await browser.click("[role=option]")
        shown = f"($('{COMPOSER}').value ?? $('{COMPOSER}').textContent)"
        await browser.wait_for(f"{shown}.trim() === 'hi @bob'")
        await browser.type(COMPOSER, ENTER)
        await poll_until(lambda: newest_is(f"hi <@{bob_id}>"))

        await browser.click("[aria-label='Add a community']")
        await browser.wait_for("$('dialog[open]')?.offsetHeight < innerHeight * 0.6")
        await browser.click("dialog [aria-label=Close]")

        await _check_phone_layout(browser, guild)
        assert await browser.evaluate("errors") == []


async def _shows_all_lines(browser: WebKit, selector: str) -> None:
    await browser.find(selector)
    await browser.wait_for(f"$('{selector}').clientHeight > 100")
    await browser.wait_for(f"$('{selector}').scrollHeight - $('{selector}').clientHeight <= 4")


async def _check_phone_layout(browser: WebKit, guild: str) -> None:
    await browser.command("/window/rect", width=500, height=900)
    await browser.wait_for("$('main').offsetWidth === innerWidth")
    assert await browser.evaluate("document.documentElement.scrollWidth === innerWidth")
    await browser.click("[aria-label='Channels and communities']")
    await browser.click("header > [aria-haspopup=menu]")
    await browser.wait_for("$('[role=menu]')?.parentElement.offsetHeight < innerHeight * 0.8")
    item = "//*[@role='menuitem'][contains(., 'Community settings')]"
    await browser.evaluate(f'document.evaluate("{item}", document).iterateNext().click()')
    await browser.click(f"a[href='/settings/guild/{guild}/overview']")
    await browser.type("main textarea", ENTER.join("abcdef"))
    await _shows_all_lines(browser, "main textarea")
