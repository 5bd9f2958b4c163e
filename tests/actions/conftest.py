"""Fixtures for operation tests, which run once in a single process and once in a cluster."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from unittest.mock import Mock

import pytest
from argon2 import PasswordHasher
from argon2.profiles import CHEAPEST

from hearth.actions.users.auth import passwords
from hearth.util import outside_lock
from tests.support.actions.app import AppHarness, SharedStores
from tests.support.lived_in.fill import fill
from tests.support.lived_in.model import SMALL, LivedIn, Shape
from tests.support.services.postgres import shared_store
from tests.support.variants import variants


@pytest.fixture(autouse=True, scope="module")
def _cheap_hashes() -> Iterator[None]:
    """Hash passwords with the fastest settings: these tests check login rules, not the hash."""
    hasher = PasswordHasher.from_parameters(CHEAPEST)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(passwords, "_get_hasher", lambda: hasher)
        yield


POSTGRES_FILES = {
    "tests/actions/moderation/test_notices.py",
    "tests/actions/test_lived_in.py",
    "tests/actions/operator/test_query_plans.py",
    "tests/actions/notifications/test_handover.py",
    "tests/actions/imports/test_authors.py",
    "tests/actions/e2ee/test_rosters.py",
    "tests/actions/guilds/test_bans.py",
    "tests/actions/guilds/test_batches.py",
    "tests/actions/bots/test_commands.py",
    "tests/actions/console/test_pages.py",
    "tests/actions/moderation/test_members.py",
    "tests/actions/messages/test_characters.py",
    "tests/actions/messages/test_erasure.py",
    "tests/actions/messages/test_mentions.py",
    "tests/actions/messages/test_pages.py",
    "tests/actions/moderation/test_offboarding.py",
    "tests/actions/messages/files/test_upload_access.py",
    "tests/actions/messages/test_dms.py",
    "tests/actions/users/test_relationships.py",
    "tests/actions/moderation/test_retention.py",
    "tests/actions/moderation/test_reports.py",
    "tests/actions/moderation/test_restore_deleted.py",
    "tests/actions/community/test_scheduled_events.py",
    "tests/actions/threads/test_answers.py",
    "tests/actions/threads/test_threads.py",
    "tests/actions/messages/test_unread_counts.py",
}
"""Files whose tests run on PostgreSQL too: those with the most SQL."""


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run some files on both engines."""
    if metafunc.definition.nodeid.partition("::")[0] in POSTGRES_FILES:
        metafunc.parametrize("engine", variants("sqlite", "postgres"), indirect=True)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Skip the cluster variant on PostgreSQL, because it runs the same SQL."""
    items[:] = [item for item in items if not _is_redundant(item)]


def _is_redundant(item: pytest.Item) -> bool:
    params = (
        item.callspec.params
        if isinstance(item, pytest.Function) and hasattr(item, "callspec")
        else {}
    )
    return params.get("engine") == "postgres" and params.get("app") == 2


@pytest.fixture(autouse=True)
def engine(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Choose where each `AppHarness` has its metadata."""
    if getattr(request, "param", "sqlite") == "postgres":
        monkeypatch.setattr(SharedStores, "directory", asyncio.run(shared_store()))


@pytest.fixture(autouse=True)
def _no_slow_wait_under_a_lock(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Fail if an operation waits for a worker or another server while it locks others out."""
    logger = Mock()
    monkeypatch.setattr(outside_lock, "logger", logger)
    yield
    assert logger.mock_calls == [], "Wrap the wait in `outside_lock`, before the first commit."


@pytest.fixture(params=variants(1, 2), ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    """Return a guild whose calls enter at the only leader, or at a follower of three."""
    env = await AppHarness.build(request.param)
    yield env
    differences = await env.differences()
    await env.close()
    assert differences == []


@pytest.fixture
async def lived_in(app: AppHarness) -> LivedIn:
    """Add the small lived-in server to `app`, beside its usual guild."""
    manifest = await fill(app.leaders, Shape().scale(SMALL))
    await asyncio.sleep(0)
    app.bots.add(manifest.users["bot"])
    app.take_events()
    return manifest
