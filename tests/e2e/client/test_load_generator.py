"""The load generator of the `evening` benchmark sends what the real client sends."""

import asyncio
import json
import re
import time
from collections import Counter
from contextlib import suppress
from urllib.parse import unquote

from playwright.async_api import expect

from perf.support.evening import dataset
from perf.support.evening.page import Page, Recorder, wait_for
from perf.support.evening.wire import Connection, Link
from tests.support.e2e.browser import TIMEOUT_MS, visitor
from tests.support.harness import Client, Server

VOLATILE_FIELDS = {
    "last_channel_id",
    "last_read_id",
    "written_after_id",
    "token",
    "nonce",
    "session_id",
    "seq",
    "read_at",
    "os",
    "user_ids",
    "message_id",
}

VIEWPORT = {"width": 1280, "height": 1080}
"""The client loads older messages if few screens of them are left, and the rows' heights vary with
the time of day. At this height, half a page is clearly too few, and a whole page clearly enough."""

CONTROLS = """
  const send = WebSocket.prototype.send, wait = setTimeout, long = new Map();
  WebSocket.prototype.send = function (data) { window.socket = this; send.call(this, data); };
  window.setTimeout = (run, ms, ...rest) => {
    if (ms === 180000) return void long.set(ms, run);
    return wait(run, ms === 30000 && document.hidden ? 0 : ms, ...rest);
  };
  window.setHidden = (hidden) => {
    const visibilityState = hidden ? "hidden" : "visible";
    for (const [name, value] of Object.entries({ hidden, visibilityState }))
      Object.defineProperty(document, name, { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange", { bubbles: true }));
    if (hidden) long.get(180000)();
    else dispatchEvent(new Event("pointermove"));
  };
  window.go = (path) => {
    history.pushState(null, "", path);
    dispatchEvent(new PopStateEvent("popstate"));
  };
"""


def normalize(text):
    def mask(fields):
        if "cached_parts" in fields:  # Two people aren't in the same small communities.
            fields["cached_parts"] = len(fields["cached_parts"])
            fields.setdefault("priority", "visible")  # The page's first script leaves it out.
        return {name: "*" if name in VOLATILE_FIELDS else value for name, value in fields.items()}

    return json.dumps(json.loads(text or "null", object_hook=mask), sort_keys=True)


class Transcript(Counter):
    """Counts a client's requests and commands."""

    def request(self, method, target, headers, body):
        # Read marks that the server is slow to confirm cause more requests.
        is_repair = target.endswith(("/ack-bulk", "/unread-state"))
        if re.match(r"/$|/api/|/gateway", target) and not is_repair:
            own = sorted(name.lower() for name in headers if re.match("(?i)x-|auth", name))
            target = re.sub(r"(?<=messages/)\d+|(?<==)\d{15,}", "*", unquote(target))
            key = f"{method} {target} {own} {normalize(body)}"
            # The numbers of connection attempts and of saved channels depend on the timing.
            is_timed = target.startswith("/gateway") or "last_channel_id" in key
            self[key] = 1 if is_timed else self[key] + 1

    def command(self, text):
        op = json.loads(text)["op"]
        if op == 8:  # Their number depends on whether the member list arrives first.
            self[normalize(text)] = 1
        elif op != 1:  # Heartbeats start at a random time.
            self[normalize(text)] += 1


def record_browser(page, url):
    sent = Transcript()

    def on_socket(socket):
        sent.request("GET", socket.url[socket.url.index("/gateway") :], {}, None)
        socket.on("framesent", lambda frame: sent.command(frame))

    page.on("websocket", on_socket)
    page.on("request", lambda r: sent.request(r.method, r.url[len(url) :], r.headers, r.post_data))
    return sent


def record_generator(monkeypatch):
    sent, request, send_frame = Transcript(), Connection.request, Connection.send_frame

    def spy_request(self, method, target, headers, body=b""):
        sent.request(method, target, headers, body)
        return request(self, method, target, headers, body)

    def spy_frame(self, data, *opcode):
        if not opcode:
            sent.command(data)
        send_frame(self, data, *opcode)

    monkeypatch.setattr(Connection, "request", spy_request)
    monkeypatch.setattr(Connection, "send_frame", spy_frame)
    return sent


async def expect_equal(step, real, simulated):
    with suppress(TimeoutError):
        async with asyncio.timeout(TIMEOUT_MS / 1000):
            await asyncio.sleep(0.6)  # Shows that neither sends more.
            while real != simulated:  # noqa: ASYNC110
                await asyncio.sleep(0.1)
    assert dict(real - simulated) == dict(simulated - real), step


async def compare(browser, server, population, monkeypatch):
    """Let one person use the browser, and another do the same in the load generator."""
    tokens = [*population.tokens.values()]
    large, small = population.communities[0], population.communities[5]
    first, second, third = map(str, large.channels[:3])
    user = await visitor(browser, reduced_motion="reduce", locale="en-US", viewport=VIEWPORT)
    page = user.page
    await page.add_init_script(f"localStorage['hearth.token'] = '\"{tokens[0]}\"'; {CONTROLS}")
    real, simulated = record_browser(page, server.url), record_generator(monkeypatch)

    async def step(name, *actions):
        for action in actions:
            await action
        await wait_for(lambda: generator.is_settled, "read marks")
        await expect_equal(name, real, simulated)

    async def receive(channel):
        author = Client(server, 0, tokens[2], name="author")
        await author.post(f"/channels/{channel}/messages", {"content": "Anyone around?"})
        await author.close()

    async def switch(guild, channel):
        await page.evaluate(f"go('/channels/{guild.id}/{channel}')")
        await generator.switch(str(channel))

    async def wait_for_unread():
        await expect(page.locator(f"a[href$='/{first}'][data-unread]")).to_be_visible()
        await wait_for(lambda: generator._newest[first] > generator.marks[first], "an unread mark")

    async def react():
        await generator.react("👍")
        button = page.locator("[data-timeline] article").last.locator("[aria-pressed=false]").last
        await button.dispatch_event("click")  # Hovering would also load who has reacted.

    async def outage(end):
        recorder.expects_outage, start = True, time.monotonic()
        await asyncio.to_thread(end)
        await asyncio.to_thread(server.start)
        await wait_for(lambda: generator.ready_at > start, "a session")
        await wait_for(lambda: not recorder.planned_loads, "requests")

    await receive(third)
    async with asyncio.TaskGroup() as tasks:
        link, recorder = Link(server.port, None), Recorder()
        generator = Page(link, tokens[1], False, tasks, recorder)
        try:
            url = f"{server.url}/channels/{large.id}/{first}"
            await step("load", page.goto(url), generator.load(first))
            await step("read", receive(first))
            await step("react", react())
            await step("new channel", switch(large, second))
            await step("unread channel", switch(large, third))
            await step("message elsewhere", receive(first), wait_for_unread())
            await step("outdated channel", switch(large, first))
            await step("small community", switch(small, small.channels[0]))
            await step("cached channel", switch(large, second))
            await step("idle", page.evaluate("setHidden(true)"), generator.go_idle())
            await wait_for(lambda: generator._saved_channel == second, "the saved channel")
            await step("back", page.evaluate("setHidden(false)"), generator.come_back())
            await step("resume", page.evaluate("socket.close(4000)"), generator.reconnect())
            await step("reload", page.reload(), generator.load(second))
            await user.say("Hi")
            await wait_for(lambda: second in generator.marks and generator.is_settled, "a mark")
            await step("post", generator.type(), generator.post("Hi", "1"))
            await step("restart", outage(server.stop))
            await step("idle again", page.evaluate("setHidden(true)"), generator.go_idle())
            await step("crash", outage(server.kill))
        finally:
            generator.close()
    assert real.total() > 40


async def test_generator_matches_the_browser(browser, tmp_path, monkeypatch):
    monkeypatch.setattr("perf.support.evening.page.HIDDEN_DELAY_S", 0)
    population = await dataset.create(tmp_path / "data", 20)
    server = Server(tmp_path / "data").start()
    try:
        await compare(browser, server, population, monkeypatch)
    finally:
        server.stop()
