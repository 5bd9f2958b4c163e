"""Fakes of push services on loopback: one for Web Push (RFC 8030), and one for Google's FCM.

They refuse what the real ones refuse. The first also speaks the protocol of Firefox, so that a real
browser can subscribe.
"""

import asyncio
import base64
import json
import secrets
import uuid
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import http_ece
from aiohttp import web
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
)
from py_vapid import Vapid02


def b64url_encode(data: bytes) -> str:
    """Return bytes in base64url without padding."""
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def b64url_decode(text: str) -> bytes:
    """Return the content of base64url text."""
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


@asynccontextmanager
async def serve_app(app: web.Application, port: int) -> AsyncIterator[str]:
    """Serve an application on a local port during the block, and return its URL."""
    # Some tests never answer a request.
    runner = web.AppRunner(app, shutdown_timeout=0.1)
    await runner.setup()
    try:
        site = web.TCPSite(runner, "127.0.0.1", port, reuse_address=True)
        await site.start()
        found = runner.addresses[0][1]
        yield f"http://127.0.0.1:{found}"
    finally:
        await runner.cleanup()


class SubscriptionKeys:
    """The keys of a subscription, and the notifications that they decrypt."""

    def __init__(self) -> None:
        self._key = ec.generate_private_key(ec.SECP256R1())
        self._auth = secrets.token_bytes(16)
        form = Encoding.X962, PublicFormat.UncompressedPoint
        point = self._key.public_key().public_bytes(*form)
        self.keys = {"p256dh": b64url_encode(point), "auth": b64url_encode(self._auth)}

    def read(self, body: bytes) -> dict[str, Any]:
        """Return the notification in the body of a push."""
        text = http_ece.decrypt(
            body, private_key=self._key, auth_secret=self._auth, version="aes128gcm"
        )
        return json.loads(text)


class PushService:
    """A push service for Web Push."""

    def __init__(self) -> None:
        self.posted: asyncio.Queue[tuple[str, dict[str, str], bytes]] = asyncio.Queue()
        """Accepted requests: channel, headers and body."""
        self.answers: dict[str, web.Response] = {}
        """Answers that replace the usual one, by channel."""
        self.silent: set[str] = set()
        """Channels whose requests are never answered."""
        self.held = asyncio.Event()
        """Set once such a request has arrived."""
        self.dropped: set[str] = set()
        """Channels whose next request finds a closed connection."""
        self.acks: asyncio.Queue[dict[str, Any]] = asyncio.Queue()
        self.most_bytes = 4096
        self.channels: dict[str, web.WebSocketResponse | None] = {}
        self.url = ""
        self.app = web.Application()
        self.app.add_routes([web.get("/ws", self._talk), web.post("/push/{channel}", self.push)])

    def subscribe(self) -> str:
        """Return the endpoint URL of a new subscription."""
        channel = uuid.uuid4().hex
        self.channels[channel] = None
        return f"{self.url}/push/{channel}"

    async def push(self, request: web.Request) -> web.StreamResponse:
        """Answer the request for the channel in its path."""
        channel, body = request.match_info["channel"], await request.read()
        if channel in self.silent:
            self.held.set()
            await asyncio.Event().wait()
        if channel in self.dropped:
            self.dropped.remove(channel)
            assert request.transport is not None
            request.transport.close()
        if channel in self.answers:
            return self.answers[channel]
        if channel not in self.channels:
            return web.Response(status=410)
        headers = dict(request.headers)
        if not headers.get("TTL", "").isdecimal() or len(headers.get("Topic", "")) > 32:
            return web.Response(status=400)
        if not Vapid02.verify(headers["Authorization"]):
            return web.Response(status=403)
        if len(body) > self.most_bytes:
            return web.Response(status=413)
        self.posted.put_nowait((channel, headers, body))
        socket = self.channels[channel]
        if socket is not None:
            encoding = {"encoding": headers["Content-Encoding"]}
            await socket.send_json({
                "messageType": "notification", "channelID": channel, "version": uuid.uuid4().hex,
                "data": b64url_encode(body), "headers": encoding,
            })  # fmt: skip
        return web.Response(status=201, headers={"Location": f"{self.url}/m/1"})

    async def _talk(self, request: web.Request) -> web.WebSocketResponse:
        socket = web.WebSocketResponse(protocols=("push-notification",))
        await socket.prepare(request)
        async for message in socket:
            result = json.loads(message.data)
            kind, channel = result.get("messageType"), result.get("channelID", "")
            answer: dict[str, Any] = {"messageType": kind, "channelID": channel, "status": 200}
            if not result:
                answer = {}  # A ping.
            elif kind == "hello":
                uaid = result.get("uaid") or uuid.uuid4().hex
                answer = {"messageType": "hello", "uaid": uaid, "status": 200}
                answer |= {"use_webpush": True, "broadcasts": {}}
            elif kind == "register":
                self.channels[channel] = socket
                answer["pushEndpoint"] = f"{self.url}/push/{channel}"
            elif kind == "unregister":
                self.channels.pop(channel, None)
            else:
                if kind in ("ack", "nack"):
                    self.acks.put_nowait(result)
                continue
            await socket.send_json(answer)
        return socket


class FakeFcm:
    """The two Google endpoints that Firebase Cloud Messaging needs."""

    SCOPE = "https://www.googleapis.com/auth/firebase.messaging"
    GRANT = "urn:ietf:params:oauth:grant-type:jwt-bearer"

    def __init__(self, devices: set[str]) -> None:
        self.devices = devices
        self.sent: list[dict[str, Any]] = []
        self.tokens: list[str] = []
        self._key = rsa.generate_private_key(65537, 2048)
        self.app = web.Application()
        self.app.add_routes([
            web.post("/token", self._token), web.post("/v1/projects/den/messages:send", self._send),
        ])  # fmt: skip

    def account(self, url: str) -> dict[str, str]:
        """Return the file of a service account."""
        form = Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()
        return {
            "type": "service_account",
            "project_id": "den",
            "client_email": "push@den.example",
            "private_key": self._key.private_bytes(*form).decode(),
            "token_uri": f"{url}/token",
        }

    async def _token(self, request: web.Request) -> web.Response:
        form = await request.post()
        reported, _, signature = str(form["assertion"]).rpartition(".")
        public = self._key.public_key()
        public.verify(b64url_decode(signature), reported.encode(), padding.PKCS1v15(), SHA256())
        head, claims = (json.loads(b64url_decode(part)) for part in reported.split("."))
        assert head["alg"] == "RS256"
        assert (claims["iss"], claims["scope"]) == ("push@den.example", self.SCOPE)
        assert claims["aud"] == str(request.url)
        assert claims["iat"] < claims["exp"] <= claims["iat"] + 3600
        assert form["grant_type"] == self.GRANT
        self.tokens.append(secrets.token_hex(8))
        answer = {"access_token": self.tokens[-1], "expires_in": 3599, "token_type": "Bearer"}
        return web.json_response(answer)

    async def _send(self, request: web.Request) -> web.Response:
        if request.headers["Authorization"] != f"Bearer {self.tokens[-1]}":
            return _error_response(401, "UNAUTHENTICATED")
        message = (await request.json())["message"]
        data = message["data"]
        size = sum(len(key.encode()) + len(value.encode()) for key, value in data.items())
        reserved = {"from", "message_type"} & data.keys()
        if size > 4096 or reserved or any(key.startswith(("google", "gcm")) for key in data):
            return _error_response(400, "INVALID_ARGUMENT")
        if message["token"] not in self.devices:
            return _error_response(404, "NOT_FOUND", "UNREGISTERED")
        assert message["android"]["priority"] in ("HIGH", "NORMAL")
        assert message["android"]["ttl"].endswith("s")
        self.sent.append(message)
        return web.json_response({"name": f"projects/den/messages/{len(self.sent)}"})


def _error_response(status: int, name: str, code: str | None = None) -> web.Response:
    kind = "type.googleapis.com/google.firebase.fcm.v1.FcmError"
    details = [{"@type": kind, "errorCode": code or name}]
    error = {"code": status, "message": "No.", "status": name, "details": details}
    return web.json_response({"error": error}, status=status)
