"""Work that grows with a guild comes in batches, decides access at once, and survives a kill."""

import asyncio
from contextlib import suppress
from math import inf
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.actions.moderation import prune, raids
from hearth.actions.moderation.undo import commit as undo_commit
from hearth.actions.moderation.undo import operations as undo_operations
from hearth.actions.moderation.undo.expiry import erase_expired
from hearth.actions.users.last_seen import flush_last_seen
from hearth.core.errors import ApiError
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.members import Hold, Member
from hearth.core.idempotency import KEY_PARAM
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.files.assets import Asset
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageFullError
from hearth.core.users.auth.models import DELETED, Account
from hearth.core.users.models import User
from hearth.runtime import follow_ups
from hearth.runtime.call_state import CallState
from hearth.runtime.maintenance import PURGE_TASK, finish_purges
from hearth.store.metadata.queries import cascades, consumers
from hearth.store.sql.database import Database
from hearth.store.sql.sqlite import SqliteConnection
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, all_rows
from tests.support.actions.automod import BLOCK, HOLD, NAMES, rule
from tests.support.actions.crashes import KillSwitch, restart, settle
from tests.support.actions.ownership import delete_for_good
from tests.support.actions.undo import (
    GUILD_PARAMS,
    WEEK_S,
    capture_state,
    create_role,
    list_undoable,
    send_message,
    set_mod_permissions,
    undo,
)

BATCH_SIZE = 2
CROWD = range(3001, 3008)
LAST = CROWD[-1]


@pytest.fixture(autouse=True)
def _small_batches(monkeypatch):
    for module in follow_ups, prune, raids, undo_commit, undo_operations:
        monkeypatch.setattr(module, "BATCH_SIZE", BATCH_SIZE)


async def commit(app, *entities, store_only=()):
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=entities, store_only=store_only)


async def add_crowd(app, **fields):
    users = [User(id=id, username=f"user{id}") for id in CROWD]
    members = [Member(guild_id=GUILD, user_id=id, joined_at_ms=1, **fields) for id in CROWD]
    await commit(app, *users, *members)


async def common_role(app, permissions=0):
    role_id = await create_role(app, "common", permissions=permissions)
    await add_crowd(app, roles=(role_id,))
    return role_id


async def delete_role(app, role_id):
    await app.call("delete_guild_role", ANN, role_id=role_id, **GUILD_PARAMS)


async def undo_latest(app, count=1):
    actions = await app.leader.metadata.list_undoable_actions(GUILD, count, after=0)
    return await undo(app, action_ids=[action.id for action in actions])


async def crowd(app):
    """Return each member's number of roles and their holds, or None for one who is missing."""
    members = map((await capture_state(app))["members"].get, CROWD)
    return {member and (len(member.roles), member.holds) for member in members}


# Each of these prepares a change, and returns the call that makes it.


async def role_deletion(app):
    role_id = await common_role(app)
    return delete_role(app, role_id)


async def role_undo(app):
    await (await role_deletion(app))
    return undo_latest(app)


async def role_redo(app):
    await (await role_undo(app))
    return undo_latest(app)


async def pruning(app):
    await add_crowd(app)
    await app.run_job(flush_last_seen)
    app.clock.seconds += 40 * 86_400
    return app.call("prune_guild", ANN, {}, **GUILD_PARAMS)


async def prune_undo(app):
    await (await pruning(app))
    return undo(app, user_id=str(ANN))


async def screening_off(app):
    fields = [{"field_type": "TERMS", "label": "Rules", "values": ["Be kind"], "required": True}]
    body = {"enabled": True, "form_fields": fields}
    await app.call("update_member_verification", ANN, body, **GUILD_PARAMS)
    await add_crowd(app, holds=Hold.RULES)
    return app.call("update_member_verification", ANN, {"enabled": False}, **GUILD_PARAMS)


async def name_rule(app):
    await add_crowd(app)
    body = NAMES | {"trigger_metadata": {"keyword_filter": ["user*"]}, "actions": [HOLD]}
    return app.call("create_auto_moderation_rule", ANN, body, **GUILD_PARAMS)


async def raid_admission(app):
    await add_crowd(app, holds=Hold.QUEUE)
    return app.call("decide_raid_queue", ANN, {"action": "admit"}, **GUILD_PARAMS)


async def raid_ban(app):
    await add_crowd(app, holds=Hold.QUEUE)
    return app.call("decide_raid_queue", ANN, {"action": "ban"}, **GUILD_PARAMS)


async def raid_undo(app):
    await (await raid_ban(app))
    await app.leader.tasks.wait("ban-sweep")
    return undo_latest(app, len(CROWD))


RESULTS = {
    role_deletion: (0, 0),
    role_undo: (1, 0),
    role_redo: (0, 0),
    pruning: None,
    prune_undo: (0, 0),
    screening_off: (0, 0),
    name_rule: (0, Hold.AUTOMOD),
    raid_admission: (0, 0),
    raid_ban: None,
    raid_undo: (0, Hold.QUEUE),
}
"""What `crowd` finds after each change."""


@pytest.mark.parametrize("prepare", RESULTS)
async def test_no_commit_changes_more_than_a_batch(app, prepare):
    change = await prepare(app)
    app.commits.clear()
    await change
    assert await crowd(app) == {RESULTS[prepare]}
    for each in app.commits:
        for kind in Member, Ban:
            assert sum(type(row) is kind for row in (*each.save, *each.delete)) <= BATCH_SIZE
    events = [event for each in app.commits for event in each.events]
    announced = {event.user_id for event in events if event.name.startswith("GUILD_MEMBER_")}
    assert announced >= {*CROWD}
    await app.leader.tasks.wait("ban-sweep")
    await settle(app)
    assert await app.leader.metadata.outbox_entries() == []


@pytest.mark.parametrize("prepare", RESULTS)
@pytest.mark.parametrize("commits", [1, 2])
async def test_a_kill_between_batches_loses_nothing(app, monkeypatch, prepare, commits):
    switch, change = KillSwitch(monkeypatch), await prepare(app)
    done = []

    def kill(aggregate, before, applied):
        if applied.events and applied.aggregate_id == GUILD:
            done.append(applied)
            if len(done) == commits:
                switch.left = 0

    app.leader.receivers.append(kill)
    with suppress(ApiError):  # The call may have had more to write.
        await change
    switch.left = inf
    assert await crowd(app) != {RESULTS[prepare]}
    await restart(app)
    await app.leader.tasks.wait("ban-sweep")
    await settle(app)
    assert await crowd(app) == {RESULTS[prepare]}
    assert await app.leader.metadata.outbox_entries() == []


@pytest.mark.parametrize("prepare", RESULTS)
async def test_other_changes_go_between_batches(app, prepare):
    change = asyncio.ensure_future(await prepare(app))
    started = asyncio.Event()
    app.leader.receivers.append(lambda aggregate, before, applied: applied.events and started.set())
    await started.wait()
    await app.call("ban_user_from_guild", ANN, user_id=CAT, **GUILD_PARAMS)
    assert not change.done()
    await change


async def without_batches(change):
    """Make a change, but leave its batches pending."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(follow_ups, "_call", AsyncMock(side_effect=StorageFullError("killed")))
        await change


async def test_a_deleted_role_grants_nothing_while_members_still_have_it(app):
    role_id = await common_role(app, P.ADMINISTRATOR)
    await commit(app, Emoji(id=4000, guild_id=GUILD, name="gold", roles=(role_id,)))
    await rule(app, actions=[BLOCK], exempt_roles=[str(role_id)])
    message_id = await send_message(app, ANN, "hello")
    await without_batches(delete_role(app, role_id))
    assert (await app.snapshot()).members[LAST].roles == (role_id,)
    assert await app.leader.metadata.check() == []

    with pytest.raises(ApiError):
        await app.call("list_messages", LAST, channel_id=HIDDEN)
    with pytest.raises(ApiError):
        await send_message(app, LAST, "cat")
    reaction = {"channel_id": TEXT, "message_id": message_id, "emoji_name": "gold:4000"}
    with pytest.raises(ApiError, match="Unknown Emoji"):
        await app.call("add_my_message_reaction", LAST, **reaction)
    await app.call("update_guild", ANN, {"verification_level": 3}, **GUILD_PARAMS)
    member = (await app.snapshot()).members[LAST]
    await commit(app, replace(member, joined_at_ms=app.leader.wall_ms()))
    with pytest.raises(ApiError):
        await send_message(app, LAST, "hello")

    at = {"user_id": LAST, **GUILD_PARAMS}
    assert (await app.call("get_guild_member", ANN, **at))["roles"] == []
    await app.call("update_guild_member", ANN, {"roles": [], "nick": "new"}, **at)
    latest = (await list_undoable(app, user_id=ANN))[0]
    assert [effect["kind"] for effect in latest["effects"]] == ["member_changed"]


async def test_a_pending_deletion_spares_a_restored_role(app):
    await without_batches(await role_deletion(app))
    await undo_latest(app)
    await restart(app)
    assert await crowd(app) == {(1, 0)}


async def test_a_role_that_is_deleted_during_its_undo_loses_no_members(app):
    role_id = await common_role(app)
    await delete_role(app, role_id)
    restored = asyncio.Event()
    app.leader.receivers.append(lambda aggregate, before, applied: restored.set())
    first_undo = asyncio.ensure_future(undo_latest(app))
    await restored.wait()
    await delete_role(app, role_id)
    await first_undo
    await undo_latest(app)
    assert await crowd(app) == {(1, 0)}


async def test_an_undo_takes_a_role_from_everybody_in_its_first_commit(app):
    role_id = await create_role(app, "admin", permissions=P.ADMINISTRATOR)
    await add_crowd(app)
    for user_id in CROWD:
        at = {"user_id": user_id, "role_id": role_id, **GUILD_PARAMS}
        await app.call("add_guild_member_role", ANN, **at)
    await without_batches(undo_latest(app, len(CROWD)))
    assert await crowd(app) == {(0, 0)}


async def test_a_retried_undo_overrides_no_later_decision(app, monkeypatch):
    change = await role_undo(app)
    with monkeypatch.context() as patch:
        patch.setattr(type(app.leader.outbox), "finish", lambda *_: None)
        await change
    await app.call("update_guild_member", ANN, {"roles": []}, user_id=LAST, **GUILD_PARAMS)
    await restart(app)
    assert (await app.snapshot()).members[LAST].roles == ()


async def test_a_late_batch_restores_nobody_who_was_banned_or_deleted(app):
    await without_batches(await prune_undo(app))
    banned, deleted, *others = sorted({*CROWD} - (await app.snapshot()).members.keys())
    await app.call("ban_user_from_guild", ANN, user_id=banned, **GUILD_PARAMS)
    await app.leader.write([Account(user_id=deleted, disabled=DELETED)])
    await restart(app)
    assert (await app.snapshot()).members.keys() & {banned, deleted, *others} == {*others}


async def test_a_batch_restores_images_and_threads(app):
    change = await pruning(app)
    thread = await app.call("create_thread", ANN, {"name": "t", "type": 11}, channel_id=TEXT)
    members = (await app.snapshot()).members
    paths = [f"guilds/{GUILD}/users/{user_id}/avatars" for user_id in CROWD]
    for user_id, path in zip(CROWD, paths, strict=True):
        image = Asset(path=path, hash="a", blob=b"b", type="", guild_id=GUILD, user_id=user_id)
        await commit(app, replace(members[user_id], avatar="a"), store_only=[image])
        await app.call("add_thread_member", ANN, channel_id=int(thread["id"]), user_id=user_id)
    await change
    assert await crowd(app) == {None}
    (action,) = await list_undoable(app, user_id=ANN)
    await undo(app, action_ids=[action["id"]])
    assert (await app.snapshot()).threads[int(thread["id"])].members.keys() == {ANN, *CROWD}
    assert all([await app.leader.metadata.asset(path) for path in paths])


async def test_a_prune_ends_when_its_moderator_is_banned(app):
    await set_mod_permissions(app, P.KICK_MEMBERS | P.MANAGE_GUILD)
    (await pruning(app)).close()
    started = asyncio.Event()
    app.leader.receivers.append(lambda aggregate, before, applied: applied.events and started.set())
    change = asyncio.ensure_future(app.call("prune_guild", CAT, {}, **GUILD_PARAMS))
    await started.wait()
    await app.call("ban_user_from_guild", ANN, user_id=CAT, **GUILD_PARAMS)
    assert (await change)["pruned"] == len({BOB, *CROWD} - (await app.snapshot()).members.keys())
    await settle(app)
    await restart(app)
    assert LAST in (await app.snapshot()).members
    assert await app.leader.metadata.outbox_entries() == []


async def test_other_changes_go_between_resumed_batches(app):
    await without_batches(await role_deletion(app))
    started = asyncio.Event()
    app.leader.receivers.append(lambda aggregate, before, applied: applied.events and started.set())
    resumed = asyncio.ensure_future(restart(app))
    await started.wait()
    await app.call("update_guild", ANN, {"name": "new"}, **GUILD_PARAMS)
    assert (await app.snapshot()).members[LAST].roles
    await resumed


async def test_a_retried_request_waits_for_the_batches_of_the_first(app):
    at = {KEY_PARAM: "k" * 20, **GUILD_PARAMS}
    body = NAMES | {"actions": [HOLD]}
    calls = [app.call("create_auto_moderation_rule", ANN, body, **at) for _ in range(2)]
    first, second = await asyncio.wait_for(asyncio.gather(*calls), 10)
    assert first == second


async def test_renaming_a_profile_rule_checks_no_members(app, monkeypatch):
    rule_id = int((await (await name_rule(app)))["id"])
    monkeypatch.setattr(follow_ups, "_call", call := AsyncMock())
    await app.call(
        "update_auto_moderation_rule", ANN, {"name": "x"}, rule_id=rule_id, **GUILD_PARAMS
    )
    call.assert_not_called()


@pytest.mark.parametrize("exempt_by", ["the rule", "a permission"])
async def test_undoing_a_role_deletion_lifts_the_quarantine_that_it_caused(app, exempt_by):
    role_id = await common_role(app, P.MANAGE_GUILD if exempt_by == "a permission" else 0)
    body = NAMES | {"trigger_metadata": {"keyword_filter": ["user*"]}, "actions": [HOLD]}
    body["exempt_roles"] = [str(role_id)] if exempt_by == "the rule" else []
    await app.call("create_auto_moderation_rule", ANN, body, **GUILD_PARAMS)
    await delete_role(app, role_id)
    assert await crowd(app) == {(0, Hold.AUTOMOD)}
    await undo_latest(app)
    assert await crowd(app) == {(1, 0)}


async def test_an_undo_reports_the_results_of_its_batches(app):
    change = await raid_undo(app)
    change.close()
    actions = await app.leader.metadata.list_undoable_actions(GUILD, len(CROWD), after=0)
    oldest = actions[-1]
    await set_mod_permissions(app, P.BAN_MEMBERS)
    for name in "unban_user_from_guild", "ban_user_from_guild":
        await app.call(name, CAT, user_id=oldest.target_id, **GUILD_PARAMS)
    response = await undo(app, action_ids=[action.id for action in actions])
    assert response["undone"] == [str(action.id) for action in actions[:-1]]
    assert [action["id"] for action in response["left"]] == [str(oldest.id)]


@pytest.mark.parametrize("prepare", RESULTS)
async def test_a_guild_can_be_deleted_between_batches(app, prepare):
    change = asyncio.ensure_future(await prepare(app))
    started = asyncio.Event()
    app.leader.receivers.append(lambda aggregate, before, applied: applied.events and started.set())
    await started.wait()
    await delete_for_good(app.entry)
    with suppress(ApiError):  # The call may find the guild gone.
        await change
    await app.leader.tasks.wait("ban-sweep")
    await settle(app)
    await restart(app)
    assert await app.leader.metadata.outbox_entries() == []
    assert await rows_naming(app, {GUILD}) == set()


async def test_a_canceled_call_waits_for_the_lock_that_it_must_release():
    state, holds = CallState(), asyncio.Event()

    async def call():
        async with state.lock, state.unlocked():
            await holds.wait()

    task = asyncio.ensure_future(call())
    await asyncio.sleep(0)
    async with state.lock:
        holds.set()
        await asyncio.sleep(0)
        task.cancel()
        await asyncio.sleep(0)
        assert state.lock.locked()
    with suppress(asyncio.CancelledError):
        await task
    assert task.cancelled()
    assert not state.lock.locked()


# Erasing rows

ROW_BATCH_SIZE = 100


@pytest.fixture
def write_sizes(monkeypatch):
    """Use small batches, and return a list with the number of rows that each write changes."""
    monkeypatch.setattr(cascades, "BATCH_SIZE", ROW_BATCH_SIZE)
    monkeypatch.setattr(consumers, "MARKER_BATCH_SIZE", ROW_BATCH_SIZE)
    sizes, write = [], Database.write

    async def count(database, fn, **options):
        def counted(connection):
            if not isinstance(connection, SqliteConnection):  # PostgreSQL has no such counter.
                sizes.append(0)
                return fn(connection)
            (before,) = connection.one("SELECT total_changes()")
            result = fn(connection)
            sizes.append(connection.one("SELECT total_changes()")[0] - before)
            return result

        return await write(database, counted, **options)

    monkeypatch.setattr(Database, "write", count)
    return sizes


async def rows_naming(app, ids):
    """Return the tables with a row that has one of the IDs as a value."""
    tables = await app.leader.metadata._database.read(all_rows)
    return {name for name, rows in tables.items() if any(not ids.isdisjoint(row) for row in rows)}


@pytest.mark.parametrize("finish", ["in the background", "after a kill", "for an import"])
async def test_a_big_guild_is_erased_in_batches(app, lived_in, write_sizes, monkeypatch, finish):
    leader = app.leader_of(lived_in.guild)
    channel_ids = {*await leader.metadata.channel_ids(lived_in.guild)}
    write_sizes.clear()
    deletion = delete_for_good(app.entry, lived_in.guild)
    if finish == "in the background":
        await deletion
    else:
        with monkeypatch.context() as patch:
            patch.setattr(follow_ups, "_call", AsyncMock(side_effect=StorageFullError("killed")))
            await deletion
            await settle(app)
        for _ in range(3):
            await leader.metadata.erase_guild_batch(lived_in.guild)
        assert "members" in await rows_naming(app, {lived_in.guild})
        assert await leader.metadata.check() == []
        await (restart(app) if finish == "after a kill" else finish_purges(leader))
    await settle(app)
    await leader.tasks.wait(PURGE_TASK)
    assert max(write_sizes) <= 2 * ROW_BATCH_SIZE  # Each channel also gets a marker.
    assert await rows_naming(app, {lived_in.guild, *channel_ids}) == set()
    assert channel_ids.isdisjoint(await leader.log.channels())
    assert await leader.metadata.load_snapshot(lived_in.other_guilds[0])


async def test_a_late_step_spares_a_guild_that_was_imported_again(app):
    assert await app.leader.metadata.erase_guild_batch(GUILD) is None
    assert BOB in (await capture_state(app))["members"]


@pytest.mark.parametrize("by", ["expiry", "owner", "owner, with a kill"])
async def test_a_big_forum_is_erased_in_batches(app, lived_in, write_sizes, by):
    owner, at = lived_in.users["owner"], {"guild_id": lived_in.guild}
    leader = app.leader_of(lived_in.guild)
    posts = {*await leader.metadata.thread_ids(lived_in.guild, lived_in.forum)}
    assert len(posts) > ROW_BATCH_SIZE
    await app.call("delete_channel", owner, channel_id=lived_in.forum)
    ((mark, _),) = await leader.metadata.list_deleted_channels(lived_in.guild)
    write_sizes.clear()
    if by == "expiry":
        app.clock.seconds += WEEK_S + 1
        await erase_expired(leader)
    elif by == "owner":
        await app.call("erase_moderator_action", owner, action_id=mark.action_id, **at)
    else:
        erasure = app.call("erase_moderator_action", owner, action_id=mark.action_id, **at)
        await without_batches(erasure)
        await app.call("undo_moderator_actions", owner, {"action_ids": [mark.action_id]}, **at)
        await restart(app)
    await leader.tasks.wait(PURGE_TASK)
    assert max(write_sizes) <= 2 * ROW_BATCH_SIZE
    assert await rows_naming(app, {lived_in.forum, mark.action_id, *posts}) <= {"audit_log"}
    assert posts.isdisjoint(await leader.log.channels())
