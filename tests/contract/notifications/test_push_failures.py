"""The replies of each push service, their alerts, and the browsers' limits on silent pushes."""

import json

import msgspec
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from msgspec.structs import replace

from hearth.core.notifications.push.ports import Device, Notification
from hearth.core.notifications.push.providers import PROVIDER_DOMAINS
from hearth.core.notifications.push.trays import DAY_MS, MAX_DAILY_DISMISSALS, TrayTracker
from hearth.core.service_health import OUTAGE_THRESHOLD_S
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.push.client import PushHttpClient
from hearth.net.outbound.push.fcm import FcmTransport, ServiceAccount
from hearth.net.outbound.push.payload import build_web_push_payload
from hearth.net.outbound.push.web_push import WebPushTransport
from hearth.server.notifications.push_alerts import MAX_REJECTED_USERS, AlertingTransport
from tests.support.actions.app import AppHarness
from tests.support.fakes.push_service import FakeFcm

NOTICE = Notification(tag="c2", title="Ann", body="Hello", path="/", kind="mention", at_ms=1)
HOSTS = {name: domains[0][1:] for name, domains in PROVIDER_DOMAINS.items()}
HOSTS |= {"local": "ntfy.test", "firebase": "firebase.test", "unknown": "member.test"}


def firebase(code):
    return json.dumps({"error": {"details": [{"errorCode": code}]}})


# Status, body or headers, result. A "!" marks an alert.
REPLIES = {
    "google": [
        (400, "bad TTL", "refused"),
        (403, "VAPID credentials do not correspond to the subscription", "refused"),
        (403, "invalid JWT", "refused!"),
        (410, "", "gone"),
        (429, "", "later"),
        (500, "", "later"),
    ],
    "mozilla": [
        (400, '{"errno":110}', "refused"),
        (401, '{"errno":109}', "refused!"),
        (401, '{"errno":109,"message":"VAPID public key mismatch"}', "refused"),
        (404, '{"errno":102}', "gone"),
        (410, '{"errno":106}', "gone"),
        (413, '{"errno":104}', "refused"),
        (502, '{"errno":902}', "later"),
    ],
    "apple": [
        (400, '{"reason":"BadDeviceToken"}', "gone"),
        (400, '{"reason":"IdleTimeout"}', "later"),
        (400, '{"reason":"VapidPkHashMismatch"}', "refused"),
        (403, '{"reason":"BadJwtToken"}', "refused!"),
        (403, '{"reason":"BadAuthorizationHeader"}', "refused!"),
        (503, '{"reason":"Shutdown"}', "later"),
    ],
    "microsoft": [
        (200, {"X-WNS-Status": "received"}, "sent"),
        (200, {"X-WNS-Status": "dropped"}, "refused"),
        (200, {"X-WNS-Status": "channelthrottled"}, "later"),
        (401, {"X-WNS-Error-Description": "JWT expired"}, "refused!"),
        (406, {}, "later"),
        (410, {}, "gone"),
        (410, {"X-WNS-Error-Description": "Domain Blocked"}, "gone!"),
    ],
    "firebase": [
        (400, firebase("INVALID_ARGUMENT"), "refused"),
        (401, firebase("THIRD_PARTY_AUTH_ERROR"), "refused!"),
        (403, firebase("SENDER_ID_MISMATCH"), "refused"),
        (403, '{"error":{"status":"PERMISSION_DENIED"}}', "refused!"),
        (404, '{"error":{"status":"NOT_FOUND"}}', "refused!"),
        (404, firebase("UNREGISTERED"), "gone"),
        (429, firebase("QUOTA_EXCEEDED"), "later"),
        (503, firebase("UNAVAILABLE"), "later"),
    ],
    "local": [(403, "bad JWT", "refused!"), (408, "", "later"), (507, "", "later")],
    "unknown": [(403, "bad JWT", "refused")],
}


class Rig:
    """One server on loopback that stands in for all services. Every name resolves to it."""

    def __init__(self, app):
        self.app, self.requests = app, []
        self.reply = 200, ""
        self.token_reply = 200, '{"access_token":"a","expires_in":3600}'

    def connect(self, port):
        runtime, self.port = self.app.leader, port
        outside = OutboundPolicy(
            [f"{host}:{port}" for host in HOSTS.values()], lambda _: ["127.0.0.1"]
        )
        self.services, url = PushHttpClient(outside, runtime.clock), f"http://firebase.test:{port}"
        account = msgspec.convert(FakeFcm(set()).account(url), ServiceAccount)
        ways = {
            "web_push": WebPushTransport(runtime, self.services, "mailto:a@b.example", "never"),
            "gcm": FcmTransport(runtime, self.services, account, "never", url),
        }
        self.ways = {
            name: AlertingTransport(runtime, way, ["ntfy.test"]) for name, way in ways.items()
        }

    async def answer(self, request):
        self.requests.append(request.headers)
        status, more = self.token_reply if request.path == "/token" else self.reply
        return web.Response(status=status, **{"text" if isinstance(more, str) else "headers": more})

    async def send(self, service, person=1):
        way, runtime = "gcm" if service == "firebase" else "web_push", self.app.leader
        address = f"http://{HOSTS[service]}:{self.port}/{person}"
        device = Device(id=person, user_id=person, way=way, address=address)
        sent = await runtime.tasks.start(self.ways[way].send(device, NOTICE), name="test")
        await runtime.tasks.wait("service-alert")
        return sent.result + "!" * any(a.key == f"push-{service}" for a in runtime.alerts.active())


@pytest.fixture
async def rig():
    created = Rig(await AppHarness.build(1))
    async with RawTestServer(created.answer) as server:
        created.connect(server.port)
        yield created
        await created.services.close()
    await created.app.close()


async def test_each_reply_has_its_meaning(rig):
    for service in HOSTS:
        for *rig.reply, expected in REPLIES[service]:
            assert await rig.send(service) == expected, (service, rig.reply)
            rig.app.clock.seconds += 60
            rig.reply = 200, ""
            assert await rig.send(service) == "sent"
        assert (rig.requests[-1].get("X-WNS-Cache-Policy") == "cache") == (service == "microsoft")


async def test_firebase_logins_are_classified(rig):
    rig.token_reply = 429, ""
    assert await rig.send("firebase") == "later"
    rig.token_reply = 400, '{"error":"invalid_grant"}'
    assert await rig.send("firebase") == "refused!"


async def test_later_notifications_obey_retry_after(rig):
    for status, for_others in (("channelthrottled", "sent"), ("appthrottled", "later")):
        rig.reply = 406, {"Retry-After": "900", "X-WNS-Status": status}
        await rig.send("microsoft")
        rig.reply = 200, ""
        assert [await rig.send("microsoft", item) for item in (1, 2)] == ["later", for_others]
        rig.app.clock.seconds += 900
        assert await rig.send("microsoft") == "sent"


@pytest.mark.low_thresholds
async def test_long_and_widespread_failures_raise_alerts(rig):
    rig.reply = 403, ""
    results = [await rig.send("local", user) for user in range(MAX_REJECTED_USERS)]
    assert results[-2:] == ["refused", "refused!"]
    rig.reply = 503, ""
    assert await rig.send("google") == "later"
    rig.app.clock.seconds += OUTAGE_THRESHOLD_S
    assert await rig.send("google") == "later!"


def pusher(provider, way="web_push"):
    trays = TrayTracker()
    device = Device(id=1, user_id=1, way=way, address=f"https://{HOSTS[provider]}/1")

    def push(now_ms=0, **fields):
        notice = trays.prepare(device, replace(NOTICE, **fields), now_ms)
        if notice is not None:
            trays.mark_delivered(device, notice)
        return notice

    return push


@pytest.mark.parametrize("provider", PROVIDER_DOMAINS)
def test_browsers_get_few_silent_pushes(provider):
    push = pusher(provider)
    assert push(kind="read", tag="never shown") is None
    for now_ms in (0, DAY_MS):
        sent = sum(bool(push(now_ms) and push(now_ms, kind="read")) for _ in range(9))
        assert sent == (MAX_DAILY_DISMISSALS if provider in ("google", "microsoft") else 0)


def test_native_apps_get_every_dismissal():
    push = pusher("local", "unified_push")
    assert all(push(kind="read") for _ in range(9))


def test_the_next_push_carries_what_was_read():
    push = pusher("mozilla")
    push()
    push(kind="read", at_ms=5)
    body = json.loads(build_web_push_payload(push(tag="c3"), "", 2048))
    assert body["notification"]["data"]["dismiss"] == {"c2": 5}
    assert push(tag="c4").dismiss == ()


def test_iphones_get_no_silent_updates():
    push = pusher("apple")
    kinds = ("message", "message", "mention", "mention")
    assert [bool(push(kind=kind, silent=True)) for kind in kinds] == [True, False, True, False]
    assert push()
