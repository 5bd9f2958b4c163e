"""`hearth serve` in an empty directory, without an address: a server with a setup page."""

import json
import re
import weakref
from pathlib import Path
from typing import Any, Self

import aiohttp

from tests.support import fork_server
from tests.support.harness import ApiResponse, Server, _kill_leaked, poll_until, reserve_port
from tests.support.services.pebble import Pebble


def setup_env(pebble: Pebble | None = None, host: str = "127.0.0.1") -> dict[str, str]:
    """Return the settings that keep the setup page and its choices on free ports of `host`."""
    return {
        "HEARTH_SETUP_HOST": host,
        "HEARTH_SETUP_PORT": str(reserve_port()),
        "HEARTH_SETUP_HTTPS_PORT": str(reserve_port() if pebble is None else pebble.https_port),
        "HEARTH_SETUP_HTTP_PORT": str(reserve_port() if pebble is None else pebble.http_port),
        # Without an authority, a choice must not reach the default one either.
        "HEARTH_TLS_ACME_DIRECTORY": f"https://127.0.0.1:{reserve_port()}/dir",
        **({} if pebble is None else pebble.env),
    }


def setup_links(printed: str) -> list[str]:
    """Return the links to the setup page in what a server has printed to standard error."""
    return re.findall(r"http://\S+/setup#[\w-]+", printed)


def setup_codes(printed: str) -> list[str]:
    """Return the setup codes in what a server has printed to standard error."""
    return re.findall(r"Setup code: ([\w-]+)", printed)


class SetupServer(Server):
    """A server that is started without `--listen`. `host` stands for its address in the network."""

    def __init__(
        self, data: Path, pebble: Pebble | None = None, host: str = "127.0.0.1", **env: str
    ) -> None:
        super().__init__(data, **setup_env(pebble, host) | env)
        self.setup_port, self.https_port, self.http_port = (
            int(self.env[f"HEARTH_SETUP_{name}"]) for name in ("PORT", "HTTPS_PORT", "HTTP_PORT")
        )
        self.port = self.setup_port
        self.ready = ""
        """The first line of standard output."""

    def start(self) -> Self:
        """Start the server, and wait for its first `ready` line."""
        with self.log.open("ab") as log:
            args = ["serve", "--data", str(self.data), *self.words]
            self.process = fork_server.start(args, self.env, log, prefix=self.prefix)
        self._lost = weakref.finalize(self, _kill_leaked, self.process)
        assert self.process.stdout is not None
        self.ready = self.process.stdout.readline().strip()
        assert self.ready.startswith("ready "), self.log.read_text()
        return self

    @property
    def link(self) -> str:
        """The newest link to the setup page."""
        return setup_links(self.log.read_text())[-1]

    async def ask(self, **body: Any) -> ApiResponse:
        """Send a request as the setup page does."""
        url, _, code = self.link.partition("#")
        async with (
            aiohttp.ClientSession() as http,
            http.post(url, data=json.dumps({"code": code} | body)) as reply,
        ):
            return ApiResponse(reply.status, reply.headers, await reply.text())

    async def choose(self, way: str, host: str, **more: Any) -> dict[str, Any]:
        """Choose a setup method. Return its state once the server has succeeded or failed."""
        response = await self.ask(way=way, host=host, **more)
        assert response.status == 200, response.body

        async def is_done() -> bool:
            nonlocal response
            assert self.process is not None
            assert self.process.poll() is None, self.log.read_text()
            try:
                response = await self.ask()
            except aiohttp.ClientError:
                return False
            return response.body["chosen"]["state"] != "waiting"

        await poll_until(is_done)
        return response.body["chosen"]
