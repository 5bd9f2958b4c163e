"""The main screens of a busy account: accessible, and with what matters in view."""

import pytest
import pytest_asyncio
from playwright.async_api import expect

from tests.demo.busy import make_busy
from tests.demo.community import create_demo
from tests.demo.content import MEMBER, OTHER_COMMUNITIES, OWNER
from tests.screens.tour import DEVICES, Tour
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser
from tests.support.harness import Server
from tests.support.variants import variants


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def busy(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("busy") / "data").start()
    demo = await create_demo(server)
    async with demo.online():
        await make_busy(server, demo, OWNER)
        yield server, demo
    assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


async def test_mentions_out_of_view_and_timeouts_show(busy, chromium):
    server, demo = busy
    window = {"path": demo.path("general"), "viewport": {"width": 1366, "height": 768}}
    page = (await WebUser.open(chromium, server, OWNER, **window)).page
    rail = page.get_by_role("navigation", name="Communities")
    last = rail.get_by_role("link", name=OTHER_COMMUNITIES[-1])
    below = rail.get_by_role("button", name="Mentions below")
    await expect(last).not_to_be_in_viewport()
    await below.click()
    await expect(rail.get_by_role("button", name="Mentions above")).to_be_in_viewport()
    await last.evaluate("link => link.scrollIntoView({ block: 'end' })")
    await rail.evaluate("rail => rail.scrollBy(0, -20)")  # The icon shows, but not its badge.
    await below.click()
    await expect(below).to_have_count(0)

    for place in (page.get_by_role("feed"), page.get_by_role("complementary", name="Members")):
        await expect(place.get_by_role("img", name="Timed out until").last).to_be_visible()
    await page.context.close()

    page = (await WebUser.open(chromium, server, MEMBER, **window)).page
    await expect(page.get_by_role("complementary", name="Members")).to_contain_text("Wombat")
    await expect(page.get_by_role("img", name="Timed out until")).to_have_count(0)
    await page.context.close()


@pytest.mark.timeout(300)
@pytest.mark.parametrize(("device", "scheme"), variants(("phone", "dark"), ("desktop", "light")))
async def test_each_screen_is_accessible(busy, chromium, device, scheme):
    tour = await Tour.start(chromium, *busy, DEVICES[device], scheme, "en")
    inspector = Inspector()
    async for screen in tour.walk():
        await inspector.look(tour.page, screen)
    await tour.page.context.close()
    assert "\n".join(inspector.faults) == ""
    assert tour.user.faults == []
