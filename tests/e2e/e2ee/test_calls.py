"""Calls in an encrypted conversation."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.calls import MEDIA, Speaker, shared_code
from tests.support.e2e.e2ee import encrypted_dm
from tests.support.e2e.messages import button
from tests.support.harness import Client, Server


async def test_both_sides_of_a_call_share_a_code_and_hear_each_other(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    channel, first, second = await encrypted_dm(clients)
    ann = Speaker((await first.open(browser, server, channel, f"({MEDIA})(440)")).page)
    bob = Speaker((await second.open(browser, server, channel, f"({MEDIA})(880)")).page)
    await button(ann.page, "Call").click()
    await button(bob.page.get_by_role("alertdialog", name="ann is calling you"), "Answer").click()
    await shared_code(ann, bob)
    await ann.hears(880)
    await bob.hears(440)

    await ann.say("Can you hear me?")
    await bob.expect_messages(["Can you hear me?"])
    await bob.leave()
    await expect(bob.page.get_by_role("feed")).to_contain_text("started a call")
    await expect(bob.page.get_by_role("feed")).not_to_contain_text("not encrypted")
