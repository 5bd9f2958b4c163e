"""Markdown becomes the HTML that the web client would display."""

import random
from xml.etree.ElementTree import XML

import pytest

from hearth.core.i18n.english import ENGLISH
from hearth.core.text.markdown_html import HtmlRenderer
from tests.support.call_count import count_calls
from tests.support.javascript import map_in_node
from tests.support.sizes import size

render = HtmlRenderer(ENGLISH, {1: "Ann"}).render

PIECES = [
    "a", "я", " ", " ", "\n", "\n", "\n", "*", "**", "***", "_", "__", "~~", "||", "`", "```", "\\",
    "> ", ">>> ", "# ", "### ", "-# ", "\n- ", "\n  - ", "\n1. ", "\n 3. ", "<", "&", "<@1>",
    "[x *y*](https://a.test)", "<https://a.test/>", "<:e:1>", "<t:1:R>", "```py\n",
]  # fmt: skip

CLIENT_OUTLINE = """(text) => (function outline(nodes) {
    return nodes.map((node) => {
        const { type, children } = node;
        if (type === "text") return node.text;
        if (type === "codeblock") return `{pre {code ${node.text}}}`;
        const name = {
            bold: "strong", italic: "em", underline: "u", strike: "s", quote: "blockquote",
            subtext: "small", heading: `h${node.level + 1}`, link: "a", user: "bdi", emoji: "img",
            list: node.ordered ? "ol" : "ul",
        }[type] ?? type;
        const items = node.items?.map((item) => `{li ${outline(item)}}`).join("");
        const inner = items ?? node.text ?? outline(children ?? []);
        if (type === "italic" && inner === " ") return inner;
        return type === "spoiler" ? `{span {span ${inner}}}` : `{${name} ${inner}}`;
    }).join("");
})(client.parse(text))"""


def outline(element):
    if element.tag == "br":
        return "\n"
    if element.tag == "code":  # Highlighting isn't structure.
        return f"{{code {''.join(element.itertext())}}}"
    inner = (element.text or "") + "".join(outline(each) + (each.tail or "") for each in element)
    return f"{{{element.tag} {'' if element.tag in ('bdi', 'time') else inner}}}"


def test_the_structure_agrees_with_the_client():
    rng = random.Random(1)
    texts = ["".join(rng.choices(PIECES, k=rng.randint(1, 24))) for _ in range(size(3000, 100_000))]
    trees = map_in_node(CLIENT_OUTLINE, texts, "messages/markup/markdown.ts")
    for text, tree in zip(texts, trees, strict=True):
        assert outline(XML(f"<p>{render(text).html}</p>")) == f"{{p {tree}}}", repr(text)


@pytest.mark.parametrize(
    ("source", "html", "text"),
    [
        ("<@1> <@0> <@&0> <#0>", ">@Ann<", "@Ann @member @role #channel"),
        ("a ||b||", "<span>b</span>", "a (spoiler)"),
        (":x: `:x:` <a:e:5>", 'src="/cdn/emojis/5.webp', "❌ :x: :e:"),
        ("<t:0:R>", '"1970-01-01T00:00:00+00:00"', "Jan 01, 1970, 00:00 UTC"),
        ("<t:9999999999999>", "<time>", "unknown"),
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
