"""Webhook tokens. The creator's is stored, and every other reader's is derived from it.

Each token thus names the person whose access it depends on, and a reset replaces all of them.
"""

import base64
import hashlib
import hmac
import re

from hearth.core.encryption import keyed_hash
from hearth.core.webhooks.models import Webhook

TOKEN_BYTES = 51
"""Encodes to 68 characters, the length that discord.js requires."""

_ID_BYTES = 8
_TOKEN_PATTERN = re.compile(r"[A-Za-z0-9_-]{68}")


def hash_webhook_token(token: str) -> bytes:
    """Return the hash that is stored for the creator's token."""
    return hashlib.sha256(token.encode(errors="replace")).digest()


def derive_reader_token(key: bytes, webhook: Webhook, reader_id: int) -> str:
    """Return a reader's own token for a webhook."""
    reader = reader_id.to_bytes(_ID_BYTES)
    seed = webhook.token_hash + reader * (1 + webhook.recovered_ids.count(reader_id))
    signature = keyed_hash(key, f"webhook reader {webhook.id}", seed)
    stretched = hashlib.shake_256(signature).digest(TOKEN_BYTES - _ID_BYTES)
    return base64.urlsafe_b64encode(stretched + reader).decode()


def uses_stored_token(webhook: Webhook) -> bool:
    """Return whether the stored token is valid. After a recovery, the creator's is derived too."""
    return webhook.user_id not in webhook.recovered_ids


def is_creator_token(webhook: Webhook, token: str) -> bool:
    """Return whether a token is the stored one, and that is valid."""
    is_stored = hmac.compare_digest(webhook.token_hash, hash_webhook_token(token))
    return is_stored and uses_stored_token(webhook)


def find_token_reader(key: bytes, webhook: Webhook, token: str) -> int | None:
    """Return the reader for whom a token was derived, or None. The operator's ID is 0."""
    if not _TOKEN_PATTERN.fullmatch(token):
        return None
    reader_id = int.from_bytes(base64.urlsafe_b64decode(token)[-_ID_BYTES:])
    is_valid = hmac.compare_digest(token, derive_reader_token(key, webhook, reader_id))
    return reader_id if is_valid else None
