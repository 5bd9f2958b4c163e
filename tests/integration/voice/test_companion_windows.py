"""The companion's Windows build under Wine: dialogs, the tray, and game status beside a Discord."""

import asyncio
import os
import subprocess
from pathlib import Path

import pytest

from tests.packages.chroot import NATIVE, output
from tests.support.companion import Desktop, build_companion, create_pairing_link, open_desktop
from tests.support.harness import WAIT_TIMEOUT_S, Gateway, Server, wait_until
from tests.support.integration.guilds import GuildEnv
from tests.support.paths import ROOT
from tests.support.requirements import unsupported
from tests.support.wine import open_wine

# Points on the screen. The fonts in Wine's root are the same on every machine.
SERVER = "70 71"
SHOW_GAME_STATUS = "230 89"
START_AT_LOGIN = "70 131"
QUIT = "70 148"


def build_game(out: Path) -> None:
    env = os.environ | {
        "GOOS": "windows",
        "CGO_ENABLED": "0",
        "GOFLAGS": "-trimpath -buildvcs=false",
    }
    output("go", "build", "-o", out, "./testdata/game", cwd=ROOT / "packaging/companion", env=env)


async def choose_in_tray(desktop: Desktop, *points: str) -> None:
    """Open the menu in Wine's tray window, which is in the screen's corner, and click items."""
    tray = await desktop.find_window("--class explorer.exe")
    await desktop.xdotool(f"mousemove --window {tray} 10 10 sleep 1 click 3 sleep 2")
    for point in points:
        await desktop.xdotool(f"mousemove {point} sleep 0.5 click 1 sleep 1")


async def next_activity(gateway: Gateway) -> dict[str, object] | None:
    while (signal := await gateway.event("VOICE_REMOTE_SIGNAL"))["action"] != "activity":
        pass
    return signal.get("activity")


@pytest.mark.timeout(900)
async def test_the_windows_build_pairs_and_shares_a_game(
    server: Server, guild_env: GuildEnv, tmp_path: Path
) -> None:
    if NATIVE != "amd64":
        unsupported("Windows programs on this architecture")
    folder = tmp_path / "wine"
    built = await asyncio.to_thread(build_companion, folder, "windows-amd64")
    await asyncio.to_thread(build_game, folder / "Chess.exe")
    program = f"/tmp/{built.name}"
    owner = guild_env.ann
    gateway = await owner.connect()
    async with (
        open_desktop(tmp_path) as desktop,
        open_wine(desktop, folder, server.port) as wine,
    ):
        # The first program also creates Wine's files.
        version = wine.start(program, "--version")
        await asyncio.to_thread(version.process.wait)
        await version.prints("Hearth Companion")
        discord = wine.start("/tmp/Chess.exe", "0")
        await discord.prints("listening")

        companion = wine.start(program, stdin=subprocess.DEVNULL)
        await desktop.answer_dialog(await create_pairing_link(owner))
        await desktop.answer_dialog()  # It warns about HTTP.
        for key in ("F6", "F7", "F8"):
            await desktop.answer_dialog(key=key)
        await companion.prints("Toggle deafen: F8")
        # Wine sees keys only while one of its windows has the focus.
        await desktop.focus_dialog()
        await desktop.xdotool("keydown F6")
        while (await gateway.event("VOICE_REMOTE_SIGNAL"))["action"] != "press":
            pass
        await desktop.xdotool("keyup F6")
        await desktop.answer_dialog()

        await choose_in_tray(desktop, SERVER, SHOW_GAME_STATUS)
        assert await asyncio.wait_for(next_activity(gateway), WAIT_TIMEOUT_S) is None
        await companion.prints("Restart Discord")
        discord.process.stdin.close()
        await wait_until(lambda: discord.process.poll() is not None)
        await companion.prints("Games can now")
        discord = wine.start("/tmp/Chess.exe", "1")
        await discord.prints("listening")
        game = wine.start("/tmp/Chess.exe")
        await discord.prints("Level 3")
        activity = await next_activity(gateway)
        assert (activity["name"], activity["details"]) == ("Chess", "Level 3")
        game.process.stdin.close()
        while await next_activity(gateway) is not None:
            pass

        await choose_in_tray(desktop, START_AT_LOGIN)
        await choose_in_tray(desktop, QUIT)
        assert await asyncio.to_thread(companion.process.wait, 60) == 0
        key = r"HKCU\Software\Microsoft\Windows\CurrentVersion\Run"
        await wine.start("reg", "query", key).prints(built.name)
        # The token is in the Credential Manager.
        await wine.start(program, "--background").prints(": connected")
