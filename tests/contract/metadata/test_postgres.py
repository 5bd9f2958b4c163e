"""Failures that only a database on another machine has: lost commits, silence and a take-over."""

import asyncio
import os
import signal
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, nullcontext, suppress

import psycopg
import pytest

from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.users.models import ReadState, User
from hearth.store.sql import postgres_connection
from hearth.store.sql.database import SqlConnection
from hearth.store.sql.postgres import number_placeholders
from hearth.store.sql.postgres_copy import PostgresSnapshot
from tests.support.cluster.standbys import RESUME_TIMEOUT_S
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.link.tcp import TcpProxy
from tests.support.services.postgres import PostgresServer, open_store, server
from tests.support.services.postgres_relay import Relay

ANN = User(id=1, username="ann")


@pytest.fixture
def relay() -> Iterator[Relay]:
    created = Relay(server().port)
    yield created
    created.close()


@pytest.mark.parametrize("cut", ["before", "after"])
async def test_a_lost_commit_is_settled(relay: Relay, cut: str) -> None:
    """The caller learns what the database knows, and a rejected change was not made."""
    address = server().create().replace(str(server().port), str(relay.port))
    store = await open_store(address)
    relay.cut = cut
    if cut == "before":
        with pytest.raises(DatabaseUnavailableError):
            await store.commit([ANN], [])
    else:
        await store.commit([ANN], [])
    assert await store.users([1]) == ([ANN] if cut == "after" else [])
    await store.commit([ANN], [])
    assert await store.users([1]) == [ANN]
    await store.close()


async def test_read_marks_do_not_wait_for_the_end_of_an_outage(relay: Relay) -> None:
    store = await open_store(server().create().replace(f":{server().port}", f":{relay.port}"))
    relay.refuse()
    relay.cut = "before"
    writing = store.mark_read([ReadState(user_id=1, channel_id=2, last_message_id=3)], [])
    with pytest.raises(DatabaseUnavailableError):
        await asyncio.wait_for(writing, WAIT_TIMEOUT_S)
    await store.close()


async def test_a_snapshot_outlasts_the_idle_timeout() -> None:
    store = await open_store(server().create())
    with closing(await store.open_snapshot()) as snapshot:
        assert isinstance(snapshot, PostgresSnapshot)
        snapshot.begin()
        limit = "current_setting('idle_in_transaction_session_timeout')::interval"
        assert snapshot._raw.execute(f"SELECT {limit} > '1h'").fetchone() == (True,)
        assert snapshot._raw.execute("SHOW statement_timeout").fetchone() == ("0",)
        assert snapshot._raw.timeout_s == postgres_connection.LONG_RESPONSE_TIMEOUT_S
    await store.close()


async def test_a_snapshot_does_not_wait_long_to_begin(monkeypatch: pytest.MonkeyPatch) -> None:
    """A backup pauses all writes meanwhile."""
    async with TcpProxy(server().port) as proxy:
        address = server().create().replace(f":{server().port}", f":{proxy.near}")
        parameters = postgres_connection.parse_postgres_url(address, "test")
        snapshot = await asyncio.to_thread(PostgresSnapshot, parameters)
        monkeypatch.setattr(postgres_connection.RawConnection, "timeout_s", 0.1)
        proxy.pause()
        with pytest.raises(psycopg.OperationalError):
            await asyncio.wait_for(asyncio.to_thread(snapshot.begin), WAIT_TIMEOUT_S)
        assert snapshot._raw.closed


async def test_a_silent_server_is_given_up(monkeypatch: pytest.MonkeyPatch) -> None:
    """A statement ends although the server keeps the connection open and says nothing."""
    store = await open_store(server().create())
    await store.commit([ANN], [])
    monkeypatch.setattr(postgres_connection.RawConnection, "timeout_s", 2.0)
    backends = [
        pid
        for pid in map(int, filter(str.isdecimal, os.listdir("/proc")))
        if is_reader(pid, server())
    ]
    assert backends
    for pid in backends:
        os.kill(pid, signal.SIGSTOP)
    try:
        began = time.monotonic()
        with pytest.raises(DatabaseUnavailableError, match="does not answer"):
            await store.users([1])
        assert time.monotonic() - began < 15
    finally:
        for pid in backends:
            os.kill(pid, signal.SIGCONT)
    async with asyncio.timeout(10):
        while True:
            with suppress(DatabaseUnavailableError):
                assert await store.users([1]) == [ANN]
                break
    await store.close()


@pytest.fixture
def pair() -> Iterator[tuple[PostgresServer, PostgresServer]]:
    """Start a primary and its standby."""
    with ExitStack() as stack:
        stack.callback((primary := PostgresServer()).delete)
        stack.callback((standby := PostgresServer(follows=primary)).delete)
        yield primary, standby


@pytest.mark.parametrize("arrives", [False, True])
async def test_a_commit_at_a_primary_that_hangs_is_settled(
    pair: tuple[PostgresServer, PostgresServer], arrives: bool
) -> None:
    """The promoted standby knows the outcome. Idle connections follow without a failed call."""
    primary, standby = pair
    store = await open_store(standby.added_to(address := primary.create()))
    await store.commit([ANN], [])
    await wait_until(lambda: standby.has_all_of(primary))
    reached, hangs = threading.Event(), threading.Event()

    def rename(connection: SqlConnection) -> None:
        connection.execute("UPDATE users SET username = 'bob'")
        reached.set()
        assert arrives or hangs.wait(RESUME_TIMEOUT_S)

    def value(url: str, statement: bytes) -> object:
        with closing(
            postgres_connection.connect(postgres_connection.parse_postgres_url(url, "test"))
        ) as wire:
            return wire.execute(statement).fetchall()[0][0]

    if arrives:  # The primary sends the commit to its standby, and waits for one that is missing.
        primary.run("ALTER SYSTEM SET synchronous_standby_names = 'missing'")
        primary.run("SELECT pg_reload_conf()")
        await wait_until(lambda: value(address, b"SHOW synchronous_standby_names"))
        primary.run("CHECKPOINT")  # The process for checkpoints applies this setting.
    writing = asyncio.create_task(store._database.write(rename))
    await wait_until(reached.is_set)
    if arrives:
        copy = standby.url(address.rpartition("/")[2]) + "?target_session_attrs=any"
        await wait_until(lambda: value(copy, b"SELECT username FROM users") == "bob")
    assert not writing.done()
    with primary.hanging():
        hangs.set()
        await asyncio.to_thread(standby.promote)
        async with asyncio.timeout(RESUME_TIMEOUT_S):
            with (
                nullcontext()
                if arrives
                else pytest.raises(DatabaseUnavailableError, match="another host")
            ):
                await writing
            for _ in range(2):
                [user] = await store.users([1])
                assert user.username == ("bob" if arrives else "ann")
            await store.commit([ANN], [])
        await store.close()


@pytest.mark.parametrize("other", ["standby", "promoted", "same"])
def test_a_long_statement_at_a_healthy_primary_goes_on(
    pair: tuple[PostgresServer, PostgresServer], other: str
) -> None:
    """The other host is a standby, a second primary, or another way to the same server."""
    primary, standby = pair
    with closing(Relay(primary.port)) as relay:
        if other == "promoted":
            standby.promote()
        address = standby.added_to(primary.url())
        if other == "same":
            address = primary.added_to(primary.url().replace(str(primary.port), str(relay.port)))
        with closing(
            postgres_connection.connect(postgres_connection.parse_postgres_url(address, "test"))
        ) as wire:
            relay.refuse()
            long_s = postgres_connection.PROBE_DELAY_S + postgres_connection.PROBE_TIMEOUT_S + 0.5
            wire.execute("SELECT pg_sleep(%s)", (long_s,))
            assert not wire.is_replaced()


def is_reader(pid: int, of: PostgresServer) -> bool:
    """Return whether a process of the test's own server serves one of its idle connections."""
    try:
        with open(f"/proc/{pid}/stat") as file:
            parent = int(file.read().rpartition(")")[2].split()[1])
        with open(f"/proc/{pid}/cmdline") as file:
            name = file.read()
    except OSError:
        return False
    return parent == of.pid() and " idle" in name


def test_marks_get_numbers() -> None:
    assert (
        number_placeholders("SELECT ? WHERE a = '?' AND b = ?")
        == b"SELECT $1 WHERE a = '?' AND b = $2"
    )
    assert number_placeholders("SET a = ?1 WHERE a > ?1") == b"SET a = $1 WHERE a > $1"


@pytest.mark.parametrize(
    ("hosts", "order"),
    [("a,b,c", "b,c,a ,,"), ("a:5432,a:2", "a,a 2,5432"), ("b:2,a,c", "b,c,a 2,,")],
)
def test_a_lost_host_is_tried_last(hosts: str, order: str) -> None:
    parameters = postgres_connection.parse_postgres_url(f"postgres://{hosts}/d", "")
    found = postgres_connection.order_hosts(parameters, ("a", 5432), ("a", 5432))
    assert f"{found['host']} {found['port']}" == order


def test_only_the_first_connection_tries_a_failed_host() -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = server().url().replace("@", f"@127.0.0.1:{silent.getsockname()[1]},")
        parameters = postgres_connection.parse_postgres_url(f"{address}?connect_timeout=2", "")
        postgres_connection.connect(parameters).close()
        silent.accept()[0].close()
        postgres_connection.connect(parameters).close()
        silent.setblocking(False)
        with pytest.raises(BlockingIOError):
            silent.accept()


def test_a_failed_probe_does_not_lead_back_to_a_former_primary(
    pair: tuple[PostgresServer, PostgresServer],
) -> None:
    former, promoted = pair
    promoted.promote()
    with closing(Relay(promoted.port)) as relay:
        address = former.added_to(promoted.url().replace(str(promoted.port), str(relay.port)))
        with closing(
            postgres_connection.connect(postgres_connection.parse_postgres_url(address, "test"))
        ) as wire:
            assert wire.info.port == relay.port
            relay.refuse()
            wire.execute(
                "SELECT pg_sleep(%s)",
                (postgres_connection.PROBE_DELAY_S + postgres_connection.PROBE_TIMEOUT_S,),
            )
            assert not wire.is_replaced()


def test_several_hosts_work_without_wal_functions() -> None:
    """Aurora refuses them by default."""
    url = server().create()
    with psycopg.connect(url) as admin:
        admin.execute("ALTER FUNCTION pg_catalog.pg_current_wal_lsn RENAME TO hidden")
    parameters = postgres_connection.parse_postgres_url(server().added_to(url), "test")
    with closing(postgres_connection.connect(parameters)) as raw:
        assert raw.read_server_id(WAIT_TIMEOUT_S) == ("", "")
