"""Profiles: who can read them, and which friends and guilds they reveal."""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.core.errors import MISSING_ACCESS, Refused
from hearth.core.models.users import User
from tests.actions.house import ANN, BOB, CAT, GUILD, House

DAN = 1004
"""A user without a guild."""


@pytest.fixture(params=[1, 2], ids=["one world", "two worlds"])
async def house(request: pytest.FixtureRequest) -> AsyncIterator[House]:
    house = await House.build(request.param)
    await house.owner.save([User(id=DAN, username="dan")])
    yield house
    await house.close()


async def befriend(house: House, user_id: int, *friend_ids: int) -> None:
    for friend_id in friend_ids:
        await house.call("create_relationship", user_id, user_id=friend_id)
        await house.call("create_relationship", friend_id, user_id=user_id)


async def profile(house: House, viewer_id: int, user_id: int) -> Any:
    query = {
        "with_mutual_friends": "true",
        "with_mutual_friends_count": "true",
        "guild_id": str(GUILD),
    }
    return await house.call("get_user_profile", viewer_id, query=query, user_id=user_id)


async def mutual_friends(house: House, viewer_id: int, user_id: int) -> list[int]:
    reply = await profile(house, viewer_id, user_id)
    assert reply["mutual_friends_count"] == len(reply["mutual_friends"])
    return [int(friend["id"]) for friend in reply["mutual_friends"]]


async def test_mutual_friends_are_accepted_friends_of_both(house: House) -> None:
    await befriend(house, CAT, ANN, BOB)
    await befriend(house, DAN, BOB)
    await house.call("create_relationship", ANN, user_id=DAN)
    assert await mutual_friends(house, ANN, BOB) == [CAT]
    assert await mutual_friends(house, BOB, ANN) == [CAT]
    assert await mutual_friends(house, ANN, ANN) == []
    assert "mutual_friends" not in await house.call("get_user_profile", ANN, user_id=BOB)


async def test_blocked_users_and_strangers_see_no_mutual_friends(house: House) -> None:
    await befriend(house, CAT, ANN, BOB, DAN)
    await house.call("create_relationship", BOB, {"type": 2}, user_id=ANN)
    await house.call("create_dm", DAN, {"recipient_id": BOB})
    assert await mutual_friends(house, ANN, BOB) == []
    assert await mutual_friends(house, DAN, BOB) == []


async def test_a_friend_request_reveals_only_the_senders_profile(house: House) -> None:
    await house.call("create_relationship", DAN, user_id=BOB)
    assert (await profile(house, BOB, DAN))["user"]["username"] == "dan"
    with pytest.raises(Refused) as caught:
        await profile(house, DAN, BOB)
    assert caught.value.error is MISSING_ACCESS


async def test_only_fellow_members_see_a_guild_profile(house: House) -> None:
    await house.call("update_my_guild_member", BOB, {"nick": "Bobby", "bio": "Hi"}, guild_id=GUILD)
    await befriend(house, DAN, BOB)
    inside, outside = await profile(house, ANN, BOB), await profile(house, DAN, BOB)
    assert inside["guild_member"]["nick"] == "Bobby"
    assert inside["guild_member_profile"]["bio"] == "Hi"
    assert outside["mutual_guilds"] == []
    assert outside.keys().isdisjoint({"guild_member", "guild_member_profile"})
