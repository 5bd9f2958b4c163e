"""A card is valid only if every client can verify with it and encrypt to it."""

import pytest

from hearth.core.bech32 import decode_bech32, encode_bech32
from hearth.core.e2ee.keys import is_valid_recipient, is_valid_signing_key
from tests.support.e2ee import Keys, base64, pyrage

CARD = Keys(1, "key").card
PRIME = 2**255 - 19
ORDER_8 = 325606250916557431795983626356110631294008115727848805560023387167927233504


def encode_point(number: int) -> bytes:
    return number.to_bytes(32, "little")


def test_real_keys_are_valid():
    for user_id in range(100):
        assert is_valid_signing_key(Keys(user_id).card.key)
        assert is_valid_recipient(str(pyrage.x25519.Identity.generate().to_public()))


@pytest.mark.parametrize(
    "key",
    [
        "",
        "é",
        CARD.key[:-4],
        CARD.key[:-1],
        CARD.key[:-2] + chr(ord(CARD.key[-2]) + 1) + "=",  # The same bytes.
        *(base64(encode_point(y)) for y in (0, 1, 2, PRIME - 1, PRIME + 3)),
    ],
)
def test_a_malformed_or_weak_signing_key_is_invalid(key):
    assert not is_valid_signing_key(key)


@pytest.mark.parametrize(
    "recipient",
    [
        "",
        "é" * 62,
        CARD.recipient.upper(),
        CARD.recipient[:-1],
        CARD.recipient[:-1] + "b",
        CARD.recipient + "q",
        encode_bech32("agf", encode_point(9)),
        *(
            encode_bech32("age", encode_point(u))
            for u in (0, 1, ORDER_8, PRIME - 1, PRIME + 9, 2**255 + 9)
        ),
    ],
)
def test_a_malformed_or_weak_recipient_is_invalid(recipient):
    assert not is_valid_recipient(recipient)


def test_bech32_decodes_what_it_encodes():
    key = bytes(range(224, 256))
    assert decode_bech32("age", encode_bech32("age", key)) == key
