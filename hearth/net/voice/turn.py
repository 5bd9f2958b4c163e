"""TURN credentials for browsers that cannot reach the media server directly."""

import base64
import hashlib
import hmac
from collections.abc import Sequence

from hearth.core.voice.ports import IceServer

CREDENTIAL_TTL_S = 86_400
"""Lifetime of TURN credentials, in seconds.

Browsers reuse them when they switch networks mid-call, so they must outlast any call.
"""

PROBE_TTL_S = 300
"""Lifetime of connection test credentials. Tolerates minutes of clock skew."""

GUEST = "guest"
"""The username for anonymous users, who share a single user's relay quota."""


class TurnCredentials:
    """The configured TURN relays and their shared secret."""

    def __init__(self, urls: Sequence[str], secret: str) -> None:
        self._urls = tuple(urls)
        self._secret = secret.encode()

    def servers(
        self, user: int | str, wall: float, ttl_s: int = CREDENTIAL_TTL_S
    ) -> list[IceServer]:
        """Return the relays, if any, with credentials for one user.

        The credentials are valid for `ttl_s` seconds after `wall`.
        """
        if not self._urls:
            return []
        name = f"{int(wall) + ttl_s}:{user}"
        digest = hmac.new(self._secret, name.encode(), hashlib.sha1).digest()
        return [IceServer(self._urls, name, base64.b64encode(digest).decode())]


def stun_urls(turn: Sequence[str], stun: str | None) -> list[str]:
    """Return the STUN servers (RFC 7064) that tell browsers their public address.

    These are the relays without TLS, and the server that Hearth asks itself.
    """
    urls = [f"stun:{url[5:].partition('?')[0]}" for url in turn if url.startswith("turn:")]
    return list(dict.fromkeys([*urls, *([f"stun:{stun}"] if stun else [])]))
