"""REST and gateway clients that use any node, as they would behind a load balancer."""

import asyncio
import json
import random
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import aiohttp

from tests.support.cluster.chaos.deployment import Node
from tests.support.cluster.voice_traffic import ReconnectingCaller
from tests.support.harness import ALL_INTENTS, Client
from tests.support.voice_bot import VoiceBot

HEARTBEAT_S = 4.0


class Reply(NamedTuple):
    status: int
    """0 if there was no response."""
    body: Any

    @property
    def is_ok(self) -> bool:
        return 200 <= self.status < 300

    @property
    def is_refused(self) -> bool:
        """Whether the request was denied. After any other failure, it may have taken effect."""
        return 400 <= self.status < 429


class Api:
    def __init__(self, http: aiohttp.ClientSession, nodes: Sequence[Node]) -> None:
        self.http, self.nodes = http, nodes
        self.counts = Counter[str]()
        self.violations: list[str] = []
        """What no later recovery can make right."""

    async def call(
        self,
        who: Client | None,
        method: str,
        path: str,
        body: Any = None,
        *,
        node: Node | None = None,
        timeout_s: float = 300.0,
    ) -> Reply:
        node = node or random.choice([each for each in self.nodes if each.is_running] or self.nodes)
        options: dict[str, Any] = {"data" if isinstance(body, aiohttp.FormData) else "json": body}
        if who is not None:
            options["headers"] = {"Authorization": "Bot " * who.is_bot + who.token}
        url = node.url + (path if path.startswith("/cdn/") else f"/api/v10{path}")
        try:
            async with asyncio.timeout(timeout_s), self.http.request(method, url, **options) as got:
                text = await got.text()
                reply = Reply(got.status, json.loads(text) if text[:1] in ("[", "{") else text)
        except (aiohttp.ClientError, OSError) as error:
            reply = Reply(0, repr(error))
        if method != "GET" and not reply.is_refused:
            self.counts["writes" if reply.is_ok else "unknown"] += 1
        if reply.status == 500:
            self.violations.append(f"{node.name} answered {method} {path} with 500")
        return reply

    async def ok(
        self, who: Client | None, method: str, path: str, body: Any = None, **options: Any
    ) -> Any:
        reply = await self.call(who, method, path, body, **{"timeout_s": 20.0} | options)
        assert reply.is_ok, f"{method} {path}: {reply}"
        return reply.body

    async def expect_denied(self, who: Client, method: str, path: str, body: Any = None) -> None:
        """Try a request on every node, right after its revocation was acknowledged."""
        calls = (self.call(who, method, path, body, node=node) for node in self.nodes)
        for node, reply in zip(self.nodes, await asyncio.gather(*calls), strict=True):
            self.counts["denied"] += reply.is_refused
            if reply.is_ok:
                self.violations.append(f"{node.name} let {who.name} in: {method} {path}")


class View:
    """What a client knows from its events, since its last READY."""

    def __init__(self) -> None:
        self.since = time.monotonic()
        self.name: str | None = None
        self.guilds: dict[str, dict[str, str]] = {}
        """The names of each guild's channels."""
        self.relationships: dict[str, int] = {}
        self.statuses: dict[str, str] = {}
        self.messages: dict[str, tuple[str, bool]] = {}
        """Each message's content, and whether it has a reaction."""
        self.heads: dict[str, int] = {}
        self._newest: dict[str, int] = {}

    def apply(self, name: str, d: Any) -> None:
        match name:
            case "READY":
                self.name = d["user"].get("global_name")
                self.relationships = {
                    each["id"]: each["type"] for each in d.get("relationships", ())
                }
                for guild in d["guilds"]:
                    self.apply("GUILD_CREATE", guild)
            case "USER_UPDATE":
                self.name = d["global_name"]
            case "GUILD_CREATE":
                channels = d.get("channels", ())
                self.guilds[d["id"]] = {each["id"]: each["name"] for each in channels}
                self.heads |= {
                    each["id"]: int(each.get("last_message_id") or 0) for each in channels
                }
                self.statuses |= {p["user"]["id"]: p["status"] for p in d.get("presences", ())}
            case "GUILD_DELETE":
                self.guilds.pop(d["id"], None)
            case "CHANNEL_CREATE" | "CHANNEL_UPDATE" if d.get("guild_id"):
                self.guilds.setdefault(d["guild_id"], {})[d["id"]] = d["name"]
            case "CHANNEL_DELETE":
                self.guilds.get(d.get("guild_id"), {}).pop(d["id"], None)
            case "RELATIONSHIP_ADD":
                self.relationships[d["id"]] = d["type"]
            case "RELATIONSHIP_REMOVE":
                self.relationships.pop(d["id"], None)
            case "PRESENCE_UPDATE":
                self.statuses[d["user"]["id"]] = d["status"]
            case "CHANNEL_HEADS_UPDATE":
                self.heads |= {id: int(head or 0) for id, head in d.items()}
            case "MESSAGE_CREATE":
                channel, id = d["channel_id"], int(d["id"])
                assert id > self._newest.get(channel, 0), f"message {id} is doubled or late"
                self._newest[channel] = self.heads[channel] = id
                self.messages[d["id"]] = d["content"], bool(d.get("reactions"))
            case "MESSAGE_UPDATE" if known := self.messages.get(d["id"]):
                self.messages[d["id"]] = d["content"], known[1]
            case "MESSAGE_DELETE":
                self.messages.pop(d["id"], None)
            case "MESSAGE_REACTION_ADD" | "MESSAGE_REACTION_REMOVE":
                if known := self.messages.get(d["message_id"]):
                    self.messages[d["message_id"]] = known[0], name.endswith("ADD")
            case _:
                pass


class Session:
    """Resumes or identifies again, on the next node if its own fails.

    With `focus`, it views one channel in each of those guilds, as the web client does.
    """

    def __init__(
        self, api: Api, who: Client, home: int, focus: dict[str, str] | None = None
    ) -> None:
        self._api, self.who, self.focus = api, who, focus or {}
        self._home = self._at = home % len(api.nodes)
        self._id, self._seq = "", 0
        self.view = View()
        self.is_connected = self.is_revoked = False
        self.log: list[str] = []
        self.task = asyncio.create_task(self._run())

    def __str__(self) -> str:
        return f"{self.who.name}'s session on {self._api.nodes[self._at].name}"

    async def return_home(self, *, resume: bool = True) -> None:
        """Reconnect to the first node, so that sessions stay spread out."""
        if self._at != self._home or not resume:
            self.task.cancel()
            await asyncio.wait([self.task])
            self._at, self._id = self._home, self._id if resume else ""
            self.task = asyncio.create_task(self._run())

    async def check_connected(self) -> None:
        if self.task.done():
            self.task.result()
        assert self.is_connected, f"{self} is not connected"

    async def check_equals_rest(self) -> None:
        await self.check_connected()

        async def get(path: str) -> Any:
            return await self._api.ok(self.who, "GET", path)

        stored: dict[str, Any] = {
            "name": (await get("/users/@me")).get("global_name"),
            "guilds": {},
        }
        for guild in await get("/users/@me/guilds"):
            channels = await get(f"/guilds/{guild['id']}/channels")
            stored["guilds"][guild["id"]] = {each["id"]: each["name"] for each in channels}
        if not self.who.is_bot:
            others = await get("/users/@me/relationships")
            stored["relationships"] = {each["id"]: each["type"] for each in others}
        for part, value in stored.items():
            known = getattr(self.view, part)
            assert known == value, f"{self} has the {part} {known}, but REST has {value}"

    async def _run(self) -> None:
        while not self.is_revoked:
            url = f"{self._api.nodes[self._at].url}/gateway?v=10&encoding=json"
            with suppress(aiohttp.ClientError, OSError):
                # Closing the pool drops the connection without ending the session.
                async with aiohttp.ClientSession() as http:
                    async with asyncio.timeout(HEARTBEAT_S):
                        socket = await http.ws_connect(url, max_msg_size=0)
                    beating = asyncio.create_task(self._beat(socket))
                    try:
                        await self._listen(socket)
                    finally:
                        self.is_connected = False
                        beating.cancel()
            self._at = (self._at + 1) % len(self._api.nodes)
            await asyncio.sleep(0.5)

    async def _beat(self, socket: aiohttp.ClientWebSocketResponse) -> None:
        with suppress(aiohttp.ClientError, OSError):
            while True:
                await asyncio.sleep(HEARTBEAT_S)
                await socket.send_json({"op": 1, "d": self._seq if self._id else None})

    async def _listen(self, socket: aiohttp.ClientWebSocketResponse) -> None:
        identify = {"properties": {}} | ({"intents": ALL_INTENTS} if self.who.is_bot else {})
        op, d = (6, {"session_id": self._id, "seq": self._seq}) if self._id else (2, identify)
        await socket.send_json({"op": op, "d": {"token": self.who.token, **d}})
        while True:
            frame = await socket.receive(2 * HEARTBEAT_S)
            self.log.append(f"{time.strftime('%T', time.gmtime())} {self} {frame.data}\n")
            if frame.type is not aiohttp.WSMsgType.TEXT:
                self.is_revoked = frame.data == 4004
                return
            event = frame.json()
            if event["op"] in (7, 9):
                self._id = self._id if event["op"] == 7 or event["d"] else ""
                return
            if event["op"] == 0:
                self._dispatch(event["s"], event["t"], event["d"])
                if (
                    self.focus
                    and event["t"] in ("READY", "RESUMED")
                    and not event["d"].get("focus")
                ):
                    guilds = {guild: {"channels": [id]} for guild, id in self.focus.items()}
                    focus = {"nonce": 1, "guilds": guilds}
                    await socket.send_json({"op": 37, "d": {"subscriptions": {}, "focus": focus}})

    def _dispatch(self, seq: int, name: str, d: Any) -> None:
        if name == "READY":
            self._id, self._seq, self.view = d["session_id"], 0, View()
        if name in ("READY", "RESUMED"):
            self._api.counts["identifies" if name == "READY" else "resumes"] += 1
            self.is_connected = True
        before, self._seq = self._seq, seq
        try:
            self.view.apply(name, d)
            assert seq == before + 1, f"event {seq} follows {before}"
        except AssertionError as error:
            self._api.violations.append(f"{self}: {error}")


class SlowCaller(ReconnectingCaller):
    """Sends five packets a second, and the heartbeats that a long call needs."""

    async def rejoin_if_dropped(self) -> bool:
        """A caller stays with one node, so the server may end its call, but must say so."""
        if self._state.get("channel_id", "") is not None:
            return False
        with suppress(aiohttp.ClientError, OSError):
            await self._join()
        return True

    async def _exchange(self, bot: VoiceBot) -> None:
        await super()._exchange(bot)
        await asyncio.sleep(0.18)
        if bot.sequence % 20 == 0 and self._gateway is not None:
            with suppress(aiohttp.ClientError, OSError):
                await bot.say(3, {"t": 1})
            with suppress(aiohttp.ClientError, OSError):
                await self._gateway.send_json({"op": 1, "d": None})
