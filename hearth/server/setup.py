"""The server's side of the setup page: it answers the holder of the claim link, and nobody else.

Other machines reach only this page, on a port of its own. A choice is stored as settings, and the
process then opens the server again with them. The port closes when the first account exists.
"""

import asyncio
import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Annotated, Literal

import msgspec
from aiohttp import web
from msgspec import Meta, Struct

from hearth.actions.people.accounts import find_link, make_link
from hearth.config import Config
from hearth.core.errors import Refused
from hearth.core.proxy_lines import proxy_lines, proxy_named
from hearth.edge.addresses import LOOPBACK, own_ipv4
from hearth.edge.hosts import is_private, origin_of, place_of
from hearth.net.certificates.renewal import FAILURE
from hearth.net.listen import Listener
from hearth.net.rest.serve import SETUP, Rest
from hearth.server.https import Https
from hearth.server.setup_choices import Choices, Unfit, Way, choice_of, store_choice

logger = logging.getLogger(__name__)

LOOK_S = 1.0
"""Interval at which the server looks whether the setup has ended."""


class Request(Struct):
    """A request of the page. Without a way, it only asks for the state."""

    code: Annotated[str, Meta(max_length=100)]
    way: Way | None = None
    host: Annotated[str, Meta(max_length=300)] = ""


class Blocked(Struct):
    """The port for HTTPS cannot be used."""

    port: int
    reason: str
    program: str
    proxy: str | None


class Chosen(Struct):
    """The present choice, and how far the server is with it."""

    way: Way
    host: str
    state: Literal["waiting", "ready", "unverified", "failed"]
    url: str = ""
    """The page on which the setup continues, without the code."""
    reason: str = ""
    lines: dict[str, str] = {}


class State(Struct):
    """Everything that the page shows."""

    address: str
    private: bool
    port: int
    blocked: Blocked | None
    chosen: Chosen | None


class Setup:
    """The setup page during one run of the server.

    The file `pending` is deleted at the end of the setup. `tell` prints a new link, if that is
    wanted. `closed` is called when the page has closed.
    """

    def __init__(
        self,
        config: Config,
        pending: Path,
        tell: Callable[[str, str], None] | None,
        closed: Callable[[], None],
    ) -> None:
        self._config, self._pending, self._tell = config, pending, tell
        self._closed = closed
        self._address = str(config.setup.host or own_ipv4())
        self._next: Chosen | None = None
        """The choice that the next run applies."""
        self._opened = asyncio.Event()
        """A page that waits for its choice asks as soon as a port is open, which is earlier."""

    async def open(
        self, rest: Rest, https: Https, listeners: Sequence[Listener], again: Callable[[], None]
    ) -> None:
        """Offer the page, unless somebody has an account. `again` begins the next run."""
        self._rest, self._world, self._https, self._again = rest, rest.world, https, again
        if await self._has_ended():
            rest.setup = None
            self._opened.set()
            self._closed()
            return
        port = self._config.setup.port
        taken = {each.place for each in (*listeners, *https.ports.listeners) if each.place}
        self._choices = Choices(self._config, {port, *(each for _, each in taken)})
        self._opened.set()
        reached: list[str] = []
        for host in dict.fromkeys((self._address, LOOPBACK)):
            has_it = any((each, port) in taken for each in (host, "::", "0.0.0.0"))  # noqa: S104
            if has_it or await https.setup_ports.open(place_of(host, port)):
                reached.append(host)
        if self._tell is not None and reached:
            with suppress(Refused):  # The disk is full, which the server reports by itself.
                link = await make_link(self._world, "claim")
                page = origin_of("http", reached[0], port) + SETUP
                self._tell(f"{page}#{link.partition('=')[2]}", link)
        self._world.tasks.start(self._close_at_end(), name="setup")

    async def _has_ended(self) -> bool:
        """Return whether somebody has an account. No later start then offers the page."""
        if not await self._world.directory.has_people():
            return False
        self._pending.unlink(missing_ok=True)
        return True

    async def _close_at_end(self) -> None:
        """Close the page when it has no use: after the first account, or without a valid link."""
        world = self._world
        while not await self._has_ended():
            links = await world.directory.links("claim")
            if all(link.expires_at_ms <= world.wall_ms() for link in links):
                break
            await asyncio.sleep(LOOK_S)
        self._rest.setup = None
        await self._https.setup_ports.close()
        logger.info("setup page closed")
        self._closed()

    async def answer(self, request: web.BaseRequest) -> web.Response:
        """Answer a request of the page."""
        await self._opened.wait()
        try:
            asked = msgspec.json.decode(await request.read(), type=Request)
        except (ValueError, RecursionError, web.RequestPayloadError):
            return _reply(400, {"problem": "request"})
        try:
            await find_link(self._world, asked.code, "claim")
        except Refused:
            return _reply(403, {"problem": "link"})
        if await self._has_ended():
            return _reply(403, {"problem": "link"})
        if asked.way is not None and self._next is None:
            try:
                self._choose(asked.way, asked.host)
            except Unfit as unfit:
                return _reply(400, {"problem": str(unfit)})
            except OSError as error:
                logger.error("choice not stored reason=%s", error)
                return _reply(507, {"problem": "disk"})
        return _reply(200, await self._state())

    def _choose(self, way: Way, host: str) -> None:
        store_choice(self._config, self._choices.settings(way, host))
        # A new choice need not wait for the pause after a failure.
        (self._config.server.data / FAILURE).unlink(missing_ok=True)
        self._next = Chosen(way, host, "waiting")
        logger.info("setup chosen way=%s", way)
        self._again()

    async def _state(self) -> State:
        chosen = self._next or self._chosen()
        found = None if self._next else await asyncio.to_thread(self._choices.obstacle)
        blocked = found and Blocked(*found, proxy_named(found.program))
        port = self._config.setup.port
        return State(self._address, is_private(self._address), port, blocked, chosen)

    def _chosen(self) -> Chosen | None:
        choice, renewer = choice_of(self._config), self._https.renewer
        if choice is None:
            return None
        way, host = choice
        url = self._rest.trust.url or f"{self._config.http.public_url}/welcome"
        if renewer is None:
            return Chosen(way, host, "ready", url, lines=proxy_lines(host, self._config.setup.port))
        if renewer.valid:
            return Chosen(way, host, "ready", url)
        if (failure := renewer.failure) is not None:
            if failure.validation:
                return Chosen(way, host, "unverified", reason=failure.text)
            return Chosen(way, host, "failed", reason=f"{failure.text} {failure.remedy}")
        return Chosen(way, host, "waiting")


def _reply(status: int, value: object) -> web.Response:
    body, headers = msgspec.json.encode(value), {"Cache-Control": "no-store"}
    return web.Response(status=status, body=body, content_type="application/json", headers=headers)
