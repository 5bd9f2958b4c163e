"""Recovery purges the messages of deleted channels, but not of those that SQL merely lacks."""

from functools import partial

import pytest

from hearth.actions.imports.convert_structure import find_conflicting_ids
from hearth.actions.messages.files.assets import store_blob
from hearth.actions.messages.files.garbage_collection import BLOB_GRACE_S, collect_blobs
from hearth.actions.operator.purge import purge_users
from hearth.core.messages.log import PURGE_MARKER
from hearth.runtime.maintenance import purge_orphans, resume_purges
from hearth.server.operator.alerts import ORPHANS_ALERT, check_orphans
from tests.contract.samples.entities import erase_guild
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.retention import post, run_for, set_rule, texts


def unload_guild(app: AppHarness) -> None:
    for runtime in app.leaders:
        runtime.aggregates.pop(GUILD, None)


async def alerts(app: AppHarness) -> list[str]:
    await check_orphans(app.coordinator)
    return [alert.key for alert in app.coordinator.alerts.active()]


@pytest.mark.parametrize("deleted", ["channel", "guild"])
async def test_an_interrupted_purge_is_finished(app: AppHarness, deleted: str):
    store = app.leader.metadata
    thread = await app.call("create_thread", ANN, {"name": "t", "type": 11}, channel_id=TEXT)
    for id in TEXT, int(thread["id"]):
        await app.call("create_message", ANN, {"content": "x"}, channel_id=id)
    snapshot = await store.guild(GUILD)
    if deleted == "guild":
        await erase_guild(store, snapshot.guild)
    else:
        await store.commit([], [snapshot.channels[TEXT]])
    unload_guild(app)
    await app.run_job(resume_purges)
    assert await app.log.channels() == []
    assert (await store.markers(PURGE_MARKER), await alerts(app)) == ({}, [])


@pytest.mark.parametrize("is_restored", [True, False])
async def test_an_older_database_deletes_nothing(app: AppHarness, is_restored: bool):
    store = app.leader.metadata
    await app.call("create_message", ANN, {"content": "x"}, channel_id=TEXT)
    await store_blob(app.leader, b"a newer file")
    channel = (await store.guild(GUILD)).channels[TEXT]
    await store._database.write(lambda c: c.execute("DELETE FROM channels WHERE id = ?", [TEXT]))
    unload_guild(app)
    app.clock.seconds += 2 * BLOB_GRACE_S
    for _ in range(2):
        await app.run_job(purge_orphans)
        assert (await app.log.channels(), await alerts(app)) == ([TEXT], [ORPHANS_ALERT])
    assert await app.run_job(collect_blobs) == 0
    assert await find_conflicting_ids(app.leader, GUILD, [TEXT]) == {TEXT}

    if is_restored:
        await store.commit([channel], [])
    await app.run_job(partial(purge_orphans, include_unknown=True))
    assert (await app.log.channels(), await alerts(app)) == ([TEXT] * is_restored, [])


async def test_purges_and_retention_reach_orphans(app: AppHarness):
    await app.call("create_message", BOB, {"content": "purged"}, channel_id=TEXT)
    await post(app, "expired")
    pinned = await post(app, "pinned")
    await app.call("create_pin", ANN, channel_id=TEXT, message_id=pinned)
    target, options = (GUILD, {}) if app.cluster else (0, {"include_dms": True})
    await set_rule(app, target, message_days=30, **options)
    database = app.leader.metadata._database
    await database.write(lambda c: c.execute("DELETE FROM channels WHERE id = ?", [TEXT]))
    unload_guild(app)
    await app.run_job(purge_orphans)
    await purge_users(app.coordinator, [BOB])
    for days, kept in (20, ["expired", "pinned"]), (20, ["pinned"]):
        await run_for(app, days)
        assert await texts(app) == kept
    if app.cluster:
        assert app.cluster.data.authored[ANN, False] == {(TEXT, pinned)}
