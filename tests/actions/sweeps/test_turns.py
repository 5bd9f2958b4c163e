"""Somebody else's slow work or backlog holds up neither a community nor a quick task."""

import asyncio
import logging
import threading
from functools import partial
from math import inf

import pytest

from hearth.actions.messages import automod
from hearth.actions.messages.files import assets
from hearth.core.errors import ApiError
from hearth.core.moderation.automod import spam
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import timestamp
from hearth.runtime.scopes import GuildScope
from hearth.runtime.state.automod import match_in_thread, slow_automod_thread
from hearth.runtime.state.exports import ExportState
from hearth.store.search.fts import FtsIndex
from hearth.util import outside_lock
from hearth.util.fair_queue import compute_threads, on_behalf_of
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT
from tests.support.actions.automod import ALERT, CATS, HOLD, NAMES, alerts, rule
from tests.support.actions.voice_states import channel
from tests.support.harness import wait_until
from tests.support.samples.images import data_uri, noise, still
from tests.support.sweeps.recipes import RECIPES
from tests.support.sweeps.requests import client_operations
from tests.support.sweeps.samples import samples
from tests.support.sweeps.tenant import CALLERS, Tenant

TIMEOUT_S = 10
KINDS = {*RECIPES, *CALLERS, "name"}


def start(person, work, community=0):
    with on_behalf_of(person, community):
        return asyncio.create_task(work)


def slow_matches(monkeypatch, *meanwhile):
    """Send every match to a thread, and make these changes before the first one ends."""
    changes = [*meanwhile]

    async def match_later(match):
        while changes:
            await asyncio.wait_for(changes.pop(0)(), TIMEOUT_S)
        return await match_in_thread(match)

    monkeypatch.setattr(automod, "match_in_thread", match_later)
    monkeypatch.setattr(automod, "MAX_INLINE_STEPS", 0)


def set_bio(app, text):
    return app.call("update_my_guild_member", BOB, {"bio": text}, guild_id=GUILD)


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_no_operation_waits_under_a_lock_that_others_need(app, tenant, monkeypatch):
    """Every test here fails on such a wait. This one sends each request that could have one."""
    slow_matches(monkeypatch)
    monkeypatch.setattr(automod, "is_subject_to_automod", lambda *_: True)
    monkeypatch.setattr(automod, "MAX_INLINE_PARSE_LENGTH", 0)
    sent = 0
    for name in client_operations():
        operation = OPERATIONS[name]
        if not (operation.commits and operation.scope.has_snapshot and operation.body):
            continue
        for request in samples(name):
            home = Tenant(app, RECIPES)
            if not {request.by, *request.given, *(s.kind for s in request.slots())} <= KINDS:
                continue
            await home.prepare(request)
            for fields in CATS, NAMES | {"actions": [HOLD]}:
                body = fields | {"trigger_metadata": {"keyword_filter": ["zzz"]}}
                await home.call("create_auto_moderation_rule", body, by="owner")
            aggregate = await app.leader.load_aggregate(await home.id("guild"))
            aggregate.automod._compiled.clear()
            await home.send(request)
            sent += 1
    assert sent > 60


async def test_a_wait_after_a_commit_is_reported(app, monkeypatch, caplog):
    commit = GuildScope.commit

    async def commit_and_wait(scope, **change):
        await commit(scope, **change)
        await outside_lock.outside_lock("late", partial(compute_threads.run, int))

    monkeypatch.setattr(outside_lock, "logger", logging.getLogger("test"))
    monkeypatch.setattr(GuildScope, "commit", commit_and_wait)
    await app.call("create_guild_role", ANN, {"name": "once"}, guild_id=GUILD)
    assert "slow wait under a lock operation=create_guild_role" in caplog.messages
    roles = await app.call("list_guild_roles", ANN, guild_id=GUILD)
    assert [role["name"] for role in roles].count("once") == 1


async def test_a_kick_during_a_slow_match_stops_the_change(app, monkeypatch):
    await rule(app)
    kick = partial(app.call, "delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    slow_matches(monkeypatch, kick)
    with pytest.raises(ApiError, match=r"50001|10004"):
        await set_bio(app, "dog")


async def test_a_rule_that_changes_during_a_slow_match_applies(app, monkeypatch):
    ids = await rule(app)
    body = {"trigger_metadata": {"keyword_filter": ["dog"]}}
    slow_matches(monkeypatch, partial(app.call, "update_auto_moderation_rule", ANN, body, **ids))
    with pytest.raises(ApiError, match="200001"):
        await set_bio(app, "dog")


async def test_a_call_does_not_start_over_forever(app, monkeypatch):
    ids, matches = await rule(app), []

    async def change_rule_and_match(match):
        matches.append(match)
        assert len(matches) <= outside_lock.MAX_RESTARTS
        app.clock.seconds += 10
        await app.call("update_auto_moderation_rule", ANN, {"name": f"{len(matches)}"}, **ids)

    slow_matches(monkeypatch)
    monkeypatch.setattr(automod, "match_in_thread", change_rule_and_match)
    with pytest.raises(ApiError) as refusal:
        await set_bio(app, "cat")
    assert refusal.value.error.status == 429


async def test_a_call_that_starts_over_counts_its_mentions_once(app, monkeypatch):
    metadata = {"mention_total_limit": 20, "mention_raid_protection_enabled": True}
    await rule(app, trigger_type=5, trigger_metadata=metadata)
    monkeypatch.setattr(spam, "RAID_AUTHORS", 1)
    monkeypatch.setattr(spam, "RAID_MENTIONS", 2)
    monkeypatch.setattr(spam, "NEW_ACCOUNT_AGE_MS", inf)
    body = {"bio": f"<@{ANN}>", "avatar": data_uri(still())}
    assert (await app.call("update_my_guild_member", BOB, body, guild_id=GUILD))["avatar"]
    with pytest.raises(ApiError, match="200001"):
        await set_bio(app, f"<@{CAT}>")


async def test_a_call_that_starts_over_alerts_once(app, monkeypatch):
    await rule(app, actions=[ALERT])
    slow_matches(monkeypatch)
    body = {"bio": "cat", "avatar": data_uri(still())}
    assert (await app.call("update_my_guild_member", BOB, body, guild_id=GUILD))["avatar"]
    assert len(await alerts(app)) == 1


async def test_a_slow_avatar_does_not_delay_a_kick(app, monkeypatch):
    images, is_working, may_finish = app.leader_of(GUILD).images, asyncio.Event(), asyncio.Event()
    store = images.store_image

    async def store_slowly(*arguments):
        assert not is_working.is_set()
        is_working.set()
        await may_finish.wait()
        return await store(*arguments)

    monkeypatch.setattr(images, "store_image", store_slowly)
    body = {"avatar": data_uri(still())}
    change = asyncio.create_task(app.call("update_my_guild_member", BOB, body, guild_id=GUILD))
    await is_working.wait()
    kick = app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    await asyncio.wait_for(kick, TIMEOUT_S)
    may_finish.set()
    with pytest.raises(ApiError):
        await change


async def test_an_oversized_image_is_refused_without_a_turn(app):
    body = {"name": "a", "icon": data_uri(noise(400, 400))}
    with on_behalf_of(ANN):
        async with assets._decodings.turn():
            with pytest.raises(ApiError, match="50035"):
                await asyncio.wait_for(
                    app.call("create_guild_role", ANN, body, guild_id=GUILD), TIMEOUT_S
                )


async def test_a_webhooks_avatar_is_resized_before_the_lock(app, monkeypatch):
    leader, was_locked = app.leader_of(GUILD), []
    aggregate, process = await leader.load_aggregate(GUILD), leader.images._process_blob

    async def watch(*arguments, **options):
        was_locked.append(aggregate.call_state.lock.locked())
        return await process(*arguments, **options)

    monkeypatch.setattr(leader.images, "_process_blob", watch)
    body = {"name": "a", "avatar": data_uri(noise(200, 200))}
    assert (await app.call("create_webhook", ANN, body, channel_id=TEXT))["avatar"]
    assert was_locked == [False]


async def test_a_forum_post_is_matched_before_the_lock(app, monkeypatch):
    forum = await channel(app, type=15)
    await rule(app)
    aggregate, was_locked = await app.leader_of(GUILD).load_aggregate(GUILD), []

    async def watch(match):
        was_locked.append(aggregate.call_state.lock.locked())
        return await match_in_thread(match)

    monkeypatch.setattr(automod, "match_in_thread", watch)
    monkeypatch.setattr(automod, "MAX_INLINE_STEPS", 1000)  # Enough for the title.
    body = {"name": "a", "message": {"content": "dog " * 300}}
    await app.call("create_thread", BOB, body, channel_id=forum)
    body = {"name": "a", "message": {"content": "dog " * 300 + "cat"}}
    with pytest.raises(ApiError, match="200000"):
        await app.call("create_thread", BOB, body, channel_id=forum)
    assert was_locked == [False, False]


@pytest.mark.parametrize("sanction", ["ban_user_from_guild", "update_guild_member"])
async def test_a_sanction_during_a_slow_match_stops_the_message(app, monkeypatch, sanction):
    await rule(app)
    timeout = {"communication_disabled_until": timestamp(app.leader.wall_ms() + 60_000)}

    async def match_after_sanction(match):
        await app.call(sanction, ANN, timeout, guild_id=GUILD, user_id=BOB)
        return await match_in_thread(match)

    monkeypatch.setattr(automod, "match_in_thread", match_after_sanction)
    monkeypatch.setattr(automod, "MAX_INLINE_STEPS", 0)
    with pytest.raises(ApiError, match=r"50001|50013"):
        await app.call("create_message", BOB, {"content": "dog"}, channel_id=TEXT)
    assert await app.call("list_messages", ANN, channel_id=TEXT) == []


async def test_a_backlog_of_changes_delays_another_member_by_two(app):
    state, finished = (await app.leader_of(GUILD).load_aggregate(GUILD)).call_state, []

    async def rename(who, nick):
        await app.call("update_my_guild_member", who, {"nick": nick}, guild_id=GUILD)
        finished.append(who)

    state.calls += 1
    async with state.lock:
        tasks = [asyncio.create_task(rename(BOB, f"bob {number}")) for number in range(6)]
        await wait_until(lambda: state.calls == 7)
        tasks.append(asyncio.create_task(rename(ANN, "ann")))
        await wait_until(lambda: state.calls == 8)
    state.calls -= 1
    await asyncio.gather(*tasks)
    assert finished.index(ANN) <= 2


async def test_slow_matches_leave_the_quick_lane_to_others():
    def match_slowly(budget):
        budget.spend(10_000_000)
        return "slow"

    async with slow_automod_thread.turn():
        slow = [start(who, match_in_thread(match_slowly), who + 10) for who in (ANN, BOB)]
        await wait_until(lambda: slow_automod_thread._pending == 3)
        quick = start(CAT, match_in_thread(lambda budget: budget.spend(1000) or "quick"), GUILD)
        assert await asyncio.wait_for(quick, TIMEOUT_S) == "quick"
    assert await asyncio.gather(*slow) == ["slow", "slow"]


async def test_an_owners_exports_leave_a_writer_to_others():
    exports, running, may_finish = ExportState(), [], asyncio.Event()

    async def export(**whose):
        async with exports.turn(**whose):
            running.append(whose)
            await may_finish.wait()

    wanted = [{"user_id": ANN, "guild_id": id} for id in (1, 2, 3)] + [{"user_id": BOB}]
    tasks = [asyncio.create_task(export(**whose)) for whose in wanted]
    await wait_until(lambda: len(running) == 2)
    assert running == [wanted[0], wanted[3]]
    may_finish.set()
    await asyncio.gather(*tasks)


async def test_slow_searches_leave_a_reader_to_others(tmp_path):
    index, may_finish = FtsIndex(tmp_path / "index.db"), threading.Event()
    slow = [start(ANN, index._search(lambda _: may_finish.wait())) for _ in range(3)]
    try:
        assert await asyncio.wait_for(start(BOB, index._search(lambda _: "hit")), TIMEOUT_S)
    finally:
        may_finish.set()
        await asyncio.gather(*slow)
        await index.close()
