"""Three nodes that serve one Hearth: all serve users, and each leads a share of the partitions."""

import asyncio
import json
import os
import re
import signal
import sys
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, asynccontextmanager
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any, Self

import aiohttp
import pytest
from yarl import URL

from hearth.commands.admin.stored_settings import load_stored_settings
from hearth.config import load
from hearth.core.cluster.leases import Generation
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import PARTITIONS
from hearth.store.sql.postgres_cluster import PostgresClusterStore
from tests.support.cli import hearth
from tests.support.cluster import namespaces
from tests.support.cluster.nodes import (
    KEY,
    Node,
    assignment,
    cluster,
    coordinator,
    guild_led_by,
    isolate_nodes,
    retry_at_leader,
    try_post,
    wait_balanced,
)
from tests.support.cluster.outages import kill, retry_on_lease_loss
from tests.support.harness import PASSWORD, Client, Gateway, Server, poll_until, wait_until
from tests.support.integration.imports import in_console
from tests.support.integration.interactions import EPHEMERAL, callback, hook
from tests.support.integration.maintenance import change_settings, run_task
from tests.support.integration.personal_data import download_export, wait_for_export
from tests.support.integration.revocation import check_copies_end
from tests.support.integration.s3 import fetched
from tests.support.requirements import unsupported
from tests.support.samples.components import button, row
from tests.support.services import postgres
from tests.support.services.s3 import S3Server
from tests.support.variants import variants

_names = count()


@pytest.fixture(scope="module")
def started(tmp_path_factory: pytest.TempPathFactory, s3: S3Server) -> Iterator[list[Node]]:
    """Start a cluster of three nodes. Another node is not started."""
    with ThreadPoolExecutor() as threads, ExitStack() as stack:
        folder = tmp_path_factory.mktemp("cluster")
        created = threads.submit(asyncio.run, cluster(folder, s3)).result()
        if namespaces.can_create_namespaces():
            stack.callback(isolate_nodes(created).close)
        for node in created:
            stack.callback(kill, node)
            del node.env["HEARTH_CLUSTER_NODES"]  # They find each other through the database.
        created[0].env["HEARTH_CLUSTER_ADDRESS"] = f"localhost:{created[0].place[1]}"
        created[0].start()
        assert len([*threads.map(Node.start, created[1:3])]) == 2
        yield created


@pytest.fixture
async def nodes(started: list[Node]) -> list[Node]:
    """Return the three nodes, once all of them serve users."""
    for node in started[:3]:
        if node.process is None:
            await asyncio.to_thread(node.start)
    await wait_balanced(started[:3])
    return started[:3]


@pytest.fixture(autouse=True)
async def close_clients(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[None]:
    """Close the sockets that a failed test leaves open. Their warnings would fail the next test."""
    clients: list[Client] = []
    initialize = Client.__init__

    def register(client: Client, *args: Any, **options: Any) -> None:
        initialize(client, *args, **options)
        clients.append(client)

    monkeypatch.setattr(Client, "__init__", register)
    yield
    for client in clients:
        await client.close()


@pytest.fixture
def fourth(started: list[Node]) -> Iterator[Node]:
    """Return the node that is not started."""
    node, env = started[3], dict(started[3].env)
    yield node
    node.env = env
    if node.process is not None:
        node.kill()


class RetryingWriter:
    """A user who writes to a channel until each message is acknowledged."""

    def __init__(self, nodes: list[Node], ann: Client, guild: int, channel: int) -> None:
        self.nodes, self.ann, self.guild = nodes, ann, guild
        self.place = f"/channels/{channel}/messages"

    @classmethod
    async def begin(cls, nodes: list[Node]) -> Self:
        """Create the user and a guild, which the coordinator leads."""
        serving, name = await coordinator(nodes), f"ann{next(_names)}"
        ann = await asyncio.to_thread(serving.create_user, name, PASSWORD)
        guild, channel = await guild_led_by(nodes, serving, name)
        return cls(nodes, ann, guild, channel)

    async def say(self, content: str) -> None:
        """Write a message at the node that serves."""
        body = {"content": content, "nonce": content, "enforce_nonce": True}
        await retry_at_leader(self.ann, self.nodes, "POST", self.place, json=body)

    async def end(self) -> list[str]:
        """Return the texts of all messages, the oldest first."""
        page = await retry_at_leader(self.ann, self.nodes, "GET", f"{self.place}?limit=100")
        await self.ann.close()
        return [item["content"] for item in reversed(page)]


async def test_a_private_thread_goes_on_with_the_next_leader(nodes: list[Node]) -> None:
    talk, first = await RetryingWriter.begin(nodes), await coordinator(nodes)
    ann, place = talk.ann, talk.place.replace("messages", "threads")
    thread = (
        f"/channels/{(await retry_at_leader(ann, nodes, 'POST', place, json={'name': 't'}))['id']}"
    )
    talk.place = f"{thread}/messages"
    reported = await retry_at_leader(ann, nodes, "POST", talk.place, json={"content": "one"})
    await retry_at_leader(ann, nodes, "PUT", f"{thread}/messages/pins/{reported['id']}")
    await retry_at_leader(ann, nodes, "PATCH", thread, json={"archived": True})
    # The next leader does not have the archived thread in memory.
    await asyncio.to_thread(first.kill)
    nodes.remove(first)
    second = await coordinator(nodes)
    (ann.server,) = (node for node in nodes if node is not second)
    await ann.connect()
    await talk.say("two")
    woken = await ann.event("THREAD_UPDATE")
    assert (woken["thread_metadata"]["archived"], "last_pin_timestamp" in woken) == (False, True)
    assert (await ann.event("MESSAGE_CREATE"))["content"] == "two"
    assert (await retry_at_leader(ann, nodes, "GET", thread))[
        "message_count"
    ] == 3  # with the pin's notice
    await talk.end()


@asynccontextmanager
async def posting(ann: Client, channels: list[int]) -> AsyncIterator[None]:
    """Post during the block. Each post must succeed at once, and its event must arrive once."""
    gateway, done = await ann.connect(), asyncio.Event()
    posted = {str(channel): list[str]() for channel in channels}

    async def post(channel: str) -> None:
        is_last = False
        while not is_last:
            is_last = done.is_set()
            response = await ann.post(f"/channels/{channel}/messages", {"content": "hello"})
            assert response.status == 200, response.body
            posted[channel].append(response.body["id"])
            await asyncio.sleep(0.1)

    try:
        async with asyncio.TaskGroup() as group:
            for channel in posted:
                group.create_task(post(channel))
            yield
            done.set()
        received = {channel: list[str]() for channel in posted}
        for _ in range(sum(map(len, posted.values()))):
            event = await gateway.event("MESSAGE_CREATE")
            received[event["channel_id"]].append(event["id"])
        assert received == posted
    finally:
        await ann.close()  # Leaked sockets would fail whichever test runs next.


async def test_a_node_joins_and_leaves_without_a_refused_post(
    fourth: Node, nodes: list[Node]
) -> None:
    ann = await asyncio.to_thread(nodes[0].create_user, f"ann{next(_names)}")
    before, everyone = assignment(nodes[0]), [*nodes, fourth]
    await asyncio.to_thread(fourth.start)
    await wait_balanced(everyone)
    moved = [new for old, new in zip(before, assignment(nodes[0]), strict=True) if old != new]
    assert [name for name, _ in moved] == ["node4"] * (PARTITIONS // 4)
    guilds = [await guild_led_by(everyone, node, ann.name) for node in (*everyone, fourth, fourth)]
    async with posting(ann, [channel for _, channel in guilds]):
        assert await asyncio.to_thread(fourth.stop) == 0
        await wait_balanced(nodes)
        await asyncio.to_thread(fourth.start)
        await wait_balanced(everyone)
    assert await asyncio.to_thread(fourth.stop) == 0


async def test_one_node_takes_over_from_two_without_refusing_its_own_posts(
    nodes: list[Node],
) -> None:
    talk, frozen = await RetryingWriter.begin(nodes), await coordinator(nodes)
    killed, survivor = (node for node in nodes if node is not frozen)
    bob = await asyncio.to_thread(survivor.create_user, f"bob{next(_names)}")
    _, channel = await guild_led_by(nodes, survivor, bob.name)
    await talk.say("one")
    async with posting(bob, [channel]):
        frozen.signal(signal.SIGSTOP)
        try:
            kill(killed)
            late = asyncio.create_task(try_post(frozen, talk.ann, talk.place))
            talk.nodes = [survivor]
            await talk.say("two")
            await wait_balanced([survivor])
        finally:
            frozen.signal(signal.SIGCONT)
    last = ["late"] if await late == 200 else []
    await wait_balanced([survivor, frozen])
    assert await talk.end() == ["one", "two", *last]


async def test_a_node_that_is_cut_off_acknowledges_nothing(nodes: list[Node]) -> None:
    """It reaches neither the other nodes nor the databases, but clients still reach it."""
    first = await coordinator(nodes)
    if first.machine is None:
        unsupported("network namespaces")
    talk = await RetryingWriter.begin(nodes)
    await talk.say("one")
    first.machine.cut()
    late = asyncio.create_task(try_post(first, talk.ann, talk.place))
    nodes.remove(first)
    await talk.say("two")
    assert await late != 200
    assert await first.status() == (503, "another node serves")
    first.machine.reconnect()
    nodes.append(first)
    await wait_balanced(nodes)
    assert await talk.end() == ["one", "two"]


@pytest.mark.timeout(300)
async def test_a_node_that_reaches_only_the_engines_leaves_and_returns(nodes: list[Node]) -> None:
    first, *others = nodes  # The first node shares its IP address with the engines.
    if first.machine is None:
        unsupported("network namespaces")
    with ExitStack() as stack:
        for other in others:
            first.machine.block(other.host)
            stack.callback(first.machine.block, other.host, blocked=False)
        await wait_balanced(others)
        await first.shows("hearth_cluster_broken_links", 2)
        assert await first.status() == (503, "another node serves")
        await poll_until(partial(first.waits_for, "link to another leader"))
    await wait_balanced(nodes)
    await first.shows("hearth_cluster_broken_links", 0)


async def test_a_node_that_hangs_is_replaced(nodes: list[Node]) -> None:
    """The other nodes have its data exports, and index its guilds."""
    talk = await RetryingWriter.begin(nodes)
    reported = ["heron", "heron two"]
    for item in reported:
        await talk.say(item)
    while (await talk.ann.post("/users/@me/harvest")).status == 503:
        await wait_balanced(nodes)
    export = await wait_for_export(talk.ann)
    hung = await coordinator(nodes)
    starts = hung.log.read_text().count("this node is restarting")
    hung.hang()
    await talk.say("three")
    await wait_until(lambda: hung.log.read_text().count("this node is restarting") > starts)
    await wait_balanced(nodes)
    for node in nodes:
        assert b"heron two" in await download_export(talk.ann, node, export)
    found: dict[str, Any] = {}
    while "messages" not in found:
        found = await retry_at_leader(talk.ann, nodes, "GET", f"{talk.place}/search?content=heron")
    assert [item["content"] for [item] in found["messages"]] == reported[::-1]
    assert await talk.end() == [*reported, "three"]


async def test_a_node_for_the_gateway_joins_and_leaves(fourth: Node, nodes: list[Node]) -> None:
    """It has two workers, and its session goes on at another node."""
    talk = await RetryingWriter.begin(nodes)
    fourth.env |= {"HEARTH_CLUSTER_ROLES": "gateway", "HEARTH_SERVER_WORKERS": "2"}
    await asyncio.to_thread(fourth.start)
    await wait_balanced([*nodes, fourth])
    ann = Client(fourth, talk.ann.id, talk.ann.token, name=talk.ann.name)
    refused = await ann.get("/users/@me")
    assert (refused.status, "role" in refused.body["message"]) == (503, True)
    assert await fourth.status("?role=rest") == (503, "another node serves")
    assert await fourth.status("?role=gateway") == (200, "ready")
    assert await fourth.status("?role=api") == (400, "unknown role")
    assert not (fourth.data / "messages").exists()

    before = await ann.connect()
    await talk.say("one")
    assert (await before.event("MESSAGE_CREATE"))["content"] == "one"
    await fourth.shows("hearth_sessions", 1)
    await ann.session.close()
    assert await asyncio.to_thread(fourth.stop) == 0
    await before.other(7)
    await talk.say("two")
    after = await Gateway.open(nodes[0])
    await after.send(6, {"token": ann.token, "session_id": before.session_id, "seq": before.seq})
    assert (await after.event("MESSAGE_CREATE"))["content"] == "two"
    await after.event("RESUMED")
    await asyncio.gather(after.close(), ann.close(), talk.end())


async def test_the_connections_of_a_copied_token_end_at_every_node(nodes: list[Node]) -> None:
    await check_copies_end(nodes, "victim", "/users/@me/security/secure")


async def test_a_mention_counts_at_a_log_in_on_another_node(nodes: list[Node]) -> None:
    talk, first = await RetryingWriter.begin(nodes), await coordinator(nodes)
    bob = await asyncio.to_thread(first.create_user, "bob")
    await asyncio.to_thread(first.join, talk.guild, "bob")
    bob.server = next(node for node in nodes if node is not first)
    await talk.say(f"<@{bob.id}>")
    await bob.get("/users/@me")  # The answer follows the event of the message.
    ready = (await bob.connect()).dispatches[0][2]
    assert [entry["mention_count"] for entry in ready["read_state"]["entries"]] == [1]
    await asyncio.gather(bob.close(), talk.end())


async def test_an_upload_continues_at_every_node(nodes: list[Node]) -> None:
    talk, chunks = await RetryingWriter.begin(nodes), [os.urandom(100_000) for _ in nodes]
    body = {"files": [{"filename": "a.bin", "file_size": 100_000 * len(nodes)}]}
    created = await talk.ann.post(talk.place.replace("messages", "attachments"), body)
    name, offset = created.body["attachments"][0]["upload_filename"], "0"
    tus = {"Tus-Resumable": "1.0.0", "Content-Type": "application/offset+octet-stream"}
    async with aiohttp.ClientSession() as http:
        for node, chunk in zip(nodes, chunks, strict=True):
            headers = tus | {"Upload-Offset": offset}
            async with http.patch(f"{node.url}/upload/{name}", headers=headers, data=chunk) as got:
                assert got.status == 204
                offset = got.headers["Upload-Offset"]
        body = {"attachments": [{"id": "0", "uploaded_filename": name}]}
        url = (await talk.ann.post(talk.place, body)).body["attachments"][0]["url"]
        path = URL(url).path_qs
        assert await fetched(http, f"{nodes[0].url}{path}") == b"".join(chunks)
    await talk.end()


async def test_sessions_go_on_while_the_leader_replaces_its_processes(nodes: list[Node]) -> None:
    async def attempt() -> None:
        talk, first = await RetryingWriter.begin(nodes), await coordinator(nodes)
        other = next(node for node in nodes if node is not first)
        listener = Client(other, talk.ann.id, talk.ann.token, name=talk.ann.name)
        staying, moving = await listener.connect(), await talk.ann.connect()
        assert first.process is not None
        reloads = first.log.read_text().count("workers replaced")
        first.process.send_signal(signal.SIGHUP)
        await moving.other(7, within=60)
        await talk.say("one")
        assert (await staying.event("MESSAGE_CREATE"))["content"] == "one"
        await asyncio.gather(listener.close(), talk.end())
        await wait_until(lambda: first.log.read_text().count("workers replaced") > reloads)

    await retry_on_lease_loss(nodes, attempt)


@pytest.mark.parametrize("ending", variants("kill", "stop"))
async def test_an_interaction_goes_on_with_the_next_leader(nodes: list[Node], ending: str) -> None:
    talk, first = await RetryingWriter.begin(nodes), await coordinator(nodes)
    bot = await asyncio.to_thread(first.bot, f"bot{next(_names)}", talk.ann.name, talk.guild)
    bot.server, talk.ann.server = (node for node in nodes if node is not first)
    await asyncio.gather(bot.connect(), talk.ann.connect())
    message = (await bot.post(talk.place, {"components": [row(button())]})).body
    place = {"channel_id": message["channel_id"], "message_id": message["id"]}
    data = {"component_type": 2, "custom_id": "b"}
    await talk.ann.post(
        "/interactions", {"type": 3, "application_id": bot.id, "data": data} | place
    )
    got = await bot.event("INTERACTION_CREATE")
    # Only a deferred answer is stored before its reply.
    answer = {"type": 4 if ending == "stop" else 5, "data": {"content": "a", "flags": EPHEMERAL}}
    assert (await bot.post(callback(got), answer)).status == 204
    await talk.ann.event("INTERACTION_SUCCESS")
    await asyncio.to_thread(getattr(first, ending))
    nodes.remove(first)
    path = f"{hook(got)}/messages/@original"
    edited = await retry_at_leader(bot, nodes, "PATCH", path, json={"content": "b"})
    assert (edited["content"], edited["flags"]) == ("b", EPHEMERAL)
    await asyncio.gather(bot.close(), talk.end())


async def test_machines_without_the_key_or_a_name_cannot_join(
    fourth: Node, nodes: list[Node]
) -> None:
    """They learn the reason."""
    name = (await coordinator(nodes)).data.name

    def reason(**env: str) -> str:
        fourth.env |= env
        with pytest.raises(RuntimeError, match="no ready line"):
            fourth.start()
        assert fourth.stop() == 1
        return fourth.log.read_text()

    output = await asyncio.to_thread(reason, HEARTH_CLUSTER_KEY="another-secret-text")
    assert "cluster.key differs" in output
    own = {"HEARTH_CLUSTER_KEY": KEY, "HEARTH_CLUSTER_NAME": name}
    assert f"already has the name {name}" in await asyncio.to_thread(reason, **own)


@pytest.mark.parametrize(
    ("setting", "advice"),
    [
        ("MESSAGES", "change storage.messages"),
        ("FILES", "Set storage.files to the same value as on the other nodes"),
        ("S3_SECRET", "Change storage.s3_secret"),
    ],
)
async def test_a_node_with_a_wrong_storage_server_cannot_join(
    started: list[Node], nodes: list[Node], tmp_path: Path, setting: str, advice: str
) -> None:
    name = f"HEARTH_STORAGE_{setting}"
    wrong = {name: f"{started[3].env[name]}x"}
    assert advice in await asyncio.to_thread(start_refused, started[3], tmp_path, **wrong)


async def test_a_node_with_a_wrong_clock_cannot_join(fourth: Node, nodes: list[Node]) -> None:
    early = (
        "import runpy, sys, time; wall = time.time; time.time = lambda: wall() + 120\n"
        "sys.argv = sys.argv[3:]; runpy.run_module('hearth', run_name='__main__')"
    )
    prefix, fourth.prefix = fourth.prefix, (*fourth.prefix, sys.executable, "-c", early)
    try:
        with pytest.raises(RuntimeError, match="no ready line"):
            await asyncio.to_thread(fourth.start)
    finally:
        fourth.prefix = prefix
    assert fourth.stop() == 1
    assert "is 120 s ahead of the database's" in fourth.log.read_text()


def start_refused(node: Node, folder: Path, **env: str) -> str:
    """Return the error of a new node with the settings of another one."""
    env = node.env | {"HEARTH_CLUSTER_KEY": KEY, "HEARTH_CLUSTER_NAME": "node4"} | env
    done = hearth("serve", "--data", folder / "data", "--listen", "127.0.0.1:0", **env)
    assert done.returncode == 1
    return done.stderr


async def test_an_earlier_version_neither_joins_nor_takes_over(
    started: list[Node], nodes: list[Node], tmp_path: Path
) -> None:
    """A row of a later migration makes this version outdated. A rollback would delete the row."""
    node, database = nodes[0], nodes[0].env["HEARTH_STORAGE_METADATA"].split("/")[-1]
    run = partial(postgres.server().run, database=database)
    run("INSERT INTO _sqlite_migrations VALUES (9999, 'hearth', '9999_later', '')")
    try:
        os.kill(node.member(), signal.SIGKILL)
        await wait_until(lambda: "cannot take over; update it" in node.log.read_text())
        output = await asyncio.to_thread(start_refused, started[3], tmp_path)
        assert "newer version of Hearth (9999_later). Install the same version" in output
        await wait_balanced(nodes[1:])
        shown = await asyncio.to_thread(hearth, "cluster", "--data", node.data, **node.env)
        assert "can't do its work: a newer version of Hearth" in shown.stdout
        assert await node.status() == (200, "ready")
    finally:
        run("DELETE FROM _sqlite_migrations WHERE id = 9999")
    await wait_balanced(nodes)


async def test_operators_see_the_partitions_and_load_of_each_node(nodes: list[Node]) -> None:
    talk, first = await RetryingWriter.begin(nodes), await coordinator(nodes)
    node = next(node for node in nodes if node is not first)
    await talk.say("one")
    await talk.end()

    def run(command: str, *arguments: str | Path) -> Any:
        return asyncio.to_thread(hearth, command, "--data", node.data, *arguments, **node.env)

    shown = (await run("cluster")).stdout
    lines = re.findall(r"^(node\d) .* partitions 34[01], leader CPU \d+%, writes", shown, re.M)
    assert lines == ["node1", "node2", "node3"], shown
    assert re.findall(r"^(node\d) .* coordinator since ", shown, re.M) == [first.data.name]
    assert len(re.findall(r", storage [\d.]+ ms, clock \+0\.0 s$", shown, re.M)) == 3, shown
    metrics = await node.metrics()
    for engine in ("postgresql", "cassandra", "valkey"):
        assert metrics[f'hearth_cluster_engine_round_trip_seconds{{engine="{engine}"}}'] < 1
    status = json.loads((await run("cluster", "--json")).stdout)
    assert (status["owner"], status["leaderless"]) == (f"{first.host}:{first.place[1]}", 0)
    assert await first.metric("hearth_cluster_writes_total")

    rows = (await asyncio.to_thread(node.admin_call, "show_server"))["machine"]["nodes"]
    assert sum(row["partitions"] for row in rows) == PARTITIONS
    assert [row["load"]["messages"] > 0 for row in rows if row["coordinator"]] == [True]
    backup = await run("admin", "backup", node.data.with_suffix(".backup"))
    assert f"Run it on {first.data.name}." in backup.stderr


async def test_settings_and_exports_of_the_console_reach_all_nodes_and_the_next_leader(
    nodes: list[Node],
) -> None:
    talk, first = await RetryingWriter.begin(nodes), await coordinator(nodes)
    shown = await asyncio.to_thread(change_settings, first, {"media.file_bytes": 10})
    assert shown["voice.addresses"]["fixed"]
    for node in nodes:  # Commands read them from the database.
        config = load(None, node.env, {"server.data": str(node.data)})
        assert load_stored_settings(config).media.file_bytes == 10
    await talk.say("kept for years")
    await asyncio.to_thread(first.admin_call, "add_operator", {"user": str(talk.ann.id)})

    async def exported(asked: Node, sending: Node) -> bytes:
        talk.ann.server = asked
        export = await in_console(talk.ann, "export_guild_for_download", guild=str(talk.guild))
        return await download_export(talk.ann, sending, export)

    nodes.remove(first)
    assert b"kept for years" in await exported(*nodes)
    await asyncio.to_thread(first.kill)
    await talk.say("one")
    await wait_balanced(nodes)
    assert b"kept for years" in await exported(*nodes)
    assert b"kept for years" in await exported(*reversed(nodes))
    await asyncio.to_thread(first.start)
    nodes.append(first)
    await wait_balanced(nodes)

    async def statuses() -> set[int]:
        found: set[int] = set()
        for talk.ann.server in nodes:
            form = aiohttp.FormData()
            form.add_field("files[0]", b"x" * 11, filename="a.txt")
            found.add((await talk.ann.call("POST", talk.place, data=form)).status)
        return found

    assert await statuses() == {400}
    second = await coordinator(nodes)
    await asyncio.to_thread(change_settings, second, {"media.file_bytes": None})
    await talk.say("two")
    assert await statuses() == {200}
    assert (await asyncio.to_thread(second.admin_call, "show_figures"))["now"]["memory_bytes"]
    assert "cannot restart a cluster" in (await run_task(second, "restart"))[0]["text"]
    await talk.end()


async def test_a_node_that_has_the_servers_key_shares_it_again(nodes: list[Node]) -> None:
    """A change of the cluster key relies on this. Killed nodes leave their leases behind."""
    for node in nodes:
        kill(node)
    database = URL(nodes[0].env["HEARTH_STORAGE_METADATA"]).name
    postgres.server().run("DROP TABLE hearth_shared", database)
    await asyncio.to_thread(nodes[1].start)
    await wait_balanced([nodes[1]])


async def test_a_node_waits_while_the_first_leader_creates_the_server(
    started: list[Node], tmp_path: Path, s3: S3Server
) -> None:
    """The database has the server's tables before the leader shares the server with other nodes."""
    for node in started:  # This test comes last, because it takes their keyspace.
        kill(node)
    first, second = await cluster(tmp_path, s3, count=2)
    alone = {name: value for name, value in first.env.items() if "_CLUSTER_" not in name}
    assert Server(first.data, **alone).start().stop() == 0
    with pytest.raises(RuntimeError, match="not a cluster yet"):
        second.start()
    assert second.stop() == 1

    store = await PostgresClusterStore.open(first.env["HEARTH_STORAGE_METADATA"])
    assert await store.leases.register("node1", NodeAddress(*first.place), Generation(1, True))
    await store.close()
    nodes = [second, first]
    try:
        await asyncio.to_thread(second.start)
        await poll_until(partial(second.waits_for, "the server"))
        await asyncio.to_thread(first.start)
        await wait_balanced(nodes)
        assert "waiting for the node that has the server" in second.log.read_text()
    finally:
        for node in nodes:
            if node.process is not None:
                node.kill()
