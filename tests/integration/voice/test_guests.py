"""A guest sees nothing beyond their call on a real server, also after a resume and a restart."""

import asyncio
from pathlib import Path

import pytest

from tests.support.harness import Server
from tests.support.integration.guests import visit
from tests.support.integration.guilds import GuildEnv
from tests.support.variants import variants


@pytest.mark.parametrize("workers", variants("1", "3"))
async def test_a_guest_sees_no_mark(tmp_path: Path, workers: str) -> None:
    settings = {"HEARTH_SERVER_WORKERS": workers, "HEARTH_REGISTRATION_GUESTS": "on"}
    server = Server(tmp_path / "data", **settings).start()
    try:
        async with visit(GuildEnv(server), server) as call:
            await call.play(server)
            before = await call.cut()
            await call.ann.close()
            await asyncio.to_thread(server.stop)
            await asyncio.to_thread(server.start)
            await call.resume(before, server)
            await call.act_elsewhere()
            await call.hear_welcome()
    finally:
        assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()
