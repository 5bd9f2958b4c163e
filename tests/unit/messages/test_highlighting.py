"""Code highlighting on the server keeps the text, and knows the client's languages."""

import random
import re
import time
from xml.etree.ElementTree import XML

import pytest

from hearth.core.text.highlighting import MAX_TOKENS, highlight
from tests.support.paths import ROOT

FAMILIES = ["js", "c", "rs", "py", "rb", "lua", "sh", "sql", "json", "yml", "css", "html", "diff"]
PIECES = [*"\"'`\\#<>&-+.:(1aA \n", '"""', "/*", "<!--", "</span>", "{}", "if", "a.", '"a', "é"]


def tokens(code: str, language: str) -> list[str]:
    root = XML(f"<code>{highlight(code, language)}</code>")
    assert "".join(root.itertext()) == code
    return [f"{span.attrib['class']} {span.text}" for span in root]


@pytest.mark.parametrize(
    ("language", "code", "expected"),
    [
        ("PY", "def f(): '#' # 1", ["keyword def", "call f", "string '#'", "comment # 1"]),
        ("js", 'x.default = "a\\"//" + 1.5', ['string "a\\"//"', "number 1.5"]),
        ("rust", "&'a Vec, 'b'", ["type Vec", "string 'b'"]),
        ("json", '{"a": "b"}', ['type "a"', 'string "b"']),
        ("sql", "SELECT x -- y", ["keyword SELECT", "comment -- y"]),
        ("diff", "+a\n b-c\n-d", ["added +a", "removed -d"]),
        ("prose", "if <b>", []),
    ],
)
def test_tokens(language: str, code: str, expected: list[str]) -> None:
    assert tokens(code, language) == expected


def test_every_language_of_the_client_is_known() -> None:
    source = (ROOT / "hearth/web/src/core/messages/highlighting/languages.ts").read_text()
    names = " ".join(re.findall('"(.+?)"', source)).split()
    assert "python" in names
    assert [name for name in names if not tokens("+ 1", name)] == []


@pytest.mark.parametrize("language", FAMILIES)
def test_any_code_stays_text_and_takes_linear_time(language: str) -> None:
    rng = random.Random(1)
    for _ in range(50):
        tokens("".join(rng.choices(PIECES, k=30)), language)
    for piece in PIECES:
        started = time.thread_time()
        assert len(tokens(piece * 20_000, language)) <= MAX_TOKENS
        assert time.thread_time() - started < 0.5, piece
