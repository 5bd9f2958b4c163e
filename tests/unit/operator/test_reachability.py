"""The diagnosis and the public address. The addresses here are data, and are never contacted."""

import asyncio
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.commands.doctor.network import explain
from hearth.commands.doctor.voice import check_addresses, check_ports
from hearth.config import Config
from hearth.config.sections import NetworkConfig, ServerConfig, VoiceConfig
from hearth.config.stored_settings import EDITABLE_SETTINGS
from hearth.config.values import MediaAddress
from hearth.core.operator.reachability import NetworkFacts, diagnose
from hearth.core.voice.ports import MediaRoute
from hearth.net.voice.protocol import VoiceClientInfo
from hearth.server.network import monitor
from hearth.server.network.media_addresses import MediaAddresses
from hearth.util.network_status import NETWORK_STATUS_FILE, NetworkStatus, read_network_status
from tests.support.harness import wait_until
from tests.support.sfu.stun_server import FakeStunServer

OURS, OTHER, SHARED, LAN = "11.0.0.2", "11.0.0.3", "100.64.0.9", "192.168.1.5"
AT_HOME = NetworkFacts(local_address=LAN, host="chat.example.org", resolved=(OURS,))
PROXIED = {"responds": True, "has_proxy": True}

CASES: list[tuple[str, dict[str, Any]]] = [
    ("local", {"host": ""}),
    ("local", {"host": "", "local_address": SHARED}),
    ("unknown", {}),
    ("unknown", {"stun_address": OURS}),
    ("closed_port", {"router_address": OURS, "stun_address": OURS}),
    ("closed_port", {"local_address": OURS}),
    ("cgnat", {"router_address": SHARED, "stun_address": OURS}),
    ("cgnat", {"router_address": "192.0.0.2"}),
    ("cgnat", {"local_address": SHARED}),
    ("double_nat", {"router_address": "192.168.0.2"}),
    ("upstream_nat", {"router_address": ""}),
    ("upstream_nat", {"router_address": OTHER, "stun_address": OURS}),
    ("wrong_dns", {"router_address": OTHER}),
    ("wrong_dns", {"resolved": ()}),
    ("local", {"resolved": (LAN,), "responds": True}),
    ("open", {"resolved": ("2a00::1",), "responds": True}),
    ("cgnat", PROXIED | {"resolved": ("2a00::1",), "router_address": SHARED}),
    ("open", {"responds": True, "router_address": "192.168.0.2"}),
    ("open", PROXIED | {"router_address": OURS}),
    ("tunnel", PROXIED | {"router_address": SHARED}),
    ("tunnel", PROXIED | {"stun_address": OTHER}),
    ("tunnel", {"has_tunnel": True, "router_address": SHARED}),
    ("tunnel", {"host": "pi.example.ts.net"}),
]


@pytest.mark.parametrize(("expected", "changes"), CASES)
def test_each_obstacle_is_named_with_its_steps(expected: str, changes: dict[str, Any]):
    facts = replace(AT_HOME, **changes)
    finding = explain(facts)
    assert diagnose(facts) == finding.subject == expected
    assert bool(finding.todo) == (
        expected not in ("local", "open", "tunnel" if facts.responds else "")
    )


def test_port_mapping_is_off_and_out_of_reach_of_the_api():
    assert not Config().network.port_mapping
    assert "network.port_mapping" not in EDITABLE_SETTINGS


def test_an_untested_tunnel_is_not_reported_as_down():
    assert "wasn't tested" in explain(NetworkFacts(local_address="", has_tunnel=True)).text


@pytest.mark.parametrize("tunnel", [False, True])
def test_media_ports_must_be_open_only_without_a_tunnel(tunnel: bool):
    config = Config(network=NetworkConfig(tunnel=tunnel))
    (finding,) = check_ports(config, [MediaRoute(protocol="udp", host="127.0.0.1", port=8080)])
    assert ("must be open" in finding.text) != tunnel


def test_a_tunnel_needs_no_public_media_address():
    config = Config(network=NetworkConfig(tunnel=True))
    assert check_addresses(config, [MediaRoute("udp", LAN, 8080)])[0].state == "ok"


async def test_leftovers_cause_a_warning_if_mapping_is_off(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
):
    path = tmp_path / NETWORK_STATUS_FILE
    path.write_text(f'{{"public_address": "{OURS}", "owned": [["TCP", 443, "{LAN}"]]}}')
    async with monitor.monitor_network(Config(server=ServerConfig(data=tmp_path)), (), ()):
        assert read_network_status(path) == NetworkStatus(owned=(("TCP", 443, LAN),))
    assert read_network_status(path).owned
    assert "may remain" in caplog.text


def test_only_sockets_that_face_the_router_are_mapped():
    tcp = [("::", 443), ("127.0.0.1", 8080), ("10.8.0.1", 8443), (LAN, 0)]
    assert monitor.select_ports(tcp, [(LAN, 443)], LAN) == [("TCP", 443), ("UDP", 443)]


def select_bot_address(config: Config, ip: str) -> str:
    return MediaAddresses(config, "::", lambda _: None).select(VoiceClientInfo(ip, "")).host


async def test_remote_bots_get_the_current_address(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(monitor, "POLL_INTERVAL_S", 0.01)
    transport, stun = await asyncio.get_running_loop().create_datagram_endpoint(
        FakeStunServer, local_addr=("127.0.0.1", 0)
    )
    voice = VoiceConfig(stun=f"127.0.0.1:{transport.get_extra_info('sockname')[1]}")
    config, bot = Config(server=ServerConfig(data=tmp_path), voice=voice), "11.0.0.1"
    with closing(transport):
        async with monitor.monitor_network(config, (), ()):
            for address in (OURS, OTHER):
                stun.seen = address, 1
                await wait_until(lambda: select_bot_address(config, bot) == stun.seen[0])
            assert select_bot_address(config, LAN) == ""
            fixed = replace(config, voice=replace(voice, addresses=(MediaAddress(OURS),)))
            assert select_bot_address(fixed, bot) == OURS
    assert select_bot_address(config, bot) == ""
