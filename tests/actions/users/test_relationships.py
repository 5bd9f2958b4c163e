"""Friends, friend requests and blocked users: permissions and events."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import msgspec
import pytest

from hearth.core.errors import (
    BOTS_ASK_NOBODY,
    CANNOT_MESSAGE_USER,
    FRIENDS_ALREADY,
    MAX_FRIENDS,
    NO_FRIEND_REQUESTS,
    NOBODY_NAMED,
    NOT_FRIENDS,
    NOT_WITH_ONESELF,
    UNKNOWN_USER,
    USERS_ONLY,
    ApiError,
    ErrorSpec,
)
from hearth.core.events.base import Event
from hearth.core.users.models import User
from hearth.core.users.presence import PresencePut
from hearth.core.users.settings import UserSetting
from hearth.runtime.moderation import dm_gate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, AppHarness
from tests.support.actions.presence import report_presence

DAN, BOT = 1004, 1005
"""A user without a guild, and a bot."""


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    await env.leader.save([User(id=DAN, username="dan"), User(id=BOT, username="bot", bot=True)])
    env.commits.clear()
    yield env
    await env.close()


def told(app: AppHarness) -> list[tuple[int, str, Any]]:
    """Return the new events with their receivers, as they reach the entry process."""
    events: list[Event] = [event for commit in app.commits for event in commit.events]
    app.commits.clear()
    found: list[tuple[int, str, Any]] = []
    for event in events:
        assert event.to == "user"
        d = msgspec.json.decode(msgspec.json.encode(event.data(app.entry.null_aggregate)))
        found.append((event.user_id, event.name, d))
    return found


async def expect_error(
    app: AppHarness, error: ErrorSpec, name: str, who: int, body: Any = None, **params: int
):
    with pytest.raises(ApiError) as caught:
        await app.call(name, who, body, **params)
    assert caught.value.error is error


async def listed(app: AppHarness, who: int) -> dict[str, int]:
    """Return the relationships of a user, by the other user's name."""
    found = await app.call("list_relationships", who)
    return {item["user"]["username"]: item["type"] for item in found}


async def ask(app: AppHarness, who: int, whom: int, **body: int) -> None:
    await app.call("create_relationship", who, body, user_id=whom)


async def befriend(app: AppHarness, one: int, other: int) -> None:
    await ask(app, one, other)
    await ask(app, other, one)
    app.commits.clear()


async def test_a_request_in_return_accepts_a_friend_request(app: AppHarness):
    await ask(app, BOB, DAN)
    first, second = told(app)
    assert (first[0], first[1], first[2]["type"]) == (BOB, "RELATIONSHIP_ADD", 4)
    assert first[2]["user"]["username"] == "dan"
    assert (second[0], second[2]["type"], second[2]["should_notify"]) == (DAN, 3, True)
    assert await listed(app, BOB) == {"dan": 4}
    assert await listed(app, DAN) == {"bob": 3}
    await ask(app, BOB, DAN)
    assert told(app) == []
    await ask(app, DAN, BOB)
    assert [(to, d["id"], d["type"]) for to, _, d in told(app)] == [
        (DAN, str(BOB), 1),
        (BOB, str(DAN), 1),
    ]
    assert await listed(app, BOB) == {"dan": 1}
    assert await listed(app, DAN) == {"bob": 1}
    await expect_error(app, FRIENDS_ALREADY, "create_relationship", BOB, {"type": 1}, user_id=DAN)
    assert await listed(app, CAT) == {}


async def test_two_requests_by_username_create_a_friendship(app: AppHarness):
    await app.call("send_friend_request", BOB, {"username": "Dan", "discriminator": None})
    await app.call("send_friend_request", DAN, {"username": "bob"})
    assert await listed(app, BOB) == {"dan": 1}
    await expect_error(app, NOBODY_NAMED, "send_friend_request", BOB, {"username": "nobody"})
    await expect_error(app, NOT_WITH_ONESELF, "send_friend_request", BOB, {"username": "bob"})
    await expect_error(app, BOTS_ASK_NOBODY, "send_friend_request", BOB, {"username": "bot"})


async def test_only_users_can_be_friends(app: AppHarness):
    for name in ("create_relationship", "update_relationship", "delete_relationship"):
        await expect_error(app, UNKNOWN_USER, name, BOB, user_id=GUILD)
        assert GUILD in app.leader.aggregates
    app.bots.add(BOT)
    for name in ("create_relationship", "update_relationship", "delete_relationship"):
        await expect_error(app, USERS_ONLY, name, BOT, user_id=BOB)
    await expect_error(app, USERS_ONLY, "list_relationships", BOT)
    assert told(app) == []


async def test_a_guild_id_is_not_accepted_as_a_user_id(app: AppHarness):
    del app.leader.aggregates[GUILD]
    await expect_error(app, UNKNOWN_USER, "create_relationship", 9_000_000, user_id=GUILD)
    assert (await app.leader.load_aggregate(GUILD)).snapshot is not None


async def test_ending_a_friendship_notifies_both_users(app: AppHarness):
    await befriend(app, BOB, DAN)
    await app.call("delete_relationship", DAN, user_id=BOB)
    assert [(to, name, d["id"]) for to, name, d in told(app)] == [
        (DAN, "RELATIONSHIP_REMOVE", str(BOB)),
        (BOB, "RELATIONSHIP_REMOVE", str(DAN)),
    ]
    assert await listed(app, BOB) == await listed(app, DAN) == {}
    await app.call("delete_relationship", DAN, user_id=BOB)
    assert told(app) == []


@pytest.mark.parametrize("who", [BOB, DAN])
async def test_friend_requests_can_be_withdrawn_and_declined(app: AppHarness, who: int):
    await ask(app, BOB, DAN)
    app.commits.clear()
    await app.call("delete_relationship", who, user_id=BOB + DAN - who)
    assert {(to, d["type"]) for to, _, d in told(app)} == {(BOB, 4), (DAN, 3)}
    assert await listed(app, BOB) == await listed(app, DAN) == {}


async def test_a_friend_nickname_is_visible_only_to_its_author(app: AppHarness):
    await expect_error(app, NOT_FRIENDS, "update_relationship", BOB, {"nickname": "D"}, user_id=DAN)
    await befriend(app, BOB, DAN)
    await app.call("update_relationship", BOB, {"nickname": " D "}, user_id=DAN)
    ((to, name, d),) = told(app)
    assert (to, name, d["nickname"], d["id"]) == (BOB, "RELATIONSHIP_UPDATE", "D", str(DAN))
    (mine,) = await app.call("list_relationships", BOB)
    (theirs,) = await app.call("list_relationships", DAN)
    assert (mine["nickname"], theirs["nickname"]) == ("D", None)
    await app.call("update_relationship", BOB, {"nickname": "D"}, user_id=DAN)
    assert told(app) == []


async def test_a_blocked_user_sees_only_the_end_of_the_friendship(app: AppHarness):
    await befriend(app, BOB, DAN)
    await ask(app, BOB, DAN, type=2)
    assert [(to, name, d["type"]) for to, name, d in told(app)] == [
        (BOB, "RELATIONSHIP_REMOVE", 1),
        (BOB, "RELATIONSHIP_ADD", 2),
        (DAN, "RELATIONSHIP_REMOVE", 1),
    ]
    assert await listed(app, BOB) == {"dan": 2}
    assert await listed(app, DAN) == {}
    # The error is the same as for users who accept no requests from strangers.
    await expect_error(app, NO_FRIEND_REQUESTS, "create_relationship", DAN, user_id=BOB)
    await ask(app, BOB, DAN, type=2)
    assert told(app) == []
    # Both users can block each other. Unblocking notifies only the caller and restores no
    # friendship.
    await ask(app, DAN, BOB, type=2)
    assert [to for to, _, _ in told(app)] == [DAN]
    await app.call("delete_relationship", BOB, user_id=DAN)
    assert [(to, d["type"]) for to, _, d in told(app)] == [(BOB, 2)]
    assert (await listed(app, BOB), await listed(app, DAN)) == ({}, {"bob": 2})


async def test_a_block_stops_direct_messages_both_ways(app: AppHarness):
    created = await app.call("create_dm", ANN, {"recipient_id": str(BOB)})
    at = {"channel_id": int(created["id"])}
    await app.call("create_message", ANN, {"content": "hi"}, **at)
    await ask(app, BOB, ANN, type=2)
    for who in (ANN, BOB):
        await expect_error(app, CANNOT_MESSAGE_USER, "create_message", who, {"content": "x"}, **at)
    await app.call("delete_relationship", BOB, user_id=ANN)
    for who in (ANN, BOB):
        await app.call("create_message", who, {"content": "x"}, **at)


async def test_friends_can_message_each_other_without_a_shared_guild(app: AppHarness):
    created = await app.call("create_dm", BOB, {"recipient_id": str(DAN)})
    at = {"channel_id": int(created["id"])}
    await expect_error(app, CANNOT_MESSAGE_USER, "create_message", BOB, {"content": "x"}, **at)
    await befriend(app, BOB, DAN)
    await app.call("create_message", BOB, {"content": "x"}, **at)


async def test_users_choose_who_can_send_friend_requests(app: AppHarness):
    async def say(**flags: bool) -> None:
        data = msgspec.json.encode({"friend_source_flags": flags})
        await app.leader.metadata.commit([UserSetting(user_id=BOB, kind=0, data=data)], [])

    await say(all=False)
    await expect_error(app, NO_FRIEND_REQUESTS, "create_relationship", CAT, user_id=BOB)
    await say(mutual_guilds=True)
    await expect_error(app, NO_FRIEND_REQUESTS, "create_relationship", DAN, user_id=BOB)
    await ask(app, CAT, BOB)
    await ask(app, BOB, CAT)
    await say(mutual_friends=True)
    await expect_error(app, NO_FRIEND_REQUESTS, "create_relationship", DAN, user_id=BOB)
    await befriend(app, CAT, DAN)
    await ask(app, DAN, BOB)
    assert await listed(app, BOB) == {"cat": 1, "dan": 3}


async def test_friends_and_requests_are_limited(app: AppHarness, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("hearth.actions.users.relationships.MAX_RELATIONSHIPS", 1)
    await ask(app, BOB, DAN)
    await expect_error(app, MAX_FRIENDS, "create_relationship", BOB, user_id=CAT)
    await expect_error(app, NO_FRIEND_REQUESTS, "create_relationship", CAT, user_id=DAN)
    await ask(app, DAN, BOB)
    await ask(app, CAT, BOB)
    await expect_error(app, MAX_FRIENDS, "create_relationship", BOB, user_id=CAT)
    # Requests by others never use up the space for blocked users.
    await ask(app, BOB, CAT, type=2)
    await expect_error(app, MAX_FRIENDS, "create_relationship", BOB, {"type": 2}, user_id=ANN)


async def show(app: AppHarness, who: int, status: str | None) -> None:
    put = None if status is None else PresencePut(status=status)
    await report_presence(app, who, put)
    await asyncio.sleep(0)


async def test_a_presence_is_listed_while_a_dm_is_open_on_both_sides(app: AppHarness):
    async def listed() -> list[tuple[int, str]]:
        found = await app.call("list_contact_presences", ANN)
        return [(int(each["user"]["id"]), each["status"]) for each in found]

    await show(app, BOB, "online")
    await app.call("create_dm", ANN, {"recipient_id": str(BOB)})
    assert await listed() == []
    await app.call("create_dm", BOB, {"recipient_id": str(ANN)})
    assert await listed() == [(BOB, "online")]
    await app.call("create_relationship", BOB, {"type": 2}, user_id=ANN)
    assert await listed() == []


@pytest.mark.parametrize("shared_guild", ["none", "large", "small"])
@pytest.mark.parametrize("order", [("close", "block"), ("block", "close")])
async def test_a_stranger_who_ends_a_dm_goes_offline_once(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, order: tuple[str, str], shared_guild: str
) -> None:
    is_stranger = shared_guild == "large"  # Without one, the gateway has hidden her already.
    member_count = await app.leader.metadata.member_count(GUILD)
    threshold = member_count - 1 if shared_guild == "large" else member_count
    monkeypatch.setattr(dm_gate, "LARGE_GUILD_THRESHOLD", threshold)
    dm = int((await app.call("create_dm", CAT, {"recipient_id": str(BOB)}))["id"])
    await app.call("create_message", CAT, {"content": "hi"}, channel_id=dm)
    if shared_guild == "none":
        await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=CAT)
    app.take_events()
    for step in order:
        if step == "close":
            await app.call("delete_channel", CAT, channel_id=dm)
        else:
            await app.call("create_relationship", CAT, {"type": 2}, user_id=BOB)
        sent = [e for commit in app.commits for e in commit.events if e.name == "PRESENCE_UPDATE"]
        assert [(e.user_id, e.id, e.presence) for e in sent] == [(BOB, CAT, None)] * is_stranger


async def test_a_friend_request_keeps_no_presence_visible(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dm_gate, "LARGE_GUILD_THRESHOLD", 1)
    dm = int((await app.call("create_dm", CAT, {"recipient_id": str(BOB)}))["id"])
    await app.call("create_message", CAT, {"content": "hi"}, channel_id=dm)
    await app.call("create_relationship", BOB, {}, user_id=CAT)
    app.take_events()
    await app.call("delete_channel", CAT, channel_id=dm)
    assert "PRESENCE_UPDATE" in app.take_events()


@pytest.mark.parametrize("who", [BOB, CAT])
async def test_an_open_dm_reads_privacy_settings_only_after_a_change(
    app: AppHarness, monkeypatch, who
):
    at = {"channel_id": int((await app.call("create_dm", BOB, {"recipient_id": str(CAT)}))["id"])}
    for sender in BOB, CAT:
        await app.call("create_message", sender, {"content": "x"}, **at)
    with monkeypatch.context() as outage:
        outage.setattr(type(app.leader.metadata), "setting", None)
        await app.call("create_message", BOB, {"content": "x"}, **at)
    await app.call("update_user_settings", who, {"restricted_guilds": [GUILD]})
    await expect_error(app, CANNOT_MESSAGE_USER, "create_message", BOB, {"content": "x"}, **at)
