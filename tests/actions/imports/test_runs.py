"""The import lifecycle: check, start, pause, resume, follow, rerun and undo."""

import asyncio

import pytest
from msgspec.structs import replace

from hearth.actions.imports import tasks
from hearth.actions.messages.consumers import unread
from hearth.actions.operator.provisioning import UserSelector
from hearth.core.errors import (
    IMPORT_RUNNING,
    IMPORT_STEP_IMPOSSIBLE,
    INVALID_FORM,
    UNKNOWN_IMPORT,
    ApiError,
)
from hearth.core.ids import first_id
from hearth.core.imports.foreign import (
    ForeignAttachment,
    ForeignEmoji,
    ForeignReaction,
    ForeignRole,
    ForeignUser,
    ImportLoss,
)
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.maintenance import check_stores
from hearth.runtime.state.imports import ImportsRuntime
from tests.support.actions.app import ANN, BOB, GUILD, TEXT
from tests.support.actions.console import ConsoleClient, run_admin
from tests.support.actions.fake_source import (
    EVE,
    NEWS,
    OLD,
    ROLE,
    TALK,
    THREAD,
    channel,
    old_id,
)
from tests.support.actions.import_runs import ImportEnv, losses, move, single_process
from tests.support.actions.ownership import delete_for_good
from tests.support.memory_log import MemoryLog

__all__ = ["move"]


async def test_a_check_writes_nothing_and_the_import_disturbs_nobody(move: ImportEnv) -> None:
    app, runtime, old = move.app, move.runtime, move.old
    eve = ForeignUser(id=EVE, username="eve")
    old.files["a"] = b"minutes"
    old.say(THREAD, range(40, 43))
    old.say(
        NEWS,
        [50],
        mention_everyone=True,
        pinned=True,
        attachments=[ForeignAttachment(id=old_id(51), filename="a.txt", url="a")],
        reactions=[ForeignReaction(emoji=ForeignEmoji(name="👍"), count=1, users=[eve])],
    )
    checked = await move.check()
    assert (checked["state"], checked["name"]) == ("checked", "Old den")
    assert checked["check"]["counts"]["messages"] == 39
    assert await runtime.metadata.guild_ids() == [GUILD]
    assert runtime.log.count() == 0

    await move.step("start", owner="dan")
    done = await move.rested()
    assert (done["state"], done["percent"], done["losses"]) == ("done", 100, [])
    assert done["done"] == checked["check"]["counts"] | {"files": 1, "file_bytes": 7, "members": 1}
    assert [item.token for item in await runtime.metadata.list_import_runs()] == [None]
    await move.consume()
    assert "MESSAGE_CREATE" not in app.take_events()
    assert await unread.derive(runtime, await app.journal(OLD)) == ([], [])
    (news,) = await app.call("list_messages", move.owner, channel_id=NEWS)
    assert (news["pinned"], news["reactions"][0]["count"]) == (True, 1)
    assert [item.size for item in await runtime.metadata.message_files([old_id(50)])] == [7]
    assert (await app.call("get_channel", move.owner, channel_id=THREAD))["message_count"] == 3
    assert await runtime.search.count() == (0 if runtime.search.is_lazy else 39)
    assert await check_stores(runtime) == []


@pytest.mark.parametrize("app", [2], indirect=True, ids=["cluster"])
async def test_an_import_follows_its_partition_and_reads_the_coordinators_disk(
    move: ImportEnv,
) -> None:
    app, old, successor = move.app, move.old, move.app.leader_of(ANN)
    for leader in app.leaders:
        if leader is not app.coordinator:
            leader.imports.open_source = ImportsRuntime().open_source
        leader.tasks.start(tasks.supervise_imports(leader), name="imports")
    old.files["a"], old.pages_left = b"minutes", 2
    files = [ForeignAttachment(id=old_id(51 + i), filename="a.txt", url="ab"[i]) for i in (0, 1)]
    old.say(NEWS, [50], content="broken \ud800", attachments=files)
    await move.check(kind="slack", path="old.zip")
    await move.step("start", owner="dan")
    await old.held.wait()

    old.held.clear()
    await app.move(OLD, successor)
    await old.held.wait()
    assert [leader for leader in app.leaders if leader.imports.tasks] == [successor]
    old.released.set()
    done = await move.rested()
    assert (done["state"], done["done"]["messages"], done["done"]["files"]) == ("done", 36, 1)
    assert losses(done)["file_not_in_source"] == 1
    assert await move.ids(TALK) == [*map(old_id, range(35))]


async def test_running_again_adds_only_what_is_new(move: ImportEnv) -> None:
    app, old, me = move.app, move.old, move.owner
    old.say(NEWS, [40])
    gap = old.said[TALK].pop(20)
    await move.whole(kind="slack", path="old.zip")
    await app.call("delete_message", me, channel_id=TALK, message_id=old_id(34))
    await app.call("update_channel", me, {"name": "chat"}, channel_id=TALK)
    await app.call("delete_channel", me, channel_id=NEWS)
    await app.call("delete_guild_role", me, guild_id=OLD, role_id=ROLE)
    await app.call("delete_channel", me, channel_id=THREAD)

    old.said[TALK].append(gap)
    old.community.channels.append(channel(OLD + 8, "later"))
    old.community.roles.append(ForeignRole(id=OLD + 9, name="young"))
    for place, number in ((TALK, 41), (NEWS, 42), (OLD + 8, 43), (THREAD, 44)):
        old.say(place, [number])
    again = await move.whole(kind="slack", path="newer.zip")
    assert again["check"]["again"]
    assert {name: n for name, n in again["done"].items() if n} == {
        "channels": 1,
        "roles": 1,
        "messages": 3,
    }  # fmt: skip
    assert await move.ids(TALK) == [old_id(item) for item in (*range(34), 41)]
    channels = await app.call("list_guild_channels", me, guild_id=OLD)
    assert {channel["name"] for channel in channels} == {"chat", "later"}
    roles = await app.call("list_guild_roles", me, guild_id=OLD)
    assert {role["name"] for role in roles} == {"@everyone", "young"}


@single_process
async def test_a_paused_import_goes_on_where_it_was(move: ImportEnv) -> None:
    await move.held_after(2)
    paused = await move.step("pause")
    assert (paused["state"], paused["percent"], paused["done"]["messages"]) == ("paused", 57, 20)
    await move.app.call("delete_message", move.owner, channel_id=TALK, message_id=old_id(19))
    move.old.pages_left = 2  # Reading from the start would need more.
    await move.step("resume")
    assert (await move.rested())["done"]["messages"] == 35
    assert await move.ids(TALK) == [old_id(number) for number in range(35) if number != 19]


@single_process
async def test_the_next_owner_goes_on_with_an_interrupted_import(move: ImportEnv) -> None:
    reaction = ForeignReaction(emoji=ForeignEmoji(name="👍"), count=1, users=[ForeignUser(id=EVE)])
    for number in (16, 17, 18):
        received = move.old.said[TALK][number]
        received.pinned, received.reactions = number == 17, [reaction] * (number != 17)
    await move.held_after(2)
    before = await move.runtime.metadata.list_import_runs()
    await tasks.stop_import_tasks(move.runtime)
    # After a crash, the log has messages that SQL does not know of.
    store = move.runtime.metadata
    pages = await store.list_imported_pages(TALK, 0, 1 << 62)
    await store.commit(before, [*pages, *await store.list_import_cursors(int(move.id))])
    await move.app.call("delete_message", move.owner, channel_id=TALK, message_id=old_id(19))
    await move.app.call("delete_pin", move.owner, channel_id=TALK, message_id=old_id(17))
    place = {"channel_id": TALK, "message_id": old_id(18)}
    await move.app.call("delete_all_message_reactions", move.owner, **place)
    move.old.pages_left = 3
    move.old.held.clear()
    keeper = asyncio.create_task(tasks.supervise_imports(move.runtime))
    await move.old.held.wait()
    move.runtime.imports.has_indexer = False
    move.old.released.set()
    assert (await move.rested())["done"]["messages"] == 32  # The three changed ones are skipped.
    assert await move.ids(TALK) == [old_id(item) for item in range(35) if item != 19]
    assert [*await move.runtime.log.load_marks(TALK, await move.ids(TALK), 0)] == [old_id(16)]
    keeper.cancel()


@single_process
async def test_a_revoked_token_stops_the_import_until_a_new_one_comes(move: ImportEnv) -> None:
    await move.held_after(1)
    move.old.token = "second"
    move.old.released.set()
    stopped = await move.rested()
    assert (stopped["state"], stopped["problem"]["reason"]) == ("stopped", "token_refused")
    assert stopped["done"]["messages"] == 10
    (stored,) = await move.runtime.metadata.list_import_runs()
    assert b"first" not in (stored.token or b"first")
    with pytest.raises(ApiError) as unused:
        await move.step("finish", token="second")
    assert unused.value.error == INVALID_FORM
    assert [thread.key for thread in move.runtime.alerts.active()] == ["import"]
    await move.step("resume", token="second")
    assert move.runtime.alerts.active() == []
    done = await move.rested()
    assert (done["state"], done["problem"], done["done"]["messages"]) == ("done", None, 35)


@single_process
async def test_a_full_disk_stops_the_import(move: ImportEnv) -> None:
    log = move.runtime.log
    assert isinstance(log, MemoryLog)
    await move.held_after(1)
    log.full = True
    move.old.released.set()
    assert (await move.rested())["problem"]["reason"] == "disk_full"
    log.full = False
    await move.step("resume")
    assert (await move.rested())["done"]["messages"] == 35


@single_process
async def test_following_fetches_new_messages_until_the_finish(move: ImportEnv) -> None:
    old = move.old
    move.runtime.imports.follow_interval_s = 0
    await move.check()
    await move.step("start", owner="dan", follow=True)
    while (await move.shown())["state"] != "following":
        pass
    old.away = True
    while (await move.shown())["problem"] is None:
        pass
    old.away = False
    old.say(NEWS, [40])
    while not await move.ids(NEWS):  # noqa: ASYNC110
        await asyncio.sleep(0)
    following = move.id
    await move.check()
    with pytest.raises(ApiError) as caught:
        await move.step("start")
    assert caught.value.error is IMPORT_RUNNING
    await move.step("discard")
    move.id = following
    await move.step("pause")
    old.say(TALK, [41])
    await move.step("finish")
    done = await move.rested()
    assert (done["state"], done["done"]["messages"]) == ("done", 37)
    assert [run.token for run in await move.runtime.metadata.list_import_runs()] == [None]


async def test_an_undo_counts_first_and_leaves_nothing(move: ImportEnv) -> None:
    app, runtime = move.app, move.runtime
    first = (await move.whole())["id"]
    await move.consume()
    await dispatch_operation(
        app.entry, OPERATIONS["join_guild"], OPERATOR, {"guild_id": OLD}, UserSelector("bob")
    )
    await app.call("create_message", BOB, {"content": "hello"}, channel_id=TALK)
    app.clock.seconds += 1
    move.old.say(TALK, [0], id=first_id(runtime.wall_ms() - 1))
    await move.whole()
    move.id = first
    since = await run_admin(app, "preview_import_undo", id=move.id)
    assert since == {"members": 1, "messages": 1, "exact": True}
    await move.step("undo")
    await asyncio.gather(*runtime.imports.tasks.values())
    assert [run.state for run in await runtime.metadata.list_import_runs()] == ["undone"] * 2
    assert await runtime.metadata.guild_ids() == [GUILD]
    assert await runtime.metadata.users([EVE]) == []
    assert runtime.log.count() == await runtime.search.count() == 0
    assert (await move.whole())["done"]["messages"] == 36


@pytest.mark.low_thresholds
async def test_ids_of_other_messages_and_of_the_future_stay_out(move: ImportEnv) -> None:
    own = await move.app.call("create_message", ANN, {"content": "ours"}, channel_id=TEXT)
    await move.consume()
    # The search index does not have this one yet.
    poll = {"question": {"text": "Tea?"}, "answers": [{"poll_media": {"text": "Yes"}}]}
    requested = await move.app.call("create_message", ANN, {"poll": poll}, channel_id=TEXT)
    for item in (own, requested):
        move.old.say(TALK, [0], id=int(item["id"]))
    move.old.say(TALK, [0], id=first_id(move.runtime.wall_ms() + 86_400_000))
    assert losses(await move.whole()) == {"message_id_taken": 2, "message_from_future": 1}
    assert len(await move.ids(TALK)) == 35
    move.old.say(TALK, [0], id=move.runtime.make_id())
    assert (await move.whole())["done"]["messages"] == 1


@single_process
async def test_a_check_promises_no_messages_of_channels_with_taken_ids(move: ImportEnv) -> None:
    await move.whole()
    closed = [
        replace(channel, permission_overwrites=None) for channel in move.old.community.channels
    ]
    move.old.community = replace(move.old.community, id=OLD + 1000, channels=closed)
    check = (await move.check())["check"]
    assert (check["counts"]["channels"], check["counts"]["messages"]) == (0, 0)
    assert check["closed_channels"] == []


@single_process
async def test_an_import_never_enters_another_community(move: ImportEnv) -> None:
    move.old.community = replace(move.old.community, id=GUILD)
    failed = await move.check()
    assert (failed["state"], failed["problem"]["reason"]) == ("failed", "guild_id_taken")
    assert [run.token for run in await move.runtime.metadata.list_import_runs()] == [None]
    for step in ("start", "resume", "undo"):
        with pytest.raises(ApiError) as caught:
            await move.step(step, owner="dan")
        assert caught.value.error is IMPORT_STEP_IMPOSSIBLE


@single_process
async def test_deleting_the_community_stops_its_import(move: ImportEnv) -> None:
    await move.held_after(1)
    await delete_for_good(move.app.entry, OLD)
    move.old.released.set()
    assert (await move.rested())["problem"]["reason"] == "community_deleted"
    assert "resume" not in (await move.shown())["steps"]
    assert await move.runtime.metadata.guild_ids() == [GUILD]
    await move.whole()
    assert [run.state for run in await move.runtime.metadata.list_import_runs()] == [
        "undone",
        "done",
    ]


@single_process
async def test_a_check_from_before_a_deletion_fails_at_its_start(move: ImportEnv) -> None:
    await move.whole()
    await move.check()
    await delete_for_good(move.app.entry, OLD)
    stale = await move.step("start")
    assert (stale["state"], stale["problem"]["reason"]) == ("failed", "community_deleted")
    assert [run.token for run in await move.runtime.metadata.list_import_runs()] == [None, None]


@single_process
async def test_the_console_reads_only_the_import_folder_and_checks_expire(move: ImportEnv) -> None:
    console = await ConsoleClient.open(move.app, "fay")
    await console.expect_error(INVALID_FORM, "check_import", kind="dce", path="/srv/export")
    move.id = (await console.call("check_import", kind="discord", token="first"))["id"]
    await move.rested()
    await console.expect_error(INVALID_FORM, "steer_import", id=move.id, step="start")
    refused, checked = (await console.call("read_operator_log"))["entries"][:2]
    assert refused["summary"] == f"Start the import {move.id} of {(await move.shown())['name']}"
    assert checked["summary"] == "Check the community of a bot for an import"
    assert "first" not in str(
        [await console.call(n) for n in ("list_imports", "read_operator_log")]
    )
    move.app.clock.seconds += 86_401
    keeper = asyncio.create_task(tasks.supervise_imports(move.runtime))
    while await move.runtime.metadata.list_import_runs():
        pass
    keeper.cancel()
    await console.expect_error(UNKNOWN_IMPORT, "show_import", id=move.id)


@single_process
async def test_only_the_import_that_created_a_community_undoes_it(move: ImportEnv) -> None:
    stale = (await move.whole())["id"]
    await delete_for_good(move.app.entry, OLD)
    early = (await move.check())["id"]
    await move.whole()
    assert (await move.whole())["steps"] == []
    # This check has promised a new community, so it must not enter the current one.
    move.id = early
    await move.step("start", owner="dan")
    assert (await move.rested())["problem"]["reason"] == "guild_id_taken"
    for move.id in (early, stale):
        await move.step("undo")
        await move.rested()
    states = [run.state for run in await move.runtime.metadata.list_import_runs()]
    assert states == ["undone", "undone", "done", "done"]
    assert len(await move.ids(TALK)) == 35


@single_process
async def test_a_source_with_the_id_of_an_imported_community_cannot_hide_that(
    move: ImportEnv,
) -> None:
    await move.whole()
    move.old.community = replace(move.old.community, name="Harmless")
    assert (await move.check(kind="dce", path="a.zip"))["name"] == "Old den"
    for other in (
        {"kind": "hearth", "path": "a.zip"},
        {"kind": "discord", "token": "first", "address": "https://127.0.0.1"},
    ):
        assert (await move.check(**other))["problem"]["reason"] == "guild_id_taken"


@single_process
async def test_nothing_of_a_deleted_community_is_in_its_next_import(move: ImportEnv) -> None:
    await move.whole()
    await move.app.call("create_message", move.owner, {"content": "gone"}, channel_id=TALK)
    # The messages of a deleted community stay in the log until their purge is through.
    aggregate = await move.runtime.load_aggregate(OLD)
    assert aggregate.snapshot is not None
    async with aggregate.call_state.lock:
        await move.runtime.commit(aggregate, delete=[aggregate.snapshot.required_guild])
    await move.whole()
    assert await move.ids(TALK) == [old_id(number) for number in range(35)]


@single_process
@pytest.mark.parametrize(
    ("foreseen", "reported"),
    [
        (["file_not_in_export"], ["file_not_in_source"]),
        (["dce_files_not_saved"], ["dce_files_not_saved"]),
        (
            ["dce_files_not_saved", "file_not_in_export"],
            ["dce_files_not_saved", "file_not_in_source"],
        ),
    ],
)
async def test_the_report_names_a_missing_file_with_its_advice(
    move: ImportEnv, foreseen: list[str], reported: list[str]
) -> None:
    move.old.say(NEWS, [40], attachments=[ForeignAttachment(id=old_id(41), filename="a.txt")])
    move.old.foreseen = [ImportLoss(reason=item) for item in (*foreseen, "json_torn")]
    assert losses(await move.whole()) == dict.fromkeys([*reported, "json_torn"], 1)
