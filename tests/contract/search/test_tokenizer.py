"""Search finds each visible word of a message, in every script, order and distance."""

# ruff: noqa: RUF001 - letters of all scripts are the subject

import asyncio
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from hearth.core.messages.models import Message
from hearth.core.messages.search.index import (
    IndexProgress,
    SearchDocument,
    build_criteria,
    build_document,
)
from hearth.core.messages.search.models import ChannelSearchQuery
from hearth.core.text.words import tokenize
from hearth.store.search import tables
from hearth.store.search.fts import FtsIndex
from tests.support.sizes import size

SCRIPTS = [
    "pizza", "Grüße", "naïve", "Ελλάδα", "Ёжик", "שלום", "العربية", "سلام", "हिन्दी", "தமிழ்", "ไทย",
    "ລາວ", "မြန်မာ", "ខ្មែរ", "中文", "日本語", "カタカナ", "한국어", "ქართული", "አማርኛ", "ܐܪܡܝܐ",
    "🔥", "👩‍🚀", "x2",
]  # fmt: skip
UNSEEN = ["\u00ad", "\u200b", "\u200c", "\u200d", "\u2060", "\ufe0f", "\ufeff", "\u200f", "\u202c"]
MARKS = {"שלום": "\u05b8", "العربية": "\u064e", "سلام": "\u0651", "pizza": "\u0301"}

seen = st.lists(st.sampled_from(SCRIPTS), min_size=1, max_size=8, unique=True)


def message(text: str) -> SearchDocument:
    reported = Message(id=7, channel_id=1, author_id=3, type=0, content=text)
    return build_document(reported, 1, "user", pinned=False, replied_to=None)


@pytest.fixture(scope="module")
def finds() -> Iterator[Callable[[str, str], bool]]:
    """Return whether a query finds a text."""
    with asyncio.Runner() as runner:
        index = runner.run(FtsIndex.open(None))

        def ask(text: str, query: str) -> bool:
            runner.run(index.put([message(text)], [], IndexProgress(1, True)))
            requested = build_criteria(ChannelSearchQuery(content=query), [1], [1])
            return requested is not None and runner.run(index.find(requested)).total == 1

        yield ask
        runner.run(index.close())


@settings(
    max_examples=size(100, 300),
    deadline=None,
    suppress_health_check=[HealthCheck.function_scoped_fixture],
)
@given(seen, st.data())
def test_each_visible_word_finds_the_message(
    finds: Callable[[str, str], bool], shown: list[str], data: st.DataObject
) -> None:
    written: list[str] = []
    for word in shown:
        at = data.draw(st.integers(0, len(word)))
        unseen = data.draw(st.sampled_from([*UNSEEN, MARKS.get(word, "")]))
        written.append(word[:at] + unseen * (at > 0) + word[at:])
    text = (" filling " * data.draw(st.sampled_from([1, 50]))).join(written)
    for word in (*shown, *written):
        assert finds(text, word), (text, word)
    some = data.draw(st.permutations(shown))
    assert finds(text, " ".join(some)), (text, some)


def test_search_works_while_an_upgrade_rebuilds_the_index(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        monkeypatch.setattr(tables, "INDEX_FORMAT", 1)
        index = await FtsIndex.open(tmp_path / "search.db")
        await index.put([message("hello")], [], IndexProgress(5, built=True))
        await index.close()
        monkeypatch.undo()
        index = await FtsIndex.open(tmp_path / "search.db")
        assert await index.progress() == IndexProgress(5, renewing=True)
        requested = build_criteria(ChannelSearchQuery(content="hello"), [1], [1])
        assert requested is not None
        assert (await index.find(requested)).total == 1
        await index.put([], [], IndexProgress(6, built=True))
        await index.close()
        # The next start rebuilds nothing.
        index = await FtsIndex.open(tmp_path / "search.db")
        assert await index.progress() == IndexProgress(6, built=True)
        await index.close()

    asyncio.run(run())


@pytest.mark.parametrize("text", ["hello " * 3, "a\u200bb", "Ünïcödé", "ﷺ ﬁ ①"])
def test_splitting_words_again_changes_nothing(text: str) -> None:
    assert tokenize(" ".join(tokenize(text))) == tokenize(text)


@pytest.mark.parametrize(
    ("text", "found", "missed"),
    [
        (
            "오늘 주간회의에서 API를 정했습니다",
            ["회의", "회의 오늘", '"api"', '"오늘 주간"'],
            ["늘주"],
        ),
        ("病院は機能していない ﾃｽﾄ", ["病院", "テスト"], ["院機"]),
        ("วันนี้ประชุมเรื่องน้ำ", ["ประชุม", "น้ำ"], ["ประชา"]),
        ("IŞIK İzmir'de ılık", ["ışık", "izmir", "ILIK"], []),
        ("Łódź Đà Nẵng cœur", ["lodz", "da nang", "coeur"], []),
        (
            "Große Bären in Mu\u0308nchen",
            ["GROSSE", "muenchen", "„große Bären“"],
            ["“Bären große”"],
        ),
        ("ΟΔΟΣ Αθηνάς", ["οδός", "αθηνα"], []),
        ("ذهب أحمد للمدرسة وبالكتاب ٢٠٢٦", ["احمد", "مدرسه", "کتاب", "الكتاب", "2026"], ["تاب"]),
        ("می\u200cخواهم", ["میخواهم", "می خواهم"], []),
        ("נפגשים בירושלים, מה שלומך", ["ירושלים", "שלום"], ["שלים"]),
        ("ज़रूर हूँ कमाल", ["जरूर", "हूं"], ["कम"]),
        ("м\u02bcясо Hearth™ \U0001fae8", ["м'ясо", '"hearth"', "\U0001fae8"], []),
        (
            "<@158700000000000001> <t:1:F>",
            ["158700000000000001", "<@158700000000000001>"],
            ["1587", "f"],
        ),
        (
            "new **B**erlin [wall](https://a.test/%E7%8C%AB) fell",
            ['"new berlin wall fell"', "猫"],
            [],
        ),
        ("I like C++17", ['"like C++"', "c++", "C++17", "Ｃ＋＋"], ["C#", "c"]),
        ("学习C#语言", ["c#", "C#语言"], ["C++", "c"]),
        ("vitamin C...net income, Disney", ["c", "net"], ["C++", "C#", ".NET", "Disney+"]),
        ("ASP.NET Core in Notepad++", ['".net core"', "net", '"notepad"', "notepad++"], [".core"]),
        ("a.config by ann#1234, Ctrl+C", [".conf", "ann#1234", "ctrl+c", "ctrl+", "c"], []),
        (":warning: disk", ["warning", "⚠️"], []),
    ],
)
def test_words_are_found_as_users_type_them(
    finds: Callable[[str, str], bool], text: str, found: list[str], missed: list[str]
) -> None:
    assert [query for query in [*found, *missed] if finds(text, query)] == found
