"""When a login proxy's session expires, the page leads to its login, and keeps what was written."""

import re

import pytest
from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.login_proxy import CHALLENGES, LoginProxy
from tests.support.harness import Server, poll_until
from tests.support.variants import variants


@pytest.mark.parametrize("challenge", variants(*CHALLENGES))
async def test_a_new_login_keeps_drafts_and_unsent_messages(
    server: Server, browser: Browser, challenge: str
) -> None:
    async with LoginProxy(server.port, challenge) as proxy:
        ann = await WebUser.open(browser, server, "ann", url=proxy.url, service_workers="allow")
        page = ann.page
        await ann.go("Den")
        await poll_until(lambda: page.evaluate("navigator.serviceWorker.controller !== null"))
        address = page.url
        log_in_again = page.get_by_role("button", name="Log in again")
        composer = page.locator("[data-composer]")

        proxy.is_expired = True  # The gateway stays open, as with real proxies.
        await ann.say("unsent")
        await composer.fill("a draft")
        await expect(page.get_by_text("will be sent after you log in again")).to_be_visible()
        await log_in_again.click()
        await page.get_by_role("link", name="Continue").click()
        await ann.expect_messages(["unsent"])
        await expect(page.locator("[data-pending]")).to_have_count(0)
        await expect(composer).to_have_value("a draft")
        assert page.url == address
        assert proxy.logins == 1

        proxy.is_expired = True  # Now only the gateway notices, and another tab logs in.
        proxy.drop_connections()
        await expect(log_in_again).to_be_visible(timeout=20_000)
        await expect(page.get_by_text(re.compile("been offline"))).to_have_count(0)
        proxy.is_expired = False
        await page.evaluate("dispatchEvent(new Event('focus'))")
        await expect(log_in_again).to_have_count(0)
        await ann.connected()
        await page.context.close()
