"""A real server with its messages in Cassandra: failures, moves and rejections."""

import asyncio
import json
import random
import secrets
import shutil
import signal
import sqlite3
import ssl
from collections.abc import AsyncIterator, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from hearth.core.ports.errors import StorageOpenError
from hearth.server.workers.reexec import DRY_RUN_ENV
from hearth.store.cassandra import keyspace
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.tables import TABLES
from hearth.store.cassandra.url import parse_cassandra_url
from tests.support.cli import hearth
from tests.support.harness import (
    METRICS_HEADERS,
    AdminError,
    Client,
    Server,
    poll_until,
    wait_until,
)
from tests.support.integration.transfer import refusal
from tests.support.link.tcp import TcpProxy
from tests.support.services import cassandra
from tests.support.sizes import size

AWAY = 503
WITHIN_S = 60.0
"""Maximum time until messages are stored again."""


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    running = Server(tmp_path / "data", HEARTH_STORAGE_MESSAGES=cassandra.reset_keyspace()).start()
    yield running
    if running.process is not None:
        running.kill()


@pytest.fixture
async def ann(server: Server) -> AsyncIterator[Client]:
    client = server.create_user("ann")
    yield client
    await client.close()


async def contents(client: Client, channel: int) -> list[str]:
    """Return the texts of the newest messages, the oldest first."""
    page = await client.get(f"/channels/{channel}/messages?limit=100")
    return [item["content"] for item in reversed(page.body)]


async def test_a_crash_keeps_messages_but_no_purged_text(server: Server, ann: Client) -> None:
    guild, channel = server.guild("Den", "ann")
    place = f"/channels/{channel}/messages"
    first = (await ann.post(place, {"content": "one"})).body["id"]
    second = (await ann.post(place, {"content": "two"})).body["id"]
    assert (await ann.patch(f"{place}/{first}", {"content": "edited"})).status == 200
    assert (await ann.put(f"{place}/{first}/reactions/\N{SEEDLING}/@me")).status == 204
    assert (await ann.put(f"{place}/pins/{second}")).status == 204
    bob = server.create_user("bob")
    server.join(guild, "bob")
    assert (await bob.post(place, {"content": "forget-this"})).status == 200
    await bob.close()
    on_cassandra("admin", "--data", server.data, "user", "delete", str(bob.id), "--purge", "--yes")
    before = (await ann.get(place)).body
    server.kill()
    assert not (server.data / "messages").exists()
    server.start()
    assert (await ann.get(place)).body == before
    assert (await ann.post(place, {"content": "three"})).status == 200
    stored = repr([cassandra.shared_connection().all(f"SELECT * FROM {{}}.{t}") for t in TABLES])
    assert ("three" in stored, "forget-this" in stored) == (True, False)


def test_a_start_replaces_only_the_default_speculative_retry(server: Server) -> None:
    connection = cassandra.shared_connection()
    alter = "ALTER TABLE {}.%s WITH speculative_retry = '%s'"
    server.kill()
    connection.execute_ddl(alter % ("fenced", "99p"))
    connection.execute_ddl(alter % ("heads", "20ms"))
    server.start()
    cql = "SELECT table_name, speculative_retry FROM system_schema.tables WHERE keyspace_name = ?"
    found = dict(connection.all(cql, (connection.location.keyspace,)))
    assert found.items() >= (dict.fromkeys(TABLES, "50ms") | {"heads": "20ms"}).items()


async def test_messages_are_rejected_while_cassandra_is_away(tmp_path: Path) -> None:
    """Cached pages stay readable. Later, messages are stored again without a restart."""
    async with TcpProxy(cassandra.port()) as tcp_proxy:
        address = cassandra.reset_keyspace().replace(str(tcp_proxy.far), str(tcp_proxy.near))
        server = await asyncio.to_thread(
            Server(
                tmp_path / "data", HEARTH_STORAGE_MESSAGES=address, HEARTH_SERVER_WORKERS="2"
            ).start
        )
        ann = await asyncio.to_thread(server.create_user, "ann")
        _, channel = await asyncio.to_thread(server.guild, "Den", "ann")
        place = f"/channels/{channel}/messages"
        kept = [(await ann.post(place, {"content": "before"})).body["id"]]
        tcp_proxy.cut()
        refused = await asyncio.gather(*(ann.post(place, {"content": "no"}) for _ in range(5)))
        assert {(item.status, item.code) for item in refused} == {(AWAY, 130000)}
        assert int(refused[0].headers["Retry-After"]) == refused[0].body["retry_after"] > 0
        assert refused[0].body["reason"] == "messages away"
        assert (await ann.delete(f"{place}/{kept[0]}")).status == AWAY
        assert [item["id"] for item in (await ann.get(place)).body] == kept
        async with aiohttp.ClientSession() as http:

            async def reports_outage() -> bool:
                await asyncio.sleep(0.5)
                async with http.get(f"{server.url}/readyz") as ready:
                    return (ready.status, await ready.json()) == (AWAY, {"status": "messages away"})

            await asyncio.wait_for(poll_until(reports_outage), 60)
            # Another server could not do more, so a proxy must not take this one away.
            async with http.get(f"{server.url}/readyz?role=rest") as ready:
                assert ready.status == 200
            async with http.get(f"{server.url}/metrics", headers=METRICS_HEADERS) as metrics:
                text = await metrics.text()
        assert "\nhearth_ready 0\n" in text
        assert '\nhearth_storage_away{data="messages"} 1\n' in text
        assert '\nhearth_cassandra_queries_total{kind="read"} ' in text
        uncached = await ann.get(f"{place}/{int(kept[0]) - 1}")
        assert (uncached.status, uncached.headers["Retry-After"]) == (AWAY, "2")

        tcp_proxy.reconnect()

        async def stored() -> bool:
            response = await ann.post(place, {"content": "after"})
            assert response.status in (200, AWAY)
            kept.extend([response.body["id"]] if response.status == 200 else [])
            return response.status == 200

        async with asyncio.timeout(WITHIN_S):
            await poll_until(stored)
        # A new process has the same messages, and none of those that were rejected.
        await asyncio.to_thread(server.kill)
        # The workers end a moment after their launcher.
        await wait_until(lambda: not cassandra.is_listening(server.port, server.host))
        await asyncio.to_thread(server.start)
        assert [item["id"] for item in (await ann.get(place)).body] == kept[::-1]
        assert await contents(ann, channel) == ["before", "after"]
        await ann.close()
        assert await asyncio.to_thread(server.stop) == 0

    # Without Cassandra, a start waits. It can be stopped meanwhile.
    starting = asyncio.create_task(asyncio.to_thread(server.start))
    await wait_until(lambda: "storage server setting=storage.messages" in server.log.read_text())
    assert server.process is not None
    server.process.send_signal(signal.SIGTERM)
    with pytest.raises(RuntimeError, match="no ready line"):
        await starting
    assert await asyncio.to_thread(server.stop) == 0


@pytest.mark.parametrize("seed", range(size(1, 2)))
async def test_kills_lose_and_double_no_message(server: Server, ann: Client, seed: int) -> None:
    """Users repeat a message with its nonce until it is acknowledged, as clients do."""
    chance = random.Random(seed)
    guild, channel = server.guild("Den", "ann")
    users = [ann, *(server.create_user(f"p{number}") for number in range(3))]
    for who in users[1:]:
        server.join(guild, who.name)
    place = f"/channels/{channel}/messages"
    acknowledged: dict[str, list[int]] = {}
    done = False

    async def write(who: Client) -> None:
        number, received = 0, True
        while not done or not received:
            content, nonce = f"{who.name} {number}", f"{who.name}-{number}"
            body, received = {"content": content, "nonce": nonce, "enforce_nonce": True}, False
            try:
                response = await who.post(place, body)
            except aiohttp.ClientError:
                await asyncio.sleep(0.05)  # The server starts again.
                continue
            if response.status == 200:
                acknowledged.setdefault(who.name, []).append(int(response.body["id"]))
                number, received = number + 1, True

    writers = [asyncio.create_task(write(who)) for who in users]
    for _ in range(3):
        count = sum(map(len, acknowledged.values())) + chance.randint(20, 60)
        while sum(map(len, acknowledged.values())) < count:  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        await asyncio.to_thread(server.kill)
        await asyncio.to_thread(server.start)
    done = True
    await asyncio.gather(*writers)
    found: list[dict[str, Any]] = []
    while page := (
        await ann.get(f"{place}?limit=100&after={found[-1]['id'] if found else 1}")
    ).body:
        found += page[::-1]
    for who in users:
        own = [
            (int(item["id"]), item["content"])
            for item in found
            if item["author"]["id"] == str(who.id)
        ]
        assert [content for _, content in own] == [f"{who.name} {n}" for n in range(len(own))]
        assert [id for id, _ in own] == acknowledged[who.name]
    for who in users[1:]:
        await who.close()
    await asyncio.to_thread(server.stop)
    done_check = hearth(
        "admin", "--data", server.data, "check", HEARTH_STORAGE_MESSAGES=cassandra.address()
    )
    assert done_check.stdout == "All is well.\n", done_check


def on_cassandra(*words: str | Path, url: str = "") -> str:
    """Run a command that must succeed."""
    done = hearth(*words, **({"HEARTH_STORAGE_MESSAGES": url} if url else {}))
    assert done.returncode == 0, done
    return done.stdout


async def test_messages_move_there_and_back(tmp_path: Path) -> None:
    """All connections use TLS."""
    url = cassandra.with_tls(cassandra.reset_keyspace())
    data = tmp_path / "data"
    server = Server(data).start()
    ann = server.create_user("ann")
    _, channel = server.guild("Den", "ann")
    place = f"/channels/{channel}/messages"
    for number in range(5):
        message = (await ann.post(place, {"content": str(number), "nonce": f"n{number}"})).body
    await ann.put(f"{place}/{message['id']}/reactions/\N{SEEDLING}/@me")
    await ann.delete(f"{place}/{(await ann.get(place)).body[-1]['id']}")
    backup = tmp_path / "backup"
    on_cassandra("admin", "--data", data, "backup", backup)
    server.stop()
    assert "hearth messages copy" in refusal(data, url)
    there = on_cassandra("messages", "copy", "--to", "cassandra", "--data", data, url=url)
    assert "4 messages copied. Content hash: " in there
    assert "are already in Cassandra" in on_cassandra(
        "messages", "copy", "--to", url, "--data", data
    )
    assert "Set storage.messages to" in refusal(data, None)

    before = ["1", "2", "3", "4"]
    server.env["HEARTH_STORAGE_MESSAGES"] = url
    server.start()
    assert (await contents(ann, channel))[-4:] == before
    assert (await ann.post(place, {"content": "5"})).status == 200
    on_cassandra("admin", "--data", data, "backup", tmp_path / "online")
    server.stop()
    assert not (data / "messages").exists()
    back = on_cassandra("messages", "copy", "--to", "disk", "--data", data, url=url)
    assert "5 messages copied" in back
    del server.env["HEARTH_STORAGE_MESSAGES"]
    server.start()
    assert (await contents(ann, channel))[-5:] == [*before, "5"]
    assert on_cassandra("admin", "--data", data, "check") == "All is well.\n"
    server.stop()

    # The keyspace can be filled again: by a restore, which copies the messages too.
    restored = tmp_path / "restored"
    on_cassandra("admin", "--data", restored, "restore", backup, url=url)
    assert not (restored / "messages").exists()
    server.data, server.env["HEARTH_STORAGE_MESSAGES"] = restored, url
    server.start()
    assert (await contents(ann, channel))[-4:] == before
    await ann.close()
    server.stop()


def test_tls_verifies_both_sides(tmp_path: Path) -> None:
    def connect(host: str = "localhost", **options: str | Path) -> None:
        url = cassandra.with_tls(plain, host, **options)
        with closing(CassandraConnection(parse_cassandra_url(url))) as connection:
            assert (True,) in connection.all("SELECT ssl_enabled FROM system_views.clients")

    plain = cassandra.address()
    cassandra.issue_certificates(tmp_path, "localhost")
    other_ca, bundle = tmp_path / "ca.pem", tmp_path / "bundle.pem"
    bundle.write_text(other_ca.read_text() + (cassandra.TLS_DIR / "ca.pem").read_text())
    connect()
    connect("127.0.0.1", sslmode="verify-ca")
    failures: list[tuple[dict[str, Any], str]] = [
        ({"host": "127.0.0.1"}, "does not trust.*does not match"),
        ({"sslrootcert": other_ca}, "does not trust"),
        ({"sslrootcert": other_ca, "sslmode": "verify-ca"}, "does not trust"),
        ({"sslcert": "", "sslkey": ""}, "TLS options"),
        ({"sslcert": tmp_path / "client.pem", "sslkey": tmp_path / "client.key"}, "TLS options"),
        ({"sslkey": tmp_path / "client.key"}, "cannot load sslcert and sslkey"),
        ({"sslrootcert": tmp_path / "missing"}, "cannot load sslrootcert"),
        ({"sslrootcert": "", "sslcert": "", "sslkey": ""}, "needs .sslrootcert"),
        ({"sslcert": ""}, "sslkey needs sslcert"),
        ({"sslmode": "require"}, "verify-full or verify-ca"),
    ]
    for options, error in failures:
        with pytest.raises(StorageOpenError, match=error):
            connect(**options)
    connect(sslrootcert=bundle)


@pytest.mark.parametrize(
    ("host", "certified", "is_trusted"),
    [("localhost", "other.test", False), ("127.0.0.1", "127.0.0.1", True)],
)
async def test_tls_checks_the_names_that_the_shared_node_lacks(
    tmp_path: Path, host: str, certified: str, is_trusted: bool
) -> None:
    received = bytearray()

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(OSError):
            received.extend(await reader.read(1))

    cassandra.issue_certificates(tmp_path, certified)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "node.pem", tmp_path / "node.key")
    async with await asyncio.start_server(serve, "127.0.0.1", ssl=context) as node:
        port = node.sockets[0].getsockname()[1]
        url = f"cassandra://{host}:{port}/hearth?sslrootcert={tmp_path}/ca.pem"
        with pytest.raises(StorageOpenError, match="connect" if is_trusted else "does not match"):
            await asyncio.to_thread(CassandraConnection, parse_cassandra_url(url))
    assert bool(received) == is_trusted


def test_an_old_version_is_a_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(keyspace, "MIN_VERSION", 99)
    with closing(CassandraConnection(parse_cassandra_url(cassandra.reset_keyspace()))) as line:
        [(text, todo)] = keyspace.find_keyspace_problems(line)
    assert text.endswith("but Hearth needs 99.0.")
    assert "change storage.messages" in todo


def test_a_keyspace_that_cannot_be_used_stops_the_start(server: Server, tmp_path: Path) -> None:
    own = server.env["HEARTH_STORAGE_MESSAGES"]
    server.stop()
    new = tmp_path / "new"
    assert "Another data directory belongs to" in refusal(new, own)
    keyspace = own.rpartition("/")[2]
    assert "CREATE KEYSPACE none WITH replication" in refusal(new, own.replace(keyspace, "none"))
    unreachable = refusal(new, "cassandra://a:secret@127.0.0.1:1/hearth")
    assert "on 127.0.0.1, port 1. Check that Cassandra is running" in unreachable
    assert "such as %40 for @" in refusal(new, "cassandra://a:secret@b@127.0.0.1/hearth/x")
    assert not (new / "messages.cassandra").exists()
    lost = tmp_path / "lost"
    lost.mkdir(0o700)
    for name in ("key", "messages.cassandra"):
        shutil.copy(server.data / name, lost)
    assert "metadata.db is empty or missing, but there are messages" in refusal(lost, own)


async def test_a_directory_that_was_replaced_does_not_start(server: Server, ann: Client) -> None:
    """Its metadata lack the newer channels, whose messages would be orphaned."""
    own, old = server.env["HEARTH_STORAGE_MESSAGES"], server.data
    guild, channel = server.guild("Den", "ann")
    copy = shutil.copytree(old, old.with_name("copy"), ignore=shutil.ignore_patterns("*.sock"))
    assert "this data may be a copy" in refusal(copy, own)
    assert (await ann.post(f"/channels/{channel}/messages", {"content": "mine"})).status == 200
    await ann.close()
    server.stop()
    server.data = old.with_name("new")
    shutil.copytree(old, server.data)
    server.start()
    server.admin_call("confirm_data")
    created = (await ann.post(f"/guilds/{guild}/channels", {"name": "new"})).body["id"]
    assert (await ann.post(f"/channels/{created}/messages", {"content": "hello"})).status == 200
    server.stop()
    assert "Another data directory has taken over the messages" in refusal(old, own)
    server.start()
    assert await contents(ann, created) == ["hello"]
    assert server.admin_call("list_alerts")["alerts"] == []
    server.stop()
    for path in server.data.glob("metadata.db-*"):
        path.unlink()
    shutil.copy(old / "metadata.db", server.data)
    assert "went back to an earlier state" in refusal(server.data, own)
    # `hearth upgrade` stops before it installs, unless its shell lacks the server's settings.
    words, dry_run = ("serve", "--data", server.data), {DRY_RUN_ENV: "1"}
    assert "confirm-data" in hearth(*words, **dry_run, HEARTH_STORAGE_MESSAGES=own).stderr
    assert hearth(*words, **dry_run, HEARTH_STORAGE_MESSAGES=f"{own}_other").returncode == 0


async def test_the_original_loses_nothing_to_a_copy_of_its_stopped_data(
    server: Server, ann: Client
) -> None:
    guild, channel = server.guild("Den", "ann")
    place = f"/channels/{channel}/messages"
    mine = (await ann.post(place, {"content": "mine"})).body["id"]
    await ann.close()
    server.stop()
    own, original = server.env["HEARTH_STORAGE_MESSAGES"], server.data
    server.data = shutil.copytree(original, original.with_name("staging"))
    words = "messages", "copy", "--to", "disk", "--data", server.data
    assert "confirm-data" in hearth(*words, HEARTH_STORAGE_MESSAGES=own).stderr
    server.start()
    assert "confirm-data" in (await ann.delete(f"{place}/{mine}")).body["message"]
    await wait_until(lambda: "alert key=other-copy" in server.log.read_text())
    staged = (await ann.post(place, {"content": "typo"})).body["id"]
    assert (await ann.patch(f"{place}/{staged}", {"content": "staged"})).status == 200
    await ann.close()
    server.admin_call("delete_guild_as_operator", {"guild": str(guild)})
    server.admin_call("erase_guild_as_operator", {"guild": str(guild)})
    with pytest.raises(AdminError, match="confirm-data"):
        server.admin_call("delete_user", {"user": "ann", "purge": True})
    on_cassandra("admin", "--data", server.data, "compact")  # It waits for all purges.
    assert "bans and permissions may be outdated" in refusal(original, own)
    words = "admin", "--data", original, "confirm-data"
    assert "retire this one" in hearth(*words, HEARTH_STORAGE_MESSAGES=own).stderr
    server.stop()
    assert "confirm-data" in refusal(original, own)
    assert hearth(*words, HEARTH_STORAGE_MESSAGES=own).returncode == 0
    assert "confirm-data" in refusal(server.data, own)
    ann.server = Server(original, HEARTH_STORAGE_MESSAGES=own).start()
    try:
        assert (await ann.post(place, {"content": "back"})).status == 200
        assert await contents(ann, channel) == ["mine", "staged", "back"]
        assert (await ann.delete(f"{place}/{mine}")).status == 204
    finally:
        ann.server.kill()


async def test_only_the_operator_deletes_orphans(server: Server, ann: Client) -> None:
    _, channel = server.guild("Den", "ann")
    assert (await ann.post(f"/channels/{channel}/messages", {"content": "orphan"})).status == 200
    server.stop()
    with closing(sqlite3.connect(server.data / "metadata.db")) as sql, sql:
        sql.execute("PRAGMA foreign_keys = ON")
        sql.execute("DELETE FROM guilds")
    server.start()
    await wait_until(lambda: "alert key=orphaned-messages" in server.log.read_text())
    for flags in (), ("--delete-orphans",):
        on_cassandra("admin", "--data", server.data, "compact", *flags)
        stored = repr(cassandra.shared_connection().all("SELECT value FROM {}.messages"))
        assert ("orphan" in stored) == (not flags)
    await wait_until(lambda: "alert cleared key=orphaned-messages" in server.log.read_text())


def test_the_doctor_explains_the_keyspace(server: Server) -> None:
    from hearth.store.cassandra.connection import CassandraConnection
    from hearth.store.cassandra.url import KeyspaceLocation

    def look(url: str) -> tuple[int, dict[str, Any]]:
        done = hearth(
            "doctor", "messages", "--data", server.data, "--json", HEARTH_STORAGE_MESSAGES=url
        )
        found = json.loads(done.stdout)["findings"]
        return done.returncode, {item["subject"]: item["state"] for item in found}

    own = server.env["HEARTH_STORAGE_MESSAGES"]
    code, found = look(cassandra.with_tls(own))
    assert (code, found["copies"], found["owner"]) == (0, "warning", "ok")
    assert look(own.replace(own.rpartition("/")[2], "none"))[1]["keyspace"] == "trouble"
    line = CassandraConnection(
        KeyspaceLocation(("127.0.0.1",), f"t{secrets.token_hex(6)}", cassandra.port())
    )
    line.execute_ddl(
        "CREATE KEYSPACE {} WITH replication ="
        " {{'class': 'SimpleStrategy', 'replication_factor': 3}}"
    )
    try:
        assert look(f"{own.rpartition('/')[0]}/{line.location.keyspace}")[1]["copies"] == "trouble"
    finally:
        line.execute_ddl("DROP KEYSPACE {}")
        line.close()
    assert look("cassandra://127.0.0.1:1/hearth") == (1, {"connection": "trouble"})
