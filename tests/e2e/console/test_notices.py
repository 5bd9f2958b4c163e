"""Screens that explain themselves: spent operator links and take-overs."""

import json
import shutil
from pathlib import Path

import pytest
from playwright.async_api import Browser, expect

from hearth.store.backups.swap import LAST_RESULT_FILE, RecoveryPlan, save_plan
from tests.support.e2e.accessibility import axe_widths
from tests.support.e2e.browser import WebUser, navigate
from tests.support.e2e.restore import Owner
from tests.support.e2e.setup_page import visit
from tests.support.harness import PASSWORD, Server
from tests.support.integration.backups import entry_of_now
from tests.support.integration.console_restore import back_up
from tests.support.integration.maintenance import run_task, wait_for_state
from tests.support.variants import variants


@axe_widths
async def test_a_spent_operator_link_says_so_when_it_opens(
    server: Server, browser: Browser, axe_width: int
) -> None:
    old, new = (server.admin_call("create_claim_link")["link"] for _ in "ab")
    page = (await visit(browser, old)).page
    owner = Owner(page, axe_width)
    await owner.sees("This link no longer works")
    await owner.sees("hearth admin claim")
    await expect(page.get_by_label("Username")).to_be_hidden()
    await page.goto(new)  # Only the part behind the "#" differs, so the page stays.
    await page.get_by_label("Username", exact=True).fill("dan")
    await page.get_by_label("Password", exact=True).fill(PASSWORD)
    await owner.look("fresh-link")
    await page.keyboard.press("Enter")
    await page.wait_for_url(lambda url: "claim" not in url)

    late = Owner((await visit(browser, new.replace("/#", "/console#"))).page, axe_width)
    await late.sees("ask an operator for a new link")
    await late.look("spent-link")
    await late.press("Log in")
    await late.sees("Welcome back")
    assert owner.inspector.faults == late.inspector.faults == []


@pytest.mark.parametrize(
    ("doubt", "words"),
    variants(
        ("other_copy", "belongs to another copy"),
        ("owner_missing", "names the owner is damaged or missing"),
        ("backups_missing", "Check that the disk is mounted, then"),
    ),
)
@axe_widths
async def test_each_take_over_has_a_button_and_no_command(
    server: Server, browser: Browser, tmp_path: Path, doubt: str, words: str, axe_width: int
) -> None:
    await back_up(server, place := tmp_path / "place")
    file = place / "backups/owner.json"
    if doubt == "other_copy":
        file.write_text(json.dumps(json.loads(file.read_text()) | {"marks": ["other"]}))
        save_plan(
            server.data / LAST_RESULT_FILE,
            RecoveryPlan(entry=entry_of_now(), version="1", settings_lost=True),
        )
    elif doubt == "owner_missing":
        file.unlink()
    else:
        shutil.rmtree(place)
        place.mkdir()
    assert [finding["take_over"] for finding in await run_task(server, "backup")] == [doubt]
    assert [alert["take_over"] for alert in server.admin_call("list_alerts")["alerts"]] == [doubt]
    server.admin_call("add_operator", {"user": "ann"})
    page = (await WebUser.open(browser, server, "ann")).page
    owner = Owner(page, axe_width)
    for path in ("/", "/console/backups", "/console/overview"):
        if path != "/":
            await navigate(page, path)
        is_paused = doubt == "other_copy" and path != "/"
        await owner.sees("Check their destination, keys and retention" if is_paused else words)
        await expect(page.get_by_text("--take-over")).to_have_count(0)
        if path != "/":
            await expect(
                page.get_by_role("button", name="Use this destination anyway")
            ).to_be_visible()
            await owner.look(f"{doubt}-{path.rpartition('/')[2]}")
    await owner.press("Use this destination anyway")
    await owner.sees("First check how long this server keeps backups")
    await (
        page.get_by_role("dialog").get_by_role("button", name="Use this destination anyway").click()
    )
    await page.get_by_role("dialog").get_by_label("Password").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await wait_for_state(server, lambda state: not state["alerts"])
    assert owner.inspector.faults == []
