"""Credentials for TURN relays."""

import base64
import hashlib
import hmac

from hearth.net.voice.turn import CREDENTIAL_TTL_S, GUEST, PROBE_TTL_S, TurnCredentials

URLS = ("turn:turn.example.org:3478?transport=udp", "turns:turn.example.org:443?transport=tcp")


def test_relay_credentials_expire_and_are_signed():
    (server,) = TurnCredentials(URLS, "a secret").servers(7, 1_000_000.9)
    assert server.urls == URLS
    assert server.username == f"{1_000_000 + CREDENTIAL_TTL_S}:7"
    proof = hmac.digest(b"a secret", server.username.encode(), hashlib.sha1)
    assert base64.b64decode(server.credential) == proof
    (other,) = TurnCredentials(URLS, "another").servers(7, 1_000_000.9)
    assert other.credential != server.credential
    (guest,) = TurnCredentials(URLS, "a secret").servers(GUEST, 1_000_000.9, PROBE_TTL_S)
    assert guest.username == f"{1_000_000 + PROBE_TTL_S}:guest"


def test_there_are_no_credentials_without_a_relay():
    assert TurnCredentials((), "").servers(7, 0.0) == []
