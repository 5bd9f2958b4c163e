"""Tables, tasks, math, folded code and issue numbers, on which both parsers agree."""

import random

import pytest

from hearth.core.i18n.english import ENGLISH
from hearth.core.messages.mentions import displayed_mentions
from hearth.core.text.markdown import parse, visible_text
from hearth.core.text.markdown_html import FOLDED_LINES, HtmlRenderer
from hearth.core.text.markdown_tables import MAX_TABLE_COLUMNS
from hearth.core.text.markdown_writer import escape
from tests.support.call_count import count_calls
from tests.support.javascript import map_in_node
from tests.support.markdown_outline import client_outlines, server_outline
from tests.support.sizes import size

RENDERER = HtmlRenderer(ENGLISH, {}, issue_url="https://bugs.test/{number}?a&b")
render = RENDERER.render

HEAD = "| a | b |\n|---|--:|\n"
INLINE = [
    "a", "я", "猫", " ", " ", "|", "||", "||a|b||", "\\|", "\\", "`", "``", "`a|b`", "**", "_", "$",
    "$`x`$", "#1", "#12345", "6", "color: ", "&", "<@1>", "@here", "[#2](https://a.test)", "[ ] ",
]  # fmt: skip
RULES = ["|---|---|", "| :-: | --: |", "|-|-|-|", "|:-|-| ", "|---|", "+---+---+"]
STARTS = ["", "", "- [ ] ", "- [x] ", "  - [X] ", "1. [ ] ", "- [x]", "# ", "-# ", "> ", "||"]


def generate(rng: random.Random) -> str:
    def phrase() -> str:
        return "".join(rng.choices(INLINE, k=rng.choice([0, 1, 1, 2, 4])))

    def row() -> str:
        return "| " + " | ".join(phrase() for _ in range(rng.choice([1, 2, 2, 2, 3]))) + " |"

    def block() -> list[str]:
        if rng.random() < 0.5:
            return [rng.choice(STARTS) + phrase()]
        prefix = rng.choice(["", "", "", "> "])
        rows = [row(), rng.choice(RULES), *(row() for _ in range(rng.randint(0, 3)))]
        return [prefix + line for line in rows]

    return "\n".join(line for _ in range(rng.randint(1, 4)) for line in block())


def test_both_parsers_find_the_same_structure_and_mentions():
    rng = random.Random(3)
    texts = [generate(rng) for _ in range(size(1500, 100_000))]
    outlines = client_outlines(texts)
    assert sum("{table" in outline for outline in outlines) > len(texts) / 20
    find = """(t) => client.parse(t).flatMap(function find(node) {
        if (/^(user|everyone)$/.test(node.type)) return `${node.type} ${node.id ?? node.text}`;
        return (node.children ?? node.items?.flat() ?? []).flatMap(find);
    })"""
    mentions = map_in_node(find, texts, "messages/markup/markdown.ts")
    for text, outline, mentioned in zip(texts, outlines, mentions, strict=True):
        assert server_outline(RENDERER, text) == outline, repr(text)
        assert [*map(" ".join, displayed_mentions(text))] == mentioned, repr(text)


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        (HEAD + "| `x|y` | ||s|t|| |", "a · b\nx|y · s|t"),
        (HEAD + "| 1 |\n| 2 | \\| |", "a · b\n1\n2 · |"),
        (HEAD + "| 1 | 2 |\n| 3 | 4 | @here |", "a · b\n1 · 2\n| 3 | 4 | @here |"),
        ("- [ ] a\n- [x] b\n- [x](https://a.test)", "- ☐ a\n- ☑ b\n- x"),
        ("$`a_1 * b_2`$ costs $5", "a_1 * b_2 costs $5"),
    ],
)
def test_no_text_is_lost(source, expected):
    assert visible_text(parse(source)) == expected


@pytest.mark.parametrize(
    ("source", "links"),
    [
        ("#1, (#12345) 见#7 **#1234567**", 4),
        ("#123456 #12345678 #fff #012 #12a color: #333 ann#1234 &#38; \\#5", 0),
        ("`#1` ```#2``` <#3>\n# Patch #4", 0),
        ("https://a.test/#1 [#2](https://a.test)", 0),
    ],
)
def test_issue_numbers_become_links(source, links):
    assert render(source).html.count('href="https://bugs.test/') == links
    assert "bugs.test" not in RENDERER._replace(issue_url=None).render(source).html


def test_long_code_folds_except_in_feeds():
    fits, long = ("```\n" + "a\n" * lines + "```" for lines in (FOLDED_LINES, FOLDED_LINES + 1))
    assert "<details>" not in render(fits).html
    assert "<details>" in render(long).html
    assert "<details>" not in RENDERER._replace(drops_spoilers=True).render(long).html


def test_a_short_text_makes_no_huge_table():
    def table(columns):
        return "|a" * columns + "|\n" + "|-" * columns + "|\n" + "|b|\n" * 100

    assert render(table(MAX_TABLE_COLUMNS)).html.count("<td") == 100
    assert "<table" not in render(table(MAX_TABLE_COLUMNS + 1)).html


def test_escaped_text_stays_literal():
    text = HEAD + "| 1 | 2 |\n- [ ] $`x`$"
    assert visible_text(parse(escape(text))) == text


@pytest.mark.parametrize(
    "unit", [HEAD, "| 1 | 2 |\n", HEAD + "| 1 | 2 |\n\n", "|a", "|``", "- [ ] a\n", "$`", "#1 "]
)
def test_the_work_is_linear(unit):
    assert count_calls(render, HEAD + unit * 400) < 5 * count_calls(render, HEAD + unit * 100)
