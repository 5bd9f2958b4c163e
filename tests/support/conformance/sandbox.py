"""A sandbox for third-party bots."""

import asyncio
import os
import re
import subprocess
import sys
import time
from itertools import count
from pathlib import Path

import pytest

from tests.conformance.examples.members import POLL_INTERVAL_S, TIMEOUT_S, Json, MemberClient
from tests.support.bot_relay import bot_run
from tests.support.cluster import namespaces
from tests.support.conformance.discord_js import INSTALLED, JS, node_binary
from tests.support.harness import PASSWORD, Server
from tests.support.paths import ROOT
from tests.support.requirements import CACHE, missing, slow_only

BOTS = ROOT / "tests/conformance/examples/bots"
GUIDE = ROOT / "docs/bots/libraries.md"
EXAMPLES = CACHE / "examples"
ADMINISTRATOR = 1 << 3
CRASH = re.compile(r"Traceback|panic|Exception|DiscordAPIError|Error:|^E \d|\[ERROR\]")
"""Output with which the libraries report a fault and go on."""
ENTRY = re.compile(r"^(?=(?:\[|[A-Z] )\d{4}-\d\d-\d\d )", re.MULTILINE)
"""The start of a log entry of discord.py or hikari."""
EXPECTED = re.compile(r"Cannot connect to host pypi\.org|Signature was forged")
"""hikari and Red look for a newer version of themselves, and report that they have no network.

hikari also reports the wrong signature with which the server tests an endpoint.
"""

_names = count()


def require_installed(name: str) -> Path:
    """Return a folder of programs. Skips the test if the folder is missing."""
    slow_only(name)
    if not (EXAMPLES / name).is_dir():
        missing(name)
    return EXAMPLES / name


class Program:
    """A running bot, whose output goes to a file."""

    def __init__(self, words: list[str | Path], folder: Path, env: dict[str, str]) -> None:
        self.log = folder / f"output{next(_names)}.log"
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                words, cwd=folder, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    @property
    def output(self) -> str:
        """Return the output so far."""
        return self.log.read_text(errors="replace")

    async def prints(self, words: str, times: int = 1) -> None:
        """Wait until the output contains `words`."""
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            ended = self.process.poll() is not None
            if self.output.count(words) >= times:
                return
            assert not ended, f"the program ended before {words!r}"
            assert time.monotonic() < deadline, f"the program did not print {words!r}"
            await asyncio.sleep(POLL_INTERVAL_S)

    async def ends(self) -> None:
        """Wait until the program ends with success."""
        assert await asyncio.to_thread(self.process.wait, TIMEOUT_S) == 0

    def kill(self) -> None:
        """End the program at once."""
        self.process.kill()
        self.process.wait()


class BotSandbox:
    """A new guild with one bot account. `ann` owns both, and `bob` is a member."""

    def __init__(self, server: Server, folder: Path) -> None:
        self.server = server
        self.folder = folder
        self.programs: list[Program] = []
        self._cables = namespaces.NamespaceBridge()
        self.machine = self._cables.machine()
        self._cables.serve(self.machine, server.port)
        ann = server.create_user(f"ann{next(_names)}", PASSWORD)
        bob = server.create_user(f"bob{next(_names)}")
        guild, channel = server.guild("Den", ann.name)
        server.join(guild, bob.name)
        self.ann, self.bob = MemberClient(ann, guild, channel), MemberClient(bob, guild, channel)
        self.bot = server.bot(f"bot{next(_names)}", ann.name, guild, ADMINISTRATOR)
        self.bot_id, self.guild_id, self.channel_id = str(self.bot.id), str(guild), str(channel)

    def addresses(self, library: str) -> str:
        """Return the lines of docs/bots/libraries.md for a library, with this server's address."""
        section = GUIDE.read_text().partition(f"\n### {library}\n")[2]
        lines = re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)[0]
        assert "s://chat.example.org" in lines
        return lines.replace("s://chat.example.org", self.server.url.removeprefix("http"))

    def fill(self, source: Path, placeholders: dict[str, str]) -> Path:
        """Return a copy of an example, with its placeholders for IDs and tokens filled in."""
        code = source.read_text()
        for placeholder, value in placeholders.items():
            assert placeholder in code, f"{source} has no {placeholder}"
            code = code.replace(placeholder, value)
        copy = self.folder / source.name
        copy.write_text(code)
        return copy

    def start(self, *words: str | Path, **more: str) -> Program:
        """Start a program. Its environment has the address, the token, the IDs and `more`."""
        env = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "LANG": "C.UTF-8",
            "PYTHONUNBUFFERED": "1",
            "HEARTH_URL": self.server.url,
            "DISCORD_TOKEN": self.bot.token,
            "BOT_TOKEN": self.bot.token,
            "APPLICATION_ID": self.bot_id,
            "GUILD_ID": self.guild_id,
            "CHANNEL_ID": self.channel_id,
        }
        self.programs.append(Program([*self.machine.enter(), *words], self.folder, env | more))
        return self.programs[-1]

    def relayed(self, *words: str | Path) -> Program:
        """Start a program with `hearth bot run`."""
        return self.start(*bot_run(self.server.url), *words, TMPDIR=str(self.folder))

    def python(
        self, library: str, script: Path, *words: str, python: Path | None = None, **more: str
    ) -> Program:
        """Start a Python script after the lines that set the addresses of `library`."""
        run = "import runpy, sys; del sys.argv[0]; runpy.run_path(sys.argv[0], run_name='__main__')"
        code = self.addresses(library) + run
        return self.start(python or sys.executable, "-c", code, script, *words, **more)

    def node(self, script: Path) -> Program:
        """Start a script for discord.js after the lines that set the addresses."""
        if not INSTALLED:
            pytest.skip("discord.js is not installed")
        if not (self.folder / "node_modules").exists():
            (self.folder / "node_modules").symlink_to(JS / "node_modules")
        (self.folder / "hearth.mjs").write_text(self.addresses("discord.js"))
        return self.start(node_binary(), "--import", "./hearth.mjs", script)

    def publish(self, port: int) -> str:
        """Return an address at which the test and the server reach a port of the programs."""
        host = self.server.env["HEARTH_OUTSIDE_ALLOWED_HOSTS"]
        self._cables.publish(self.machine, port, int(host.partition(":")[2]))
        return f"http://{host}/"

    async def online(self) -> None:
        """Wait until members see the bot as online."""
        await self.ann.notices(
            lambda event: event["user"]["id"] == self.bot_id and event["status"] == "online",
            "PRESENCE_UPDATE",
        )

    async def webhook(self) -> Json:
        """Create a webhook in the channel."""
        return await self.ann.call(
            "POST", f"/channels/{self.channel_id}/webhooks", {"name": "Hook"}
        )

    async def close(self) -> list[str]:
        """End all programs and connections; return the faults that the programs reported."""
        faults: list[str] = []
        for program in self.programs:
            program.kill()
            sys.stdout.write(program.output)
            entries = ENTRY.split(program.output)
            faults += [
                entry for entry in entries if CRASH.search(entry) and not EXPECTED.search(entry)
            ]
        for client in (self.ann, self.bob, self.bot):
            await client.close()
        self._cables.close()
        return faults
