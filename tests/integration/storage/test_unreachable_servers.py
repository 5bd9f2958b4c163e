"""Startup with an unreachable storage server, at a changed address and at a known one."""

import asyncio
import json
import signal
from contextlib import suppress
from urllib.parse import urlsplit

import pytest

from hearth.store.known_addresses import ADDRESSES_FILE
from tests.support.cli import hearth
from tests.support.cluster.nodes import cluster, wait_connected
from tests.support.harness import Server, reserve_port, wait_until
from tests.support.integration.dry_run import dry_run_error
from tests.support.services import cassandra, postgres
from tests.support.services.s3 import SECRET, S3Server, settings
from tests.support.sweeps.restarts import REFUSED_ON_NODES, to_variables
from tests.support.variants import variants

SETTINGS = "metadata", "messages", "s3_endpoint"


@pytest.fixture(scope="module", params=variants("server", "node"))
def used(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, s3: S3Server
) -> Server:
    """Return a server or a node that has run with all three storage servers."""
    folder = tmp_path_factory.mktemp("addresses")
    if request.param == "node":
        [created] = asyncio.run(cluster(folder, s3, count=1))
        asyncio.run(wait_connected([created.start()]))
    else:
        created = Server(
            folder / "data",
            HEARTH_STORAGE_METADATA=postgres.server().create(),
            HEARTH_STORAGE_MESSAGES=cassandra.reset_keyspace(),
            **settings(s3.place()),
        ).start()
    assert created.stop() == 0
    return created


def mistyped(server: Server, setting: str) -> dict[str, str]:
    """Return the settings of a server with a port at which nothing listens."""
    name = f"HEARTH_STORAGE_{setting.upper()}"
    address = server.env[name]
    return server.env | {name: address.replace(f":{urlsplit(address).port}", f":{reserve_port()}")}


@pytest.mark.parametrize("setting", SETTINGS)
def test_a_changed_address_must_answer(used: Server, setting: str) -> None:
    noted = (used.data / ADDRESSES_FILE).read_text()
    env = mistyped(used, setting)
    done = hearth("serve", "--data", used.data, "--listen", "127.0.0.1:0", **env)
    assert done.returncode == 1
    assert f"Error: storage.{setting} has changed since it last worked" in done.stderr
    assert "Traceback" not in done.stderr
    assert f"storage.{setting} has changed since it last worked" in dry_run_error(used, **env)
    assert (used.data / ADDRESSES_FILE).read_text() == noted
    for password in (":secret", SECRET):
        assert password not in noted + done.stderr


def test_a_restart_refuses_other_stores(used: Server) -> None:
    cases = [
        ({"storage.metadata": postgres.server().create()}, "There is no data in"),
        ({"storage.messages": used.env["HEARTH_STORAGE_MESSAGES"] + "x"}, "keyspace"),
        ({"storage.s3_secret": "another-long-random-text"}, "storage.s3_"),
    ]
    if "HEARTH_CLUSTER_ADDRESS" in used.env:
        cases += REFUSED_ON_NODES
    assert dry_run_error(used) == ""
    for changes, reason in cases:
        assert reason in dry_run_error(used, **to_variables(changes, closed=reserve_port()))


async def test_a_directory_of_an_earlier_version_waits(used: Server) -> None:
    """It has no note. The next start that works writes one."""
    noted, own = (used.data / ADDRESSES_FILE).read_text(), used.env
    (used.data / ADDRESSES_FILE).unlink()
    used.env = mistyped(used, "metadata")
    starting = asyncio.create_task(asyncio.to_thread(used.start))
    line = "waiting for a storage server setting=storage.metadata"
    await wait_until(lambda: line in used.log.read_text())
    assert used.process is not None
    used.process.send_signal(signal.SIGTERM)
    with suppress(RuntimeError):  # There is no ready line.
        await starting
    await asyncio.to_thread(used.stop)
    used.env = own
    await asyncio.to_thread(used.start)
    assert await asyncio.to_thread(used.stop) == 0
    assert json.loads((used.data / ADDRESSES_FILE).read_text()) == json.loads(noted)


def test_a_changed_address_that_answers_is_noted(used: Server) -> None:
    before = json.loads((used.data / ADDRESSES_FILE).read_text())
    used.env["HEARTH_STORAGE_METADATA"] += "?connect_timeout=4&password=secret"
    assert used.start().stop() == 0
    after = json.loads((used.data / ADDRESSES_FILE).read_text())
    assert after == before | {"metadata": f"{before['metadata']}?connect_timeout=4"}
