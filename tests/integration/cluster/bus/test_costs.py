"""Takeovers, logouts and profile changes cost by what they affect."""

from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.commits import Commit
from hearth.core.operations import Principal
from hearth.core.users.models import User
from hearth.net.cluster.bus.broadcast import changed_user_ids
from hearth.net.cluster.leader_service import LeaderService
from tests.support.integration.bus import ClusterWorker, InProcessCluster
from tests.support.integration.gateway import ANN, BOB, CAT, MemoryClient, token_of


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
    contacts = record_calls(monkeypatch, runtime.metadata, "presence_watchers")
    await cluster.fail_over()
    await worker.verify()
    await runtime.tasks.wait("contacts")
    assert {*contacts} == {BOB}
    assert (users, tokens, runtime.tokens.user_ids()) == ([[BOB]], [{BOB}], {ANN})
    assert runtime.user(BOB).global_name == "Robert"


@pytest.mark.parametrize("name", ["logout", "suspend_user", "delete_user"])
async def test_the_checkpoint_names_everyone_whose_token_is_being_revoked(
    cluster: InProcessCluster, worker: ClusterWorker, name: str
) -> None:
    await worker.call("create_application", BOB, {"name": "helper"})
    [application] = await worker.runtime.metadata.owned_applications(BOB)
    await cluster.env.runtime.write([token_of(application.bot_id)])
    leader, revoked = cluster.leader_of(BOB), {}

    def check(aggregate: object, before: object, commit: Commit) -> None:
        for user_id in changed_user_ids(commit):
            is_named = user_id in leader.network.recovery._checkpoint(0).user_ids
            revoked[user_id] = revoked.get(user_id, True) and is_named

    leader.runtime.receivers.append(check)
    if name == "logout":
        await leader.call(name, BOB)
    else:
        await leader.call(name, Principal(kind="operator"), {"user": str(BOB)})
    assert [*revoked.values()] == [True] * (1 if name == "logout" else 2)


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
