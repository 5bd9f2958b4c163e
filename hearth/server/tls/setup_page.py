"""The setup page's back end, which serves only the holder of the setup code.

Other machines can reach only this page, on a separate port. A choice is saved as settings, and the
server then reopens with them. The page stays until the first account exists, so a wrong choice can
be corrected.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from typing import Annotated, Literal, get_args

import msgspec
from aiohttp import web
from msgspec import Meta, Struct
from msgspec.structs import replace

from hearth.actions.users.auth.one_time_links import (
    create_one_time_link,
    is_link_expired,
    require_one_time_link,
)
from hearth.config import Config
from hearth.config.container import has_published_ports
from hearth.config.derived import SETUP_CHOICE_FILE
from hearth.core.errors import ApiError
from hearth.core.operator.proxy_config import identify_proxy, render_proxy_configs
from hearth.core.operator.reachability import Diagnosis, diagnose, is_wan_address
from hearth.net.listeners import Listener
from hearth.net.proxies import normalize_ip
from hearth.net.rest.app import HttpApp
from hearth.net.tls.renewal import FAILURE_FILE
from hearth.runtime.periodic import supervise
from hearth.server.network.facts import gather_facts
from hearth.server.tls.https import HttpsManager
from hearth.server.tls.setup_choices import (
    InvalidChoiceError,
    Proposal,
    SetupMode,
    SetupPlanner,
    infer_choice,
    store_choice,
)
from hearth.server.tls.setup_code import (
    container_host_address,
    detect_log_location,
    format_instructions,
    generate_setup_code,
    is_containerized,
)
from hearth.server.tls.setup_visit import SetupProxy, Visit, read_visit
from hearth.util.addresses import LOOPBACK, local_ipv4
from hearth.util.containers import container_networks, interface_addresses
from hearth.util.hosts import format_host_port, is_private, split_host_port
from hearth.util.network_status import NETWORK_STATUS_FILE, NetworkStatus, read_network_status

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 1.0
"""How often to check whether setup is complete."""

CODE_RETRY_DELAY_S = 60.0
"""Delay after a new code could not be stored."""


class SetupRequest(Struct):
    """A request from the page. Without `way`, it only polls the state."""

    code: Annotated[str, Meta(max_length=100)]
    way: SetupMode | None = None
    host: Annotated[str, Meta(max_length=300)] = ""
    port_mapping: bool = False
    check: bool = False
    """Whether to diagnose the current choice, optionally with the router's WAN address."""
    router_address: Annotated[str, Meta(max_length=100)] = ""
    origin: Annotated[str, Meta(max_length=300)] = ""
    """The page's origin, from which the server proposes its addresses."""
    voice_addresses: Annotated[list[str], Meta(max_length=20)] = []
    voice_port: Annotated[int, Meta(ge=1, le=65535)] | None = None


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
    shared_port: int | None = None
    """The published number of the page's port, if HTTPS will use that port too."""
    proxy: SetupProxy | None = None
    suggested: SetupMode | None = None
    proposals: dict[SetupMode, Proposal] = {}
    fixed: list[str] = []
    """The form's settings that the config file or the environment controls."""
    voice_port: int = 0
    """The advertised UDP port of the current choice."""
    proxy_network: str | None = None
    """The value that `setup.proxy_network` gets if the operator confirms `proxy`."""


class SetupPage:
    """The setup page during one run of the server.

    The file `pending` is deleted at the end of the setup. `announce` prints the text with a new
    code, and `on_close` is called when the page has closed. A run after a choice `keeps_code`.
    """

    def __init__(
        self,
        config: Config,
        pending: Path,
        announce: Callable[[str], None],
        on_close: Callable[[], None],
        *,
        keeps_code: bool,
    ) -> None:
        self._config, self._pending, self._announce = config, pending, announce
        self._on_close, self._keeps_code = on_close, keeps_code
        self._retry_code_at = 0.0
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
        listen: Callable[[str], Awaitable[None]],
    ) -> None:
        """Offer the page, unless someone has an account.

        `reopen` begins the next run, and `listen` adds an address to this one.
        """
        self._listen = listen
        self._rest, self._runtime, self._https, self._reopen = rest, rest.runtime, https, reopen
        if await self._has_ended():
            rest.setup = None
            self._opened.set()
            await self._stay_reachable()
            self._on_close()
            return
        port = self._config.setup.port
        taken = {
            candidate.address
            for candidate in (*listeners, *https.ports.listeners)
            if candidate.address
        }
        self._own_ports = {port, *(candidate for _, candidate in taken)}
        self._opened.set()
        reached: list[str] = []
        # A panel's proxy can be on another of the container's networks than the default route.
        others = interface_addresses() if is_containerized(self._config) else []
        for host in dict.fromkeys((self._address, *others, LOOPBACK)):
            has_it = any((candidate, port) in taken for candidate in (host, "::", "0.0.0.0"))  # noqa: S104
            if has_it or await https.setup_ports.open(format_host_port(host, port)):
                reached.append(host)
        self._link_host = next(iter(reached), LOOPBACK)
        if not self._keeps_code:
            await self._issue_code()
        self._runtime.tasks.start(self._close_at_end(), name="setup")

    async def _issue_code(self) -> None:
        code = generate_setup_code()
        try:
            await create_one_time_link(self._runtime, "claim", code=code)
        except ApiError:  # The disk is full, which the server reports by itself.
            self._retry_code_at = self._runtime.clock.now() + CODE_RETRY_DELAY_S
        else:
            self._announce(format_instructions(self._config, code, self._link_host))

    async def locate_code(self) -> str | None:
        """Return where the operator finds the code, or None once the setup has ended."""
        await self._opened.wait()
        return None if await self._has_ended() else detect_log_location()

    async def _has_ended(self) -> bool:
        """Return whether someone has an account. No later start then offers the page."""
        if not await self._runtime.metadata.has_accounts():
            return False
        self._pending.unlink(missing_ok=True)
        return True

    async def _close_at_end(self) -> None:
        """Replace each expired code, and close the page after the first account."""
        runtime = self._runtime
        ended = asyncio.Event()

        async def check() -> None:
            # In this order, a code that the first account has just used isn't replaced.
            links = await runtime.metadata.one_time_links("claim")
            if await self._has_ended():
                ended.set()
                return
            has_expired = all(is_link_expired(runtime, link) for link in links)
            if has_expired and runtime.clock.now() >= self._retry_code_at:
                await self._issue_code()

        await supervise("setup-page", check, POLL_INTERVAL_S, until=ended.is_set)
        self._rest.setup = None
        await self._https.setup_ports.close()
        await self._stay_reachable()
        logger.info("setup page closed")
        self._on_close()

    async def _stay_reachable(self) -> None:
        """Serve a container's published port, if the first account has preceded any choice.

        A new run would interrupt the script that has created that account.
        """
        has_choice = (self._config.server.data / SETUP_CHOICE_FILE).exists()
        if self._is_published and has_published_ports() and not has_choice:
            for host in interface_addresses():
                await self._listen(format_host_port(host, self._config.setup.port))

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
        visit = _read_visit(request, form.origin)
        planner = SetupPlanner(self._config, self._own_ports, visit)
        if form.way is not None and self._next is None:
            try:
                self._choose(planner, form.way, form)
            except InvalidChoiceError as invalid:
                return _json_response(400, {"problem": str(invalid)})
            except OSError as error:
                logger.error("could not save setup choice reason=%s", error)
                return _json_response(507, {"problem": "disk"})
        state = await self._state(planner)
        state.proxy = visit and visit.proxy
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

    def _choose(self, planner: SetupPlanner, mode: SetupMode, form: SetupRequest) -> None:
        values = planner.build_values(mode, form.host, form.voice_addresses, form.voice_port)
        if form.port_mapping and mode not in ("home", "tunnel", "local") and not self._is_published:
            values["network"] = {"port_mapping": True}
        store_choice(self._config, values)
        # A new choice need not wait for the pause after a failure.
        (self._config.server.data / FAILURE_FILE).unlink(missing_ok=True)
        self._next = SetupChoice(mode, form.host, "waiting")
        logger.info("setup chosen mode=%s", mode)
        self._reopen()

    async def _state(self, planner: SetupPlanner) -> SetupState:
        chosen = self._next or self._current_choice(planner.published_port)
        detected, proposals = None, dict[SetupMode, Proposal]()
        if self._next is None:  # Otherwise, a test of a port could keep the next run from it.
            detected = None if planner.shares_port else await asyncio.to_thread(planner.check_port)
            proposals = await asyncio.to_thread(
                lambda: {mode: planner.propose(mode) for mode in get_args(SetupMode)}
            )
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
            shared_port=planner.published_port if planner.shares_port else None,
            suggested=planner.suggest_mode(),
            proposals=proposals,
            proxy_network=planner.proxy_network,
            voice_port=self._config.voice.public_port
            or split_host_port(self._config.voice.udp or self._config.http.listen[0])[1],
            fixed=sorted(self._config.source.names & {"voice.addresses", "voice.public_port"}),
        )

    def _current_choice(self, port: int) -> SetupChoice | None:
        choice, renewer = infer_choice(self._config), self._https.renewer
        if choice is None:
            return None
        mode, host = choice
        url = self._rest.trust.url or f"{self._config.http.public_url}/welcome"
        if renewer is None:
            return SetupChoice(mode, host, "ready", url, lines=render_proxy_configs(host, port))
        if renewer.is_valid:
            return SetupChoice(mode, host, "ready", url)
        if (failure := renewer.failure) is not None:
            if failure.validation:
                return SetupChoice(mode, host, "unverified", reason=failure.text)
            return SetupChoice(mode, host, "failed", reason=f"{failure.text} {failure.remedy}")
        return SetupChoice(mode, host, "waiting")


def _read_visit(request: web.BaseRequest, origin: str) -> Visit | None:
    peer, local = normalize_ip(request.remote), request.get_extra_info("sockname")
    if not peer or not local:
        return None
    return read_visit(origin, peer, local[1], request.headers, has_tls=request.secure)


def _json_response(status: int, value: object) -> web.Response:
    body, headers = msgspec.json.encode(value), {"Cache-Control": "no-store"}
    return web.Response(status=status, body=body, content_type="application/json", headers=headers)
