"""The shared rules for failures of outside services."""

import pytest

from hearth.core.retry import FailureKind, backoff_s, classify_status, parse_retry_after


@pytest.mark.parametrize(
    ("header", "seconds"),
    [
        (None, 0), ("", 0), ("soon", 0), ("-3", 0), ("nan", 0), ("inf", 0),
        ("120", 120), (" 1.5 ", 1.5), ("9999999", 86_400),
        ("Thu, 01 Jan 1970 00:02:00 GMT", 60),
        ("Thursday, 01-Jan-70 00:02:00 GMT", 60),
        ("Thu Jan  1 00:02:00 1970", 60),
        ("Thu, 01 Jan 1970 00:00:01 GMT", 0),
    ],
)  # fmt: skip
def test_retry_after_is_a_number_or_a_date(header, seconds):
    assert parse_retry_after(header, wall=60) == seconds


def test_statuses_have_a_default_meaning():
    assert {classify_status(item) for item in (408, 429, 500, 503, 522)} == {FailureKind.TEMPORARY}
    assert {classify_status(item) for item in (301, 401, 403, 407, 507)} == {FailureKind.OPERATOR}
    assert {classify_status(item) for item in (400, 404, 410, 413)} == {FailureKind.ITEM}


def test_the_wait_doubles_and_obeys_the_service():
    assert [backoff_s(attempt, 1.0, 5.0) for attempt in (0, 1, 2, 3, 5000)] == [1, 2, 4, 5, 5]
    assert backoff_s(0, 1.0, 5.0, retry_after_s=30) == 30
