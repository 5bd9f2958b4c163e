"""Authentication helpers: authenticator codes, encrypted secrets, and waits after failures."""

import base64
import hashlib

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.core.encryption import keyed_hash, seal, seal_ticket, unseal, unseal_ticket
from hearth.core.users.auth.throttle import LoginThrottle
from hearth.core.users.auth.totp import PERIOD_S, code_at, parse_secret, verify_code
from hearth.core.users.user_agents import identify_client

SECRET = b"12345678901234567890"
KEY, OTHER = bytes(32), bytes(31) + b"\1"
NONCE = bytes(range(16))


@pytest.mark.parametrize(
    ("seconds", "code"),
    [
        (59, "94287082"),
        (1111111109, "07081804"),
        (1111111111, "14050471"),
        (1234567890, "89005924"),
        (2000000000, "69279037"),
        (20000000000, "65353130"),
    ],
)
def test_the_codes_of_rfc_6238(seconds: int, code: str) -> None:
    """Use appendix B, SHA-1. Our codes are the last six of its eight digits."""
    assert code_at(SECRET, seconds // PERIOD_S, digits=8) == code
    assert code_at(SECRET, seconds // PERIOD_S) == code[2:]


def test_the_codes_of_rfc_4226() -> None:
    """Use appendix D."""
    wanted = [
        "755224",
        "287082",
        "359152",
        "969429",
        "338314",
        "254676",
        "287922",
        "162583",
        "399871",
        "520489",
    ]
    assert [code_at(SECRET, count) for count in range(10)] == wanted


def test_a_code_is_valid_one_step_early_and_late() -> None:
    now = 1_800_000_000.0
    step = int(now) // PERIOD_S
    for away in (-1, 0, 1):
        assert verify_code(SECRET, code_at(SECRET, step + away), now) == step + away
    for away in (-2, 2, 1000):
        assert verify_code(SECRET, code_at(SECRET, step + away), now) is None
    for code in ("", "12345", "1234567", "abcdef", "\uff11\uff12\uff13\uff14\uff15\uff16"):
        assert verify_code(SECRET, code, now) is None


def test_each_code_works_once() -> None:
    now = 1_800_000_000.0
    step = int(now) // PERIOD_S
    assert verify_code(SECRET, code_at(SECRET, step), now, after=step) is None
    assert verify_code(SECRET, code_at(SECRET, step), now, after=step + 10) is None
    assert verify_code(SECRET, code_at(SECRET, step), now, after=step + 240) == step, "wrong clock"
    assert verify_code(SECRET, code_at(SECRET, step - 1), now, after=step) is None
    assert verify_code(SECRET, code_at(SECRET, step + 1), now, after=step) == step + 1


def test_secrets_are_encoded_in_base32() -> None:
    text = base64.b32encode(SECRET).decode()
    for written in (text, text.lower(), " ".join(text[i : i + 4] for i in range(0, 32, 4))):
        assert parse_secret(written) == SECRET
    assert parse_secret(base64.b32encode(bytes(11)).decode().rstrip("=")) == bytes(11)
    for wrong in ("", "1", "AAAA", "0" * 32, "é" * 32, "A" * 200):
        assert parse_secret(wrong) is None


@given(st.binary(max_size=100))
def test_encrypted_data_needs_the_right_key_and_purpose(plain: bytes) -> None:
    sealed = seal(KEY, "a", plain, NONCE)
    assert unseal(KEY, "a", sealed) == plain
    assert unseal(OTHER, "a", sealed) is None
    assert unseal(KEY, "b", sealed) is None
    assert unseal_ticket(KEY, "t", seal_ticket(KEY, "t", plain, NONCE)) == plain


@given(st.binary(min_size=1, max_size=40), st.data())
def test_modified_encrypted_data_is_rejected(plain: bytes, data: st.DataObject) -> None:
    sealed = bytearray(seal(KEY, "a", plain, NONCE))
    sealed[data.draw(st.integers(0, len(sealed) - 1))] ^= data.draw(st.integers(1, 255))
    assert unseal(KEY, "a", bytes(sealed)) is None
    assert unseal(KEY, "a", bytes(sealed[:-1])) is None


def test_encrypted_data_reveals_nothing() -> None:
    plain = b"a secret of twenty by"
    sealed = seal(KEY, "a", plain, NONCE)
    assert plain not in sealed
    assert seal(KEY, "a", plain, bytes(16)) != sealed
    assert (
        keyed_hash(KEY, "a", plain)
        != keyed_hash(OTHER, "a", plain)
        != hashlib.sha256(plain).digest()
    )
    for text in ("", "x", "é", "!", "A" * 300):
        assert unseal_ticket(KEY, "t", text) is None


def test_the_wait_doubles_after_each_further_failure() -> None:
    throttle = LoginThrottle(base_s=1.0, max_s=10.0)
    now, waits = 0.0, list[float]()
    for _ in range(8):
        throttle.record_attempt("k", 3, now)
        waits.append(throttle.retry_after("k", now))
        now += waits[-1]
    assert waits == [0, 0, 1, 2, 4, 8, 10, 10]
    assert throttle.retry_after("other", now) == 0
    throttle.reset("k")
    assert throttle.retry_after("k", 0) == 0


def test_failures_are_forgotten_after_an_hour() -> None:
    throttle = LoginThrottle()
    for _ in range(5):
        throttle.record_attempt("k", 3, 0.0)
    throttle.record_attempt("k", 3, LoginThrottle.FAILURE_TTL_S + 1)
    assert throttle.retry_after("k", LoginThrottle.FAILURE_TTL_S + 1) == 0


def test_a_successful_login_does_not_reset_the_failures_of_an_address() -> None:
    throttle = LoginThrottle()
    for _ in range(50):
        throttle.record_attempt("address", 10, 0.0)
        throttle.refund("address")
    assert throttle.retry_after("address", 0.0) == 0
    for _ in range(9):
        throttle.record_attempt("address", 10, 0.0)
    throttle.record_attempt("address", 10, 0.0)
    throttle.refund("address")
    throttle.record_attempt("address", 10, 0.0)
    assert throttle.retry_after("address", 0.0) > 0


def test_the_memory_of_the_throttle_is_limited() -> None:
    throttle = LoginThrottle(keys=10)
    for i in range(1000):
        throttle.record_attempt(i, 1, 0.0)
    assert sum(throttle.retry_after(i, 0.0) > 0 for i in range(1000)) == 10


FIREFOX = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
IPHONE = (
    "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like"
    " Gecko) Version/18.0 Mobile/15E148 Safari/604.1"
)


@pytest.mark.parametrize(
    ("agent", "properties", "client"),
    [
        ("", "", (None, None)),
        (FIREFOX, "", ("Linux", "Firefox")),
        (IPHONE, "", ("iOS", "Safari")),
        ("DiscordBot (https://x, 1)", "", (None, "DiscordBot")),
        (FIREFOX, '{"os": "Windows", "browser": "Discord Client"}', ("Windows", "Discord Client")),
        (FIREFOX, '{"os": 5, "browser": null}', (None, "Firefox")),
        (FIREFOX, '{"os": "a\\nb' + "x" * 99 + '"}', ("ab" + "x" * 62, "Firefox")),
        (FIREFOX, "[1]", ("Linux", "Firefox")),
        (FIREFOX, "no JSON", ("Linux", "Firefox")),
    ],
)
def test_the_client_is_read_from_its_headers(
    agent: str, properties: str, client: tuple[str | None, str | None]
) -> None:
    encoded = base64.b64encode(properties.encode()).decode()
    assert identify_client(agent, encoded) == client
    assert identify_client(agent, "!" * 10_000) == identify_client(agent, "")


def test_the_shortest_totp_secret_works() -> None:
    assert verify_code(b"1234567890", "593356", 1000 * PERIOD_S) == 1000
