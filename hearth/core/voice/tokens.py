"""Signed voice tokens, which stay valid while their partition moves to another leader."""

import hmac
import re

from hearth.core.voice.models import VoiceState

RECONNECT_GAP_S = 0.5
"""Separates close code 4014 from a new token. discord.py can miss a token that arrives with it."""

_FORMAT = re.compile(r"([\w-]{1,64})\.(\d{1,20})\.(\d{1,20})\.\w+", re.ASCII)


def sign_token(key: bytes, state: VoiceState, nonce: str, epoch: int, expires_s: int) -> str:
    """Return a token for one user's connection to one channel."""
    claims = f"{nonce}.{epoch}.{expires_s}"
    signed = f"voice {claims} {state.user_id} {state.channel_id} {state.session_id}"
    return f"{claims}.{hmac.digest(key, signed.encode(), 'sha256')[:16].hex()}"


def is_inherited(key: bytes, state: VoiceState, token: str, epoch: int, wall: float) -> bool:
    """Return whether an earlier leader than that of `epoch` issued this unexpired token."""
    if (match := _FORMAT.fullmatch(token)) is None:
        return False
    issued_in, expires_s = int(match[2]), int(match[3])
    expected = sign_token(key, state, match[1], issued_in, expires_s)
    return hmac.compare_digest(expected, token) and issued_in < epoch and wall < expires_s
