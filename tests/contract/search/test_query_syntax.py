"""Search queries with FTS5 syntax, unusual characters and quotes: every query gets an answer."""

import asyncio
from collections.abc import Callable, Iterator

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from hearth.core.messages.models import Message
from hearth.core.messages.search.index import IndexProgress, build_criteria, build_document
from hearth.core.messages.search.models import ChannelSearchQuery, SearchHits
from hearth.store.search.fts import FtsIndex

Find = Callable[[ChannelSearchQuery], SearchHits | None]

# Operators, quotes, columns and prefixes of FTS5, and characters that end or break a text.
PARTS = [
    '"', '""', "'", "''", "*", "^", "(", ")", "{", "}", ":", "+", "-", ",", "\\", ";", "--", "/*",
    "AND", "OR", "NOT", "NEAR", "NEAR(", "NEAR(a b, 3)", "tags", "tags : ", "words:", "found",
    "rowid", "a", "hello", "hello*", "c1", "\0", "\x01", "\x1f", "\x7f", "\u200b", "\u202e",
    "\ufeff", "\uffff", "\U0010ffff", "é", "e\u0301", "中文", "ไทย", "🔥", "👩‍👩‍👧", " ", "\n",
    "%", "_", "?", "?1", ":a", "$a", "@a", "DROP TABLE documents", "x" * 300,
]  # fmt: skip
texts = st.one_of(st.text(max_size=60), st.lists(st.sampled_from(PARTS), max_size=30).map("".join))
few = st.none() | st.lists(texts, min_size=1, max_size=4)


@pytest.fixture(scope="module")
def find() -> Iterator[Find]:
    """Search in an index in memory that contains one message."""
    with asyncio.Runner() as runner:
        index = runner.run(FtsIndex.open(None))
        reported = Message(id=7, channel_id=1, author_id=3, type=0, content="hello world")
        kept = build_document(reported, 1, "user", pinned=False, replied_to=None)
        runner.run(index.put([kept], [], IndexProgress(1, True)))

        def ask(query: ChannelSearchQuery) -> SearchHits | None:
            requested = build_criteria(query, [1], [1])
            return None if requested is None else runner.run(index.find(requested))

        yield ask
        runner.run(index.close())


@settings(
    max_examples=400,
    deadline=None,
    derandomize=True,
    suppress_health_check=[HealthCheck.function_scoped_fixture],
)
@given(texts, few, few, few, few, st.integers(0, 100), st.booleans())
def test_no_query_is_a_syntax_error(
    find: Find,
    content: str,
    hosts: list[str] | None,
    providers: list[str] | None,
    endings: list[str] | None,
    names: list[str] | None,
    slop: int,
    relevance: bool,
) -> None:
    find(
        ChannelSearchQuery(
            content=content,
            link_hostname=hosts,
            embed_provider=providers,
            attachment_extension=endings,
            attachment_filename=names,
            slop=slop,
            sort_by="relevance" if relevance else "timestamp",
        )
    )
    # The query changed nothing in the index.
    assert find(ChannelSearchQuery(content="hello")) == SearchHits(((1, 7),), 1)


@pytest.mark.parametrize("part", PARTS)
def test_each_special_text_works_alone_and_repeated(find: Find, part: str) -> None:
    for text in (part, part * 2, f"hello {part}", f'"{part}', (part * 2000)[:2000]):
        find(ChannelSearchQuery(content=text))
    assert find(ChannelSearchQuery(content="hello")) == SearchHits(((1, 7),), 1)
