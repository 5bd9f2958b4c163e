"""A node that alone loses an engine leaves its partitions to the others, and later returns."""

import asyncio
from contextlib import AsyncExitStack
from pathlib import Path
from urllib.parse import urlsplit

import psycopg
import pytest

from tests.support.cluster.nodes import assignment, cluster, guild_led_by, wait_balanced
from tests.support.cluster.outages import kill, start_all
from tests.support.harness import poll_until, wait_until
from tests.support.link.tcp import TcpProxy
from tests.support.services.s3 import S3Server

pytestmark = [pytest.mark.timeout(300)]

REJECT_WRITES = """
CREATE FUNCTION reject() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE out_of_memory; END';
CREATE TRIGGER reject BEFORE UPDATE ON hearth_writers FOR EACH ROW WHEN (OLD.holder = {})
EXECUTE FUNCTION reject()
"""


async def test_a_node_without_postgresql_or_valkey_steps_down(tmp_path: Path, s3: S3Server) -> None:
    healthy, unlucky = nodes = await cluster(tmp_path, s3, count=2)

    async def turns_clients_away() -> bool:
        return (await unlucky.status())[0] == 503

    async with AsyncExitStack() as stack:
        proxies: list[TcpProxy] = []
        for setting in ("HEARTH_STORAGE_METADATA", "HEARTH_STORAGE_COUNTERS"):
            url = unlucky.env[setting]
            proxies.append(proxy := await stack.enter_async_context(TcpProxy(urlsplit(url).port)))
            unlucky.env[setting] = url.replace(f":{proxy.far}", f":{proxy.near}")
        for node in nodes:
            stack.callback(kill, node)
        await start_all(nodes)
        await wait_balanced(nodes)
        ann = await asyncio.to_thread(healthy.create_user, "ann")
        stack.push_async_callback(ann.close)
        for proxy in proxies:
            _, channel = await guild_led_by(nodes, unlucky, "ann")
            proxy.cut()
            await wait_balanced([healthy])
            before = assignment(healthy)
            assert (await ann.post(f"/channels/{channel}/messages", {"content": "a"})).status == 200
            await poll_until(turns_clients_away)
            assert assignment(healthy) == before  # The restarted agent takes nothing yet.
            if proxy is proxies[1]:  # Without PostgreSQL, the node cannot see the new map.
                await unlucky.shows("hearth_cluster_stepped_down", 1)
            await unlucky.shows("hearth_ready", 0)
            proxy.reconnect()
            await wait_balanced(nodes)
            await unlucky.shows("hearth_cluster_stepped_down", 0)
        assert unlucky.log.read_text().count("this node is restarting") == len(proxies)

        # The lease is still renewed, and nobody tries to write.
        with psycopg.connect(healthy.env["HEARTH_STORAGE_METADATA"]) as sql:
            [(holder,)] = sql.execute("SELECT id FROM hearth_leaders WHERE name = 'node2'")
            sql.execute(REJECT_WRITES.format(holder))
        await wait_until(lambda: "does not accept writes" in unlucky.log.read_text())
        await wait_balanced(nodes)
