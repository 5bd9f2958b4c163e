"""A used data directory with a backup, and a way to read all of it through the API."""

import asyncio
import io
import json
import random
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from pathlib import Path

import aiohttp
from PIL import Image
from yarl import URL

from tests.support.harness import Client, Server, poll_until


@dataclass
class View:
    """What the owner can read: texts by message ID, and files by name."""

    messages: dict[str, str] = field(default_factory=dict)
    files: dict[str, bytes] = field(default_factory=dict)
    errors: int = 0

    def lacks(self, other: "View") -> set[str]:
        return {*(other.messages.keys() - self.messages), *(other.files.keys() - self.files)}


@dataclass
class UsedData:
    """Ann owns the guild, Bob can't see its private channel, and Eve is banned."""

    data: Path
    backup: Path
    guild: int
    public: int
    private: int = 0
    invite: str = ""
    tokens: dict[str, str] = field(default_factory=dict)
    view: View = field(default_factory=View)
    backed_up: set[str] = field(default_factory=set)

    def client(self, server: Server, name: str, stack: AsyncExitStack) -> Client:
        client = Client(server, 0, self.tokens[name], name=name)
        stack.push_async_callback(client.close)
        return client


def create_used_data(root: Path) -> UsedData:
    server = Server(root / "data").start()
    users = [server.create_user(name) for name in ("ann", "bob", "eve")]
    used = UsedData(server.data, root / "backup", *server.guild("Den", "ann"))
    used.tokens = {user.name: user.token for user in users}
    for name in ("bob", "eve"):
        server.join(used.guild, name)
    asyncio.run(_use(server, used, *users))
    return used


async def _use(server: Server, used: UsedData, ann: Client, bob: Client, eve: Client) -> None:
    rng = random.Random(0)
    public = f"/channels/{used.public}"
    used.private = (await ann.post(f"/guilds/{used.guild}/channels", {"name": "staff"})).body["id"]
    used.invite = (await ann.post(f"{public}/invites", {})).body["code"]

    async def talk(numbers: range) -> list[str]:
        ids = []
        for number in numbers:
            text = f"needle{number:03} " + "filler " * rng.randrange(60)
            ids.append((await bob.post(f"{public}/messages", {"content": text})).body["id"])
            if number % 4 == 0:
                await ann.post(f"/channels/{used.private}/messages", {"content": f"secret{number}"})
                await ann.put(f"{public}/messages/{ids[-1]}/reactions/👍/@me")
        image = io.BytesIO()
        Image.frombytes("RGB", (64, 64), rng.randbytes(64 * 64 * 3)).save(image, "PNG")
        form = aiohttp.FormData({"payload_json": json.dumps({"content": "a photo"})})
        form.add_field("files[0]", image.getvalue(), filename=f"{numbers[0]}.png")
        assert (await bob.call("POST", f"{public}/messages", data=form)).status == 200
        return ids

    old = await talk(range(160))
    server.admin_call("create_backup", {"directory": str(used.backup)})
    before = await read_all(server, used)
    # The backup knows none of these decisions.
    for id in old[::7]:
        assert (await ann.delete(f"{public}/messages/{id}")).status == 204
    await bob.patch(f"{public}/messages/{old[1]}", {"content": "edited"})
    hidden = {"type": 0, "allow": "0", "deny": str(1 << 10)}
    await ann.put(f"/channels/{used.private}/permissions/{used.guild}", hidden)
    await ann.put(f"/guilds/{used.guild}/bans/{eve.id}", {})
    await talk(range(160, 200))
    used.view = await read_all(server, used)
    unchanged = before.messages.items() & used.view.messages.items()
    used.backed_up = {*dict(unchanged), *before.files}
    await wait_for_search(ann, used, "needle199")
    await ann.connect()  # This leaves a saved session.
    assert await asyncio.to_thread(server.stop) == 0
    for user in (ann, bob, eve):
        await user.close()


async def wait_for_search(client: Client, used: UsedData, word: str) -> None:
    async def is_found() -> bool:
        found = await client.get(f"/guilds/{used.guild}/messages/search?content={word}")
        return bool(found.body.get("total_results"))

    async with asyncio.timeout(60):
        await poll_until(is_found)


async def read_all(server: Server, used: UsedData) -> View:
    """Read both channels with their files and thumbnails."""
    view = View()
    async with AsyncExitStack() as stack:
        ann = used.client(server, "ann", stack)
        for channel in (used.public, used.private):
            after = 1
            while True:
                page = await ann.get(f"/channels/{channel}/messages?limit=100&after={after}")
                view.errors += page.status != 200
                if page.status != 200 or not page.body:
                    break
                after = page.body[0]["id"]
                for message in page.body:
                    view.messages[message["id"]] = f"{message['author']['id']} {message['content']}"
                    for file in message["attachments"]:
                        await _download(ann, file, view)
    return view


async def _download(client: Client, file: dict, view: View) -> None:
    async with client.session.get(client.server.url + URL(file["url"]).path_qs) as response:
        if response.status == 200:
            view.files[file["filename"]] = await response.read()
    thumbnail = URL(file["proxy_url"]).update_query(width=32, height=32, format="webp")
    async with client.session.get(client.server.url + thumbnail.path_qs) as response:
        await response.read()


async def find_intruders(server: Server, used: UsedData) -> list[str]:
    """Return who gets in where they shouldn't."""
    async with AsyncExitStack() as stack:
        bob, eve = (used.client(server, name, stack) for name in ("bob", "eve"))
        await eve.post(f"/invites/{used.invite}")
        attempts = {bob: used.private, eve: used.public}
        return [
            client.name
            for client, channel in attempts.items()
            if (await client.get(f"/channels/{channel}/messages")).status == 200
        ]
