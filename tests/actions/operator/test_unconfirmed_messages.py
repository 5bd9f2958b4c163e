"""Unconfirmed data overwrites and deletes no message that another copy may need."""

from contextlib import suppress
from datetime import UTC, datetime

import pytest

from hearth.actions.imports import job
from hearth.actions.messages.consumers.journal import drain
from hearth.actions.messages.polls.votes import end_due_polls
from hearth.actions.operator.purge import purge_users
from hearth.actions.operator.stamps import confirm_data, watch_protection, watch_stamps
from hearth.actions.webhooks import crossposts
from hearth.core.errors import STORAGE_FULL, ApiError
from hearth.core.messages.log import EntryKind, LogEntry, MessageLog
from hearth.core.operations import OPERATOR
from hearth.core.operator.stamps import DOUBT_CURSOR, FOREIGN_STAMP, KEYSPACE_STAMPS, Doubt
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import POLL_INTERVAL_S, drain_outbox
from hearth.runtime.stamps import StampLedger, StoreGuard
from tests.support.actions.app import ANN, BOB, GUILD, TEXT
from tests.support.actions.bridge import imported, it  # noqa: F401
from tests.support.actions.retention import texts
from tests.support.fakes.keyspace import FakeKeyspace

IN_TEXT = {"channel_id": TEXT}

ALLOWED_KINDS = "CREATE", "RESTORE", "IMPORT", "MARK", "PIN"

LOG_MEMBERS = {
    "`Runtime.append` guards it": "put",
    "test_external_effects.py lists its callers": "purge trim lookup",
    "it changes nothing that is stored": """
        channel_version channels check close close_aggregate count count_after count_all damaged
        end_writes fetch find_nonce flush_soon gaps get get_many is_lost is_pinned journal
        journal_of journals last_id last_pin_ms last_row last_rows load_heads load_marks mark_users
        max_id needs_repair open_aggregate page page_around pins pins_nowait preload preload_nonce
        may_have_nonce open_new_dm read_together require_space subscribe
    """,
}


async def share_keyspace(app, stamp=None):
    """Make the data a moved copy, or with a foreign `stamp`, an outdated one."""
    keyspace = FakeKeyspace(stamp)
    if stamp is None:
        await app.coordinator.metadata.set_cursors({DOUBT_CURSOR: Doubt.MOVED.value})
    for leader in app.leaders:
        leader.stamps.keyspace = StoreGuard(keyspace, StampLedger(leader.metadata, KEYSPACE_STAMPS))
    await app.run_job(watch_protection)
    app.take_events()


async def confirm(app):
    await dispatch(app.coordinator, confirm_data, OPERATOR, {})
    assert app.coordinator.stamps.message_status.may_destroy
    await app.run_job(watch_protection)


async def post(app, who, content, **more):
    message = await app.call("create_message", who, {"content": content, **more}, **IN_TEXT)
    return {"message_id": int(message["id"]), **IN_TEXT}


async def assert_refused(app, name, who, body=None, **params):
    error = await app.expect_error(STORAGE_FULL, name, who, body, **params)
    assert "`hearth admin confirm-data`" in error.body["message"]


def test_each_method_of_the_log_has_a_decision():
    members = {name for name in vars(MessageLog) if not name.startswith("_")}
    assert members == {*" ".join(LOG_MEMBERS.values()).split()}


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_only_changes_that_add_something_reach_the_log(app, monkeypatch):
    await share_keyspace(app)
    aggregate, allowed = await app.leader.load_aggregate(GUILD), []
    monkeypatch.setattr(app.leader.log, "put", lambda entry: allowed.append(entry.kind.name))
    for kind in EntryKind:
        with suppress(ApiError):
            app.leader.append(aggregate, LogEntry(kind, TEXT, 1, low_priority=True))
    assert sorted(allowed) == sorted(ALLOWED_KINDS)


@pytest.mark.parametrize("stamp", [None, FOREIGN_STAMP], ids=["moved", "outdated"])
async def test_a_refused_change_leaves_nothing_behind(app, stamp):
    answers = [{"poll_media": {"text": text}} for text in "ab"]
    poll = await post(app, BOB, "poll", poll={"question": {"text": "?"}, "answers": answers})
    old = await post(app, BOB, "old")
    await share_keyspace(app, stamp)
    await watch_stamps(app.coordinator)
    assert "can't be edited" in app.coordinator.alerts.active()[0].text
    await app.call("add_my_message_reaction", BOB, emoji_name="👍", **old)
    await app.call("create_poll_vote", BOB, {"answer_ids": [1]}, **poll)
    app.take_events()

    await assert_refused(app, "update_message", BOB, {"content": "new"}, **old)
    for who in BOB, ANN:
        await assert_refused(app, "delete_message", who, **old)
    await assert_refused(app, "delete_all_message_reactions", ANN, **old)
    await assert_refused(app, "create_poll_vote", BOB, {"answer_ids": [2]}, **poll)
    await assert_refused(app, "poll_expire", BOB, **poll)
    ids = [str(each["message_id"]) for each in (old, poll)]
    await assert_refused(app, "bulk_delete_messages", ANN, {"messages": ids}, **IN_TEXT)

    await confirm(app)
    await app.call("delete_message", BOB, **old)
    assert await texts(app) == ["poll"]


async def test_a_copy_posts_and_changes_its_own_messages(app):
    old = await post(app, BOB, "old")
    await share_keyspace(app)
    app.leader.stamps.inherited_id = app.leader.make_id()
    await app.call("delete_message", BOB, **await post(app, BOB, "mistake"))
    await app.call("update_message", BOB, {"content": "new"}, **await post(app, BOB, "typo"))
    assert sorted(await texts(app)) == ["new", "old"]
    thread = await app.call("create_thread_from_message", BOB, {"name": "a"}, **old)
    await app.call("create_message", BOB, {"content": "b"}, channel_id=int(thread["id"]))


async def test_a_ban_applies_at_once_and_its_sweep_waits(app):
    async def retry():
        await app.leader.tasks.wait("ban-sweep")
        app.clock.seconds += POLL_INTERVAL_S
        await app.run_job(drain_outbox)
        await app.leader.tasks.wait("follow-up")

    await post(app, BOB, "spam")
    await share_keyspace(app)
    ban = {"delete_message_seconds": 3600}
    await app.call("ban_user_from_guild", ANN, ban, guild_id=GUILD, user_id=BOB)
    await retry()
    assert (BOB in (await app.snapshot()).members, await texts(app)) == (False, ["spam"])
    await confirm(app)
    await retry()
    assert await texts(app) == []


async def assert_waits(app, step):
    """Take a step of a job, which fails until the data is confirmed."""
    with pytest.raises(ApiError) as caught:
        await step()
    assert caught.value.error is STORAGE_FULL
    await confirm(app)
    await step()


async def test_a_poll_ends_after_the_confirmation(app):
    answers = [{"poll_media": {"text": text}} for text in "ab"]
    form = {"question": {"text": "?"}, "answers": answers, "duration": 1}
    poll = await post(app, BOB, "poll", poll=form)
    await share_keyspace(app)
    app.clock.seconds += 3601
    await assert_waits(app, lambda: app.run_job(end_due_polls))
    assert (await app.call("get_message", BOB, **poll))["poll"]["results"]["is_finalized"]


async def test_a_purge_continues_after_the_confirmation(app):
    await post(app, BOB, "secret")
    await share_keyspace(app)
    await assert_waits(app, lambda: purge_users(app.coordinator, [BOB]))
    assert await texts(app) == []


async def test_changes_on_discord_wait_for_weeks_and_hold_up_nothing(it):  # noqa: F811
    deleted, edited = it.discord.write("regret"), it.discord.write("typo")
    removed, renamed = it.discord.add_thread("removed"), it.discord.add_thread("secret")
    for thread in removed, renamed:
        it.discord.write("first", thread.id)
    await it.settle()
    await share_keyspace(it.app)
    it.discord.remove(deleted.id)
    edited.content = "fixed"
    edited.edited_timestamp = datetime.fromtimestamp(it.clock.wall(), UTC).isoformat()
    it.discord.side.remove(removed)
    renamed.name = "plain"
    await it.compare()
    it.clock.seconds += 30 * 86_400
    it.discord.write("new")
    await it.settle()
    await it.restart()
    await it.settle()
    assert await it.texts() == ["regret", "typo", "new"]
    assert await it.status("reason") == ["data_unconfirmed"]

    await confirm(it.app)
    await it.settle()
    assert (await it.texts(), await it.status("reason")) == (["fixed", "new"], [None])
    assert {*await it.threads()} & {"removed", "secret", "plain"} == {"plain"}
    assert not await it.runtime.metadata.markers(f"bridge_postponed/{it.id}/deletion/")


async def test_a_postponed_edit_outlasts_a_pause(it):  # noqa: F811
    edited = it.discord.write("secret")
    await it.settle()
    await share_keyspace(it.app)
    edited.content = "fixed"
    edited.edited_timestamp = datetime.fromtimestamp(it.clock.wall(), UTC).isoformat()
    await it.compare()
    it.clock.seconds += 30 * 86_400
    it.discord.write("new")
    await it.settle()
    await it.worker.link.pause("visibility_there")
    await confirm(it.app)
    await it.settle()
    assert await it.texts() == ["secret", "new"]

    await it.pick()
    await it.settle()
    assert await it.texts() == ["fixed", "new"]
    assert not await it.runtime.metadata.markers(f"bridge_postponed/{it.id}/edit/")


async def test_a_bridge_cannot_finish_before_a_postponed_deletion(it):  # noqa: F811
    original = it.discord.write("regret")
    await it.settle()
    await share_keyspace(it.app)
    it.discord.remove(original.id)
    await it.settle()
    with pytest.raises(ApiError) as caught:
        await it.finish()
    assert job.explain_storage_error(caught.value) == "data_unconfirmed"
    await confirm(it.app)
    assert (await it.finish(), await it.texts()) == ({}, [])


async def test_a_rename_leaves_no_old_title_in_a_notice(app):
    thread = await app.call("create_thread", BOB, {"name": "secret", "type": 11}, **IN_TEXT)
    await app.run_job(drain, crossposts.NAME, crossposts.derive)
    await share_keyspace(app)
    params = {"channel_id": int(thread["id"])}
    await assert_waits(app, lambda: app.call("update_channel", ANN, {"name": "plain"}, **params))
    assert [each["content"] for each in await app.call("list_messages", BOB, **IN_TEXT)] == [
        "plain"
    ]
