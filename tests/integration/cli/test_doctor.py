"""`hearth doctor` without a command, and alerts on a real server."""

import asyncio
import json
import os
import re
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import aiohttp
import psycopg
import pytest

from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.services import check_mail
from hearth.config import Config
from hearth.config.sections import EmailConfig
from tests.support.cli import hearth
from tests.support.cluster.nodes import coordinator
from tests.support.cluster.outages import kill, three_nodes
from tests.support.harness import (
    METRICS_HEADERS,
    PASSWORD,
    Server,
    poll_until,
    reserve_port,
    wait_until,
)
from tests.support.services.s3 import S3Server
from tests.support.services.smtp import link_in, mailbox

FULL = {"HEARTH_STORAGE_RESERVE_BYTES": str(1 << 45)}
SECRET = "correct horse battery"

Findings = dict[str, list[dict[str, Any]]]


def examine(server: Server, *words: str, **env: str) -> tuple[int, Findings]:
    """Run the doctor. Return its exit code, and the findings of each check."""
    own = {"HEARTH_SETUP_HOST": server.host, "HEARTH_SETUP_HTTPS_PORT": str(reserve_port())}
    env = {**server.env, "HEARTH_HTTP_LISTEN": f"{server.host}:{server.port}", **own, **env}
    done = hearth("doctor", "--data", server.data, "--json", "--timeout", "50", *words, **env)
    assert done.stderr == ""
    assert SECRET not in done.stdout
    value, found = json.loads(done.stdout), Findings()
    for finding in value["findings"]:
        assert finding["state"] == "ok" or finding["todo"], finding
        found.setdefault(finding["check"], []).append(finding)
    assert value["ok"] == (done.returncode == 0)
    return done.returncode, found


def states(found: Findings, *checks: str) -> list[str]:
    """Return the state of the first finding of each check."""
    return [found[check][0]["state"] for check in checks]


@pytest.fixture
def silent() -> Iterator[int]:
    """Return a port that accepts connections and never answers."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener.getsockname()[1]


async def test_a_running_server_is_examined_without_a_mail(server: Server) -> None:
    async with mailbox() as box:
        code, found = await asyncio.to_thread(
            examine,
            server,
            HEARTH_MAIL_SERVER="127.0.0.1",
            HEARTH_MAIL_PORT=str(box.port),
            HEARTH_MAIL_TLS="none",
            HEARTH_MAIL_SENDER="hearth@mail.test",
        )
        assert box.tries == 0
    assert states(found, "server", "alerts", "ports", "mail", "voice") == ["ok"] * 5
    assert "operator add USER" in found["operators"][0]["todo"]
    assert [found[item][0]["advice"] for item in ("operators", "backups")] == ["", "backups"]
    about_tls = re.compile("(TLS|HTTPS) is not configured").match
    assert [k for k, v in found.items() for item in v if about_tls(item["text"])] == ["certificate"]
    assert {"certificate", "disk", "clock", "memory", "push", "versions"} < found.keys()
    assert not {"database", "messages", "counters", "cluster", "files"} & found.keys()
    # The test cannot choose the memory of its machine.
    assert code == (found["memory"][0]["state"] == "trouble"), found


def test_the_doctor_names_a_proxy_variable_that_only_the_server_has(tmp_path: Path) -> None:
    server = Server(tmp_path / "data", HTTPS_PROXY="http://127.0.0.1:9").start()
    try:
        _, found = examine(server, HTTPS_PROXY="")
    finally:
        server.stop()
    assert any("outside.proxy" in finding["text"] for finding in found["server"])


def test_options_can_stand_before_a_command(server: Server) -> None:
    done = hearth("doctor", "--data", server.data, "--json", "database")
    assert (done.returncode, json.loads(done.stdout)["ok"]) == (0, True)


async def test_an_alert_reaches_operators_in_every_way(tmp_path: Path) -> None:
    async with mailbox() as box:
        mail = {"SERVER": "127.0.0.1", "PORT": str(box.port), "TLS": "none", "SENDER": "a@b.test"}
        env = {f"HEARTH_MAIL_{name}": value for name, value in mail.items()}
        server = Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2", **FULL, **env).start()
        ann, bob = server.create_user("ann", PASSWORD), server.create_user("bob")
        await ann.patch("/users/@me", {"email": "ann@mail.test", "password": PASSWORD})
        link = link_in(await box.next("Confirm"))
        await ann.post("/auth/verify", {"token": link.partition("#verify=")[2]})
        await bob.connect()
        admin = "admin", "--data", server.data
        assert (await asyncio.to_thread(hearth, *admin, "operator", "add", "ann")).returncode == 0
        assert (await box.next("needs your attention"))["To"] == "ann@mail.test"
        await ann.connect()
        (alert,) = (await ann.event("SERVER_ALERTS_UPDATE"))["alerts"]
        assert alert["key"] == "disk-full"
        async with (
            aiohttp.ClientSession() as http,
            http.get(f"{server.url}/metrics", headers=METRICS_HEADERS) as response,
        ):
            lines = (await response.text()).splitlines()
        assert [line[-2:] for line in lines if line.startswith("hearth_alerts")] == [" 1"]
        assert bob.gateway is not None
        await bob.gateway.send(1, None)
        await bob.gateway.other(11)
        assert "SERVER_ALERTS_UPDATE" not in bob.gateway.names()
        assert "There is no such alert" in hearth(*admin, "alert", "clear", "oven").stderr
        assert hearth(*admin, "alert", "list").stdout.startswith("disk-full since 20")
        assert "ann active, has a confirmed" in hearth(*admin, "operator", "list").stdout
        await ann.close()
        await bob.close()
        assert await asyncio.to_thread(server.stop) == 0
    assert server.log.read_text().count("alert key=disk-full: The disk containing") == 1

    # The doctor finds the alert without a server, and all that keeps one from working.
    with socket.create_server(("127.0.0.1", server.port)):
        code, found = examine(server)
    assert code == 1
    assert states(found, "server", "operators") == ["warning", "ok"]
    assert states(found, "ports", "disk", "mail") == ["trouble"] * 3
    assert found["ports"][0]["text"].startswith("The program ")
    assert "is full, so new messages are refused" in found["alerts"][0]["text"]

    del server.env["HEARTH_STORAGE_RESERVE_BYTES"]
    server.start()

    async def is_cleared() -> bool:
        return all(
            alert["key"] != "disk-full" for alert in server.admin_call("list_alerts")["alerts"]
        )

    await poll_until(is_cleared)
    assert server.stop() == 0


def test_the_doctor_ends_if_a_server_and_a_service_hang(server: Server, silent: int) -> None:
    assert server.process is not None
    os.kill(server.process.pid, signal.SIGSTOP)
    try:
        counters = f"valkey://me:{SECRET.replace(' ', '%20')}@127.0.0.1:{silent}"
        code, found = examine(server, "--timeout", "1", HEARTH_STORAGE_COUNTERS=counters)
    finally:
        os.kill(server.process.pid, signal.SIGCONT)
    assert (code, states(found, "server")) == (1, ["trouble"])
    assert states(found, "counters") != ["ok"]
    assert "timed out after 1 s" in found["server"][0]["text"]


FAILING = """
import os
from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.runner import run_checks
from hearth.config import Config

checks = {
    "fails": lambda config: int("a secret"),
    "dies": lambda config: os._exit(1),
    "works": lambda config: [Finding("oven", "ok", "It is warm.")],
}
for (each,) in run_checks(checks, Config(), 50).values():
    print(each.state, each.text)
"""


def test_a_check_that_fails_ends_no_other_one() -> None:
    # The process of the tests has threads, so it must not fork.
    done = subprocess.run([sys.executable, "-c", FAILING], capture_output=True, check=True)
    assert done.stdout.decode().splitlines() == [
        "trouble The check itself failed (ValueError).",
        "trouble The check itself failed (its process exited).",
        "ok It is warm.",
    ]


def test_a_mail_server_without_encryption_is_explained() -> None:
    async def look() -> list[Finding]:
        async with mailbox() as box:
            mail = EmailConfig(server="127.0.0.1", port=box.port, sender="hearth@mail.test")
            return await asyncio.to_thread(check_mail, Config(mail=mail))

    (found,) = asyncio.run(look())
    assert (found.state, "offers no encryption" in found.text) == ("trouble", True)


async def test_a_password_that_a_server_repeats_is_hidden(server: Server) -> None:
    async def refuse(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(f"554 Not with {SECRET}\x1b[2J\r\n".encode())
        writer.close()
        await writer.wait_closed()

    async with await asyncio.start_server(refuse, "127.0.0.1", 0) as rude:
        _, found = await asyncio.to_thread(
            examine,
            server,
            HEARTH_MAIL_SERVER="127.0.0.1",
            HEARTH_MAIL_PORT=str(rude.sockets[0].getsockname()[1]),
            HEARTH_MAIL_SENDER="hearth@mail.test",
            HEARTH_MAIL_USER="hearth",
            HEARTH_MAIL_PASSWORD=SECRET,
        )
    assert "Not with …" in found["mail"][0]["text"]


def test_each_node_of_a_cluster_is_examined_and_shows_alerts(tmp_path: Path, s3: S3Server) -> None:
    roles = "jobs,gateway,rest", "jobs,gateway,rest,voice", "gateway,rest,voice"
    with three_nodes(tmp_path, s3, roles=roles) as nodes:
        ann = nodes[2].create_user("ann")
        nodes[2].admin_call("add_operator", {"user": "ann"})
        for node in nodes:
            code, found = examine(node)
            assert code == 0, found
            assert {"database", "messages", "cluster", "files"} < found.keys()
            assert states(found, "server", "operators", "ports") == ["ok"] * 3
        with psycopg.connect(nodes[0].env["HEARTH_STORAGE_METADATA"]) as database:
            database.execute("INSERT INTO alerts VALUES ('oven', 'It is cold.', 'Light it.', 1, 0)")
        first = asyncio.run(coordinator(nodes))
        (successor,) = (node for node in nodes[:2] if node is not first)
        kill(first)  # The next owner reads the alert.
        assert "It is cold." in examine(first)[1]["alerts"][0]["text"]

        async def watch() -> None:
            await wait_until(lambda: "alert key=oven" in successor.log.read_text())
            await ann.connect()
            assert len((await ann.event("SERVER_ALERTS_UPDATE"))["alerts"]) == 1
            nodes[2].admin_call("delete_alert", {"key": "oven"})
            assert await ann.event("SERVER_ALERTS_UPDATE") == {"alerts": []}
            await ann.close()

        asyncio.run(watch())
