"""Markdown becomes the HTML that the web client would display."""

import random

import pytest

from hearth.core.i18n.english import ENGLISH
from hearth.core.text.markdown_html import HtmlRenderer
from tests.support.call_count import count_calls
from tests.support.markdown_outline import client_outlines, server_outline
from tests.support.sizes import size

RENDERER = HtmlRenderer(ENGLISH, {1: "Ann"}, issue_url="https://bugs.test/{number}")
render = RENDERER.render

PIECES = [
    "a", "я", " ", " ", "\n", "\n", "\n", "*", "**", "***", "_", "__", "~~", "||", "`", "```", "\\",
    "> ", ">>> ", "# ", "### ", "-# ", "\n- ", "\n  - ", "\n1. ", "\n 3. ", "<", "&", "<@1>",
    "[x *y*](https://a.test)", "<https://a.test/>", "<:e:1>", "<t:1:R>", "```py\n",
]  # fmt: skip


def test_the_structure_agrees_with_the_client():
    rng = random.Random(1)
    texts = ["".join(rng.choices(PIECES, k=rng.randint(1, 24))) for _ in range(size(3000, 100_000))]
    for text, outline in zip(texts, client_outlines(texts), strict=True):
        assert server_outline(RENDERER, text) == outline, repr(text)


@pytest.mark.parametrize(
    ("source", "html", "text"),
    [
        ("<@1> <@0> <@&0> <#0>", ">@Ann<", "@Ann @member @role #channel"),
        ("a ||b||", "<span>b</span>", "a (spoiler)"),
        (":x: `:x:` <a:e:5>", 'src="/cdn/emojis/5.webp', "❌ :x: :e:"),
        ("<t:0:R>", '"1970-01-01T00:00:00+00:00"', "Jan 01, 1970, 00:00 UTC"),
        ("<t:9999999999999>", "<time>", "unknown"),
        ("- a\n* [x] b", "<li>a", "• a\n\n• ☑ b"),
        ("1. a\n1. b", "<li>b", "1. a\n\n1. b"),
        ("1. a\n7. b", '<li value="7">b', "1. a\n\n7. b"),
        ("[bank.com](https://a.test)", ">https://a.test</a>)", "bank.com"),
        ("[\u200b](https://a.test)", ">https://a.test</a>)", "\u200b"),
        ("[bank.com](https://www.bank.com/a)", ">bank.com</a>", "bank.com"),
        ("[a](javascript:b)", "[a](javascript:b)", "[a](javascript:b)"),
    ],
)
def test_details(source, html, text):
    assert html in render(source).html
    assert render(source).text == text


@pytest.mark.parametrize("unit", ["**a** ", "- a\n", "- a\n  - b\n", "||__*", "[a](http://a)"])
def test_rendering_takes_linear_work(unit):
    assert count_calls(render, unit * 400) < 5 * count_calls(render, unit * 100)
