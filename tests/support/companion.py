"""Builds the push-to-talk companion, and runs it on a private X11 desktop."""

import asyncio
import os
import subprocess
import sys
from collections.abc import AsyncGenerator
from contextlib import ExitStack, asynccontextmanager
from pathlib import Path

from tests.packages.chroot import NATIVE, output
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.paths import ROOT
from tests.support.requirements import require_program


def build_companion(out: Path) -> Path:
    """Build the program for this machine as a release does, and return its path."""
    require_program("go")
    command = sys.executable, "-m", "release", "companion", "--platform", f"linux-{NATIVE}", out
    output(*command, env=os.environ | {"PYTHONPATH": str(ROOT / "packaging")})
    return out / f"hearth-companion-linux-{NATIVE}"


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
        self.env = {
            "PATH": os.environ["PATH"],
            "HOME": str(home),
            "DBUS_SESSION_BUS_ADDRESS": f"unix:path={home}/no-bus",
        }

    def start(self, program: str | Path, *args: str) -> Program:
        log = self._home / f"{len([*self._home.glob('*.log')])}.log"
        command = require_program(str(program)), *args
        with log.open("wb") as file:
            process = subprocess.Popen(
                command, 0, stdin=subprocess.PIPE, stdout=file, stderr=file, env=self.env
            )
        self._stack.enter_context(process)
        self._stack.callback(process.terminate)
        return Program(process, log)

    async def run(self, program: str, *args: str) -> str:
        path = require_program(program)
        return await asyncio.to_thread(output, path, *args, env=self.env, timeout=60)

    async def xdotool(self, commands: str) -> str:
        return (await self.run("xdotool", *commands.split())).strip()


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
