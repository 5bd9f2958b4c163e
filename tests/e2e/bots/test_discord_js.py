"""A member uses the collapsibles, thumbnails and color pickers that discord.js builds."""

import base64
import os
from collections.abc import AsyncIterator

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Locator, Page, expect

from tests.support.conformance.discord_js import INSTALLED, JsGuildEnv, NodeProcess
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import logged_in
from tests.support.harness import Server
from tests.support.samples.images import still

pytestmark = pytest.mark.skipif(not INSTALLED, reason="discord.js is not installed")

SCREENSHOTS = os.environ.get("HEARTH_SHOTS")
PHONE, DESKTOP = 390, 1280

OVERFLOWS = "all => all.filter(one => one.scrollWidth > one.clientWidth).map(one => one.innerText)"

BOT = """
const d = await import("discord.js");
const text = (content) => new d.TextDisplayBuilder().setContent(content);
const item = (label) => new d.CollapsibleItemBuilder().setLabel(label);
const button = (id, label) => new d.ButtonBuilder().setCustomId(id).setLabel(label).setStyle(1);
const badge = (size) => new d.SectionBuilder()
  .addTextDisplayComponents(text(`Badge size ${size}`))
  .setThumbnailAccessory(new d.ThumbnailBuilder({ size }).setURL("attachment://badge.png"));
const layout = (votes) => {
  const faq = new d.CollapsibleBuilder().addItems(
    item("Rules").setExpanded(!votes).addTextDisplayComponents(text("Be **kind**.")),
    item(`Your team (${votes} votes)`)
      .setDescription("Vote for a captain, and choose the colors of the *new* shirts")
      .addActionRowComponents(new d.ActionRowBuilder().addComponents(
        button("vote", "Vote"), button("colors", "Choose colors")))
      .addSectionComponents(new d.SectionBuilder().addTextDisplayComponents(text("Training"))
        .setButtonAccessory(button("train", "Sign up for every Tuesday evening"))),
    item("Badges").addSectionComponents([0, 1, 2, 3, 4].map(badge)),
    item("History").addTextDisplayComponents(text("A season passed.\\n".repeat(80))),
  );
  if (!votes) return [faq];
  faq.spliceItems(0, 0, item("News").addTextDisplayComponents(text("Voting has begun.")));
  const box = new d.ContainerBuilder().setAccentColor(0x3f9d7a).addCollapsibleComponents(faq);
  return [text("## Spring league"), box];
};
const picker = (label, data) => new d.LabelBuilder()
  .setLabel(label).setColorPickerComponent(new d.ColorPickerBuilder(data));
const form = new d.ModalBuilder().setCustomId("shirts").setTitle("Shirts").addLabelComponents(
  picker("Shirt", { custom_id: "shirt" }).setDescription("Shown on your team's cards."),
  picker("Number", { custom_id: "number", default: 0 }),
  picker("Collar", { custom_id: "collar", default: 0x5029 }),
  picker("Sleeves", { custom_id: "sleeves", default: 0xff8800, required: false }),
);
client.on("interactionCreate", async (interaction) => {
  if (interaction.isModalSubmit()) {
    const ids = ["shirt", "number", "collar", "sleeves"];
    tell("colors", { colors: ids.map((id) => interaction.fields.getPickedColor(id)) });
    await interaction.deferUpdate();
  } else if (interaction.customId === "colors") await interaction.showModal(form);
  else await interaction.update({ components: layout(1) });
});
const files = [{ name: "badge.png", attachment: Buffer.from(values.badge, "base64") }];
const flags = d.MessageFlags.IsComponentsV2;
const sent = await channel.send({ components: layout(0), files, flags });
return sent.components[0].items[2].components.map((section) => section.accessory.data.size);
"""


@pytest_asyncio.fixture(loop_scope="session")
async def env(server: Server) -> AsyncIterator[JsGuildEnv]:
    created = JsGuildEnv(server)
    yield created
    await created.close()


async def test_a_member_uses_what_discord_js_builds(browser: Browser, env: JsGuildEnv) -> None:
    node = await env.node()
    badge = base64.b64encode(still(width=160, height=160)).decode()
    assert await env.run(node, BOT, badge=badge) == [0, 1, 2, 3, 4]
    viewport = {"width": DESKTOP, "height": 900}
    member = await logged_in(browser, env.server, env.bob.name, viewport=viewport)
    page, inspector = member.page, Inspector(DESKTOP)
    await page.goto(f"{env.server.url}/channels/{env.guild}/{env.channel}")
    await vote_by_keys(page)
    await open_a_long_item(page)
    await header(page, "Badges").click()
    assert await thumbnail_widths(page) == [80, 80, 60, 60, 44]
    await inspect(page, inspector, "collapsible")
    assert await thumbnail_widths(page) == [60, 80, 44, 60, 44]
    await page.set_viewport_size({"width": 320, "height": 844})
    await inspector.check_layout(page, "collapsible at 320")
    assert await page.get_by_role("article").get_by_role("group").evaluate_all(OVERFLOWS) == []
    await choose_colors(page, inspector, node)
    assert inspector.faults == []
    assert member.faults == []


def header(page: Page, label: str) -> Locator:
    return page.get_by_role("button", name=label, exact=True)


async def vote_by_keys(page: Page) -> None:
    await expect(header(page, "Rules")).to_have_attribute("aria-expanded", "true")
    await expect(header(page, "Vote")).to_have_count(0)
    await header(page, "Rules").focus()
    for key in ("ArrowRight", "Enter", "ArrowRight"):
        await page.keyboard.press(key)
    await expect(header(page, "Vote")).to_be_focused()
    await page.keyboard.press("Enter")
    # The edit renames the open item, adds one before it, and moves all of them into a container.
    await expect(page.get_by_role("button", name="Your team (1 votes) Vote for a")).to_be_visible()
    await expect(page.locator("article button[aria-expanded=true]")).to_contain_text(
        ["Rules", "Your team"]
    )
    await expect(header(page, "News")).to_have_attribute("aria-expanded", "false")


async def open_a_long_item(page: Page) -> None:
    await header(page, "History").click()
    await expect(page.get_by_role("group", name="History")).to_be_visible()
    await expect(header(page, "History")).to_be_in_viewport()
    await header(page, "History").press("Space")
    await expect(page.get_by_role("group", name="History")).to_have_count(0)


async def thumbnail_widths(page: Page) -> list[int]:
    images = page.get_by_role("group", name="Badges").locator("img")
    await expect(images).to_have_count(5)
    return await images.evaluate_all("images => images.map(image => image.offsetWidth)")


async def inspect(page: Page, inspector: Inspector, name: str) -> None:
    """Check the screen, and leave it at a phone's width."""
    for scheme in ("dark", "light"):
        windows = (DESKTOP, 900, scheme), (PHONE, 844, scheme)
        await inspector.look_in_windows(page, f"{name}-{scheme}", *windows, screenshots=SCREENSHOTS)


async def choose_colors(page: Page, inspector: Inspector, node: NodeProcess) -> None:
    await header(page, "Choose colors").click()
    shirt = page.get_by_role("textbox", name="Shirt", exact=True)
    await expect(page.get_by_label("Collar", exact=True)).to_have_value("#005029")
    await shirt.fill("teal")
    await page.get_by_role("button", name="Submit").click()
    await expect(shirt).to_have_accessible_description(
        "Shown on your team's cards. Enter a hex color, such as #3f9d7a."
    )
    await inspect(page, inspector, "colors")
    await page.get_by_label("Choose a color for Shirt").fill("#3f9d7a")
    await expect(shirt).to_have_value("#3f9d7a")
    await page.get_by_role("button", name="Clear selection").click()
    await page.get_by_role("button", name="Submit").click()
    assert (await node.event("colors"))["colors"] == [0x3F9D7A, 0, 0x5029, None]
    await expect(page.get_by_role("dialog")).to_have_count(0)
