"""The image runs with the user, volume and ports that a NAS chooses, or says what to change."""

import os
from pathlib import Path

import aiohttp
import pytest

from tests.packages.chroot import IMAGE
from tests.support.packages.engine import Container, Engine
from tests.support.packages.formats import RELAYED_BOT, use_native_code
from tests.support.packages.guide import code_blocks
from tests.support.services.router import HOME
from tests.support.variants import variants

LOCKED_DOWN = "--read-only --read-only-tmpfs=false --cap-drop ALL --security-opt no-new-privileges"


def file_owners(container: Container) -> set[tuple[int, int]]:
    return {(path.stat().st_uid, path.stat().st_gid) for path in container.data.rglob("*")}


def make_directory(path: Path, uid: int, gid: int) -> None:
    path.mkdir(0o755)
    os.chown(path, uid, gid)


async def open_setup_page(port: int) -> None:
    url, timeout = f"http://{HOME}:{port}", aiohttp.ClientTimeout(60)
    async with aiohttp.ClientSession(url, raise_for_status=True, timeout=timeout) as http:
        async with http.get("/", headers={"Accept": "text/html"}) as page:
            assert "<html" in await page.text()
        async with http.get("/healthz"):
            pass


def test_the_image_has_the_same_files_as_the_executable(engine: Engine, tree: Path) -> None:
    engine.shell(f"diff -r --brief {tree} $(podman image mount {IMAGE})/usr/lib/hearth")


async def test_everything_works_for_any_user_on_a_read_only_root(engine: Engine) -> None:
    server = engine.run(
        f"--user 568:568 --volume new:/data {LOCKED_DOWN} -p 8080:8080 -p 30181:8080/udp"
        f" -e HEARTH_HTTP_LISTEN=0.0.0.0:8080 -e HEARTH_HTTP_PUBLIC_URL=http://{HOME}:8080"
        f" -e HEARTH_VOICE_PUBLIC_PORT=30181 -e PUID=99 -e PGID=100 {IMAGE}"
    )
    await use_native_code(server)
    relay = "exec", "hearth", "hearth", "bot", "run", "--server", "http://127.0.0.1:8080", "--"
    bot = "/usr/lib/hearth/bin/python3", "-c", RELAYED_BOT
    assert "wss://gateway.discord.gg" in engine.podman(*relay, *bot)
    assert server.stop() == 0
    assert "Start it with `--user 99:100`" in server.read_log()
    assert file_owners(server) == {(568, 568)}
    assert [path for path in server.data.iterdir() if path.stat().st_mode & 0o077] == []


STARTS = {
    "no options": ("", (1000, 1000)),
    "Unraid": ("--user 99:100 --volume ./appdata:/data", (99, 100)),
    "no group": ("--user 123456 --volume new:/data", (123456, 0)),
    "root without capabilities": (f"--user 0:0 --volume new:/data {LOCKED_DOWN}", (0, 0)),
}


@pytest.mark.parametrize("start", variants(*STARTS))
async def test_a_new_server_answers_on_any_port(engine: Engine, place: Path, start: str) -> None:
    options, owner = STARTS[start]
    make_directory(place / "appdata", 99, 100)
    server = engine.run(f"{options} -p 30180:8080 {IMAGE}")
    log = server.wait_for("Setup code")
    assert ("not on a named volume" in log) == ("--volume" not in options)
    await open_setup_page(30180)
    assert server.stop() == 0
    assert file_owners(server) == {owner}


def test_the_errors_about_a_volume_name_a_fix_that_works(engine: Engine, place: Path) -> None:
    make_directory(place / "data", 0, 0)
    run = "docker run --rm --network none --volume ./data:/data"
    assert "/data is read-only" in engine.shell(f"{run}:ro {IMAGE}", status=1)
    error = engine.shell(f"{run} --user 568:568 {IMAGE}", status=1)
    assert "`chown -R 568:568`" in error
    server = engine.run(f"--volume ./data:/data {error.split('`')[-2]} {IMAGE}")
    assert "is running" in engine.shell("docker exec hearth hearth health")
    assert server.stop() == 0
    assert file_owners(server) == {(568, 568)}
    assert "`--user 568:568`" in engine.shell(f"{run} {IMAGE}", status=1)


async def test_the_command_without_compose_starts_a_server(engine: Engine) -> None:
    engine.shell(code_blocks("Without Compose")[0].replace("IMAGE", IMAGE))
    server = Container(engine, "hearth")
    assert "not on a named volume" not in server.wait_for("Setup code")
    await open_setup_page(8080)
    assert server.stop() == 0
