"""Read marks that clients have held back: their checks, durability, and races with Mark unread."""

from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.actions.messages.consumers import unread
from hearth.actions.users.read_marks import ACK_RATE, ReadMark, save_read_marks
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.serialization import timestamp
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.push import dm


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
