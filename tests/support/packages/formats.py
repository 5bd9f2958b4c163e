"""The package formats, and a script that uses each."""

import configparser
import json
import shutil
from pathlib import Path

import aiohttp

from tests.packages.chroot import Chroot, ChrootServer, Release, output, require_programs
from tests.support.harness import PASSWORD, Server, reserve_port
from tests.support.integration.attachments import sent
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.voice import browser_hears, connect_peer, open_voice_guild
from tests.support.samples.images import decode_image, photograph

LOAD_EVERYTHING = """
import importlib, pathlib, ssl, sys, zoneinfo
for folder in map(pathlib.Path, sys.path[1:]):
    for file in folder.rglob("*.so"):
        parts = (*file.relative_to(folder).parent.parts, file.name.partition(".")[0])
        if all(map(str.isidentifier, parts)):
            importlib.import_module(parts[0].replace("psycopg_binary", "psycopg"))
            importlib.import_module(".".join(parts))
import aiosmtplib, asyncssh, joserfc.jwt, pywebpush, redis.asyncio, segno, tinytag, webauthn
import markdown_it, sqlite_utils, w3lib.encoding, hearth.store.feeds, hearth.net.outbound.upnp
import hearth.core.community.scheduled_events.ical
sqlite_utils.Database(memory=True).table_names()
zoneinfo.ZoneInfo("Europe/Berlin")
print(len(ssl.create_default_context().get_ca_certs()))
"""

RELAYED_BOT = """
import os, pathlib, urllib.request
from hearth.net.bot_relay.sidecar import prepare_volume
directory = pathlib.Path(os.environ["PYTHONPATH"])
assert all("BOT_RELAY" in (directory / n).read_text() for n in ("sitecustomize.py", "preload.cjs"))
prepare_volume(directory / "volume", b"")
assert "@127.0.0.1:" in os.environ["https_proxy"]
print(urllib.request.urlopen("https://discord.com/api/v10/gateway").read().decode())
"""


def executable(release: Release, root: Chroot) -> ChrootServer:
    """Copy the executable. Media runs in a separate process."""
    shutil.copy(release.file(), root.folder / "hearth")
    root.variables["HEARTH_VOICE_PROCESSES"] = "1"
    return ChrootServer(root, ["/hearth", "serve"], "data")


def dpkg(root: Chroot, *words: str | Path) -> None:
    """Run dpkg for a root directory."""
    forced = "--force-script-chrootless,not-root,unsafe-io,architecture,bad-path"
    output("dpkg", f"--root={root.folder}", "--log=/dev/null", forced, *words)


def deb(release: Release, root: Chroot) -> ChrootServer:
    """Install the Debian package, and take the command from its unit. Two workers serve."""
    dpkg(root, "--install", release.file(".deb"))
    unit = configparser.ConfigParser(interpolation=None)
    unit.read(root.folder / "lib/systemd/system/hearth.service")
    root.variables["HEARTH_SERVER_WORKERS"] = "2"
    return ChrootServer(root, unit["Service"]["ExecStart"].split(), "var/lib/hearth")


def image(release: Release, root: Chroot) -> ChrootServer:
    """Unpack the image for the emulator, and take command, user and variables from it."""
    require_programs("skopeo")
    archive, copy = release.file(".oci.tar"), root.folder.with_name("image")
    output("skopeo", "--insecure-policy", "copy", f"oci-archive:{archive}", f"dir:{copy}")
    manifest = json.loads((copy / "manifest.json").read_text())
    about, layer = (copy / one["digest"][7:] for one in (manifest["config"], *manifest["layers"]))
    owners = "--same-owner" if root.has_users else "--no-same-owner"
    output("tar", "--extract", owners, "-f", layer, "-C", root.folder)
    whole = json.loads(about.read_text())
    assert whole["architecture"] == release.architecture
    config = whole["config"]
    root.user = config["User"]
    root.variables |= dict(item.split("=", 1) for item in config["Env"])
    return ChrootServer(root, [*config["Entrypoint"], *config["Cmd"]], "data")


def _run_relayed_bot(server: ChrootServer) -> str:
    (python,) = server.root.folder.glob("**/bin/python3")
    program = f"/{python.relative_to(server.root.folder)}", "-c", RELAYED_BOT
    relay = server.command[0], "bot", "run", "--server", server.url, "--"
    return output(*server.root.command(*relay, *program), timeout=120)


async def use(server: ChrootServer, *, with_relay: bool = False) -> None:
    """Start a server, use each part that needs native code, and stop it."""
    server.root.variables |= {
        "HEARTH_HTTP_LISTEN": f"127.0.0.1:{reserve_port()}",
        "HEARTH_PREVIEWS_ENABLED": "false",
    }
    server.start()
    try:
        if with_relay:
            assert "wss://gateway.discord.gg" in _run_relayed_bot(server)
        await use_native_code(server)
    finally:
        status = server.stop()
    assert status == 0
    assert "Traceback" not in server.log.read_text()


async def use_native_code(server: Server) -> None:
    """Hash a password, make a thumbnail, and send audio from a bot to a WebRTC client."""
    guild_env = GuildEnv(server, PASSWORD)
    try:
        async with aiohttp.ClientSession() as http, open_voice_guild(guild_env) as talk:
            async with http.get(server.url) as page:
                assert 'type="module"' in await page.text()
            (file,) = await sent(guild_env, n0=("p.jpg", photograph()))
            async with http.get(f"{file['proxy_url']}&format=webp&width=16&height=16") as got:
                thumbnail = decode_image(await got.read())
                assert (thumbnail.format, max(thumbnail.size)) == ("WEBP", 16)
            bot = await talk.inside()
            _, browser = await connect_peer(talk)
            await browser_hears(bot, browser, b"hello")
    finally:
        for client in guild_env.clients:
            await client.close()
