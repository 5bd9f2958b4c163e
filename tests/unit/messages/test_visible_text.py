"""The server reads a message as the web client displays it."""

import random
from collections.abc import Iterator
from typing import Any
from zoneinfo import ZoneInfo

import msgspec
import pytest
from msgspec import inspect

from hearth.core.i18n.english import ENGLISH
from hearth.core.messages.embeds import Embed
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.mentions import displayed_mentions
from hearth.core.messages.models import Message
from hearth.core.messages.search.index import build_document
from hearth.core.moderation.automod.submission import Submission
from hearth.core.notifications.formatting import render_plain_text
from hearth.core.notifications.rules import keyword_text
from hearth.core.text.markdown import MarkdownToken, outside_spoilers, parse, visible_text
from hearth.core.text.message_parts import message_parts
from hearth.core.text.unicode import truncate
from tests.support.call_count import count_calls
from tests.support.javascript import map_in_node
from tests.support.sizes import size

PIECES = [
    "a", "b", "я", "猫", " ", " ", "\n", "\n", "*", "**", "_", "__", "~~", "||", "|", "`",
    "\\", "> ", ">>> ", "# ", "-# ", "- ", "  - ", "[", "](https://a.test/x)", "https://a.test/",
    "<", ">", "<@1>", "<:e:1>", "<t:1:R>", "</c d:1>", ")", ".", "http://%/", "``", "```",
    "]", '](https://a.test "t")', "<id:guide>", "<t:1:S>", r"¯\_(ツ)_/¯",
]  # fmt: skip


def message(content: str = "", **more: Any) -> Message:
    for key in more.keys() & {"embeds", "components"}:
        more[key] = msgspec.json.encode(more[key])
    return Message(id=7, channel_id=1, author_id=3, type=0, content=content, **more)


def test_the_parser_agrees_with_the_client() -> None:
    rng = random.Random(1)
    texts = ["".join(rng.choices(PIECES, k=rng.randint(1, 20))) for _ in range(size(5000, 200_000))]
    shown = map_in_node(
        '(t) => client.plain(client.parse(t), () => "<>")', texts, "messages/markup/markdown.ts"
    )
    signs = {"spoiler": MarkdownToken("text", "▒▒▒"), "bullet": MarkdownToken("text", "• ")}
    for text, expected in zip(texts, shown, strict=True):
        seen = visible_text(signs.get(item.kind, item) for item in outside_spoilers(parse(text)))
        assert seen.split() == expected.split(), repr(text)


def test_the_server_finds_the_mentions_that_the_client_displays() -> None:
    rng = random.Random(2)
    mentions = ["@everyone", "@here", "<@2>", "<@!3>", "<@&4>"]
    pieces = [*PIECES, *mentions * 3, "@", "here", "<mailto:", "</", ":1>", ' "', '")']
    texts = ["".join(rng.choices(pieces, k=rng.randint(1, 14))) for _ in range(size(4000, 200_000))]
    find = """(t) => client.parse(t).flatMap(function find(node) {
        if (/^(user|role|everyone)$/.test(node.type)) return `${node.type} ${node.id ?? node.text}`;
        return (node.children ?? node.items?.flat() ?? []).flatMap(find);
    })"""
    displayed = map_in_node(find, texts, "messages/markup/markdown.ts")
    for text, expected in zip(texts, displayed, strict=True):
        assert [*map(" ".join, displayed_mentions(text))] == expected, repr(text)


@pytest.mark.parametrize(
    "unit", ["*a ", "_a ", "`", "*", "[", "||", "\\", "http://%", "> - ", "~~`"]
)
def test_parsing_takes_linear_work(unit: str) -> None:
    assert count_calls(parse, unit * 1000) < 5 * count_calls(parse, unit * 250)


def embed_texts(kind: inspect.Type, name: str = "") -> Iterator[Any]:
    """Yield an embed for each text field of the request type, with a word in that field."""
    if isinstance(kind, inspect.Metadata):
        yield from embed_texts(kind.type, name)
    elif isinstance(kind, inspect.UnionType):
        yield from (value for item in kind.types for value in embed_texts(item, name))
    elif isinstance(kind, inspect.ListType):
        blank = {"name": "", "value": "", "inline": False}
        yield from ([blank | item] for item in embed_texts(kind.item_type))
    elif isinstance(kind, inspect.StructType):
        yield from ({f.name: item} for f in kind.fields for item in embed_texts(f.type, f.name))
    elif isinstance(kind, inspect.StrType) and name not in ("url", "icon_url", "timestamp"):
        yield "tur**n**ip"


FILE: dict[str, Any] = {"id": 1, "size": 1, "blob": b""}
PLACES = [
    message("tur*nip*"),
    *(message(embeds=[each]) for each in embed_texts(inspect.type_info(Embed))),
    message(components=[{"type": 10, "content": "tur`nip`"}]),
    message(components=[{"type": 1, "components": [{"type": 2, "label": "Turnip"}]}]),
    message(components=[{"type": 3, "options": [{"label": "a", "description": "Turnip"}]}]),
    message(attachments=(Attachment(filename="my_turnip.txt", **FILE),)),
    message(attachments=(Attachment(filename="a.txt", title="мой turnip.txt", **FILE),)),
    message(attachments=(Attachment(filename="a.png", description="A turnip", **FILE),)),
]


@pytest.mark.parametrize("said", PLACES)
def test_every_reader_sees_every_place(said: Message) -> None:
    assert any("turnip" in variant.key for variant in Submission(message_parts(said)).variants)
    assert "turnip" in build_document(said, 1, "user", pinned=False, replied_to=None).words.split()
    assert " turnip " in keyword_text(said)


@pytest.mark.parametrize(
    ("said", "expected"),
    [
        (message("<t:1800000000:F> [notes](<https://a.test>)"), "Jan 15, 2027, 17:00 KST notes"),
        (
            message("<t:1800000000:t> <t:9999999999999>"),
            f"17:00 KST {ENGLISH.notifications.unknown}",
        ),
        (message("# Plan\n> *one*\n- two\n-# \\*three"), "Plan one • two *three"),
        (message("```py\na**b || c || __d__\n```"), "a**b || c || __d__"),
        (message("||a\n- b\n```c```||"), "(spoiler)"),
        (message("`||` ||secret||"), "|| (spoiler)"),
        (message("отчёт_за_май https://a.test/__x__"), "отчёт_за_май https://a.test/__x__"),
        (message(":x: `:x:` \\:x: 1:100:2"), "❌ :x: :x: 1:100:2"),
        (message("a\x1b[2J\u202eb 👩‍🚀"), "a [2J b 👩‍🚀"),
        (message("a" * 238 + "👩‍🚀"), "a" * 238 + "…"),
        (message("<@1>", embeds=[{"title": "Site is down"}]), "@user · Site is down"),
        (message(embeds=[{"fields": [{"name": "CPU", "value": "9", "inline": True}]}]), "CPU: 9"),
        (message("||https://a.test||", embeds=[{"type": "link", "title": "End"}]), "(spoiler)"),
    ],
)
def test_a_notification_reads_like_the_message(said: Message, expected: str) -> None:
    assert (
        render_plain_text(said, lambda kind, _: kind, ENGLISH.notifications, ZoneInfo("Asia/Seoul"))
        == expected
    )


def test_texts_are_cut_where_icu_ends_a_grapheme() -> None:
    text = "ae\u0301👨‍👩‍👧🇩🇪🇫🇷👍🏽क्षिน้ำ\u1112\u1161\u11ab1️⃣z"
    (graphemes,) = map_in_node(
        "(t) => [...new Intl.Segmenter().segment(t)].map((s) => s.segment)", [text]
    )
    expected = {"".join(graphemes[:count]) for count in range(len(graphemes) + 1)}
    assert {truncate(text, length) for length in range(len(text) + 1)} == expected
