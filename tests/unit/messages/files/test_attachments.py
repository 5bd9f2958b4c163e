"""Signed file URLs: their lifetime, and the parts that the signature covers."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.core.messages.files.attachments import (
    HOUR_S,
    SIGNED_URL_TTL_S,
    has_valid_signature,
    sign_attachment_path,
)
from hearth.core.messages.files.filenames import url_filename
from hearth.core.rate_limits import Quota

KEY = bytes(range(32))
NOW = 1_764_000_000


def parts(address: str) -> tuple[str, str, str, str]:
    path, _, query = address.partition("?")
    result = dict(part.split("=") for part in query.split("&"))
    return path, result["ex"], result["is"], result["hm"]


@given(st.integers(0, 1 << 40), st.integers(0, (1 << 63) - 1), st.text(max_size=20))
def test_a_file_url_is_valid_for_24_to_25_hours(now: int, id: int, name: str) -> None:
    received = parts(sign_attachment_path(KEY, now, 5, id, url_filename(name)))
    assert has_valid_signature(KEY, now, *received)
    assert has_valid_signature(KEY, now + SIGNED_URL_TTL_S - HOUR_S, *received)
    assert not has_valid_signature(KEY, now + SIGNED_URL_TTL_S, *received)
    assert received == parts(
        sign_attachment_path(KEY, now - now % HOUR_S, 5, id, url_filename(name))
    )
    assert not has_valid_signature(bytes(32), now, *received)


@pytest.mark.parametrize("at", range(4))
@pytest.mark.parametrize("wrong", ["", "0", "x", "f" * 64, "é", "0" * 200])
def test_the_signature_covers_every_part_of_the_url(at: int, wrong: str) -> None:
    received = [*parts(sign_attachment_path(KEY, NOW, 1, 2, "a.png"))]
    assert has_valid_signature(KEY, NOW, *received)
    received[at] = wrong
    assert not has_valid_signature(KEY, NOW, *received)


def test_the_quota_counts_per_user_and_hour() -> None:
    quota = Quota()
    assert quota.use(1, 60, 100, 0.0) == 0
    assert quota.use(1, 41, 100, 600.0) == 3000.0
    assert quota.use(1, 40, 100, 600.0) == 0
    assert quota.use(2, 100, 100, 600.0) == 0
    assert quota.use(1, 100, 100, 3600.0) == 0
