"""A damaged search index is deleted and rebuilt, whatever meets the damage first."""

import sqlite3
from collections.abc import AsyncIterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.messages.consumers import search
from hearth.actions.messages.search import clear_search_index
from hearth.core.errors import INDEX_NOT_READY, ApiError
from hearth.core.messages.search.index import IndexDamagedError, IndexProgress
from hearth.store.search import fts
from hearth.store.search.fts import FtsIndex
from tests.support.actions.app import ANN, GUILD, AppHarness
from tests.support.actions.messages import say
from tests.support.file_damage import PAGE_BYTES, damage_file


@pytest.fixture(params=[1, 2], ids=["index", "shard"])
async def app(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    if not env.leader.search.is_lazy:
        await index_of(env).close()
        env.leader.search.index = await FtsIndex.open(tmp_path / "search.db")
    for _ in range(3):
        await say(env, ANN, "apple")
    assert await count_apples(env) == 3
    yield env
    await env.close()


def index_of(app: AppHarness) -> Any:
    return app.leader.search.index_of(app.leader.log.journal_of(GUILD))


async def count_apples(app: AppHarness) -> int:
    """Search as a client does, which repeats its request after a 202."""
    for _ in range(5):
        app.clock.seconds += 10
        try:
            await search.catch_up(app.leader)
            found = await app.call("guild_search", ANN, query={"content": "apple"}, guild_id=GUILD)
        except ApiError as error:
            if error.error is not INDEX_NOT_READY:
                raise
        else:
            return found["total_results"]
    pytest.fail("the index is not rebuilt")


@pytest.mark.parametrize("first", ["search", "write", "check", "compact", "rebuild"])
async def test_any_page_can_be_lost(app: AppHarness, first: str) -> None:
    index, expected = index_of(app), 3
    await index.suspend()
    for page in range(index._path.stat().st_size // PAGE_BYTES):
        await index.suspend()
        damage_file(index._path, "noise" if page % 2 else "blank", page, page=page)
        if first == "write":
            await say(app, ANN, "apple")
            expected += 1
        elif first == "check":
            await index.check()
        elif first == "compact":
            await index.compact(0)
        elif first == "rebuild":
            await clear_search_index(app.leader)
        assert await count_apples(app) == expected, page
        if first in ("check", "rebuild"):
            assert await index.check() == [], page


async def test_a_check_tolerates_another_programs_write_lock(app: AppHarness) -> None:
    index = index_of(app)
    await index._write(lambda connection: connection.execute("PRAGMA busy_timeout = 0"))
    with closing(sqlite3.connect(index._path, isolation_level=None)) as other:
        other.execute("BEGIN IMMEDIATE")
        assert await index.check() == []


async def test_a_check_finds_a_changed_word_and_no_late_write_hides_it(app: AppHarness) -> None:
    index = index_of(app)
    progress = await index.progress()
    await index.suspend()
    index._path.write_bytes(index._path.read_bytes().replace(b"apple", b"aqple", 1))
    app.leader.search.wakeup.clear()
    assert await index.check()
    assert not index._path.exists()
    assert app.leader.search.wakeup.is_set()
    for bulk in (False, True):
        with pytest.raises(IndexDamagedError):
            await index.put([], [], progress, bulk=bulk)
    assert await count_apples(app) == 3


async def test_a_failing_query_deletes_nothing(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(fts, "match_expression", lambda *_, **__: "((")
    with pytest.raises(sqlite3.OperationalError):
        await count_apples(app)
    assert await index_of(app).count() == 3


async def test_an_index_ahead_of_its_journal_is_rebuilt(app: AppHarness) -> None:
    await index_of(app).put([], [], IndexProgress(1000, built=True))
    await say(app, ANN, "apple")
    assert await count_apples(app) == 4


async def test_a_hole_in_the_journal_hides_no_message(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    log = app.leader.log
    read, lost = log.journal, log.last_row(partition=log.journal_of(GUILD)) + 2

    async def read_others(*arguments: Any, **options: Any) -> Any:
        return [row for row in await read(*arguments, **options) if row.n != lost]

    for _ in range(3):
        await say(app, ANN, "apple")
    monkeypatch.setattr(log, "journal", read_others)
    assert await count_apples(app) == 6
