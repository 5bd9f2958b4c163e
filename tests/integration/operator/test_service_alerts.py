"""When external services start failing, callers can retry and operators get alerts."""

from contextlib import closing, suppress
from pathlib import Path

import pytest

from hearth.commands.doctor.cassandra import check_messages
from hearth.commands.doctor.postgres import check_database
from hearth.core.ports.errors import StorageOpenError
from hearth.server.operator.proxy_alert import FIRST_ALERT_REQUESTS
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.url import parse_cassandra_url
from tests.support.fork_server import override_constants
from tests.support.harness import Server, reserve_port, wait_until
from tests.support.integration.transfer import refusal
from tests.support.services import cassandra, postgres
from tests.support.services.oidc import provider
from tests.support.services.valkey import Valkey, address

QUICK_ALERTS = override_constants({"hearth.server.operator.service_alerts.POLL_INTERVAL_S": 0.5})


async def alert(server: Server, key: str) -> str:
    """Wait for an alert, and return its text."""

    def texts() -> list[str]:
        return [
            alert["text"]
            for alert in server.admin_call("list_alerts")["alerts"]
            if alert["key"] == key
        ]

    await wait_until(lambda: f"alert key={key}:" in server.log.read_text() and bool(texts()))
    return texts()[0]


async def test_an_untrusted_proxy_is_named_until_it_is_trusted(tmp_path: Path) -> None:
    server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2").start()
    ann = server.create_user("ann")
    try:
        for _ in range(3 * FIRST_ALERT_REQUESTS):
            await ann.get("/gateway", headers={"X-Forwarded-For": "198.51.100.1"})
        assert "127.0.0.1" in await alert(server, "proxy")
        server.stop()
        server.env["HEARTH_HTTP_TRUSTED_PROXIES"] = "127.0.0.1"
        server.start()
        await wait_until(lambda: "proxy" not in str(server.admin_call("list_alerts")["alerts"]))
    finally:
        await ann.close()
        server.stop()


async def test_postgres_valkey_and_a_login_provider(tmp_path: Path) -> None:
    database = postgres.server()
    database.run("CREATE ROLE limited LOGIN")
    url = database.create("OWNER limited").replace("hearth:", "limited:")
    name = url.rpartition("/")[2]
    with Valkey(tmp_path) as valkey, provider() as club:
        env = {"HEARTH_STORAGE_METADATA": url, "HEARTH_STORAGE_COUNTERS": address(valkey.port)}
        server = Server(tmp_path / "data", **env, **club.settings(), **QUICK_ALERTS).start()
        ann = server.create_user("ann")
        try:
            valkey.ask("CONFIG", "SET", "maxmemory", 1)
            club.secret = "rotated"
            started = (await ann.post("/auth/sso/start", {"provider": "club"})).body
            await ann.post("/auth/sso/finish", await club.visit(started, "ann"))
            database.run("REVOKE INSERT ON guilds FROM limited", name)
            assert (await ann.post("/guilds", {"name": "Den"})).status == 503
            assert "permission denied for table guilds" in await alert(server, "database")
            assert any("such as guilds" in finding.text for finding in check_database(url))
            assert "maxmemory" in await alert(server, "valkey")
            assert "invalid_client" in await alert(server, "sso")
            database.run("GRANT INSERT ON guilds TO limited", name)
            assert (await ann.post("/guilds", {"name": "Den"})).status == 201
            club.reset()
            await ann.post("/auth/sso/finish", await club.visit(started, "ann"))
            await wait_until(lambda: "alert cleared key=sso" in server.log.read_text())
        finally:
            await ann.close()
            server.kill()


@pytest.mark.timeout(600)
async def test_cassandra(tmp_path: Path) -> None:
    cassandra.require_programs()
    host, port = "127.0.0.1", reserve_port()
    url = f"cassandra://hearth:secret@{host}:{port}/hearth"
    settings = (
        "authenticator: PasswordAuthenticator\nauthorizer: CassandraAuthorizer\n"
        "permissions_validity: 0ms\nmaximum_timestamp_fail_threshold: 3d\n"
    )
    node = cassandra.start_node(tmp_path, host, port, reserve_port(), [host], settings)
    server = Server(tmp_path / "hearth", HEARTH_STORAGE_MESSAGES=url, **QUICK_ALERTS)
    admin = None
    try:
        while admin is None:
            assert node.poll() is None, (tmp_path / "output").read_text()
            with suppress(StorageOpenError, TimeoutError):
                await wait_until(lambda: cassandra.is_listening(port))
                admin = CassandraConnection(
                    parse_cassandra_url(url.replace("hearth:secret", "cassandra:cassandra"))
                )
        with closing(admin):
            for login in ("cassandra:secret@", ""):
                error = refusal(tmp_path / "stranger", url.replace("hearth:secret@", login))
                assert "Check the username and password" in error
            run = admin.execute_ddl
            replication = "{{'class': 'SimpleStrategy', 'replication_factor': 1}}"
            run("CREATE KEYSPACE {} WITH replication = " + replication)
            run("CREATE ROLE hearth WITH PASSWORD = 'secret' AND LOGIN = true")
            assert "no CREATE permission" in refusal(tmp_path / "refused", url)
            run("GRANT CREATE ON KEYSPACE {} TO hearth")
            ann = server.start().create_user("ann")
            _, channel = server.guild("Den", "ann")
            assert any("future timestamps" in finding.text for finding in check_messages(url, ""))
            # Only the background writer uses this table.
            run("REVOKE MODIFY ON {}.messages FROM hearth")
            assert (await ann.post(f"/channels/{channel}/messages", {"content": "a"})).status == 200
            await ann.close()
            assert "no MODIFY permission" in await alert(server, "cassandra")
            run("REVOKE MODIFY ON {}.server FROM hearth")
            assert "no MODIFY permission" in check_messages(url, "")[0].text
    finally:
        if server.process is not None:
            server.kill()
        node.kill()
        node.wait()
