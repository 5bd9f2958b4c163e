"""Crashes under load (kill -9): every confirmed message exists exactly once."""

import asyncio
import os
import random
import shutil
import sqlite3
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import aiohttp
import lmdb
import msgspec
import pytest

from hearth.config import Config, ServerConfig
from hearth.core.messages.models import MessageCreateForm
from hearth.core.operations import OPERATIONS, OPERATOR, Principal
from hearth.runtime.dispatch import dispatch_operation
from hearth.server.bootstrap import open_runtime
from hearth.server.storage.damaged_start import EXIT_NEEDS_REPAIR
from tests.support.cli import hearth as command
from tests.support.harness import Client, Server
from tests.support.sizes import SOAK

ROUNDS = 1000 if SOAK else 6
SEED = int(os.environ.get("HEARTH_SEED", "20150101"))
POSTERS = 3
AT_ONCE = 6
"""Simultaneous requests of each client."""

MAX_ACKS = 150
"""Maximum number of confirmed messages before the server is killed."""


@dataclass
class Ledger:
    """The requests of all clients and their answers."""

    acked: dict[str, int] = field(default_factory=dict)
    """Confirmed message ID of each nonce."""
    unacked: dict[str, Client] = field(default_factory=dict)
    """Sender of each unconfirmed nonce."""
    deleted: set[int] = field(default_factory=set)
    """IDs of messages whose deletion was confirmed."""
    deleting: set[int] = field(default_factory=set)
    """IDs of messages whose deletion was sent but not confirmed."""
    known: int = 0
    """Number of confirmations."""


class Load:
    """Clients that create and delete messages until the server is gone."""

    def __init__(self, server: Server, channel: int, posters: list[Client], ledger: Ledger) -> None:
        self.server = server
        self.path = f"/channels/{channel}/messages"
        self.posters = posters
        self.ledger = ledger
        self.enough = asyncio.Event()
        self.wanted = 0
        self._nonces = 0

    async def run_until_killed(self, acks: int, after_ms: float) -> None:
        """Put load on the server, and kill it shortly after `after_ms` confirmations."""
        self.wanted = self.ledger.known + acks
        self.enough.clear()
        work = [
            asyncio.create_task(self._post(poster))
            for poster in self.posters
            for _ in range(AT_ONCE)
        ]
        await asyncio.wait_for(self.enough.wait(), 20)
        # Do not synchronise with the server, so that it is killed at a random moment.
        await asyncio.sleep(after_ms / 1000)
        await asyncio.to_thread(self.server.kill)
        await asyncio.gather(*work)

    async def _post(self, poster: Client) -> None:
        """Send one request after the other. After every fourth message, delete it."""
        ledger = self.ledger
        while True:
            self._nonces += 1
            nonce = f"{self._nonces}"
            ledger.unacked[nonce] = poster
            try:
                await self.send(poster, nonce)
                if self._nonces % 4 == 0:
                    await self.delete(poster, ledger.acked[nonce])
            except aiohttp.ClientError:
                return

    async def send(self, poster: Client, nonce: str) -> None:
        """Send a message with a nonce, and note the confirmation."""
        body = {"content": f"said {nonce}", "nonce": nonce, "enforce_nonce": True}
        response = await poster.post(self.path, body)
        assert response.status == 200, response.body
        assert response.body["nonce"] == nonce
        self.ledger.acked[nonce] = int(response.body["id"])
        del self.ledger.unacked[nonce]
        self.ledger.known += 1
        if self.ledger.known >= self.wanted:
            self.enough.set()

    async def delete(self, poster: Client, message_id: int) -> None:
        """Delete a message, and note the confirmation."""
        self.ledger.deleting.add(message_id)
        response = await poster.delete(f"{self.path}/{message_id}")
        assert response.status in (204, 404), response.body
        self.ledger.deleting.discard(message_id)
        self.ledger.deleted.add(message_id)

    async def go_on(self) -> None:
        """Send all unconfirmed messages again, as clients do after a restart."""
        ledger = self.ledger
        await asyncio.gather(*(self.send(who, nonce) for nonce, who in [*ledger.unacked.items()]))
        await asyncio.gather(*(self.delete(self.posters[0], i) for i in [*ledger.deleting]))

    async def history(self, after: int) -> list[dict[str, Any]]:
        """Return every message after an ID, oldest first."""
        found: list[dict[str, Any]] = []
        while True:
            response = await self.posters[0].get(f"{self.path}?limit=100&after={after}")
            assert response.status == 200, response.body
            if not response.body:
                return found
            found += reversed(response.body)
            after = int(found[-1]["id"])


def _differences(ledger: Ledger, history: list[dict[str, Any]]) -> list[str]:
    """Return the differences between the history and the confirmed messages."""
    wanted = {i: f"said {nonce}" for nonce, i in ledger.acked.items() if i not in ledger.deleted}
    shown = {int(message["id"]): message["content"] for message in history}
    wrong = [f"lost {i}: {text}" for i, text in wanted.items() if shown.get(i) != text]
    wrong += [f"never said, or deleted: {i}: {shown[i]}" for i in shown.keys() - wanted.keys()]
    reported = Counter(message["content"] for message in history)
    wrong += [f"{n} times: {text}" for text, n in reported.items() if n > 1]
    if [int(message["id"]) for message in history] != sorted(shown):
        wrong.append("the history is not in the order of its ids")
    return wrong


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    """Start a server that tests can kill and restart."""
    running = Server(tmp_path / "data").start()
    yield running
    if running.process is not None:
        assert running.stop() == 0
    assert "Traceback" not in running.log.read_text()


GuildSetup = tuple[int, list[Client]]


@pytest.fixture
async def app(server: Server) -> AsyncIterator[GuildSetup]:
    """Create a guild with a channel and several clients. The first client owns the guild."""
    posters = [server.create_user(f"poster{i}") for i in range(POSTERS)]
    guild, channel = server.guild("Den", posters[0].name)
    for poster in posters[1:]:
        server.join(guild, poster.name)
    yield channel, posters
    for poster in posters:
        await poster.close()


@pytest.mark.timeout(36_000 if SOAK else 300)
async def test_confirmed_messages_survive_crashes_under_load(
    server: Server, app: GuildSetup
) -> None:
    """In each round: put load on the server, kill it, restart it, send again, and compare the
    history.
    """
    chance = random.Random(SEED)
    channel, posters = app
    ledger = Ledger()
    load = Load(server, channel, posters, ledger)
    checked_by_command = {0, ROUNDS // 2, ROUNDS - 1}
    for number in range(ROUNDS):
        before = max(ledger.acked.values(), default=0)
        known = {**ledger.acked}
        await load.run_until_killed(chance.randint(1, MAX_ACKS), chance.uniform(0, 4))
        if number in checked_by_command:
            done = await asyncio.to_thread(command, "admin", "--data", server.data, "check")
            assert (done.returncode, done.stderr) == (0, ""), done
        await asyncio.to_thread(server.start)
        await load.go_on()
        new = Ledger(
            acked={nonce: i for nonce, i in ledger.acked.items() if nonce not in known},
            deleted=ledger.deleted,
        )
        wrong = _differences(new, await load.history(before))
        assert wrong == [], f"seed {SEED}, round {number}"
        checked = await asyncio.to_thread(server.admin_call, "check_storage")
        assert checked["faults"] == [], f"seed {SEED}, round {number}"
    # Check all rounds together, from the first message on.
    assert _differences(ledger, await load.history(0)) == []
    assert ledger.known >= ROUNDS


async def test_nonces_are_known_after_every_restart(server: Server, app: GuildSetup) -> None:
    channel, (ann, bob, _) = app
    path = f"/channels/{channel}/messages"
    body = {"content": "once", "nonce": "n", "enforce_nonce": True}
    first = (await ann.post(path, body)).body
    for end in (server.stop, server.kill):
        await asyncio.to_thread(end)
        await asyncio.to_thread(server.start)
        again = await ann.post(path, {**body, "content": "changed on the way"})
        assert (again.status, again.body["id"], again.body["content"]) == (200, first["id"], "once")
    # Only the sender's own nonce counts, and only with `enforce_nonce`. Others get no second event.
    assert (await bob.post(path, body)).body["id"] != first["id"]
    assert (await ann.post(path, {"content": "twice", "nonce": "n"})).body["id"] != first["id"]
    assert len((await ann.get(path)).body) == 3


async def test_simultaneous_requests_with_one_nonce_create_one_message(
    server: Server, app: GuildSetup
) -> None:
    """Repeated requests that overtake each other create one message and one event."""
    channel, (ann, bob, cat) = app
    # Mentions of users who are not cached: the operation waits for the database.
    users = [server.create_user(f"guest{i}") for i in range(4)]
    await asyncio.to_thread(server.stop)
    await asyncio.to_thread(server.start)
    gateway = await bob.connect()
    content = "hello " + " ".join(f"<@{user.id}>" for user in users)
    path = f"/channels/{channel}/messages"
    body = {"content": content, "nonce": "n", "enforce_nonce": True}
    responses = await asyncio.gather(*(ann.post(path, body) for _ in range(20)))
    assert {answer.status for answer in responses} == {200}
    assert len({answer.body["id"] for answer in responses}) == 1
    await cat.post(path, {"content": "after"})
    while (await gateway.event("MESSAGE_CREATE"))["content"] != "after":
        pass
    reported = [d["content"] for _, name, d in gateway.dispatches if name == "MESSAGE_CREATE"]
    assert reported == [content, "after"]


class _Clock:
    """A clock that the test sets."""

    seconds = 0.0

    def now(self) -> float:
        """Return monotonic seconds."""
        return self.seconds

    def wall(self) -> float:
        """Return Unix time in seconds."""
        return 1_800_000_000.0 + self.seconds


async def test_a_nonce_with_a_key_is_kept_for_a_week(tmp_path: Path) -> None:
    """Restart the server on a test clock. After seven days the nonce can be used again."""
    clock = _Clock()
    config = Config(server=ServerConfig(data=tmp_path / "data"))
    who = channel = 0
    ids: list[int] = []
    for seconds in (0.0, 7 * 86_400 - 1, 7 * 86_400 + 1):
        clock.seconds = seconds
        async with open_runtime(config, clock=clock) as runtime:
            if not who:

                async def operate(name: str, body: Any, runtime: Any = runtime) -> Any:
                    operation = OPERATIONS[name]
                    form = msgspec.convert(body, operation.body)
                    return (await dispatch_operation(runtime, operation, OPERATOR, {}, form)).value

                who = int(
                    (await operate("create_user", {"username": "ann", "password": "x" * 8})).id
                )
                created = await operate("create_guild", {"name": "Den", "owner": "ann"})
                channel = next(int(channel.id) for channel in created.channels if channel.type == 0)
            reply = await dispatch_operation(
                runtime,
                OPERATIONS["create_message"],
                Principal(kind="user", user_id=who),
                {"channel_id": channel, "idempotency_key": "n"},
                MessageCreateForm(content="hello", nonce="n", enforce_nonce=True),
            )
            ids.append(int(reply.value.id))
    assert ids[0] == ids[1] != ids[2]


# Results of `hearth admin check`


@pytest.fixture
async def stopped(server: Server, app: GuildSetup) -> tuple[Server, int, int]:
    """Return a stopped server with a guild and one message, with the IDs of channel and message."""
    channel, (ann, *_) = app
    message = await ann.post(f"/channels/{channel}/messages", {"content": "hello"})
    await asyncio.to_thread(server.stop)
    return server, channel, int(message.body["id"])


def _check(data: Path) -> tuple[int, str]:
    done = command("admin", "--data", data, "check")
    assert "Traceback" not in done.stderr, done.stderr
    return done.returncode, done.stdout + done.stderr


async def test_check_names_a_damaged_record(
    stopped: tuple[Server, int, int], app: GuildSetup
) -> None:
    ann = app[1][0]
    server, channel, message = stopped
    assert _check(server.data) == (0, "All is well.\n")
    key = channel.to_bytes(8) + message.to_bytes(8)
    with lmdb.open(str(server.data / "messages"), max_dbs=8) as env:
        table = env.open_db(b"messages")
        with env.begin(write=True) as txn:
            value = txn.get(key, db=table)
            txn.put(key, value[: len(value) // 2], db=table)
    code, text = _check(server.data)
    assert code == 1
    assert f"Message {message} of channel {channel} cannot be read" in text
    # The server still works: it shows the page without the damaged message, and accepts new
    # messages.
    await asyncio.to_thread(server.start)
    path = f"/channels/{channel}/messages"
    new = (await ann.post(path, {"content": "new"})).body["id"]
    assert [one["id"] for one in (await ann.get(path)).body] == [new]
    assert (await ann.get(f"{path}/{message}")).code == 10008


def test_check_names_a_lost_record(stopped: tuple[Server, int, int]) -> None:
    server, channel, message = stopped
    with lmdb.open(str(server.data / "messages"), max_dbs=8) as env:
        table = env.open_db(b"messages")
        with env.begin(write=True) as txn:
            assert txn.delete(channel.to_bytes(8) + message.to_bytes(8), db=table)
    code, text = _check(server.data)
    assert code == 1
    assert f"Message {message} of channel {channel} is lost" in text


def test_check_names_a_damaged_row(stopped: tuple[Server, int, int]) -> None:
    server, channel, _ = stopped
    connection = sqlite3.connect(server.data / "metadata.db")
    with connection:
        connection.execute("UPDATE channels SET overwrites = '[{' WHERE id = ?", (channel,))
    connection.close()
    done = command("admin", "--data", server.data, "check", "--json")
    assert done.returncode == 1
    faults = msgspec.json.decode(done.stdout)["faults"]
    assert any("channels" in fault and str(channel) in fault for fault in faults), faults


@pytest.mark.parametrize("file", ["metadata.db", "messages/data.mdb"])
def test_check_names_a_destroyed_file(stopped: tuple[Server, int, int], file: str) -> None:
    server, _, _ = stopped
    for name in (f"{file}-wal", f"{file}-shm"):
        (server.data / name).unlink(missing_ok=True)
    (server.data / file).write_bytes(b"not what it was\n" * 4096)
    code, text = _check(server.data)
    assert code == 1
    assert Path(file).name.split(".")[0] in text or file.split("/")[0] in text, text
    started = command("serve", "--data", server.data, "--listen", "127.0.0.1:0")
    assert started.returncode == (EXIT_NEEDS_REPAIR if file == "metadata.db" else 1)
    assert "Traceback" not in started.stderr
    assert len(started.stderr.splitlines()) == 1, started.stderr
    shutil.rmtree(server.data)
