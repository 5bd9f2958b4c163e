"""Passwords for relays (TURN), which help browsers that cannot reach the media server otherwise."""

import base64
import hashlib
import hmac
from collections.abc import Sequence

from hearth.core.voice.ports import IceServer

CREDENTIAL_TTL_S = 86_400
"""Lifetime of a relay's username and password, in seconds.

Browsers need valid ones again when they change networks during a call, so the lifetime must be
longer than calls are.
"""

PROBE_TTL_S = 300
"""The same for a test of the connection. It allows for clocks that differ by minutes."""

GUEST = "guest"
"""The name of people who are not logged in. Together they get one person's share of a relay."""


class TurnCredentials:
    """The relays of this server, and the secret that it shares with them."""

    def __init__(self, urls: Sequence[str], secret: str) -> None:
        self._urls = tuple(urls)
        self._secret = secret.encode()

    def servers(
        self, user: int | str, wall: float, ttl_s: int = CREDENTIAL_TTL_S
    ) -> list[IceServer]:
        """Return the relays with a username and password for one person, or nothing without relays.

        They are valid for `ttl_s` seconds from `wall` on.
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
