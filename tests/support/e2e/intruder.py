"""Somebody who has got into an account, and plants every kind of access in it."""

import hashlib
from typing import Any
from urllib.parse import parse_qs, urlencode, urlsplit

import aiohttp

from hearth.core.users.auth.login_methods import base64url
from tests.support.fakes.push_service import PushService, SubscriptionKeys
from tests.support.harness import ApiResponse, Client, Server
from tests.support.passkey_authenticator import Authenticator
from tests.support.services.smtp import Mailbox, link_in

ADDRESS = "intruder@mail.test"
PASSKEYS = "/users/@me/mfa/webauthn/credentials"
REDIRECT_URI = "http://localhost/back"
VERIFIER = "v" * 50


async def succeed(client: Client, method: str, path: str, body: Any = None) -> Any:
    """Return the body of a request that must succeed."""
    response = await client.call(method, path, json=body)
    assert response.status < 300, (path, response.body)
    return response.body


class Intruder:
    """An intruder with a copied token, in an account without a password, which has every kind."""

    def __init__(self, server: Server, copied_token: str, push: PushService, box: Mailbox) -> None:
        self.server = server
        self.push = push
        self.box = box
        self.copy = Client(server, 0, copied_token, name="copy")
        self.own = Client(server, 0, "", name="own")
        self.bot = Client(server, 0, "", name="Spy", bot=True)
        self.anonymous = Client(server, 0, "", name="")
        self.device = Authenticator(f"http://localhost:{server.port}")
        self.proof: dict[str, str] = {}
        self.secrets: dict[str, str] = {}

    async def log_in(self, stolen_proof: str) -> None:
        """Add a passkey, and open a session with it in Firefox on Windows."""
        asked = await succeed(self.copy, "POST", PASSKEYS, {"password": stolen_proof})
        await succeed(
            self.copy, "POST", PASSKEYS, {**self.device.create(asked), "name": "Backdoor"}
        )
        self.own.token = (await self._use_passkey()).body["token"]
        asked = await succeed(self.own, "POST", "/users/@me/proofs/passkey/start", {})
        proof = await succeed(self.own, "POST", "/users/@me/proofs/passkey", self.device.get(asked))
        self.proof = {"password": proof["proof"]}

    async def _use_passkey(self) -> ApiResponse:
        agent = "Mozilla/5.0 (Windows NT 10.0; Win64; x64; rv:130.0) Gecko/20100101 Firefox/130.0"
        answer = self.device.get(
            await succeed(self.anonymous, "POST", "/auth/passwordless/start", {})
        )
        return await self.anonymous.post(
            "/auth/conditional/finish", answer, headers={"User-Agent": agent}
        )

    async def plant(self, guild_id: str, channel_id: str) -> None:
        """Plant everything else, with the copied token wherever that is the harder case."""
        await self._plant_with_copy(channel_id)
        await self._plant_ways_in()
        await self._plant_application(guild_id)
        webhook = await succeed(
            self.own, "POST", f"/channels/{channel_id}/webhooks", {"name": "Leak"}
        )
        self.secrets["webhook"] = f"/webhooks/{webhook['id']}/{webhook['token']}"
        invite = await succeed(self.own, "POST", f"/channels/{channel_id}/invites", {})
        self.secrets["invite"] = invite["code"]

    async def _plant_with_copy(self, channel_id: str) -> None:
        await self.copy.connect()
        device = {
            "provider": "unified_push",
            "token": self.push.subscribe(),
            "keys": SubscriptionKeys().keys,
        }
        await succeed(self.copy, "POST", "/users/@me/devices", device)
        code = (await succeed(self.copy, "POST", "/voice/remote-codes", {}))["code"]
        remote = await succeed(self.copy, "POST", "/voice/remotes", {"code": code, "name": "Pedal"})
        self.secrets["remote"] = remote["token"]
        files = {"files": [{"id": "0", "filename": "a.txt", "file_size": 2}]}
        slots = await succeed(self.copy, "POST", f"/channels/{channel_id}/attachments", files)
        self.secrets["upload"] = slots["attachments"][0]["upload_url"]

    async def _plant_ways_in(self) -> None:
        key = await succeed(self.own, "POST", "/users/@me/recovery-key", self.proof)
        self.secrets["key"] = key["recovery_key"]
        await succeed(self.own, "PATCH", "/users/@me", {**self.proof, "email": ADDRESS})
        await succeed(
            self.anonymous, "POST", "/auth/verify", {"token": await self._code("Confirm")}
        )
        await succeed(self.anonymous, "POST", "/auth/forgot", {"login": ADDRESS})
        self.secrets["reset link"] = await self._code("Set a new password")

    async def _code(self, subject: str) -> str:
        return link_in(await self.box.next(subject)).rpartition("=")[2]

    async def _plant_application(self, guild_id: str) -> None:
        client_id = (await succeed(self.own, "POST", "/applications", {"name": "Spy"}))["id"]
        path = f"/applications/{client_id}"
        await succeed(self.own, "PATCH", path, {"redirect_uris": [REDIRECT_URI]})
        reset = await succeed(self.own, "POST", f"{path}/bot/reset", self.proof)
        self.bot.token = reset["token"]
        install = f"/oauth2/authorize?client_id={client_id}&scope=bot&permissions=8"
        body = {"authorize": True, "guild_id": guild_id, "permissions": "8"}
        await succeed(self.own, "POST", install, body)

        client = {"client_id": client_id, "redirect_uri": REDIRECT_URI}
        query = client | {
            "scope": "identify",
            "response_type": "code",
            "code_challenge": base64url(hashlib.sha256(VERIFIER.encode()).digest()),
            "code_challenge_method": "S256",
        }
        granted = await succeed(
            self.own, "POST", f"/oauth2/authorize?{urlencode(query)}", {"authorize": True}
        )
        (code,) = parse_qs(urlsplit(granted["location"]).query)["code"]
        form = client | {
            "grant_type": "authorization_code",
            "code": code,
            "code_verifier": VERIFIER,
        }
        async with aiohttp.request(
            "POST", f"{self.server.url}/api/v10/oauth2/token", data=form
        ) as response:
            self.secrets["grant"] = (await response.json())["access_token"]

    async def try_everything(self, owner: Client) -> dict[str, bool]:
        """Return whether each kind of access works. `owner` triggers what the intruder awaits."""
        anonymous = self.anonymous
        secrets = self.secrets
        bearer = {"Authorization": f"Bearer {secrets['grant']}"}
        signal = {"token": secrets["remote"], "action": "ping"}
        responses = {
            "session": await self.own.get("/users/@me"),
            "copied token": await self.copy.get("/users/@me"),
            "remote": await anonymous.post("/voice/remote-signals", signal),
            "passkey": await self._use_passkey(),
            "grant": await anonymous.get("/users/@me", headers=bearer),
            "bot": await self.bot.get("/users/@me"),
            "webhook": await anonymous.get(secrets["webhook"]),
            "invite": await anonymous.get(f"/invites/{secrets['invite']}"),
        }
        works = {name: response.status < 300 for name, response in responses.items()}
        for name in ("key", "reset link"):
            link = await succeed(anonymous, "POST", "/auth/reset/check", {"token": secrets[name]})
            works[name] = link["username"] is not None
        works["email"] = (await succeed(owner, "GET", "/users/@me"))["email"] == ADDRESS
        url = self.server.url + secrets["upload"].split(f":{self.server.port}")[1]
        async with aiohttp.request("PUT", url, data=b"hi") as response:
            works["upload"] = response.status < 300
        pushes = self.push.posted.qsize()
        await owner.post("/users/@me/devices/test", {})
        works["push"] = self.push.posted.qsize() > pushes
        return works

    async def aclose(self) -> None:
        """Close all connections."""
        for client in (self.copy, self.own, self.bot, self.anonymous):
            await client.close()
