"""Fixtures for tests of operations: a small guild, in one World and in two."""

import asyncio
from collections.abc import AsyncIterator, Iterator

import pytest
from argon2 import PasswordHasher
from argon2.profiles import CHEAPEST

from hearth.actions.people import auth
from tests.actions.house import Given, House
from tests.postgres import shared_directory


@pytest.fixture(autouse=True, scope="module")
def _cheap_hashes() -> Iterator[None]:
    """Hash passwords with the fastest settings: these tests check log-in rules, not the hash."""
    hasher = PasswordHasher.from_parameters(CHEAPEST)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(auth, "_hasher", hasher)
        patch.setattr(auth, "_NOBODY", hasher.hash("nobody"))
        yield


ON_POSTGRES = {
    "tests/actions/test_authors.py",
    "tests/actions/test_bans.py",
    "tests/actions/test_commands.py",
    "tests/actions/test_console_pages.py",
    "tests/actions/test_desk.py",
    "tests/actions/test_erasure.py",
    "tests/actions/test_mentions.py",
    "tests/actions/test_offboarding.py",
    "tests/actions/test_private.py",
    "tests/actions/test_relationships.py",
    "tests/actions/test_reports.py",
    "tests/actions/test_restoring.py",
    "tests/actions/test_scheduled_events.py",
    "tests/actions/test_threads.py",
    "tests/actions/test_unread.py",
}
"""Files whose tests run on PostgreSQL too: those with the most SQL."""


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run some files on both engines."""
    if metafunc.definition.nodeid.partition("::")[0] in ON_POSTGRES:
        metafunc.parametrize("engine", ["sqlite", "postgres"], indirect=True)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Use PostgreSQL with one world only: the second one has no SQL of its own."""
    items[:] = [each for each in items if not _is_needless(each)]


def _is_needless(item: pytest.Item) -> bool:
    params = (
        item.callspec.params
        if isinstance(item, pytest.Function) and hasattr(item, "callspec")
        else {}
    )
    return params.get("engine") == "postgres" and params.get("house") == 2


@pytest.fixture(autouse=True)
def engine(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Choose where each `House` has its metadata."""
    if getattr(request, "param", "sqlite") == "postgres":
        monkeypatch.setattr(Given, "directory", asyncio.run(shared_directory()))


@pytest.fixture(params=[1, 2], ids=["one world", "two worlds"])
async def house(request: pytest.FixtureRequest) -> AsyncIterator[House]:
    """Return a guild whose calls enter at its owner process, or at another process."""
    made = await House.build(request.param)
    yield made
    differences = await made.differences()
    await made.close()
    assert differences == []
