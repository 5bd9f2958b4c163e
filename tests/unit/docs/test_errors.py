"""The table in docs/reference/errors.md matches hearth/core/errors.py.

`make tables` writes the table.
"""

import re

import pytest

from hearth.core.errors import (
    ERRORS,
    INDEX_NOT_READY,
    UNKNOWN_CHANNEL,
    ApiError,
    ErrorSpec,
    form_errors,
    invalid_login,
    rate_limited,
)
from tests.support.paths import ROOT

DOCS = ROOT / "docs/reference/errors.md"
HEAD = "| Code | Status | Message | Fix |\n| --- | --- | --- | --- |\n"


def table() -> str:
    """Return the table in Markdown, sorted by code and status."""
    rows = sorted(ERRORS.values(), key=lambda row: (row.code, row.status, row.text))
    return HEAD + "".join(
        f"| {row.code} | {row.status} | {row.text} | {row.remedy} |\n" for row in rows
    )


def test_the_docs_have_every_row() -> None:
    assert table() in DOCS.read_text(), "run: make tables"


@pytest.mark.parametrize("row", ERRORS.values(), ids=list(ERRORS))
def test_a_row_fits_a_line_of_the_table(row: ErrorSpec) -> None:
    assert 400 <= row.status < 600 or row is INDEX_NOT_READY
    assert row.text
    assert re.fullmatch(r"\S[^|\n]*[.]", row.remedy)


def test_no_two_errors_look_alike() -> None:
    assert len({(row.code, row.status, row.text) for row in ERRORS.values()}) == len(ERRORS)
    codes = [row.code for row in ERRORS.values() if row.code]
    assert len(set(codes)) == len(codes)


def test_every_error_has_a_body() -> None:
    assert ApiError(UNKNOWN_CHANNEL).body == {"message": "Unknown Channel", "code": 10003}
    assert str(ApiError(UNKNOWN_CHANNEL)) == "10003: Unknown Channel"
    assert rate_limited(1.5, is_global=True).body == {
        "message": "You are being rate limited.",
        "code": 0,
        "retry_after": 1.5,
        "global": True,
    }


def test_login_errors_do_not_reveal_the_wrong_field() -> None:
    leaf = {"_errors": [{"code": "INVALID_LOGIN", "message": "Login or password is invalid."}]}
    assert invalid_login().body["errors"] == {"login": leaf, "password": leaf}


def test_form_errors_nest_by_key_and_index() -> None:
    a, b = ("A", "a"), ("B", "b")
    one, two = {"code": "A", "message": "a"}, {"code": "B", "message": "b"}
    assert form_errors((("x", 0, "y"), *a)) == {"x": {"0": {"y": {"_errors": [one]}}}}
    assert form_errors((("x",), *a), (("x",), *b)) == {"x": {"_errors": [one, two]}}
    assert form_errors(((), *a)) == {"_errors": [one]}
    # The error of a field and the errors below it can be added in any order.
    assert form_errors((("x",), *a), (("x", 0), *b)) == {"x": {"_errors": [one]}}
    assert form_errors((("x", 0), *a), (("x",), *b)) == {"x": {"_errors": [two]}}
    assert form_errors((("x", "_errors"), *a), (("y",), *b)) == {
        "x": {},
        "y": {"_errors": [two]},
    }


if __name__ == "__main__":
    text = DOCS.read_text()
    start = text.index(HEAD)
    end = text.find("\n\n", start)
    DOCS.write_text(text[:start] + table() + (text[end + 1 :] if end >= 0 else ""))
