"""Friends, friend requests and blocked users: permissions and events; in one World and in two."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import msgspec
import pytest

from hearth.core.account_errors import (
    BOTS_ASK_NOBODY,
    FRIENDS_ALREADY,
    NO_FRIEND_REQUESTS,
    NOBODY_NAMED,
    NOT_FRIENDS,
    NOT_WITH_ONESELF,
)
from hearth.core.errors import (
    CANNOT_MESSAGE_USER,
    MAX_FRIENDS,
    UNKNOWN_USER,
    USERS_ONLY,
    Error,
    Refused,
)
from hearth.core.events.base import Event
from hearth.core.models.presence import PresencePut
from hearth.core.models.settings import Setting
from hearth.core.models.social import Relationship
from hearth.core.models.users import User
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.world.gate import call
from tests.actions.house import ANN, BOB, CAT, GUILD, House

DAN, BOT = 1004, 1005
"""A user without a guild, and a bot."""


@pytest.fixture(params=[1, 2], ids=["one world", "two worlds"])
async def house(request: pytest.FixtureRequest) -> AsyncIterator[House]:
    made = await House.build(request.param)
    await made.owner.save([User(id=DAN, username="dan"), User(id=BOT, username="bot", bot=True)])
    made.commits.clear()
    yield made
    await made.close()


def told(house: House) -> list[tuple[int, str, Any]]:
    """Return the new events with their receivers, as they reach the entry process."""
    events: list[Event] = [event for commit in house.commits for event in commit.tell]
    house.commits.clear()
    found: list[tuple[int, str, Any]] = []
    for each in events:
        assert each.to == "user"
        d = msgspec.json.decode(msgspec.json.encode(each.data(house.entry.nowhere)))
        found.append((each.user_id, each.name, d))
    return found


async def refused(house: House, error: Error, name: str, who: int, body: Any = None, **params: int):
    with pytest.raises(Refused) as caught:
        await house.call(name, who, body, **params)
    assert caught.value.error is error


async def listed(house: House, who: int) -> dict[str, int]:
    """Return the relationships of a user, by the other user's name."""
    found = await house.call("list_relationships", who)
    return {each["user"]["username"]: each["type"] for each in found}


async def ask(house: House, who: int, whom: int, **body: int) -> None:
    await house.call("create_relationship", who, body, user_id=whom)


async def befriend(house: House, one: int, other: int) -> None:
    await ask(house, one, other)
    await ask(house, other, one)
    house.commits.clear()


async def test_a_request_in_return_accepts_a_friend_request(house: House):
    await ask(house, BOB, DAN)
    first, second = told(house)
    assert (first[0], first[1], first[2]["type"]) == (BOB, "RELATIONSHIP_ADD", 4)
    assert first[2]["user"]["username"] == "dan"
    assert (second[0], second[2]["type"], second[2]["should_notify"]) == (DAN, 3, True)
    assert await listed(house, BOB) == {"dan": 4}
    assert await listed(house, DAN) == {"bob": 3}
    await ask(house, BOB, DAN)
    assert told(house) == []
    await ask(house, DAN, BOB)
    assert [(to, d["id"], d["type"]) for to, _, d in told(house)] == [
        (DAN, str(BOB), 1),
        (BOB, str(DAN), 1),
    ]
    assert await listed(house, BOB) == {"dan": 1}
    assert await listed(house, DAN) == {"bob": 1}
    await refused(house, FRIENDS_ALREADY, "create_relationship", BOB, {"type": 1}, user_id=DAN)
    assert await listed(house, CAT) == {}


async def test_two_requests_by_username_create_a_friendship(house: House):
    await house.call("send_friend_request", BOB, {"username": "Dan", "discriminator": None})
    await house.call("send_friend_request", DAN, {"username": "bob"})
    assert await listed(house, BOB) == {"dan": 1}
    await refused(house, NOBODY_NAMED, "send_friend_request", BOB, {"username": "nobody"})
    await refused(house, NOT_WITH_ONESELF, "send_friend_request", BOB, {"username": "bob"})
    await refused(house, BOTS_ASK_NOBODY, "send_friend_request", BOB, {"username": "bot"})


async def test_only_people_can_be_friends(house: House):
    for name in ("create_relationship", "update_relationship", "delete_relationship"):
        await refused(house, UNKNOWN_USER, name, BOB, user_id=GUILD)
        assert GUILD in house.owner.homes
    house.bots.add(BOT)
    for name in ("create_relationship", "update_relationship", "delete_relationship"):
        await refused(house, USERS_ONLY, name, BOT, user_id=BOB)
    await refused(house, USERS_ONLY, "list_relationships", BOT)
    assert told(house) == []


async def test_a_guild_id_is_not_accepted_as_a_user_id(house: House):
    del house.owner.homes[GUILD]
    await refused(house, UNKNOWN_USER, "create_relationship", 9_000_000, user_id=GUILD)
    assert (await house.owner.home(GUILD)).snapshot is not None


async def test_ending_a_friendship_notifies_both_users(house: House):
    await befriend(house, BOB, DAN)
    await house.call("delete_relationship", DAN, user_id=BOB)
    assert [(to, name, d["id"]) for to, name, d in told(house)] == [
        (DAN, "RELATIONSHIP_REMOVE", str(BOB)),
        (BOB, "RELATIONSHIP_REMOVE", str(DAN)),
    ]
    assert await listed(house, BOB) == await listed(house, DAN) == {}
    await house.call("delete_relationship", DAN, user_id=BOB)
    assert told(house) == []


@pytest.mark.parametrize("who", [BOB, DAN])
async def test_friend_requests_can_be_withdrawn_and_declined(house: House, who: int):
    await ask(house, BOB, DAN)
    house.commits.clear()
    await house.call("delete_relationship", who, user_id=BOB + DAN - who)
    assert {(to, d["type"]) for to, _, d in told(house)} == {(BOB, 4), (DAN, 3)}
    assert await listed(house, BOB) == await listed(house, DAN) == {}


async def test_a_friend_nickname_is_visible_only_to_its_author(house: House):
    await refused(house, NOT_FRIENDS, "update_relationship", BOB, {"nickname": "D"}, user_id=DAN)
    await befriend(house, BOB, DAN)
    await house.call("update_relationship", BOB, {"nickname": " D "}, user_id=DAN)
    ((to, name, d),) = told(house)
    assert (to, name, d["nickname"], d["id"]) == (BOB, "RELATIONSHIP_UPDATE", "D", str(DAN))
    (mine,) = await house.call("list_relationships", BOB)
    (theirs,) = await house.call("list_relationships", DAN)
    assert (mine["nickname"], theirs["nickname"]) == ("D", None)
    await house.call("update_relationship", BOB, {"nickname": "D"}, user_id=DAN)
    assert told(house) == []


async def test_a_blocked_user_sees_only_the_end_of_the_friendship(house: House):
    await befriend(house, BOB, DAN)
    await ask(house, BOB, DAN, type=2)
    assert [(to, name, d["type"]) for to, name, d in told(house)] == [
        (BOB, "RELATIONSHIP_REMOVE", 1),
        (BOB, "RELATIONSHIP_ADD", 2),
        (DAN, "RELATIONSHIP_REMOVE", 1),
    ]
    assert await listed(house, BOB) == {"dan": 2}
    assert await listed(house, DAN) == {}
    # The error is the same as for users who accept no requests from strangers.
    await refused(house, NO_FRIEND_REQUESTS, "create_relationship", DAN, user_id=BOB)
    await ask(house, BOB, DAN, type=2)
    assert told(house) == []
    # Both users can block each other. Unblocking notifies only the caller and restores no
    # friendship.
    await ask(house, DAN, BOB, type=2)
    assert [to for to, _, _ in told(house)] == [DAN]
    await house.call("delete_relationship", BOB, user_id=DAN)
    assert [(to, d["type"]) for to, _, d in told(house)] == [(BOB, 2)]
    assert (await listed(house, BOB), await listed(house, DAN)) == ({}, {"bob": 2})


async def test_a_block_stops_direct_messages_both_ways(house: House):
    made = await house.call("create_dm", ANN, {"recipient_id": str(BOB)})
    at = {"channel_id": int(made["id"])}
    await house.call("create_message", ANN, {"content": "hi"}, **at)
    await ask(house, BOB, ANN, type=2)
    for who in (ANN, BOB):
        await refused(house, CANNOT_MESSAGE_USER, "create_message", who, {"content": "x"}, **at)
    await house.call("delete_relationship", BOB, user_id=ANN)
    for who in (ANN, BOB):
        await house.call("create_message", who, {"content": "x"}, **at)


async def test_friends_can_message_each_other_without_a_shared_guild(house: House):
    made = await house.call("create_dm", BOB, {"recipient_id": str(DAN)})
    at = {"channel_id": int(made["id"])}
    await refused(house, CANNOT_MESSAGE_USER, "create_message", BOB, {"content": "x"}, **at)
    await befriend(house, BOB, DAN)
    await house.call("create_message", BOB, {"content": "x"}, **at)


async def test_users_choose_who_can_send_friend_requests(house: House):
    async def say(**flags: bool) -> None:
        data = msgspec.json.encode({"friend_source_flags": flags})
        await house.owner.directory.commit([Setting(user_id=BOB, kind=0, data=data)], [])

    await say(all=False)
    await refused(house, NO_FRIEND_REQUESTS, "create_relationship", CAT, user_id=BOB)
    await say(mutual_guilds=True)
    await refused(house, NO_FRIEND_REQUESTS, "create_relationship", DAN, user_id=BOB)
    await ask(house, CAT, BOB)
    await ask(house, BOB, CAT)
    await say(mutual_friends=True)
    await refused(house, NO_FRIEND_REQUESTS, "create_relationship", DAN, user_id=BOB)
    await befriend(house, CAT, DAN)
    await ask(house, DAN, BOB)
    assert await listed(house, BOB) == {"cat": 1, "dan": 3}


async def test_friends_and_requests_are_limited(house: House, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("hearth.actions.people.relationships.MOST_RELATIONSHIPS", 1)
    await ask(house, BOB, DAN)
    await refused(house, MAX_FRIENDS, "create_relationship", BOB, user_id=CAT)
    await refused(house, NO_FRIEND_REQUESTS, "create_relationship", CAT, user_id=DAN)
    await ask(house, DAN, BOB)
    await ask(house, CAT, BOB)
    await refused(house, MAX_FRIENDS, "create_relationship", BOB, user_id=CAT)
    # Requests by others never use up the space for blocked users.
    await ask(house, BOB, CAT, type=2)
    await refused(house, MAX_FRIENDS, "create_relationship", BOB, {"type": 2}, user_id=ANN)


async def show(house: House, who: int, status: str | None) -> None:
    put = None if status is None else PresencePut(status=status)
    params: dict[str, int | str] = {"user_id": who, "session_id": "s", "client": "web"}
    await call(house.entry, OPERATIONS["set_session_presence"], SYSTEM, params, put)
    await asyncio.sleep(0)


def presences(house: House) -> list[tuple[int, str, str]]:
    return [
        (to, d["user"]["id"], d["status"])
        for to, name, d in told(house)
        if name == "PRESENCE_UPDATE"
    ]


async def test_presence_is_visible_to_friends_only(house: House):
    await house.owner.save([Relationship(user_id=ANN, other_id=DAN, type=3, since_ms=1)])
    house.commits.clear()
    await show(house, DAN, "idle")
    assert presences(house) == []
    await ask(house, BOB, DAN)
    house.commits.clear()
    # A new friend sees the presence at once.
    await ask(house, DAN, BOB)
    await house.call("list_relationships", BOB)
    assert presences(house) == [(BOB, str(DAN), "idle")]
    await show(house, DAN, "dnd")
    assert presences(house) == [(BOB, str(DAN), "dnd")]
    await show(house, DAN, "invisible")
    assert presences(house) == [(BOB, str(DAN), "offline")]
    await show(house, DAN, None)
    assert presences(house) == []
    await ask(house, BOB, DAN, type=2)
    house.commits.clear()
    await show(house, DAN, "online")
    assert presences(house) == []


async def test_an_open_dm_shows_presence_without_a_block(house: House):
    await befriend(house, BOB, DAN)
    made = await house.call("create_dm", BOB, {"recipient_id": str(DAN)})
    await house.call("create_message", BOB, {"content": "x"}, channel_id=int(made["id"]))
    await house.call("delete_relationship", BOB, user_id=DAN)
    house.commits.clear()
    await show(house, DAN, "online")
    assert presences(house) == [(BOB, str(DAN), "online")]
    await ask(house, DAN, BOB, type=2)
    house.commits.clear()
    await show(house, DAN, "idle")
    assert presences(house) == []
