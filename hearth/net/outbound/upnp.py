"""A UPnP client for the port mappings of the default gateway.

Any device can answer a search, so Hearth accepts only the gateway, and requests no other host.
Routers send malformed XML and wrong service descriptions. Like miniupnpc, this client therefore
picks out elements by name, and calls the standard actions without reading their descriptions.
"""

import asyncio
import html
import re
from collections.abc import Generator, Mapping
from contextlib import contextmanager, suppress
from typing import NamedTuple
from urllib.parse import urljoin, urlsplit

import aiohttp
from async_upnp_client.search import SsdpSearchListener
from async_upnp_client.utils import CaseInsensitiveDict

from hearth.core.operator.reachability import is_wan_address, select_public_address

SEARCH_INTERVAL_S = 1
SSDP_PORT = 1900
MAX_LOCATIONS = MAX_CONNECTIONS = 8
REQUEST_TIMEOUT_S = 5.0
MAX_RESPONSE_BYTES = 256 << 10

_DEVICE_TYPE = "urn:schemas-upnp-org:device:InternetGatewayDevice"
_SEARCH_TARGETS = f"{_DEVICE_TYPE}:1", f"{_DEVICE_TYPE}:2", "ssdp:all"
"""Routers should answer the first, but some answer only one of the others."""

_SERVICE_TYPE = re.compile(r"urn:[\w-]+:service:WAN(IP|PPP)Connection:\d", re.ASCII)
_ENVELOPE = (
    '<?xml version="1.0"?>\r\n<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/"'
    ' s:encodingStyle="http://schemas.xmlsoap.org/soap/encoding/">'
    '<s:Body><u:{action} xmlns:u="{service}">{arguments}</u:{action}></s:Body></s:Envelope>\r\n'
)
_INVALID_RESPONSE = "The router sent an invalid UPnP response."

_DESCRIPTION = "Hearth"
_NO_SUCH_ENTRY = 713, 714
_CONFLICT = 718
_LEASE_ERRORS = 725, 402, 500, 501
"""Routers that allow only permanent leases should answer 725, but also use generic errors."""

_REASONS = {
    606: "its settings forbid this device or port",
    _CONFLICT: "the port is taken or reserved",
    728: "its port mapping table is full",
    729: "the port conflicts with another rule",
}


class RouterError(Exception):
    """The router failed. The message is a sentence for the operator, and never quotes it."""


class RouterRefusedError(RouterError):
    """The router is up, but rejected one request."""

    def __init__(self, code: int | None, message: str = "") -> None:
        reason = _REASONS.get(code or 0, "it gave no reason")
        super().__init__(message or f"The router refused: {reason} (UPnP error {code}).")
        self.code = code


class _Entry(NamedTuple):
    client: str
    port: str
    is_enabled: bool
    description: str


async def discover_router(gateway: str, local_address: str) -> "Router":
    """Search for the gateway's devices, and return its WAN connection. Raises `RouterError`."""
    locations: list[str] = []
    pending: asyncio.Queue[str] = asyncio.Queue()
    failure = RouterError(f"The router at {gateway} doesn't answer UPnP searches.")

    def on_response(headers: CaseInsensitiveDict) -> None:
        url = headers.get_lower("location")
        is_new = url not in locations and len(locations) < MAX_LOCATIONS
        if url and is_new and headers.get_lower("_host") == gateway:
            locations.append(url)
            pending.put_nowait(url)

    listener = SsdpSearchListener(
        callback=on_response, source=(local_address, 0), timeout=SEARCH_INTERVAL_S
    )
    try:
        with _translate_errors():
            await listener.async_start()
        for count in range(len(_SEARCH_TARGETS)):
            for target in _SEARCH_TARGETS[: count + 1]:
                listener.search_target = target
                # Unicast works where multicast is filtered, and opens a firewall for the reply.
                listener.async_search((gateway, SSDP_PORT))
                listener.async_search()
            with suppress(TimeoutError):
                while url := await asyncio.wait_for(pending.get(), SEARCH_INTERVAL_S):
                    try:
                        return await connect_router(url, gateway, local_address)
                    except RouterError as error:  # Its media server or WPS may answer first.
                        failure = error
    finally:
        listener.async_stop()
    raise failure


async def connect_router(url: str, gateway: str, local_address: str) -> "Router":
    """Read a device description, and return its active WAN connection. Raises `RouterError`."""
    with _translate_errors():
        _, description = await _request("GET", _at_gateway(url, gateway))
        if _find(description, "device") is None:
            raise RouterError(_INVALID_RESPONSE)
        # A declared base can be stale, so the description's own URL is tried too.
        bases = _find(description, "URLBase") or url, url
        endpoints = dict.fromkeys(
            (_at_gateway(urljoin(base, path), gateway), kind)
            for base in bases
            for service in re.split(r"<(?:\w+:)?service[\s>]", description)
            if _SERVICE_TYPE.fullmatch(kind := _find(service, "serviceType") or "")
            and (path := _find(service, "controlURL"))
        )
    # Routers list unused connections, and those for TV and telephony, next to the real one.
    ranks: dict[Router, tuple[bool, ...]] = {}
    failure = RouterError("The router doesn't offer port mapping.")
    for endpoint in [*endpoints][:MAX_CONNECTIONS]:
        router = Router(*endpoint, local_address)
        try:
            address = await router.get_address()
        except RouterError as error:
            failure = error
            continue
        is_up = len(endpoints) == 1 or not await router.is_down()
        ranks[router] = bool(address), is_up, bool(select_public_address(address))
        if all(ranks[router]):
            break
    if not ranks:
        raise failure
    return max(ranks, key=ranks.__getitem__)


class Router:
    """Maps ports to the same ports of `local_address`. All methods raise `RouterError`."""

    def __init__(self, control_url: str, service_type: str, local_address: str) -> None:
        self._control_url, self._service_type = control_url, service_type
        self.local_address = local_address
        self._added: dict[tuple[str, int], str] = {}
        """The descriptions of this client's mappings, which some routers replace."""

    async def is_down(self) -> bool:
        """Return whether the router reports this connection as unused."""
        with suppress(RouterError):
            status = _find(await self._call("GetStatusInfo"), "NewConnectionStatus")
            return status not in (None, "Connected", "Up")
        return False

    async def get_address(self) -> str:
        """Return the WAN address, or an empty string if the router has no plausible one."""
        with suppress(RouterRefusedError):
            address = _find(await self._call("GetExternalIPAddress"), "NewExternalIPAddress")
            if address and is_wan_address(address):
                return address
        return ""

    async def map_port(self, protocol: str, port: int, lease_s: int, *, renew: bool) -> None:
        """Ensure that a port is forwarded, without changing anyone else's mapping."""
        target, entry = (self.local_address, str(port), True), None
        with suppress(RouterRefusedError):  # Without lookups, the router still detects conflicts.
            entry = await self._get_entry(protocol, port)
        if entry is not None:
            if entry[:3] != target:
                raise RouterRefusedError(_CONFLICT, "The router has another rule for this port.")
            if not renew or not self._is_own(protocol, port, entry):
                return
        try:
            await self._add_lease(protocol, port, lease_s)
        except RouterRefusedError as error:
            if error.code not in (_CONFLICT, 501) or entry is None:
                raise
            # Some routers cannot renew in place.
            await self.unmap_port(protocol, port, self.local_address)
            await self._add_lease(protocol, port, lease_s)
        entry = _Entry(*target, _DESCRIPTION)
        with suppress(RouterRefusedError):
            entry = await self._get_entry(protocol, port)
        if entry is None or entry[:3] != target:
            raise RouterRefusedError(None, "The router accepted the mapping, but didn't apply it.")
        self._added[protocol, port] = entry.description

    async def unmap_port(self, protocol: str, port: int, client: str) -> None:
        """Remove a mapping if Hearth created it for the address `client`."""
        try:
            entry = await self._get_entry(protocol, port)
            if not entry or entry.client != client or not self._is_own(protocol, port, entry):
                return
        except RouterRefusedError:
            if (protocol, port) not in self._added or client != self.local_address:
                raise
        await self._call("DeletePortMapping", **_entry_key(protocol, port))

    def _is_own(self, protocol: str, port: int, entry: _Entry) -> bool:
        return entry.description in (_DESCRIPTION, self._added.get((protocol, port)))

    async def _get_entry(self, protocol: str, port: int) -> _Entry | None:
        try:
            xml = await self._call("GetSpecificPortMappingEntry", **_entry_key(protocol, port))
        except RouterRefusedError as error:
            if error.code in _NO_SUCH_ENTRY:
                return None
            raise
        if not (client := _find(xml, "NewInternalClient")):
            return None
        return _Entry(
            client,
            _find(xml, "NewInternalPort") or str(port),
            (_find(xml, "NewEnabled") or "").lower() not in ("0", "false", "no"),
            _find(xml, "NewPortMappingDescription") or "",
        )

    async def _add_lease(self, protocol: str, port: int, lease_s: int) -> None:
        try:
            await self._add_entry(protocol, port, lease_s)
        except RouterRefusedError as error:
            if error.code not in _LEASE_ERRORS:
                raise
            await self._add_entry(protocol, port, 0)

    async def _add_entry(self, protocol: str, port: int, lease_s: int) -> None:
        await self._call(
            "AddPortMapping",
            **_entry_key(protocol, port),
            NewInternalPort=port,
            NewInternalClient=self.local_address,
            NewEnabled=1,
            NewPortMappingDescription=_DESCRIPTION,
            NewLeaseDuration=lease_s,
        )

    async def _call(self, action: str, **arguments: str | int) -> str:
        """Return an action's response. Routers expect the arguments in the standard's order."""
        elements = "".join(f"<{name}>{value}</{name}>" for name, value in arguments.items())
        body = _ENVELOPE.format(action=action, service=self._service_type, arguments=elements)
        headers = {
            "SOAPAction": f'"{self._service_type}#{action}"',
            "Content-Type": 'text/xml; charset="utf-8"',
        }
        with _translate_errors():
            status, xml = await _request("POST", self._control_url, headers, body)
            if (code := _find(xml, "errorCode")) or status in (500, 501):
                raise RouterRefusedError(int(code or status))
        if status != 200 or (xml.strip() and _find(xml, "Envelope") is None):
            raise RouterError(_INVALID_RESPONSE)
        return xml


def _find(xml: str, name: str) -> str | None:
    """Return the text of the first element with this name, in any namespace."""
    pattern = rf"<(?:[\w-]+:)?{name}(?:\s[^<>]*)?>(?:<!\[CDATA\[)?([^<\]]*)"
    match = re.search(pattern, xml, re.IGNORECASE)
    return html.unescape(match[1]).strip() if match else None


def _at_gateway(url: str, gateway: str) -> str:
    """Replace a URL's host. Routers name themselves by host names, and by former addresses."""
    parts = urlsplit(url)
    return parts._replace(scheme="http", netloc=f"{gateway}:{parts.port or 80}").geturl()


def _entry_key(protocol: str, port: int) -> dict[str, str | int]:
    return {"NewRemoteHost": "", "NewExternalPort": port, "NewProtocol": protocol}


@contextmanager
def _translate_errors() -> Generator[None]:
    try:
        yield
    except (OSError, aiohttp.ClientConnectionError) as error:
        raise RouterError("The router doesn't respond.") from error
    except (ValueError, aiohttp.ClientError) as error:
        raise RouterError(_INVALID_RESPONSE) from error


async def _request(
    method: str, url: str, headers: Mapping[str, str] | None = None, data: str | None = None
) -> tuple[int, str]:
    timeout, body = aiohttp.ClientTimeout(total=REQUEST_TIMEOUT_S), bytearray()
    async with aiohttp.request(
        method, url, headers=headers, data=data, allow_redirects=False, timeout=timeout
    ) as response:
        async for chunk in response.content.iter_any():
            body += chunk
            if len(body) > MAX_RESPONSE_BYTES:
                raise RouterError("The router's response is too large.")
    return response.status, body.decode(errors="replace")
