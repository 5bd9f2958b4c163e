"""The commands of a bot in the client: picker, fields, menus, mentions and limits."""

from collections.abc import Callable
from typing import Any

from playwright.async_api import Browser, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate
from tests.support.harness import Client, Server


def option(name: str, kind: int, description: str, **more: Any) -> dict[str, Any]:
    return {"name": name, "type": kind, "description": description, **more}


FIRE = [
    option("heat", 4, "Degrees of the kiln", required=True, min_value=600, max_value=1300),
    option("potter", 6, "The person in charge", required=True),
    option("glaze", 3, "A glaze from the shelf", autocomplete=True),
    option("speed", 3, "How fast it heats", choices=[{"name": "Slow", "value": "s"}]),
    option("report", 7, "The channel for the report", channel_types=[0]),
    option("crew", 8, "The role that helps"),
    option("plan", 11, "A picture of the shelves"),
]
COMMANDS = [
    option("kiln", 1, "The kiln", options=[option("fire", 1, "Start a firing", options=FIRE)]),
    option(
        "note",
        1,
        "Write a note",
        name_localizations={"it": "nota"},
        options=[option("text", 3, "The note", required=True)],
    ),
    option("purge", 1, "For administrators", default_member_permissions="0"),
    {"name": "Quote", "type": 3},
    {"name": "High five", "type": 2},
]


async def answer(bot: Client, kind: int = 4, **data: Any) -> Any:
    """Answer the next interaction, and return its data."""
    requested = await bot.event("INTERACTION_CREATE")
    path = f"/interactions/{requested['id']}/{requested['token']}/callback"
    assert (await bot.post(path, {"type": kind, "data": data})).status == 204
    return requested["data"]


async def press(page: Page, *keys: str) -> None:
    for key in keys:
        await page.keyboard.press(key)


async def fill_in(page: Page, bot: Client, inspector: Inspector) -> None:
    """Run `/kiln fire` with the keyboard alone."""
    keys = page.keyboard
    # A listener needs a moment before it catches the dialog for files.
    page.on("filechooser", lambda _: None)
    await keys.type("5")
    await keys.press("Enter")
    await expect(page.get_by_label("heat")).to_have_accessible_description("Enter 600 or more.")
    await expect(page.get_by_label("potter")).to_have_accessible_description(
        "This field is required."
    )
    await keys.press("ControlOrMeta+a")
    await press(page, *"900", "Tab", "a")
    await expect(page.get_by_role("option", name="ann")).to_be_visible()
    await inspector.look(page, "fields")
    await keys.press("Tab")
    requested = await answer(bot, 8, choices=[{"name": "Celadon", "value": "c1"}])
    assert requested["options"][0]["options"][-1] == {
        "type": 3, "name": "glaze", "value": "", "focused": True
    }  # fmt: skip
    await expect(page.get_by_role("option", name="Celadon")).to_be_visible()
    await press(page, "ArrowDown", "Tab", *"slow", "Tab", *"gen", "Tab", *"@every", "Tab")
    await expect(page.get_by_role("button", name="Choose a file")).to_be_focused()
    async with page.expect_file_chooser() as chooser:
        await keys.press("Enter")
    await (await chooser.value).set_files(
        {"name": "a.txt", "mimeType": "text/plain", "buffer": b"a"}
    )
    await expect(page.get_by_role("button", name="Remove a.txt")).to_be_visible()
    await press(page, "Tab", "Tab", "Enter")


async def limit(ann: WebUser, guild: str, inspector: Inspector) -> None:
    """Give `/purge` to Bob, and keep `/note` for another channel."""
    page = ann.page
    await page.get_by_role("button", name="Command permissions").click()
    await page.get_by_label("Permissions for").select_option(label="/note")
    await page.get_by_role("button", name="Add channel").click()
    await page.get_by_role("menuitem", name="#General", exact=True).click()
    await expect(page.get_by_text("can use /note. This applies only in #General.")).to_be_visible()
    await page.get_by_label("Permissions for").select_option(label="/purge")
    await page.get_by_role("combobox", name="Add member").fill("bo")
    await page.get_by_role("option", name="bob").click()
    # The changes outlive the page.
    await page.get_by_role("link", name="Bans").click()
    await page.get_by_role("link", name="Integrations").click()
    await page.get_by_role("link", name="Bots", exact=True).click()
    await expect(page.get_by_text("Only bob and administrators can use /purge.")).to_be_visible()
    await expect(page.get_by_role("button", name="Save permissions")).to_be_in_viewport()
    await inspector.look(page, "limits")
    await page.get_by_role("button", name="Save permissions").click()
    await expect(page.get_by_text("Permissions saved.")).to_be_visible()
    await navigate(page, f"/settings/guild/{guild}/audit")
    await expect(page.get_by_text("changed helper's command permissions")).to_have_count(2)
    assert ann.faults == []


async def test_a_member_uses_commands(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    ann_id = (await ann.get("/users/@me")).body["id"]
    bob = await WebUser.open(browser, server, "bob", locale="it-IT")
    page, inspector = bob.page, Inspector()
    await bob.go("Den")
    composer, offered = page.locator("[data-composer]"), page.get_by_role("option")
    of_bots = offered.filter(has_not_text="Built-in").locator("b")
    bot = server.bot("helper", "ann", int(guild))
    try:
        await bot.connect()
        # Commands appear in an open picker, in the reader's language, and only those for Bob.
        await composer.fill("/")
        path = f"/applications/{bot.id}/commands"
        note = (await bot.put(path, COMMANDS)).body[1]
        await expect(of_bots).to_have_text(["/kiln fire", "/nota"])
        await inspector.look(page, "picker")
        await page.keyboard.type("fire\n")
        await fill_in(page, bot, inspector)
        data = await answer(bot, content=f"Fired. Add a </note:{note['id']}>.")
        (file,) = data["resolved"]["attachments"]
        values = [option["value"] for option in data["options"][0]["options"]]
        assert values == [900, ann_id, "c1", "s", channel, guild, file]
        await expect(composer).to_be_focused()

        # A mention opens its command. The bot changes the command, and the text stays.
        await page.get_by_role("button", name="/note").click()
        await page.get_by_label("text required").fill("cone 6")
        await bot.patch(f"{path}/{note['id']}", {"description": "Keep a note"})
        await expect(page.get_by_text("The bot has changed this command.")).to_be_visible()
        await page.keyboard.press("Enter")
        assert (await answer(bot, content="Noted."))["options"][0]["value"] == "cone 6"

        await page.get_by_text("Noted.", exact=True).click(button="right")
        await page.get_by_role("menuitem", name="Apps").press("ArrowRight")
        await expect(page.get_by_role("menuitem", name="Quote")).to_be_focused()
        await press(page, "ArrowLeft", "ArrowRight", "Enter")
        (message,) = (await answer(bot, content=f"<@{ann_id}>"))["resolved"]["messages"].values()
        assert message["content"] == "Noted."
        await page.get_by_role("button", name="@ann").click()
        await page.get_by_role("dialog").get_by_role("button", name="More").click()
        await page.get_by_role("menuitem", name="Apps").click()
        await page.get_by_role("menuitem", name="High five").click()
        assert (await answer(bot, content="Clap."))["target_id"] == ann_id

        await composer.fill("/nota cone 10")
        await expect(page.get_by_label("text required")).to_have_value("cone 10")
        await page.keyboard.press("Escape")
        await page.get_by_role("dialog").get_by_role("button", name="Discard").click()
        await expect(composer).to_be_focused()
        await expect(composer).to_have_value("")

        await page.keyboard.type("/kiln fire heat:900 speed:Slow")
        await expect(page.get_by_label("heat required")).to_have_value("900")
        await expect(page.get_by_role("combobox", name="speed")).to_have_value("Slow")
        await press(page, "Escape", "Escape")
        await page.get_by_role("dialog").get_by_role("button", name="Discard").click()

        await composer.fill("/purge all:yes")
        await page.keyboard.press("Enter")
        await expect(page.get_by_text("You can't use /purge here.")).to_be_visible()
        await expect(composer).to_have_value("/purge all:yes")

        await composer.fill("/")
        owner = await WebUser.open(browser, server, "ann", path=f"/settings/guild/{guild}/bots")
        await limit(owner, guild, inspector)
        await expect(of_bots).to_have_text(["/kiln fire", "/purge"])
    finally:
        await bot.close()
    assert inspector.faults + bob.faults == []
