"""A case, and the fixture with which it prepares its call."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine
from functools import partial
from typing import Any, NamedTuple

from hearth.core.voice.ports import MediaBackend, MediaListener, MediaSettings
from hearth.net.voice.connection import VoiceConnection
from hearth.net.voice.gateway import VoiceGateway
from hearth.server.scheduler import start_job
from hearth.sfu.media import open_media
from hearth.sfu.transport.udp import bind_udp
from perf.support.seed import create_token
from perf.support.wide.clients import Browser, ClientThread, Socket
from perf.support.wide.server import RunningCopy
from perf.support.wide.templates import Filler
from tests.support.growth.server import JOBS

CONSUMERS = "unread", "attachments", "search", "crossposts", "notifications", "copies"
"""The jobs that follow what a request stores."""


async def _open_media(listener: MediaListener) -> MediaBackend:
    settings = MediaSettings(host="127.0.0.1", hosts=())
    return open_media(listener, bind_udp("127.0.0.1", 0), settings)


class Fixture:
    """One case's view of a server. `tenant` and `filler` create objects, and `browser` calls."""

    def __init__(self, copy: RunningCopy, size: int, seed: int, clients: ClientThread) -> None:
        self.copy = copy
        self.tenant = copy.tenant.fork(set())
        self.filler = Filler(self.tenant, copy.server.manifest, size, seed)
        self.clients = clients
        self.browser = Browser(copy.url)
        self._runtime = copy.tenant.app.leader
        self._consumers: list[asyncio.Task[None]] = []
        self._voice: VoiceGateway | None = None

    async def get_token(self, kind: str) -> str:
        """Return the Authorization header of a kind of user."""
        user = await self.tenant.get(kind)
        # Some requests refer to the session of this token, and some recipes end it.
        if kind == "user" and await self._runtime.tokens.authenticate(user["token"]):
            return user["token"]
        user_id = int(user["id"])
        stored, token = create_token(user_id, self._runtime.wall_ms())
        await self._runtime.write([stored])
        is_bot = user_id in {*self.tenant.app.bots, self.copy.server.manifest.users["bot"]}
        return f"Bot {token}" if is_bot else token

    async def connect(self, path: str = "/gateway?v=10") -> Socket:
        """Open a gateway connection without a session."""
        return await self.clients.run(self.browser.connect(path))

    def start_voice(self) -> None:
        """Accept calls until the case ends. The media server stays on loopback."""
        self._voice = VoiceGateway(self._runtime, _open_media)
        self.copy.services.app.voice = partial(VoiceConnection, self._voice)

    def start_consumers(self) -> None:
        """Start them after the preparation, whose recipes do some of their work."""
        self._consumers = [start_job(self._runtime, JOBS[name]) for name in CONSUMERS]

    async def settle(self, seconds: float, job: str = "") -> None:
        """Do the background work of this many seconds at once, and then run a job."""
        await self.copy.server.settle(self._runtime, seconds)
        if job:
            await self.copy.server.run_jobs(self._runtime, JOBS[job])

    async def aclose(self) -> None:
        await self.clients.run(self.browser.close())
        if self._voice is not None:
            await self._voice.close()
        await self.settle(0)
        for consumer in self._consumers:
            consumer.cancel()
        await asyncio.gather(*self._consumers, return_exceptions=True)
        self.tenant.app.commits.clear()


Call = Callable[[], Coroutine[Any, Any, object]]
"""A caller's work. It runs in the `ClientThread`."""


class Case(NamedTuple):
    """Something to measure. Its name starts with the feature. `job` finishes its work."""

    name: str
    prepare: Callable[[Fixture], Awaitable[Call]]
    job: str = ""
