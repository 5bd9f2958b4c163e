"""A cluster gets one certificate from a real test CA, whichever node that reaches."""

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import suppress
from pathlib import Path

import aiohttp
import pytest

from hearth.net.tls.challenges import HTTP_01, TLS_ALPN_01
from hearth.store.sql.postgres_connection import connect, parse_postgres_url
from tests.support.cluster.nodes import Node, cluster
from tests.support.harness import WAIT_TIMEOUT_S, reserve_port, wait_until
from tests.support.integration.tls import NAME, careless, ending_in, store
from tests.support.services import pebble as pebbles
from tests.support.services.s3 import S3Server
from tests.support.variants import variants


@pytest.fixture
async def nodes(tmp_path: Path, s3: S3Server) -> AsyncIterator[list[Node]]:
    created = await cluster(tmp_path, s3)
    yield created
    for item in created:
        if item.process is not None:
            item.kill()
        assert not item.log.exists() or "Traceback" not in item.log.read_text()


def shown(node: Node, pebble: pebbles.Pebble | None = None) -> bytes:
    """Return the certificate that a visitor of a node gets, or nothing. `pebble` verifies it."""
    trust = careless() if pebble is None else pebble.trust()
    with (
        suppress(OSError),
        socket.create_connection((node.host, node.port), WAIT_TIMEOUT_S) as plain,
        trust.wrap_socket(plain, server_hostname=NAME) as sock,
    ):
        return sock.getpeercert(binary_form=True) or b""
    return b""


def said(text: str, *nodes: Node) -> int:
    return sum(node.log.read_text().count(text) for node in nodes)


async def start(*nodes: Node) -> None:
    await asyncio.gather(*(asyncio.to_thread(node.start) for node in nodes))


@pytest.mark.parametrize("kind", variants(TLS_ALPN_01, HTTP_01))
async def test_the_coordinator_orders_and_all_nodes_serve(
    tmp_path: Path, nodes: list[Node], kind: str
) -> None:
    with pebbles.run_pebble(tmp_path / "pebble") as pebble:
        port = pebble.https_port if kind == TLS_ALPN_01 else reserve_port()
        for node in nodes:
            node.port = port
            plain = f"{node.host}:{pebble.http_port}" if kind == HTTP_01 else ""
            node.env |= pebble.env | {"HEARTH_TLS_NAMES": NAME, "HEARTH_TLS_REDIRECT": plain}
        # The authority reaches only the first node, which cannot be the coordinator.
        front, second, third, late = nodes
        front.env["HEARTH_CLUSTER_ROLES"] = "gateway,rest"
        await start(front, second)
        await wait_until(lambda: all(shown(item, pebble) for item in (front, second)))
        assert said(f"certificate issued challenge={kind}", second) == 1
        await wait_until(lambda: not (front.data / "challenge.pem").exists())
        certificate = shown(front)

        await start(third, late)
        await wait_until(lambda: shown(third) == shown(late) == certificate)
        second.kill()
        await wait_until(lambda: said("is now the coordinator", third, late) == 1)
        assert said("certificate issued", *nodes) == 1
        assert shown(third) == certificate
    with connect(parse_postgres_url(front.env["HEARTH_STORAGE_METADATA"], "test")) as wire:
        [(sealed,)] = wire.execute("SELECT content FROM hearth_notes WHERE name = 'certificate'")
    assert b"-----" not in sealed
    if kind == HTTP_01:
        async with (
            aiohttp.ClientSession() as http,
            http.get(f"http://{late.host}:{pebble.http_port}/a?b", allow_redirects=False) as reply,
        ):
            assert reply.headers["Location"] == f"https://{NAME}:{port}/a?b"


async def test_a_new_coordinator_goes_on_renewing(tmp_path: Path, nodes: list[Node]) -> None:
    with pebbles.run_pebble(tmp_path / "pebble", valid_s=20) as pebble:
        for node in nodes:
            node.port = pebble.https_port
            node.env |= pebble.env | {"HEARTH_TLS_NAMES": NAME}
        front, second, third, _ = nodes
        front.env["HEARTH_CLUSTER_ROLES"] = "gateway,rest"
        await start(front, second)
        await wait_until(lambda: bool(shown(front)))
        await start(third)
        assert await asyncio.to_thread(second.stop) == 0
        before = shown(front)
        await wait_until(lambda: said("certificate issued", third) > 0)
        await wait_until(lambda: before != shown(front) == shown(third) != b"")
    account = "tls/account.key"
    assert (third.data / account).read_bytes() == (second.data / account).read_bytes()


async def test_a_certificate_from_files_alerts_near_its_end(nodes: list[Node]) -> None:
    for node in nodes[:2]:
        store(node.data, ending_in(3))
        file = str(node.data / "tls/server.pem")
        node.env |= {"HEARTH_TLS_CERTIFICATE": file, "HEARTH_TLS_KEY": file}
    await start(*nodes[:2])
    await wait_until(lambda: said("alert key=certificate", *nodes[:2]) > 0)
