"""Devices for notifications: they belong to a login, and their addresses stay secret."""

import base64
from typing import Any

from msgspec import Struct

from hearth.actions.notifications.push.devices import delete_device, load_devices
from hearth.actions.notifications.push.vapid import vapid_public_key
from hearth.core.errors import INVALID_FORM
from hearth.core.notifications.push.models import MAX_DEVICES
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from tests.support.actions.accounts import PASSWORD, call_with_token, expect_error, log_in, register
from tests.support.actions.app import AppHarness

POINT = vapid_public_key(bytes(32))
AUTH = base64.urlsafe_b64encode(bytes(range(16))).rstrip(b"=").decode()
BROWSER = {
    "provider": "web_push",
    "token": "https://push.example.org/1",
    "keys": {"p256dh": POINT, "auth": AUTH},
    "name": "Firefox on Linux",
}


class FakeTransport(Struct):
    """A way that keeps its notices, and answers as told."""

    sent: list[tuple[Device, Notification]]
    answer: DeliveryResult

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """Keep a notice."""
        self.sent.append((device, notification))
        return self.answer


def postbox(app: AppHarness, answer: DeliveryResult | None = None) -> FakeTransport:
    """Let every provider deliver to one new way."""
    way = FakeTransport([], answer or DeliveryResult(result="sent"))
    for leader in app.leaders:
        leader.notifications.push_transports = {"web_push": way, "gcm": way}
    return way


async def user_id(app: AppHarness, token: str) -> int:
    return int((await call_with_token(app, token, "get_my_user"))["id"])


async def names(app: AppHarness, token: str) -> list[str]:
    return [
        device["name"] for device in (await call_with_token(app, token, "list_devices"))["devices"]
    ]


async def test_a_device_is_registered_once_and_found_by_its_address(app: AppHarness) -> None:
    postbox(app)
    dan, eve = await register(app, "dan"), await register(app, "eve")
    for name in ("old", "new", "new"):
        await call_with_token(app, dan, "register_device", {**BROWSER, "name": name})
    assert await names(app, dan) == ["new"]
    assert await names(app, eve) == []
    me = await user_id(app, dan)
    (device,) = await load_devices(app.leader, me)
    assert (device.address, device.key, device.auth) == (BROWSER["token"], POINT, AUTH)
    await call_with_token(app, eve, "unregister_device", BROWSER)
    assert await names(app, dan) == ["new"]
    await call_with_token(app, dan, "unregister_device", BROWSER)
    assert await names(app, dan) == []


async def test_a_browser_belongs_to_the_last_user_who_logged_in(app: AppHarness) -> None:
    postbox(app)
    dan, eve = await register(app, "dan"), await register(app, "eve")
    phone = {"provider": "gcm", "token": "of both", "name": "phone"}
    for token in (dan, eve):
        await call_with_token(app, token, "register_device", BROWSER)
        await call_with_token(app, token, "register_device", phone)
    # Apps can have several accounts at a time.
    assert await names(app, dan) == ["phone"]
    assert await names(app, eve) == ["Firefox on Linux", "phone"]


async def test_the_stored_form_hides_address_and_secret(app: AppHarness) -> None:
    dan = await register(app, "dan")
    await call_with_token(app, dan, "register_device", BROWSER)
    (stored,) = await app.leader.metadata.list_devices(await user_id(app, dan))
    assert "push.example" not in repr(stored)
    assert AUTH not in repr(stored)


async def test_a_device_ends_with_its_login(app: AppHarness) -> None:
    first = await register(app, "dan")
    await call_with_token(app, first, "register_device", BROWSER)
    second = (await log_in(app, "dan"))["token"]
    phone = {"provider": "gcm", "token": "a:b", "name": "phone"}
    await call_with_token(app, second, "register_device", phone)
    assert await names(app, first) == ["Firefox on Linux", "phone"]
    await call_with_token(app, second, "logout")
    assert await names(app, first) == ["Firefox on Linux"]


async def test_a_new_password_ends_all_devices_until_they_register_again(app: AppHarness) -> None:
    first = await register(app, "dan")
    await call_with_token(app, first, "register_device", BROWSER)
    second = (await log_in(app, "dan"))["token"]
    await call_with_token(app, second, "register_device", {"provider": "gcm", "token": "a:b"})
    body = {"password": PASSWORD, "new_password": "another horse"}
    changed = await call_with_token(app, first, "update_my_user", body)
    assert await names(app, changed["token"]) == []
    await call_with_token(app, changed["token"], "register_device", BROWSER)
    assert await names(app, changed["token"]) == ["Firefox on Linux"]
    await call_with_token(app, changed["token"], "logout")
    assert await app.leader.metadata.list_devices(int(changed["id"])) == []


async def test_one_device_too_many_replaces_the_one_unused_the_longest(app: AppHarness) -> None:
    dan = await register(app, "dan")
    for i in range(MAX_DEVICES + 1):
        phone = {"provider": "gcm", "token": f"t{i}", "name": str(i)}
        await call_with_token(app, dan, "register_device", phone)
        app.clock.seconds += 5  # Thirty registrations are allowed in a minute.
    assert await names(app, dan) == [str(i) for i in range(1, MAX_DEVICES + 1)]


async def test_wrong_addresses_and_keys_are_rejected(app: AppHarness) -> None:
    dan = await register(app, "dan")
    wrong: list[tuple[dict[str, Any], str]] = [
        ({"token": "push.example.org/1"}, "token"),
        ({"token": "ftp://push.example.org/1"}, "token"),
        ({"token": "https://ann:pass@push.example.org/1"}, "token"),
        ({"token": "https://push.example.org:99999/1"}, "token"),
        ({"token": "https://push.example.org/1\r\nX: y"}, "token"),
        ({"provider": "pigeon"}, "provider"),
        ({"keys": None}, "keys"),
        ({"keys": {"p256dh": AUTH, "auth": AUTH}}, "keys"),
        ({"keys": {"p256dh": POINT, "auth": "ä"}}, "keys"),
        ({"keys": {"p256dh": "B" + "A" * 86, "auth": AUTH}}, "keys"),
    ]
    for change, field in wrong:
        error = await expect_error(app, INVALID_FORM, dan, "register_device", {**BROWSER, **change})
        assert error.extra["errors"].keys() == {field}, change


async def test_apps_with_unified_push_can_leave_out_keys(app: AppHarness) -> None:
    postbox(app)
    dan = await register(app, "dan")
    body = {"provider": "unified_push", "token": "https://ntfy.example.org/up1?up=1"}
    await call_with_token(app, dan, "register_device", body)
    # This test's server has no way to such apps.
    assert await load_devices(app.leader, await user_id(app, dan)) == []
    (result,) = await call_with_token(app, dan, "notify_my_devices")
    assert (result["result"], "cannot reach" in result["reason"]) == ("refused", True)


async def test_a_test_notification_reports_each_device(app: AppHarness) -> None:
    way = postbox(app)
    dan = await register(app, "dan")
    assert await call_with_token(app, dan, "notify_my_devices") == []
    await call_with_token(app, dan, "register_device", BROWSER)
    (result,) = await call_with_token(app, dan, "notify_my_devices")
    assert result["result"] == "sent"
    ((device, notice),) = way.sent
    assert (device.name, notice.kind) == ("Firefox on Linux", "test")
    postbox(app, DeliveryResult(result="gone", reason="The browser has unsubscribed."))
    (result,) = await call_with_token(app, dan, "notify_my_devices")
    assert result["reason"] == "The browser has unsubscribed."
    assert await names(app, dan) == []


async def test_a_forgotten_device_can_be_forgotten_again(app: AppHarness) -> None:
    postbox(app)
    dan = await register(app, "dan")
    await call_with_token(app, dan, "register_device", BROWSER)
    (device,) = await load_devices(app.leader, await user_id(app, dan))
    await delete_device(app.leader, device)
    await delete_device(app.leader, device)
    assert await names(app, dan) == []
