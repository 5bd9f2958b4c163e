"""Threads in the other features: search, mentions, notifications, webhooks, exports and more."""

from pathlib import Path
from typing import Any

import pytest

from hearth.actions.messages.consumers import unread
from hearth.actions.messages.scheduled import send_due
from hearth.core import errors
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from hearth.world import archived_threads
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House
from tests.actions.test_attachments import sent
from tests.actions.test_exports import export, folder
from tests.actions.test_interactions import BOT, NOBODY, Play, play
from tests.actions.test_notifying import Phones, phones
from tests.actions.test_search import found, look
from tests.actions.test_webhooks import Hook
from tests.actions.threads import (
    PRIVATE,
    change,
    let_cat_moderate,
    member_ids,
    put_away,
    say,
    start,
)
from tests.actions.undoing import mods_may, undo
from tests.conformance.facts import reply_faults
from tests.harness import until

assert folder
assert phones
assert play


async def test_search_finds_active_and_archived_threads_for_those_inside(house: House) -> None:
    threads = [await start(house), *[await start(house, kind=PRIVATE) for _ in range(2)]]
    said = [await say(house, BOB, each, "needle") for each in threads]
    for each in threads[:2]:
        await put_away(house, each)
    assert await found(house, BOB, content="needle") == said[::-1]
    assert await found(house, CAT, content="needle") == said[:1]
    assert await found(house, CAT, channel_id=threads[1]) == []
    reply = await look(house, BOB, channel_id=threads[1])
    assert [each["id"] for each in reply["threads"] + reply["members"]] == [str(threads[1])] * 2
    await let_cat_moderate(house)
    assert await found(house, CAT, content="needle") == said[::-1]


async def test_only_members_of_a_thread_are_notified(house: House, phones: Phones) -> None:
    thread = await start(house)
    await say(house, ANN, thread, "plain @everyone")
    assert [to for to, _ in await phones.new(600)] == [BOB]
    muted = {"channel_overrides": {str(thread): {"muted": True}}}
    await house.call("update_notification_settings", BOB, muted, guild_id=str(GUILD))
    await say(house, ANN, thread, f"look <@{CAT}>")
    assert [to for to, _ in await phones.new(600)] == [CAT]


async def test_a_mention_reveals_no_private_thread(house: House, phones: Phones) -> None:
    thread = await start(house, ANN, PRIVATE, invitable=False)
    await house.call("add_thread_member", ANN, channel_id=thread, user_id=BOB)
    await house.call("update_guild_role", ANN, {"mentionable": True}, guild_id=GUILD, role_id=MODS)
    said = await say(house, BOB, thread, f"<@{ANN}> <@{CAT}> <@&{MODS}>")
    assert [to for to, _ in await phones.new(600)] == [ANN]
    await unread.step(house.owner)
    await put_away(house, thread)
    assert await house.call("list_recent_mentions", CAT) == []
    assert [each["id"] for each in await house.call("list_recent_mentions", ANN)] == [str(said)]


async def test_a_webhook_posts_in_threads_of_its_channel(house: House) -> None:
    hook = await Hook.make(house)
    thread, other = await start(house), await start(house, ANN, channel_id=HIDDEN)
    await put_away(house, thread)
    query, body = {"thread_id": str(thread), "wait": "true"}, {"content": "x"}
    made = await hook.call("execute_webhook", body, query=query)
    assert (made["channel_id"], house.told()) == (str(thread), ["THREAD_UPDATE", "MESSAGE_CREATE"])
    at: dict[str, Any] = {"message_id": int(made["id"])}
    await hook.refused(errors.UNKNOWN_MESSAGE, "get_webhook_message", **at)
    edited = await hook.call("update_webhook_message", {"content": "y"}, query=query, **at)
    assert edited["content"] == "y"
    await change(house, ANN, thread, locked=True)
    await hook.refused(errors.THREAD_LOCKED, "execute_webhook", body, query=query)
    elsewhere = {"thread_id": str(other)}
    await hook.refused(errors.UNKNOWN_CHANNEL, "execute_webhook", body, query=elsewhere)


async def test_a_bot_answers_in_an_archived_private_thread(house: House, play: Play) -> None:
    play.channel = thread = await start(house, kind=PRIVATE)
    got = await play.run()
    assert (got["channel"]["type"], got["channel"]["thread_metadata"]["locked"]) == (12, False)
    await play.answer(got, 4, {"content": "wait"})
    await put_away(house, thread)
    body = {"content": f"pong <@{CAT}>"}
    await house.call("execute_webhook", NOBODY, body, webhook_id=BOT, webhook_token=got["token"])
    assert house.told()[:2] == ["THREAD_UPDATE", "MESSAGE_CREATE"]
    assert (await house.snapshot()).threads[thread].members.keys() == {BOB}


async def test_automod_checks_the_names_of_threads(house: House) -> None:
    rule = {"name": "r", "event_type": 1, "trigger_type": 1, "actions": [{"type": 1}]}
    rule |= {"enabled": True, "trigger_metadata": {"keyword_filter": ["spam"]}}
    await house.call("create_auto_moderation_rule", ANN, rule, guild_id=GUILD)
    for name, channel_id in (("create_thread", TEXT), ("update_channel", await start(house))):
        with pytest.raises(errors.Refused) as caught:
            await house.call(name, BOB, {"name": "spam"}, channel_id=channel_id)
        assert caught.value.error.code == 200001


async def test_a_scheduled_message_wakes_its_thread(house: House) -> None:
    thread = await start(house)
    due = timestamp(house.owner.wall_ms() + 3_600_000)
    body = {"channel_id": str(thread), "scheduled_at": due, "content": "later"}
    await house.call("schedule_message", BOB, body)
    await put_away(house, thread)
    house.clock.seconds += 3600
    await send_due(house.owner)
    (message,) = await house.call("list_messages", CAT, channel_id=thread)
    assert (message["content"], thread in (await house.snapshot()).threads) == ("later", True)


async def test_files_of_an_archived_private_thread_stay_with_its_members(house: House) -> None:
    thread = await start(house, kind=PRIVATE)
    uploads = [await sent(house, data=b"eggs")]
    made = await house.call("create_message", BOB, {}, uploads=uploads, channel_id=thread)
    await put_away(house, thread)
    body = {"attachment_urls": [made["attachments"][0]["url"]]}
    for who, count in ((BOB, 1), (CAT, 0)):
        renewed = await house.call("refresh_attachment_urls", who, body)
        assert len([each for each in renewed["refreshed_urls"] if each["refreshed"]]) == count


async def test_the_audit_log_shows_private_threads_to_their_moderators(house: House) -> None:
    at = {"guild_id": GUILD, "role_id": MODS}
    await house.call("update_guild_role", ANN, {"permissions": str(P.VIEW_AUDIT_LOG)}, **at)
    public, private = await start(house), await start(house, kind=PRIVATE)
    await change(house, BOB, public, name="renamed")
    await house.call(
        "create_pin", ANN, channel_id=private, message_id=await say(house, BOB, private)
    )
    await house.call("delete_channel", ANN, channel_id=private)
    for who, actions in ((ANN, [112, 74, 111, 110, 110, 31]), (CAT, [111, 110, 31])):
        log = await house.call("list_guild_audit_log_entries", who, guild_id=GUILD)
        assert reply_faults("list_guild_audit_log_entries", log) == []
        assert [each["action_type"] for each in log["audit_log_entries"]] == actions
        assert [each["name"] for each in log["threads"]] == ["renamed"]
    renamed = {"key": "name", "old_value": "aside", "new_value": "renamed"}
    assert log["audit_log_entries"][0]["changes"] == [renamed]


async def test_an_export_names_only_threads_that_the_person_sees(
    house: House, folder: Path
) -> None:
    kept, left = await start(house, kind=PRIVATE), await start(house, kind=PRIVATE)
    for each in (kept, left):
        await say(house, BOB, each)
    await house.call("leave_thread", BOB, channel_id=left)
    await put_away(house, kept)
    files = await export(house, BOB)
    assert [each["name"] for each in files["channels"]] == ["aside", None]
    assert [each["id"] for each in files["threads"]] == [str(kept)]


async def test_a_ban_deletes_messages_in_archived_threads_too(house: House) -> None:
    thread = await start(house, ANN)
    await say(house, BOB, thread)
    await put_away(house, thread)
    body = {"delete_message_seconds": 3600}
    await house.call("ban_user_from_guild", ANN, body, guild_id=GUILD, user_id=BOB)
    await until(lambda: house.owner.log.last_id(thread) is None)


async def test_many_opened_archived_threads_do_not_pile_up(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(archived_threads, "MANY", 2)
    threads = [await start(house) for _ in range(4)]
    for each in threads:
        await put_away(house, each)
    for each in threads:
        await house.call("get_channel", CAT, channel_id=each)
        house.clock.seconds += 20
    assert list((await house.snapshot()).archived) == threads[2:]


async def test_a_reply_brings_no_removed_member_back_into_a_private_thread(house: House) -> None:
    thread = await start(house, ANN, PRIVATE)
    await say(house, ANN, thread, f"welcome <@{BOB}>")
    body = {"content": "gone", "message_reference": {"message_id": await say(house, BOB, thread)}}
    await house.call("delete_thread_member", ANN, channel_id=thread, user_id=BOB)
    reply = await house.call("create_message", ANN, body, channel_id=thread)
    assert [each["id"] for each in reply["mentions"]] == [str(BOB)]
    assert await member_ids(house, thread) == [ANN]


async def test_restored_messages_name_no_private_thread_in_the_audit_log(house: House) -> None:
    thread = await start(house, kind=PRIVATE)
    body = {"messages": [str(await say(house, BOB, thread)) for _ in range(2)]}
    await house.call("bulk_delete_messages", ANN, body, channel_id=thread)
    await put_away(house, thread)
    assert (await undo(house, user_id=str(ANN)))["undone"]
    await mods_may(house, P.VIEW_AUDIT_LOG)
    for who, named in ((ANN, True), (CAT, False)):
        log = await house.call("list_guild_audit_log_entries", who, guild_id=GUILD)
        assert (str(thread) in str(log)) == named
