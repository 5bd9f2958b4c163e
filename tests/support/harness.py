"""A real server in its own process, and clients that talk to it over the network."""

import asyncio
import contextlib
import itertools
import json
import os
import secrets
import signal
import socket
import time
import weakref
import zlib
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any, Literal, Self

import aiohttp
import zstandard

from hearth.net.admin_client import NOT_READY, send_admin_request
from tests.support import fork_server
from tests.support.gateway_frames import FrameDecoder

PASSWORD = "correct horse"
ALL_INTENTS = 0x3FFFFFF & ~(1 << 17 | 1 << 18 | 1 << 19 | 1 << 22 | 1 << 23)
START_TIMEOUT_S = 30.0
STOP_TIMEOUT_S = 60.0
"""Draining requests alone can take ten seconds."""
WAIT_TIMEOUT_S = 20.0
"""Timeout for results that normally come at once, in seconds. It allows for a slow disk."""
POLL_INTERVAL_S, MAX_POLL_INTERVAL_S = 0.01, 0.5
_PAUSE_PER_CHECK, _MAX_PAUSE_S = 20, 0.1
"""Polling a condition may take about a twentieth of a core."""
HEARTBEAT_INTERVAL_S = 20.0
"""Half of what the server asks for, because a test can block its event loop."""


def is_running(pid: int) -> bool:
    """Return whether a process runs. A zombie does not count."""
    try:
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return False


async def wait_until(check: Callable[[], object]) -> None:
    """Poll until a condition holds. An expensive check runs less often."""
    for turn in itertools.count(1):
        before_s = time.thread_time()
        if check():
            return
        pause_s = min(_PAUSE_PER_CHECK * (time.thread_time() - before_s), _MAX_PAUSE_S)
        await asyncio.sleep(0 if turn < 100 else max(POLL_INTERVAL_S, pause_s))


def backoff(delay_s: float = POLL_INTERVAL_S) -> Iterator[float]:
    """Yield growing delays between requests, which take CPU time from the work that they wait for.

    Benchmarks time their waits, so their delay is constant.
    """
    while True:
        yield delay_s
        if "PYTEST_VERSION" in os.environ:
            delay_s = min(1.2 * delay_s, MAX_POLL_INTERVAL_S)


async def poll_until(ask: Callable[[], Awaitable[object]]) -> None:
    """Repeat a request until the answer is true, for background work of the server."""
    delays = backoff()
    while not await ask():  # noqa: ASYNC110
        await asyncio.sleep(next(delays))


_PORTS_PER_PROCESS = 1250
"""Number of ports for the servers of one test process. Other programs get those from 20000 on."""
_UNSAFE_PORT = 10_080
"""Browsers refuse to connect to this port."""
_next_port = itertools.count(secrets.randbelow(_PORTS_PER_PROCESS))


def reserve_port() -> int:
    """Return a free local port for a server that may restart.

    The system gives ports from 32768 on to any program. While a server is down, another one could
    get its port.
    """
    worker = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw")) % 8
    while True:
        port = 10_000 + worker * _PORTS_PER_PROCESS + next(_next_port) % _PORTS_PER_PROCESS
        if port == _UNSAFE_PORT:
            continue
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
            return port


METRICS_TOKEN = "a-token-for-the-metrics"
METRICS_HEADERS = {"Authorization": f"Bearer {METRICS_TOKEN}"}


class AdminError(Exception):
    """The server rejected an admin operation."""


def _kill_leaked(process: fork_server.AnyProcess) -> None:
    """End a server that a failed test left running. Its open files would fail the next test."""
    process.kill()
    process.wait(timeout=STOP_TIMEOUT_S)
    assert process.stdout is not None
    process.stdout.close()


class Server:
    """`hearth serve` on a data directory, started and stopped as an operator does it."""

    def __init__(self, data: Path, *, scale: float = 1000.0, port: int = 0, **env: str) -> None:
        self.data = data
        self.host = "127.0.0.1"
        self.port = port
        # Links in messages lead to real hosts. A test of previews turns them on for its own site.
        ours = {"HEARTH_LIMITS_SCALE": str(scale), "HEARTH_PREVIEWS_ENABLED": "false"}
        ours["HEARTH_METRICS_TOKEN"] = METRICS_TOKEN
        self.env = {**os.environ, **ours, **env}
        self.prefix: tuple[str, ...] = ()
        """A command prefix, such as a wrapper program."""
        self.program = ""
        """Python source that replaces the command, also after a restart."""
        self.words: tuple[str, ...] = ()
        """Further options of the command."""
        self.listener: socket.socket | None = None
        """A listening socket that the process inherits."""
        self.namespace_pid: int | None = None
        """A process whose network the server joins."""
        self.scheme = "http"
        self.process: fork_server.AnyProcess | None = None
        self.log = data.parent / f"{data.name}.log"

    @property
    def url(self) -> str:
        """Return the address of the server."""
        return f"{self.scheme}://{self.host}:{self.port}"

    def start(self) -> Self:
        """Start the server and wait until it listens. A restart keeps the port."""
        if not self.port and not self.listener:
            self.port = reserve_port()
        args = ["serve", "--data", str(self.data), "--listen", f"{self.host}:{self.port}"]
        with self.log.open("ab") as log:
            self.process = fork_server.start(
                [*args, *self.words],
                self.env,
                log,
                prefix=self.prefix,
                program=self.program,
                listener=self.listener,
                namespace_pid=self.namespace_pid,
            )
        self._lost = weakref.finalize(self, _kill_leaked, self.process)
        assert self.process.stdout is not None
        line = self.process.stdout.readline()
        if not line.startswith(("ready ", "waiting ")):
            raise RuntimeError(f"no ready line but {line!r}; log: {self.log.read_text()[-2000:]}")
        scheme, _, port = line.partition(" ")[2].rpartition(":")
        self.scheme, self.port = scheme.partition(":")[0], int(port)
        return self

    def stop(self) -> int:
        """Send SIGTERM and return the exit code."""
        return self._end(signal.SIGTERM)

    def kill(self) -> int:
        """Send SIGKILL and return the exit code."""
        return self._end(signal.SIGKILL)

    def _end(self, number: signal.Signals) -> int:
        assert self.process is not None
        self.process.send_signal(number)
        code = self.process.wait(timeout=STOP_TIMEOUT_S)
        assert self.process.stdout is not None
        self.process.stdout.close()
        self.process = None
        self._lost.detach()
        return code

    def admin_call(self, operation: str, body: dict[str, Any] | None = None, **params: int) -> Any:
        """Run an admin operation through the Unix socket. Raises `AdminError`."""
        call = {"operation": operation, "params": params, "body": body}
        reply = send_admin_request(self.data / "admin.sock", call)
        if reply == {"error": {"message": NOT_READY}}:  # Tests poll through a slow restart.
            raise ConnectionRefusedError(NOT_READY)
        if "error" in reply:
            raise AdminError(json.dumps(reply["error"]))
        return reply["value"]

    def create_user(self, name: str, password: str | None = None) -> "Client":
        """Create a user. Without a password, which takes long to hash, the user cannot log in."""
        created = self.admin_call("create_user", {"username": name, "password": password})
        return Client(self, int(created["id"]), created["token"], name=name)

    def bot(self, name: str, owner: str, guild: int, permissions: int = 0) -> "Client":
        """Create a bot that is a member of `guild`."""
        created = self.admin_call("create_bot", {"username": name, "owner": owner})
        self.admin_call("join_bot", {"user": name, "permissions": permissions}, guild_id=guild)
        return Client(self, int(created["user_id"]), created["token"], name=name, bot=True)

    def guild(self, name: str, owner: str) -> tuple[int, int]:
        """Create a guild. Return its ID and the ID of its text channel."""
        created = self.admin_call("create_guild", {"name": name, "owner": owner})
        text = next(channel for channel in created["channels"] if channel["type"] == 0)
        return int(created["id"]), int(text["id"])

    def join(self, guild: int, name: str) -> None:
        """Make a user a member of a guild."""
        self.admin_call("join_guild", {"user": name}, guild_id=guild)


class SocketActivatedServer(Server):
    """A server whose listening socket outlives the process, as with systemd's socket activation."""

    def __init__(self, data: Path, **more: Any) -> None:
        super().__init__(data, **more)
        self.socket = self.listener = socket.create_server(("127.0.0.1", 0))


class ApiResponse:
    """A response: `status`, `headers`, and `body` (the JSON, a plain text, or None)."""

    def __init__(self, status: int, headers: Any, text: str) -> None:
        self.status = status
        self.headers = headers
        plain_types = "text/plain", "text/csv", "text/calendar", "image/"
        plain = headers.get("Content-Type", "").startswith(plain_types)
        self.body: Any = (text if plain else json.loads(text)) if text else None

    @property
    def code(self) -> int:
        """Return the API's error code."""
        return self.body["code"]


class Client:
    """A client of one account: REST requests with its token, and a gateway session."""

    def __init__(
        self, server: Server, id: int, token: str, *, name: str, bot: bool = False
    ) -> None:
        self.server = server
        self.id = id
        self.token = token
        self.name = name
        self.is_bot = bot
        self.session: aiohttp.ClientSession | None = None
        self.gateway: Gateway | None = None

    async def call(self, method: str, path: str, **more: Any) -> ApiResponse:
        """Send one request to a path below /api/v10."""
        if self.session is None or self.session.closed:
            self.session = aiohttp.ClientSession()
        authorization = f"Bot {self.token}" if self.is_bot else self.token
        headers = {"Authorization": authorization, **more.pop("headers", {})}
        url = f"{self.server.url}/api/v10{path}"
        async with self.session.request(method, url, headers=headers, **more) as response:
            return ApiResponse(
                response.status, response.headers, await response.text(errors="replace")
            )

    async def get(self, path: str, **more: Any) -> ApiResponse:
        """Send GET."""
        return await self.call("GET", path, **more)

    async def post(self, path: str, json: Any = None, **more: Any) -> ApiResponse:
        """Send POST with JSON."""
        return await self.call("POST", path, json=json, **more)

    async def patch(self, path: str, json: Any = None, **more: Any) -> ApiResponse:
        """Send PATCH with JSON."""
        return await self.call("PATCH", path, json=json, **more)

    async def put(self, path: str, json: Any = None, **more: Any) -> ApiResponse:
        """Send PUT with JSON."""
        return await self.call("PUT", path, json=json, **more)

    async def delete(self, path: str, **more: Any) -> ApiResponse:
        """Send DELETE."""
        return await self.call("DELETE", path, **more)

    async def connect(
        self, *, intents: int = ALL_INTENTS, transport: str = "", **identify: Any
    ) -> "Gateway":
        """Identify, and return after READY (bots: after the GUILD_CREATE events of all guilds).

        `transport` is the compression of the whole connection.
        """
        compress = f"&compress={transport}" if transport else ""
        self.gateway = await Gateway.open(self.server, f"?v=10&encoding=json{compress}")
        wish = {"token": self.token, "properties": {}, **identify}
        if self.is_bot:
            wish["intents"] = intents
        await self.gateway.send(2, wish)
        ready = await self.gateway.event("READY")
        self.gateway.session_id = ready["session_id"]
        if self.is_bot and intents & 1:
            for _ in ready["guilds"]:
                await self.gateway.event("GUILD_CREATE")
        return self.gateway

    async def event(self, name: str, within: float = WAIT_TIMEOUT_S) -> Any:
        """Return the next gateway event `name`. Keep earlier events for later calls."""
        assert self.gateway is not None
        return await self.gateway.event(name, within)

    async def close(self) -> None:
        """Close all connections."""
        if self.gateway is not None:
            await self.gateway.close()
        if self.session is not None:
            await self.session.close()


class Gateway:
    """A gateway connection that keeps all received events: `dispatches` as (s, t, d).

    It sends regular heartbeats. Only the ACKs of a test's own heartbeats appear in `others`.
    """

    def __init__(
        self,
        http: aiohttp.ClientSession,
        socket: aiohttp.ClientWebSocketResponse,
        decompress: Callable[[bytes], bytes | str | None] = zlib.decompress,
    ) -> None:
        self.http = http
        self.socket = socket
        self._decompress = decompress
        self.session_id = ""
        self.dispatches: list[tuple[int, str, Any]] = []
        self.others: list[dict[str, Any]] = []
        self._waiting: list[tuple[str, Any]] = []
        self._news = asyncio.Event()
        self._unanswered: deque[Literal["regular", "test"]] = deque()
        self._reader = asyncio.create_task(self._read())
        heartbeats = asyncio.create_task(self._send_heartbeats())
        self._reader.add_done_callback(lambda _: heartbeats.cancel())

    @classmethod
    async def open(cls, server: Server, query: str = "?v=10&encoding=json") -> "Gateway":
        """Connect without sending anything."""
        decompress: Callable[[bytes], bytes | str | None] = zlib.decompress
        if "compress=zlib-stream" in query:
            decompress = zlib.decompressobj().decompress
        elif "compress=deflate-dictionary" in query:
            decompress = FrameDecoder().decode
        elif "compress=zstd-stream" in query:
            decompress = zstandard.ZstdDecompressor().decompressobj().decompress
        http = aiohttp.ClientSession()
        try:
            socket = await http.ws_connect(f"{server.url}/gateway{query}", max_msg_size=0)
        except BaseException:
            await http.close()
            raise
        return cls(http, socket, decompress)

    async def _read(self) -> None:
        async for message in self.socket:
            data = message.data
            if message.type is aiohttp.WSMsgType.BINARY:
                data = self._decompress(data)
                if data is None:
                    continue
            payload = json.loads(data)
            if payload["op"] == 11 and self._unanswered and self._unanswered.popleft() == "regular":
                continue
            if payload["op"] == 0:
                self.dispatches.append((payload["s"], payload["t"], payload["d"]))
                self._waiting.append((payload["t"], payload["d"]))
            else:
                self.others.append(payload)
            self._news.set()
        self._news.set()

    async def _send_heartbeats(self) -> None:
        with contextlib.suppress(aiohttp.ClientError, ConnectionError):
            while True:
                await asyncio.sleep(HEARTBEAT_INTERVAL_S)
                self._unanswered.append("regular")
                await self.socket.send_json({"op": 1, "d": None})

    async def send(self, op: int, d: Any) -> None:
        """Send one payload."""
        if op in (1, 40):  # A heartbeat, or one with QoS data.
            self._unanswered.append("test")
        await self.socket.send_json({"op": op, "d": d})

    async def event(self, name: str, within: float = WAIT_TIMEOUT_S) -> Any:
        """Return the next event `name` that no earlier call returned."""
        return await self._until(
            lambda: next((i for i, (t, _) in enumerate(self._waiting) if t == name), None),
            lambda index: self._waiting.pop(index)[1],
            f"event {name}",
            within,
        )

    async def other(self, op: int, within: float = WAIT_TIMEOUT_S) -> Any:
        """Return the next payload with this opcode."""
        return await self._until(
            lambda: next((i for i, p in enumerate(self.others) if p["op"] == op), None),
            lambda index: self.others.pop(index),
            f"op {op}",
            within,
        )

    async def _until(self, find: Any, take: Any, what: str, within: float) -> Any:
        deadline = time.monotonic() + within
        while (index := find()) is None:
            left = deadline - time.monotonic()
            if self._reader.done() or left <= 0:
                received = [t for _, t, _ in self.dispatches]
                code = self.socket.close_code
                raise TimeoutError(
                    f"no {what}; told {received}, others {self.others}, close {code}"
                )
            self._news.clear()
            try:
                await asyncio.wait_for(self._news.wait(), left)
            except TimeoutError:
                continue
        return take(index)

    async def closed(self, within: float = WAIT_TIMEOUT_S) -> int | None:
        """Wait until the server closes the connection, and return the close code."""
        try:
            await asyncio.wait_for(asyncio.shield(self._reader), within)
        except TimeoutError:
            received = [t for _, t, _ in self.dispatches]
            raise TimeoutError(f"not closed; told {received}, others {self.others}") from None
        return self.socket.close_code

    @property
    def seq(self) -> int:
        """Return the last sequence number received."""
        return self.dispatches[-1][0] if self.dispatches else 0

    def names(self) -> list[str]:
        """Return the names of all events received."""
        return [t for _, t, _ in self.dispatches]

    def forget_events(self) -> None:
        """Discard the events received so far, except for the last sequence number."""
        del self.dispatches[:-1]
        self._waiting.clear()

    def cut(self) -> None:
        """Drop the TCP connection without a close frame."""
        transport = self.socket.get_extra_info("socket")
        assert transport is not None
        self.socket._response.connection.transport.abort()

    async def close(self, code: int = 1000) -> None:
        """Send a close frame, and wait until the server has answered."""
        if not self.socket.closed:
            # `close` of aiohttp could let a waiting reader send code 1000 first.
            with contextlib.suppress(aiohttp.ClientError):
                await self.socket.send_frame(code.to_bytes(2, "big"), aiohttp.WSMsgType.CLOSE)
            await asyncio.wait([self._reader], timeout=WAIT_TIMEOUT_S)
        self._reader.cancel()
        await asyncio.gather(self._reader, return_exceptions=True)
        await self.http.close()
