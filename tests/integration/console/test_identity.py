"""The server's name, icon and legal links, and invite previews, as a worker serves them."""

import io
import json
import re
from collections.abc import Iterator
from html import unescape

import aiohttp
import pytest
from PIL import Image

from hearth.net.rest.identity import ICONS
from tests.support.harness import Server, poll_until
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.maintenance import change_settings, setting_errors
from tests.support.samples.images import data_uri, still

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("clean_log")]

NAME = 'Club "</title><b>" & \\1'


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    data = tmp_path_factory.mktemp("identity") / "data"
    running = Server(data, HEARTH_SERVER_WORKERS="2", HEARTH_SERVER_NAME=NAME).start()
    yield running
    assert running.stop() == 0


async def read_tags(http: aiohttp.ClientSession, path: str) -> dict[str, str]:
    page = await (await http.get(path)).text()
    assert "<b>" not in page
    return {k: unescape(v) for k, v in re.findall(r'<meta \w+="([^"]+)" content="([^"]*)"', page)}


async def test_the_page_manifest_and_icons_follow_the_console(server: Server) -> None:
    invalid = {"server.terms_url": "javascript:alert(1)", "server.icon_data": data_uri(b"text")}
    for name, value in invalid.items():
        assert setting_errors(server, {name: value}).keys() == {name}
    async with aiohttp.ClientSession(server.url, raise_for_status=True) as http:

        async def has_icon() -> bool:
            return bool(json.loads((await read_tags(http, "/login"))["identity"])["icon"])

        assert not await has_icon()
        change_settings(server, {"server.icon_data": data_uri(still())})
        await poll_until(has_icon)
        manifest = await (await http.get("/manifest.webmanifest")).json()
        assert manifest["name"] == NAME
        assert ["?v=" in icon["src"] for icon in manifest["icons"]] == [True] * 3
        for path, (size, _) in ICONS.items():
            assert Image.open(io.BytesIO(await (await http.get(path)).read())).size == (size, size)


async def test_an_invite_has_a_preview_while_it_is_valid(guild_env: GuildEnv) -> None:
    ann = guild_env.ann
    invite = (await ann.post(f"/channels/{guild_env.channel}/invites", {})).body
    guild = f"/guilds/{invite['guild_id']}"
    await ann.patch(guild, {"name": NAME, "description": '"><b>', "icon": data_uri(still())})
    await ann.patch(f"{guild}/vanity-url", {"code": "chess"})
    async with aiohttp.ClientSession(guild_env.server.url, raise_for_status=True) as http:
        for code in (invite["code"], "chess"):
            tags = await read_tags(http, f"/invite/{code}?event=1")
            assert (tags["og:title"], tags["og:description"]) == (f"Join {NAME}", '"><b>')
            async with http.get("/" + tags["og:image"].split("/", 3)[3]) as image:
                assert image.content_type == "image/png"
        await ann.delete(f"/invites/{invite['code']}")
        tags = await read_tags(http, f"/invite/{invite['code']}")
        assert (tags["og:title"], tags["robots"]) == (NAME, "noindex")
