"""A `Directory` in memory, in a file and in PostgreSQL, for the tests of this folder."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.store.directory import SqlDirectory
from tests.contract.worlds import WORLD
from tests.memory import memory_directory, new_database
from tests.postgres import shared_directory


@pytest.fixture(params=["memory", "file", "postgres"])
def place(request: pytest.FixtureRequest) -> str:
    """Return where the metadata are."""
    return request.param


@pytest.fixture
async def store(place: str, tmp_path: Path) -> AsyncIterator[SqlDirectory]:
    if place == "postgres":
        yield await shared_directory()
        return
    if place == "memory":
        opened = await memory_directory()
    else:
        file = tmp_path / "hearth.db"
        file.write_bytes(new_database())
        opened = await SqlDirectory.open(file)
    yield opened
    await opened.close()


@pytest.fixture
async def populated(store: SqlDirectory) -> SqlDirectory:
    await store.commit(WORLD, [])
    return store
