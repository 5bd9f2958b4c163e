"""The cache of users stays bounded, and loses no change that is stored."""

import pytest
from msgspec.structs import replace

from hearth.runtime.caches import users
from hearth.runtime.caches.users import UserCache
from tests.support.actions.app import ANN, BOB, CAT, AppHarness


async def test_a_full_cache_evicts_only_unused_users(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(users, "MIN_SWEEP_SIZE", 2)
    cache = UserCache(app.leader.metadata)
    await cache.load([ANN, BOB])
    assert not cache.needs_sweep
    await cache.load([CAT])
    assert cache.needs_sweep
    cache.sweep({ANN})
    assert cache.loaded.keys() == {ANN, BOB, CAT}
    await cache.load([BOB])
    assert cache.needs_sweep
    cache.sweep({ANN})
    assert cache.loaded.keys() == {ANN, BOB}
    assert not cache.needs_sweep


async def test_only_the_latest_changes_override_a_stale_copy(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(users, "MAX_RECENT_CHANGES", 1)
    cache = UserCache(app.leader.metadata)
    for user in await app.leader.metadata.users([ANN, BOB]):
        assert cache.absorb_change(replace(user, global_name="New"))
    (latest,) = cache.known_ids()
    await cache.load([ANN, BOB])
    assert [user.id for user in cache.loaded.values() if user.global_name == "New"] == [latest]
