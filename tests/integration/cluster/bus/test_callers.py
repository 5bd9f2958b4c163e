"""Without SQL, every worker accepts a connected user's token, and no other."""

import pytest

from hearth.actions.users.auth.tokens import issue_token
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.cluster.bus.records import BROADCAST
from hearth.net.cluster.sessions.service import ClusterSessions
from tests.support.integration.bus import with_and_without_valkey
from tests.support.integration.followers import next_event
from tests.support.integration.gateway import BOB, TEXT, MemoryClient


@pytest.fixture
async def other(cluster, worker):
    """A worker that knows neither Bob nor his guild."""
    other = await cluster.add_worker()
    for each in worker, other:
        await ClusterSessions(each.gateway, each.client).start()
    return other


@pytest.fixture
async def token(cluster, worker, other):
    """The token with which Bob is connected to `worker`, invisibly."""
    runtime, client = cluster.leader_of(BOB).runtime, MemoryClient(worker.gateway)
    token = await issue_token(runtime, runtime.user(BOB), "password")
    client.say((2, {"token": token, "properties": {}, "presence": {"status": "invisible"}}))
    await next_event(client, "READY")
    await worker.catch_up()
    return token


@pytest.fixture
def stop_database(worker, monkeypatch):
    async def fail(*arguments):
        raise DatabaseUnavailableError("The database does not answer.", 1)

    def stop():
        for name in "token_owner", "token_hashes", "aggregate_id_of", "users":
            monkeypatch.setattr(worker.runtime.metadata, name, fail)

    return stop


@with_and_without_valkey
@pytest.mark.parametrize("cached_at", ["session", "both", "neither"])
async def test_a_connected_user_posts_anywhere(worker, other, token, stop_database, cached_at):
    if cached_at == "both":
        await other.runtime.tokens.authenticate(token)
    elif cached_at == "neither":
        worker.runtime.clear_caches()
    stop_database()
    caller = await other.runtime.tokens.authenticate(token)
    await other.call("create_message", caller, {"content": "hello"}, channel_id=TEXT)
    assert (caller.user_id, caller.mfa, other.runtime.user(BOB).username) == (
        BOB,
        False,
        f"user{BOB}",
    )


async def test_other_tokens_stay_unknown(other, token, stop_database):
    stop_database()
    for wrong in token[:-1], "", "é.\udc80", "LTE.x", "OTk5" * 9, "OTk5.x":
        with pytest.raises(DatabaseUnavailableError):
            await other.runtime.tokens.authenticate(wrong)


@pytest.mark.parametrize("revocation", ["late", "lost"])
async def test_a_session_that_has_missed_its_revocation_proves_nothing(
    cluster, worker, other, token, stop_database, revocation
):
    leader = cluster.leader_of(BOB)
    worker.broker.muted = {BROADCAST.kind, "user"}
    leader.broker.blocks_publishing = revocation == "lost"
    await leader.call("logout", await worker.runtime.tokens.authenticate(token))
    stop_database()
    if revocation == "lost":
        await (await cluster.fail_over(leader)).network.flush()
    else:
        await other.catch_up()
        other.runtime.tokens.revoked.clear()  # As in a worker that has started since.
    with pytest.raises(DatabaseUnavailableError):
        await other.runtime.tokens.authenticate(token)
