"""Both formats of encrypted data. Commit 107eb605 wrote the golden `legacy` values."""

import json
import re

import pytest

from hearth.core.encryption import seal, seal_ticket, unseal, unseal_ticket
from hearth.core.messages.gifs.proxy_urls import proxy_token
from tests.support.paths import GOLDEN_FORMATS

KEY = bytes(range(32))

pytestmark = pytest.mark.parametrize("legacy", [False, True])


def test_the_golden_values_are_read_and_written(legacy: bool) -> None:
    for vector in json.loads((GOLDEN_FORMATS / "encryption.json").read_bytes()):
        plaintext, nonce = bytes.fromhex(vector["plaintext"]), bytes.fromhex(vector["nonce"])
        ticket = vector["legacy" if legacy else "aead"]
        assert unseal_ticket(KEY, vector["purpose"], ticket) == plaintext
        assert seal_ticket(KEY, vector["purpose"], plaintext, nonce, legacy=legacy) == ticket


def test_a_nonce_can_start_with_any_byte(legacy: bool) -> None:
    for byte in range(256):
        sealed = seal(KEY, "a", b"secret", bytes([byte]) * 16, legacy=legacy)
        assert unseal(KEY, "a", sealed) == b"secret"


def test_every_change_is_detected(legacy: bool) -> None:
    sealed = seal(KEY, "a", b"secret", b"\1" * 16, legacy=legacy)
    assert unseal(KEY, "b", sealed) is None
    assert unseal(bytes(32), "a", sealed) is None
    for i, byte in enumerate(sealed):
        assert unseal(KEY, "a", sealed[:i]) is None
        assert unseal(KEY, "a", sealed[:i] + bytes([byte ^ 1]) + sealed[i + 1 :]) is None


def test_gif_tokens_are_stable_and_as_long_as_the_web_client_expects(legacy: bool) -> None:
    (token,) = {proxy_token(KEY, wall_s, "http://a", 1, legacy=legacy) for wall_s in (0, 3599)}
    assert re.fullmatch(r"[\w-]{64,}", token)
