"""Simulates an open page of the web client. A browser test compares it with the real one.

Scripts and images count as cached, except after an upgrade.
"""

import asyncio
import random
import re
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any
from urllib.parse import quote

import msgspec
from msgspec import Raw, Struct

from perf.support.evening.gateway import Gateway
from perf.support.evening.reconnecting import Timers
from perf.support.evening.wire import FETCH_HEADERS, Connection, Link
from perf.support.harness import BenchmarkError
from perf.support.seed import API

TIMEOUT_S = 60
MARK_DELAY_S, MIN_MARK_INTERVAL_S, QUIET_CHANNEL_S, MARK_TIMEOUT_S = 3, 1.5, 60, 4
HIDDEN_DELAY_S = 30
FIRST_SAVE_DELAY_S, MAX_SAVE_DELAY_S = 1, 120
"""The wait before a page saves its channel in the account. It doubles with each save."""

MAX_OFFLINE_CHANNELS = 10
MAX_CONNECTIONS = 6
WORKER_CONNECTIONS = 3
MAX_IDLE_S = 140
"""The server is about to close an older connection. A browser would retry its request."""

REQUEST_TIMEOUT_S, MAX_RATE_LIMIT_WAITS = 20, 5
NOTICE_S, GRACE_S = 0.5, 5
POST_RETRY_S, LOAD_RETRY_S = (0.3, 4), (2, 300)
"""The first and the longest pause between attempts."""

MAX_REFRESHED_PAGES, PAGE_SIZE = 4, 50
WORKER_PATH = "/sw.js"
OWN_PATHS = [
    f"/users/@me/{name}" for name in ("notification-preferences", "cases", "scheduled-messages")
]
"""A page requests these after each READY."""

MAX_BUSY_PAGES = 500
"""Visible pages that send their requests after an outage at once, and as many hidden ones.

The others wait for their turn, so that neither process needs more than 20,000 open files.
"""

_MEMBER_ID = re.compile(r'"user":\{"id":"(\d+)"')
_ID_OR_EMOJI = re.compile(r"(?<=version=).*|\d{15,}|(%..)+")


class UnavailableError(BenchmarkError):
    """A request failed in a way that the client expects to pass."""


class _Entity(Struct, gc=False):
    id: str
    last_message_id: str | None = None


class Guild(Struct):
    """A guild of READY, or one of the parts that complete it."""

    id: str = ""
    member_count: int = 0
    default_message_notifications: int = 0
    channels: list[_Entity] = []

    @property
    def large(self) -> bool:
        """Whether READY omits most members."""
        return self.member_count > 250


class Message(Struct):
    id: str
    channel_id: str
    author: _Entity
    mentions: list[_Entity] = []
    nonce: str = ""


class _ReadStates(Struct):
    entries: list[_Entity]
    version: int


class _Settings(Struct):
    last_channel_id: str | None = None


class _Ready(Struct):
    user: _Entity
    user_settings: _Settings
    guilds: list[Guild]
    read_state: _ReadStates
    guild_parts: list[dict[str, Raw]] = []


@dataclass
class Recorder:
    """The observations of a group of pages. `sizes` has the bytes of each event and route."""

    delays_s: list[float] = field(default_factory=list[float])
    acks_s: list[float] = field(default_factory=list[float])
    acked_at: list[float] = field(default_factory=list[float])
    """The monotonic times at which posts were acknowledged."""
    counts: Counter[str] = field(default_factory=Counter[str])
    sizes: Counter[str] = field(default_factory=Counter[str])
    expects_outage: bool = False
    """If set, pages retry as the client does. Otherwise a lost connection fails the run."""
    faults: Counter[str] = field(default_factory=Counter[str])
    """The failures that pages have met during outages."""
    planned_loads: dict[Callable[[], None], Timers] = field(default_factory=lambda: {})
    """The requests that pages will send because of an outage, with the timers that start them."""
    running_loads: int = 0
    is_skipping_ahead: bool = False
    """If set, a running load sends its follow-up requests at once instead of planning them."""
    client_etag: str = ""
    turns: dict[bool, asyncio.Semaphore] = field(
        default_factory=lambda: {key: asyncio.Semaphore(MAX_BUSY_PAGES) for key in (True, False)}
    )

    def fault(self, kind: str, detail: object = "") -> None:
        if not self.expects_outage:
            raise BenchmarkError(f"{kind} {detail}")
        self.faults[kind] += 1

    def count(self, kind: str, size: int) -> None:
        self.counts[kind] += 1
        self.sizes[kind] += size


def p99_ms(durations_s: list[float]) -> float:
    return 1000 * sorted(durations_s)[len(durations_s) * 99 // 100]


async def wait_for(condition: Callable[[], object], what: str) -> None:
    """Poll a condition. Raise BenchmarkError after the timeout."""
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise BenchmarkError(f"timed out waiting for {what}")
        await asyncio.sleep(0.02)


async def _run_in_turn(*loads: Callable[[], Awaitable[object]]) -> None:
    for load in loads:
        with suppress(UnavailableError):
            await load()


class Page:
    """One person's open page. Any failure ends the task group."""

    def __init__(
        self, link: Link, token: str, is_phone: bool, tasks: asyncio.TaskGroup, recorder: Recorder
    ) -> None:
        self.link, self.token, self.is_phone = link, token, is_phone
        self.is_watching = self.is_in_call = False
        self.new_client_files: list[str] = []
        """The page downloads these when it next looks for a new client."""
        self.ready_at = 0.0
        """The monotonic time of the latest READY or RESUMED."""
        self.on_event: Callable[[str, Raw], None] | None = None
        self.user_id = self.channel = ""
        self.expected: dict[str, float] = {}
        """The send times of the messages that have yet to arrive, by nonce."""
        self.marks: dict[str, int] = {}
        """The read marks that the server has to store."""
        self.tasks, self.recorder = tasks, recorder
        self._pool: list[Connection] = []
        self._slots = asyncio.Semaphore(MAX_CONNECTIONS)
        self._request_count = 0
        self._timers = Timers(tasks)
        self._wake = asyncio.Event()
        self.parts: dict[str, Guild] = {}
        """The parts of the latest READY, by hash."""
        self._nonces = set[str]()
        self._etags: dict[str, str] = {}
        self._visited: list[str] = []
        self._reset()

    def _reset(self) -> None:
        """Forget everything that doesn't survive a reload."""
        self._gateway = Gateway(self)
        self._is_loaded = False
        self._read_version = 0
        self._has_sent_presence = False
        self._guilds: dict[str, Guild] = {}
        """By channel ID."""
        self._newest: dict[str, int] = {}
        self._read: dict[str, int] = {}
        self._cached = set[str]()
        self._command_versions: dict[str, str] = {}
        self._opened_at = 0
        """The open channel's newest message when the page began to show it."""
        self._members = defaultdict[str, set[str]](set)
        self._unsent_marks: dict[str, dict[str, object]] = {}
        self._marked_at: dict[str, float] = {}
        self._unconfirmed_marks: dict[str, dict[str, object]] = {}
        self._marks_sent_at = 0.0
        self._mark_nonce = 0
        self._focus: dict[str, Any] = {}
        self._focus_nonce = self._confirmed_focus_nonce = 0
        self._listed_guild: str | None = None
        self._viewed: str | None = None
        self._left_at: dict[str, float] = {}
        self._stale = set[str]()
        self._saved_channel: str | None = None
        self._save_delay_s = FIRST_SAVE_DELAY_S
        self._is_save_planned = False

    @property
    def is_ready(self) -> bool:
        return self._gateway.is_ready

    @property
    def guild(self) -> Guild:
        return self._guilds[self.channel]

    @property
    def unfiltered_channels(self) -> list[str]:
        """The channels whose messages all arrive, even while the page is hidden."""
        return [channel for channel, guild in self._guilds.items() if not guild.large]

    @property
    def is_settled(self) -> bool:
        """Whether nothing is waiting to be sent or answered."""
        has_marks = self._unsent_marks or self._unconfirmed_marks
        return not self._request_count and not has_marks

    # What a person does

    async def load(self, channel: str) -> None:
        """Open or reload the page."""
        if self.is_ready:
            await wait_for(lambda: self.is_settled, "responses")
            self._gateway.hang_up(1001)
        self.close()
        self._reset()
        self.channel, self.is_watching = channel, True
        early_page = self._get(f"/channels/{channel}/messages?limit=50")
        pool_probe = self._exchange("HEAD", "/", dict(FETCH_HEADERS), b"")
        _, body, _ = await asyncio.gather(self._connect(), early_page, pool_probe)
        self._cache_page(channel, body)
        self._plan_save()
        self._update_subscriptions()
        await asyncio.gather(
            self._fetch_messages(channel),
            self._fetch_details(),
            self._get_in_turn(["/", *OWN_PATHS]),
        )
        self._mark_read()
        await self._refresh_offline_copies()

    async def load_idle(self, channel: str) -> None:
        """Take a shortcut to the state of a page that was hidden long ago."""
        self.channel = channel
        await self._connect()
        self._cached.add(channel)
        self._opened_at = self._newest[channel]
        self._update_subscriptions()
        self._send_presence()

    async def switch(self, channel: str) -> None:
        self.channel = channel
        self._plan_save()
        self._update_subscriptions()
        await self._show_channel()
        await self._fetch_details()

    async def type(self) -> None:
        await self.request("POST", f"/channels/{self.channel}/typing")

    async def post(self, content: str, nonce: str) -> None:
        body = {"content": content, "nonce": nonce, "enforce_nonce": True}
        body |= {"archive_consent": False, "bridge_consent": False}
        last_shown = self._newest[self.channel] if self.channel in self._cached else 0
        body["last_read_id"] = str(max(self._read.get(self.channel, 0), last_shown))
        if last_shown:
            body["written_after_id"] = str(last_shown)
        await self._persist(POST_RETRY_S, "POST", f"/channels/{self.channel}/messages", body)

    async def react(self, emoji: str) -> None:
        message = f"/channels/{self.channel}/messages/{self._newest[self.channel]}"
        await self.request("PUT", f"{message}/reactions/{quote(emoji)}/@me")

    async def go_idle(self) -> None:
        """Hide the page, and skip the minutes until it reports the person as away."""
        self.is_watching = False
        self._send_presence()
        self._flush_marks()
        self._save_channel()
        self._timers.set(self._update_subscriptions, HIDDEN_DELAY_S)

    async def come_back(self) -> None:
        self.is_watching = True
        self._update_subscriptions()
        self._send_presence()
        await self._show_channel()

    async def reconnect(self) -> None:
        """Lose all connections, and resume the session."""
        await wait_for(lambda: self.is_settled, "responses")
        self.trim_connections(0)
        self._gateway.hang_up()
        self._gateway.retry()
        await wait_for(lambda: self.is_ready, "a session")

    def acknowledge_events(self) -> None:
        """Skip the time until the next heartbeat."""
        self._gateway.acknowledge()

    def trim_connections(self, count: int = 1) -> None:
        """Skip the minutes until the extra connections of a page load time out."""
        while len(self._pool) > count:
            self._pool.pop(0).close()

    def close(self) -> None:
        self.trim_connections(0)
        self._gateway.hang_up()
        self._timers.cancel_all()

    # HTTP

    async def request(self, method: str, path: str, json: object = None) -> bytes:
        """Call the API, or request the client's page or one of its files."""
        is_api = path != "/" and path != WORKER_PATH and path not in self.new_client_files
        headers, body = dict(FETCH_HEADERS), b""
        if is_api:
            headers |= {"Authorization": self.token, "X-Hearth-Lean": "1"}
        if json is not None:
            headers["Content-Type"], body = "application/json", msgspec.json.encode(json)
        if method in ("PUT", "PATCH"):
            headers["X-Hearth-Change"] = f"{random.getrandbits(64):016x}"
        if isinstance(json, dict) and "nonce" in json:
            headers["Idempotency-Key"] = json["nonce"]
        if method != "GET":
            headers |= {"Content-Length": str(len(body)), "Origin": self.link.origin}
        if path in self._etags:
            headers["If-None-Match"] = self._etags[path]
        target = API + path if is_api else path
        self._request_count += 1
        try:
            for waits in range(MAX_RATE_LIMIT_WAITS + 1):
                status, fields, reply = await self._exchange(method, target, headers, body)
                if status < 500 and self.is_watching:
                    self._gateway.hurry()
                if status != 429:
                    break
                self.recorder.fault("status 429", path)
                if waits < MAX_RATE_LIMIT_WAITS:
                    await asyncio.sleep(msgspec.json.decode(reply)["retry_after"])
            else:
                raise UnavailableError(path)
        finally:
            self._request_count -= 1
        if status >= 500:
            self.recorder.fault(f"status {status}", path)
            raise UnavailableError(path)
        if status >= 400:
            raise BenchmarkError(f"{method} {path}: {status} {reply!r}")
        if "etag" in fields:
            self._etags[path] = fields["etag"]
            if path == "/":
                self.recorder.client_etag = fields["etag"]
        route = _ID_OR_EMOJI.sub("*", path)
        self.recorder.count(f"{method} {route}", int(fields.get("content-length", 0)))
        return reply

    async def _exchange(
        self, method: str, target: str, headers: dict[str, str], body: bytes
    ) -> tuple[int, dict[str, str], bytes]:
        timeout_s = REQUEST_TIMEOUT_S if self.recorder.expects_outage else TIMEOUT_S
        try:
            async with asyncio.timeout(timeout_s), self._slots:
                while self._pool and time.time() - self._pool[0].arrived_at > MAX_IDLE_S:
                    self._pool.pop(0).close()
                self._pool = [connection for connection in self._pool if connection.is_open]
                is_reused = bool(self._pool)
                connection = self._pool.pop() if is_reused else Connection(self.link)
                try:
                    response = await connection.request(method, target, headers, body)
                except ConnectionError:
                    if not is_reused:
                        raise
                    # Browsers retry when the keep-alive timeout crosses their request.
                    connection = Connection(self.link)
                    response = await connection.request(method, target, headers, body)
        except (ConnectionError, TimeoutError) as error:
            self.recorder.fault(f"request: {type(error).__name__}", target)
            raise UnavailableError(target) from None
        if response[1].get("connection") == "close":
            connection.close()
        else:
            self._pool.append(connection)
        return response

    async def _persist(
        self, pauses_s: tuple[float, float], method: str, path: str, json: object = None
    ) -> bytes:
        """Repeat a request until it succeeds. A pause ends when the gateway is back."""
        pause_s, longest_s = pauses_s
        while True:
            ready_at = self.ready_at
            with suppress(UnavailableError):
                return await self.request(method, path, json)
            await self._wait_out_interruption()
            if self.ready_at == ready_at:
                await self._pause(pause_s)
                pause_s = min(2 * pause_s, longest_s)

    async def _wait_out_interruption(self) -> None:
        """Wait until the gateway is back, if the request failed because of a short outage."""
        if self.is_ready:
            await asyncio.sleep(NOTICE_S)
        if not self.is_ready:
            gateway = self._gateway
            await self._pause(gateway.lost_at + GRACE_S + gateway.crowd_s - time.monotonic())

    async def _pause(self, seconds: float) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._wake.wait()

    def _load_after_crowd(self, *loads: Callable[[], Awaitable[object]]) -> None:
        factor = random.uniform(1, 3 if self.is_watching else 10)
        self._load_later(factor * self._gateway.crowd_s, *loads)

    def _load_later(self, delay_s: float, *loads: Callable[[], Awaitable[object]]) -> None:
        """Plan requests that follow an outage."""

        async def run() -> None:
            async with self.recorder.turns[self.is_watching]:
                await asyncio.gather(*map(_run_in_turn, loads))
                self.trim_connections(int(self.is_watching))
            self.recorder.running_loads -= 1

        def start() -> None:
            self.recorder.planned_loads.pop(start, None)
            self.recorder.running_loads += 1
            self.tasks.create_task(run())

        self.recorder.planned_loads[start] = self._timers
        self._timers.set(start, delay_s)

    async def _get(self, path: str) -> bytes:
        """After an outage, the client repeats only one kind of load. A first load must succeed."""
        if self._gateway.lost_at and not path.endswith("/scheduled-messages"):
            return await self.request("GET", path)
        return await self._persist(LOAD_RETRY_S, "GET", path)

    async def _get_in_turn(self, paths: list[str]) -> None:
        """Send requests that nobody waits for, one at a time so that they share a connection."""
        await _run_in_turn(*(partial(self._get, path) for path in paths))

    async def _catch_up(self, is_new_session: bool) -> None:
        if self.recorder.client_etag:  # `load_idle` has skipped the request that brings it.
            self._etags.setdefault("/", self.recorder.client_etag)
        await self._get_in_turn(["/"])
        if is_new_session:
            await self._get_in_turn(OWN_PATHS)
            await self._fetch_commands()
        if self.new_client_files and self.recorder.is_skipping_ahead:
            await self._upgrade_client()
        elif self.new_client_files:
            factor = random.uniform(0, 20 if self.is_watching else 30)
            self._load_later(factor * self._gateway.crowd_s, self._upgrade_client)

    async def _upgrade_client(self) -> None:
        """Download the new client as the service worker does. A hidden page then reloads."""
        files = self.new_client_files
        await self._get_in_turn(["/"])
        self._etags.pop("/", None)
        await self._get_in_turn([WORKER_PATH, "/"])
        lanes = [files[lane::WORKER_CONNECTIONS] for lane in range(WORKER_CONNECTIONS)]
        await asyncio.gather(*map(self._get_in_turn, lanes))
        self.new_client_files = []
        if self.is_watching or self.is_in_call:
            return
        self._gateway.hang_up(1001)
        self._timers.cancel_all()
        self._reset()
        messages = f"/channels/{self.channel}/messages?limit=50"
        await asyncio.gather(self._get_in_turn(["/", messages]), self.load_idle(self.channel))
        await self._get_in_turn([messages, "/", WORKER_PATH, *OWN_PATHS])
        await self._fetch_details()

    async def _refresh_history(self) -> None:
        """Load all that the open channel shows again."""
        query, old_count = "", 0
        for _ in range(MAX_REFRESHED_PAGES):
            page = await self._fetch_messages(self.channel, query)
            old_count += sum(int(message.id) <= self._opened_at for message in page)
            if len(page) < PAGE_SIZE or old_count >= PAGE_SIZE:
                return
            query = f"&before={page[-1].id}"

    async def _refresh_offline_copies(self) -> None:
        for channel in self._visited[1:]:
            await self._fetch_messages(channel)

    async def _show_channel(self) -> None:
        await wait_for(lambda: self._confirmed_focus_nonce == self._focus_nonce, "the focus")
        channel = self.channel
        if channel in self._stale & self._cached:
            await self._fetch_messages(channel)
        self._stale.discard(channel)
        if channel not in self._cached:
            if 0 < self._read.get(channel, 0) < self._newest[channel]:
                page = await self._fetch_messages(channel, f"&around={self._read[channel]}")
                await self._fetch_messages(channel, f"&before={page[-1].id}")
            else:
                await self._fetch_messages(channel)
        self._mark_read()

    async def _fetch_messages(self, channel: str, query: str = "") -> list[Message]:
        body = await self._get(f"/channels/{channel}/messages?limit=50{query}")
        return self._cache_page(channel, body)

    def _cache_page(self, channel: str, body: bytes) -> list[Message]:
        page, guild = msgspec.json.decode(body, type=list[Message]), self._guilds[channel]
        self._cached.add(channel)
        unknown = {message.author.id for message in page} - self._members[guild.id] - {self.user_id}
        if guild.large and unknown:
            self.send(8, {"guild_id": guild.id, "user_ids": [*unknown]})
        return page

    async def _fetch_details(self) -> None:
        self._visited = [*dict.fromkeys([self.channel, *self._visited])][:MAX_OFFLINE_CHANNELS]
        self._opened_at = self._newest[self.channel]
        await self._get(f"/channels/{self.channel}/retention")
        if self.guild.id not in self._command_versions:
            await self._fetch_commands()

    async def _fetch_commands(self) -> None:
        guild_id, query = self.guild.id, "locale=en-US"
        if version := self._command_versions.get(guild_id):
            query += f"&version={version}"
        body = await self._get(f"/guilds/{guild_id}/application-command-index?{query}")
        self._command_versions[guild_id] = msgspec.json.decode(body)["version"]

    # The channel that a new device opens

    def _plan_save(self) -> None:
        if not self._is_save_planned:
            self._is_save_planned = True
            self._timers.set(self._save_channel, self._save_delay_s)

    def _save_channel(self) -> None:
        if not self._is_save_planned:
            return
        self._is_save_planned = False
        self._timers.cancel(self._save_channel)
        if self.channel == self._saved_channel or not self.is_ready:
            return
        self._save_delay_s = min(2 * self._save_delay_s, MAX_SAVE_DELAY_S)
        body = {"last_channel_id": self.channel}
        save = partial(self.request, "PATCH", "/users/@me/settings", body)
        self.tasks.create_task(_run_in_turn(save))

    # Read marks

    def _mark_read(self, is_mention: bool = False) -> None:
        channel, newest = self.channel, self._newest[self.channel]
        if self.is_watching and channel in self._cached and newest > self._read.get(channel, 0):
            self._read[channel] = newest
            self.marks[channel] = newest
            self._send_mark(is_mention)

    def _send_mark(self, is_mention: bool) -> None:
        channel, now = self.channel, time.time()
        if is_mention or now - self._marked_at.get(channel, 0) > QUIET_CHANNEL_S:
            self._timers.set(self._flush_marks, self._marks_sent_at + MIN_MARK_INTERVAL_S - now)
        elif not self._unsent_marks:
            self._timers.set(self._flush_marks, MARK_DELAY_S)
        self._marked_at[channel] = now
        self._unsent_marks[channel] = {
            "channel_id": channel,
            "message_id": str(self.marks[channel]),
            "read_at": max(int(now * 1000) - 5000, self._read_version),
        }

    def _flush_marks(self) -> None:
        if not self._unsent_marks:
            return
        marks, self._unsent_marks, self._marks_sent_at = self._unsent_marks, {}, time.time()
        self._unconfirmed_marks |= marks
        if self.is_ready and self.is_watching:
            self._mark_nonce += 1
            self.send(100, {"nonce": self._mark_nonce, "read_states": [*marks.values()]})
            self._timers.set(self._post_marks, MARK_TIMEOUT_S)
        else:
            self._post_marks()

    def _post_marks(self) -> None:
        if self._unconfirmed_marks:
            body, self._unconfirmed_marks = {"read_states": [*self._unconfirmed_marks.values()]}, {}
            pauses_s = MARK_DELAY_S, MARK_DELAY_S
            self.tasks.create_task(self._persist(pauses_s, "POST", "/read-states/ack-bulk", body))

    # Gateway

    def send(self, op: int, data: object) -> None:
        if self.is_ready:
            self._gateway.send(op, data)

    def _send_presence(self) -> None:
        self._has_sent_presence = True
        self.send(
            3, {"status": "online", "since": 0, "activities": [], "afk": not self.is_watching}
        )

    def _update_subscriptions(self) -> None:
        if not self.is_ready:
            return
        if self._viewed:
            self._left_at[self._viewed] = time.monotonic()
        self._viewed = self.channel if self.is_watching and self.guild.large else None
        guilds: dict[str, Any] = {
            guild.id: {
                "channels": [self._viewed] if self._viewed and guild is self.guild else [],
                "notify": not guild.default_message_notifications,
                "exceptions": [],
            }
            for guild in self._guilds.values()
            if guild.large
        }
        options = {"keywords": (), "notify_interval_s": 30, "hidden": not self.is_watching}
        if (focus := {"guilds": guilds, **options}) != self._focus:
            self._focus, self._focus_nonce = focus, self._focus_nonce + 1
            self.send(37, {"subscriptions": {}, "focus": {"nonce": self._focus_nonce, **focus}})
        listed = self.guild.id if self._viewed and not self.is_phone else None
        if listed != self._listed_guild:
            if self._listed_guild:
                self.send(14, {"guild_id": self._listed_guild, "channels": {}})
            if listed:
                self._subscribe_to_list()
            self._listed_guild = listed

    def _subscribe_to_list(self) -> None:
        options = {"typing": True, "activities": True, "threads": False}
        channels = {self.channel: [[0, 99]]}
        self.send(14, {"guild_id": self.guild.id, **options, "channels": channels})

    async def _connect(self) -> None:
        self._gateway.dial()
        await wait_for(lambda: self.is_ready, "a session")
        self._is_loaded = True

    def dispatch(self, name: str, data: Raw) -> None:
        """Handle an event of the gateway."""
        match name:
            case "MESSAGE_CREATE":
                self._on_message(msgspec.json.decode(data, type=Message))
            case "READY":
                self._on_ready(msgspec.json.decode(data, type=_Ready))
            case "RESUMED":
                self._on_back()
                if self.new_client_files and "server" in msgspec.json.decode(data):
                    self._load_after_crowd(partial(self._catch_up, is_new_session=False))
            case "GUILD_MEMBERS_CHUNK" | "GUILD_MEMBER_LIST_UPDATE":
                guild_id = msgspec.json.decode(data, type=dict[str, Raw])["guild_id"]
                user_ids = {*map(sys.intern, _MEMBER_ID.findall(str(data, "utf-8")))}
                self._members[msgspec.json.decode(guild_id)] |= user_ids
            case "CHANNEL_HEADS_UPDATE":
                for channel, message_id in msgspec.json.decode(data).items():
                    self._note_head(channel, int(message_id or 0))
            case "USER_SETTINGS_UPDATE":
                settings = msgspec.json.decode(data, type=_Settings)
                self._saved_channel = settings.last_channel_id or self._saved_channel
            case "FOCUS_UPDATE":
                self._on_focus(msgspec.json.decode(data))
            case "READ_MARKS_STORED" if msgspec.json.decode(data) == self._mark_nonce:
                self._unconfirmed_marks = {}
            case _:
                pass
        if self.on_event:
            self.on_event(name, data)

    def _on_ready(self, ready: _Ready) -> None:
        self.user_id, self._read_version = ready.user.id, ready.read_state.version
        self._read = {row.id: int(row.last_message_id or 0) for row in ready.read_state.entries}
        self._saved_channel = ready.user_settings.last_channel_id
        known, self.parts = self.parts, {}
        for guild, parts in zip(ready.guilds, ready.guild_parts, strict=False):
            for key, text in parts.items():
                part = self.parts[key] = known.get(key) or msgspec.json.decode(text, type=Guild)
                guild.channels = guild.channels or part.channels
                guild.default_message_notifications |= part.default_message_notifications
        for guild in ready.guilds:
            for channel in guild.channels:
                self._guilds[channel.id] = guild
                self._newest[channel.id] = int(channel.last_message_id or 0)
        self.ready_at = time.monotonic()
        if not self._is_loaded:
            return
        self._focus, self._cached = {}, {self.channel}
        self._members.clear()
        self._on_back()
        histories = self._refresh_history, self._refresh_offline_copies
        others = partial(self._catch_up, is_new_session=True)
        if self.is_watching:
            self._load_later(0, *histories)
            self._load_after_crowd(others)
        else:
            self._load_after_crowd(*histories, others)

    def _on_back(self) -> None:
        """Repeat what the client sends on each new connection."""
        self.ready_at, self._listed_guild = time.monotonic(), None
        if self._confirmed_focus_nonce != self._focus_nonce:
            self._focus = {}
        self._update_subscriptions()
        if self._has_sent_presence:
            self._send_presence()
        self._wake.set()
        self._wake.clear()

    def _on_focus(self, update: dict[str, Any]) -> None:
        self._confirmed_focus_nonce = update["nonce"]
        for channel, quiet_ms in update["quiet_ms"].items():
            if quiet_ms / 1000 < time.monotonic() - self._left_at.get(channel, 0):
                self._stale.add(channel)

    def _note_head(self, channel: str, message_id: int) -> None:
        if message_id != self._newest[channel] and channel != self.channel:
            self._cached.discard(channel)
        self._newest[channel] = message_id

    def _on_message(self, message: Message) -> None:
        was_read = self._read.get(message.channel_id, 0) >= self._newest.get(message.channel_id, 0)
        if self._guilds[message.channel_id].large:
            self._note_head(message.channel_id, int(message.id))
        if message.nonce in self._nonces:
            self.recorder.fault("doubled event", message.id)
        elif message.nonce:
            self._nonces.add(message.nonce)
        if sent_at := self.expected.pop(message.nonce, None):
            self.recorder.delays_s.append(self._gateway.arrived_at - sent_at)
        self._newest[message.channel_id] = int(message.id)
        if message.author.id == self.user_id and was_read:
            self._read[message.channel_id] = int(message.id)
        elif message.channel_id == self.channel:
            self._mark_read(any(user.id == self.user_id for user in message.mentions))
