"""A visitor on a phone enters a call by a guest link."""

import re
from collections.abc import Callable

from playwright.async_api import Browser, Locator, Page, Response, expect

from tests.support.actions.messages import question
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import wait_for_history
from tests.support.e2e.calls import MEDIA, Speaker, shared_code
from tests.support.e2e.phone import PHONE
from tests.support.harness import PASSWORD, Client, Server

SMALL_PHONE = PHONE | {"viewport": {"width": 360, "height": 740}, "reduced_motion": "reduce"}

STORED = """async () => [
  ...Object.keys(localStorage).filter((key) => key !== 'hearth.voice.noise'),
  ...Object.keys(sessionStorage).filter((key) => !key.startsWith('hearth.history')),
  ...(await indexedDB.databases()).map(({ name }) => name),
  ...await caches.keys(),
]"""
"""All that the browser keeps, except the test's own setting and the paths of the tab's history."""

GUEST_NOISE = """sessionStorage['hearth.voice.noise'] = '"browser"'"""
"""Avoids strong noise suppression, which removes tones, on a guest's page."""

REPORT_PASSWORD_FIELD = """new MutationObserver(() => {
  if (!location.pathname.startsWith('/invite/')) return;
  if (document.querySelector('[type=password]')) console.error('A guest is asked for a password');
}).observe(document, { childList: true, subtree: true })"""


def button(scope: Page | Locator, name: str) -> Locator:
    return scope.get_by_role("button", name=name, exact=True)


async def shows(user: Speaker, title: str) -> None:
    await expect(user.page.get_by_role("heading", name=title, level=1)).to_be_visible()


async def knock(visitor: Speaker, name: str) -> None:
    await shows(visitor, "Join General")
    await visitor.page.evaluate(GUEST_NOISE)
    await visitor.page.reload()
    await visitor.page.get_by_label("Your name").fill(name)
    await button(visitor.page, "Ask to join").click()


async def answer(host: Speaker, name: str, label: str) -> None:
    await button(
        host.page.get_by_role("alertdialog").get_by_role("group", name=name), label
    ).click()


async def create_link(host: Speaker, eye: Inspector) -> str:
    page = host.page
    await host.join("General")
    await button(page, "Invite people").click()
    async with page.expect_response(lambda reply: '"flags":1' in (reply.request.post_data or "")):
        await page.get_by_role("radio", name="Guest").check()
    field = page.get_by_role("textbox", name="Link", exact=True)
    await expect(field).to_have_value(re.compile("/invite/"))
    await eye.look(page, "guest link")
    link = await field.input_value()
    await page.keyboard.press("Escape")
    await host.leave()
    return link


async def wait_and_enter(visitor: Speaker, ann: Speaker, eye: Inspector) -> None:
    await shows(visitor, "Join General")
    await eye.look(visitor.page, "lobby")
    await knock(visitor, "Maya")
    await shows(visitor, "Nobody is in the call yet")
    await expect(visitor.page.get_by_role("meter")).to_have_attribute("data-loud", "")
    await eye.look(visitor.page, "empty call")
    await ann.join("General")
    await shows(visitor, "Waiting to be let in")
    await visitor.page.reload()
    await shows(visitor, "Waiting to be let in")
    await button(ann.page, "Settings").click()
    await expect(button(ann.page, "Let in")).to_be_visible()
    await eye.look(ann.page, "knock")
    await answer(ann, "Maya", "Let in")
    await button(ann.page, "Close settings").click()
    await visitor.is_in()
    # The guest hasn't written yet, so only their voice state can name them.
    await ann.page.reload()
    await ann.is_in()
    await ann.hears(660)
    await visitor.hears(440)
    await shared_code(ann, visitor)
    await expect(ann.voice("General", "Maya").get_by_text("Guest", exact=True)).to_be_visible()
    await eye.look(visitor.page, "guest's call")


async def chat_and_choose_devices(visitor: Speaker, ann: Speaker, eye: Inspector) -> None:
    page = visitor.page
    await button(page, "Call options").tap()
    await page.get_by_role("menu").get_by_text("Voice settings").tap()
    await expect(page.get_by_role("dialog").get_by_label("Microphone").first).to_be_visible()
    await eye.look(page, "guest's devices")
    await page.keyboard.press("Escape")
    await wait_for_history(page)
    await button(ann.page, "Show chat").click()
    await ann.say("Welcome")
    await button(page, "Show chat").tap()
    await visitor.expect_messages(["Welcome"])
    await page.locator("[data-composer]").fill("Hello")
    await button(page, "Send").tap()
    await ann.expect_messages(["Before", "Welcome", "Hello"])
    await expect(ann.page.get_by_role("article").get_by_text("Guest", exact=True)).to_have_count(1)
    await eye.look(page, "guest's chat")
    await eye.look(ann.page, "host's call")
    await page.get_by_role("article").get_by_role("button", name="ann").tap()
    await expect(page.get_by_role("slider")).to_be_visible()
    await eye.look(page, "member's card")
    await page.keyboard.press("Escape")
    await wait_for_history(page)


async def stay_as_member(visitor: Speaker, ann: Speaker, eye: Inspector, invite: str) -> None:
    page = visitor.page
    await button(page, "Stay as a member").tap()
    await page.get_by_label("Invite link").fill(invite)
    await page.get_by_label("Password", exact=True).fill(PASSWORD)
    await eye.look(page, "stay")
    await button(page, "Create account").tap()
    await expect(page).to_have_url(re.compile("/channels/"))
    await visitor.is_in()
    await ann.hears(660)
    await expect(ann.voice("General", "Maya")).to_be_visible()
    # The message of the earlier visit, whose guest was removed, keeps its tag.
    await expect(ann.voice("General", "Maya").get_by_text("Guest", exact=True)).to_have_count(0)


async def watch_a_poll(visitor: Speaker, owner: Client, channel_id: str) -> None:
    path, body = f"/channels/{channel_id}", {"poll": question(allow_multiselect=True)}
    poll_id = (await owner.post(f"{path}/messages", body)).body["id"]
    await owner.put(f"{path}/polls/{poll_id}/answers/@me", {"answer_ids": [1]})
    poll = visitor.page.get_by_role("group", name=body["poll"]["question"]["text"])
    await expect(poll).to_contain_text("Only members can vote")
    await expect(poll.get_by_role("button", disabled=False)).to_have_count(0)
    await owner.post(f"{path}/polls/{poll_id}/expire", {})
    await expect(poll).to_contain_text("1 vote")


async def test_a_visitor_on_a_phone(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner, eye = clients("ann"), Inspector()
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    channels = {
        one["type"]: one["id"] for one in (await owner.get(f"/guilds/{guild}/channels")).body
    }
    await owner.post(f"/channels/{channels[2]}/messages", {"content": "Before"})
    ann = await Speaker.come(browser, server, "ann", 440)
    link = await create_link(ann, eye)

    visitor = Speaker(await (await browser.new_context(**SMALL_PHONE)).new_page())
    refused: list[Response] = []
    visitor.page.on(
        "response", lambda reply: refused.append(reply) if reply.status >= 400 else None
    )
    await visitor.page.add_init_script(f"({MEDIA})(660)")
    await visitor.page.add_init_script(REPORT_PASSWORD_FIELD)
    await visitor.page.goto(link)
    await wait_and_enter(visitor, ann, eye)
    await chat_and_choose_devices(visitor, ann, eye)
    await watch_a_poll(visitor, owner, channels[2])
    await visitor.page.reload()
    await visitor.hears(440)
    await ann.hears(660)

    await button(ann.page, "Remove Maya").click()
    await shows(visitor, "You were removed from the call")
    await ann.hears()
    await visitor.page.reload()
    await shows(visitor, "You were removed from the call")
    assert await visitor.page.evaluate(STORED) == []
    await eye.look(visitor.page, "removed")

    await button(visitor.page, "Ask to join again").tap()
    await knock(visitor, "Maya")
    await answer(ann, "Maya", "Deny")
    await shows(visitor, "You weren't let in")
    await button(visitor.page, "Ask to join again").tap()
    await button(visitor.page, "Ask to join").tap()
    await answer(ann, "Maya", "Let in")
    await visitor.is_in()
    invite = (await owner.post(f"/channels/{channels[0]}/invites", {})).body["code"]
    await stay_as_member(visitor, ann, eye, f"{server.url}/invite/{invite}")
    assert (refused, visitor.faults, ann.faults, eye.faults) == ([], [], [], [])


async def test_an_account_keeps_its_session(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner = clients("ann")
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    channels = {
        one["type"]: one["id"] for one in (await owner.get(f"/guilds/{guild}/channels")).body
    }
    code = (await owner.post(f"/channels/{channels[2]}/invites", {"flags": 1})).body["code"]
    ann = await Speaker.come(browser, server, "ann", 440, path=f"/invite/{code}")
    await expect(ann.page).to_have_url(re.compile(f"/channels/{guild}/{channels[2]}$"))
    await button(ann.page, "Join voice").click()

    server.admin_call("create_user", {"username": "cat", "password": PASSWORD})
    cat = await Speaker.come(browser, server, "cat", 0, path="/channels/@me")
    await cat.page.goto(f"{server.url}/invite/{code}")
    await knock(cat, "Catherine")
    await expect(cat.page.get_by_text("You can still join and listen.")).to_be_visible()
    await answer(ann, "Catherine", "Let in")
    await cat.hears(440)
    await expect(button(cat.page, "Stay as a member")).to_have_count(0)
    await button(cat.page, "Disconnect").click()
    await shows(cat, "You left the call")
    await expect(ann.voice("General", "Catherine")).to_have_count(0)

    await owner.delete(f"/invites/{code}")
    await button(cat.page, "Ask to join again").click()
    await shows(cat, "This link has expired")
    await cat.page.goto(f"{server.url}/channels/@me")
    await cat.connected()
