"""A server whose keyspace other data has used since serves no messages until it is confirmed."""

import inspect
from unittest.mock import AsyncMock, MagicMock

import pytest
from msgspec.structs import replace

from hearth.actions.operator.stamps import confirm_data, watch_protection, watch_stamps
from hearth.core.errors import STORAGE_FULL, ApiError
from hearth.core.messages.log import EntryKind, MessageLog
from hearth.core.operations import OPERATOR
from hearth.core.operator.stamps import (
    DOUBT_CURSOR,
    FOREIGN_STAMP,
    KEYSPACE_STAMPS,
    STAMP_MARKER,
    Doubt,
    Stamp,
)
from hearth.core.ports.errors import MessagesUnavailableError
from hearth.net.cluster.bus.records import Replayed
from hearth.net.cluster.bus.replay import _USUAL_OUTLINES, Change, rebuild_events
from hearth.net.cluster.remote_log import RemoteLog
from hearth.net.workers.log_reads import handle_log_read
from hearth.runtime.dispatch import dispatch
from hearth.runtime.stamps import HISTORY_SIZE, StampLedger, StoreGuard
from hearth.store.cassandra import log as cassandra_log
from hearth.store.cassandra.session import unavailable_error
from tests.support.actions.app import GUILD, TEXT
from tests.support.fakes.keyspace import FakeKeyspace

CALLS = {
    "fetch": ([],),  # Otherwise, a search would tell whether a word occurs.
    "get": (TEXT, 1),
    "get_many": ([(TEXT, 1)],),
    "load_marks": (TEXT, [1], 0),
    "mark_users": (TEXT, 1, b"a", 0, 1),
    "page": (TEXT, 1),
    "page_around": (TEXT, 1, 1),
    "preload": (GUILD, [(TEXT, 1)]),
    "put": (None,),
    "require_space": (),
}


@pytest.fixture
async def keyspace(app):
    keyspace = FakeKeyspace(None)
    for leader in app.leaders:
        leader.stamps.keyspace = StoreGuard(keyspace, StampLedger(leader.metadata, KEYSPACE_STAMPS))
    await watch_stamps(app.coordinator)
    return keyspace


async def list_verdicts(app):
    await app.run_job(watch_protection)
    return {not leader.stamps.message_status.may_serve for leader in app.leaders}


@pytest.mark.parametrize("is_forked", [False, True])
async def test_another_copys_stamp_stops_every_leader_until_the_confirmation(
    app, keyspace, is_forked
):
    keyspace.stamp = Stamp(keyspace.stamp.term, 1) if is_forked else FOREIGN_STAMP
    await watch_stamps(app.coordinator)
    assert await list_verdicts(app) == {True}
    assert "No messages can be read" in app.coordinator.alerts.active()[0].text
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(keyspace, "read_stamp", AsyncMock(side_effect=unavailable_error("down")))
        assert await list_verdicts(app) == {True}
    await dispatch(app.coordinator, confirm_data, OPERATOR, {})
    assert await list_verdicts(app) == {False}


@pytest.mark.parametrize("event", ["dispute", "move", "outage", "old version"])
async def test_nothing_else_stops_a_leader(app, keyspace, event):
    if event == "dispute":
        keyspace.stamp = replace(keyspace.stamp, is_disputed=True)
    elif event == "move":
        await app.coordinator.metadata.set_cursors({DOUBT_CURSOR: Doubt.MOVED.value})
    elif event == "outage":
        keyspace.read_stamp = AsyncMock(side_effect=unavailable_error("down"))
    else:
        keyspace.stamp = None
    assert await list_verdicts(app) == {False}


async def renew_elsewhere(app, keyspace):
    """Let another node be the coordinator for a long time, and return its guard."""
    guard = StoreGuard(keyspace, StampLedger(app.coordinator.metadata, KEYSPACE_STAMPS))
    for _ in range(2 * HISTORY_SIZE):
        await guard.renew()
    return guard


@pytest.mark.parametrize("step", ["verify", "renew"])
async def test_a_coordinator_that_wakes_after_its_failover_stops_nobody(app, keyspace, step):
    read, write = keyspace.read_stamp, keyspace.write_stamp

    async def read_and_freeze():
        keyspace.read_stamp = read
        stamp = await read()
        await renew_elsewhere(app, keyspace)
        return stamp

    async def freeze_and_write(stamp):
        keyspace.write_stamp = write
        await renew_elsewhere(app, keyspace)
        await write(stamp)

    if step == "verify":
        keyspace.read_stamp = read_and_freeze
    else:
        keyspace.write_stamp = freeze_and_write
    await getattr(app.coordinator.stamps.keyspace, step)()
    assert await list_verdicts(app) == {False}
    assert not keyspace.stamp.is_disputed


@pytest.mark.parametrize("is_pruned", [False, True])
async def test_a_late_write_survives_the_next_coordinators_pruning(app, keyspace, is_pruned):
    metadata = app.coordinator.metadata
    late_ledger = StampLedger(metadata, KEYSPACE_STAMPS)
    late = replace(keyspace.stamp, value=await late_ledger.reserve())
    guard = await renew_elsewhere(app, keyspace)
    if is_pruned:  # During a rolling upgrade, the older version drops reserved values.
        await metadata.delete_markers(f"{STAMP_MARKER}{KEYSPACE_STAMPS}/", [late.value])

    async def write_and_be_overtaken(_stamp):
        keyspace.stamp = late
        await late_ledger.record(late)

    keyspace.write_stamp = write_and_be_overtaken
    await guard.renew()
    assert await list_verdicts(app) == {False}


async def test_a_coordinator_that_returns_after_a_failed_renewal_stops_nobody(app, keyspace):
    guard = app.coordinator.stamps.keyspace
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(keyspace, "write_stamp", AsyncMock(side_effect=unavailable_error("down")))
        with pytest.raises(MessagesUnavailableError):
            await guard.renew()
    await renew_elsewhere(app, keyspace)
    snapshot = await StampLedger(app.coordinator.metadata, KEYSPACE_STAMPS).load()
    await guard.renew()
    assert await list_verdicts(app) == {False}
    assert keyspace.stamp.value not in snapshot


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_the_log_refuses_leaders_and_workers_but_lets_a_takeover_end(
    app, keyspace, monkeypatch
):
    keyspace.stamp = FOREIGN_STAMP
    await app.run_job(watch_protection)
    monkeypatch.setattr(cassandra_log, "CassandraWriter", MagicMock())
    log = cassandra_log.CassandraLog(MagicMock(), app.clock.wall, 0)
    log.require_access = app.leader.stamps.require_servable
    worker = RemoteLog(lambda _id, _kind, data: handle_log_read(log, data))

    for target, name in [*((log, name) for name in CALLS), (worker, "page")]:
        with pytest.raises(ApiError) as caught:
            await getattr(target, name)(*CALLS[name])
        assert caught.value.error is STORAGE_FULL
        assert "`hearth admin confirm-data`" in caught.value.to_api_error().body["message"]

    change = Change(EntryKind.CREATE, (TEXT, 1), _USUAL_OUTLINES[EntryKind.CREATE])
    assert await rebuild_events(log, GUILD, {7: [change]}, 0) == [Replayed(0, 7, None)]


def test_each_method_that_returns_records_is_refused():
    methods = inspect.getmembers(MessageLog, inspect.isfunction)
    readers = {name for name, each in methods if "bytes" in str(each.__annotations__.get("return"))}
    assert "page" in readers
    assert readers <= CALLS.keys()
