"""Signs the URLs of the GIF proxy, which serves only what this server has listed."""

from hashlib import sha256

import msgspec
from msgspec import Struct

from hearth.core.encryption import NONCE_BYTES, keyed_hash, seal_ticket, unseal_ticket
from hearth.core.messages.files.attachments import HOUR_S, SIGNED_URL_TTL_S

_PURPOSE = "gif proxy"


class ProxyTarget(Struct, frozen=True, array_like=True):
    """An external URL. `user_id` is the user who chose it, or None if the provider did."""

    url: str
    user_id: int | None
    expires_s: int


def gif_key(identity: bytes) -> str:
    """Return the key of a GIF, from its link or from the hash of its file."""
    return sha256(identity).hexdigest()[:24]


def proxy_token(key: bytes, wall_s: int, url: str, user_id: int | None) -> str:
    """Return the TOKEN of `/media/gifs/TOKEN`. It is stable for an hour, for browser caches."""
    target = msgspec.json.encode(
        ProxyTarget(url, user_id, wall_s - wall_s % HOUR_S + SIGNED_URL_TTL_S)
    )
    nonce = keyed_hash(key, f"{_PURPOSE} nonce", target)[:NONCE_BYTES]
    return seal_ticket(key, _PURPOSE, target, nonce)


def proxy_target(key: bytes, token: str) -> ProxyTarget | None:
    """Return the target of a genuine token, even of an expired one."""
    target = unseal_ticket(key, _PURPOSE, token)
    return None if target is None else msgspec.json.decode(target, type=ProxyTarget)
