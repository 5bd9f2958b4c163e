"""Builds the companion, and runs it on a private X11 desktop."""

import asyncio
import os
import subprocess
import sys
import tempfile
from collections.abc import AsyncGenerator
from contextlib import ExitStack, asynccontextmanager
from pathlib import Path

from hearth.net.rest.companion import FILES
from tests.packages.chroot import NATIVE, output
from tests.support.harness import WAIT_TIMEOUT_S, Client, poll_until, wait_until
from tests.support.paths import ROOT
from tests.support.requirements import require_program

PASSPHRASE = "no keyring here"


def build_companion(out: Path, platform: str = f"linux-{NATIVE}") -> Path:
    """Build the program as a release does, and return its path."""
    require_program("go")
    command = sys.executable, "-m", "release", "companion", "--platform", platform, out
    output(*command, env=os.environ | {"PYTHONPATH": str(ROOT / "packaging")})
    return out / FILES[platform]


class Program:
    """A running program whose output goes to a file."""

    def __init__(self, process: subprocess.Popen[bytes], log: Path) -> None:
        self.process, self.log, self._seen = process, log, 0

    def type(self, line: str) -> None:
        self.process.stdin.write(f"{line}\n".encode())

    async def prints(self, text: str) -> None:
        """Wait for a text after the previous one."""
        try:
            async with asyncio.timeout(3 * WAIT_TIMEOUT_S):
                await wait_until(lambda: text in self.log.read_text()[self._seen :])
        except TimeoutError:
            raise AssertionError(f"no {text!r} in {self.log.read_text()}") from None
        self._seen = self.log.read_text().index(text, self._seen) + len(text)


class Desktop:
    """A display without access to the user's session bus, keyring or settings."""

    def __init__(self, home: Path, stack: ExitStack) -> None:
        self._home, self._stack = home, stack
        # A socket's path must be short.
        self.runtime_dir = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self.env = {
            "LANG": "C.UTF-8",
            "XDG_RUNTIME_DIR": str(self.runtime_dir),
            "PATH": os.environ["PATH"],
            "HOME": str(home),
            "DBUS_SESSION_BUS_ADDRESS": f"unix:path={home}/no-bus",
            "DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={home}/no-bus",
        }

    def start(self, program: str | Path, *args: str, stdin: int = subprocess.PIPE) -> Program:
        log = self._home / f"{len([*self._home.glob('*.log')])}.log"
        command = require_program(str(program)), *args
        with log.open("wb") as file:
            process = subprocess.Popen(
                command, 0, stdin=stdin, stdout=file, stderr=file, env=self.env
            )
        self._stack.enter_context(process)
        self._stack.callback(process.terminate)
        return Program(process, log)

    async def run(self, program: str, *args: str) -> str:
        path = require_program(program)
        return await asyncio.to_thread(output, path, *args, env=self.env, timeout=60)

    async def xdotool(self, commands: str) -> str:
        return (await self.run("xdotool", *commands.split())).strip()

    async def find_window(self, condition: str) -> str:
        command = f"search --sync --onlyvisible {condition}"
        try:
            return await self.xdotool(command)
        except AssertionError:  # The search fails if another window closes meanwhile.
            return await self.xdotool(command)

    async def focus_dialog(self) -> str:
        window = await self.find_window("--name ^Hearth.Companion$")
        await self.xdotool(f"windowactivate --sync {window}")
        return window

    async def answer_dialog(self, text: str = "", key: str = "Return") -> None:
        """Wait for the companion's next dialog, type a text into it, and close it with a key."""
        window = await self.focus_dialog()
        process = await self.xdotool(f"getwindowpid {window}")
        await self.run("xdotool", "type", "--delay", "20", text)
        await self.xdotool(f"keydown {key} sleep 0.2 keyup {key}")  # Polling must see the key.

        async def is_closed() -> bool:
            try:
                # The next dialog's process can get the same window ID.
                return await self.xdotool(f"getwindowpid {window}") != process
            except AssertionError:
                return True

        await asyncio.wait_for(poll_until(is_closed), WAIT_TIMEOUT_S)

    async def start_paired(self, companion: Path, owner: Client) -> Program:
        """Start the companion with its text menu and without keys, and pair it."""
        settings = self._home / ".config/hearth-companion/config.json"
        settings.parent.mkdir(parents=True, exist_ok=True)
        settings.write_text('{"keys": {}}')
        program = self.start(companion)
        for line in (await create_pairing_link(owner), PASSPHRASE, PASSPHRASE):
            program.type(line)
        await program.prints(": connected")
        return program


async def create_pairing_link(owner: Client) -> str:
    return (await owner.post("/voice/remote-codes", {"origin": owner.server.url})).body["url"]


@asynccontextmanager
async def open_desktop(home: Path) -> AsyncGenerator[Desktop]:
    """Run an X server and a window manager."""
    with ExitStack() as stack:
        desktop = Desktop(home, stack)
        log = desktop.start("Xvfb", "-displayfd", "1", "-nolisten", "tcp", "-noreset").log

        def display() -> str | None:
            return next(filter(str.isdigit, log.read_text().splitlines()), None)

        await wait_until(display)
        desktop.env["DISPLAY"] = f":{display()}"
        await desktop.start("openbox", "--startup", "echo managing").prints("managing")
        yield desktop
