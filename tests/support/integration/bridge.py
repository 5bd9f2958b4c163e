"""A bridged community. A second Hearth behind `DiscordFront` plays Discord."""

import asyncio
import json
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator
from contextlib import asynccontextmanager, contextmanager
from datetime import UTC, datetime, timedelta
from itertools import count
from pathlib import Path
from time import monotonic
from typing import Any

import aiohttp

from hearth.core.imports.bridge.ports import BRIDGE_PERMISSIONS
from tests.support.fakes.discord_front import DiscordFront, discord_front
from tests.support.harness import PASSWORD, Client, Server, backoff
from tests.support.integration.discord_import import BotImport, got, history

TIMEOUT_S = 60.0

POLL = {"question": {"text": "Tea?"}, "answers": [{"poll_media": {"text": "Yes"}}]}

_numbers = count()


@contextmanager
def running_discord(folder: Path) -> Generator[tuple[Server, DiscordFront]]:
    """Run the stand-in for Discord."""
    old = Server(folder / "discord").start()
    try:
        with discord_front(old.url) as front:
            front.window_s = 0.1
            yield old, front
    finally:
        old.stop()


async def call(who: Client, method: str, path: str, body: Any = None, **more: Any) -> Any:
    """Send a request that must succeed."""
    response = await who.call(method, path, json=body, **more)
    assert response.status < 300, (path, response.body)
    return response.body


async def say(who: Client, channel: int | str, text: str, file: bytes = b"", **more: Any) -> Any:
    """Send a message."""
    path, body = f"/channels/{channel}/messages", {"content": text, **more}
    if not file:
        return await call(who, "POST", path, body)
    form = aiohttp.FormData({"payload_json": json.dumps(body)}, quote_fields=False)
    form.add_field("files[0]", file, filename="résumé.txt")
    return await call(who, "POST", path, data=form)


def path_of(message: Any) -> str:
    """Return a message's route."""
    return f"/channels/{message['channel_id']}/messages/{message['id']}"


async def edit(who: Client, message: Any, text: str | None) -> None:
    """Edit a message, or delete it."""
    method, body = ("DELETE", None) if text is None else ("PATCH", {"content": text})
    await call(who, method, path_of(message), body)


async def eventually(read: Callable[[], Awaitable[Any]], check: Callable[[Any], Any]) -> Any:
    """Return the first true result of `check`, or fail with the last value."""
    deadline = monotonic() + TIMEOUT_S
    for delay_s in backoff(0.03):
        if result := check(value := await read()):
            return result
        assert monotonic() < deadline, value
        await asyncio.sleep(delay_s)


async def find(who: Client, channel: int | str, text: str) -> Any:
    """Wait for a message that contains a text."""
    return await eventually(
        lambda: history(who, channel),
        lambda page: next((each for each in page if text in each["content"]), None),
    )


async def shows(who: Client, channel: int | str, prefix: str, expected: str) -> None:
    """Wait until the messages with a prefix are exactly the words of `expected`."""

    async def read() -> list[str]:
        texts = (each["content"] for each in await history(who, channel) if each["type"] in (0, 19))
        return [text for text in texts if text.startswith(prefix)]

    await eventually(read, lambda texts: texts == expected.split())


async def fails(who: Client, message: Any, reason: str) -> None:
    """Wait until a message says why it isn't on Discord."""
    await eventually(lambda: got(who, path_of(message)), lambda it: it.get("bridge") == reason)


async def has_title(who: Client, thread: str, name: str) -> None:
    """Wait until a thread has a title."""
    await eventually(lambda: who.get(f"/channels/{thread}"), lambda it: it.body.get("name") == name)


async def is_refused(who: Client, message: Any) -> None:
    """Wait until the bot has marked a message on Discord as refused."""
    await eventually(
        lambda: got(who, path_of(message)), lambda it: "🚫" in str(it.get("reactions"))
    )


async def time_out(it: "Bridge", owner: Client, user: Client, hours: int) -> None:
    """Start or end a timeout."""
    until = (datetime.now(UTC) + timedelta(hours=hours)).isoformat() if hours else None
    body = {"communication_disabled_until": until}
    await call(owner, "PATCH", f"{it.at}/members/{user.id}", body)


class Bridge:
    """On Discord, `mod` owns the guild of `dan` and `eve`. In Hearth, `ann` owns that of `bob`."""

    def __init__(self, old: Server, front: DiscordFront, new: Server) -> None:
        self.old, self.front, self.new, self.number = old, front, new, next(_numbers)
        names = [f"{name}{self.number}" for name in ("mod", "dan", "eve", "ann", "bob", "mover")]
        self.mod, self.dan, self.eve = map(old.create_user, names[:3])
        self.ann, self.bob = new.create_user(names[3], PASSWORD), new.create_user(names[4])
        self.guild, self.text = old.guild("Den", self.mod.name)
        self.bot = old.bot(names[5], self.mod.name, self.guild, BRIDGE_PERMISSIONS)
        self.at, self.forum = f"/guilds/{self.guild}", 0
        self.run: BotImport

    async def follow(self) -> None:
        """Import the guild, with a forum and a message of each member."""
        forum = await call(self.mod, "POST", f"{self.at}/channels", {"name": "help", "type": 15})
        self.forum = int(forum["id"])
        for who, text in ((self.dan, "old-dan"), (self.eve, "old-eve")):
            self.old.join(self.guild, who.name)
            await say(who, self.text, text)
        self.run = BotImport(self.new, self.ann, token=self.bot.token)
        await self.run.reach("checked")
        await self.run.step("start", "following", follow=True)
        self.new.join(self.guild, self.bob.name)

    async def pick(
        self, channel: int = 0, state: str = "live", reason: str | None = None, **more: Any
    ) -> Any:
        """Turn a channel on or off, and wait for its state."""
        body = {"enabled": state != "off", **more}
        await call(self.ann, "PUT", f"/channels/{channel or self.text}/bridge", body)
        return await self.reach(channel, state=state, reason=reason)

    async def status(self) -> Any:
        """Return the owner's page."""
        return await got(self.ann, f"{self.at}/bridge")

    async def reach(self, channel: int = 0, **fields: Any) -> Any:
        """Wait until a channel has these fields on the owner's page."""
        wanted = {"id": str(channel or self.text), **fields}
        return await eventually(
            self.status, lambda it: next((c for c in it["channels"] if c | wanted == c), None)
        )

    async def finish(self, state: str = "finished", **body: Any) -> None:
        """Finish the move."""
        await call(self.ann, "POST", f"{self.at}/bridge/finish", body)
        await eventually(self.status, lambda it: it["state"] == state)

    async def claim(self) -> None:
        """Let bob prove that he is eve."""
        path = f"{self.at}/imported-authors/{self.eve.id}"
        secret = (await call(self.ann, "POST", path, {"step": "link"}))["url"].partition("#as=")[2]
        await call(self.bob, "POST", f"{self.at}/claims", {"step": "link", "secret": secret})

    async def start_thread(self, who: Client, name: str, text: str, source: Any = None) -> str:
        """Start a forum post, or a thread in the channel or on the message `source`."""
        if source is None:
            body = {"name": name, "message": {"content": text}}
            return (await call(who, "POST", f"/channels/{self.forum}/threads", body))["id"]
        path = f"/channels/{source}" if source == self.text else path_of(source)
        thread = await call(who, "POST", f"{path}/threads", {"name": name, "type": 11})
        await say(who, thread["id"], text)
        return thread["id"]

    async def find_thread(self, who: Client, name: str) -> str:
        """Wait for the only thread with a name."""
        [id] = await eventually(
            lambda: got(who, f"{self.at}/threads/active"),
            lambda it: [each["id"] for each in it["threads"] if each["name"] == name],
        )
        return id


@asynccontextmanager
async def followed(
    old: Server,
    front: DiscordFront,
    new: Server,
    before: Callable[[Bridge], Awaitable[None]] | None = None,
) -> AsyncGenerator[Bridge]:
    """Yield a followed import whose channels aren't picked yet. `before` prepares the source."""
    it = Bridge(old, front, new)
    try:
        if before:
            await before(it)
        await it.follow()
        yield it
        log = new.log.read_text()
        assert "Traceback" not in log, log
        assert it.bot.token not in log
    finally:
        front.down, front.posts_per_minute, front.alter = False, 30, None
        front.recover()
        for client in (it.mod, it.dan, it.eve, it.ann, it.bob, it.bot):
            await client.close()
