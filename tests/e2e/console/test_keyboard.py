"""Finds every page of the console by its links and buttons, and uses each by keyboard alone.

The operator never gives her password. So a button that changes something opens only the question
for it, and the sample data stay.
"""

import re
from collections.abc import Callable
from pathlib import Path
from shutil import make_archive

import pytest
from playwright.async_api import Browser
from yarl import URL

from tests.support.e2e.browser import WebUser
from tests.support.e2e.console_data import seed_console
from tests.support.e2e.keyboard import Walker
from tests.support.harness import Client, Server
from tests.support.integration.console_restore import back_up
from tests.support.integration.imports import start_import, wait_for_import
from tests.support.samples.dce_export import write_export


def import_as_bob(server: Server, folder: Path) -> None:
    write_export(folder, messages=4, channels=2, people=2)
    server.admin_call("add_operator", {"user": "bob"})
    upload = make_archive(str(server.data / "imports/old"), "zip", folder)
    wait_for_import(server, start_import(server, Path(upload), "bob"), "done")


@pytest.mark.timeout(600)
async def test_the_keyboard_reaches_every_control_and_dialog(
    browser: Browser, server: Server, clients: Callable[[str], Client], tmp_path: Path
) -> None:
    await seed_console(server, clients)
    await back_up(server, tmp_path / "place")
    import_as_bob(server, tmp_path / "old")
    guild = server.admin_call("find_guild", {"guild": "Den"})["id"]
    server.admin_call("add_ban", {"guild": guild, "user": "bob"})
    await clients("bob").post(f"/guilds/{guild}/appeals", {"text": "Sorry"})
    ann = await WebUser.open(browser, server, "ann", path="/console/overview")
    walker, known, visited = Walker(ann.page), {"/console/overview"}, set[str]()
    while waiting := sorted(known - visited):
        visited.add(waiting[0])
        found = await walker.use(URL(server.url).with_path(waiting[0]))
        known |= {item for item in found if item.startswith("/console/")}
    assert not walker.faults, "\n".join(walker.faults)
    kinds = {re.sub(r"\d+", "ID", item.removeprefix("/console/")) for item in visited}
    assert kinds >= {"people/ID", "bots/ID", "imports/ID", "imports/new/dce", "backups", "log"}
    assert kinds >= {"communities/ID/authors", "communities/ID/why"}
    assert walker.dialogs >= {"Confirm it's you", "Create an account", "Add a member"}
