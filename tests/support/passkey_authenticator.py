"""A device with one passkey, for tests without a browser. It follows WebAuthn level 2."""

import json
import secrets
from hashlib import sha256
from typing import Any

import cbor2
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256

from hearth.core.users.auth.login_methods import base64url

PRESENT, VERIFIED, NEW_KEY = 0x01, 0x04, 0x40
SYNCED = 0x18
"""Backup eligible, and backed up."""


class Authenticator:
    """A passkey, used on a page of `origin`. Synced passkeys have no signature counter."""

    def __init__(self, origin: str = "http://localhost", *, counts: bool = False) -> None:
        self.origin = origin
        self.flags = PRESENT | VERIFIED
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.id = secrets.token_bytes(16)
        self.count = 0
        self._step = int(counts)
        self._user = ""

    def create(self, asked: dict[str, Any]) -> dict[str, str]:
        """Return the ticket and the answer for a challenge that creates a passkey."""
        options = json.loads(asked["challenge"])["publicKey"]
        self._user = options["user"]["id"]
        point = self.key.public_key().public_numbers()
        key = cbor2.dumps({1: 2, 3: -7, -1: 1, -2: point.x.to_bytes(32), -3: point.y.to_bytes(32)})
        data = self._data(options["rp"]["id"], NEW_KEY)
        data += bytes(16) + len(self.id).to_bytes(2) + self.id + key
        created = cbor2.dumps({"fmt": "none", "attStmt": {}, "authData": data})
        client = self._client("create", options)
        return self._answer(asked, client, attestationObject=base64url(created))

    def get(self, asked: dict[str, Any]) -> dict[str, str]:
        """Return the ticket and the answer for a challenge that uses the passkey."""
        options = json.loads(asked["challenge"])["publicKey"]
        data, client = self._data(options["rpId"]), self._client("get", options)
        signature = self.key.sign(data + sha256(client).digest(), ec.ECDSA(SHA256()))
        return self._answer(
            asked,
            client,
            authenticatorData=base64url(data),
            signature=base64url(signature),
            userHandle=self._user,
        )

    def _data(self, domain: str, more: int = 0) -> bytes:
        self.count += self._step
        flags = bytes([self.flags | more])
        return sha256(domain.encode()).digest() + flags + self.count.to_bytes(4)

    def _client(self, verb: str, options: dict[str, Any]) -> bytes:
        reported = {"type": f"webauthn.{verb}", "challenge": options["challenge"]}
        return json.dumps({**reported, "origin": self.origin}).encode()

    def _answer(self, asked: dict[str, Any], client: bytes, **more: str) -> dict[str, str]:
        id, response = base64url(self.id), {"clientDataJSON": base64url(client), **more}
        credential = {"id": id, "rawId": id, "type": "public-key", "response": response}
        return {"ticket": asked["ticket"], "credential": json.dumps(credential)}
