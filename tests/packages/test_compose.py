"""The manual's Compose commands work: upgrade, rollback, repair, restore and the bot sidecar."""

import asyncio
import json
import shutil
from contextlib import suppress
from pathlib import Path

import aiohttp
import pytest

from hearth import __version__
from hearth.net.rest.trust_page import CA_FILE
from tests.packages.chroot import IMAGE, Release, output
from tests.support.earlier_versions import FILES, LAST_RELEASE, TEXTS, bot_client, history, populate
from tests.support.file_damage import blank_pages
from tests.support.harness import PASSWORD, AdminError, Client, poll_until
from tests.support.integration.console_restore import back_up
from tests.support.packages.earlier_image import derive_image
from tests.support.packages.engine import TIMEOUT_S, Container, Engine
from tests.support.packages.guide import code_blocks
from tests.support.packages.setup_choices import Machine, choose, visit
from tests.support.paths import ROOT
from tests.support.services.router import HOME
from tests.support.setup_server import setup_links
from tests.support.variants import variants

SETTINGS = f"""\
HTTP_BIND={HOME}
HEARTH_VOICE_ADDRESSES={HOME}
HEARTH_HTTP_LISTEN=0.0.0.0:8080
HEARTH_HTTP_PUBLIC_URL=http://{HOME}:8080
HEARTH_LIMITS_SCALE=100
"""

BOT = """
import os, sys, time, urllib.request
url = f"https://discord.com/api/v10/channels/{sys.argv[1]}/messages"
token = os.environ["DISCORD_TOKEN"]
headers = {"Authorization": f"Bot {token}", "Content-Type": "application/json"}
urllib.request.urlopen(urllib.request.Request(url, b'{"content": "relayed"}', headers))
print("posted", flush=True)
time.sleep(3600)
"""


async def test_a_clone_of_the_last_release_upgrades_and_rolls_back(
    engine: Engine, published: None, release: Release, place: Path
) -> None:
    derive_image(engine, IMAGE, f"{IMAGE}:earlier")
    engine.podman("tag", f"{IMAGE}:earlier", "docker.io/library/hearth-hearth")
    compose = output("git", "show", f"{LAST_RELEASE}:packaging/compose.yaml", cwd=ROOT)
    (place / "compose.yaml").write_text(compose)
    (place / ".env").write_text(f"HTTP_BIND={HOME}\nHEARTH_VOICE_ADDRESSES={HOME}\n")
    engine.shell("docker compose up --detach")
    server, machine, origin = Container(engine), Machine(), f"https://{HOME}:443"
    page, _, code = setup_links(server.wait_for("/setup#"))[0].partition("#")
    await choose(machine, page, code, "home", HOME)
    machine.trust.load_verify_locations(server.data / CA_FILE)
    account = {"username": "ann", "password": PASSWORD, "claim": code}
    token = machine.request(f"{origin}/api/v10/auth/register", account, HOME)["token"]
    server.wait_for("setup page closed")
    messages = f"{origin}/api/v10/channels/{server.guild('Den', 'ann')[1]}/messages"

    def post(text: str) -> list[str]:
        """Check HTTPS and the media port, post a message, and return all of them."""
        visit(machine, origin, HOME)
        machine.request(messages, {"content": text}, HOME, Authorization=token)
        stored = machine.request(messages, None, HOME, Authorization=token)
        return [message["content"] for message in reversed(stored) if message["content"]]

    post("before")
    upgrade, rollback = code_blocks("Upgrade")
    shutil.copy(release.folder / "compose.yaml", place)
    engine.shell(upgrade)
    assert post("upgraded") == ["before", "upgraded"]

    engine.shell(rollback.replace("VERSION", "earlier"))
    assert post("back") == ["before", "back"]
    assert server.inspect()["ImageName"] == f"{IMAGE}:earlier"
    assert server.stop() == 0


async def read_until_alert(reader: Client, path: str, alert: str) -> None:
    """Repeat a request until the server has an alert. It may crash and restart meanwhile."""

    async def is_raised() -> bool:
        with suppress(OSError, aiohttp.ClientError, AdminError):
            alerts = reader.server.admin_call("list_alerts")
            await reader.get(path)
            return alert in str(alerts)
        return False

    try:
        async with asyncio.timeout(TIMEOUT_S):
            await poll_until(is_raised)
    finally:
        await reader.close()


@pytest.mark.parametrize("has_init", variants(False, True))
async def test_a_backup_repairs_a_damaged_log_and_replaces_a_deleted_volume(
    engine: Engine, release: Release, place: Path, has_init: bool
) -> None:
    """Without an init process, as on a NAS, Hearth is PID 1, which SIGABRT doesn't end."""
    compose = (release.folder / "compose.yaml").read_text()
    if not has_init:
        compose = compose.replace("init: true", "init: false")
    (place / "compose.yaml").write_text(compose)
    (place / ".env").write_text(SETTINGS)
    blocks = (block.replace("/srv", str(place)) for block in code_blocks("Data and backups"))
    create_directory, override, restore = blocks
    (place / "compose.override.yaml").write_text(override)
    engine.shell(f"{create_directory}docker compose up --detach")
    lived = await populate(server := Container(engine))
    long_texts = [f"needle{number:02} {'x' * 1000}" for number in range(20)]
    bot = bot_client(server, lived)
    messages = f"/channels/{lived['channel']}/messages"
    for text in long_texts:
        assert (await bot.post(messages, {"content": text})).status == 200
    await bot.close()
    everything = [*TEXTS, *FILES, *long_texts]
    (place / "hearth-backups.key").write_text((await back_up(server, Path("/backups")))["key"])

    blank_pages(server.data / "messages/data.mdb", b"needle10")
    forward = f"{messages}?after=1"  # LMDB aborts only in this direction.
    await read_until_alert(bot_client(server, lived), forward, "hearth admin repair --key")
    assert long_texts[10] not in await history(server, lived)
    repair, clean_up = code_blocks("In a container", "operate/repair.md")
    assert "Nothing is lost." in engine.shell(repair)
    await read_until_alert(bot_client(server, lived), messages, "has repaired")
    assert await history(server, lived) == everything
    engine.shell(clean_up)
    assert not (server.data / "damaged").exists()

    engine.shell(f"docker compose down --volumes\n{restore}")
    assert await history(Container(engine), lived) == everything
    assert "ann" in engine.shell(code_blocks("Commands and health check")[0])


async def test_a_bot_posts_through_the_sidecar(engine: Engine, place: Path) -> None:
    (place / "server.env").write_text(SETTINGS)
    server = engine.run(f"--env-file server.env --volume data:/data -p 8080:8080 {IMAGE}")
    lived = await populate(server)
    compose = (ROOT / "packaging/compose.bot.yaml").read_text()
    (place / "compose.yaml").write_text(compose.replace("https://chat.example.org", server.url))
    bot = {"entrypoint": ["/usr/lib/hearth/bin/python3", "-c", BOT, str(lived["channel"])]}
    override = {"services": {"bot": bot | {"user": "4321"}}}
    (place / "compose.override.yaml").write_text(json.dumps(override))
    env, start = code_blocks("Containers and Java", "bots/index.md")
    env = env.replace("VERSION", __version__).replace("the/bot", IMAGE)
    (place / ".env").write_text(env.replace("…", lived["token"]))
    engine.shell(start)

    engine.shell("until docker compose logs bot | grep -q posted; do sleep 1; done")
    assert (await history(server, lived))[-1] == "relayed"
