"""Runs `hearth bot run` around an idle program, and borrows that program's environment."""

import json
import os
import ssl
import subprocess
import sys
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import aiohttp

API = "https://discord.com/api/v10"

_IDLE = "import json, os, sys; print(json.dumps(dict(os.environ)), flush=True); sys.stdin.read()"


def bot_run(url: str, *options: str | Path) -> list[str | Path]:
    """Return the command up to the program's name."""
    return [sys.executable, "-m", "hearth", "bot", "run", "--server", url, *options, "--"]


@dataclass
class RunningRelay:
    process: subprocess.Popen[str]
    env: dict[str, str]

    def client(self) -> aiohttp.ClientSession:
        """Return a client that connects through the proxy, as a Go program does."""
        context = ssl.create_default_context(cafile=self.env["SSL_CERT_FILE"])
        return aiohttp.ClientSession(
            connector=aiohttp.TCPConnector(ssl=context),
            proxy=self.env["HTTPS_PROXY"],
            headers={"Authorization": f"Bot {self.env['DISCORD_TOKEN']}"},
        )


@contextmanager
def running_relay(url: str, token: str, **env: str) -> Generator[RunningRelay]:
    with subprocess.Popen(
        [*bot_run(url), sys.executable, "-c", _IDLE],
        env={"PATH": os.environ["PATH"], "DISCORD_TOKEN": token, **env},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as process:
        assert process.stdout is not None
        yield RunningRelay(process, json.loads(process.stdout.readline()))
