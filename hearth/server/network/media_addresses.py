"""Keeps the media server's advertised addresses in step with the settings, DNS and the network."""

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from urllib.parse import urlsplit

from msgspec.structs import replace

from hearth.config import Config
from hearth.core.operator.models import AlertText
from hearth.core.service_health import AlertReporter
from hearth.core.voice.ports import Advertisement, MediaEndpoint
from hearth.net.voice.protocol import VoiceClientInfo
from hearth.runtime.periodic import supervise
from hearth.server.network.bot_address import select_bot_endpoint
from hearth.server.network.media_lookup import literal_address, resolve_media_host
from hearth.util.addresses import LOOPBACK, local_ipv4
from hearth.util.containers import container_networks
from hearth.util.hosts import is_private, is_reserved, loopback_address
from hearth.util.network_status import NETWORK_STATUS_FILE, read_network_status

logger = logging.getLogger(__name__)

REFRESH_INTERVAL_S = 30.0

RETRY_DELAY_S, FAILURES_BEFORE_ALERT = 5.0, 3
"""DNS often starts after Hearth does, so the first failures are only retried."""

FIRST_LOOKUP_WAIT_S = 2.0
"""How long callers wait for the lookups after a start or a change of the settings."""


class MediaAddresses:
    """Implements `AddressSource` for a media socket that is bound to `bound_host`."""

    def __init__(self, config: Config, bound_host: str, report: AlertReporter) -> None:
        self._config, self._bound_host, self._report = config, bound_host, report
        self._is_wildcard = bound_host in ("", "0.0.0.0", "::")  # noqa: S104
        self._is_bridged = not loopback_address(bound_host) and bool(container_networks())
        self._own_ip = bound_host
        self._answers: dict[str, tuple[str, ...]] = {}
        """The last usable answer for each hostname."""
        self._problems: dict[str, AlertText] = {}
        self._listed: list[MediaEndpoint] = []
        self._discovered: MediaEndpoint | None = None
        self._reconfigured, self._ready = asyncio.Event(), asyncio.Event()
        self.on_change: Callable[[], None] = lambda: None
        self.advertisement = Advertisement()
        self._update()

    def reconfigure(self, before: Config, after: Config) -> None:
        """Apply a change in the console."""
        self._config = after
        if (before.voice, before.tls) != (after.voice, after.tls):
            self._ready.clear()
            self._reconfigured.set()

    async def wait_ready(self) -> None:
        await self._ready.wait()

    def select(self, client: VoiceClientInfo) -> MediaEndpoint:
        if self._config.cluster.address is not None:
            # The bot may have dialed another node, or a load balancer.
            own_ip = local_ipv4() if ":" in self._own_ip else self._own_ip
            client = replace(client, media_ip=own_ip, host="")
        elif not self._is_wildcard and "." in (literal_address(self._bound_host) or ""):
            client = replace(client, media_ip=literal_address(self._bound_host))
        is_unresolved = self._config.voice.addresses and not self._listed
        return select_bot_endpoint(
            client,
            self.advertisement.endpoints if is_unresolved else self._listed,
            discovered=self._read_discovered(),
            public_port=self.advertisement.udp_port,
            is_bridged=self._is_bridged,
        )

    async def run(self) -> None:
        """Follow the addresses until canceled. New settings never wait for an older lookup."""
        async with asyncio.TaskGroup() as group:
            while True:
                self._reconfigured.clear()
                polling = group.create_task(self._poll())
                await self._reconfigured.wait()
                polling.cancel()

    async def _poll(self) -> None:
        listed = [entry.host for entry in self._config.voice.addresses]
        names = {host for host in (*listed, *self._web_hosts()) if not literal_address(host)}
        self._answers = {name: self._answers[name] for name in names & self._answers.keys()}
        self._problems.clear()
        if names.isdisjoint(listed):
            self._report(None)
        failures = 0

        async def refresh() -> float | None:
            nonlocal failures
            await self._refresh(names)
            failed = next((host for host in listed if host in self._problems), None)
            failures = failures + 1 if failed else 0
            if failed and failures >= FAILURES_BEFORE_ALERT:
                self._report(self._describe(failed))
            elif not failed and not names.isdisjoint(listed):
                self._report(None)
            is_urgent = 0 < failures < FAILURES_BEFORE_ALERT
            return RETRY_DELAY_S if is_urgent else None

        await supervise("voice-addresses", refresh, REFRESH_INTERVAL_S)

    async def _refresh(self, names: set[str]) -> None:
        async with asyncio.TaskGroup() as group:
            if lookups := [group.create_task(self._look_up(name)) for name in names]:
                await asyncio.wait(lookups, timeout=FIRST_LOOKUP_WAIT_S)
            self._update()  # A slow name must not hold up the others.
            if not self._reconfigured.is_set():
                self._ready.set()
        if names:
            self._update()

    async def _look_up(self, name: str) -> None:
        # A container engine can forward IPv6 to an IPv4 socket.
        result = await resolve_media_host(name, ipv6=self._is_bridged or ":" in self._bound_host)
        if isinstance(result, AlertText):
            self._problems[name] = result
            return
        self._problems.pop(name, None)
        if result != self._answers.get(name):
            logger.info("voice address resolved host=%s addresses=%s", name, ",".join(result))
            self._answers[name] = result

    def _describe(self, name: str) -> AlertText:
        problem, last = self._problems[name], ", ".join(self._answers.get(name, ()))
        effect = f"Calls still use {last}." if last else "Calls may not connect."
        return AlertText(f"{problem.text} {effect}", problem.remedy)

    def _web_hosts(self) -> list[str]:
        """Return the server's web addresses, if they are a container's only clue to its host."""
        config = self._config
        if not self._is_bridged or config.cluster.address is not None or config.network.tunnel:
            return []
        hosts = [*map(str, config.tls.hosts)]
        with suppress(ValueError):
            hosts.insert(0, urlsplit(config.http.public_url or "").hostname or "")
        return [host for host in hosts if host and not is_reserved(host)]

    def _addresses_of(self, host: str) -> tuple[str, ...]:
        return (literal,) if (literal := literal_address(host)) else self._answers.get(host, ())

    def _read_discovered(self) -> MediaEndpoint | None:
        config = self._config
        if not config.network.port_mapping and config.voice.stun is None:
            return None
        host = read_network_status(config.server.data / NETWORK_STATUS_FILE).public_address
        # The router maps each port under its own number.
        port = 0 if config.network.port_mapping else config.voice.public_port or 0
        return MediaEndpoint(host, port) if host else None

    def _update(self) -> None:
        voice = self._config.voice
        ports = voice.public_port or 0, voice.public_tcp_port or voice.public_port or 0
        if self._is_wildcard:
            with suppress(OSError):  # No file descriptor is free.
                self._own_ip = local_ipv4()
        self._listed = self._list_endpoints(ports)
        endpoints = dict.fromkeys((*self._listed, *self._own_endpoints(ports)))
        current = Advertisement(tuple(endpoints), *ports), self._read_discovered()
        if current != (self.advertisement, self._discovered):
            self.advertisement, self._discovered = current
            self.on_change()

    def _list_endpoints(self, ports: tuple[int, int]) -> list[MediaEndpoint]:
        """Return the endpoints that follow from the settings, best first."""
        entries, endpoints = self._config.voice.addresses, list[MediaEndpoint]()
        for entry in entries:
            for ip in self._addresses_of(entry.host):
                if entry.port:
                    endpoints.append(MediaEndpoint(ip, entry.port, entry.port))
                elif self._is_lan_address(ip):
                    endpoints.append(MediaEndpoint(ip))
                else:
                    endpoints.append(MediaEndpoint(ip, *ports))
        known = {endpoint.host for endpoint in endpoints}
        has_public = bool(entries or self._config.voice.stun)
        return endpoints + [
            MediaEndpoint(ip, *ports)
            for host in self._web_hosts()
            for ip in self._addresses_of(host)
            if ip not in known and (is_private(ip) or not has_public)
        ]

    def _own_endpoints(self, ports: tuple[int, int]) -> list[MediaEndpoint]:
        """Return this machine's addresses, so that local users need no hairpin NAT."""
        own = self._own_ip
        if self._config.voice.addresses and self._listed:
            # An unlisted public address may be a secret, for example behind DDoS protection.
            is_local_only = all(loopback_address(endpoint.host) for endpoint in self._listed)
            return [MediaEndpoint(own)] if self._is_lan_address(own) and not is_local_only else []
        if self._config.voice.addresses and not is_private(own):
            return [MediaEndpoint(LOOPBACK)]  # An SDP answer needs at least one address.
        hosts = (own, LOOPBACK) if self._is_wildcard else (own,)
        return [MediaEndpoint(host, *pair) for host in hosts for pair in (ports, (0, 0))]

    def _is_lan_address(self, ip: str) -> bool:
        """Return whether other devices reach this machine at `ip` without port forwarding."""
        is_own = ip == self._own_ip and not self._is_bridged
        return is_own and is_private(ip) and not loopback_address(ip)
