"""Untrusted text in terminals and logs cannot imitate other output."""

import unicodedata

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.util.text import INDENT, escape_and_indent, escape_controls

HARMLESS = {"\t", "\u200c", "\u200d"}


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("plain text, ü and 👩\u200d💻", "plain text, ü and 👩\u200d💻"),
        ("a\x1b[2Kb", r"a\x1b[2Kb"),
        ("a\rb", r"a\rb"),
        ("\x9b1A", r"\x9b1A"),
        ("gpj.\u202eexe", r"gpj.\u202eexe"),
        ("\u2066x\u2069", r"\u2066x\u2069"),
        ("a\u200bb\ufeff", r"a\u200bb\ufeff"),
        ("a\u2028b", r"a\u2028b"),
        ("a\ud800", r"a\ud800"),
        ("two\nlines", "two\\nlines"),
    ],
)
def test_control_characters_are_escaped(text: str, shown: str) -> None:
    assert escape_controls(text) == shown


def test_further_lines_are_indented() -> None:
    assert escape_and_indent("1 ann: hi\n2 bob: bye\r\n\x1b[1A") == (
        f"1 ann: hi\n{INDENT}2 bob: bye\n{INDENT}\\x1b[1A"
    )


@given(st.text(alphabet=st.characters()))
def test_random_text_cannot_move_the_cursor(text: str) -> None:
    assert "\n" not in escape_controls(text)
    first, *rest = escape_and_indent(text).split("\n")
    assert all(line.startswith(INDENT) for line in rest)
    for item in {*first, *"".join(rest)} - HARMLESS:
        assert unicodedata.category(item) not in {"Cc", "Cf", "Cs", "Zl", "Zp"}
