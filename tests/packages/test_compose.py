"""The manual's Compose commands work: upgrade, rollback, backup, restore and the bot sidecar."""

import json
import shutil
from pathlib import Path

from hearth import __version__
from hearth.net.rest.trust_page import CA_FILE
from tests.packages.chroot import IMAGE, Release, output
from tests.support.earlier_versions import FILES, TEXTS, history, populate
from tests.support.harness import PASSWORD
from tests.support.integration.console_restore import back_up
from tests.support.packages.earlier_image import COMMIT, derive_image
from tests.support.packages.engine import Container, Engine
from tests.support.packages.guide import code_blocks
from tests.support.packages.setup_choices import Machine, choose, visit
from tests.support.paths import ROOT
from tests.support.services.router import HOME
from tests.support.setup_server import setup_links

SETTINGS = f"""\
HTTP_BIND={HOME}
HEARTH_VOICE_ADDRESSES={HOME}
HEARTH_HTTP_LISTEN=0.0.0.0:8080
HEARTH_HTTP_PUBLIC_URL=http://{HOME}:8080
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


async def test_an_earlier_clone_upgrades_to_the_release_and_rolls_back(
    engine: Engine, published: None, release: Release, place: Path
) -> None:
    derive_image(engine, IMAGE, f"{IMAGE}:earlier")
    engine.podman("tag", f"{IMAGE}:earlier", "docker.io/library/hearth-hearth")
    compose = output("git", "show", f"{COMMIT}:packaging/compose.yaml", cwd=ROOT)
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


async def test_a_backup_replaces_a_deleted_volume(engine: Engine, release: Release, place: Path):
    shutil.copy(release.folder / "compose.yaml", place)
    (place / ".env").write_text(SETTINGS)
    blocks = (block.replace("/srv", str(place)) for block in code_blocks("Data and backups"))
    create_directory, override, restore = blocks
    (place / "compose.override.yaml").write_text(override)
    engine.shell(f"{create_directory}docker compose up --detach")
    lived = await populate(server := Container(engine))
    (place / "hearth-backups.key").write_text((await back_up(server, Path("/backups")))["key"])

    engine.shell(f"docker compose down --volumes\n{restore}")
    assert await history(Container(engine), lived) == [*TEXTS, *FILES]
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
