"""Takeovers, logouts and profile changes cost by what they affect."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.users.models import User
from hearth.net.cluster.leader_service import LeaderService
from tests.support.integration.bus import ClusterWorker, InProcessCluster
from tests.support.integration.gateway import ANN, BOB, CAT, MemoryClient


def record_calls(monkeypatch: pytest.MonkeyPatch, owner: Any, name: str) -> list[Any]:
    """Collect the first argument of each call."""
    method, seen = getattr(owner, name), []
    monkeypatch.setattr(owner, name, lambda *args: seen.append(args[0]) or method(*args))
    return seen


@pytest.mark.parametrize("accounts", [1000, 10_000])
async def test_a_takeover_rereads_only_the_user_who_was_changing(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    accounts: int,
) -> None:
    await worker.log_in(ANN)
    await worker.catch_up()
    runtime, leader = worker.runtime, cluster.leader
    runtime.users.add(User(id=10**6 + n, username=f"u{n}") for n in range(accounts))
    leader.broker.blocks_publishing = True
    await leader.runtime.save([replace(runtime.user(BOB), global_name="Robert")])
    users = record_calls(monkeypatch, runtime.users, "refresh")
    tokens = record_calls(monkeypatch, runtime.metadata, "token_hashes")
    await cluster.fail_over()
    await worker.verify()
    assert (users, tokens, runtime.tokens.user_ids()) == ([[BOB]], [{BOB}], {ANN})
    assert runtime.user(BOB).global_name == "Robert"


async def test_a_logout_calls_one_leader(
    cluster: InProcessCluster, worker: ClusterWorker, monkeypatch: pytest.MonkeyPatch
) -> None:
    services = record_calls(monkeypatch, LeaderService, "_serve")
    await worker.call("logout", BOB)
    assert services == [cluster.leader_of(BOB).service]


async def test_a_changed_profile_is_cached_only_where_it_is_shown(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    await worker.catch_up()
    [before], users = await worker.runtime.metadata.users([CAT]), worker.runtime.users
    version = users.version
    await cluster.leader_of(CAT).call("update_my_user", CAT, {"global_name": "Kitty"})
    await worker.catch_up()
    assert (users.get(CAT), users.version) == (None, version)
    users.add([before])  # A read that the change has overtaken.
    assert users.get(CAT).global_name == "Kitty"
