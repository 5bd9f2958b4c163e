"""The setup page's back end, which serves only the holder of the claim link.

Other machines can reach only this page, on a separate port. A choice is saved as settings, and the
server then reopens with them. The port closes once the first account exists.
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
from msgspec.structs import replace

from hearth.actions.users.auth.registration import create_one_time_link, require_one_time_link
from hearth.config import Config
from hearth.core.errors import ApiError
from hearth.core.operator.proxy_config import identify_proxy, render_proxy_configs
from hearth.core.operator.reachability import Diagnosis, diagnose, is_wan_address
from hearth.net.listeners import Listener
from hearth.net.rest.app import SETUP_PATH, HttpApp
from hearth.net.tls.renewal import FAILURE_FILE
from hearth.server.network.facts import gather_facts
from hearth.server.tls.https import HttpsManager
from hearth.server.tls.setup_choices import (
    InvalidChoiceError,
    SetupMode,
    SetupPlanner,
    container_host_address,
    infer_choice,
    store_choice,
)
from hearth.util.addresses import LOOPBACK, local_ipv4
from hearth.util.containers import container_networks
from hearth.util.hosts import format_host_port, format_origin, is_private
from hearth.util.network_status import NETWORK_STATUS_FILE, NetworkStatus, read_network_status

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 1.0
"""How often to check whether setup is complete."""


class SetupRequest(Struct):
    """A request from the page. Without `way`, it only polls the state."""

    code: Annotated[str, Meta(max_length=100)]
    way: SetupMode | None = None
    host: Annotated[str, Meta(max_length=300)] = ""
    port_mapping: bool = False
    check: bool = False
    """Whether to diagnose the current choice, optionally with the router's WAN address."""
    router_address: Annotated[str, Meta(max_length=100)] = ""


class BlockedPort(Struct):
    """The port for HTTPS cannot be used."""

    port: int
    reason: str
    program: str
    proxy: str | None


class SetupChoice(Struct):
    """The current choice and its progress."""

    way: SetupMode
    host: str
    state: Literal["waiting", "ready", "unverified", "failed"]
    url: str = ""
    """The page on which the setup continues, without the code."""
    reason: str = ""
    lines: dict[str, str] = {}


class NetworkCheck(Struct):
    """A diagnosis, with the values for its steps."""

    diagnosis: Diagnosis
    responds: bool
    port: int
    local_address: str
    router_address: str


class SetupState(Struct):
    """Everything that the page shows."""

    address: str
    private: bool
    port: int
    blocked: BlockedPort | None
    chosen: SetupChoice | None
    port_mapping: bool
    router_problems: tuple[str, ...]
    network: NetworkCheck | None = None
    container: bool = False
    """Whether the server is behind a container's published ports."""


class SetupPage:
    """The setup page during one run of the server.

    The file `pending` is deleted at the end of the setup. `print_link` prints a new link, if that
    is wanted. `on_close` is called when the page has closed.
    """

    def __init__(
        self,
        config: Config,
        pending: Path,
        print_link: Callable[[str, str], None] | None,
        on_close: Callable[[], None],
    ) -> None:
        self._config, self._pending, self._print_link = config, pending, print_link
        self._on_close = on_close
        self._address = str(config.setup.host or local_ipv4())
        self._host_address = container_host_address(config)
        self._is_published = not config.setup.host and bool(container_networks())
        self._next: SetupChoice | None = None
        """The choice that the next run applies."""
        self._opened = asyncio.Event()
        """Holds back requests from a polling page, which can arrive before `open` has run."""

    async def open(
        self,
        rest: HttpApp,
        https: HttpsManager,
        listeners: Sequence[Listener],
        reopen: Callable[[], None],
    ) -> None:
        """Offer the page, unless someone has an account. `reopen` begins the next run."""
        self._rest, self._runtime, self._https, self._reopen = rest, rest.runtime, https, reopen
        if await self._has_ended():
            rest.setup = None
            self._opened.set()
            self._on_close()
            return
        port = self._config.setup.port
        taken = {
            candidate.address
            for candidate in (*listeners, *https.ports.listeners)
            if candidate.address
        }
        self._choices = SetupPlanner(self._config, {port, *(candidate for _, candidate in taken)})
        self._opened.set()
        reached: list[str] = []
        for host in dict.fromkeys((self._address, LOOPBACK)):
            has_it = any((candidate, port) in taken for candidate in (host, "::", "0.0.0.0"))  # noqa: S104
            if has_it or await https.setup_ports.open(format_host_port(host, port)):
                reached.append(host)
        if self._print_link is not None and reached:
            with suppress(ApiError):  # The disk is full, which the server reports by itself.
                link = await create_one_time_link(self._runtime, "claim")
                page = format_origin("http", self._host_address or reached[0], port) + SETUP_PATH
                self._print_link(f"{page}#{link.partition('=')[2]}", link)
        self._runtime.tasks.start(self._close_at_end(), name="setup")

    async def _has_ended(self) -> bool:
        """Return whether someone has an account. No later start then offers the page."""
        if not await self._runtime.metadata.has_accounts():
            return False
        self._pending.unlink(missing_ok=True)
        return True

    async def _close_at_end(self) -> None:
        """Close the page when it has no use: after the first account, or without a valid link."""
        runtime = self._runtime
        while not await self._has_ended():
            links = await runtime.metadata.one_time_links("claim")
            if all(link.expires_at_ms <= runtime.wall_ms() for link in links):
                break
            await asyncio.sleep(POLL_INTERVAL_S)
        self._rest.setup = None
        await self._https.setup_ports.close()
        logger.info("setup page closed")
        self._on_close()

    async def handle(self, request: web.BaseRequest) -> web.Response:
        """Answer a request of the page."""
        await self._opened.wait()
        try:
            form = msgspec.json.decode(await request.read(), type=SetupRequest)
        except (ValueError, RecursionError, web.RequestPayloadError):
            return _json_response(400, {"problem": "request"})
        try:
            await require_one_time_link(self._runtime, form.code, "claim")
        except ApiError:
            return _json_response(403, {"problem": "link"})
        if await self._has_ended():
            return _json_response(403, {"problem": "link"})
        if form.router_address and not is_wan_address(form.router_address):
            return _json_response(400, {"problem": "router"})
        if form.way is not None and self._next is None:
            try:
                self._choose(form.way, form.host, port_mapping=form.port_mapping)
            except InvalidChoiceError as invalid:
                return _json_response(400, {"problem": str(invalid)})
            except OSError as error:
                logger.error("could not save setup choice reason=%s", error)
                return _json_response(507, {"problem": "disk"})
        state = await self._state()
        if form.check:
            state.network = await self._check_network(state, form.router_address)
        return _json_response(200, state)

    async def _check_network(self, state: SetupState, router_address: str) -> NetworkCheck:
        status = self._read_network_status()
        facts = await asyncio.to_thread(gather_facts, self._config, status, router_address)
        if state.chosen is not None and state.chosen.state == "unverified":
            # The CA tested from outside, which outweighs a test from inside.
            facts = replace(facts, responds=False)
        router_address = facts.router_address or ""
        return NetworkCheck(
            diagnose(facts), facts.responds, facts.port, state.address, router_address
        )

    def _read_network_status(self) -> NetworkStatus:
        return read_network_status(self._config.server.data / NETWORK_STATUS_FILE)

    def _choose(self, mode: SetupMode, host: str, *, port_mapping: bool) -> None:
        values = self._choices.build_values(mode, host)
        if port_mapping and mode not in ("home", "tunnel", "local") and not self._is_published:
            values["network"] = {"port_mapping": True}
        store_choice(self._config, values)
        # A new choice need not wait for the pause after a failure.
        (self._config.server.data / FAILURE_FILE).unlink(missing_ok=True)
        self._next = SetupChoice(mode, host, "waiting")
        logger.info("setup chosen mode=%s", mode)
        self._reopen()

    async def _state(self) -> SetupState:
        chosen = self._next or self._current_choice()
        detected = None if self._next else await asyncio.to_thread(self._choices.check_port)
        blocked = detected and BlockedPort(*detected, identify_proxy(detected.program))
        port = self._config.setup.port
        address = self._host_address or self._address
        mapping, problems = self._config.network.port_mapping, self._read_network_status().problems
        return SetupState(
            address,
            is_private(address),
            port,
            blocked,
            chosen,
            mapping,
            problems,
            container=self._is_published,
        )

    def _current_choice(self) -> SetupChoice | None:
        choice, renewer = infer_choice(self._config), self._https.renewer
        if choice is None:
            return None
        mode, host = choice
        url = self._rest.trust.url or f"{self._config.http.public_url}/welcome"
        if renewer is None:
            return SetupChoice(
                mode, host, "ready", url, lines=render_proxy_configs(host, self._config.setup.port)
            )
        if renewer.is_valid:
            return SetupChoice(mode, host, "ready", url)
        if (failure := renewer.failure) is not None:
            if failure.validation:
                return SetupChoice(mode, host, "unverified", reason=failure.text)
            return SetupChoice(mode, host, "failed", reason=f"{failure.text} {failure.remedy}")
        return SetupChoice(mode, host, "waiting")


def _json_response(status: int, value: object) -> web.Response:
    body, headers = msgspec.json.encode(value), {"Cache-Control": "no-store"}
    return web.Response(status=status, body=body, content_type="application/json", headers=headers)
