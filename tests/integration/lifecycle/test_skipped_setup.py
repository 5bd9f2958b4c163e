"""In the image, the published port outlasts a setup page on which nobody has made a choice."""

import sys
from pathlib import Path

import aiohttp

from tests.support.harness import wait_until
from tests.support.setup_server import SetupServer

IMAGE = """
import ipaddress, sys
from hearth.util import addresses, containers

containers.in_image = containers.in_container = lambda: True
containers._list_interfaces = lambda: [("veth", ipaddress.IPv4Interface("127.0.0.2/24"))]
addresses.local_ipv4 = lambda: "127.0.0.2"
sys.argv[:4] = ["hearth"]
from hearth.cli import main
main()
"""


async def test_the_first_account_opens_the_api_on_the_published_port(tmp_path: Path) -> None:
    server = SetupServer(tmp_path / "data")
    del server.env["HEARTH_SETUP_HOST"]
    server.prefix = (sys.executable, "-c", IMAGE)
    server.start()

    async def has_api() -> bool:
        url = f"http://127.0.0.2:{server.port}/api/v10/gateway"
        async with aiohttp.request("GET", url, allow_redirects=False) as response:
            return (response.status, response.content_type) == (200, "application/json")

    assert not await has_api()
    server.admin_call("create_user", {"username": "ann", "password": None})
    await wait_until(lambda: "setup page closed" in server.log.read_text())
    assert await has_api()
    assert server.stop() == 0
