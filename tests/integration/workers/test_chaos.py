"""Workers that are killed and stopped at random, while users write and clients resume."""

import asyncio
import os
import random
import signal
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import aiohttp
import pytest

from tests.support.harness import Client, Gateway, Server, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.workers import PROCESSES, WORKERS, leader_pid, workers

CLIENTS = 8
LIVED_S = 5.5
"""The server gives up if too many workers in a row lived for less than this time."""


class Follower:
    """A client that always returns: it resumes, or identifies again if its session is lost."""

    def __init__(self, client: Client) -> None:
        self.client = client
        self.lives: list[list[tuple[int, str]]] = []
        """The events of each session, as the sequence number and a message's content."""
        self.lost = 0
        """Number of sessions that could not be resumed."""
        self.seen = -1
        """The last message."""

    async def run(self, over: Callable[[int], bool]) -> None:
        """Follow until `over` is true for the last message."""
        session_id = ""
        while not over(self.seen):
            try:
                gateway = await Gateway.open(self.client.server)
            except (aiohttp.ClientError, OSError):
                continue
            try:
                session_id = await self._talk(gateway, session_id, over)
            finally:
                await gateway.close(4000)

    async def _talk(self, gateway: Gateway, session_id: str, over: Callable[[int], bool]) -> str:
        token = self.client.token
        if session_id:
            seq = self.lives[-1][-1][0]
            await gateway.send(6, {"token": token, "session_id": session_id, "seq": seq})
        else:
            self.lives.append([])
            await gateway.send(2, {"token": token, "properties": {}})
        at = 0
        while True:
            refused = any(other["op"] == 9 for other in gateway.others)
            closed = gateway.socket.closed
            for seq, name, data in gateway.dispatches[at:]:
                at += 1
                if name == "READY":
                    session_id = data["session_id"]
                content = data["content"] if name == "MESSAGE_CREATE" else ""
                self.lives[-1].append((seq, content))
                if content:
                    self.seen = int(content)
            if refused:
                self.lost += 1
                return ""
            if closed or over(self.seen):
                return session_id
            await asyncio.sleep(0.005)

    def check(self, confirmed: set[int]) -> None:
        """Check that no session missed an event, or got one twice."""
        for life in self.lives:
            assert [seq for seq, _ in life] == list(range(1, len(life) + 1))
            received = [int(content) for _, content in life if content]
            assert received == sorted(set(received))
            if received:
                due = {item for item in confirmed if received[0] <= item <= received[-1]}
                assert due <= set(received), sorted(due - set(received))


class Chaos:
    """Ends processes of a server, and waits until it is whole again."""

    def __init__(self, server: Server, seed: int) -> None:
        self.server = server
        self.random = random.Random(seed)
        self.began: dict[int, float] = {}

    async def whole(self) -> list[int]:
        """Return the workers once all are there, and old enough to be replaced at once."""
        while True:
            now = workers(self.server)
            for pid in now:
                self.began.setdefault(pid, time.monotonic())
            if len(now) == PROCESSES and await self._answers():
                return now
            await asyncio.sleep(0.02)

    async def _answers(self) -> bool:
        try:
            async with (
                aiohttp.ClientSession() as http,
                http.get(f"{self.server.url}/readyz") as response,
            ):
                return response.status == 200
        except (aiohttp.ClientError, OSError):
            return False

    async def round(self, deeds: list[str]) -> str:
        """Do one of `deeds`."""
        now = await self.whole()
        action = self.random.choice(deeds)
        await asyncio.sleep(self.random.random() * 0.3)
        assert self.server.process is not None
        if action == "upgrade":
            self.server.process.send_signal(signal.SIGHUP)
            await wait_until(lambda: not {*workers(self.server)} & {*now})
            return action
        owner, *others = sorted(now, key=lambda pid: pid != leader_pid(self.server))
        victims = {
            "kill owner": [owner],
            "kill worker": [self.random.choice(others)],
            "kill both": [owner, self.random.choice(others)],
            "stop owner": [owner],
            "stop worker": [self.random.choice(others)],
        }[action]
        for pid in victims:
            left = self.began[pid] + LIVED_S - time.monotonic()
            await asyncio.sleep(max(0.0, left) if len(deeds) > 3 else 0)
        for pid in victims:
            os.kill(pid, signal.SIGKILL if "kill" in action else signal.SIGTERM)
        await wait_until(lambda: not {*workers(self.server)} & {*victims})
        return action


async def run(server: Server, seed: int, deeds: list[str], rounds: int) -> int:
    """Run some rounds under load, check all events, and return the number of lost sessions."""
    print(f"seed={seed}")  # noqa: T201
    guild_env, chaos = GuildEnv(server), Chaos(server, seed)
    confirmed: set[int] = set()
    last = -1
    followers = [
        Follower(Client(server, guild_env.bob.id, guild_env.bob.token, name=guild_env.bob.name))
        for _ in range(CLIENTS)
    ]

    async def say(number: int) -> None:
        """Repeat a message until it is confirmed. A leader may have stored it before its end."""
        body = {"content": str(number), "nonce": str(number), "enforce_nonce": True}
        while number not in confirmed:
            with suppress(aiohttp.ClientError, OSError):
                response = await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", body)
                assert response.status in (200, 503), response.body
                if response.status == 200:
                    confirmed.add(number)

    try:
        async with asyncio.TaskGroup() as group:
            for follower in followers:
                group.create_task(follower.run(lambda seen: -1 < last <= seen))
            await wait_until(
                lambda: all(follower.lives and follower.lives[-1] for follower in followers)
            )
            count, done = 0, 0
            making = group.create_task(chaos.round(deeds))
            while done < rounds:
                await say(count)
                count += 1
                if making.done():
                    done += 1
                    print(done, making.result())  # noqa: T201
                    making = group.create_task(chaos.round(deeds) if done < rounds else _nothing())
            await chaos.whole()
            # A client that is just identifying could miss the last message, so there are more.
            last = count
            while any(follower.seen < last for follower in followers):
                await say(count)
                count += 1
        for follower in followers:
            follower.check(confirmed)
    finally:
        for client in guild_env.clients:
            await client.close()
    return sum(follower.lost for follower in followers)


async def _nothing() -> str:
    return ""


@pytest.fixture
def server(tmp_path: Path) -> Server:
    """Return a server with three workers."""
    return Server(tmp_path / "data", HEARTH_SERVER_WORKERS=str(WORKERS)).start()


GENTLE = ["upgrade", "stop worker", "stop owner"]
ROUGH = ["kill owner", "kill worker", "kill both", *GENTLE]


async def test_killed_workers_lose_no_event_of_other_sessions(server: Server) -> None:
    await run(server, 1, ["kill both"], 2)
    assert server.stop() == 0


async def test_a_killed_leader_loses_no_session(server: Server) -> None:
    assert await run(server, 3, ["kill owner"], 4) == 0
    assert server.stop() == 0


async def test_a_worker_that_stops_loses_no_session(server: Server) -> None:
    assert await run(server, 2, ["stop worker"], 2) == 0
    assert server.stop() == 0


@pytest.mark.soak
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("seed", range(4))
async def test_many_rounds(tmp_path: Path, seed: int) -> None:
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS=str(WORKERS))
    server.start()
    await run(server, seed, ROUGH, 100)
    assert server.stop() == 0
