"""Clients get media addresses that they can reach, also after DNS or the settings change."""

import asyncio
import threading
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

import pytest

from hearth.commands.doctor.voice import check_hostnames
from hearth.config import Config, load
from hearth.core.operator.models import AlertText
from hearth.net.voice.protocol import VoiceClientInfo
from hearth.server.network import media_addresses, media_lookup
from hearth.server.network.media_addresses import MediaAddresses
from tests.support.harness import wait_until

NAME, WAN, NEXT_WAN = "home.test", "203.0.113.7", "203.0.113.8"
LAN, CONTAINER, REMOTE = "192.168.1.5", "172.18.0.2", "198.51.100.9"

Records = dict[str, list[str]]


@pytest.fixture(autouse=True)
def dns(monkeypatch: pytest.MonkeyPatch) -> Records:
    records = {NAME: [WAN], "nas.lan": [LAN], "wan.lan": [NEXT_WAN]}
    monkeypatch.setattr(media_lookup, "_query", lambda host: records.get(host, []))
    monkeypatch.setattr(media_addresses, "REFRESH_INTERVAL_S", 0.005)
    monkeypatch.setattr(media_addresses, "RETRY_DELAY_S", 0.005)
    monkeypatch.setattr(media_addresses, "FIRST_LOOKUP_WAIT_S", 30)
    return records


def configure(addresses: str, url: str = "") -> Config:
    variables = {"HEARTH_VOICE_ADDRESSES": addresses, "HEARTH_HTTP_PUBLIC_URL": url}
    return load(None, variables | {"HEARTH_VOICE_PUBLIC_PORT": "30"})


@asynccontextmanager
async def follow(
    config: Config, own_ip: str = CONTAINER
) -> AsyncGenerator[tuple[MediaAddresses, list[AlertText | None]]]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(media_addresses, "local_ipv4", lambda: own_ip)
        patch.setattr(media_addresses, "container_networks", lambda: own_ip == CONTAINER)
        alerts: list[AlertText | None] = [None]
        addresses = MediaAddresses(config, "::", alerts.append)
        task = asyncio.create_task(addresses.run())
        try:
            await addresses.wait_ready()
            yield addresses, alerts
        finally:
            task.cancel()
            await asyncio.wait([task])


def offered(addresses: MediaAddresses) -> list[tuple[str, int]]:
    return [endpoint[:2] for endpoint in addresses.advertisement.endpoints]


@pytest.mark.parametrize(
    ("own_ip", "entries", "url", "expected"),
    [
        (LAN, NAME, "", [(WAN, 30), (LAN, 0)]),
        (LAN, f"{NAME} nas.lan", "", [(WAN, 30), (LAN, 0)]),
        (LAN, "localhost", "", [("127.0.0.1", 30)]),
        (NEXT_WAN, NAME, "", [(WAN, 30)]),
        (NEXT_WAN, "typo.test", "", [("127.0.0.1", 0)]),
        (CONTAINER, f"{NAME}:40 {LAN} 0.0.0.0", "", [(WAN, 40), (LAN, 30)]),
        (CONTAINER, NAME, "https://nas.lan", [(WAN, 30), (LAN, 30)]),
        (CONTAINER, NAME, "https://wan.lan", [(WAN, 30)]),
    ],
)
async def test_what_browsers_get(own_ip: str, entries: str, url: str, expected: object):
    async with follow(configure(entries, url), own_ip) as (addresses, _):
        assert offered(addresses) == expected


async def test_a_container_defaults_to_its_public_url():
    async with follow(configure("", "https://wan.lan")) as (addresses, _):
        assert offered(addresses)[0] == (NEXT_WAN, 30)


@pytest.mark.parametrize(
    ("own_ip", "bot_ip", "dialed", "expected"),
    [
        pytest.param(CONTAINER, REMOTE, "hearth", (WAN, 30), id="internet"),
        pytest.param(CONTAINER, "172.18.0.3", "hearth", (CONTAINER, 0), id="sidecar"),
        pytest.param(CONTAINER, "172.18.0.3", CONTAINER, (CONTAINER, 0), id="sidecar by IP"),
        pytest.param(CONTAINER, "172.18.0.3", NAME, (WAN, 30), id="forwarding container"),
        pytest.param(CONTAINER, "172.18.0.1", LAN, (LAN, 30), id="another bridge"),
        pytest.param(CONTAINER, "172.18.0.1", "localhost", ("127.0.0.1", 30), id="host"),
        pytest.param(CONTAINER, CONTAINER, "nas", (WAN, 30), id="rootless engine"),
        pytest.param(CONTAINER, "192.168.1.9", NAME, (LAN, 30), id="split DNS"),
        pytest.param(LAN, "192.168.2.9", NAME, (LAN, 0), id="VLAN"),
        pytest.param(LAN, "192.168.1.1", NAME, (WAN, 30), id="hairpin NAT"),
        pytest.param(LAN, "10.8.0.2", NAME, (WAN, 30), id="forwarding VPN"),
        pytest.param(LAN, "", LAN, (WAN, 30), id="same_address off"),
    ],
)
async def test_what_a_bot_gets(own_ip: str, bot_ip: str, dialed: str, expected: object):
    async with follow(configure(f"fd00::1 {NAME} {LAN}"), own_ip) as (addresses, _):
        assert addresses.select(VoiceClientInfo(bot_ip, own_ip, host=dialed))[:2] == expected


@pytest.mark.parametrize(
    ("answer", "cause"),
    [([], "lookup"), (["127.0.1.1"], "cannot reach"), (["::"], "reach"), (["104.21.0.1"], "proxy")],
)
async def test_a_bad_answer_keeps_the_last_one(dns: Records, answer: list[str], cause: str):
    async with follow(configure(NAME)) as (addresses, alerts):
        dns[NAME] = answer
        await wait_until(lambda: alerts[-1])
        assert cause in str(alerts[-1])
        assert offered(addresses) == [(WAN, 30)]
        (finding,) = await asyncio.to_thread(check_hostnames, configure(NAME))
        assert (finding.state, cause in finding.text) == ("trouble", True)

        dns[NAME] = ["2001:db8::1", NEXT_WAN, *answer, REMOTE]
        await wait_until(lambda: not alerts[-1])
        assert offered(addresses) == [(REMOTE, 30), (NEXT_WAN, 30), ("2001:db8::1", 30)]


async def test_removing_a_name_clears_its_alert():
    async with follow(before := configure("typo.test")) as (addresses, alerts):
        await wait_until(lambda: alerts[-1])
        addresses.reconfigure(before, configure(LAN))
        await addresses.wait_ready()
        assert (offered(addresses), alerts[-1]) == ([(LAN, 30)], None)


async def test_a_hanging_lookup_holds_up_nothing(monkeypatch: pytest.MonkeyPatch):
    released = threading.Event()
    monkeypatch.setattr(media_lookup, "_query", lambda host: [WAN] * released.wait(30))
    monkeypatch.setattr(media_addresses, "FIRST_LOOKUP_WAIT_S", 0.01)
    async with follow(before := configure(f"{NAME} {LAN}")) as (addresses, _):
        assert offered(addresses) == [(LAN, 30)]
        addresses.reconfigure(before, configure(f"{NAME} {LAN}:40"))
        await addresses.wait_ready()
        assert offered(addresses) == [(LAN, 40)]
        released.set()
        await wait_until(lambda: offered(addresses) == [(WAN, 30), (LAN, 40)])
