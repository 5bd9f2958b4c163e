"""Members contact the moderators in a private thread."""

import pytest

from hearth.actions.messages import thread_activity
from hearth.actions.messages.consumers import unread
from hearth.actions.messages.render import try_fetch_message
from hearth.actions.notifications.evaluator import NotificationEvaluator, follows_thread
from hearth.actions.threads import contact
from hearth.actions.threads.auto_archive import archive_idle
from hearth.core.errors import (
    EMPTY_MESSAGE,
    INVALID_FORM,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    ApiError,
)
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT
from tests.support.actions.onboarding import call_in_guild
from tests.support.actions.sanctions import HOLDS, sanction, set_everyone_permissions, set_member

REQUEST = {"name": "Help", "content": "Somebody bothers me"}
MEMBER_BITS = DEFAULT_PERMISSIONS & ~P.CREATE_PRIVATE_THREADS & ~P.SEND_MESSAGES


async def set_role(app, permissions):
    await call_in_guild(app, "update_guild_role", ANN, {"permissions": permissions}, role_id=MODS)


@pytest.fixture(autouse=True)
async def set_up(app):
    await set_everyone_permissions(app, MEMBER_BITS)
    await set_role(app, P.MANAGE_THREADS)
    await call_in_guild(app, "put_contact_settings", ANN, {"channel_id": TEXT, "role_id": MODS})


async def ask(app, who=BOB):
    app.clock.seconds += 5
    return int((await app.call("contact_moderators", who, REQUEST, channel_id=TEXT))["id"])


async def refusal(app, who=BOB, channel_id=TEXT):
    app.take_events()
    error = await app.expect_error(
        INVALID_FORM, "contact_moderators", who, REQUEST, channel_id=channel_id
    )
    return error.extra["errors"]["content"]["_errors"][0]["code"]


async def say(app, thread, who, content="More"):
    app.clock.seconds += 5
    await app.call("create_message", who, {"content": content}, channel_id=thread)


async def can_read(app, thread, who):
    try:
        return bool(await app.call("list_messages", who, channel_id=thread))
    except ApiError as error:
        if error.error is not MISSING_ACCESS:
            raise
        return False


async def is_archived(app, thread):
    return (await app.call("get_channel", ANN, channel_id=thread))["thread_metadata"]["archived"]


async def test_the_role_is_told_and_access_follows_it(app):
    thread = await ask(app)
    await app.run_job(unread.step)
    mentions = await app.leader.metadata.message_mentions({(thread, thread)})
    assert [mention.target_id for mention in mentions] == [MODS]
    snapshot = (await app.leader.load_aggregate(GUILD)).snapshot
    message = await try_fetch_message(app.leader, thread, thread)
    post = await NotificationEvaluator(app.leader, None).build_post(snapshot, message)
    assert follows_thread(snapshot, CAT, post)
    assert snapshot.has_joined(CAT, thread)  # Only joined threads get a badge.
    assert await can_read(app, thread, BOB)
    for roles in (), (MODS,), ():
        await set_member(app, CAT, roles=roles)
        assert await can_read(app, thread, CAT) == bool(roles)


async def test_only_moderators_can_be_added(app):
    await set_member(app, ANN, roles=(MODS,))
    await set_member(app, CAT, roles=())
    thread = await ask(app)
    place = {"channel_id": thread, "user_id": CAT}
    for who in BOB, ANN:
        await say(app, thread, who, f"It was <@{CAT}>")
        app.take_events()
        await app.expect_error(MISSING_ACCESS, "add_thread_member", who, **place)
    members = await app.call("list_thread_members", ANN, channel_id=thread)
    assert {int(member["user_id"]) for member in members} == {ANN, BOB}


async def test_a_former_moderator_loses_the_requests_that_they_answered(app):
    thread = await ask(app)
    await say(app, thread, CAT)
    await set_member(app, CAT, roles=())
    assert not await can_read(app, thread, CAT)
    for who, count in (BOB, 1), (CAT, 0):
        assert len((await call_in_guild(app, "get_active_guild_threads", who))["threads"]) == count
    await app.call("update_channel", ANN, {"archived": True}, channel_id=thread)
    for who, ids in (BOB, [thread]), (CAT, []):
        assert await app.leader.metadata.archived_thread_ids([TEXT], [], who) == ids
        found = await app.call("thread_search", who, channel_id=TEXT)
        assert [int(each["id"]) for each in found["threads"]] == ids


@pytest.mark.parametrize("kind", ["timeout", *HOLDS, "unverified"])
async def test_a_restricted_member_asks_and_answers_but_cannot_chat(app, kind):
    await set_everyone_permissions(app, DEFAULT_PERMISSIONS)
    forum = await call_in_guild(app, "create_guild_channel", ANN, {"name": "help", "type": 15})
    body = {"name": "Chat", "message": {"content": "Hi"}}
    ordinary = int((await app.call("create_thread", BOB, body, channel_id=int(forum["id"])))["id"])
    await say(app, ordinary, ANN)
    await sanction(app, kind)
    thread = await ask(app)
    assert await can_read(app, thread, BOB)

    async def assert_refused(channel_id, **fields):
        await app.run_job(unread.step)
        with pytest.raises(ApiError) as caught:
            await app.call("create_message", BOB, {"content": "x", **fields}, channel_id=channel_id)
        assert caught.value.error.status == 403

    await assert_refused(thread)
    await say(app, thread, ANN, "Who is it?")
    await assert_refused(thread, embeds=[{"title": "Not text"}])
    await assert_refused(ordinary)
    await say(app, thread, BOB)
    await app.call("update_channel", ANN, {"archived": True}, channel_id=thread)
    await assert_refused(thread)


async def test_a_timed_out_moderator_cannot_answer_a_request(app):
    thread = await ask(app)
    await say(app, thread, CAT)
    await app.run_job(unread.step)
    await set_member(app, CAT, communication_disabled_until_ms=app.leader.wall_ms() + 3_600_000)
    app.take_events()
    body = {"content": "x"}
    await app.expect_error(MISSING_PERMISSIONS, "create_message", CAT, body, channel_id=thread)


async def test_automod_lets_a_member_quote_an_insult(app):
    rule = {"name": "x", "event_type": 1, "trigger_type": 1, "enabled": True}
    rule |= {"trigger_metadata": {"keyword_filter": ["bothers"]}, "actions": [{"type": 1}]}
    await call_in_guild(app, "create_auto_moderation_rule", ANN, rule)
    assert await can_read(app, await ask(app), CAT)


async def test_limits(app, monkeypatch):
    app.take_events()
    blank = REQUEST | {"content": " "}
    await app.expect_error(EMPTY_MESSAGE, "contact_moderators", BOB, blank, channel_id=TEXT)
    threads = [await ask(app) for _ in range(contact.MAX_OPEN_PER_MEMBER)]
    assert await refusal(app) == "CONTACT_MAX_OPEN"
    monkeypatch.setattr(contact, "MAX_OPEN_FOR_HELD", 1)
    monkeypatch.setattr(contact, "MAX_OPEN_PER_GUILD", 2)
    await set_member(app, CAT, holds=HOLDS["queue"])
    assert await refusal(app, CAT) == "CONTACT_BUSY"
    await ask(app, ANN)
    assert await refusal(app, ANN) == "CONTACT_BUSY"
    for thread in threads:
        await app.call("update_channel", ANN, {"archived": True}, channel_id=thread)
    monkeypatch.setattr(contact, "MAX_OPEN_PER_GUILD", 3)
    await ask(app)
    with pytest.raises(ApiError) as caught:
        await ask(app)
    assert caught.value.error.status == 429


CAUSES = {
    "channel_unusable": lambda app: app.call("update_channel", ANN, {"type": 5}, channel_id=TEXT),
    "role_unknown": lambda app: call_in_guild(app, "delete_guild_role", role_id=MODS),
    "not_private": lambda app: set_everyone_permissions(app, MEMBER_BITS | P.MANAGE_THREADS),
    "role_not_allowed": lambda app: set_role(app, P.MANAGE_MESSAGES),
    "role_empty": lambda app: call_in_guild(app, "delete_guild_member", user_id=CAT),
}


@pytest.mark.parametrize("problem", CAUSES)
async def test_a_broken_setup_says_why_and_accepts_nothing(app, problem):
    assert (await call_in_guild(app, "get_contact_settings"))["problem"] is None
    await CAUSES[problem](app)
    assert (await call_in_guild(app, "get_contact_settings"))["problem"] == problem
    assert await refusal(app) == "CONTACT_UNAVAILABLE"


async def test_the_life_of_the_settings(app):
    assert await refusal(app, ANN, HIDDEN) == "CONTACT_UNAVAILABLE"
    thread = await ask(app)
    for body in {"channel_id": thread, "role_id": MODS}, {"channel_id": TEXT, "role_id": GUILD}:
        app.take_events()
        await app.expect_error(INVALID_FORM, "put_contact_settings", ANN, body, guild_id=GUILD)
    body = {"channel_id": HIDDEN, "role_id": MODS}
    moved = await call_in_guild(app, "put_contact_settings", ANN, body)
    assert moved["problem"] == "members_not_allowed"
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    assert (await call_in_guild(app, "get_contact_settings"))["problem"] == "channel_unusable"
    await call_in_guild(app, "delete_contact_settings")
    assert "contact_channel_id" not in await call_in_guild(app, "get_guild")
    await call_in_guild(app, "delete_guild_member", user_id=BOB)
    assert await can_read(app, thread, CAT)


async def test_a_request_is_archived_by_itself_only_after_a_reply(app, monkeypatch):
    waiting, answered = await ask(app), await ask(app)
    await say(app, waiting, CAT)
    await say(app, waiting, BOB)
    await say(app, answered, CAT)
    untouched = await ask(app, ANN)
    hook = await app.call("create_webhook", ANN, {"name": "Auto"}, channel_id=TEXT)
    at = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    query = {"thread_id": str(untouched)}
    await app.call("execute_webhook", ANN, {"content": "Received"}, query=query, **at)
    await app.run_job(unread.step)
    app.clock.seconds += 30 * 86_400
    await app.run_job(archive_idle)
    monkeypatch.setattr(thread_activity, "MAX_ACTIVE_PER_GUILD", 3)
    assert await is_archived(app, answered)
    for _ in range(2):
        await app.call("create_thread", ANN, {"name": "Chat"}, channel_id=TEXT)
    assert not await is_archived(app, waiting)
    assert not await is_archived(app, untouched)
