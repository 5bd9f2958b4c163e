"""Every read operation with every ID: no reply reveals hidden content.

Each channel has unique words in its name, its topic and its messages. No reply may contain words of
a channel that the caller cannot see. This is tested before a change of permissions and while the
change happens.
"""

import asyncio
import itertools
import json
from collections.abc import AsyncIterator, Iterator
from typing import Any

import aiohttp
import pytest

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS, UNSUPPORTED, Operation
from hearth.core.permissions import P
from tests.support.harness import Client, Server, poll_until, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.samples.images import data_uri, still

assert MODULES

READS = [
    each
    for each in (*OPERATIONS.values(), *UNSUPPORTED.values())
    if each.method == "GET" and each.path
]

NEARLY_ALL = (
    P.MANAGE_CHANNELS
    | P.MANAGE_MESSAGES
    | P.MANAGE_ROLES
    | P.MANAGE_WEBHOOKS
    | P.MANAGE_THREADS
    | P.PIN_MESSAGES
    | P.READ_MESSAGE_HISTORY
    | P.BAN_MEMBERS
    | P.KICK_MEMBERS
)
"""Many permissions, but not ADMINISTRATOR or those that show the audit log and invites of the whole
guild.
"""

BY_CODE = {"invite_resolve"}
"""Operations that show the channel name to everyone who has the invite code."""

ROUNDS = 12


class HiddenContentEnv(GuildEnv):
    """A guild with one open and two hidden channels, a private thread, another guild, and a DM.

    Each has its own words.
    """

    def __init__(self, server: Server) -> None:
        super().__init__(server)
        self.cat = self.member("cat")
        self.keeper = self.member("keeper")
        self.auditor = self.member("auditor")
        self.stranger = self.create_user("stranger")
        self.robot = self.bot()
        self.words: dict[int, tuple[str, str]] = {}
        """For each channel: the word in its name and topic, and the word in its messages."""
        self.sees: dict[int, set[int]] = {}
        """Users who see a channel, besides the owner."""
        self.reads: dict[int, set[int]] = {}
        """Users who can read its messages, besides the owner."""
        self.messages: list[int] = []
        self.codes: list[str] = []
        self.roles: list[int] = []
        self.thread = 0
        self.other, self.elsewhere = server.guild("Other", self.ann.name)

    async def do(self, method: str, path: str, body: Any = None, who: Client | None = None) -> Any:
        """Send a request that must succeed, as the owner unless another user is given."""
        response = await (who or self.ann).call(method, path, json=body)
        assert response.status < 300, (path, response.body)
        return response.body

    async def build(self) -> None:
        """Create all guilds, channels and users."""
        members = {self.bob.id, self.cat.id, self.keeper.id, self.auditor.id, self.robot.id}
        for who, bits in ((self.keeper, NEARLY_ALL), (self.auditor, P.VIEW_AUDIT_LOG)):
            created = await self.do(
                "POST", f"/guilds/{self.guild}/roles", {"name": "role", "permissions": str(bits)}
            )
            self.roles.append(int(created["id"]))
            await self.do("PUT", f"/guilds/{self.guild}/members/{who.id}/roles/{created['id']}")
        await self.furnish(await self.closed("open", {}), members)
        await self.aside(next(iter(self.words)))
        await self.furnish(await self.closed("closed", {self.guild: 0}), set())
        only = await self.closed("bobs", {self.guild: 0, self.bob.id: 1})
        await self.furnish(only, {self.bob.id})
        await self.furnish(await self.closed("elsewhere", {}, self.other), set())
        await self.furnish(await self.lounge(), members, reads={self.bob.id})
        dm = await self.do("POST", "/users/@me/channels", {"recipient_id": self.bob.id})
        await self.furnish(int(dm["id"]), {self.bob.id}, private=True)
        # Mentions are counted after their messages. Ann's mentions come last.
        await self.do("POST", f"/channels/{dm['id']}/messages", {"content": "last"}, self.bob)
        await poll_until(lambda: self.mentioned(int(dm["id"])))

    async def mentioned(self, channel: int) -> bool:
        """Return whether the last message that mentions ann has been counted, and thus all earlier
        ones.
        """
        gateway = await self.ann.connect()
        ((_, _, ready), *_) = gateway.dispatches
        await gateway.close()
        entries = ready["read_state"]["entries"]
        return any(entry["id"] == str(channel) and entry["mention_count"] for entry in entries)

    async def closed(self, name: str, views: dict[int, int], guild: int = 0) -> int:
        """Create a channel that is visible only to the users in `views`, and return its ID."""
        view = str(int(P.VIEW_CHANNEL))
        overwrites = [
            {
                "id": str(item),
                "type": 0 if item == self.guild else 1,
                "allow": view if sees else "0",
                "deny": "0" if sees else view,
            }
            for item, sees in views.items()
        ]
        body = {"name": name, "type": 0, "permission_overwrites": overwrites}
        created = await self.do("POST", f"/guilds/{guild or self.guild}/channels", body)
        return int(created["id"])

    async def aside(self, parent: int) -> None:
        """Create an archived private thread of ann and bob, from which cat was removed."""
        self.thread = int(
            (await self.do("POST", f"/channels/{parent}/threads", {"name": "t"}))["id"]
        )
        path = f"/channels/{self.thread}"
        await self.furnish(self.thread, {self.bob.id, self.keeper.id})
        self.messages.pop()  # One message is enough, and each one multiplies the requests.
        await self.do("PUT", f"{path}/thread-members/{self.bob.id}")
        await self.do("DELETE", f"{path}/thread-members/{self.cat.id}")
        await self.do("PATCH", path, {"archived": True})

    async def lounge(self) -> int:
        """Create a voice channel that all members see, and that only bob can connect to."""
        created = await self.do("POST", f"/guilds/{self.guild}/channels", {"name": "l", "type": 2})
        connect = str(int(P.CONNECT))
        for target, kind, bits in ((self.guild, 0, "deny"), (self.bob.id, 1, "allow")):
            path = f"/channels/{created['id']}/permissions/{target}"
            await self.do("PUT", path, {"type": kind, bits: connect})
        return int(created["id"])

    async def furnish(
        self,
        channel: int,
        sees: set[int],
        *,
        reads: set[int] | None = None,
        private: bool = False,
    ) -> None:
        """Add messages with a reply, a mention, a reaction, a pin and an invite to a channel."""
        name, reported = f"named{channel}", f"said{channel}"
        self.words[channel], self.sees[channel] = (name, reported), {self.ann.id, *sees}
        self.reads[channel] = {self.ann.id, *(sees if reads is None else reads)}
        if not private:
            await self.do("PATCH", f"/channels/{channel}", {"name": name, "topic": f"on {name}"})
        path = f"/channels/{channel}/messages"
        mention = f"{reported} <@{self.cat.id}> @everyone"
        first = await self.do("POST", path, {"content": mention})
        reference = {"message_id": first["id"]}
        answer = {"content": f"{reported} again", "message_reference": reference}
        second = await self.do("POST", path, {**answer, "embeds": [{"title": reported}]})
        for item in (first, second):
            await self.do("PUT", f"{path}/pins/{item['id']}")
            await self.do("PUT", f"{path}/{item['id']}/reactions/👍/@me")
        self.messages += [int(first["id"]), int(second["id"])]
        if not private and channel != self.thread:
            created = await self.do("POST", f"/channels/{channel}/invites", {"unique": True})
            self.codes.append(created["code"])

    def calls(self, operation: Operation) -> Iterator[tuple[str, dict[str, str]]]:
        """Return all paths of an operation with the known IDs, with each kind of query."""
        there: dict[str, list[Any]] = {
            "guild_id": [self.guild, self.other],
            "channel_id": [*self.words],
            "message_id": self.messages,
            "user_id": [self.ann.id, self.bob.id, "@me"],
            "role_id": [self.guild, *self.roles],
            "emoji_name": ["👍"],
            "code": self.codes,
            "application_id": [self.robot.id],
        }
        names = [part[1:-1] for part in operation.path.split("/") if part.startswith("{")]
        queries: list[dict[str, str]] = [{}]
        fields = operation.query.__struct_fields__ if operation.query else ()
        queries += [{"around": str(message)} for message in self.messages if "around" in fields]
        queries += [{"after": "0", "limit": "100"}] * ("after" in fields)
        queries += [{"query": "b", "limit": "100"}] * ("query" in fields)
        queries += [
            {"content": reported} for _, reported in self.words.values() if "content" in fields
        ]
        queries += [{"with_counts": "true"}] * ("with_counts" in fields)
        for values in itertools.product(*(there.get(name, [self.guild + 1]) for name in names)):
            for query in queries:
                yield operation.path.format(**dict(zip(names, values, strict=True))), query

    def hidden(self, who: Client, operation: str) -> set[str]:
        """Return the words that a reply to a user must not contain."""
        found: set[str] = set()
        for channel, (name, said) in self.words.items():
            if who.id not in self.reads[channel]:
                found |= {said}
            if who.id not in self.sees[channel]:
                shown = operation in BY_CODE
                if not shown or channel == self.thread:
                    found |= {name, f'"{channel}"'}
        return found


@pytest.fixture(scope="module")
def built(server: Server) -> HiddenContentEnv:
    """Create the test data once for all tests."""
    env = HiddenContentEnv(server)

    async def build() -> None:
        await env.build()
        await leave(env)

    asyncio.run(build())
    return env


@pytest.fixture
async def app(built: HiddenContentEnv) -> AsyncIterator[HiddenContentEnv]:
    """Yield the test data, and close its connections after the test."""
    yield built
    await leave(built)


async def leave(app: HiddenContentEnv) -> None:
    """Close the connections, which belong to one event loop."""
    for client in app.clients:
        await client.close()
        client.gateway = client.session = None


VIEWERS = ("bob", "cat", "keeper", "auditor", "robot", "stranger", "ann")


@pytest.mark.parametrize("name", VIEWERS)
async def test_no_read_operation_reveals_hidden_channels(app: HiddenContentEnv, name: str) -> None:
    who: Client = getattr(app, name)
    requested, found = 0, set[str]()
    for operation in READS:
        hidden = app.hidden(who, operation.name)
        for path, query in app.calls(operation):
            response = await who.get(path, params=query)
            text = json.dumps(response.body)
            requested += 1
            leaks = {word for word in hidden if word in text}
            assert not leaks, (operation.name, path, query, text)
            assert response.status < 500, path
            found |= {word for pair in app.words.values() for word in pair if word in text}
    assert requested > 500
    # Visible words were found, so that the replies are not empty for another reason.
    seen = {word for channel, pair in app.words.items() for word in pair}
    expected = {
        word
        for channel, (named, said) in app.words.items()
        for word, allowed in ((named, app.sees), (said, app.reads))
        if who.id in allowed[channel]
    }
    assert expected - {f"named{dm}" for dm in list(app.words)[-1:]} <= found <= seen


@pytest.mark.parametrize("name", VIEWERS)
async def test_the_first_events_reveal_no_hidden_channels(app: HiddenContentEnv, name: str) -> None:
    """Check READY, GUILD_CREATE, member chunks, and requests for hidden channels."""
    who: Client = getattr(app, name)
    gateway = await who.connect()
    for guild in (app.guild, app.other):
        await gateway.send(8, {"guild_id": str(guild), "query": "", "limit": 0})
    for command in OPERATIONS.values():
        if command.op == 14:
            channels = [str(channel) for channel in app.words]
            for guild, first in itertools.product((app.guild, app.other), range(0, 99, 5)):
                ranges = {channel: [[0, 99]] for channel in channels[first : first + 5]}
                if ranges:
                    await gateway.send(14, {"guild_id": str(guild), "channels": ranges})
    await gateway.send(1, None)
    await gateway.other(11)
    text = json.dumps([d for _, _, d in gateway.dispatches])
    leaks = {word for word in app.hidden(who, "READY") if word in text}
    assert not leaks


async def test_reads_during_a_permission_change_reveal_nothing(app: HiddenContentEnv) -> None:
    """Requests that start after the change was confirmed show nothing, even on a busy server."""
    channel = await app.closed("turns", {})
    await app.furnish(channel, set())
    name, reported = app.words[channel]
    who, path = app.cat, f"/channels/{channel}/permissions/{app.cat.id}"
    view = str(int(P.VIEW_CHANNEL))
    reads = [
        (read, path, query)
        for read in READS
        if {"guild_id", "channel_id"} & {part[1:-1] for part in read.path.split("/")}
        for path, query in app.calls(read)
        if str(channel) in path or (str(app.guild) in path and not query)
    ]
    shut = 0
    """Number of the round in which the channel is hidden. It is 0 while the channel is visible."""
    received = await who.connect()
    leaks: list[Any] = []
    seen = 0

    async def read(part: list[Any]) -> None:
        nonlocal seen
        for operation, path, query in itertools.cycle(part):
            closed = shut
            response = await who.get(path, params=query)
            text = json.dumps(response.body)
            if operation.name in BY_CODE or not (name in text or reported in text):
                continue
            seen += 1
            if closed and shut == closed:
                leaks.append((operation.name, path, response.body))

    readers = [asyncio.create_task(read(reads[number::4])) for number in range(4)]
    for number in range(ROUNDS):
        body = {"type": 1, "allow": "0", "deny": view}
        await app.do("PUT", path, body)
        shut = number + 1
        secret = f"secret{number}x"
        created = await app.do("POST", f"/channels/{channel}/messages", {"content": secret})
        await app.do("PATCH", f"/channels/{channel}/messages/{created['id']}", {"content": secret})
        for item in reads[:: ROUNDS // 2]:
            response = await who.get(item[1], params=item[2])
            assert item[0].name in BY_CODE or reported not in json.dumps(response.body), item[1]
        await app.say(app.ann, f"fence {number}")
        while (await received.event("MESSAGE_CREATE"))["content"] != f"fence {number}":
            pass
        assert secret not in json.dumps([d for _, _, d in received.dispatches])
        await app.do("DELETE", f"/channels/{channel}/messages/{created['id']}")
        shut = 0
        await app.do("DELETE", path)
        before = seen
        await wait_until(lambda before=before: seen > before)
    for item in readers:
        item.cancel()
    await asyncio.gather(*readers, return_exceptions=True)
    assert leaks == []
    assert seen >= ROUNDS
    assert not any(
        isinstance(reader.exception(), AssertionError)
        for reader in readers
        if not reader.cancelled()
    )
    del app.words[channel], app.sees[channel], app.reads[channel]
    await app.do("DELETE", f"/channels/{channel}")


async def test_the_widget_serves_avatars_without_user_ids(app: HiddenContentEnv) -> None:
    await app.do("PATCH", "/users/@me", {"avatar": data_uri(still())})
    await app.do("PATCH", f"/guilds/{app.guild}/widget", {"enabled": True})
    await app.ann.connect()
    urls: list[str] = []

    async def is_listed() -> bool:
        members = (await app.do("GET", f"/guilds/{app.guild}/widget.json"))["members"]
        urls.extend(
            member["avatar_url"] for member in members if member["username"] == app.ann.name
        )
        return bool(urls)

    await poll_until(is_listed)
    assert str(app.ann.id) not in urls[0]
    async with aiohttp.request("GET", urls[0]) as reply:
        assert (reply.status, reply.content_type) == (200, "image/png")
