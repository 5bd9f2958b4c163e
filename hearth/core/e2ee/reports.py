"""Reads and verifies the signed text that a reporter discloses."""

from collections.abc import Collection
from typing import Annotated

from msgspec import Meta, ValidationError

from hearth.core.e2ee.ciphertext import MAX_CIPHERTEXT_BYTES
from hearth.core.e2ee.signed import Signed, parse_signed, verify_signed
from hearth.core.messages.models import Message

SignedText = Annotated[str, Meta(max_length=MAX_CIPHERTEXT_BYTES)]


class SignedMessage(Signed, frozen=True, kw_only=True, tag="hearth.message.1"):
    """A message's signed text. Nothing else is checked, or an author could evade a report."""

    content: str


def is_signed_by_author(signed: str, message: Message, author_keys: Collection[str]) -> bool:
    """Return whether a message's author has signed this text for its channel."""
    fields = verify_signed(
        signed, SignedMessage, channel_id=message.channel_id, user_id=message.author_id
    )
    return fields is not None and fields.key in author_keys


def read_signed_content(signed: str) -> str:
    """Return the content of a signed text, even of a forged one, or "" if it has none."""
    try:
        content = parse_signed(signed, SignedMessage).content
    except (ValueError, ValidationError, RecursionError):
        return ""
    # Browsers accept half of a surrogate pair, which UTF-8 can't store.
    return content.encode(errors="replace").decode()
