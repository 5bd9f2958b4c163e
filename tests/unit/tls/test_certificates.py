"""Rules around HTTPS: the own authority, times of renewals, settings, and the doctor's check."""

import errno
import ssl
import time
from contextlib import suppress
from pathlib import Path
from unittest.mock import Mock

import msgspec
import pytest
from click import ClickException

from hearth.commands.config import report_errors
from hearth.commands.doctor.tls import check_certificate, check_tls
from hearth.commands.setup_page import should_offer_setup
from hearth.config import Config, ConfigError, load
from hearth.config.load import apply_setup_choice, build_config, read_values
from hearth.net.bot_relay import issuer as relay_issuer
from hearth.net.tls import x509_util
from hearth.net.tls.acme import AcmeError
from hearth.net.tls.certificate import CertificateError, ServerCertificate
from hearth.net.tls.local_ca import LocalCa
from hearth.net.tls.renewal import FAILURE_FILE, RenewalFailure, renewal_time, retry_delay
from hearth.net.tls.validity import MIN_WALL, Validity
from hearth.server.tls.setup_choices import (
    InvalidChoiceError,
    SetupPlanner,
    infer_choice,
    store_choice,
)
from hearth.util.atomic_write import write_atomically
from hearth.util.hosts import is_private
from tests.support.harness import reserve_port

DAY_S = 86_400


def shake_hands(root: Path, both: Path, host: str) -> None:
    """Let OpenSSL verify a certificate. Raises SSLCertVerificationError."""
    serving = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    serving.load_cert_chain(both)
    up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = ssl.create_default_context(cafile=root).wrap_bio(down, up, server_hostname=host)
    for side in (client, serving.wrap_bio(up, down, server_side=True)):
        with suppress(ssl.SSLWantReadError):
            side.do_handshake()
    client.do_handshake()


@pytest.mark.parametrize(
    ("host", "permitted"),
    [
        ("192.168.7.7", True),
        ("fd00::7", True),
        ("other.local", True),
        ("bank.example.org", False),
        ("plan", False),
        ("lan.example.org", False),
        ("203.0.113.7", False),
        ("2001:db8::7", False),
    ],
)
def test_the_own_authority_vouches_for_private_hosts_only(
    tmp_path: Path, host: str, permitted: bool
) -> None:
    root, both = tmp_path / "root.pem", tmp_path / "both.pem"
    authority = LocalCa.create(root, "chat.lan")
    both.write_bytes(b"".join(authority.issue([host])))
    assert is_private(host) == permitted
    if permitted:
        shake_hands(root, both, host)
    else:
        with pytest.raises(ssl.SSLCertVerificationError, match="permitted subtree"):
            shake_hands(root, both, host)


def test_a_damaged_authority_is_never_replaced(tmp_path: Path) -> None:
    root = tmp_path / "root.pem"
    assert LocalCa.read(root) is None
    LocalCa.create(root, "chat.lan")
    root.with_suffix(".key").write_text("")
    with pytest.raises(CertificateError, match="Restore both"):
        LocalCa.read(root)
    root.with_suffix(".key").unlink()
    with pytest.raises(CertificateError, match="Restore both"):
        LocalCa.read(root)


def test_a_renewal_is_due_in_the_window_or_at_half_time() -> None:
    assert renewal_time(0, 90, None, 123) == 45
    assert [renewal_time(0, 90, (58, 60), serial) for serial in (0, 2500)] == [58, 59]
    assert renewal_time(0, 90, (100, 200), 123) == 75


@pytest.mark.parametrize(
    ("days", "warning_days"), [(0.5, 0.125), (6, 1.5), (45, 11.25), (90, 14), (3650, 14)]
)
def test_the_expiry_warning_fits_the_lifetime(days: float, warning_days: float) -> None:
    validity = Validity(MIN_WALL, MIN_WALL + days * DAY_S)
    first = validity.end - warning_days * DAY_S
    assert [validity.describe_problem(wall) for wall in (0, MIN_WALL, first)] == [None] * 3
    assert "expires on" in (validity.describe_problem(first + 1) or "")
    assert "expired on" in (validity.describe_problem(validity.end) or "")


def test_the_doctor_accepts_a_new_short_lived_certificate(tmp_path: Path) -> None:
    file = tmp_path / "both.pem"
    authority = LocalCa.generate("chat.lan", private_only=True)
    file.write_bytes(b"".join(authority.issue(["chat.lan"], x509_util.valid_for(6))))
    config = settings(tmp_path, HEARTH_TLS_CERTIFICATE=str(file), HEARTH_TLS_KEY=str(file))
    for days, warns in ((0, False), (4, True)):
        findings = check_certificate(config, time.time() + days * DAY_S)
        assert any("expires" in finding.text for finding in findings) == warns


def test_a_certificate_that_was_unreadable_is_loaded_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    file = tmp_path / "both.pem"
    authority = LocalCa.generate("chat.lan", private_only=True)
    file.write_bytes(b"".join(authority.issue(["chat.lan"])))
    served = ServerCertificate(file, file)
    old = served.validity
    file.write_bytes(b"".join(authority.issue(["chat.lan"], x509_util.valid_for(6))))
    with monkeypatch.context() as patch:  # Permissions don't stop root, which may run this test.
        patch.setattr(Path, "read_bytes", Mock(side_effect=PermissionError(13, "Denied")))
        for _ in range(3):
            served.refresh()
    assert (served.validity, caplog.text.count("cannot be read")) == (old, 1)
    served.refresh()
    assert served.validity != old
    assert served.load_error is None


def test_the_relay_replaces_an_identity_from_a_wrong_clock(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "relay.pem"
    future = Validity(time.time() + 3650 * DAY_S, time.time() + 7300 * DAY_S)
    with monkeypatch.context() as patch:
        patch.setattr(relay_issuer, "root_validity", lambda: future)
        misdated = relay_issuer._ensure_identity(file)
    root = relay_issuer._ensure_identity(file)
    assert root != misdated
    for wall in (0.0, future.begin):
        monkeypatch.setattr(time, "time", Mock(return_value=wall))
        assert relay_issuer._ensure_identity(file) == root


def test_pauses_grow_and_stay_below_the_limit_for_failed_validations() -> None:
    pauses = [retry_delay(count, validation=False) for count in (1, 2, 3, 100_000)]
    assert pauses == [60, 120, 240, 6 * 3600]
    assert retry_delay(1, validation=True) + retry_delay(2, validation=True) >= 3600
    assert retry_delay(1, validation=False, retry_after_s=9000) == 9000
    assert retry_delay(1, validation=False, retry_after_s=1e30) == DAY_S


def test_texts_of_an_authority_stay_text() -> None:
    assert str(AcmeError("no\n\x1b[2Jway")) == "no [2Jway"


def test_names_are_enough() -> None:
    config = load(None, {"HEARTH_TLS_NAMES": "Chat.Example.org."})
    (listen,) = config.http.listen
    assert listen in ("[::]:443", "0.0.0.0:443")
    assert config.tls.redirect == (listen.replace("443", "80"),)
    assert (config.http.public_url, config.tls.uses_local_ca) == ("https://chat.example.org", False)
    config = load(None, {"HEARTH_TLS_NAMES": "fd00::5", "HEARTH_HTTP_LISTEN": "[fd00::5]:8443"})
    assert (config.http.public_url, config.tls.uses_local_ca) == ("https://[fd00::5]:8443", True)
    assert config.tls.redirect == ()


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ('names = ["*.example.org"]', "must be a domain"),
        ('names = ["1.2.3"]', "must be a domain"),
        ('names = ["a.lan", "example.org"]', "No CA issues a certificate for both"),
        ('names = ["example.org"]\nissuer = "own"', "cannot issue a certificate for example.org"),
        ('names = ["a.lan"]\ncertificate = "a"\nkey = "b"', "both set"),
        ('redirect = ["[::]:80"]', "requires tls.names"),
        ('acme_directory = "http://ca.lan/dir"', "begins with https://"),
    ],
)
def test_impossible_names_are_rejected(tmp_path: Path, text: str, said: str) -> None:
    (tmp_path / "config.toml").write_text(f"[tls]\n{text}")
    with pytest.raises(ConfigError, match=said):
        load(tmp_path / "config.toml", {})


def settings(data: Path, **env: str) -> Config:
    return build_config(
        apply_setup_choice(read_values(None, {"HEARTH_SERVER_DATA": str(data), **env}))
    )


@pytest.mark.parametrize(
    ("env", "file", "offered"),
    [
        ({}, None, True),
        ({"HEARTH_SERVER_NAME": "Den"}, "lock", True),
        ({}, "metadata.db", False),
        ({}, "metadata.postgresql", False),
        ({"HEARTH_HTTP_LISTEN": "127.0.0.1:8080"}, None, False),
        ({"HEARTH_HTTP_LISTEN": "127.0.0.1:8080"}, "setup.pending", False),
        ({"HEARTH_HTTP_PUBLIC_URL": "https://chat.example.org"}, None, False),
        ({"HEARTH_HTTP_TRUSTED_PROXIES": "127.0.0.1"}, None, False),
        ({"HEARTH_TLS_CERTIFICATE": "a", "HEARTH_TLS_KEY": "b"}, None, False),
        ({"HEARTH_STORAGE_METADATA": "postgresql://db/hearth"}, None, False),
        ({"HEARTH_SETUP_ENABLED": "false"}, None, False),
    ],
)
def test_only_a_new_server_without_addresses_has_a_setup_page(
    tmp_path: Path, env: dict[str, str], file: str | None, offered: bool
) -> None:
    if file is not None:
        (tmp_path / file).touch()
    assert should_offer_setup(settings(tmp_path, **env), read_values(None, env)) == offered


def test_choices_become_settings_below_those_of_the_operator(tmp_path: Path) -> None:
    port = reserve_port()
    local = {"HEARTH_SETUP_HOST": "127.0.0.1", "HEARTH_SETUP_HTTPS_PORT": str(port)}
    config = settings(tmp_path, **local, HEARTH_SETUP_HTTP_PORT=str(reserve_port()))
    choices = SetupPlanner(config, ())
    for way, host in (("domain", "chat.lan"), ("address", "192.168.1.5")):
        with pytest.raises(InvalidChoiceError, match="private"):
            choices.build_values(way, host)

    store_choice(config, choices.build_values("address", "203.0.113.7"))
    chosen = settings(tmp_path)
    assert infer_choice(chosen) == ("address", "203.0.113.7")
    assert chosen.http.public_url == f"https://203.0.113.7:{port}"
    assert chosen.voice.addresses == ("203.0.113.7", "127.0.0.1")
    explicit = settings(tmp_path, HEARTH_HTTP_LISTEN="127.0.0.1:1")
    assert (explicit.tls, explicit.voice) == (Config().tls, Config().voice)

    store_choice(config, choices.build_values("proxy", "chat.example.org"))
    chosen = settings(tmp_path, HEARTH_VOICE_UDP="127.0.0.1:5")
    assert infer_choice(chosen) == ("proxy", "chat.example.org")
    assert (chosen.http.listen, chosen.voice.udp) == (("127.0.0.1:8080",), "127.0.0.1:5")
    assert chosen.http.trusted_proxies == ("127.0.0.1", "::1")


@pytest.mark.parametrize(
    ("host", "address"), [("localhost", "127.0.0.1"), ("127.0.0.1", "127.0.0.1"), ("::1", "[::1]")]
)
def test_a_choice_for_this_machine_opens_nothing_to_others(
    tmp_path: Path, host: str, address: str
) -> None:
    values = SetupPlanner(settings(tmp_path), (443, 80)).build_values("home", host)
    assert values["http"]["listen"] == [f"{address}:443"]
    assert values["tls"]["redirect"] == [f"{address}:80"]
    assert "voice" not in values


def test_the_doctor_tells_why_a_renewal_failed(tmp_path: Path) -> None:
    config = settings(tmp_path, HEARTH_TLS_NAMES="chat.lan")
    assert [finding.state for finding in check_tls(config)] == ["trouble"]
    issued = LocalCa.create(tmp_path / "root.pem", "chat.lan").issue(["chat.lan"])
    write_atomically(tmp_path / "tls" / "server.pem", b"".join(issued), make_dir=True)
    assert [finding.state for finding in check_tls(config)] == ["ok"]
    failure = RenewalFailure("Nobody answers.", "Open the port.", 1, time.time(), 60)
    write_atomically(tmp_path / FAILURE_FILE, msgspec.json.encode(failure), make_dir=True)
    (found,) = check_tls(config)
    assert found.state == "warning"
    assert "Nobody answers." in found.text
    assert found.todo.startswith("Open the port.")
    assert check_tls(settings(tmp_path, HEARTH_TLS_NAMES="new.lan"))[0].state == "trouble"


def test_a_port_that_only_root_may_open_has_a_remedy(tmp_path: Path) -> None:
    config = settings(tmp_path, HEARTH_HTTP_LISTEN="127.0.0.1:443")
    with pytest.raises(ClickException, match="ip_unprivileged_port_start"), report_errors(config):
        raise OSError(errno.EACCES, "Permission denied", "127.0.0.1:443")
