"""Memory returns after connections, calls, uploads and searches, however they end."""

import asyncio
import json
import re
import sys
from collections import Counter
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from tests.support import heap_probe
from tests.support.cli import hearth
from tests.support.fork_server import override_constants
from tests.support.harness import Server, wait_until
from tests.support.integration.churn import churn
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.tls import careless
from tests.support.integration.voice import open_voice_guild
from tests.support.sizes import size

MAX_GROWTH_MB = 10
RECLAIM_INTERVAL_S = size(3, 60)


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setattr("aiohttp.connector._SSL_CONTEXT_VERIFIED", careless())
    data = tmp_path / "data"
    files = json.loads(hearth("admin", "--data", data, "cert", "--json").stdout)
    server = Server(data, HEARTH_TLS_CERTIFICATE=files["certificate"], HEARTH_TLS_KEY=files["key"])
    yield server
    assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


@asynccontextmanager
async def visitors(server, count):
    env = GuildEnv(server.start())
    async with open_voice_guild(env) as talk:
        await env.ann.close()
        yield talk, [env.member("visitor") for _ in range(count)]


async def test_visits_leave_no_objects_and_no_reference_cycles(server, tmp_path):
    report = tmp_path / "heap.json"
    server.prefix = (sys.executable, "-P", heap_probe.__file__, str(report))

    async def probe():
        report.unlink(missing_ok=True)
        server.process.send_signal(heap_probe.REPORT_SIGNAL)
        await wait_until(report.exists)
        return {key: Counter(counts) for key, counts in json.loads(report.read_text()).items()}

    async with visitors(server, 2) as (talk, clients):
        await churn(talk, clients, 8)
        before = await probe()
        await churn(talk, clients, 16)
        after = await probe()
    # The standard library creates this class for each header that it parses, and drops it at once.
    del after["cycles"]["_ContentTypeHeader -> tuple"]
    # Each transport had eight calls, of which four were cut off.
    assert {cycle: count for cycle, count in after["cycles"].items() if count >= 4} == {}
    # Bounded caches, such as aiohttp's for URLs, are still filling.
    growth = after["live"] - before["live"]
    assert growth.total() < 1500, growth.most_common(20)


@pytest.mark.timeout(size(900, 3600))
async def test_resident_memory_returns_after_many_visits(server):
    def resident_mb():
        status = Path(f"/proc/{server.process.pid}/status").read_text()
        return int(re.search(r"RssAnon:\s*(\d+)", status)[1]) / 1024

    server.env |= override_constants({"hearth.server.jobs.RECLAIM_INTERVAL_S": RECLAIM_INTERVAL_S})
    async with visitors(server, 10) as (talk, clients):
        await churn(talk, clients, size(8, 16))
        await asyncio.sleep(2.2 * RECLAIM_INTERVAL_S)
        warm = resident_mb()
        await churn(talk, clients, size(24, 500))
        for _ in range(130):  # A full collection follows an idle interval.
            if (growth := resident_mb() - warm) < MAX_GROWTH_MB:
                break
            await asyncio.sleep(1)
    assert growth < MAX_GROWTH_MB
