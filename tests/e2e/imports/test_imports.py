"""The screens for importing and exporting a community."""

import asyncio
import random
import zipfile
from pathlib import Path
from shutil import copytree

from playwright.async_api import Browser, Page, Route, expect
from yarl import URL

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate
from tests.support.e2e.console import console
from tests.support.fakes.discord_api import fake_discord_thread
from tests.support.harness import PASSWORD, Server
from tests.support.samples import dce_export as dce
from tests.support.samples.dce_export import save_media, write_export
from tests.support.samples.discord_guild import sample


async def _press(page: Page, name: str, *, in_dialog: bool = False) -> None:
    within = page.get_by_role("dialog") if in_dialog else page
    await within.get_by_role("button", name=name).press("Enter")


async def _prove(page: Page) -> None:
    await page.get_by_role("dialog").get_by_label("Password").fill(PASSWORD)
    await page.keyboard.press("Enter")


async def _shows(page: Page, heading: str) -> None:
    await expect(page.get_by_role("heading", name=heading)).to_be_visible()


def _faults(reader: WebUser) -> list[str]:
    """Return the page's errors, without rejections such as the one that asks for a proof."""
    return [fault for fault in reader.faults if "status of 4" not in fault]


def _write_small_export(folder: Path) -> None:
    """Write three channels with two members, a bot, a webhook and a mention of somebody else."""
    messages = [
        dce.message(dce.id_at(0), dce.user(1, "ida"), "Hello", mentions=[dce.user(3, "gone")]),
        dce.message(dce.id_at(1), dce.user(2, "helper", isBot=True, discriminator="0042"), "Beep"),
        dce.message(dce.id_at(2), dce.user(4, "webhook", isBot=True), "News"),
        dce.message(dce.id_at(3), dce.user(5, "joe"), "Welcome"),
    ]
    for number, name in enumerate(("general", "bots", "news")):
        channel = dce.channel(dce.CATEGORY_ID + 1 + number, name)
        dce.write_channel(folder / f"{name}.json", channel, messages[number::3])


async def _erase_an_author_and_the_upload(server: Server, page: Page, eye: Inspector) -> None:
    await _press(page, "Manage authors")
    await expect(page.get_by_text("“This is me”")).to_be_visible()
    counts = "0 of 4 claimed. Includes former members, bots and anyone else"
    await expect(page.get_by_text(counts)).to_be_visible()
    await eye.look(page, "authors")
    # A tip at the edge keeps its width, wherever the previous tip stood.
    tip = page.locator(".tip")
    await tip.evaluate("tip => tip.style.left = '350px'")
    await page.get_by_role("button", name="Actions for Ida").hover()
    await expect(tip).to_be_visible()
    assert await tip.evaluate("tip => tip.offsetHeight") < 40
    await _press(page, "Actions for Ida")
    await page.get_by_role("menuitem", name="Delete all messages").press("Enter")
    await expect(page.get_by_role("dialog")).to_contain_text("An uploaded export still has them")
    await page.get_by_role("dialog").get_by_role("textbox").fill("ida")
    await _press(page, "Delete messages")
    await expect(page.get_by_text("Ida's old messages are being deleted")).to_be_visible()
    await expect(page.get_by_role("button", name="Actions for Ida")).to_have_count(0)
    await expect(page.locator("li [aria-haspopup]:focus")).to_have_count(1)
    await page.go_back()
    await _shows(page, "The export is still on the server")
    await eye.look(page, "upload")
    assert (server.data / "imports/old.zip").exists()
    await _press(page, "Delete the uploaded file")
    await _press(page, "Delete", in_dialog=True)
    await expect(page.get_by_role("button", name="Delete the uploaded file")).to_have_count(0)
    await expect(page.get_by_role("main")).to_be_focused()
    assert not (server.data / "imports/old.zip").exists()


async def test_an_uploaded_export_is_imported_unhidden_and_erased(
    server: Server, browser: Browser, tmp_path: Path
) -> None:
    _write_small_export(tmp_path / "old")
    server.admin_call("add_operator", {"user": "ann"})
    ann = await WebUser.open(browser, server, "ann")
    page, eye = ann.page, Inspector()
    await _press(page, "Add a community")
    await _press(page, "Import a community")
    await _press(page, "DiscordChatExporter")
    await page.get_by_label("Choose a folder").set_input_files(tmp_path / "old")
    await _prove(page)
    await _press(page, "Start import")
    await expect(page.get_by_role("alert")).to_contain_text("Choose who can see")
    await page.get_by_role("radio", name="Only the owner").check()
    await eye.look(page, "choice")
    await _press(page, "Start import")
    await expect(page.get_by_role("note")).to_contain_text("won't see any channels")
    counted = page.locator("dl > div", has_text="Members and bots")
    await expect(counted.locator("dd")).to_have_text("3")
    await eye.look(page, "hidden")
    await _press(page, "Invite people")
    await _press(page, "Choose channels to unhide")
    await page.get_by_role("dialog").get_by_role("switch").last.check()
    await eye.look(page, "open")
    await _press(page, "Unhide channels", in_dialog=True)
    await expect(page.get_by_role("dialog")).to_be_hidden()
    await _press(page, "Create invitation")
    await expect(page.get_by_role("button", name="Copy link")).to_be_visible()
    await page.go_back()
    await expect(page.get_by_role("note")).to_contain_text("2 channels are still hidden")
    await _press(page, "Choose channels to unhide")
    await page.get_by_role("switch", name="Select all").check()
    await _press(page, "Unhide channels", in_dialog=True)
    await expect(page.get_by_role("dialog")).to_be_hidden()
    await expect(page.get_by_role("note")).to_be_hidden()

    await _press(page, "Run again")
    await _press(page, "Start import")
    await expect(page.get_by_text("The source had no new messages")).to_be_visible()

    await page.set_viewport_size({"width": 390, "height": 800})
    await _erase_an_author_and_the_upload(server, page, eye)
    assert _faults(ann) == eye.faults == []


async def test_an_import_by_bot_pauses_follows_and_is_undone(
    browser: Browser, seeded_data: Path, tmp_path: Path
) -> None:
    """Each screen is also checked at the width of a phone."""
    eye = Inspector()
    with fake_discord_thread(sample(messages=100)) as discord:
        server = Server(Path(copytree(seeded_data, tmp_path / "data")))
        server.env |= discord.settings()
        server.start()
        try:
            server.admin_call("add_operator", {"user": "ann"})
            ann = await WebUser.open(
                browser,
                server,
                "ann",
                path="/console/imports",
                viewport={"width": 390, "height": 800},
            )
            page = ann.page
            await _press(page, "Discord, with a bot")
            old, _ = discord.token, discord.revoke()
            await page.get_by_label("Bot token").fill(old)
            await _press(page, "Connect")
            await expect(page.get_by_role("alert")).to_contain_text("token was refused")
            await page.get_by_label("Bot token").fill(discord.token)
            await _press(page, "Connect")
            await _shows(page, "Choose the community")
            await eye.look(page, "bot")
            await _press(page, discord.community.guild["name"])
            await _prove(page)
            await page.get_by_role("switch", name="Sync new messages").check()
            await eye.look(page, "check")

            # A revoked token stops the import, and a new one lets it go on.
            discord.revoke()
            await _press(page, "Start import")
            await page.get_by_label("New bot token").fill(discord.token)
            await eye.look(page, "stopped")
            await _press(page, "Resume")
            await _shows(page, "Syncing new messages")
            await _press(page, "Pause")
            await _shows(page, "The import is paused")
            await expect(page.get_by_role("button", name="Resume")).to_be_focused()
            await page.goto(f"{server.url}/console/imports")
            await expect(page.get_by_role("table")).to_contain_text("Paused")
            await eye.look(page, "list")
            await page.get_by_role("table").get_by_role("link").press("Enter")
            discord.revoke()
            await _press(page, "Resume")
            await _prove(page)
            await page.get_by_label("New bot token").fill(discord.token)
            await _press(page, "Finish import")
            await _press(page, "Finish import", in_dialog=True)
            await _shows(page, "Import complete")
            await eye.look(page, "done")
            async with page.expect_download() as report:
                await _press(page, "Download report")
            assert "Messages: " in (await (await report.value).path()).read_text()
            await _press(page, "Invite people")
            await expect(page.locator("main [aria-current=page]")).to_contain_text("Imported")
            await page.go_back()
            await _press(page, "Undo import")
            await _press(page, "Delete community")
            await _shows(page, "The import was undone")
            await _press(page, "Remove from the list")
            await expect(page).to_have_url(f"{server.url}/console/imports")
            assert server.admin_call("list_imports", {})["imports"] == []
            assert _faults(ann) == eye.faults == []
        finally:
            assert server.stop() == 0


async def test_an_owner_exports_a_community_and_another_server_imports_it(
    server: Server, browser: Browser, tmp_path: Path
) -> None:
    server.admin_call("add_operator", {"user": "ann"})
    ann = await WebUser.open(browser, server, "ann")
    page, eye = ann.page, Inspector()
    await ann.go("Den")
    await ann.say("Remember this")
    await expect(page.locator("article").filter(has_text="Remember this")).to_be_visible()
    guild = page.url.split("/")[4]
    await navigate(page, f"/settings/guild/{guild}/export")
    await _press(page, "Create export")
    await _prove(page)
    async with page.expect_download() as download:
        await _press(page, "Download")
    await (await download.value).save_as(tmp_path / "den.zip")
    await eye.look(page, "export")

    # The check fails while the community exists, and the upload stays for the next one.
    await page.goto(f"{server.url}/console/imports/new/hearth")
    await page.get_by_label("Choose files").set_input_files(tmp_path / "den.zip")
    await _prove(page)
    await _shows(page, "This source can't be imported")
    await eye.look(page, "failed")
    await _press(page, "Back to the source")
    await expect(page.get_by_role("table")).to_contain_text("den.zip")
    await eye.look(page, "files")
    other = Server(tmp_path / "other").start()
    try:
        other.admin_call("create_user", {"username": "ann", "password": PASSWORD})
        other.admin_call("add_operator", {"user": "ann"})
        page = (await WebUser.open(browser, other, "ann", path="/console/imports/new/hearth")).page
        await page.get_by_label("Choose files").set_input_files(tmp_path / "den.zip")
        await _prove(page)
        await _press(page, "Start import")
        await _press(page, "Open Den")
        await expect(page.locator("article").filter(has_text="Remember this")).to_be_visible()
    finally:
        assert other.stop() == 0
    assert _faults(ann) == eye.faults == []


async def test_an_upload_survives_a_lost_answer_and_a_closed_tab(
    server: Server, browser: Browser, tmp_path: Path
) -> None:
    folder = tmp_path / "Café"
    write_export(folder, messages=3000, channels=2, people=9)
    save_media(folder, "noise.bin", random.Random(1).randbytes(5 << 20))
    server.admin_call("add_operator", {"user": "ann"})
    page = (await WebUser.open(browser, server, "ann", path="/console/imports")).page
    offsets: list[int] = []
    third = asyncio.Event()

    async def disturb(route: Route) -> None:
        offsets.append(int(URL(route.request.url).query["offset"]) >> 20)
        if len(offsets) == 1:
            await route.fetch()
        if len(offsets) == 4:
            third.set()
        await (route.abort() if len(offsets) in (1, 4) else route.continue_())

    async def choose() -> None:
        await _press(page, "DiscordChatExporter")
        await page.get_by_label("Choose a folder").set_input_files(folder)
        await _prove(page)

    page.on("dialog", lambda dialog: dialog.accept())
    await page.route("**/console/import-uploads/*", disturb)
    await choose()
    await third.wait()
    await page.goto(f"{server.url}/console/imports")
    await choose()
    await expect(page.get_by_role("button", name="Start import")).to_be_visible(timeout=60_000)
    assert offsets == [0, 0, 2, 4, 4, 6]
    with zipfile.ZipFile(server.data / "imports/Café.zip") as packed:
        files = {name: packed.read(name) for name in packed.namelist()}
    assert files == {
        str(p.relative_to(tmp_path)): p.read_bytes() for p in folder.rglob("*.*") if p.is_file()
    }


_RECORD_VIDEO = """async () => {
    const canvas = document.createElement("canvas"), chunks = [];
    const painting = setInterval(() => canvas.getContext("2d").fillRect(0, 0, 300, 150), 20);
    const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: "video/webm" });
    recorder.ondataavailable = ({ data }) => data.size && chunks.push(data) > 3 && recorder.stop();
    await new Promise((done) => { recorder.onstop = done; recorder.start(100); });
    clearInterval(painting);
    return [...new Uint8Array(await new Blob(chunks).arrayBuffer())];
}"""


async def test_an_imported_gif_plays_and_an_old_link_leads_here(
    server: Server, browser: Browser, tmp_path: Path
) -> None:
    page = await console(browser, server, "imports/new/dce")
    folder, path = tmp_path / "old", f"/channels/{dce.GUILD_ID}/{dce.GUILD_ID + 1}"
    video = {"url": save_media(folder, "cat.webm", bytes(await page.evaluate(_RECORD_VIDEO)))}
    text, embed = (
        f"[Back](https://old.example{path})",
        {"url": "https://gif.example/a", "video": video},
    )
    message = dce.message(dce.id_at(1), dce.user(1, "eve"), text, embeds=[embed])
    dce.write_channel(folder / "a.json", dce.channel(dce.GUILD_ID + 1, "gifs"), [message])
    await page.get_by_label("Choose a folder").set_input_files(folder)
    await _prove(page)
    await page.get_by_role("radio", name="All members").check()
    await _press(page, "Start import")
    await _shows(page, "Import complete")
    await page.emulate_media(reduced_motion="no-preference")
    await _press(page, "Open Old Home")
    await expect(page.locator("article video")).to_have_js_property("videoWidth", 300)
    await expect(page.locator("article video")).to_have_js_property("paused", False)
    await expect(page.locator("article a", has_text="Back")).to_have_attribute("href", path)
