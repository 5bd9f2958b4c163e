"""Messages: simultaneous calls, replies, and the users in responses."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import msgspec
import pytest

from hearth.actions.users.auth.tokens import make_token
from hearth.core.errors import SLOWMODE, UNKNOWN_MESSAGE, ApiError
from hearth.core.messages.events import MessageCreate
from hearth.core.users.models import Application, User
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness

DAN = 1004
"""A user who shares no guild with anyone and was not loaded since the start."""


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    env.leader.settings.scale = env.entry.settings.scale = 1000.0
    await env.leader.write([User(id=DAN, username="dan")])
    yield env
    await env.close()


async def say(app: AppHarness, who: int, content: str = "hi", **more: Any) -> dict[str, Any]:
    return await app.call("create_message", who, {"content": content, **more}, channel_id=TEXT)


def at(message: dict[str, Any]) -> dict[str, int]:
    return {"channel_id": TEXT, "message_id": int(message["id"])}


def to(message: dict[str, Any]) -> dict[str, Any]:
    """Return the fields that make a message a reply without a ping."""
    return {
        "message_reference": {"message_id": message["id"]},
        "allowed_mentions": {"parse": [], "replied_user": False},
    }


def forget(app: AppHarness, *users: int) -> None:
    """Drop all cached users, as after a restart."""
    for runtime in {app.leader, app.entry}:
        for user_id in users:
            runtime.users.loaded.pop(user_id, None)


async def test_simultaneous_edits_are_both_kept(app: AppHarness):
    message = await say(app, BOB)
    # The author's edit takes longer, because its mentions must be resolved.
    edits = [
        app.call("update_message", BOB, {"content": f"now <@{DAN}>"}, **at(message)),
        app.call("update_message", CAT, {"flags": 4}, **at(message)),
    ]
    await asyncio.gather(*edits)
    result = await app.call("get_message", ANN, **at(message))
    assert (result["content"], result["flags"]) == (f"now <@{DAN}>", 4)
    assert [user["username"] for user in result["mentions"]] == ["dan"]


async def test_slow_mode_applies_to_simultaneous_messages(app: AppHarness):
    await app.call("update_channel", ANN, {"rate_limit_per_user": 30}, channel_id=TEXT)
    both = [say(app, BOB, f"<@{DAN}>"), say(app, BOB, f"<@{DAN}>")]
    responses = await asyncio.gather(*both, return_exceptions=True)
    (refused,) = [answer for answer in responses if isinstance(answer, ApiError)]
    assert refused.error is SLOWMODE
    assert len(await app.call("list_messages", ANN, channel_id=TEXT)) == 1


async def test_simultaneous_deletes_leave_one_audit_log_entry(app: AppHarness):
    message = await say(app, BOB)
    app.take_events()
    gone = [app.call("delete_message", who, **at(message)) for who in (ANN, CAT)]
    responses = await asyncio.gather(*gone, return_exceptions=True)
    (refused,) = [answer for answer in responses if isinstance(answer, ApiError)]
    assert refused.error is UNKNOWN_MESSAGE
    assert app.take_events() == [
        "MESSAGE_DELETE",
        "USER_CASES_UPDATE",
        "GUILD_AUDIT_LOG_ENTRY_CREATE",
    ]
    assert len(await app.leader.metadata.audit_entries(GUILD, 10)) == 1


async def test_a_reply_contains_users_who_are_not_cached(app: AppHarness):
    first = await say(app, BOB, f"hi <@{DAN}>")
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)

    async def names() -> list[list[str]]:
        aggregate = await app.leader.load_aggregate(GUILD)
        events = [event for commit in app.commits for event in commit.events]
        app.commits.clear()
        received = [event.data(aggregate) for event in events if isinstance(event, MessageCreate)]
        shown = [msgspec.json.decode(msgspec.json.encode(item)) for item in received]
        found = [item.get("referenced_message") or item for item in shown]
        return [[u["username"] for u in (one["author"], *one["mentions"])] for one in found]

    app.commits.clear()
    forget(app, BOB, DAN)
    reply = await say(app, ANN, **to(first))
    other = reply["referenced_message"]
    assert [other["author"]["username"], other["mentions"][0]["username"]] == ["bob", "dan"]
    assert await names() == [["bob", "dan"]]
    forget(app, BOB, DAN)
    await app.call("update_message", ANN, {"content": "x"}, **at(reply))
    assert await names() == [["bob", "dan"]]
    forget(app, BOB, DAN)
    await app.call("create_pin", ANN, **at(first))
    assert (await names())[0] == ["bob", "dan"]


async def test_a_reply_shows_the_pin_and_reactions_of_the_original(app: AppHarness):
    first = await say(app, BOB)
    await app.call("create_pin", CAT, **at(first))
    await app.call("add_my_message_reaction", CAT, emoji_name="👍", **at(first))
    app.commits.clear()
    reply = await say(app, ANN, nonce="1", enforce_nonce=True, **to(first))
    event = app.commits[-1].events[0]
    assert event.data(await app.entry.load_aggregate(GUILD)).referenced_message.pinned is True
    again = await say(app, ANN, nonce="1", enforce_nonce=True, **to(first))
    assert again == reply
    one = await app.call("get_message", ANN, **at(reply))
    page = await app.call("list_messages", ANN, channel_id=TEXT)
    assert one == page[0]
    for shown in (reply, one):
        other = shown["referenced_message"]
        assert other["pinned"] is True
        assert [(r["count"], r["me"]) for r in other["reactions"]] == [(1, False)]
    mine = await app.call("get_message", CAT, **at(reply))
    assert mine["referenced_message"]["reactions"][0]["me"] is True


BOT = 4001


@pytest.mark.parametrize("flags", [0, 1 << 18, 1 << 19])
async def test_bots_need_the_message_content_intent_to_read_texts(
    app: AppHarness, flags: int
) -> None:
    await app.leader.save(
        [
            User(id=BOT, username="robot", bot=True),
            Application(id=BOT, bot_id=BOT, owner_id=ANN, name="Robot", flags=flags),
        ]
    )
    await app.join(BOT)
    text, token = make_token(app.leader, BOT)
    await app.leader.save([token])
    robot = await app.entry.tokens.authenticate(text)
    assert robot is not None
    app.principals[BOT] = robot
    embed = {"embeds": [{"title": "seen"}]}
    first = await say(app, ANN, "secret", **embed)
    await say(app, BOB, f"hey <@{BOT}>")
    own = await say(app, BOT, "mine", **to(first))
    reads = ["secret"] if flags else [""]
    assert own["content"] == "mine"
    assert own["referenced_message"]["content"] == reads[0]
    await say(app, CAT, "other", **to(own))
    page = await app.call("list_messages", BOT, channel_id=TEXT)
    contents = [item["content"] for item in reversed(page)]
    assert contents == [*reads, f"hey <@{BOT}>", "mine", "other" if flags else ""]
    assert [len(item["embeds"]) for item in reversed(page)] == [bool(flags), 0, 0, 0]
    # Access to a referenced message depends on that message, not on the reply.
    assert [item["referenced_message"]["content"] for item in page[:2]] == ["mine", reads[0]]
    one = await app.call("get_message", BOT, **at(first))
    assert (one["content"], len(one["embeds"])) == (reads[0], bool(flags))
    await app.call("create_pin", ANN, **at(first))
    pins = await app.call("list_pins", BOT, channel_id=TEXT)
    assert [item["message"]["content"] for item in pins["items"]] == reads
    # Users can read everything, and so can a bot in its DMs.
    assert (await app.call("get_message", BOB, **at(first)))["content"] == "secret"
    dm = int((await app.call("create_dm", BOT, {"recipient_id": BOB}))["id"])
    await app.call("create_message", BOT, {"content": "hello"}, channel_id=dm)
    await app.call("create_message", BOB, {"content": "private"}, channel_id=dm)
    page = await app.call("list_messages", BOT, channel_id=dm)
    assert [item["content"] for item in page] == ["private", "hello"]
