"""The composer: what a user types goes where they see it, and nowhere else."""

import asyncio
from collections.abc import Callable
from typing import Any

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import SENT_MESSAGES, WebUser, logged_in, navigate
from tests.support.harness import Client, Server
from tests.support.samples.images import data_uri, still

Clients = Callable[[str], Client]

VIEW_CHANNEL, SEND_MESSAGES = "1024", "2048"


async def _place(client: Client) -> tuple[str, str]:
    """Return the IDs of the guild and of its first channel."""
    guild = (await client.get("/users/@me/guilds")).body[0]["id"]
    return guild, (await client.get(f"/guilds/{guild}")).body["system_channel_id"]


async def test_a_channel_that_disappears_keeps_its_draft(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Bob types while his channel is deleted or hidden, or he is kicked: nothing goes elsewhere."""
    ann, bob = clients("ann"), clients("bob")
    guild, general = await _place(ann)
    me = (await bob.get("/users/@me")).body["id"]
    created: dict[str, str] = {}
    for name in ("deleted", "hidden", "kicked"):
        created[name] = (await ann.post(f"/guilds/{guild}/channels", {"name": name})).body["id"]
    reader = await WebUser.open(browser, server, "bob")
    page, keys = reader.page, reader.page.keyboard
    for name, channel in created.items():
        await navigate(page, f"/channels/{guild}/{channel}")
        await expect(page.get_by_placeholder(f"Message #{name}")).to_be_visible()
        await keys.type(f"half a {name} ")
        if name == "deleted":
            await ann.delete(f"/channels/{channel}")
        elif name == "hidden":
            rule = {"type": 0, "allow": "0", "deny": VIEW_CHANNEL}
            await ann.put(f"/channels/{channel}/permissions/{guild}", rule)
        else:
            await ann.delete(f"/guilds/{guild}/members/{me}")
        heading = (
            "You were removed from Den" if name == "kicked" else f"#{name} is no longer available"
        )
        await expect(page.get_by_role("heading", name=heading)).to_be_focused()
        await keys.type("sentence")
        await keys.press("Enter")
        await expect(page.get_by_label("Unsent draft")).to_have_value(f"half a {name} ")
        await expect(page.locator("[data-composer]")).to_have_count(0)
    assert (await ann.get(f"/channels/{general}/messages")).body == []
    # The way on leads to a place that exists.
    await page.get_by_role("button", name="Go to direct messages").click()
    await expect(page.get_by_role("heading", name="Friends")).to_be_visible()
    assert reader.faults == []


async def test_uploads_wait_with_their_message(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Enter sends a message with its uploads; a reload goes on with them."""
    ann = clients("ann")
    guild, channel = await _place(ann)
    reader = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    page = reader.page
    picker = page.get_by_label("Files to attach")
    line: Any = await page.context.new_cdp_session(page)
    slow = {"offline": False, "latency": 0, "downloadThroughput": -1, "uploadThroughput": 5_000}
    await line.send("Network.emulateNetworkConditions", slow)
    large = {"name": "large.bin", "mimeType": "application/octet-stream", "buffer": bytes(900_000)}
    await picker.set_input_files(files=[large])  # type: ignore[list-item]
    await expect(page.get_by_role("progressbar", name="Uploading large.bin")).to_be_visible()
    await reader.say("with a file")
    await expect(page.get_by_text("Uploading large.bin:")).to_be_visible()
    await expect(page.locator("[data-composer]")).to_have_value("")
    # Text without files does not wait for it.
    await reader.say("meanwhile")
    await expect(page.locator(SENT_MESSAGES)).to_have_text(["meanwhile"])
    await line.send("Network.emulateNetworkConditions", {**slow, "uploadThroughput": -1})
    await expect(page.get_by_role("link", name="Download large.bin")).to_be_visible()
    posted = (await ann.get(f"/channels/{channel}/messages")).body
    assert [message["content"] for message in posted] == ["with a file", "meanwhile"]
    assert [attachment["filename"] for attachment in posted[0]["attachments"]] == ["large.bin"]
    # One file is uploaded before the reload, the other is not.
    small = {"name": "notes.txt", "mimeType": "text/plain", "buffer": b"cone 6"}
    await picker.set_input_files(files=[small])  # type: ignore[list-item]
    described = page.get_by_role("textbox", name="Description of notes.txt")
    await described.fill("Notes")
    await line.send("Network.emulateNetworkConditions", {**slow, "uploadThroughput": 20_000})
    await picker.set_input_files(files=[large])  # type: ignore[list-item]
    await expect(page.get_by_role("progressbar", name="Uploading large.bin")).to_be_visible()
    await page.reload()
    await reader.connected()
    await expect(described).to_have_value("Notes")
    # The browser kept a copy of the other one, whose upload continues.
    await expect(page.get_by_role("progressbar", name="Uploading large.bin")).to_be_visible()
    await page.get_by_role("button", name="Remove large.bin").click()
    await page.get_by_role("button", name="Send", exact=True).click()
    await expect(page.get_by_role("link", name="Download notes.txt")).to_be_visible()
    # A message waits for its files after a reload too. Without the copy, it says what is lost.
    await picker.set_input_files(files=[small, large])  # type: ignore[list-item]
    await expect(page.get_by_role("progressbar", name="Uploading large.bin")).to_be_visible()
    await expect(page.get_by_role("progressbar", name="Uploading notes.txt")).to_have_count(0)
    await reader.say("with two files")
    await page.reload()
    await reader.connected()
    waiting = page.locator("[data-pending]")
    await expect(waiting).to_contain_text("Uploading large.bin")
    await page.evaluate("""async () => {
        const asked = indexedDB.open("hearth-files");
        const opened = await new Promise(done => { asked.onsuccess = () => done(asked.result); });
        const change = opened.transaction("files", "readwrite");
        change.objectStore("files").clear();
        await new Promise(done => { change.oncomplete = done; });
        opened.close();
    }""")
    await page.reload()
    await reader.connected()
    await expect(waiting).to_contain_text("with two files")
    await expect(waiting).to_contain_text("Not sent. large.bin")
    await waiting.get_by_role("button", name="Discard").click()
    assert reader.faults == []
    # "Edit" puts a rejected message back into the composer, with its files.
    rejection = {"code": 50013, "message": "Missing Permissions"}
    await page.route("**/messages", lambda route: route.fulfill(status=403, json=rejection))
    await picker.set_input_files(files=[small])  # type: ignore[list-item]
    await reader.say("with notes")
    await waiting.get_by_role("button", name="Edit").click()
    await expect(page.locator("[data-composer]")).to_have_value("with notes")
    await expect(described).to_be_visible()


async def test_typed_and_pasted_text_is_sent_unchanged(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Names of emoji, cells of a spreadsheet, and letters right after Ctrl F."""
    ann = clients("ann")
    guild, channel = await _place(ann)
    created = await ann.post(
        f"/guilds/{guild}/emojis", {"name": "blobby", "image": data_uri(still())}
    )
    reader = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    page, keys = reader.page, reader.page.keyboard
    box = page.locator("[data-composer]")
    for typed, sent in (
        ("well done :tada: all", "well done 🎉 all"),
        ("look :blobby: there", f"look <:blobby:{created.body['id']}> there"),
        ("`:tada:` at 10:30:45", "`:tada:` at 10:30:45"),
    ):
        await box.press_sequentially(typed)
        await keys.press("Enter")
        await expect(page.locator("[data-pending]")).to_have_count(0)
        assert (await ann.get(f"/channels/{channel}/messages?limit=1")).body[0]["content"] == sent
    await box.press_sequentially(":smi")
    await expect(page.get_by_role("option").first).to_contain_text(":smile:")
    await box.fill("")
    # A spreadsheet adds an image of the cells. Their text is pasted, and no file.
    left = await box.evaluate(
        """area => { const data = new DataTransfer();
        data.setData('text/plain', 'Name\\tQty');
        data.items.add(new File([new Uint8Array(8)], 'image.png', { type: 'image/png' }));
        return area.dispatchEvent(new ClipboardEvent('paste',
            { clipboardData: data, bubbles: true, cancelable: true })); }"""
    )
    assert left, "the browser inserts the text"
    await expect(page.get_by_text("image.png")).to_have_count(0)
    # The keys follow each other in one step, as those of a fast typist do.
    await box.focus()
    await page.evaluate(
        """() => { const press = (key, ctrlKey) => document.activeElement.dispatchEvent(
            new KeyboardEvent('keydown', { key, ctrlKey, bubbles: true, cancelable: true }));
        press('f', true); }"""
    )
    search = page.get_by_role("combobox", name="Search in messages")
    assert await page.evaluate("document.activeElement.closest('[data-search]') !== null")
    await keys.type("kiln")
    await expect(search).to_have_value("kiln")
    await expect(box).to_have_value("")
    assert reader.faults == []


async def test_the_composer_says_why_a_message_waits(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Slow mode counts down; a full disk and missing rights are explained, and the draft stays."""
    ann, bob = clients("ann"), clients("bob")
    guild, channel = await _place(ann)
    await ann.patch(f"/channels/{channel}", {"rate_limit_per_user": 55})
    reader = await logged_in(browser, server, "bob")
    page = reader.page
    await page.clock.install()
    await page.goto(f"{server.url}/channels/{guild}/{channel}")
    await expect(page.get_by_text("Slowmode: one message every 55 seconds.")).to_be_visible()
    await reader.say("one")
    await expect(page.get_by_text("Slowmode: you can post again in 0:")).to_be_visible()
    await reader.say("two")
    await expect(page.get_by_text("This message will be sent in 0:")).to_be_visible()
    await ann.patch(f"/channels/{channel}", {"rate_limit_per_user": 0})
    await page.clock.fast_forward("01:00")
    await reader.expect_messages(["one", "two"])
    await expect(page.get_by_text("Slowmode")).to_have_count(0)
    # Bob may no longer post: his draft stays for copying.
    await page.locator("[data-composer]").fill("half a thought")
    rule = {"type": 0, "allow": "0", "deny": SEND_MESSAGES}
    await ann.put(f"/channels/{channel}/permissions/{guild}", rule)
    await expect(
        page.get_by_text("You don't have permission to send messages in #general.")
    ).to_be_visible()
    await expect(page.get_by_label("Unsent draft")).to_have_value("half a thought")
    await ann.delete(f"/channels/{channel}/permissions/{guild}")
    await expect(page.locator("[data-composer]")).to_have_value("half a thought")
    assert (await bob.get(f"/channels/{channel}/messages")).body[0]["content"] == "two"
    await asyncio.to_thread(server.stop)
    server.env["HEARTH_STORAGE_RESERVE_BYTES"] = str(60 * 10**12)
    await asyncio.to_thread(server.start)
    await reader.connected()
    await reader.say("is anybody there?")
    await expect(page.get_by_text("the server's disk is full")).to_be_visible()
    assert [fault for fault in reader.faults if "429" not in fault and "503" not in fault] == []
