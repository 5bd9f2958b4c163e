"""Encrypts notifications for one subscription of a browser or an app (RFC 8188 and 8291)."""

from typing import Any


def encrypt(text: bytes, key: str, auth: str) -> bytes:
    """Encrypt a payload with a subscription's `key` and `auth` secret, both in base64url."""
    # Imported lazily, because it loads `requests` and many servers never send a push.
    from pywebpush import WebPusher  # pyright: ignore[reportMissingTypeStubs]

    # pywebpush only encrypts. Sending through it would bypass our SSRF checks and rate limits.
    pusher: Any = WebPusher({"endpoint": "", "keys": {"p256dh": key, "auth": auth}})
    return pusher.encode(text, "aes128gcm")["body"]
