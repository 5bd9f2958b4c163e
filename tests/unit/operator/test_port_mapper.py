"""Port mapping against a loopback router that refuses or lies. Nothing here searches a network."""

import re
from collections.abc import AsyncIterator, Collection
from itertools import count
from types import SimpleNamespace

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from hearth.net.outbound.upnp import MAX_RESPONSE_BYTES, Router, RouterError, connect_router
from hearth.server.network import port_mapper
from hearth.server.network.port_mapper import PortMapper
from hearth.util.network_status import PortMapping
from tests.support.harness import reserve_port

LOCAL, PORT = "192.168.1.5", ("UDP", 443)
SERVICE = "urn:schemas-upnp-org:service:WANIPConnection:1"
LEASE_ERRORS = {"permanent": 725, "invalid lease": 402, "failed lease": 501}
OTHER_CONNECTIONS = {
    "/down": {"NewConnectionStatus": "Disconnected", "NewExternalIPAddress": "11.0.0.7"},
    "/unused": {"NewExternalIPAddress": "0.0.0.0"},
}


def xml(**elements: str) -> str:
    return "".join(f"<{name}>{text}</{name}>" for name, text in elements.items())


class FakeRouter:
    """Like real routers, it sends malformed XML, and lists services that don't work."""

    def __init__(self) -> None:
        self.url = self.quirk = self.garbage = ""
        self.address = "100.64.0.9"
        self.entries: dict[str, dict[str, str]] = {}
        self.leases: list[str] = []

    def create_mapper(
        self, lease_s: int = 3600, leftovers: Collection[PortMapping] = ()
    ) -> PortMapper:
        async def find(previous: Router | None) -> Router:
            return previous or await connect_router(self.url, "127.0.0.1", LOCAL)

        return PortMapper([PORT], leftovers, lease_s, find)

    async def handle(self, request: web.BaseRequest) -> web.Response:
        if self.garbage:
            return web.Response(text=self.garbage)
        if request.path == "/":
            return web.Response(text=self.describe(request.url.port))
        if request.path not in ("/c", *OTHER_CONNECTIONS):
            raise web.HTTPNotFound
        action = request.headers["SOAPAction"].strip('"').partition("#")[2]
        fields = dict(re.findall(r"<(New\w+)>([^<]*)", await request.text()))
        result = OTHER_CONNECTIONS.get(request.path) or self.call(action, fields)
        if isinstance(result, int):
            code = f'<errorCode xmlns="urn:schemas-upnp-org:control-1-0">{result}</errorCode>'
            body = f"<s:Fault>{code}</s:Fault>"
        else:
            body = xml(**{f"{action}Response": xml(**result)})
        envelope = '<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/">'
        return web.Response(text=f"{envelope}<s:Body>{body}</s:Body></s:Envelope>\0")

    def describe(self, port: int) -> str:
        urls = {"relative URL": "c", "other host": f"http://a@127.0.0.2:{port}/c"}
        kind = "urn:dslforum-org:service:WANPPPConnection:1" if self.quirk == "legacy" else SERVICE
        others = ("/gone", *OTHER_CONNECTIONS) if self.quirk == "many connections" else ()
        services = xml(service=xml(serviceType="urn:a:service:Layer3Forwarding:1", SCPDURL="/gone"))
        for url in (*others, urls.get(self.quirk, "/c")):
            services += xml(service=xml(controlURL=f"\n {url} ", serviceType=kind, SCPDURL="/gone"))
        base = xml(URLBase=f"http://127.0.0.1:{reserve_port()}") if self.quirk == "old base" else ""
        return xml(root=base + xml(device=xml(friendlyName="A&B", serviceList=services)))

    def call(self, action: str, fields: dict[str, str]) -> dict[str, str] | int:
        if action == "GetExternalIPAddress":
            return {"NewExternalIPAddress": self.address}
        if action == "GetStatusInfo":
            return 401
        port = fields["NewExternalPort"]
        if action == "GetSpecificPortMappingEntry":
            missing = {"empty lookup": {}, "failed lookup": 501}.get(self.quirk, 714)
            return 401 if self.quirk == "no lookup" else self.entries.get(port, missing)
        if action == "DeletePortMapping":
            return self.entries.pop(port)
        if self.quirk == "conflicts":
            return 729
        if self.quirk in LEASE_ERRORS and fields["NewLeaseDuration"] != "0":
            return LEASE_ERRORS[self.quirk]
        if self.quirk == "renames":
            fields["NewPortMappingDescription"] = "UPnP"
        if self.quirk == "no renewal" and port in self.entries:
            return 718
        if self.quirk != "pretends":
            self.entries[port] = fields
        self.leases.append(fields["NewLeaseDuration"])
        return {}


@pytest.fixture
async def router() -> AsyncIterator[FakeRouter]:
    fake = FakeRouter()
    async with RawTestServer(fake.handle) as server:
        fake.url = str(server.make_url("/"))
        yield fake


def entry(client: str, description: str) -> dict[str, str]:
    target = {"NewInternalClient": client, "NewInternalPort": "443"}
    return target | {"NewPortMappingDescription": description}


QUIRKS = (
    "", *LEASE_ERRORS, "no renewal", "renames", "no lookup", "empty lookup", "failed lookup",
    "relative URL", "other host", "old base", "legacy", "many connections",
)  # fmt: skip


@pytest.mark.parametrize("quirk", QUIRKS)
async def test_leases_are_renewed_and_removed(
    router: FakeRouter, quirk: str, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(port_mapper, "time", SimpleNamespace(monotonic=count(step=30).__next__))
    router.quirk, mapper = quirk, router.create_mapper(lease_s=60)
    for _ in range(2):
        status = await mapper.refresh()
        assert (status.mapped, status.router_address) == ((PORT,), router.address)
    assert router.leases == ["0" if quirk in LEASE_ERRORS else "60"] * 2
    await mapper.close()
    assert not router.entries


async def test_a_fresh_lease_is_rewritten_only_if_lost(router: FakeRouter):
    mapper = router.create_mapper()
    await mapper.refresh()
    await mapper.refresh()
    assert len(router.leases) == 1
    router.entries.clear()
    await mapper.refresh()
    assert router.entries


@pytest.mark.parametrize(("client", "name"), [("192.168.1.6", "Hearth"), (LOCAL, "Manual")])
async def test_other_mappings_stay(router: FakeRouter, client: str, name: str):
    router.entries = {"443": entry(client, name), "8080": entry(LOCAL, "Hearth")}
    mapper = router.create_mapper(leftovers=[("UDP", 8080, LOCAL)])
    assert bool((await mapper.refresh()).problems) == (client != LOCAL)
    await mapper.close()
    assert router.entries == {"443": entry(client, name)}


async def test_mappings_are_tracked_across_new_addresses_and_outages(router: FakeRouter):
    router.entries = {"443": entry("192.168.1.4", "Hearth")}
    mapper = router.create_mapper(leftovers=[(*PORT, "192.168.1.4")])
    assert (await mapper.refresh()).mapped == (PORT,)
    router.garbage = "Restarting"
    await mapper.refresh()
    await mapper.close()
    assert mapper.owned == {(*PORT, LOCAL)}


FAULTS = {
    "conflicts with another rule": ("conflicts", ""),
    "didn't apply it": ("pretends", ""),
    "invalid UPnP response": ("", "<html>Log in"),
    "too large": ("", " " * (MAX_RESPONSE_BYTES + 1)),
}


@pytest.mark.parametrize("message", FAULTS)
async def test_a_fault_is_explained_and_retried(router: FakeRouter, message: str):
    router.quirk, router.garbage = FAULTS[message]
    mapper = router.create_mapper()
    status = await mapper.refresh()
    assert message in status.problems[0]
    assert not status.mapped
    router.quirk = router.garbage = ""
    status = await mapper.refresh()
    assert (status.mapped, status.problems, status.router_address) == ((PORT,), (), router.address)


@pytest.mark.parametrize("address", ["", "0.0.0.0", "127.0.0.1", "224.0.0.1", "::1", "a\nb"])
async def test_an_impossible_address_is_dropped(router: FakeRouter, address: str):
    router.address = address
    assert (await router.create_mapper().refresh()).router_address == ""


@pytest.mark.parametrize("userinfo", ["", "127.0.0.2:1@"])
async def test_only_the_gateway_is_contacted(router: FakeRouter, userinfo: str):
    with pytest.raises(RouterError, match="doesn't respond"):
        await connect_router(router.url.replace("//", f"//{userinfo}"), "127.0.0.2", LOCAL)
