"""The unread conversations without a badge, which marking all as read must cover too."""

from typing import Any

from hearth.actions.messages.consumers import unread
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.push import dm, say


async def start_thread(app: AppHarness, content: str, parent: int = TEXT) -> int:
    created = await app.call("create_thread", ANN, {"name": "Plans", "type": 11}, channel_id=parent)
    await say(app, ANN, content, int(created["id"]))
    return int(created["id"])


async def archive(app: AppHarness, thread_id: int) -> None:
    await app.call("update_channel", ANN, {"archived": True}, channel_id=thread_id)


async def list_hidden(app: AppHarness, user_id: int) -> dict[int, Any]:
    await app.run_job(unread.step)
    states = await app.call("list_hidden_unread_states", user_id)
    return {int(state["id"]): state for state in states}


async def test_archived_threads_and_closed_dms_are_listed_until_they_are_read(app: AppHarness):
    thread_id, dm_id = await start_thread(app, f"<@{BOB}> are you in?"), await dm(app, ANN, BOB)
    await say(app, ANN, "hello", dm_id)
    await say(app, ANN, f"<@{BOB}> hello")
    assert await list_hidden(app, BOB) == {}
    await archive(app, thread_id)
    await app.call("delete_channel", BOB, channel_id=dm_id)
    hidden = await list_hidden(app, BOB)
    assert {id: state["parent_id"] for id, state in hidden.items()} == {
        thread_id: str(TEXT),
        dm_id: None,
    }

    async def mark(field: str, *, manual: bool) -> None:
        states = [
            {"channel_id": state["id"], "message_id": state[field], "manual": manual}
            for state in hidden.values()
        ]
        await app.call("ack_bulk", BOB, {"read_states": states})

    await mark("last_message_id", manual=False)
    assert await list_hidden(app, BOB) == {}
    await mark("last_read_id", manual=True)
    assert await list_hidden(app, BOB) == hidden


async def test_a_joined_thread_is_listed_without_a_mention(app: AppHarness):
    thread_id = await start_thread(app, "hello")
    await say(app, BOB, "hi", thread_id)
    await say(app, ANN, "bye", thread_id)
    await archive(app, thread_id)
    assert [*await list_hidden(app, BOB)] == [thread_id]
    assert await list_hidden(app, ANN) == await list_hidden(app, CAT) == {}


async def test_a_private_thread_that_the_user_was_removed_from_is_not_listed(app: AppHarness):
    created = await app.call("create_thread", ANN, {"name": "Gift", "type": 12}, channel_id=TEXT)
    thread_id = int(created["id"])
    await say(app, ANN, f"<@{BOB}> a secret", thread_id)
    await archive(app, thread_id)
    assert [*await list_hidden(app, BOB)] == [thread_id]
    await say(app, ANN, "one more thing", thread_id)
    await app.call("delete_thread_member", ANN, channel_id=thread_id, user_id=BOB)
    assert await list_hidden(app, BOB) == {}


async def test_a_group_that_the_user_has_left_is_not_listed(app: AppHarness):
    created = await app.call("create_dm", ANN, {"recipients": [str(BOB), str(CAT)]})
    await say(app, ANN, f"<@{BOB}> hello", int(created["id"]))
    await app.run_job(unread.step)
    await app.call("delete_channel", BOB, channel_id=int(created["id"]))
    assert await list_hidden(app, BOB) == {}


async def test_a_thread_that_the_user_has_lost_is_not_listed(app: AppHarness):
    thread_id = await start_thread(app, f"<@{CAT}> a secret", HIDDEN)
    await archive(app, thread_id)
    assert [*await list_hidden(app, CAT)] == [thread_id]
    await app.call("delete_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=MODS)
    assert await list_hidden(app, CAT) == {}
