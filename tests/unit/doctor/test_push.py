"""The findings of `hearth doctor push` about settings, and the contact for push services."""

import json
from pathlib import Path

import pytest

from hearth.commands.doctor.push import check_account, check_contact, check_devices, check_https
from hearth.config import load
from hearth.server.notifications.push import get_push_contact
from tests.support.fakes.push_service import FakeFcm


@pytest.mark.parametrize(
    ("url", "contact"),
    [
        ("https://chat.example.org", "https://chat.example.org"),
        # Push services refuse a port.
        ("https://chat.example.org:8443", "https://chat.example.org"),
        ("http://chat.example.org", None),
        ("https://192.0.2.1", None),
        ("https://[2001:db8::1]", None),
        ("https://localhost", None),
        ("https://chat.lan", None),
    ],
)
def test_a_domain_with_https_is_a_contact(url: str, contact: str | None) -> None:
    assert get_push_contact(load(None, {"HEARTH_HTTP_PUBLIC_URL": url})) == contact
    mail = {"HEARTH_HTTP_PUBLIC_URL": url, "HEARTH_PUSH_CONTACT": "ann@example.org"}
    assert get_push_contact(load(None, mail)) == "mailto:ann@example.org"


def test_missing_https_and_contact_are_reported() -> None:
    assert [finding.state for finding in check_https(load(None, {}))] == ["warning"]
    assert check_https(load(None, {"HEARTH_HTTP_PUBLIC_URL": "https://chat.example.org"})) == []
    assert [finding.state for finding in check_contact(None)] == ["warning"]
    assert [finding.state for finding in check_contact("mailto:ann@example.org")] == ["ok"]


def test_a_wrong_service_account_is_reported(tmp_path: Path) -> None:
    file = tmp_path / "account.json"
    config = load(None, {"HEARTH_PUSH_FCM_ACCOUNT": str(file)})

    def found() -> tuple[str, str]:
        (finding,) = check_account(config)
        return finding.state, finding.text

    assert check_account(load(None, {})) == []
    assert found() == ("trouble", f"{file} cannot be used: No such file or directory.")
    account = FakeFcm(set()).account("https://oauth2.example.org")
    for wrong in ("", "{}", json.dumps({**account, "private_key": "x"})):
        file.write_text(wrong)
        assert found() == ("trouble", f"{file} cannot be used: it is not a service account.")
    file.write_text(json.dumps(account))
    assert found() == ("ok", "Apps in project den can register.")


def test_each_result_says_what_to_do() -> None:
    assert [item.state for item in check_devices("ann", [])] == ["trouble"]
    base = {"name": "phone", "provider": "gcm", "reason": "No."}
    results = ("sent", "gone", "later", "refused")
    found = check_devices("ann", [{**base, "result": result} for result in results])
    assert [item.state for item in found] == ["ok", "trouble", "trouble", "trouble"]
    assert len({item.todo for item in found}) == 4
