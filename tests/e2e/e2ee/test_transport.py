"""Encrypted messages on their way: through the worker, the outbox and the offline copy."""

import asyncio
from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.e2ee import encrypted_dm
from tests.support.e2e.offline import KNOWN, READY
from tests.support.harness import Client, Server

Clients = Callable[[str], Client]

CRYPTOGRAPHY_JS = """async () => {
  const urls = performance.getEntriesByType("resource").map(({name}) => name);
  const scripts = urls.filter((url) => url.endsWith(".js"));
  const texts = await Promise.all(scripts.map(async (url) => (await fetch(url)).text()));
  return scripts.filter((_, index) => /age-encryption.org|ed25519/i.test(texts[index]));
}"""


async def test_an_encrypted_dm_works_without_the_server(
    server: Server, browser: Browser, clients: Clients
) -> None:
    channel, ann, bob = await encrypted_dm(clients)
    await bob.send(channel, "from the history")
    reader = await ann.open(browser, server, channel, service_workers="allow")
    page = reader.page
    await expect(page.get_by_role("article").last).to_contain_text("from the history")
    await page.evaluate(READY)
    await page.evaluate(KNOWN, ["from the history", True])

    await asyncio.to_thread(server.stop)
    await page.reload()
    await expect(page.get_by_role("article").last).to_contain_text("from the history")
    await reader.say("written offline")
    await asyncio.to_thread(server.start)
    await reader.connected()
    await expect(page.locator("[data-pending]")).to_have_count(0)
    path = f"/channels/{channel}/messages"
    sent = (await bob.client.get(path)).body[0]
    assert bob.read(sent)["content"] == "written offline"

    await reader.say("s/offline/twice")
    await expect(page.get_by_role("article").last).to_contain_text("written twice")
    assert bob.read((await bob.client.get(path)).body[0])["revision"] == 1
    await bob.send(channel, "as an event")
    await expect(page.get_by_role("article").last).to_contain_text("as an event")

    await page.get_by_role("button", name="Settings").click()
    await reader.log_out()
    await page.evaluate("""async () => {
      const names = async () => (await indexedDB.databases()).map((one) => one.name);
      while ((await names()).includes("hearth-known")) await new Promise(requestAnimationFrame);
    }""")


async def test_a_plain_dm_loads_no_cryptography(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob = clients("bob")
    recipients = [(await clients("ann").get("/users/@me")).body["id"]]
    channel = (await bob.post("/users/@me/channels", {"recipients": recipients})).body["id"]
    await bob.post(f"/channels/{channel}/messages", {"content": "hello"})
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/@me/{channel}")
    await ann.say("hi")
    await ann.expect_messages(["hello", "hi"])
    assert await ann.page.evaluate(CRYPTOGRAPHY_JS) == []
    assert ann.page.workers == []
