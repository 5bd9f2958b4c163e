"""The encryption of notifications, with the example of RFC 8291."""

import http_ece
import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from hearth.net.outbound.push.encryption import encrypt
from tests.support.fakes.push_service import b64url_decode

KEY = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4"
AUTH = "BTBZMqHH6r4Tts7J_aSIgg"
RECEIVER_KEY = "q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94"
ENCRYPTED = (
    "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27ml"
    "mlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPT"
    "pK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
)


def decrypt(body: bytes) -> bytes:
    key = ec.derive_private_key(int.from_bytes(b64url_decode(RECEIVER_KEY)), ec.SECP256R1())
    return http_ece.decrypt(body, private_key=key, auth_secret=b64url_decode(AUTH))


def test_the_example_of_the_standard() -> None:
    text = b"When I grow up, I want to be a watermelon"
    assert decrypt(encrypt(text, KEY, AUTH)) == decrypt(b64url_decode(ENCRYPTED)) == text
    # Each text has a key and a salt of its own.
    assert encrypt(text, KEY, AUTH) != encrypt(text, KEY, AUTH)


@pytest.mark.parametrize("padding", ["", "="])
def test_the_largest_payload_is_one_record(padding: str) -> None:
    body = encrypt(b"x" * 3993, KEY + padding, AUTH + 2 * padding)
    assert (len(body), decrypt(body)) == (4096, b"x" * 3993)
