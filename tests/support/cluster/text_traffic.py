"""Generates chat traffic on all nodes of a cluster, and verifies its delivery."""

import asyncio
import time
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from itertools import count, cycle, pairwise
from typing import Any

import aiohttp

from tests.support.cluster.waits import waiting_for
from tests.support.harness import Client, Server, wait_until

DELIVERY_TIMEOUT_S = 60.0

POST_INTERVAL_S = 0.1
"""Pause between two messages of a writer, and between two attempts of a client, in seconds."""

REQUEST_TIMEOUT_S = 6.0
"""Time after which a client gives a request up and repeats it, in seconds."""

_numbers = count()


@dataclass
class Post:
    """An acknowledged message, with the times of its first attempt and of the answer."""

    id: str
    content: str
    sent: float
    acknowledged: float


@dataclass
class Session:
    """The events of a gateway session, over all its connections."""

    id: str
    begun: float
    numbers: list[int] = field(default_factory=list[int])
    messages: list[str] = field(default_factory=list[str])
    """Their IDs."""


class FailoverClient:
    """A client that begins at the first of its nodes, and goes to the next one after a failure."""

    def __init__(self, who: Client, channel: int, nodes: Sequence[Server]) -> None:
        self.token, self.channel, self.first = who.token, channel, nodes[0]
        self._nodes = cycle(nodes)
        self.node = next(self._nodes)
        self.times: list[float] = []
        """When each message was acknowledged or received."""
        self.trouble = ""
        """The last failure."""

    def __str__(self) -> str:
        last = f", the last {time.monotonic() - self.times[-1]:.1f} s ago" if self.times else ""
        return (
            f"{type(self).__name__} at {self.node.data.name}: {len(self.times)} messages{last},"
            f" last failure {self.trouble or 'none'}"
        )

    async def move(self, trouble: object) -> None:
        """Go to the next node."""
        self.trouble, self.node = f"{self.node.data.name}: {trouble!r}", next(self._nodes)
        await asyncio.sleep(POST_INTERVAL_S)

    async def retry_request(self, http: aiohttp.ClientSession, method: str, **more: Any) -> Any:
        """Repeat a request for the channel's messages until it succeeds. Return the body."""
        more |= {"headers": {"Authorization": self.token}}
        while True:
            url = f"{self.node.url}/api/v10/channels/{self.channel}/messages"
            try:
                async with (
                    asyncio.timeout(REQUEST_TIMEOUT_S),
                    http.request(method, url, **more) as response,
                ):
                    body = await response.json()
            except (aiohttp.ClientError, TimeoutError) as error:
                await self.move(error)
                continue
            if response.status == 200:
                return body
            assert response.status == 503, (url, response.status, body)
            await self.move(body)

    async def history(self, http: aiohttp.ClientSession) -> list[tuple[str, str]]:
        """Return ID and text of all messages, the oldest first."""
        found: list[tuple[str, str]] = []
        query = {"limit": "100", "after": "0"}
        while page := await self.retry_request(http, "GET", params=query):
            found += [(item["id"], item["content"]) for item in reversed(page)]
            query["after"] = page[0]["id"]
        return found


class Listener(FailoverClient):
    """A client that always returns: it resumes, or identifies again if its session is lost."""

    def __init__(
        self, who: Client, channel: int, nodes: Sequence[Server], *, is_browser: bool = False
    ) -> None:
        super().__init__(who, channel, nodes)
        self._is_browser = is_browser
        self.sessions: list[Session] = []
        self.session: Session | None = None

    def __str__(self) -> str:
        sessions = [session.id for session in self.sessions]
        return f"{super().__str__()}, browser={self._is_browser} {sessions=}"

    async def run(self, http: aiohttp.ClientSession) -> None:
        """Listen until the task is cancelled."""
        while True:
            try:
                url, origin = self.node.url, self.node.url if self._is_browser else None
                socket = await http.ws_connect(f"{url}/gateway?v=10&encoding=json", origin=origin)
                code = 4000  # The session stays.
                try:
                    await self._talk(socket)
                except asyncio.CancelledError:
                    code = 1000
                    raise
                finally:
                    await socket.close(code=code)
                await self.move(socket.close_code)
            except (aiohttp.ClientError, OSError) as error:
                await self.move(error)

    async def _talk(self, socket: aiohttp.ClientWebSocketResponse) -> None:
        if self.session is None:
            await socket.send_json({"op": 2, "d": {"token": self.token, "properties": {}}})
        else:
            at = {"session_id": self.session.id, "seq": self.session.numbers[-1]}
            await socket.send_json({"op": 6, "d": {"token": self.token, **at}})
        while (frame := await socket.receive()).type is aiohttp.WSMsgType.TEXT:
            payload = frame.json()
            if payload["op"] == 0:
                self._note(payload["s"], payload["t"], payload["d"])
                if payload["s"] % 200 == 0:
                    await socket.send_json({"op": 1, "d": payload["s"]})
            elif payload["op"] in (7, 9):
                if payload["op"] == 9 and not payload["d"]:
                    self.session = None
                return

    def _note(self, number: int, name: str, data: Any) -> None:
        if name == "READY":
            self.session = Session(data["session_id"], time.monotonic())
            self.sessions.append(self.session)
        assert self.session is not None
        self.session.numbers.append(number)
        if name == "MESSAGE_CREATE" and data["channel_id"] == str(self.channel):
            self.session.messages.append(data["id"])
            self.times.append(time.monotonic())

    def has(self, post: Post) -> bool:
        """Return whether the current session got a message, or began too late for it."""
        now = self.session
        return now is not None and (now.begun > post.sent or post.id in now.messages)


class Traffic:
    """Two writers and two listeners for each node: one stays at it, and the other one moves on.

    With a `proxy`, the second ones use it, and so does a third listener that looks like a browser.
    """

    def __init__(
        self,
        nodes: Sequence[Server],
        people: Sequence[Client],
        channel: int,
        proxy: Server | None = None,
    ) -> None:
        """The channel must be empty."""
        ways = [[node] for node in nodes]
        ways += [[proxy] if proxy else [*nodes[at:], *nodes[:at]] for at in range(len(nodes))]
        pairs = [*zip(people, ways, strict=True)]
        self.writers = [FailoverClient(who, channel, way) for who, way in pairs]
        self.listeners = [Listener(who, channel, way) for who, way in pairs]
        for who, way in pairs[len(nodes) :] if proxy else ():
            self.listeners.append(Listener(who, channel, way, is_browser=True))
        self._proxy = proxy
        self.posts: list[Post] = []
        self._readers = self.writers[: len(nodes)]
        self._staying = [*self._readers, *self.listeners[: len(nodes)]]
        self._over = False

    @asynccontextmanager
    async def running(self) -> AsyncGenerator[None]:
        """Write and listen during the block. Afterwards, check the history and all sessions."""
        async with aiohttp.ClientSession() as http, asyncio.TaskGroup() as group:
            listening = [group.create_task(listener.run(http)) for listener in self.listeners]
            await wait_until(lambda: all(listener.session for listener in self.listeners))
            writing = [group.create_task(self._write(writer, http)) for writer in self.writers]
            await self.flows()
            yield
            await self.flows()
            self._over = True
            await asyncio.wait(writing)
            self.posts.sort(key=lambda post: int(post.id))
            await self._check_last_message()
            for reader in self._readers:
                self._check_history(await reader.history(http))
            for task in listening:
                task.cancel()
        for listener in self.listeners:
            for session in listener.sessions:
                self._check_session(session)

    def pause_s(self, failed: Server) -> float:
        """Return the longest time without an answer or an event, for clients of other nodes."""
        return _longest_s([item for item in self._staying if item.first is not failed])

    def proxied_pauses_s(self) -> tuple[float, float]:
        """Return the same for all writers, and for all listeners, that use the proxy."""
        writers, listeners = (
            [item for item in kind if item.first is self._proxy]
            for kind in (self.writers, self.listeners)
        )
        return _longest_s(writers), _longest_s(listeners)

    def lost(self, nodes: Sequence[Server]) -> int:
        """Return how often listeners that began at these nodes had to identify again."""
        return sum(
            len(listener.sessions) - 1 for listener in self.listeners if listener.first in nodes
        )

    def __str__(self) -> str:
        return "\n".join(map(str, (*self.writers, *self.listeners)))

    async def _write(self, writer: FailoverClient, http: aiohttp.ClientSession) -> None:
        """Repeat each message with its nonce until it is acknowledged, as clients do."""
        while not self._over:
            content, sent = f"m{next(_numbers)}", time.monotonic()
            body = {"content": content, "nonce": content, "enforce_nonce": True}
            created = await writer.retry_request(http, "POST", json=body)
            writer.times.append(time.monotonic())
            self.posts.append(Post(created["id"], content, sent, writer.times[-1]))
            await asyncio.sleep(POST_INTERVAL_S)

    async def flows(self, without: Server | None = None) -> None:
        """Wait until each writer, and then each listener, has two further messages.

        If the node `without` is away, only clients count that stay at other nodes.
        """
        others = [item for item in self._staying if item.first is not without]
        for kind in (self.writers, self.listeners):
            await _wait_for_messages([item for item in kind if without is None or item in others])

    async def _check_last_message(self) -> None:
        """Fail with an assertion instead of the test's timeout, which would allow a retry."""

        def has_arrived() -> bool:
            return all(listener.has(self.posts[-1]) for listener in self.listeners)

        with suppress(TimeoutError):
            await asyncio.wait_for(wait_until(has_arrived), DELIVERY_TIMEOUT_S)
        assert has_arrived(), f"the last message is lost:\n{self}"

    def _check_history(self, history: list[tuple[str, str]]) -> None:
        due = [(post.id, post.content) for post in self.posts]
        assert history == due, f"history: {describe_difference(history, due)}"
        sent = 0.0
        for post in self.posts:
            assert post.acknowledged > sent, f"{post} stands after a message that was sent later"
            sent = max(sent, post.sent)

    def _check_session(self, session: Session) -> None:
        """Check that a session got a piece of the history, without a gap after its READY."""
        numbers = [*range(1, len(session.numbers) + 1)]
        assert session.numbers == numbers, (
            f"{session.id}: {describe_difference(session.numbers, numbers)}"
        )
        received = session.messages
        starts = (
            at for at, p in enumerate(self.posts) if p.id in received or p.sent > session.begun
        )
        due = [post.id for post in self.posts[next(starts, 0) :]][: len(received)]
        assert received == due, f"session {session.id}: {describe_difference(received, due)}"


async def _wait_for_messages(clients: Sequence[FailoverClient]) -> None:
    due = {client: len(client.times) + 2 for client in clients}

    def missing() -> list[FailoverClient]:
        return [client for client, least in due.items() if len(client.times) < least]

    with waiting_for("two further messages", missing):
        await wait_until(lambda: not missing())


def _longest_s(clients: Sequence[FailoverClient]) -> float:
    return max(late - early for client in clients for early, late in pairwise(client.times))


def describe_difference(got: Sequence[object], due: Sequence[object]) -> str:
    """Describe the first place at which two lists differ."""
    pairs = enumerate(zip(got, due, strict=False))
    at = next((at for at, (one, two) in pairs if one != two), min(len(got), len(due)))
    return f"at {at} of {len(got)} stands {got[at : at + 3]}, not {due[at : at + 3]}"
