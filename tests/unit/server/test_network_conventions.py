"""Settings follow the usual conventions, or the server names the one that is missing."""

import pytest
from multidict import CIMultiDict

from hearth.commands.config import load_config
from hearth.config import load
from hearth.config.stored_settings import apply_stored
from hearth.net.proxies import TrustedProxies
from hearth.server.operator.proxy_alert import (
    FIRST_ALERT_REQUESTS,
    REPEAT_ALERT_REQUESTS,
    UntrustedProxyAlert,
)


@pytest.mark.parametrize(
    ("values", "tls"),
    [
        ({"mail.port": 465}, "tls"),
        ({"mail.port": 587}, "starttls"),
        ({"mail.port": 465, "mail.tls": "starttls"}, "starttls"),
    ],
)
def test_the_mail_port_implies_its_encryption(values, tls):
    given = {name: str(value) for name, value in values.items()}
    assert load(None, {}, given).mail.tls == tls
    assert apply_stored(load(None, {}), values)[0].mail.tls == tls


@pytest.mark.parametrize("variable", ["HTTPS_PROXY", "http_proxy", "ALL_PROXY"])
def test_an_ignored_proxy_variable_is_named_without_its_value(monkeypatch, tmp_path, variable):
    def read_warnings():
        return [
            text for text in load_config(None, str(tmp_path)).source.warnings if variable in text
        ]

    monkeypatch.setenv(variable, "http://ann:hunter2@proxy.example")
    [warning] = read_warnings()
    assert "outside.proxy" in warning
    assert "hunter2" not in warning
    monkeypatch.setenv("HEARTH_OUTSIDE_PROXY", "http://proxy.example")
    assert read_warnings() == []


@pytest.mark.parametrize(
    ("peer", "forwarded", "entry"),
    [
        ("127.0.0.1", "198.51.100.1", "127.0.0.1"),
        ("", "198.51.100.1", "unix"),
        ("10.0.0.1", "198.51.100.1, 172.18.0.2", "172.18.0.2"),
        ("127.0.0.1", None, None),
        ("10.0.0.1", "192.168.1.5", None),
        ("10.0.0.1", "10.9.9.9, 198.51.100.1", None),
        ("198.51.100.1", "10.9.9.9", None),
    ],
)
def test_only_a_local_untrusted_proxy_raises_an_alert(peer, forwarded, entry):
    alerts = []
    proxies = TrustedProxies(["10.0.0.1"], on_untrusted=UntrustedProxyAlert(alerts.append).record)
    headers = CIMultiDict({"X-Forwarded-For": forwarded} if forwarded else {})
    for _ in range(FIRST_ALERT_REQUESTS - 1):
        proxies.client_ip(peer, headers)
    assert alerts == []
    for _ in range(REPEAT_ALERT_REQUESTS + 1):
        proxies.client_ip(peer, headers)
    named = [f'add "{entry}" to http.trusted_proxies' in alert.remedy for alert in alerts]
    assert named == ([True, True] if entry else [])
