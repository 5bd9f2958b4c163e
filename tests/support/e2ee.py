"""A client's side of encrypted DMs: keys, signed text and requests. See `web/src/core/e2ee/`."""

import json
import secrets
from base64 import b64encode
from hashlib import sha256
from importlib import import_module
from typing import Any

from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from nacl.signing import SigningKey

from hearth.core.bech32 import encode_bech32
from hearth.core.e2ee.signed import Card, card_hash
from tests.support.actions.accounts import PASSWORD, call_with_token
from tests.support.actions.app import AppHarness

pyrage: Any = import_module("pyrage")


def base64(data: bytes) -> str:
    return b64encode(data).decode()


class Keys:
    """The keys that derive from a DM key, which is random by default."""

    def __init__(self, user_id: int | str, dm_key: str = "") -> None:
        self.user = str(user_id)
        self.dm_key = dm_key or secrets.token_hex(14)
        self.signing_key = SigningKey(self._derive("hearth.sign.1"))
        self.secret = encode_bech32("age-secret-key-", self._derive("hearth.age.1")).upper()
        self.identity = pyrage.x25519.Identity.from_str(self.secret)
        key = base64(bytes(self.signing_key.verify_key))
        self.card = Card(user=self.user, key=key, recipient=str(self.identity.to_public()))
        self.hash = card_hash(self.card)

    def _derive(self, label: str) -> bytes:
        hkdf = HKDF(SHA256(), 32, salt=self.user.encode(), info=label.encode())
        return hkdf.derive(self.dm_key.encode())

    def sign(self, type: str, channel_id: int | str | None, **fields: Any) -> str:
        """Return signed text. `fields` can override the user and the key."""
        channel = None if channel_id is None else str(channel_id)
        context = {"type": type, "channel": channel, "user": self.user, "key": self.card.key}
        line = json.dumps(context | fields)
        return f"{line}\n{base64(self.signing_key.sign(line.encode()).signature)}\n"

    def card_body(self, previous: "Keys | None" = None, **fields: Any) -> dict[str, Any]:
        """Return the body of publish_dm_card. The server can't tell that its files aren't age's."""
        return {
            "key": self.card.key,
            "recipient": self.card.recipient,
            "previous": previous and previous.hash,
            "keyring": base64(f"keyring {self.hash}".encode()),
            "contacts": base64(b"contacts"),
            "password": PASSWORD,
        } | fields

    def file_body(self, name: str, version: int, data: bytes, **fields: Any) -> dict[str, Any]:
        """Return the body of save_dm_key_file."""
        signed = {"name": name, "version": version, "sha256": sha256(data).hexdigest()} | fields
        return {"data": base64(data), "proof": self.sign("hearth.keyfile.1", None, **signed)}


async def publish_card(app: AppHarness, token: str, previous: Keys | None = None) -> Keys:
    """Publish a new card for an account from `register`, and return its keys."""
    keys = Keys((await call_with_token(app, token, "get_my_user"))["id"])
    await call_with_token(app, token, "publish_dm_card", keys.card_body(previous))
    return keys
