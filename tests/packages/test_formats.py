"""Each package works in an empty root directory: it serves, makes a thumbnail, speaks and stops."""

import configparser
import json
import shutil
import tarfile
from collections.abc import Callable
from pathlib import Path

import aiohttp
import pytest

from hearth import __version__
from tests.integration.conftest import GuildEnv
from tests.integration.messages.files.test_attachments import sent
from tests.integration.voice.test_gateway import connect_peer, open_voice_guild
from tests.integration.voice.test_processes import browser_hears
from tests.packages.chroot import Chroot, ChrootServer, Release, output, require_programs
from tests.support.harness import PASSWORD, reserve_port
from tests.support.samples.images import decode_image, photograph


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
    """Let skopeo read the image, and take command, user and variables from the image."""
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


FORMS = (executable, deb, image)


async def use(server: ChrootServer) -> None:
    """Start a server, use each part that needs native code, and stop it."""
    server.root.variables |= {
        "HEARTH_HTTP_LISTEN": f"127.0.0.1:{reserve_port()}",
        "HEARTH_PREVIEWS_ENABLED": "false",
    }
    guild_env = GuildEnv(server.start(), PASSWORD)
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
        status = server.stop()
    assert status == 0
    assert "Traceback" not in server.log.read_text()


@pytest.mark.parametrize(
    "install", [executable, *(pytest.param(each, marks=pytest.mark.slow) for each in (deb, image))]
)
async def test_a_package_works_in_an_empty_root(
    release: Release, tree: Path, place: Path, install: Callable[[Release, Chroot], ChrootServer]
) -> None:
    root = Chroot(place / "root")
    await use(install(release, root))
    (installed,) = root.folder.glob("**/libexec")
    output("diff", "--recursive", "--brief", tree, installed.parent)
    if install is deb:
        dpkg(root, "--purge", "hearth")
        assert not installed.parent.exists()
        assert (root.folder / "var/lib/hearth/metadata.db").exists()


def test_docker_finds_the_image_in_the_archive(release: Release) -> None:
    require_programs("skopeo")
    name = f"docker-archive:{release.file('.oci.tar')}:hearth:{__version__}"
    config = json.loads(output("skopeo", "inspect", "--config", name))
    assert config["config"]["Entrypoint"] == ["/usr/bin/hearth"]


def test_the_source_archive_and_the_wheel_lie_beside_the_packages(release: Release) -> None:
    assert (release.folder / f"hearth-{__version__}-py3-none-any.whl").exists()
    with tarfile.open(release.folder / f"hearth-{__version__}.tar.gz") as archive:
        assert f"hearth-{__version__}/packaging/release/launcher/start.c" in archive.getnames()
