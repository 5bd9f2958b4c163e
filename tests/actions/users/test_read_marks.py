"""Read marks that clients have held back: their checks, durability, and races with Mark unread."""

import asyncio
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.actions.messages.consumers import unread
from hearth.actions.users import previews
from hearth.actions.users.read_marks import ACK_RATE, ReadMark, save_read_marks
from hearth.actions.users.read_states import BIG_BATCH_RATE, MAX_SMALL_BATCH
from hearth.core.errors import INTERNAL, RATE_LIMITED, SHUTTING_DOWN, ApiError
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.serialization import timestamp
from hearth.runtime import rpc
from hearth.runtime.runtime import Runtime
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.push import dm
from tests.support.actions.threads import start_thread


async def stored(app: AppHarness, user_id: int = BOB) -> dict[int, int]:
    states = await app.leader.metadata.read_states(user_id)
    return {state.channel_id: state.last_message_id for state in states}


async def mark(app: AppHarness, message_id: int, read_at: int) -> None:
    state = {"channel_id": str(TEXT), "message_id": str(message_id), "read_at": read_at}
    await app.call("ack_bulk", BOB, {"read_states": [state]})


async def test_a_batch_stores_only_readable_channels(app: AppHarness):
    private = await dm(app, ANN, CAT)
    marks = [ReadMark(u, c, 9, None) for u in (BOB, CAT) for c in (private, TEXT, HIDDEN, 404)]
    assert not await save_read_marks(app.leader, marks)
    assert await stored(app) == {TEXT: 9}
    assert await stored(app, CAT) == {TEXT: 9, HIDDEN: 9, private: 9}


async def test_repeated_and_older_marks_send_no_event(app: AppHarness):
    app.take_events()
    for message_id in (9, 9, 8):
        await mark(app, message_id, 0)
    assert app.take_events() == ["MESSAGE_ACK"]


async def test_each_plain_mark_sends_its_event_and_none_rewinds(app: AppHarness):
    app.take_events()
    for message_id in ("9", "9", "8"):
        state = {"channel_id": str(TEXT), "message_id": message_id}
        await app.call("ack_bulk", BOB, {"read_states": [state]})
    assert app.take_events() == ["MESSAGE_ACK"] * 3
    assert await stored(app) == {TEXT: 9}


async def post(app: AppHarness, channel_id: int, content: str) -> int:
    sent = await app.call("create_message", ANN, {"content": content}, channel_id=channel_id)
    return int(sent["id"])


async def test_one_request_marks_everything_as_read_and_another_undoes_it(app: AppHarness):
    app.clock.seconds += 10
    private = await dm(app, ANN, BOB)
    first = {id: await post(app, id, f"<@{BOB}>") for id in (TEXT, private)}
    await post(app, TEXT, "@everyone")
    await post(app, private, "hello")
    newest = {id: await post(app, id, "hello") for id in (TEXT, private)}
    await app.run_job(unread.step)
    states = [{"channel_id": str(id), "message_id": str(last)} for id, last in first.items()]
    states += [{"channel_id": str(unknown), "message_id": "1"} for unknown in range(9000, 9200)]

    await app.call("ack_bulk", BOB, {"read_states": [one | {"to_newest": True} for one in states]})
    assert await stored(app) == newest

    app.commits.clear()
    await app.call("ack_bulk", BOB, {"read_states": [one | {"manual": True} for one in states]})
    assert await stored(app) == first
    acks = [event for commit in app.commits for event in commit.events]
    assert {ack.channel: ack.mention_count for ack in acks if ack.manual} == {TEXT: 1, private: 2}


async def test_large_batches_have_a_lower_rate_limit(app: AppHarness):
    app.leader.settings = replace(app.leader.settings, scale=1.0)
    states = [{"channel_id": str(TEXT), "message_id": "1", "read_state_type": 1}]
    large = {"read_states": states * (MAX_SMALL_BATCH + 1)}
    for _ in range(BIG_BATCH_RATE.limit):
        await app.call("ack_bulk", BOB, large)
    await app.expect_error(RATE_LIMITED, "ack_bulk", BOB, large)
    await app.call("ack_bulk", BOB, {"read_states": states * MAX_SMALL_BATCH})


async def test_previews_have_the_newest_message_of_each_readable_channel(app: AppHarness):
    private = await dm(app, ANN, CAT)
    first = await post(app, TEXT, "old")
    for channel_id in (TEXT, TEXT, HIDDEN, private):
        await post(app, channel_id, "new")
    channels = [{"channel_id": str(id), "after": str(first)} for id in (HIDDEN, private, 404, TEXT)]
    [preview] = await app.call("list_message_previews", BOB, {"channels": channels})
    assert (preview["channel_id"], preview["message"]["content"]) == (str(TEXT), "new")
    assert preview["total"] == {"count": 2, "capped": False}


@pytest.mark.parametrize("fault", ["silent", "stopping", "broken"])
async def test_one_bad_leader_costs_only_its_previews(
    fault: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    app, handle_call = await AppHarness.build(2), rpc.handle_call
    private = await dm(app, ANN, BOB)
    if app.leader_of(private) is not app.leader_of(ANN):
        await app.move(private, app.leader_of(ANN))
    for channel_id in (TEXT, private):
        await post(app, channel_id, "hello")

    async def handle(runtime: Runtime, frame: bytes) -> bytes:
        if runtime is not app.leader:
            return await handle_call(runtime, frame)
        if fault == "silent":
            await asyncio.Event().wait()
        raise ApiError(SHUTTING_DOWN if fault == "stopping" else INTERNAL)

    channels = [{"channel_id": str(id)} for id in (TEXT, HIDDEN, private)]
    with monkeypatch.context() as patch:
        patch.setattr(rpc, "handle_call", handle)
        patch.setattr(previews, "PEER_TIMEOUT_S", 0.05)
        found = await app.call("list_message_previews", ANN, {"channels": channels})
    await app.close()
    assert [int(one["channel_id"]) for one in found if one["unavailable"]] == [TEXT, HIDDEN]
    assert [int(one["channel_id"]) for one in found if one["message"]] == [private]


async def test_a_timed_out_member_can_mark(app: AppHarness):
    until = {"communication_disabled_until": timestamp(app.leader.wall_ms() + 60_000)}
    await app.call("update_guild_member", ANN, until, guild_id=GUILD, user_id=BOB)
    await mark(app, 9, 0)
    assert await stored(app) == {TEXT: 9}


async def test_marks_share_the_rate_limit_of_the_route(app: AppHarness):
    app.leader.settings = replace(app.leader.settings, scale=1.0)
    await app.call("ack_message", BOB, channel_id=TEXT, message_id=1)
    marks = [ReadMark(BOB, TEXT, 2 + i, None) for i in range(ACK_RATE.limit)]
    assert await save_read_marks(app.leader, marks) == {marks[-1]}


@pytest.mark.parametrize("is_flushed", [False, True])
async def test_a_late_mark_does_not_undo_mark_unread(app: AppHarness, is_flushed: bool):
    await app.call("ack_message", BOB, {"manual": True}, channel_id=TEXT, message_id=5)
    unread_at = app.leader.wall_ms()
    if is_flushed:
        await app.flush_read_states()
    app.clock.seconds += 2 * 86_400
    await mark(app, 9, unread_at - 1)
    assert await stored(app) == {TEXT: 5}
    await mark(app, 9, unread_at)
    assert await stored(app) == {TEXT: 9}


async def test_a_failed_write_is_not_confirmed(app: AppHarness, monkeypatch: pytest.MonkeyPatch):
    marks = {ReadMark(BOB, TEXT, 9, None)}
    with monkeypatch.context() as patch:
        outage = AsyncMock(side_effect=DatabaseUnavailableError("down", 1))
        patch.setattr(app.leader.metadata, "mark_read", outage)
        for _ in range(2):
            assert await save_read_marks(app.leader, marks) == marks
    assert not await save_read_marks(app.leader, marks)
    assert await stored(app) == {TEXT: 9}


async def test_own_messages_are_never_unread(app: AppHarness):
    for channel_id in (await dm(app, ANN, BOB), TEXT):
        for author_id, content in (BOB, f"<@{ANN}>"), (ANN, "@everyone"), (ANN, f"<@{ANN}>"):
            await app.call("create_message", author_id, {"content": content}, channel_id=channel_id)
        await app.run_job(unread.step)
        await app.call("ack_message", ANN, {"manual": True}, channel_id=channel_id, message_id=1)
        assert (await app.call("get_unread_state", ANN, channel_id=channel_id))[
            "mention_count"
        ] == 1


@pytest.mark.parametrize("is_flushed", [False, True])
async def test_posting_after_mark_unread_reads_the_channel(app: AppHarness, is_flushed: bool):
    await app.call("ack_message", BOB, {"manual": True}, channel_id=TEXT, message_id=5)
    if is_flushed:
        await app.flush_read_states()
    sent = await app.call("create_message", BOB, {"content": "Hi"}, channel_id=TEXT)
    await app.run_job(unread.step)
    await app.flush_read_states()
    assert await stored(app) == {TEXT: int(sent["id"])}


async def start_unloaded_threads(app: AppHarness) -> list[int]:
    thread_ids = [await start_thread(app) for _ in range(3)]
    for thread_id in thread_ids:
        await app.call("update_channel", ANN, {"archived": True}, channel_id=thread_id)
    for _ in range(2):
        app.leader.archived_threads.unload([await app.leader.load_aggregate(GUILD)])
        app.clock.seconds += 3600
    return thread_ids


async def test_archived_threads_are_read_in_one_query(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    thread_ids = await start_unloaded_threads(app)
    read = AsyncMock(wraps=app.leader.metadata.threads)
    monkeypatch.setattr(app.leader.metadata, "threads", read)
    assert not await save_read_marks(app.leader, [ReadMark(CAT, id, id, None) for id in thread_ids])
    assert await stored(app, CAT) == {id: id for id in thread_ids}
    assert read.await_count == 1


@pytest.mark.parametrize("app", [1], indirect=True)  # A cluster asks the leader for each channel.
async def test_previews_read_their_archived_threads_in_one_query(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    thread_ids = await start_unloaded_threads(app)
    read = AsyncMock(wraps=app.leader.metadata.threads)
    monkeypatch.setattr(app.leader.metadata, "threads", read)
    body = {"channels": [{"channel_id": id} for id in thread_ids]}
    await app.call("list_message_previews", CAT, body)
    assert read.await_count == 1
