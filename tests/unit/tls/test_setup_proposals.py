"""What the setup page proposes for each way of reaching it, and what the log says."""

import os
from pathlib import Path

import pytest

from hearth.commands.config import load_config
from hearth.config import Config, container_proxy, derived
from hearth.net.proxies import TrustedProxies
from hearth.server.tls import setup_choices, setup_code
from hearth.server.tls.https import create_trust_page
from hearth.server.tls.setup_choices import (
    InvalidChoiceError,
    SetupMode,
    SetupPlanner,
    store_choice,
)
from hearth.server.tls.setup_visit import read_visit
from tests.support.setup_server import setup_links

NAS, INNER, BRIDGE = "192.168.1.5", "172.18.0.2", "172.18.0.0/16"
HOST, NEIGHBORS = {"172.18.0.1", "10.89.0.1", INNER}, {"172.18.0.3", "172.18.9.9"}
PEERS = {*HOST, *NEIGHBORS, "10.89.0.7", "192.168.1.9", "192.168.1.10"}
DOMAIN = "chat.example.org"
FORWARDED = {"X-Forwarded-For": "203.0.113.9"}


@pytest.fixture(autouse=True)
def container(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("container", "oci")
    monkeypatch.setenv("HEARTH_SERVER_DATA", str(tmp_path))
    monkeypatch.setattr(setup_choices, "local_ipv4", lambda: INNER)
    monkeypatch.setattr(setup_choices, "wildcard_host", lambda: "::")
    monkeypatch.setattr(container_proxy, "interface_addresses", lambda: [INNER])
    for module in (setup_choices, setup_code, derived):
        monkeypatch.setattr(module, "container_networks", lambda: ["10.89.0.0/24", BRIDGE])


def opened_at(origin: str, peer: str = "172.18.0.1", **headers: str) -> SetupPlanner:
    visit = read_visit(origin, peer, 8080, headers, has_tls=False)
    return SetupPlanner(load_config(None, None), (80, 443, 8080), visit)


def confirm(planner: SetupPlanner, mode: SetupMode, host: str = "") -> Config:
    proposal = planner.propose(mode)
    values = planner.build_values(
        mode, host or proposal.host, proposal.voice_addresses, proposal.voice_port
    )
    store_choice(load_config(None, None), values)
    return load_config(None, None)


def trusted_peers(config: Config) -> set[str]:
    return set(filter(TrustedProxies(config.http.trusted_proxies).trusts, PEERS))


@pytest.mark.parametrize(
    ("origin", "mode", "typed", "url", "voice_port"),
    [
        (f"http://{NAS}:30180", "home", "", f"https://{NAS}:30180", 30180),
        (f"http://{NAS}:8080", "home", "", f"https://{NAS}:8080", None),
        (f"http://{NAS}", "home", "", f"https://{NAS}:80", 80),
        ("http://[fd00::5]:30180", "home", "", "https://[fd00::5]:30180", 30180),
        ("http://tower:30180", "home", NAS, f"https://{NAS}:30180", 30180),
        ("http://localhost:3000", "local", "", "http://localhost:3000", 3000),
        ("http://203.0.113.7:8080", "domain", DOMAIN, f"https://{DOMAIN}", None),
        (f"https://{DOMAIN}", "proxy", "", f"https://{DOMAIN}", None),
        (f"https://{NAS}:5001", "proxy", "", f"https://{NAS}:5001", None),
    ],
)
def test_a_container_needs_one_port(
    origin: str, mode: SetupMode, typed: str, url: str, voice_port: int | None
) -> None:
    planner = opened_at(origin)
    assert planner.suggest_mode() == mode
    config = confirm(planner, mode, typed)
    assert (config.http.public_url, config.voice.public_port) == (url, voice_port)
    assert config.http.listen[0].endswith(":8080")
    assert INNER not in config.voice.addresses
    if config.tls.names:
        assert derived.get_shared_addresses(config) == {"[::]:8080"}


def test_voice_entries_are_cleaned_and_checked() -> None:
    planner = opened_at(f"http://{NAS}:30180")
    values = planner.build_values("domain", DOMAIN, [f"https://{DOMAIN}/", NAS], 30181)
    assert values["voice"] == {
        "addresses": [DOMAIN, NAS],
        "public_port": 30181,
        "public_tcp_port": 30180,
    }
    with pytest.raises(InvalidChoiceError, match="voice_address"):
        planner.build_values("home", NAS, ["a!b"])


def test_scripts_and_ssh_tunnels_get_the_usual_ports(monkeypatch: pytest.MonkeyPatch) -> None:
    assert confirm(opened_at(""), "home", NAS).http.listen == ("[::]:443",)
    monkeypatch.setattr(setup_code, "in_container", lambda: False)
    config = confirm(opened_at("http://localhost:9000"), "home")
    assert (config.http.public_url, config.voice) == (f"https://{INNER}", Config().voice)


@pytest.mark.parametrize(
    ("peer", "headers", "trusted"),
    [
        ("172.18.0.3", FORWARDED, NEIGHBORS),
        ("172.18.0.1", FORWARDED, HOST),
        (INNER, FORWARDED, HOST),
        ("192.168.1.9", FORWARDED, {"192.168.1.9"}),
        ("fd00::9", FORWARDED, set[str]()),
        ("172.18.0.3", {}, set[str]()),
    ],
)
def test_only_a_confirmed_proxy_is_trusted(
    peer: str, headers: dict[str, str], trusted: set[str]
) -> None:
    planner = opened_at(f"https://{DOMAIN}", peer, **headers)
    assert trusted_peers(confirm(planner, "proxy")) == trusted
    assert confirm(planner, "home", NAS).http.trusted_proxies == ()


def test_an_unseen_proxy_can_be_on_any_of_the_networks() -> None:
    config = confirm(opened_at(""), "proxy", DOMAIN)
    assert trusted_peers(config) == {*HOST, *NEIGHBORS, "10.89.0.7"}


def test_trust_follows_a_recreated_network(monkeypatch: pytest.MonkeyPatch) -> None:
    confirm(opened_at(f"https://{DOMAIN}", "10.89.0.7", **FORWARDED), "proxy")
    for networks, trusted in (([BRIDGE], NEIGHBORS), ([INNER], set[str]())):
        monkeypatch.setattr(derived, "container_networks", networks.copy)
        assert trusted_peers(load_config(None, None)) == trusted


def test_a_domain_that_carries_no_media_is_no_voice_address() -> None:
    origin = f"https://{DOMAIN}"
    assert opened_at(origin).propose("proxy").voice_follows_host
    assert not opened_at(origin).propose("tunnel").voice_follows_host
    assert not opened_at(origin, **{"CF-Ray": "1"}).propose("proxy").voice_follows_host


def test_a_later_domain_keeps_the_published_port(monkeypatch: pytest.MonkeyPatch) -> None:
    before = confirm(opened_at(f"http://{NAS}:30180"), "home")
    monkeypatch.setenv("HEARTH_TLS_NAMES", DOMAIN)
    config = load_config(None, None)
    assert (config.http.public_url, config.voice) == (f"https://{DOMAIN}", before.voice)
    assert derived.get_shared_addresses(config) == {"[::]:8080"}
    assert not config.tls.uses_local_ca


def test_a_new_public_url_moves_a_home_server(monkeypatch: pytest.MonkeyPatch) -> None:
    confirm(opened_at(f"http://{NAS}:30180"), "home")
    monkeypatch.setenv("HEARTH_HTTP_PUBLIC_URL", "https://10.0.0.7:9000")
    config = load_config(None, None)
    assert config.tls.hosts == ("10.0.0.7", NAS)
    assert create_trust_page(config).url == "http://10.0.0.7:9000/trust"


@pytest.mark.parametrize("typed", [f"{NAS}:0", f"{NAS}:70000", f"a@{NAS}", f"{NAS}/chat", "[", ""])
def test_invalid_addresses_are_refused(typed: str) -> None:
    with pytest.raises(InvalidChoiceError, match="home"):
        opened_at("").build_values("home", typed)


@pytest.mark.parametrize("networks", [[BRIDGE], []])
def test_scripts_find_working_links(monkeypatch: pytest.MonkeyPatch, networks: list[str]) -> None:
    monkeypatch.setattr(setup_code, "container_networks", networks.copy)
    text = setup_code.format_instructions(load_config(None, None), "CODE", INNER)
    assert setup_links(text) == [f"http://{INNER}:8080/setup#CODE"]
    assert " http://127.0.0.1:8080/#claim=CODE\n" in text
    assert ("another device" in text) == (not networks)


def test_the_journal_is_named_only_if_it_gets_the_output(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("JOURNAL_STREAM", "0:0")
    assert setup_code.detect_log_location() == "container"
    monkeypatch.setenv("JOURNAL_STREAM", f"{os.fstat(2).st_dev}:{os.fstat(2).st_ino}")
    assert setup_code.detect_log_location() == "journal"
