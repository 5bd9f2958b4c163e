"""The findings of `hearth doctor` about addresses, ports, the clock and certificates."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from hearth.commands.doctor.clock import check_clock
from hearth.commands.doctor.tls import check_certificate
from hearth.commands.doctor.voice import check_addresses, check_endpoint, check_ports, check_routes
from hearth.config import Config, HttpConfig, Ip, TlsConfig, VoiceConfig
from hearth.core.voice.ports import MediaRoute

NOW = datetime(2026, 11, 28, tzinfo=UTC)


def ways(*hosts: str, udp: int = 8080, tcp: int = 8080) -> list[MediaRoute]:
    found = [MediaRoute("udp", host, udp) for host in hosts]
    return found + [MediaRoute("tcp", host, tcp) for host in hosts if tcp]


def make_config(origin: str | None = "https://chat.example.org", **voice: object) -> Config:
    return Config(http=HttpConfig(public_url=origin), voice=VoiceConfig(**voice))  # pyright: ignore[reportArgumentType]


@pytest.mark.parametrize(
    ("origin", "state"),
    [
        ("https://chat.example.org", "ok"),
        ("https://localhost:8443", "ok"),
        (None, "ok"),
        ("https://198.41.0.4", "warning"),
        ("https://192.168.1.5", "ok"),
        ("https://[2001:db8::1]:8443", "warning"),
        ("http://127.0.0.1:8080", "warning"),
    ],
)
def test_the_voice_endpoint_should_have_a_host_name(origin: str | None, state: str) -> None:
    (found,) = check_endpoint(make_config(origin))
    assert found.state == state
    assert ("JDA rejects" in found.text) == (state == "warning")


def test_ports() -> None:
    (well,) = check_ports(make_config(), ways("198.41.0.4"))
    assert well.state == "ok"
    assert "UDP 8080 and TCP 8080" in well.text
    (taken,) = check_ports(make_config(), ways("198.41.0.4", udp=40_000))
    assert taken.state == "trouble"
    # Ports that the operator configured need no advice.
    assert check_ports(make_config(udp="0.0.0.0:9000"), ways("::1", udp=9000))[0].state == "ok"


@pytest.mark.parametrize(
    ("hosts", "origin", "state"),
    [
        (["198.41.0.4", "10.0.0.7"], "https://chat.example.org", "ok"),
        (["10.0.0.7", "127.0.0.1"], "https://chat.example.org", "trouble"),
        (["10.0.0.7", "127.0.0.1"], "https://chat.lan", "ok"),
        (["10.0.0.7", "127.0.0.1"], "https://chat.home.arpa", "ok"),
        (["10.0.0.7", "127.0.0.1"], "https://10.0.0.7", "ok"),
        (["10.0.0.7", "127.0.0.1"], "https://198.41.0.4", "trouble"),
        (["127.0.0.1"], "https://chat.lan", "trouble"),
        (["10.0.0.7", "127.0.0.1"], None, "warning"),
        (["127.0.0.1"], "https://chat.example.org", "trouble"),
        (["127.0.0.1", "::1"], None, "warning"),
    ],
)
def test_addresses(hosts: list[str], origin: str | None, state: str) -> None:
    (found,) = check_addresses(make_config(origin), ways(*hosts))
    assert found.state == state
    assert bool(found.todo) == (state != "ok")


def test_the_stun_server_reports_the_public_address() -> None:
    asks = make_config(None, stun="stun.example.org:3478")
    for hosts, state in ((["127.0.0.1"], "trouble"), (["198.41.0.4", "10.0.0.7"], "ok")):
        (found,) = check_addresses(asks, ways(*hosts))
        assert found.state == state


def test_each_route_is_reported() -> None:
    near, far = MediaRoute("udp", "10.0.0.7", 1), MediaRoute("tcp", "2001:db8::7", 2)
    found = check_routes([(near, 1.5), (near, "no answer came"), (far, "no route")], {"10.0.0.7"})
    assert [item.state for item in found] == ["ok", "trouble", "warning"]
    assert "TCP [2001:db8::7]:2 is unreachable from here: no route." in found[2].text


def test_a_wrong_clock_is_reported() -> None:
    assert check_clock(None, 5_000, True)[0].state == "ok"
    assert check_clock(5_900, 5_000, None)[0].state == "ok"
    assert check_clock(5_000, 5_000, False)[0].state == "warning"
    (late,) = check_clock(3_605_000, 5_000, True)
    assert late.state == "trouble"
    assert "3600 s behind" in late.text


def certified(folder: Path, begins: int, ends: int, *names: str) -> Config:
    """Return settings with a self-signed certificate that ends after this many days."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "test")])
    created = (
        x509.CertificateBuilder(name, name, key.public_key(), 7)
        .not_valid_before(NOW + timedelta(days=begins))
        .not_valid_after(NOW + timedelta(days=ends))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(n) for n in names]), False)
        .sign(key, hashes.SHA256())
    )
    file = folder / "certificate.pem"
    file.write_bytes(created.public_bytes(serialization.Encoding.PEM))
    http = HttpConfig(public_url="https://chat.example.org")
    return Config(http=http, tls=TlsConfig(certificate=file, key=file))


@pytest.mark.parametrize(
    ("begins", "ends", "name", "states"),
    [
        (-1, 90, "chat.example.org", ["warning"]),
        (-1, 90, "*.example.org", ["warning"]),
        (-1, 90, "*.chat.example.org", ["trouble", "warning"]),
        (-1, 3, "chat.example.org", ["warning"]),
        (-87, 3, "chat.example.org", ["warning", "warning"]),
        (-9, -1, "chat.example.org", ["trouble", "warning"]),
        (1, 90, "CHAT.example.org", ["trouble", "warning"]),
        (1, 90, "example.org", ["trouble", "trouble", "warning"]),
    ],
)
def test_certificates_are_checked(
    tmp_path: Path, begins: int, ends: int, name: str, states: list[str]
) -> None:
    """The last warning says that the certificate is self-signed."""
    found = check_certificate(certified(tmp_path, begins, ends, name), NOW.timestamp())
    assert [item.state for item in found] == states
    assert "does not trust" in found[-1].text


@pytest.mark.parametrize(
    ("http", "state"),
    [
        (HttpConfig(), "warning"),
        (HttpConfig(listen=("0.0.0.0:8080",)), "trouble"),
        (HttpConfig(listen=("[::1]:8080", "unix:/run/x")), "warning"),
        (HttpConfig(public_url="https://chat.example.org"), "ok"),
        (HttpConfig(listen=("198.41.0.4:8080",), public_url="http://chat.example.org"), "trouble"),
    ],
)
def test_a_missing_certificate_is_reported(http: HttpConfig, state: str) -> None:
    assert [finding.state for finding in check_certificate(Config(http=http), 0)] == [state]


def test_unreadable_certificate_files_are_reported(tmp_path: Path) -> None:
    for file in (tmp_path / "missing", tmp_path):
        settings = Config(tls=TlsConfig(certificate=file, key=file))
        assert check_certificate(settings, 0)[0].state == "trouble"
    assert (
        check_addresses(make_config(addresses=(Ip("198.41.0.4"),)), ways("198.41.0.4"))[0].todo
        == ""
    )


def test_closed_media_routes_behind_a_tunnel_are_one_warning():
    results = [(route, "no answer came") for route in ways("198.41.0.4")]
    (finding,) = check_routes(results, (), tunnel=True)
    assert finding.state == "warning"
    assert "UDP 198.41.0.4:8080, TCP 198.41.0.4:8080" in finding.text
