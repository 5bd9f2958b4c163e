"""A failed check shows its steps, and the screens behind the password work by keyboard."""

import asyncio
from pathlib import Path
from shutil import copytree

import pytest
from playwright.async_api import Browser, Locator, expect

from tests.support.e2e.accessibility import axe_widths
from tests.support.e2e.console import TASK_MS, console
from tests.support.e2e.keyboard import _WATCHER, MAX_STOPS, Walker
from tests.support.e2e.restore import Owner
from tests.support.harness import PASSWORD, Server
from tests.support.integration.console_restore import back_up
from tests.support.services.oidc import provider


class Typist(Walker):
    """Does a task by keyboard alone, and goes through all controls on the way."""

    async def reach(self, control: Locator) -> None:
        await expect(control).to_be_enabled(timeout=TASK_MS)
        await self.rest()
        await self.tab_through(str(control))
        for _ in range(MAX_STOPS):
            if await control.and_(self.page.locator(":focus")).count():
                return
            await self.page.keyboard.press("Tab")
        pytest.fail(f"Tab does not reach {control}")

    async def choose(self, name: str) -> None:
        await self.reach(self.page.get_by_role("button", name=name, exact=True).last)
        await self.page.evaluate("keys.opener = document.activeElement")
        await self.page.keyboard.press("Enter")

    async def enter(self, label: str, text: str) -> None:
        await self.reach(self.page.get_by_role("dialog").get_by_label(label).first)
        await self.page.keyboard.type(text)
        await self.page.keyboard.press("Enter")


async def typist_at(browser: Browser, server: Server, path: str) -> Typist:
    page = await console(browser, server, path)
    await page.evaluate(_WATCHER)
    return Typist(page)


@axe_widths
async def test_a_failed_check_shows_its_steps(
    browser: Browser, seeded_data: Path, tmp_path: Path, axe_width: int
) -> None:
    with provider() as club:
        settings = club.settings(name="Club")
    server = Server(copytree(seeded_data, tmp_path / "data"), **settings)
    await asyncio.to_thread(server.start)
    try:
        server.admin_call("start_task", {"name": "doctor"})
        ann = await typist_at(browser, server, "checks")
        owner = Owner(ann.page, axe_width)
        failed = ann.page.get_by_role("listitem").filter(has_text="sso.")
        local = ann.page.get_by_role("listitem").filter(has_text="only this machine can reach")
        await local.get_by_role("button", name="Show steps").click(timeout=TASK_MS)
        await owner.sees("--listen 0.0.0.0:8080")
        await owner.look("listen")
        await ann.page.keyboard.press("Escape")
        await ann.reach(failed.get_by_role("button", name="Show steps"))
        first = server.admin_call("show_server")["tasks"]["doctor"]["started_at"]
        await owner.look("failed-check")
        await ann.press("Enter")
        await owner.sees("docs/operate/sso.md")
        await owner.look("steps")
        await ann.choose("Check again")
        await ann.enter("Password", PASSWORD)
        await expect(ann.page.get_by_role("dialog")).to_have_count(0)
        assert server.admin_call("show_server")["tasks"]["doctor"]["started_at"] != first
        assert ann.faults == owner.inspector.faults == []
    finally:
        assert await asyncio.to_thread(server.stop) == 0


async def test_the_keyboard_restores_a_backup(
    browser: Browser, seeded_data: Path, tmp_path: Path
) -> None:
    server = Server(copytree(seeded_data, tmp_path / "data"))
    await asyncio.to_thread(server.start)
    try:
        first = await back_up(server, tmp_path / "place")
        ann = await typist_at(browser, server, "backups")
        page = ann.page
        await ann.choose("Restore a backup")
        await ann.enter("Password", PASSWORD)
        await ann.enter("Private key", first["key"])
        await expect(page.get_by_role("dialog")).to_have_count(0, timeout=TASK_MS)
        await ann.choose("Restore now")
        await ann.close_dialog("the confirmation")
        await ann.choose("Restore now")
        await ann.reach(page.get_by_role("dialog").get_by_role("switch"))
        await ann.press("Space")
        await ann.choose("Replace all data")
        await expect(page.get_by_text("Restore complete.")).to_be_visible(timeout=TASK_MS)
        assert ann.faults == []
    finally:
        assert await asyncio.to_thread(server.stop) == 0
