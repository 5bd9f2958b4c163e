"""Threads in the other features: search, mentions, notifications, webhooks, exports and more."""

from pathlib import Path
from typing import Any

import pytest

from hearth.actions.messages.consumers import unread
from hearth.actions.messages.scheduled import send_due_messages
from hearth.core import errors
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.runtime.caches import archived_threads
from tests.conformance.facts import response_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.commands import BOT
from tests.support.actions.exports import export, folder
from tests.support.actions.forums import make_forum
from tests.support.actions.interactions import NOBODY, InteractionEnv, play
from tests.support.actions.messages import result_ids, run_search
from tests.support.actions.push import DeviceEnv, phones
from tests.support.actions.threads import (
    PRIVATE,
    archive_and_evict,
    edit_thread,
    let_cat_moderate,
    member_ids,
    send_message,
    start_thread,
)
from tests.support.actions.undo import set_mod_permissions, undo
from tests.support.actions.webhooks import Hook
from tests.support.harness import wait_until

assert folder
assert phones
assert play


async def test_search_finds_active_and_archived_threads_for_those_inside(app: AppHarness) -> None:
    threads = [await start_thread(app), *[await start_thread(app, kind=PRIVATE) for _ in range(2)]]
    reported = [await send_message(app, BOB, thread, "needle") for thread in threads]
    for item in threads[:2]:
        await archive_and_evict(app, item)
    assert await result_ids(app, BOB, content="needle") == reported[::-1]
    assert await result_ids(app, CAT, content="needle") == reported[:1]
    assert await result_ids(app, CAT, channel_id=threads[1]) == []
    reply = await run_search(app, BOB, channel_id=threads[1])
    assert [item["id"] for item in reply["threads"] + reply["members"]] == [str(threads[1])] * 2
    await let_cat_moderate(app)
    assert await result_ids(app, CAT, content="needle") == reported[::-1]


async def test_only_members_of_a_thread_are_notified(app: AppHarness, phones: DeviceEnv) -> None:
    thread = await start_thread(app)
    await send_message(app, ANN, thread, "plain @everyone")
    assert [to for to, _ in await phones.new(600)] == [BOB]
    muted = {"channel_overrides": {str(thread): {"muted": True}}}
    await app.call("update_notification_settings", BOB, muted, guild_id=str(GUILD))
    await send_message(app, ANN, thread, f"look <@{CAT}>")
    assert [to for to, _ in await phones.new(600)] == [CAT]


async def test_a_mention_reveals_no_private_thread(app: AppHarness, phones: DeviceEnv) -> None:
    thread = await start_thread(app, ANN, PRIVATE, invitable=False)
    await app.call("add_thread_member", ANN, channel_id=thread, user_id=BOB)
    await app.call("update_guild_role", ANN, {"mentionable": True}, guild_id=GUILD, role_id=MODS)
    reported = await send_message(app, BOB, thread, f"<@{ANN}> <@{CAT}> <@&{MODS}>")
    assert [to for to, _ in await phones.new(600)] == [ANN]
    await app.run_job(unread.step)
    await archive_and_evict(app, thread)
    assert await app.call("list_recent_mentions", CAT) == []
    assert [item["id"] for item in await app.call("list_recent_mentions", ANN)] == [str(reported)]


async def test_a_webhook_posts_in_threads_of_its_channel(app: AppHarness) -> None:
    hook = await Hook.make(app)
    thread, other = await start_thread(app), await start_thread(app, ANN, channel_id=HIDDEN)
    await archive_and_evict(app, thread)
    query, body = {"thread_id": str(thread), "wait": "true"}, {"content": "x"}
    created = await hook.call("execute_webhook", body, query=query)
    assert (created["channel_id"], app.take_events()) == (
        str(thread),
        ["THREAD_UPDATE", "MESSAGE_CREATE"],
    )
    at: dict[str, Any] = {"message_id": int(created["id"])}
    await hook.expect_error(errors.UNKNOWN_MESSAGE, "get_webhook_message", **at)
    edited = await hook.call("update_webhook_message", {"content": "y"}, query=query, **at)
    assert edited["content"] == "y"
    await edit_thread(app, ANN, thread, locked=True)
    await hook.expect_error(errors.THREAD_LOCKED, "execute_webhook", body, query=query)
    elsewhere = {"thread_id": str(other)}
    await hook.expect_error(errors.UNKNOWN_CHANNEL, "execute_webhook", body, query=elsewhere)


async def test_a_bot_answers_in_an_archived_private_thread(
    app: AppHarness, play: InteractionEnv
) -> None:
    play.channel = thread = await start_thread(app, kind=PRIVATE)
    got = await play.run()
    assert (got["channel"]["type"], got["channel"]["thread_metadata"]["locked"]) == (12, False)
    await play.answer(got, 4, {"content": "wait"})
    await archive_and_evict(app, thread)
    body = {"content": f"pong <@{CAT}>"}
    await app.call("execute_webhook", NOBODY, body, webhook_id=BOT, webhook_token=got["token"])
    assert app.take_events()[:2] == ["THREAD_UPDATE", "MESSAGE_CREATE"]
    assert (await app.snapshot()).threads[thread].members.keys() == {BOB}


async def test_automod_checks_the_names_of_threads(app: AppHarness) -> None:
    rule = {"name": "r", "event_type": 1, "trigger_type": 1, "actions": [{"type": 1}]}
    rule |= {"enabled": True, "trigger_metadata": {"keyword_filter": ["spam"]}}
    await app.call("create_auto_moderation_rule", ANN, rule, guild_id=GUILD)
    for name, channel_id in (("create_thread", TEXT), ("update_channel", await start_thread(app))):
        with pytest.raises(errors.ApiError) as caught:
            await app.call(name, BOB, {"name": "spam"}, channel_id=channel_id)
        assert caught.value.error.code == 200001


async def test_a_scheduled_message_wakes_its_thread(app: AppHarness) -> None:
    thread = await start_thread(app)
    due = timestamp(app.leader.wall_ms() + 3_600_000)
    body = {"channel_id": str(thread), "scheduled_at": due, "content": "later"}
    await app.call("schedule_message", BOB, body)
    await archive_and_evict(app, thread)
    app.clock.seconds += 3600
    await app.run_job(send_due_messages)
    (message,) = await app.call("list_messages", CAT, channel_id=thread)
    assert (message["content"], thread in (await app.snapshot()).threads) == ("later", True)


async def test_files_of_an_archived_private_thread_stay_with_its_members(app: AppHarness) -> None:
    thread = await start_thread(app, kind=PRIVATE)
    uploads = [await uploaded_file(app, data=b"eggs")]
    created = await app.call("create_message", BOB, {}, uploads=uploads, channel_id=thread)
    await archive_and_evict(app, thread)
    body = {"attachment_urls": [created["attachments"][0]["url"]]}
    for who, count in ((BOB, 1), (CAT, 0)):
        renewed = await app.call("refresh_attachment_urls", who, body)
        assert len([url for url in renewed["refreshed_urls"] if url["refreshed"]]) == count


async def test_the_audit_log_shows_private_threads_to_their_moderators(app: AppHarness) -> None:
    at = {"guild_id": GUILD, "role_id": MODS}
    await app.call("update_guild_role", ANN, {"permissions": str(P.VIEW_AUDIT_LOG)}, **at)
    public, private = await start_thread(app), await start_thread(app, kind=PRIVATE)
    await edit_thread(app, BOB, public, name="renamed")
    await app.call(
        "create_pin", ANN, channel_id=private, message_id=await send_message(app, BOB, private)
    )
    await app.call("delete_channel", ANN, channel_id=private)
    for who, actions in ((ANN, [112, 74, 111, 110, 110, 31]), (CAT, [111, 110, 31])):
        log = await app.call("list_guild_audit_log_entries", who, guild_id=GUILD)
        assert response_errors("list_guild_audit_log_entries", log) == []
        assert [entry["action_type"] for entry in log["audit_log_entries"]] == actions
        assert [thread["name"] for thread in log["threads"]] == ["renamed"]
    renamed = {"key": "name", "old_value": "aside", "new_value": "renamed"}
    assert log["audit_log_entries"][0]["changes"] == [renamed]


async def test_an_export_names_only_threads_that_the_user_sees(
    app: AppHarness, folder: Path
) -> None:
    kept, left = await start_thread(app, kind=PRIVATE), await start_thread(app, kind=PRIVATE)
    for item in (kept, left):
        await send_message(app, BOB, item)
    await app.call("leave_thread", BOB, channel_id=left)
    await archive_and_evict(app, kept)
    files = await export(app, BOB)
    assert [channel["name"] for channel in files["channels"]] == ["aside", None]
    assert [thread["id"] for thread in files["threads"]] == [str(kept)]


async def test_a_ban_deletes_messages_in_archived_threads_too(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    # As in a raid, the thread's counter is more than one batch behind.
    monkeypatch.setattr("hearth.actions.messages.consumers.journal.MAX_BATCH_ROWS", 1)
    for _ in range(5):
        await send_message(app, CAT, TEXT)
    thread = await start_thread(app, ANN)
    await send_message(app, BOB, thread)
    await archive_and_evict(app, thread)
    body = {"delete_message_seconds": 3600}
    await app.call("ban_user_from_guild", ANN, body, guild_id=GUILD, user_id=BOB)
    await wait_until(lambda: app.log.last_id(thread) is None)


async def test_a_ban_removes_a_forum_post_among_many_conversations(app: AppHarness) -> None:
    ids = range(10_000, 11_100)
    await app.leader.write(
        [Channel(id=id, guild_id=None, type=ChannelType.GROUP_DM, name="") for id in ids]
    )
    forum_id = int((await make_forum(app))["id"])
    post_id = await start_thread(app, BOB, channel_id=forum_id, message={"content": "spam"})
    body = {"delete_message_seconds": 3600}
    await app.call("ban_user_from_guild", ANN, body, guild_id=GUILD, user_id=BOB)
    guild = await app.leader.load_aggregate(GUILD)
    await wait_until(lambda: guild.snapshot.channel(post_id) is None)


async def test_many_opened_archived_threads_do_not_pile_up(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(archived_threads, "SOFT_LIMIT", 2)
    threads = [await start_thread(app) for _ in range(4)]
    for thread in threads:
        await archive_and_evict(app, thread)
    for thread in threads:
        await app.call("get_channel", CAT, channel_id=thread)
        app.clock.seconds += 20
    assert list((await app.snapshot()).archived) == threads[2:]


async def test_a_reply_brings_no_removed_member_back_into_a_private_thread(app: AppHarness) -> None:
    thread = await start_thread(app, ANN, PRIVATE)
    await send_message(app, ANN, thread, f"welcome <@{BOB}>")
    body = {
        "content": "gone",
        "message_reference": {"message_id": await send_message(app, BOB, thread)},
    }
    await app.call("delete_thread_member", ANN, channel_id=thread, user_id=BOB)
    reply = await app.call("create_message", ANN, body, channel_id=thread)
    assert [mention["id"] for mention in reply["mentions"]] == [str(BOB)]
    assert await member_ids(app, thread) == [ANN]


async def test_restored_messages_name_no_private_thread_in_the_audit_log(app: AppHarness) -> None:
    thread = await start_thread(app, kind=PRIVATE)
    body = {"messages": [str(await send_message(app, BOB, thread)) for _ in range(2)]}
    await app.call("bulk_delete_messages", ANN, body, channel_id=thread)
    await archive_and_evict(app, thread)
    assert (await undo(app, user_id=str(ANN)))["undone"]
    await set_mod_permissions(app, P.VIEW_AUDIT_LOG)
    for who, named in ((ANN, True), (CAT, False)):
        log = await app.call("list_guild_audit_log_entries", who, guild_id=GUILD)
        assert (str(thread) in str(log)) == named
