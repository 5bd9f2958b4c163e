"""Users who act during one round, and then compare the server with what it acknowledged.

They leave alone whatever has an unknown outcome, so that no later request hides a mistake.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import count, cycle
from random import Random
from typing import Any, NamedTuple

import aiohttp
from yarl import URL

from tests.support.cluster.chaos.clients import Api, Session
from tests.support.cluster.chaos.deployment import Node
from tests.support.harness import PASSWORD, Client

serial = count(100_000)


class Pace:
    """Actors hurry until the fault begins, so that it hits requests in flight."""

    def __init__(self) -> None:
        self.max_pause_s = 0.1
        self.stop = asyncio.Event()

    async def wait(self, rng: Random, max_s: float | None = None) -> bool:
        """Pause, and return whether the round goes on."""
        with suppress(TimeoutError):
            async with asyncio.timeout(rng.uniform(0, max_s or self.max_pause_s)):
                await self.stop.wait()
        return not self.stop.is_set()


class Actor:
    async def prepare(self) -> None:
        """Get ready, while the server is healthy. A failed attempt is repeated."""

    async def run(self, pace: Pace, rng: Random) -> None:
        raise NotImplementedError

    async def check(self) -> None:
        """Raise AssertionError until the server has settled correctly."""


@dataclass
class _Post:
    states: set[tuple[str, bool] | None]
    """What may be stored: the content and whether it has a reaction, or nothing."""
    mention: str
    id: str = ""
    sent_at: float = field(default_factory=time.monotonic)


@dataclass
class Writer(Actor):
    """Posts, uploads, edits, deletes, reacts and reads in a channel that `readers` watch."""

    api: Api
    who: Client
    guild: str | None
    channel: str
    readers: Sequence[Session]

    async def prepare(self) -> None:
        self._path = f"/channels/{self.channel}/messages"
        self._posts: dict[str, _Post] = {}
        self._floor = (await self.api.ok(self.who, "POST", self._path, {"content": "go"}))["id"]
        for reader in filter(self._looks_away, self.readers):
            await self.api.ok(reader.who, "POST", f"{self._path}/{self._floor}/ack", {})

    async def run(self, pace: Pace, rng: Random) -> None:
        while await pace.wait(rng) and len(self._posts) < 90:  # One page holds them all.
            known = [p for p in self._posts.values() if len(p.states) == 1 and None not in p.states]
            if not known or rng.random() < 0.6:
                await self._post(pace, rng)
            else:
                await self._change(rng.choice(known), rng)

    async def _post(self, pace: Pace, rng: Random) -> None:
        key, has_nonce = f"k{next(serial)}", rng.random() < 0.5
        mention = f" <@{rng.choice(self.readers).who.id}>" * (rng.random() < 0.3)
        post = self._posts[key] = _Post({(key + mention, False), None}, mention)
        body: Any = {"content": key + mention}
        if has_nonce:
            body |= {"nonce": key, "enforce_nonce": True}
        elif rng.random() < 0.2:
            body = aiohttp.FormData(body)
            body.add_field("files[0]", key.encode(), filename="note.txt")
        reply = await self.api.call(self.who, "POST", self._path, body)
        while has_nonce and not (reply.is_ok or reply.is_refused) and await pace.wait(rng):
            reply = await self.api.call(self.who, "POST", self._path, body)
        assert not reply.is_refused, f"POST {self._path}: {reply}"
        if reply.is_ok:
            post.id = reply.body["id"]
            post.states.remove(None)

    async def _change(self, post: _Post, rng: Random) -> None:
        [(text, has_reaction)] = filter(None, post.states)
        toggle = "DELETE" if has_reaction else "PUT"
        changes = (
            ("PATCH", "", {"content": f"{text} x"}, (f"{text} x", has_reaction)),
            ("DELETE", "", None, None),
            (toggle, "/reactions/🔥/@me", None, (text, not has_reaction)),
            ("GET", "", None, (text, has_reaction)),
        )
        method, suffix, body, state = rng.choice(changes)
        reply = await self.api.call(self.who, method, f"{self._path}/{post.id}{suffix}", body)
        # aiohttp repeats a DELETE if its connection breaks.
        assert not reply.is_refused or state is None, f"{method} of {post}: {reply}"
        post.states = {state} if reply.is_ok else {state, *post.states}

    async def check(self) -> None:
        ids = [int(id) for id in (self._floor, *(p.id for p in self._posts.values())) if id]
        assert ids == sorted(ids), f"IDs went backward: {ids}"
        stored: dict[str, Any] = {}
        for node in self.api.nodes:
            page = await self.api.ok(self.who, "GET", f"{self._path}?limit=100", node=node)
            page = [message for message in page if int(message["id"]) > int(self._floor)]
            stored = {message["content"].split()[0]: message for message in page}
            assert len(stored) == len(page), f"doubled: {[m['content'] for m in page]}"
            for key, post in self._posts.items():
                state = _state(stored.get(key))
                assert state in post.states, f"{node.name} has {state} in {self._path} for {post}"
        for reader in self.readers:
            self._check_reader(reader, stored)
        for key, message in stored.items():
            for file in message["attachments"]:
                assert await self.api.ok(None, "GET", URL(file["url"]).path_qs) == key
        for key in [*stored][:2] if self.guild else ():
            path = f"/guilds/{self.guild}/messages/search?content={key}"
            found = await self.api.ok(self.who, "GET", path)
            assert found.get("total_results") == 1, f"{path} finds {found}"

    def _check_reader(self, reader: Session, stored: dict[str, Any]) -> None:
        view, looks_away = reader.view, self._looks_away(reader)
        seen = {state[0].split()[0]: state for state in view.messages.values() if state[0]}
        for key, post in self._posts.items():
            is_due = not looks_away or str(reader.who.id) in post.mention
            if key in seen or (is_due and post.sent_at > view.since):
                got, due = seen.get(key), _state(stored.get(key))
                if looks_away:  # It gets no reactions.
                    got, due = got and got[0], due and due[0]
                assert got == due, f"{reader} has {got} in {self._path}, but REST has {due}"
        if looks_away and stored:
            is_unread = view.heads.get(self.channel, 0) > int(self._floor)
            assert is_unread, f"{reader} has no unread mark for {self._path}"

    def _looks_away(self, reader: Session) -> bool:
        return reader.focus.get(self.guild or "", self.channel) != self.channel


def _state(message: Any) -> tuple[str, bool] | None:
    return message and (message["content"], bool(message.get("reactions")))


class Step(NamedTuple):
    request: tuple[Any, ...]
    state: object
    """What `read` returns afterward."""
    denied: tuple[Any, ...] = ()
    """A request that must fail afterward."""


@dataclass
class Cycle(Actor):
    """Repeats its steps. The last one must work in any state."""

    api: Api
    read: Callable[[Node], Awaitable[object]]
    steps: Sequence[Step]

    async def prepare(self) -> None:
        await self.api.call(*self.steps[-1].request)
        self._states = [self.steps[-1].state]
        assert await self.read(self.api.nodes[0]) in self._states, self.steps[-1]

    async def run(self, pace: Pace, rng: Random) -> None:
        steps = cycle(self.steps)
        while await pace.wait(rng, 2 * pace.max_pause_s):
            step = next(steps)
            reply = await self.api.call(*step.request)
            assert not reply.is_refused or "DELETE" in step.request, f"{step}: {reply}"
            if not reply.is_ok:
                self._states.append(step.state)
                return
            self._states = [step.state]
            if step.denied:
                await self.api.expect_denied(*step.denied)

    async def check(self) -> None:
        found = [await self.read(node) for node in self.api.nodes]
        assert any(found == [state] * len(found) for state in self._states), (
            f"{self.steps[-1].request[2]}: the nodes have {found}, not one of {self._states}"
        )


@dataclass
class Founder(Actor):
    """Creates and deletes guilds. The user's session must end up with the same ones as REST."""

    api: Api
    who: Client

    async def prepare(self) -> None:
        for guild in await self.api.ok(self.who, "GET", "/users/@me/guilds"):
            await self.api.ok(
                self.who, "POST", f"/guilds/{guild['id']}/delete", {"password": PASSWORD}
            )

    async def run(self, pace: Pace, rng: Random) -> None:
        while await pace.wait(rng, 3 * pace.max_pause_s):
            reply = await self.api.call(self.who, "POST", "/guilds", {"name": "New"})
            if reply.is_ok and await pace.wait(rng):
                await self.api.call(
                    self.who, "POST", f"/guilds/{reply.body['id']}/delete", {"password": PASSWORD}
                )


@dataclass
class Logout(Actor):
    """Revokes a token that every node has cached."""

    api: Api
    account: Client
    path: str

    async def prepare(self) -> None:
        account, body = self.account, {"login": self.account.name, "password": PASSWORD}
        token = (await self.api.ok(None, "POST", "/auth/login", body))["token"]
        self._who = Client(account.server, account.id, token, name=account.name)
        for node in self.api.nodes:
            await self.api.ok(self._who, "GET", self.path, node=node)
        self._session = Session(self.api, self._who, next(serial))

    async def run(self, pace: Pace, rng: Random) -> None:
        await pace.wait(rng, 5.0)
        self._reply = await self.api.call(self._who, "POST", "/auth/logout", {})
        if self._reply.is_ok:
            await self.api.expect_denied(self._who, "GET", self.path)

    async def check(self) -> None:
        api = self.api
        found = {(await api.call(self._who, "GET", self.path, node=n)).status for n in api.nodes}
        if found == {401}:
            assert self._session.is_revoked, f"{self._session} has outlived its token"
        else:
            assert (found, self._reply.is_ok) == ({200}, False), f"logout {self._reply}: {found}"
        self._session.task.cancel()


@dataclass
class SignUp(Actor):
    """Two people race for a single-use invite. Accounts, members and uses must agree."""

    api: Api
    owner: Client
    guild: str
    channel: str

    async def prepare(self) -> None:
        path, body = f"/channels/{self.channel}/invites", {"max_uses": 1, "unique": True}
        self._code = (await self.api.ok(self.owner, "POST", path, body))["code"]
        self._prefix = f"new{next(serial)}"
        self._names = f"{self._prefix}a", f"{self._prefix}b"

    async def run(self, pace: Pace, rng: Random) -> None:
        await pace.wait(rng, 1.0)
        body = {"password": PASSWORD, "invite": self._code}
        self._replies = await asyncio.gather(
            *(
                self.api.call(None, "POST", "/auth/register", body | {"username": name})
                for name in self._names
            )
        )

    async def check(self) -> None:
        api, path = self.api, f"/guilds/{self.guild}/members/search?limit=9&query={self._prefix}"
        members = [each["user"]["username"] for each in await api.ok(self.owner, "GET", path)]
        is_spent = (await api.call(None, "GET", f"/invites/{self._code}")).is_refused
        assert len(members) == is_spent, f"sign-up is half done: {members=} {is_spent=}"
        for name, reply in zip(self._names, self._replies, strict=True):
            body = {"login": name, "password": PASSWORD}
            exists = reply.is_ok or (await api.call(None, "POST", "/auth/login", body)).is_ok
            assert exists == (name in members), f"sign-up is half done: {name} {exists=} {members=}"
