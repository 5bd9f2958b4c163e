"""Retention deletes exactly what its rules cover, and never before the grace period ends."""

import msgspec
import pytest

from hearth.actions.messages.files.garbage_collection import collect_blobs
from hearth.actions.moderation.retention import scan
from hearth.actions.moderation.retention.enforcement import advance_clocks
from hearth.core.errors import MISSING_PERMISSIONS, USERS_ONLY, WRONG_CHANNEL_TYPE
from hearth.core.imports.models import ImportRun
from hearth.core.moderation.retention.files import EXPIRED_TEXT
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.console import run_admin
from tests.support.actions.default_channel import add_default_channel
from tests.support.actions.erasure import WRITTEN, Scene, remains
from tests.support.actions.retention import DAY_S, OFF, pending, post, run_for, set_rule, texts
from tests.support.actions.undo import undo


async def test_the_preview_matches_what_goes_after_a_day(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(scan, "PAGE_SIZE", 2)
    for text in "abc":
        await post(app, text, file=b"12345")
    await post(app, "elsewhere", HIDDEN)
    await run_for(app, 10)
    await post(app, "new", file=b"12")
    await run_for(app, 3)
    limits = {"message_days": 7, "file_days": 2}
    preview = await app.call("preview_channel_retention", ANN, limits, channel_id=TEXT)
    assert [*preview.values()] == [3, 4, 17, 0, False]
    await set_rule(app, TEXT, **limits)
    (shown,) = (await app.call("get_channel_retention", BOB, channel_id=TEXT))["rules"]
    assert (shown["level"], shown["message_days"], bool(shown["starts_at"])) == ("channel", 7, True)
    await run_for(app, 0.99)
    assert await texts(app) == [*"abc", "new"]
    app.take_events()
    await run_for(app, 0.01)
    assert (await texts(app), await texts(app, HIDDEN)) == (["new"], ["elsewhere"])
    assert app.take_events() == ["MESSAGE_DELETE_BULK"] * 2 + ["MESSAGE_UPDATE"]
    assert await app.leader.metadata.guild_file_bytes(GUILD) == 0
    monkeypatch.setattr(scan, "PREVIEW_TIMEOUT_S", -1)
    assert (await app.call("preview_guild_retention", ANN, limits, guild_id=GUILD))["partial"]


async def test_expiry_reaches_threads_search_and_every_copy(app: AppHarness) -> None:
    scene = Scene(app)
    await scene.write()
    for id in scene.threads[::2]:
        await scene.call("update_channel", ANN, {"archived": True}, channel_id=id)
    assert (await remains(app)).keys() == WRITTEN
    for id in (scene.news, scene.forum):
        await set_rule(app, id, message_days=1, keep_pins=False)
    await run_for(app, 2)
    assert await remains(app) == {}
    assert await app.leader.metadata.thread_ids(GUILD) == []
    assert await app.leader.metadata.check() == []


async def test_threads_with_pins_or_new_replies_stay(app: AppHarness) -> None:
    make = Scene(app).make
    forum = await make("create_guild_channel", ANN, {"name": "f", "type": 15}, guild_id=GUILD)
    body = {"name": "post", "message": {"content": "old"}}
    ids = [await make("create_thread", ANN, body, channel_id=forum) for _ in range(3)]
    await app.call("update_channel", ANN, {"flags": 2}, channel_id=ids[0])
    await app.call("create_pin", ANN, channel_id=ids[1], message_id=ids[1])
    await run_for(app, 10)
    await post(app, "new", ids[2])
    for id in ids[1:]:
        await app.call("update_channel", ANN, {"archived": True}, channel_id=id)
    await set_rule(app, GUILD, message_days=5)
    await run_for(app, 1)
    assert [await texts(app, id) for id in ids] == [["old"], ["old"], ["old", "new"]]
    assert [t.channel.name for t in await app.leader.metadata.threads(GUILD, ids)] == ["post"] * 3
    app.take_events()
    await app.expect_error(WRONG_CHANNEL_TYPE, "set_channel_retention", ANN, OFF, channel_id=ids[0])
    await app.call("update_channel", ANN, {"archived": True}, channel_id=ids[0])
    await run_for(app, 0.9)
    assert await texts(app, ids[0]) == ["old"]


async def test_an_author_cannot_close_a_post_that_its_pin_protects(app: AppHarness) -> None:
    make, close = Scene(app).make, {"archived": True}
    forum = await make("create_guild_channel", ANN, {"name": "f", "type": 15}, guild_id=GUILD)
    body = {"name": "post", "message": {"content": "guide"}}
    pinned, plain = [await make("create_thread", BOB, body, channel_id=forum) for _ in range(2)]
    await app.call("update_channel", ANN, {"flags": 2}, channel_id=pinned)
    await set_rule(app, forum, message_days=5)
    await app.call("update_channel", BOB, close, channel_id=plain)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "update_channel", BOB, close, channel_id=pinned)
    await set_rule(app, forum)
    assert (await app.call("update_channel", BOB, close, channel_id=pinned))["flags"] == 0


async def test_the_strictest_rule_wins_and_dms_need_an_opt_in(app: AppHarness) -> None:
    dm = int((await app.call("create_dm", ANN, {"recipient_id": str(BOB)}))["id"])
    await post(app, "private", dm)
    await app.call("create_pin", ANN, channel_id=TEXT, message_id=await post(app, "pin"))
    await post(app, "plain")
    await set_rule(app, 0, message_days=2)
    await set_rule(app, TEXT, message_days=10, keep_pins=False)
    await run_for(app, 3)
    assert await texts(app) == ["pin"]
    assert await app.call("get_channel_retention", BOB, channel_id=dm) == {"rules": []}
    await run_for(app, 8)
    await set_rule(app, 0, message_days=2, include_dms=True)
    await run_for(app, 0.5)
    assert (await texts(app), await texts(app, dm)) == ([], ["private"])
    await run_for(app, 0.5)
    assert await texts(app, dm) == []
    await set_rule(app, 0)
    assert await app.call("get_guild_retention", BOB, guild_id=GUILD) == {"rules": []}
    assert (await app.leader.metadata.operator_log(1))[0].summary == "Turn off retention"


async def test_a_channel_with_the_guilds_id_has_its_own_rule(app: AppHarness) -> None:
    await add_default_channel(app)
    for id in (GUILD, TEXT):
        await post(app, "old", id)
    await set_rule(app, GUILD, message_days=90)
    await app.call("set_channel_retention", ANN, OFF | {"message_days": 1}, channel_id=GUILD)
    await run_for(app, 2)
    assert (await texts(app, GUILD), await texts(app)) == ([], ["old"])


async def test_a_file_is_freed_with_its_last_message(app: AppHarness) -> None:
    await post(app, "", file=b"shared")
    await post(app, "caption", file=b"own")
    pin = await post(app, "pin", file=b"shared")
    await app.call("create_pin", ANN, channel_id=TEXT, message_id=pin)
    await set_rule(app, GUILD, file_days=1)
    await run_for(app, 2)
    assert await texts(app) == [EXPIRED_TEXT, "caption", "pin"]
    assert await app.run_job(collect_blobs) == 1
    await app.call("delete_pin", ANN, channel_id=TEXT, message_id=pin)
    await run_for(app, 1)
    assert await app.run_job(collect_blobs) == 1


async def test_turning_a_rule_off_stops_a_running_sweep(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    for text in "abc":
        await post(app, text)
    await set_rule(app, TEXT, message_days=1)
    monkeypatch.setattr(scan, "PAGE_SIZE", 1)
    monkeypatch.setattr(scan, "throttle_since", lambda _: set_rule(app, TEXT))
    await run_for(app, 2)
    assert len(await texts(app)) == 2


async def test_a_clock_jump_deletes_nothing(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await post(app, "kept")
    await set_rule(app, GUILD, message_days=30)
    await run_for(app, 2)
    await set_rule(app, TEXT, message_days=1)
    wall = app.clock.wall
    monkeypatch.setattr(app.clock, "wall", lambda: wall() + 3650 * DAY_S)
    await run_for(app, 0.9)
    assert await texts(app) == ["kept"]


async def test_the_clock_job_cannot_shorten_a_new_grace_period(app: AppHarness) -> None:
    metadata = app.leader.metadata
    await set_rule(app, GUILD, message_days=30)
    await run_for(app, 1)
    stale = await metadata.retention_rules([GUILD])
    await set_rule(app, GUILD, message_days=1)
    await metadata.save_retention_clocks(stale)
    assert (await metadata.retention_rules([GUILD]))[0].enforced.message_days == 30


async def test_an_import_pauses_expiry_until_a_day_after_it(app: AppHarness) -> None:
    await post(app, "old")
    await set_rule(app, 0, message_days=1)
    run = ImportRun(id=1, kind="dce", state="running", guild_id=GUILD)
    for state in ("running", "paused", "stopped", "following"):
        await app.leader.write([msgspec.structs.replace(run, state=state)])
        await run_for(app, 5)
    done = msgspec.structs.replace(run, state="done", fetched_at_ms=app.leader.wall_ms())
    await app.leader.write([done])
    await run_for(app, 0.9)
    assert await texts(app) == ["old"]
    await run_for(app, 0.1)
    assert await texts(app) == []


@pytest.mark.parametrize("target", [0, GUILD])
async def test_edits_are_logged_and_the_audit_log_expires(app: AppHarness, target: int) -> None:
    await set_rule(app, target, audit_log_days=30)
    for days in (90, 60):
        await set_rule(app, TEXT, message_days=days)
        await run_for(app, 20)
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert [entry["changes"] for entry in log["audit_log_entries"]] == [
        [{"key": "retention_message_days", "old_value": 90, "new_value": 60}]
    ]


async def test_only_human_administrators_set_rules(app: AppHarness) -> None:
    app.bots.add(ANN)
    for who, error in ((CAT, MISSING_PERMISSIONS), (ANN, USERS_ONLY)):
        await app.expect_error(error, "set_channel_retention", who, OFF, channel_id=TEXT)
        await app.expect_error(error, "set_guild_retention", who, OFF, guild_id=GUILD)


async def expect_a_day_of_grace(app: AppHarness, channel_id: int = TEXT) -> None:
    await run_for(app, 0.9)
    assert await texts(app, channel_id) == ["old"]
    assert await app.leader.is_dm(channel_id) or await pending(app)
    await run_for(app, 0.1)
    assert await texts(app, channel_id) == []
    assert await pending(app) is None


@pytest.mark.parametrize("is_dm", [False, True])
async def test_unpinning_holds_only_that_message(app: AppHarness, is_dm: bool) -> None:
    id = await Scene(app).make("create_dm", ANN, {"recipient_id": str(BOB)}) if is_dm else TEXT
    pin = await post(app, "old", id)
    await app.call("create_pin", ANN, channel_id=id, message_id=pin)
    await set_rule(app, 0, message_days=2, include_dms=True)
    plain = await post(app, "never pinned", id)
    await run_for(app, 1.9)
    for message_id in (pin, plain):
        await app.call("delete_pin", ANN, channel_id=id, message_id=message_id)
    await expect_a_day_of_grace(app, id)
    assert await app.leader.metadata.filter_held("pin", [pin], 0) == set()


@pytest.mark.parametrize("keep_pins", [False, True])
async def test_unpinning_protects_no_more_than_the_pin(app: AppHarness, keep_pins: bool) -> None:
    id = await post(app, "starter")
    starter = {"channel_id": TEXT, "message_id": id}
    await app.call("create_thread_from_message", ANN, {"name": "t"}, **starter)
    await post(app, "reply", id)
    await set_rule(app, GUILD, message_days=2, keep_pins=keep_pins)
    await run_for(app, 1.9)
    await app.call("create_pin", ANN, **starter)
    await app.call("delete_pin", ANN, **starter)
    await run_for(app, 0.2)
    assert ("starter" in await texts(app)) == keep_pins
    assert "reply" not in await texts(app, id)


async def test_an_unpinned_post_waits_a_day_with_what_it_forwards(app: AppHarness) -> None:
    scene = Scene(app)
    forum = await scene.make("create_guild_channel", ANN, {"name": "f", "type": 15}, guild_id=GUILD)
    body = {"name": "post", "message": {"content": "guide"}}
    id = await scene.make("create_thread", ANN, body, channel_id=forum)
    await app.call("update_channel", ANN, {"flags": 2}, channel_id=id)
    await scene.forward(TEXT, await post(app, "old"), id)
    await remains(app)
    await set_rule(app, GUILD, message_days=1)
    await run_for(app, 3)
    await app.call("update_channel", ANN, {"flags": 0}, channel_id=id)
    await run_for(app, 0)
    assert "guide" in await texts(app, id)
    await expect_a_day_of_grace(app)
    assert await texts(app, id) == []


@pytest.mark.parametrize("deleted", ["message", "thread", "parent"])
async def test_restored_content_waits_a_day(app: AppHarness, deleted: str) -> None:
    make = Scene(app).make
    thread = await make("create_thread", ANN, {"name": "t", "type": 11}, channel_id=TEXT)
    message = await make("create_message", BOB, {"content": "old"}, channel_id=thread)
    await set_rule(app, TEXT, message_days=1, keep_pins=False)
    app.clock.seconds += 2 * DAY_S  # The undo must not revert the rule too.
    if deleted == "message":
        await app.call("delete_message", ANN, channel_id=thread, message_id=message)
    else:
        await app.call("delete_channel", ANN, channel_id=thread if deleted == "thread" else TEXT)
    await run_for(app, 3)
    assert (await undo(app, user_id=str(ANN), seconds=4 * DAY_S))["undone"]
    await expect_a_day_of_grace(app, thread)


async def test_finishing_a_long_paused_import_waits_a_day(app: AppHarness) -> None:
    await post(app, "old")
    await set_rule(app, 0, message_days=1)
    await app.leader.write([ImportRun(id=1, kind="dce", state="paused", guild_id=GUILD)])
    await run_for(app, 5)
    await run_admin(app, "steer_import", id=1, step="finish")
    await expect_a_day_of_grace(app)


async def test_a_pinned_forward_keeps_its_original_within_the_guild(app: AppHarness) -> None:
    scene = Scene(app)
    board = await scene.make("create_guild_channel", ANN, {"name": "best"}, guild_id=GUILD)
    dm = await scene.make("create_dm", CAT, {"recipient_id": str(ANN)})
    first = await scene.forward(TEXT, await post(app, "zqkept0"), board)
    pins = {
        board: await scene.forward(board, first, board),
        dm: await scene.forward(TEXT, await post(app, "zqoutside0"), dm),
    }
    for channel_id, id in pins.items():
        await app.call("create_pin", ANN, channel_id=channel_id, message_id=id)
    await remains(app)
    await set_rule(app, GUILD, message_days=1)
    await run_for(app, 2)
    assert (await remains(app)).keys() == {"kept"}
    await app.call(
        "bulk_delete_messages", ANN, {"messages": [str(pins[board]), str(first)]}, channel_id=board
    )
    await run_for(app, 2)
    await undo(app, user_id=str(ANN), seconds=3 * DAY_S)
    await remains(app)
    assert "zqkept0" in str(await app.call("list_pins", ANN, channel_id=board))
    await app.call("delete_pin", ANN, channel_id=board, message_id=pins[board])
    await run_for(app, 0.9)
    assert (await remains(app)).keys() == {"kept"}
    await run_for(app, 0.1)
    assert await remains(app) == {}


async def test_a_message_sent_before_the_clock_is_set_is_not_old(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await set_rule(app, 0, message_days=7)
    await run_for(app, 30)
    with monkeypatch.context() as patch:
        patch.setattr(app.clock, "wall", lambda: 60.0)
        await app.run_job(advance_clocks)
        await post(app, "new")
    await run_for(app, 1)
    assert await texts(app) == ["new"]


async def test_members_are_told_of_a_changed_rule(app: AppHarness) -> None:
    for target in (GUILD, TEXT):
        await set_rule(app, target, message_days=7)
    assert {"GUILD_UPDATE", "CHANNEL_UPDATE"} <= {*app.take_events()}


async def test_an_exemption_covers_threads_and_ends_after_a_day(app: AppHarness) -> None:
    thread = await Scene(app).make("create_thread", ANN, {"name": "t", "type": 12}, channel_id=TEXT)
    for id in (thread, HIDDEN):
        await post(app, "old", id)
    await set_rule(app, TEXT, exempt=True)
    await run_for(app, 1)
    rule = OFF | {"message_days": 1}
    assert (await app.call("preview_guild_retention", ANN, rule, guild_id=GUILD))["messages"] == 1
    await set_rule(app, GUILD, **rule)
    assert await pending(app) == 1
    await run_for(app, 2)
    assert await texts(app, HIDDEN) == []
    assert (await app.call("preview_channel_retention", ANN, OFF, channel_id=TEXT))["messages"] == 1
    await set_rule(app, TEXT)
    (shown,) = (await app.call("get_channel_retention", BOB, channel_id=TEXT))["rules"]
    assert (shown["level"], bool(shown["starts_at"])) == ("guild", True)
    await expect_a_day_of_grace(app, thread)


async def test_an_exemption_does_not_override_the_server(app: AppHarness) -> None:
    await post(app, "old")
    await set_rule(app, TEXT, exempt=True)
    await set_rule(app, 0, message_days=1)
    await expect_a_day_of_grace(app)


async def test_an_edit_keeps_a_reply_and_the_reply_keeps_its_opener(app: AppHarness) -> None:
    make = Scene(app).make
    forum = await make("create_guild_channel", ANN, {"name": "f", "type": 15}, guild_id=GUILD)
    body = {"name": "post", "message": {"content": "opener"}}
    id = await make("create_thread", ANN, body, channel_id=forum)
    reply, _ = await post(app, "a", id), await post(app, "b", id)
    await set_rule(app, forum, message_days=3)
    await run_for(app, 2)
    await app.call("update_message", ANN, {"content": "edited"}, channel_id=id, message_id=reply)
    await run_for(app, 2)
    assert await texts(app, id) == ["opener", "edited"]
    await run_for(app, 1)
    assert await texts(app, id) == []


async def test_a_forward_of_a_forward_lasts_as_long_as_the_original(app: AppHarness) -> None:
    scene, original = Scene(app), await post(app, "zqkept0")
    brief = await scene.make("create_guild_channel", ANN, {"name": "brief"}, guild_id=GUILD)
    await scene.forward(brief, await scene.forward(TEXT, original, brief), TEXT)
    await remains(app)
    await set_rule(app, brief, message_days=1)
    await run_for(app, 2)
    await remains(app)
    assert (await texts(app, brief), await texts(app)) == ([], ["zqkept0"] * 2)
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=original)
    assert await remains(app) == {}
