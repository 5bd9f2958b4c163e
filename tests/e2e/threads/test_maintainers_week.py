"""A week of a project's maintainer, ann, who turns her users' questions into knowledge.

Each feature has its own tests. This one does them in a row, with a mouse and on a phone.
"""

import asyncio
import re
from dataclasses import dataclass
from typing import Any

import pytest
from playwright.async_api import Browser, Locator, Page, expect

from tests.support.e2e.browser import WebUser, navigate, visitor, wait_for_history, wait_indexed
from tests.support.e2e.messages import button, guild_and_channel, post_files
from tests.support.e2e.phone import PHONE
from tests.support.harness import Client, Server

SCREENS: dict[str, Any] = {"mouse": {"viewport": {"width": 1440, "height": 900}}, "touch": PHONE}
MANAGE_THREADS = 1 << 34

CRASH = "The build crashes on Windows"
DUPLICATE = "Error when I build"
CONTENTS = "How do I add a table of contents?"
PRINTING = "Printing a book"
TRACE = "\n".join(f'  File "stage_{line}.py", line {line}, in run' for line in range(46))
FIX = "Set PYTHONUTF8=1, as in #1234."
FAQ = """# Setup FAQ
Install it with pip.

| Release | Python |
| --- | --- |
| 2.4 | 3.11 |

- [ ] Read the manual"""

FIRST_WORD_JS = """(text) => {
  const node = document.createTreeWalker(text, NodeFilter.SHOW_TEXT).nextNode();
  getSelection().setBaseAndExtent(node, 0, node, node.data.indexOf(" "));
}"""
"""Selects an element's first word. Playwright can't drag a phone's selection handles."""


@dataclass
class Week:
    """The community, ann's page, and both people's API clients."""

    server: Server
    browser: Browser
    screen: dict[str, Any]
    ann: Client
    bob: Client
    user: WebUser
    ids: dict[str, str]
    """The guild, its channels and its posts, by name."""

    @property
    def page(self) -> Page:
        return self.user.page

    @property
    def titles(self) -> Locator:
        return self.page.get_by_role("main").get_by_role("heading", level=3)

    def path(self, name: str) -> str:
        return f"/channels/{self.ids['guild']}/{self.ids[name]}"

    def message(self, text: str) -> Locator:
        """Return the newest message with a text. An answer also shows under its question."""
        return self.page.locator("[data-timeline] article").filter(has_text=text).last

    def card(self, title: str) -> Locator:
        return self.page.get_by_role("main").get_by_role("listitem").filter(has_text=title)

    async def open(self, name: str) -> None:
        await navigate(self.page, self.path(name))

    async def open_post(self, title: str) -> None:
        await self.open("support")
        await self.card(title).get_by_role("link").click()

    async def create_post(self, author: Client, forum: str, title: str, text: str) -> None:
        body = {"name": title, "message": {"content": text}}
        self.ids[title] = (await author.post(f"/channels/{self.ids[forum]}/threads", body)).body[
            "id"
        ]

    async def write(self, author: Client, channel: str, text: str) -> None:
        await author.post(f"/channels/{self.ids[channel]}/messages", {"content": text})


async def pick(page: Page, item: str) -> None:
    """Choose an item of the open menu, which may have folded it away."""
    await expect(page.get_by_role("menu")).to_be_visible()
    wanted = page.get_by_role("menuitem", name=item, exact=True)
    if not await wanted.count():
        await page.get_by_role("menuitem", name="More", exact=True).click()
    await wanted.click()


async def use_message_menu(message: Locator, item: str) -> None:
    await message.locator("[data-text]").first.scroll_into_view_if_needed()
    await message.click(button="right", position={"x": 4, "y": 8})
    await pick(message.page, item)


async def use_post_menu(page: Page, item: str) -> None:
    await button(page, "Post options").click()
    await pick(page, item)


async def set_up_the_project(server: Server, ann: Client, bob: Client) -> dict[str, str]:
    """Create a public forum for questions, one for the FAQ, and a way to reach the moderators."""
    server.admin_call("change_server_settings", {"values": {"archive.enabled": True}})
    guild, general = await guild_and_channel(ann)
    ids = {"guild": guild, "general": general}
    for name in ("support", "faq"):
        forum = {"name": name, "type": 15, "questions": name == "support"}
        ids[name] = (await ann.post(f"/guilds/{guild}/channels", forum)).body["id"]
    await ann.put(f"/channels/{ids['support']}/archive", {"published": True})
    for writer in (ann, bob):
        await writer.put(f"/users/@me/archive-consents/{guild}", {"choice": "all"})
    await ann.patch(f"/guilds/{guild}", {"issue_url": "https://bugs.example/{number}"})
    role = {"name": "Maintainers", "permissions": str(MANAGE_THREADS)}
    role_id = (await ann.post(f"/guilds/{guild}/roles", role)).body["id"]
    ann_id = (await ann.get("/users/@me")).body["id"]
    await ann.put(f"/guilds/{guild}/members/{ann_id}/roles/{role_id}")
    await ann.put(f"/guilds/{guild}/contact", {"channel_id": general, "role_id": role_id})
    return ids


async def share_an_faq(week: Week) -> None:
    await week.create_post(week.ann, "faq", "Setup FAQ", FAQ)
    await week.open("faq")
    await expect(week.card("Setup FAQ")).to_contain_text("3.11")
    await expect(week.card("Setup FAQ")).not_to_contain_text("|")
    await week.card("Setup FAQ").get_by_role("link").click()
    await use_message_menu(week.message("Install it"), "Make shared page")
    await week.page.get_by_role("dialog").get_by_text("@everyone").click()
    await button(week.page, "Make shared page").click()
    await expect(week.message("Install it")).to_contain_text("Shared page")


async def read_a_table_and_tick_a_task(week: Week) -> None:
    faq = week.message("Install it")
    await expect(faq.get_by_role("cell")).to_have_text(["2.4", "3.11"])
    await faq.get_by_role("checkbox", name="Read the manual").click()
    await expect(faq).to_contain_text("Last edited by ann")
    await expect(faq.get_by_role("checkbox")).to_be_checked()


async def see_a_users_edit_in_the_history(week: Week) -> None:
    path = "/channels/{0}/messages/{0}".format(week.ids["Setup FAQ"])
    current = (await week.bob.get(path)).body
    edited = current["content"].replace("pip", "pipx")
    await week.bob.patch(
        path, {"content": edited, "page_version_id": current["page"]["version_id"]}
    )
    await expect(week.message("Install it")).to_contain_text("Last edited by bob")
    await button(week.message("Install it"), "History").click()
    history = week.page.get_by_role("dialog", name="Page history")
    await expect(history.locator("ins")).to_contain_text("pipx")
    await week.page.keyboard.press("Escape")


async def find_unanswered_posts(week: Week) -> None:
    await week.create_post(week.bob, "support", CRASH, f"Since today:\n```\n{TRACE}\n```")
    await week.write(week.ann, CRASH, FIX)
    await week.create_post(week.bob, "support", CONTENTS, "Nothing that I try works.")
    await week.write(week.bob, CONTENTS, "Anyone?")
    await week.open("support")
    await expect(week.card(CRASH).get_by_role("img", name="Last reply by ann")).to_be_visible()
    await button(week.page, "Unanswered").click()
    await expect(week.titles).to_have_text([CONTENTS])
    await week.card(CONTENTS).get_by_role("link").click()
    await expect(week.message("Anyone?")).to_be_visible()


async def quote_a_part(week: Week) -> None:
    page, question = week.page, week.message("Nothing that I try")
    if week.screen is PHONE:
        await use_message_menu(question, "Quote")
        await page.get_by_role("dialog").locator("[data-text]").evaluate(FIRST_WORD_JS)
        await button(page, "Quote selection").click()
    else:
        await question.locator("[data-text]").dblclick(position={"x": 8, "y": 8})
        await button(page, "Quote").click()
    await expect(page.locator("[data-composer]")).to_have_value("> Nothing\n")


async def send_a_canned_reply(week: Week) -> None:
    page, composer = week.page, week.page.locator("[data-composer]")
    await composer.fill("/reply faq")
    await page.get_by_role("option", name="Setup FAQ").click()
    await expect(composer).to_have_value(re.compile("Install it with pipx"))
    await week.user.say(await composer.input_value())
    await expect(week.message("Install it with pipx")).to_be_visible()
    await wait_for_history(page)
    await page.go_back()
    await expect(button(page, "Unanswered")).to_have_attribute("aria-pressed", "true")
    await expect(page.get_by_text("No unanswered posts.")).to_be_visible()
    await button(page, "Unanswered").click()


async def unfold_a_stack_trace(week: Week) -> None:
    await week.open_post(CRASH)
    await button(week.page, "Show all 46 lines").click()
    await button(week.page, "Show less").click()


async def find_an_issue_number_linked(week: Week) -> None:
    link = week.message("PYTHONUTF8").get_by_role("link", name="#1234")
    await expect(link).to_have_attribute("href", "https://bugs.example/1234")


async def mark_as_solved(week: Week) -> None:
    await use_message_menu(week.message("PYTHONUTF8"), "Mark as answer")
    await expect(week.message("PYTHONUTF8").get_by_text("Answer", exact=True)).to_be_visible()
    await week.open("support")
    await expect(week.card(CRASH)).to_contain_text("Solved")
    await button(week.page, "Solved").click()
    await expect(week.titles).to_have_text([CRASH])
    await button(week.page, "Solved").click()


async def move_a_question_out_of_the_chat(week: Week) -> None:
    page = week.page
    consent = f"/users/@me/archive-consents/{week.ids['guild']}"
    await week.bob.put(consent, {"choice": "new"})
    for text in ("Can I print my book?", "I mean on paper."):
        await week.write(week.bob, "general", text)
    await week.open("general")
    await use_message_menu(week.message("Can I print"), "Select")
    await week.message("on paper").get_by_role("checkbox").click()
    await button(page, "Move").click()
    dialog = page.get_by_role("dialog", name="Move 2 messages")
    await dialog.get_by_role("button", name=re.compile("^support")).click()
    await dialog.get_by_label("Title").fill(PRINTING)
    await button(dialog, "Move").click()
    await expect(dialog.get_by_role("alert")).to_contain_text("won't appear there")
    assert "409" in week.user.faults.pop()  # The browser logs the server's request to confirm.
    await button(dialog, "Move anyway").click()
    await button(page, f"View in “{PRINTING}”").click()
    await expect(page.get_by_role("heading", level=1)).to_have_text(PRINTING)
    await expect(week.message("Can I print")).to_contain_text("bob")
    await expect(page.get_by_text("Not on the web")).to_be_visible()
    await expect(week.message("on paper")).to_be_visible()
    await week.bob.put(consent, {"choice": "all"})


async def merge_a_duplicate(week: Week) -> None:
    await week.create_post(week.bob, "support", DUPLICATE, "It stops with an encoding error.")
    await week.open_post(DUPLICATE)
    await use_post_menu(week.page, "Move or merge…")
    dialog = week.page.get_by_role("dialog")
    await dialog.get_by_role("button", name=CRASH).click()
    await button(dialog, "Merge").click()
    await button(week.page, f"View in “{CRASH}”").click()
    await expect(week.page.get_by_role("heading", level=1)).to_have_text(CRASH)
    await expect(week.message("encoding error").get_by_title("Original poster")).to_be_visible()
    await week.open("support")
    await expect(week.card(DUPLICATE)).to_contain_text(f"Merged into “{CRASH}”")


async def find_a_long_log(week: Week) -> None:
    log = b"compiling\n" * 2000 + b"fatal: glyphcache is corrupt\n"
    await post_files(week.bob, week.ids[CONTENTS], {"message.txt": (log, "text/plain")})
    await wait_indexed(week.ann, f"/guilds/{week.ids['guild']}", 1, content="glyphcache")
    await week.open("support")
    await week.page.get_by_role("searchbox", name="Search posts").fill("glyphcache")
    await expect(week.titles).to_have_text([CONTENTS])
    await week.page.get_by_role("searchbox", name="Search posts").fill("encoding")
    await expect(week.card(CRASH).locator("mark")).to_have_text("encoding")


async def share_a_public_link(week: Week) -> None:
    await week.open_post(CRASH)
    await week.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    await use_post_menu(week.page, "Copy link")
    await expect(week.page.get_by_text("Copied")).to_be_visible()
    link = await week.page.evaluate("navigator.clipboard.readText()")
    stranger = (await visitor(week.browser, **week.screen)).page
    await stranger.goto(link)
    await expect(stranger).to_have_url(re.compile(f"/archive/.*{week.ids[CRASH]}"))
    await expect(stranger.get_by_text("PYTHONUTF8").first).to_be_visible()
    await stranger.close()


async def export_a_thread(week: Week) -> None:
    async with week.page.expect_download() as started:
        await use_post_menu(week.page, "Save as text")
    saved = await (await started.value).path()
    text = await asyncio.to_thread(saved.read_text)
    assert text.index("stage_45.py") < text.index(FIX) < text.index("encoding error")


async def keep_the_answer_of_a_deleted_question(week: Week) -> None:
    await week.bob.delete("/channels/{0}/messages/{0}".format(week.ids[CRASH]))
    await expect(week.message("Since today")).to_have_count(0)
    await expect(week.page.get_by_role("region", name="Answer")).to_contain_text("PYTHONUTF8")


async def answer_a_ticket(week: Week) -> None:
    path = f"/channels/{week.ids['guild']}/{week.ids['general']}"
    bob = await WebUser.open(week.browser, week.server, "bob", path=path, **week.screen)
    if week.screen is PHONE:
        await bob.page.locator("[data-back]").click()
    await bob.page.locator("button[aria-haspopup=menu]", has_text="Den").click()
    await pick(bob.page, "Contact the moderators")
    form = bob.page.get_by_role("dialog")
    await form.get_by_label("Subject").fill("A leaked password")
    await form.get_by_role("textbox", name="Message").fill("My log has my password in it.")
    await button(form, "Send").click()
    await expect(bob.page.get_by_role("article").filter(has_text="My log has")).to_be_visible()

    await expect(week.page.get_by_text("1 request to the moderators is waiting")).to_be_visible()
    await button(week.page, "Review").click()
    await expect(week.message("My log has")).to_be_visible()
    await week.user.say("I have removed it.")
    await expect(bob.page.get_by_role("article").filter(has_text="removed it")).to_be_visible()
    assert bob.faults == []


STEPS = (
    share_an_faq,
    read_a_table_and_tick_a_task,
    see_a_users_edit_in_the_history,
    find_unanswered_posts,
    quote_a_part,
    send_a_canned_reply,
    unfold_a_stack_trace,
    find_an_issue_number_linked,
    mark_as_solved,
    move_a_question_out_of_the_chat,
    merge_a_duplicate,
    find_a_long_log,
    share_a_public_link,
    export_a_thread,
    keep_the_answer_of_a_deleted_question,
    answer_a_ticket,
)


@pytest.mark.usefixtures("input_device")
@pytest.mark.parametrize(
    ("input_device", "screen"), SCREENS.items(), ids=["desktop", "phone"], indirect=["input_device"]
)
async def test_a_maintainers_week(
    server: Server, browser: Browser, clients: Any, screen: dict[str, Any]
) -> None:
    ann, bob = clients("ann"), clients("bob")
    ids = await set_up_the_project(server, ann, bob)
    path = f"/channels/{ids['guild']}/{ids['general']}"
    user = await WebUser.open(browser, server, "ann", path=path, **screen)
    week = Week(server, browser, screen, ann, bob, user, ids)
    for step in STEPS:
        await step(week)
        assert user.faults == [], step.__name__
