"""Cards and signed text. `web/src/core/e2ee/signed.ts` writes the same format."""

import json
from base64 import b64decode
from hashlib import sha256
from typing import TypeVar

import msgspec
from msgspec import Struct


class Card(Struct, frozen=True, gc=False, kw_only=True):
    """A user's public keys: `key` verifies their signatures, and `recipient` encrypts to them."""

    user: str
    key: str
    recipient: str


class Signed(Struct, frozen=True, kw_only=True, tag_field="type"):
    """The fields of all signed text. Each subclass has its format's name as its `tag`."""

    channel: str | None
    user: str
    key: str


S = TypeVar("S", bound=Signed)


def card_hash(card: Card) -> str:
    """Return the hash that identifies a card."""
    return sha256(f"{card.user}\n{card.key}\n{card.recipient}".encode()).hexdigest()


def signed_hash(text: str) -> str:
    """Return the hash of signed text's JSON, which identifies a roster."""
    return sha256(text.partition("\n")[0].encode()).hexdigest()


def parse_signed(text: str, kind: type[S]) -> S:
    """Return the fields of signed text without verifying it. Raises the errors of the parsers."""
    # Parse whatever a browser does, such as half of a surrogate pair. Otherwise, an author could
    # write a message that its readers see, but whose report fails to verify.
    fields = json.loads(text.partition("\n")[0], parse_int=_parse_int)
    return msgspec.convert(fields, kind)


def _parse_int(digits: str) -> int | float:
    return int(digits) if len(digits) <= 20 else float(digits)


def verify_signed(text: str, kind: type[S], *, channel_id: int | None, user_id: int) -> S | None:
    """Return the fields, or None unless the key that they name has signed them for this context.

    The caller must check that the key is the user's.
    """
    # An idle server doesn't load PyNaCl.
    from nacl.exceptions import CryptoError
    from nacl.signing import VerifyKey

    try:
        line, signature, rest = text.split("\n")
        fields = parse_signed(line, kind)
        key = VerifyKey(b64decode(fields.key, validate=True))
        key.verify(line.encode(), b64decode(signature, validate=True))
    except (ValueError, RecursionError, msgspec.DecodeError, CryptoError):
        return None
    channel = None if channel_id is None else str(channel_id)
    if rest or fields.channel != channel or fields.user != str(user_id):
        return None
    return fields
