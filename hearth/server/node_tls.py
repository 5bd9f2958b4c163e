"""The certificate for `names` in a cluster: the owner orders it, and every node serves it.

The authority can reach any node, so the owner hands each challenge to all of them. The certificate
and its key lie in the database, sealed with the key of the cluster. Each node copies them to its
disk, where its workers load them.
"""

import asyncio
import logging
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING

import msgspec
from aiohttp import web
from msgspec import Struct

from hearth.config import Config
from hearth.config.derived import ISSUED
from hearth.core.cluster.nodes import Address
from hearth.core.ports.failures import Unavailable, Unusable
from hearth.edge.tasks import Tasks
from hearth.edge.whole_files import replace_file
from hearth.net.certificates.challenges import Challenge, Challenges
from hearth.net.certificates.renewal import FAILURE
from hearth.net.proxies import Proxies
from hearth.net.rest.plain import for_authority, to_https
from hearth.net.rest.serve import http_logger
from hearth.net.rest.sockets import Counts, HttpServer
from hearth.server.https import PlainPorts
from hearth.server.issuers import ACCOUNT, ORDER_S

if TYPE_CHECKING:
    from hearth.server.member import Member

logger = logging.getLogger(__name__)

NAME = "certificate"
"""The name of the service between the nodes, and of the note in the database."""

FILES = ISSUED, ACCOUNT, FAILURE
"""The files that all nodes share. With the last one, a new owner keeps the pause of the former."""

LOOK_S = 60.0
"""Interval at which a node looks for new files, in case it has missed the owner's call."""

WORKERS_S, ANSWER_S = 10.0, 15.0
"""Time for the workers of a starting node to open their ports, and for a node to answer."""


class Call(Struct):
    """The owner's call to a node: answer this challenge or none, and look for new files or not."""

    challenge: Challenge | None = None
    fetch: bool = False


class NodeTls:
    """The part of one node. It runs in the member, which also has the ports for plain HTTP."""

    def __init__(self, config: Config, member: "Member") -> None:
        self._config, self._member, self._data = config, member, config.server.data
        self._origin = config.http.public_url or member.url
        self._challenges = Challenges(self._data)
        self._expiry: asyncio.TimerHandle | None = None
        self._tasks, self._copying = Tasks(), asyncio.Lock()
        self._shared: dict[str, bytes] = {}
        """The files that the database has, as far as this node knows."""
        limits = config.http
        http = HttpServer(
            self._answer_plainly,
            counts=Counts(limits.connections_per_address, Proxies(limits.trusted_proxies).trusts),
            head_timeout_s=limits.head_timeout_s,
            body_rate_bytes=limits.body_rate_bytes,
            logger=http_logger,
        )
        self.ports = PlainPorts(http, self._tasks)
        member.services.answer(NAME, self._hear)

    async def open(self) -> None:
        """Get the files of the cluster, and open the ports. The member has joined."""
        self._challenges.withdraw()
        await self._try_fetch()
        self._tasks.start(self._follow(), name="certificate")
        for address in self._config.tls.redirect:
            await self.ports.open(address)

    async def own(self) -> None:
        """Get the last files of the former owner. Raises `Unusable`."""
        try:
            await self._fetch()
        except (Unavailable, OSError) as error:
            raise Unusable(f"This node cannot get the certificate: {error}") from error

    async def close(self) -> None:
        """Close the ports."""
        await self.ports.close()
        await self._tasks.close()

    # The owner

    @asynccontextmanager
    async def published(self, challenge: Challenge) -> AsyncGenerator[None]:
        """Let all nodes answer a challenge during the block. Raises OSError."""
        try:
            await asyncio.gather(self._publish(challenge), self._call(Call(challenge)))
            yield
        finally:
            self._challenges.withdraw()
        await self._call(Call())

    async def share(self) -> None:
        """Give the files of this node to the others, if they have changed."""
        try:
            paths = {name: self._data / name for name in FILES}
            files = {name: path.read_bytes() for name, path in paths.items() if path.exists()}
            if files == self._shared:
                return
            sealed = self._member.key.seal(msgspec.msgpack.encode(files))
            await self._member.keep_note(NAME, sealed)
        except (Unavailable, OSError) as error:
            logger.warning("certificate not shared yet reason=%s", error)
        else:
            self._shared = files
            await self._call(Call(fetch=True))

    async def _call(self, call: Call) -> None:
        """Wait until all other nodes have done their part, or do not answer."""

        async def ask(address: Address) -> None:
            try:
                async with asyncio.timeout(ANSWER_S):
                    await self._member.services.ask(address, NAME, msgspec.msgpack.encode(call))
            except OSError:
                logger.warning("node not told of the certificate node=%s", address.host)

        await asyncio.gather(*map(ask, await self._member.others()))

    # Every node

    async def _hear(self, data: bytes) -> bytes:
        call = msgspec.msgpack.decode(data, type=Call)
        if call.challenge is None:
            self._challenges.withdraw()
        else:
            await self._publish(call.challenge)
        if call.fetch:
            await self._try_fetch()
        return b""

    async def _publish(self, challenge: Challenge) -> None:
        with suppress(TimeoutError):
            await asyncio.wait_for(self._member.serving(), WORKERS_S)
        self._challenges.publish(challenge)
        # The owner can end before it withdraws the challenge.
        if self._expiry is not None:
            self._expiry.cancel()
        self._expiry = asyncio.get_running_loop().call_later(ORDER_S, self._challenges.withdraw)

    async def _follow(self) -> None:
        while True:
            await asyncio.sleep(LOOK_S)
            await self._try_fetch()

    async def _try_fetch(self) -> None:
        """Copy the files, unless this node is the owner: its own ones are the newest."""
        try:
            if self._member.owned is None:
                await self._fetch()
        except (Unavailable, OSError) as error:
            logger.warning("certificate not fetched reason=%s", error)

    async def _fetch(self) -> None:
        async with self._copying:
            sealed = await self._member.note(NAME)
            # Without a note, or after a change of the key, the owner shares its own files.
            if sealed and (plain := self._member.key.unseal(sealed)) is not None:
                self._shared = msgspec.msgpack.decode(plain, type=dict[str, bytes])
                await asyncio.to_thread(self._store, self._shared)

    def _store(self, files: dict[str, bytes]) -> None:
        for name in FILES:
            path = self._data / name
            if name in files and not (path.exists() and path.read_bytes() == files[name]):
                replace_file(path, files[name])
        if FAILURE not in files:
            (self._data / FAILURE).unlink(missing_ok=True)

    async def _answer_plainly(self, request: web.BaseRequest) -> web.Response:
        found = for_authority(request, self._challenges)
        return to_https(request, self._origin) if found is None else found
