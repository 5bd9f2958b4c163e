"""Gateway frames in the log at level debug."""

import logging
import re

import pytest

from tests.support.integration.gateway import GUILD_ID, TEXT, GatewayEnv, MemoryClient

LOGGER = "hearth.net.gateway.trace"
SECRET = "a private sentence"


async def converse(gateway_env: GatewayEnv, query: dict[str, str]) -> str:
    """Have bob read a message of ann's, be cut off, and resume; return his session's ID."""
    bob = MemoryClient(gateway_env.gateway, query)
    bob.say((2, {"token": "token12", "properties": {}}))
    await gateway_env.settle()
    session_id = bob.session.id
    bob.say((3, {"status": "dnd", "activities": [{"name": SECRET}]}))
    await gateway_env.call("create_message", 11, {"content": SECRET}, channel_id=TEXT)
    await gateway_env.settle()
    seq = bob.session.sent
    bob.cut()
    await gateway_env.settle()
    await gateway_env.call("update_guild", 11, {"name": SECRET}, guild_id=GUILD_ID)
    resumed = await gateway_env.resume("token12", session_id, seq)
    resumed.say((1, seq))
    resumed.goodbye(1000)
    await gateway_env.settle()
    return session_id


@pytest.mark.parametrize("compress", ["", "zlib-stream", "zstd-stream"])
async def test_frames_are_logged_without_their_contents(
    gateway_env: GatewayEnv, caplog: pytest.LogCaptureFixture, compress: str
) -> None:
    caplog.set_level(logging.DEBUG, "hearth")
    session_id = await converse(gateway_env, {"compress": compress})
    lines = [record.getMessage() for record in caplog.records if record.name == LOGGER]
    shown = "\n".join(re.sub(r" bytes=[1-9]\d*", "", line) for line in lines)
    for line in (
        "> op=10 session=-",
        "< op=2 session=-",
        f"> op=0 t=READY s=1 session={session_id}",
        f"< op=3 session={session_id}",
        "< op=6 session=-",
        f"< op=1 session={session_id}",
        f"> op=11 session={session_id}",
        f"< close=1000 session={session_id}",
    ):
        assert line in shown, shown
    events = re.findall(r"> op=0 t=(\w+) s=(\d+)", shown)
    assert {"MESSAGE_CREATE", "GUILD_UPDATE", "RESUMED"} <= {name for name, _ in events}
    assert [int(s) for _, s in events] == list(range(1, len(events) + 1))
    assert SECRET not in caplog.text
    assert "token12" not in caplog.text


async def test_nothing_is_logged_at_level_info(
    gateway_env: GatewayEnv, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, "hearth")
    await converse(gateway_env, {})
    assert [record for record in caplog.records if record.name == LOGGER] == []
