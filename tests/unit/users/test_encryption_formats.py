"""Both formats of encrypted data. Commit 107eb605 wrote the golden `legacy` values."""

import json
import re

import pytest

from hearth.core.encryption import seal, seal_ticket, unseal, unseal_ticket
from hearth.core.messages.gifs.proxy_urls import proxy_token
from tests.support.paths import GOLDEN_FORMATS

KEY = bytes(range(32))

LEGACY = bytes.fromhex(
    "0101010101010101010101010101010151645065f5d6"
    "72a16a7753f8dcd83832130858c82c2ce697d2626d41bcdb38ca65cccca8819a"
)
VECTORS = json.loads((GOLDEN_FORMATS / "encryption.json").read_bytes())


@pytest.mark.parametrize("vector", VECTORS)
def test_the_golden_values_are_read_and_written(vector: dict[str, str]) -> None:
    plaintext, nonce = bytes.fromhex(vector["plaintext"]), bytes.fromhex(vector["nonce"])
    assert unseal_ticket(KEY, vector["purpose"], vector["legacy"]) == plaintext
    assert unseal_ticket(KEY, vector["purpose"], vector["aead"]) == plaintext
    assert seal_ticket(KEY, vector["purpose"], plaintext, nonce) == vector["aead"]


def test_a_legacy_nonce_can_start_with_the_format_byte() -> None:
    assert unseal(KEY, "a", LEGACY) == b"secret"


@pytest.mark.parametrize(
    "sealed", [LEGACY, seal(KEY, "a", b"secret", bytes(16))], ids=["legacy", "aead"]
)
def test_every_change_is_detected(sealed: bytes) -> None:
    assert unseal(KEY, "b", sealed) is None
    assert unseal(bytes(32), "a", sealed) is None
    for i, byte in enumerate(sealed):
        assert unseal(KEY, "a", sealed[:i]) is None
        assert unseal(KEY, "a", sealed[:i] + bytes([byte ^ 1]) + sealed[i + 1 :]) is None


def test_gif_tokens_are_stable_and_as_long_as_the_web_client_expects() -> None:
    (token,) = {proxy_token(KEY, wall_s, "http://a", 1) for wall_s in (0, 3599)}
    assert re.fullmatch(r"[\w-]{64,}", token)
