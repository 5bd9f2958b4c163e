"""`make demo` starts, and its untidy community looks right on a phone."""

import re
import signal
import subprocess
import sys

import pytest
from playwright.async_api import expect

from tests.demo.content import COMMUNITY, MEMBER
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate
from tests.support.harness import STOP_TIMEOUT_S, reserve_port

RAW_MARKUP = re.compile(r"<[@#:]|<t:|\d{17}|\*\*|:warning:|\]\(")

LAST_TEXTS = {
    "general": "That sunset",
    "photos": "saved the world",
    "alerts": "Status page",
    "formatting": "HTML stays text",
    "help": "How do I format",
}


@pytest.fixture
def demo_url(tmp_path_factory, monkeypatch):
    tmp_path = tmp_path_factory.mktemp("demo")  # The path of a Unix socket has at most 107 bytes.
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    url = f"http://127.0.0.1:{(port := reserve_port())}"
    command = sys.executable, "-m", "tests.demo", "--port", str(port)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as demo:
        try:
            assert any(url in line for line in demo.stdout)
            yield url
        finally:
            demo.send_signal(signal.SIGTERM)
            assert demo.wait(STOP_TIMEOUT_S) == 0
    assert not any(tmp_path.iterdir())


async def test_the_demo_shows_no_raw_markup(browser, demo_url):
    context = await browser.new_context(
        bypass_csp=True, service_workers="block", reduced_motion="reduce"
    )
    member, inspector = WebUser(page := await context.new_page()), Inspector()
    await page.goto(f"{demo_url}/login")
    await member.log_in(MEMBER)
    await member.go(COMMUNITY)
    links = page.locator("nav a")
    paths = [await links.filter(has_text=name).get_attribute("href") for name in LAST_TEXTS]
    await inspector.look(page, "channel list")
    await page.set_viewport_size({"width": 390, "height": 844})
    for path, text in zip(paths, LAST_TEXTS.values(), strict=True):
        await navigate(page, path)
        await expect(page.locator("main")).to_contain_text(text)
        await expect(page.locator("main")).not_to_contain_text(RAW_MARKUP)
        await inspector.look(page, text)
    assert not inspector.faults, "\n".join(inspector.faults)
    assert member.faults == []
