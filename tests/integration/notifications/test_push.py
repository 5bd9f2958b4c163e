"""Push services: the requests that they get, and what their answers mean for a device."""

import asyncio
import json
from collections.abc import AsyncIterator
from pathlib import Path
from socket import socket
from typing import Any

import msgspec
import pytest
from aiohttp import web

from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.core.serialization import encode
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.push.client import (
    DEGRADED_THRESHOLD,
    INITIAL_BACKOFF_S,
    MAX_BACKOFF_S,
    USER_RATE,
    PushHttpClient,
)
from hearth.net.outbound.push.fcm import FcmTransport, ServiceAccount
from hearth.net.outbound.push.payload import TextPolicy
from hearth.net.outbound.push.web_push import WebPushTransport
from tests.support.actions.app import ANN, BOB, AppHarness
from tests.support.cli import hearth
from tests.support.fakes.push_service import FakeFcm, PushService, SubscriptionKeys, serve_app
from tests.support.harness import POLL_INTERVAL_S, Server

NOTICE = Notification(
    tag="c2", title="Ann in #general", body="Hello, Bob!", path="/channels/1/2/3", kind="mention",
    at_ms=1_800_000_000_000, badge=3, icon="/cdn/avatars/1/a.webp", channel_id=2, message_id=3,
)  # fmt: skip


class Rig:
    """A runtime, two push services, and the client between them."""

    def __init__(self, app: AppHarness, service: PushService, other: PushService) -> None:
        self.app = app
        self.service = service
        self.other = other
        # The test's own services listen on loopback.
        hosts = [item.url.removeprefix("http://") for item in (service, other)]
        self.services = PushHttpClient(OutboundPolicy(hosts), app.clock)
        self.browser = SubscriptionKeys()

    def way(self, text: TextPolicy = "encrypted", contact: str | None = "mailto:a@b.example"):
        """Return the way for Web Push."""
        return WebPushTransport(self.app.leader, self.services, contact, text)

    def device(
        self, *, keys: bool = True, address: str | None = None, id: int = 7, user_id: int = BOB
    ) -> Device:
        """Return a device with a new subscription."""
        found = self.browser.keys if keys else {"p256dh": "", "auth": ""}
        return Device(id=id, user_id=user_id, way="web_push",
                      key=found["p256dh"], auth=found["auth"],
                      address=address or self.service.subscribe())  # fmt: skip

    async def answered(
        self,
        answer: web.Response,
        contact: str | None = "mailto:a@b.c",
        id: int = 7,
        user_id: int = BOB,
    ) -> DeliveryResult:
        """Return the result if the push service gives this answer."""
        device = self.device(id=id, user_id=user_id)
        self.service.answers[device.address.rpartition("/")[2]] = answer
        return await self.way(contact=contact).send(device, NOTICE)


@pytest.fixture
async def rig() -> AsyncIterator[Rig]:
    app, service, other = await AppHarness.build(1), PushService(), PushService()
    async with serve_app(service.app, 0) as service.url, serve_app(other.app, 0) as other.url:
        created = Rig(app, service, other)
        yield created
        await created.services.close()
    await app.close()


async def test_only_the_browser_can_read_a_notification(rig: Rig) -> None:
    assert await rig.way().send(rig.device(), NOTICE) == DeliveryResult(result="sent")
    _, headers, body = rig.service.posted.get_nowait()
    assert (headers["Urgency"], headers["TTL"]) == ("high", "86400")
    assert headers["Content-Encoding"] == "aes128gcm"
    assert b"Hello" not in body
    assert rig.browser.read(body) == {
        "web_push": 8030,
        "notification": {
            "title": "Ann in #general",
            "body": "Hello, Bob!",
            "navigate": "http://localhost/channels/1/2/3",
            "tag": "c2",
            "silent": False,
            "app_badge": 3,
            "timestamp": 1_800_000_000_000,
            "data": {"kind": "mention"},
            "icon": "http://localhost/cdn/avatars/1/a.webp",
        },
        "app_badge": 3,
    }


async def test_length_and_topic_tell_nothing(rig: Rig) -> None:
    way, device = rig.way(), rig.device()
    seen: list[tuple[int, str]] = []
    texts = ["", "x" * 2000, "\0" * 2000, "🔥" * 2000, '"' * 1990]
    for text in texts:
        notice = msgspec.structs.replace(NOTICE, body=text)
        assert (await way.send(device, notice)).result == "sent"
        _, headers, body = rig.service.posted.get_nowait()
        seen.append((len(body), headers["Topic"]))
        received = rig.browser.read(body)["notification"]["body"]
        assert received == text or (received[-1] == "…" and text.startswith(received[:-1]))
        assert len(received) > 200 or not text
    assert len({*seen}) == 1
    await way.send(device, msgspec.structs.replace(NOTICE, tag="c3"))
    assert rig.service.posted.get_nowait()[1]["Topic"] != seen[0][1]


async def test_names_and_text_follow_the_operators_rule(rig: Rig) -> None:
    async def title(text: TextPolicy, *, keys: bool) -> str:
        await rig.way(text).send(rig.device(keys=keys), NOTICE)
        _, _, body = rig.service.posted.get_nowait()
        received = rig.browser.read(body) if keys else msgspec.json.decode(body)
        assert ("icon" in received["notification"]) == bool(received["notification"]["body"])
        return received["notification"]["title"]

    plain = "New mention"
    rules: tuple[TextPolicy, ...] = ("always", "encrypted", "never")
    assert [await title(rule, keys=True) for rule in rules] == [NOTICE.title, NOTICE.title, plain]
    assert [await title(rule, keys=False) for rule in rules] == [NOTICE.title, plain, plain]


async def test_a_service_that_wants_less_gets_no_text(rig: Rig) -> None:
    rig.service.most_bytes = 1000
    assert (await rig.way().send(rig.device(), NOTICE)).result == "sent"
    _, _, body = rig.service.posted.get_nowait()
    assert rig.browser.read(body)["notification"]["title"] == "New mention"


async def test_one_signature_serves_a_service_for_hours(rig: Rig) -> None:
    way = rig.way()
    signatures: list[str] = []
    for hours in (0, 5, 5):
        rig.app.clock.seconds += hours * 3600
        await way.send(rig.device(), NOTICE)
        signatures.append(rig.service.posted.get_nowait()[1]["Authorization"])
    assert signatures[0] == signatures[1] != signatures[2]


async def test_answers_decide_about_the_device(rig: Rig) -> None:
    assert (await rig.answered(web.Response(status=404))).result == "gone"
    assert (await rig.answered(web.Response(status=410))).result == "gone"
    busy = await rig.answered(web.Response(status=429, headers={"Retry-After": "120"}))
    assert (busy.result, busy.wait_s) == ("later", 120)
    refused = await rig.answered(web.Response(status=403))
    assert refused.result == "refused"
    assert "key" in refused.reason
    assert "contact" in (await rig.answered(web.Response(status=403), None)).reason
    # A redirect could lead anywhere.
    moved = web.Response(status=307, headers={"Location": rig.service.subscribe()})
    assert (await rig.answered(moved)).result == "refused"
    assert rig.service.posted.empty()


async def test_an_internal_host_gets_nothing_unless_it_is_allowed(rig: Rig) -> None:
    # The rig allows its own two services. This one is internal too, and not allowed.
    closed = PushService()
    async with serve_app(closed.app, 0) as closed.url:
        sent = await rig.way().send(rig.device(address=closed.subscribe()), NOTICE)
    assert (sent.result, sent.wait_s) == ("refused", 0)
    assert closed.posted.empty()


async def test_a_device_that_fails_delays_only_itself(rig: Rig) -> None:
    for failures in range(3):
        failed = await rig.answered(web.Response(status=503))
        assert (failed.result, failed.wait_s) == ("later", INITIAL_BACKOFF_S * 2**failures)
        assert (await rig.way().send(rig.device(), NOTICE)).result == "later"
        assert rig.service.posted.empty()
        # A second device of the same user changes nothing for others.
        await rig.answered(web.Response(status=500), id=8)
        assert (await rig.way().send(rig.device(id=9, user_id=ANN), NOTICE)).result == "sent"
        rig.service.posted.get_nowait()
        rig.app.clock.seconds += failed.wait_s
    assert (await rig.way().send(rig.device(), NOTICE)).result == "sent"
    assert (await rig.answered(web.Response(status=500))).wait_s == INITIAL_BACKOFF_S


async def test_users_whose_devices_fail_delay_nobody_else(rig: Rig) -> None:
    for _ in range(2):
        for user_id in range(2 * DEGRADED_THRESHOLD):
            rig.app.clock.seconds += 1
            await rig.answered(web.Response(status=500), id=100 + user_id, user_id=user_id)
        assert (await rig.way().send(rig.device(user_id=ANN), NOTICE)).result == "sent"
        rig.service.posted.get_nowait()
        rig.app.clock.seconds += MAX_BACKOFF_S


async def test_a_service_that_fails_for_several_users_gets_single_requests(rig: Rig) -> None:
    for user_id in range(DEGRADED_THRESHOLD):
        await rig.answered(web.Response(status=500), id=100 + user_id, user_id=user_id)
    # Further devices of these users wait longer with each failure.
    for pause_s in (INITIAL_BACKOFF_S, 2 * INITIAL_BACKOFF_S):
        waits = await rig.way().send(rig.device(id=9, user_id=0), NOTICE)
        assert (waits.result, waits.wait_s) == ("later", pause_s)
        rig.app.clock.seconds += pause_s
        await rig.answered(web.Response(status=500), id=200 + int(pause_s), user_id=1)
    slow = rig.device(id=10, user_id=ANN)
    rig.service.silent.add(slow.address.rpartition("/")[2])
    running = asyncio.create_task(rig.way().send(slow, NOTICE))
    await rig.service.held.wait()
    waits = await rig.way().send(rig.device(id=11, user_id=BOB), NOTICE)
    assert (waits.result, waits.wait_s) == ("later", INITIAL_BACKOFF_S)
    assert rig.service.posted.empty()
    # Other services get their notifications meanwhile.
    elsewhere = rig.device(id=12, address=rig.other.subscribe())
    assert (await rig.way().send(elsewhere, NOTICE)).result == "sent"
    running.cancel()
    await asyncio.wait([running])
    assert (await rig.way().send(rig.device(id=11, user_id=BOB), NOTICE)).result == "sent"


async def test_a_service_that_accepts_no_connection_is_left_alone_at_once(rig: Rig) -> None:
    with socket() as unheard:  # It has a port, and does not listen.
        unheard.bind(("127.0.0.1", 0))
        host = f"127.0.0.1:{unheard.getsockname()[1]}"
        services = PushHttpClient(OutboundPolicy([host]), rig.app.clock)
        way = WebPushTransport(rig.app.leader, services, None, "never")
        for id in (1, 2):
            sent = await way.send(rig.device(id=id, address=f"http://{host}/{id}"), NOTICE)
            assert (sent.result, sent.wait_s) == ("later", INITIAL_BACKOFF_S)
        await services.close()


async def test_failures_at_the_same_time_count_once(rig: Rig) -> None:
    failed = await asyncio.gather(*(rig.answered(web.Response(status=502)) for _ in range(10)))
    assert {item.wait_s for item in failed} == {INITIAL_BACKOFF_S}


async def test_a_closed_connection_is_replaced_at_once(rig: Rig) -> None:
    device = rig.device()
    rig.service.dropped.add(device.address.rpartition("/")[2])
    assert (await rig.way().send(device, NOTICE)).result == "sent"


async def test_a_silent_service_delays_only_its_own_devices(rig: Rig) -> None:
    way, slow = rig.way(), [rig.device() for _ in range(40)]
    rig.service.silent |= {item.address.rpartition("/")[2] for item in slow}
    stuck = [asyncio.create_task(way.send(item, NOTICE)) for item in slow]
    for _ in range(10):
        sent = await way.send(rig.device(address=rig.other.subscribe()), NOTICE)
        assert sent.result == "sent"
    assert not any(item.done() for item in stuck)
    for item in stuck:
        item.cancel()
    await asyncio.gather(*stuck, return_exceptions=True)


async def test_a_user_gets_a_limited_number(rig: Rig) -> None:
    way, device = rig.way(), rig.device()
    for _ in range(USER_RATE.limit):
        assert (await way.send(device, NOTICE)).result == "sent"
    late = await way.send(device, NOTICE)
    assert (late.result, late.wait_s) == ("later", USER_RATE.per)
    assert (await way.send(msgspec.structs.replace(device, user_id=ANN), NOTICE)).result == "sent"
    rig.app.clock.seconds += USER_RATE.per
    assert (await way.send(device, NOTICE)).result == "sent"


async def test_firebase_gets_ids_and_text_only_if_allowed(rig: Rig) -> None:
    google = FakeFcm({"phone"})
    async with serve_app(google.app, 0) as url:
        services = PushHttpClient(OutboundPolicy([url.removeprefix("http://")]), rig.app.clock)
        account = msgspec.json.decode(encode(google.account(url)), type=ServiceAccount)
        phone = Device(id=8, user_id=BOB, way="gcm", address="phone")
        rules: tuple[TextPolicy, ...] = ("encrypted", "always")
        for rule in rules:
            fcm = FcmTransport(rig.app.leader, services, account, rule, url)
            notice = msgspec.structs.replace(NOTICE, body="🔥" * 2000)
            assert await fcm.send(phone, notice) == DeliveryResult(result="sent")
            data = google.sent[-1]["data"]
            assert (data["channel_id"], data["message_id"]) == ("2", "3")
            assert ("title" in data) == ("body" in data) == (rule == "always")
            # One access token lasts for an hour, if Google does not end it.
            tokens = len(google.tokens)
            await fcm.send(phone, NOTICE)
            assert len(google.tokens) == tokens
            google.tokens.append("ended")
            assert (await fcm.send(phone, NOTICE)).result == "sent"
            old = Device(id=9, user_id=BOB, way="gcm", address="old phone")
            assert (await fcm.send(old, NOTICE)).result == "gone"
        await services.close()


async def test_the_doctor_sends_a_test_and_explains_faults(tmp_path: Path) -> None:
    service, browser = PushService(), SubscriptionKeys()
    async with serve_app(service.app, 0) as service.url:
        host = service.url.removeprefix("http://")
        server = Server(tmp_path / "data", HEARTH_OUTSIDE_ALLOWED_HOSTS=host).start()
        ann = server.create_user("ann")

        async def doctor() -> dict[str, Any]:
            args = ("doctor", "push", "ann", "--data", server.data, "--json")
            done = await asyncio.to_thread(hearth, *args)
            return {
                finding["text"]: finding["state"] for finding in json.loads(done.stdout)["findings"]
            }

        assert "ann has no device registered for push notifications." in await doctor()
        for name in ("laptop", "old phone"):
            body = {"provider": "web_push", "keys": browser.keys, "name": name}
            body["token"] = service.subscribe()
            assert (await ann.post("/users/@me/devices", body)).status == 204
        service.channels.popitem()  # The old phone has unsubscribed.
        found = await doctor()
        assert found["laptop (browser): the push service accepted the notification."] == "ok"
        assert found["old phone (browser): The device has unsubscribed."] == "trouble"
        assert any("No contact address is set" in text for text in found)
        _, _, pushed = service.posted.get_nowait()
        assert browser.read(pushed)["notification"]["title"] == "Notifications work"

        async def listed() -> list[Any]:
            received = (await ann.call("GET", "/users/@me/devices")).body["devices"]
            return [(event["name"], event["last_sent_at"] is not None) for event in received]

        async with asyncio.timeout(10):
            while True:
                if await listed() == [("laptop", True)]:
                    break
                await asyncio.sleep(POLL_INTERVAL_S)
        assert ann.session is not None
        await ann.session.close()
        assert server.stop() == 0
        log = server.log.read_text()
        assert "error" not in log
        assert service.url not in log
