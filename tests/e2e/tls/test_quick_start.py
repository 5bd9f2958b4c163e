"""The manual's quick start leads from its commands to a call between two people and a backup."""

import re
from pathlib import Path

from playwright.async_api import Browser, Page

from hearth.util.tcp_ports import ALLOW_LOW_PORTS
from tests.support.e2e.quick_start import PAGE, follow_quick_start
from tests.support.packages.guide import code_blocks
from tests.support.paths import ROOT


def mask(output: str) -> str:
    """Hide what differs between two servers: the code and the address."""
    return re.sub(r"(\w{4}-){3}\w{4}|[\d.]+:\d+", "…", output)


async def test_the_quick_start_works_as_written(browser: Browser, tmp_path: Path) -> None:
    screens: list[str] = []

    async def look(_: Page, name: str) -> None:
        screens.append(name)

    output = await follow_quick_start(browser, tmp_path, look)

    as_root, _, shown_output = code_blocks("1. Start Hearth", PAGE)
    assert ALLOW_LOW_PORTS in as_root.splitlines()  # Running it would change this machine.
    assert mask(shown_output) in mask(output)
    assert "Traceback" not in output
    assert screens == re.findall(r"images/(start-\w+)", (ROOT / "docs" / PAGE).read_text())
