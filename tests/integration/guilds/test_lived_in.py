"""A real server runs on the cached lived-in data."""

from tests.support.harness import PASSWORD
from tests.support.lived_in.server import LivedInServer


async def test_the_busy_member_logs_in_and_searches(lived_in_server: LivedInServer) -> None:
    manifest, busy = lived_in_server.manifest, lived_in_server.client("busy")
    login = await busy.post("/auth/login", {"login": "busy", "password": PASSWORD})
    assert login.status == 200
    gateway = await busy.connect()
    ready = gateway.dispatches[0][2]
    assert len(ready["guilds"]) == 1 + manifest.shape.other_guilds
    assert len(ready["private_channels"]) == manifest.shape.friends
    found = await busy.get(f"/guilds/{manifest.guild}/messages/search?content={manifest.words[0]}")
    assert found.body["total_results"] > 100
    await busy.close()
    assert lived_in_server.admin_call("check_storage")["faults"] == []
    assert "Traceback" not in lived_in_server.log.read_text()
