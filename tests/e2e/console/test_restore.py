"""An operator restores a lost server and rolls back an upgrade in the browser."""

import asyncio
import re
from pathlib import Path

import pytest
from playwright.async_api import Browser, Route, expect

from hearth import __version__
from hearth.store.backups.age import generate_private_key
from tests.support.e2e.accessibility import axe_widths
from tests.support.e2e.browser import WebUser, navigate
from tests.support.e2e.console import TASK_MS, console, prove
from tests.support.e2e.restore import Owner
from tests.support.harness import PASSWORD, Server, poll_until
from tests.support.integration.console_restore import (
    back_up,
    confirmation,
    run_restarting_step,
    step,
)
from tests.support.integration.rollback import good
from tests.support.integration.self_upgrade import MIGRATION, Machine
from tests.support.variants import variants


async def test_an_operator_restores_a_local_backup(server: Server, browser: Browser) -> None:
    server.admin_call("add_operator", {"user": "ann"})
    page = (await WebUser.open(browser, server, "ann", path="/console/overview")).page
    owner = Owner(page)
    await owner.press("I back it up another way")
    await owner.sees("Do other tools back up this server?")
    await owner.press("I back it up another way")
    await prove(page)
    await owner.sees("No alerts.")
    await navigate(page, "/console/backups")
    await expect(page.get_by_label("Other tools back up this server")).to_be_checked()
    await owner.sees("No local backups yet.")
    await owner.press("Back up now")
    await owner.sees("Passed")
    await owner.look("local")
    await owner.press("Restore a local backup")
    await expect(page.get_by_label("Private key")).to_be_hidden()
    await owner.look("local-choice")
    await owner.press("Fetch and verify")
    await owner.sees("Operators in the backup: ann.")
    await owner.press("Restore now")
    await owner.confirm("Replace all data")
    await owner.sees("The backup local/")


@pytest.mark.parametrize(("axe_width", "workers"), variants((1440, "1"), (390, "2"), (1024, "2")))
async def test_an_owner_restores_a_lost_server(
    server: Server, browser: Browser, tmp_path: Path, axe_width: int, workers: str
) -> None:
    first = await back_up(server, tmp_path / "place")
    (file := tmp_path / "hearth-backups.key").write_text(f"# A comment\n{first['key']}\n")
    new = Server(tmp_path / "new", HEARTH_SERVER_WORKERS=workers)
    await asyncio.to_thread(new.start)
    try:
        new.create_user("newcomer", PASSWORD)
        new.admin_call("add_operator", {"user": "newcomer"})
        page = (await WebUser.open(browser, new, "newcomer", path="/console/certificate")).page
        owner = Owner(page, axe_width)
        await owner.sees("docs/install/https.md")
        for name, path in (("friends", "/channels/@me"), ("welcome", "/welcome")):
            await navigate(page, path)
            await owner.sees("Replacing a lost server?")
            await owner.look(name)
        await page.get_by_role("link", name="Restore a backup").click()
        await owner.sees("Restore its backups here.")
        result = page.get_by_role("group", name="Latest result")
        await owner.look("new")
        await owner.press("Find earlier backups")
        await page.get_by_label("Path or URL", exact=True).fill(str(tmp_path / "typo"))
        await page.keyboard.press("Enter")
        await prove(page)
        await owner.sees("There are no backups in")
        await owner.look("place")
        await page.get_by_label("Path or URL", exact=True).fill(str(tmp_path / "place"))
        await page.keyboard.press("Enter")
        await expect(page.get_by_label("Private key")).to_be_focused(timeout=TASK_MS)
        await page.get_by_label("Private key").fill(generate_private_key())

        async def has_ended() -> bool:
            state = await asyncio.to_thread(new.admin_call, "show_server")
            return state["tasks"]["prepare"]["ended_at"] is not None

        async def respond_after_task(route: Route) -> None:
            response = await route.fetch()
            await poll_until(has_ended)
            await route.fulfill(response=response)

        # The dialog waits only a few seconds for the result, which a slow machine could miss.
        await page.route("**/calls/start_recovery", respond_after_task, times=1)
        await owner.press("Fetch and verify")
        await owner.sees("This key cannot decrypt")
        await expect(page.get_by_label("Private key")).to_be_focused()
        await owner.look("wrong-key")
        await page.get_by_label("Choose key file").set_input_files(file)
        await expect(page.get_by_label("Private key")).to_have_css("-webkit-text-security", "disc")
        await owner.press("Fetch and verify")
        await expect(page.get_by_role("dialog")).to_contain_text("is fetching and verifying")
        await page.get_by_role("dialog").get_by_role("button", name="Cancel").click()
        await expect(result).to_have_text(re.compile(r"^Canceled .*changed\.$"), timeout=TASK_MS)
        assert new.admin_call("show_server")["machine"]["recovery"]["prepared"] is None
        await owner.press("Find earlier backups")
        await page.get_by_label("Path or URL", exact=True).fill(str(tmp_path / "place"))
        await page.keyboard.press("Enter")
        await page.get_by_label("Choose key file").set_input_files(file, timeout=TASK_MS)
        await owner.press("Fetch and verify")
        await owner.sees("Operators in the backup: ann.")
        await expect(result).to_be_focused(timeout=TASK_MS)
        await owner.sees("If the server restarts before that, you must fetch the backup again.")
        await owner.look("ready")
        await owner.press("Restore now")
        await owner.confirm("Replace all data")
        await owner.sees("The server is restarting")
        await expect(page.get_by_role("button", name="Restore now")).to_be_hidden()
        await expect(page.get_by_text("is ready to restore")).to_be_hidden()

        await owner.sees("Restore complete. Log in with your username")
        await expect(page.get_by_text("You were logged out")).to_be_hidden()
        await owner.look("log-in")
        await page.get_by_label("Username").fill("ann", timeout=TASK_MS)
        await page.get_by_label("Password", exact=True).fill(PASSWORD)
        await page.keyboard.press("Enter")
        await owner.sees(f"The backup {first['backup']} was restored")
        await owner.sees("One last step")
        await expect(page.get_by_text("--take-over")).to_be_hidden()
        await owner.look("restored")
        await owner.press("Test your key")
        await prove(page)
        await page.get_by_label("Private key").fill(first["key"])
        await page.keyboard.press("Enter")
        await owner.sees("This key restores")
        await expect(page.get_by_role("dialog")).to_be_hidden(timeout=TASK_MS)
        await owner.press("Delete replaced data")
        await page.locator("dialog").get_by_role("button", name="Delete replaced data").click()
        await expect(page.get_by_text("The replaced data is kept")).to_be_hidden(timeout=TASK_MS)
        await expect(result).to_have_text(re.compile(r"^The replaced data was deleted [^.]*\.$"))
        await expect(result).to_be_focused()
        await page.get_by_role("link", name="Overview").click()
        await owner.press("Confirm this server's data")
        await owner.confirm("Confirm")
        await owner.sees("This server now counts as the original.")
        await expect(page.get_by_text("its original may still be in use")).to_be_hidden()
        await page.get_by_role("link", name="Operator log").click()
        await owner.sees(f"Replace all data by the backup {first['backup']} (by account ")
        assert owner.inspector.faults == []
    finally:
        assert await asyncio.to_thread(new.stop) == 0


@axe_widths
async def test_an_owner_rolls_an_upgrade_back(
    browser: Browser, tmp_path: Path, axe_width: int
) -> None:
    (tmp_path / "machine").mkdir()
    machine = Machine(tmp_path / "machine")
    server = await asyncio.to_thread(machine.serve, Server(machine.data))
    try:
        server.create_user("ann", PASSWORD)
        owner = Owner(await console(browser, server, "updates"), axe_width)
        file = machine.release("9.0.0", MIGRATION)
        good(await asyncio.to_thread(machine.run, "upgrade", file))
        await owner.sees("You can roll back to the version")
        await owner.look("upgraded")
        await owner.press("Roll back")
        await owner.confirm("Roll back")
        await prove(owner.page)
        await owner.sees(f"The server was rolled back to version {__version__}")
        await owner.look("rolled-back")
        assert owner.inspector.faults == []
    finally:
        assert await asyncio.to_thread(server.stop) == 0


async def test_an_operator_lifts_what_a_restore_has_kept(
    server: Server, browser: Browser, tmp_path: Path
) -> None:
    guild = str(server.guild("Garden", "ann")[0])
    for name in ("dana", "erin"):
        server.admin_call("create_user", {"username": name})
        server.join(int(guild), name)
    backup = await back_up(server, tmp_path / "place")
    for name in ("dana", "erin"):
        server.admin_call("add_ban", {"guild": guild, "user": name})
    server.admin_call("change_server_settings", {"values": {"discovery.enabled": False}})
    await step(server, "prepare", **backup)
    await run_restarting_step(server, "restore", **confirmation(server))
    owner = Owner(page := await console(browser, server, "backups"))
    await owner.sees("dana in Garden")
    await owner.look("restrictions")
    await owner.press("Lift: dana in Garden")
    await owner.sees("Lift this restriction?")
    await owner.press("Lift")
    await prove(page)
    await expect(page.get_by_role("cell", name="dana in Garden")).to_have_count(0)
    await page.get_by_label("Kind", exact=True).select_option("ban")
    await owner.press("Lift all")
    await owner.sees("Lift 1 restriction?")
    await owner.press("Lift all")
    await expect(page.get_by_role("cell", name="erin in Garden")).to_have_count(0)
    await expect(
        page.get_by_role("cell", name="Allow communities in Discover").first
    ).to_be_visible()
    assert server.admin_call("list_bans_as_operator", {"guild": guild})["bans"] == []
