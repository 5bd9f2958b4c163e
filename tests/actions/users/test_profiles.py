"""Profiles: who can read them, and which friends and guilds they reveal."""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.core.errors import MISSING_ACCESS, ApiError
from hearth.core.users.models import User
from tests.support.actions.app import ANN, BOB, CAT, GUILD, AppHarness

DAN = 1004
"""A user without a guild."""


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    app = await AppHarness.build(request.param)
    await app.leader.save([User(id=DAN, username="dan")])
    yield app
    await app.close()


async def befriend(app: AppHarness, user_id: int, *friend_ids: int) -> None:
    for friend_id in friend_ids:
        await app.call("create_relationship", user_id, user_id=friend_id)
        await app.call("create_relationship", friend_id, user_id=user_id)


async def profile(app: AppHarness, viewer_id: int, user_id: int) -> Any:
    query = {
        "with_mutual_friends": "true",
        "with_mutual_friends_count": "true",
        "guild_id": str(GUILD),
    }
    return await app.call("get_user_profile", viewer_id, query=query, user_id=user_id)


async def mutual_friends(app: AppHarness, viewer_id: int, user_id: int) -> list[int]:
    reply = await profile(app, viewer_id, user_id)
    assert reply["mutual_friends_count"] == len(reply["mutual_friends"])
    return [int(friend["id"]) for friend in reply["mutual_friends"]]


async def test_mutual_friends_are_accepted_friends_of_both(app: AppHarness) -> None:
    await befriend(app, CAT, ANN, BOB)
    await befriend(app, DAN, BOB)
    await app.call("create_relationship", ANN, user_id=DAN)
    assert await mutual_friends(app, ANN, BOB) == [CAT]
    assert await mutual_friends(app, BOB, ANN) == [CAT]
    assert await mutual_friends(app, ANN, ANN) == []
    assert "mutual_friends" not in await app.call("get_user_profile", ANN, user_id=BOB)


async def test_blocked_users_and_strangers_see_no_mutual_friends(app: AppHarness) -> None:
    await befriend(app, CAT, ANN, BOB, DAN)
    await app.call("create_relationship", BOB, {"type": 2}, user_id=ANN)
    await app.call("create_dm", DAN, {"recipient_id": BOB})
    assert await mutual_friends(app, ANN, BOB) == []
    assert await mutual_friends(app, DAN, BOB) == []


async def test_a_friend_request_reveals_only_the_senders_profile(app: AppHarness) -> None:
    await app.call("create_relationship", DAN, user_id=BOB)
    assert (await profile(app, BOB, DAN))["user"]["username"] == "dan"
    with pytest.raises(ApiError) as caught:
        await profile(app, DAN, BOB)
    assert caught.value.error is MISSING_ACCESS


async def test_only_fellow_members_see_a_guild_profile(app: AppHarness) -> None:
    await app.call("update_my_guild_member", BOB, {"nick": "Bobby", "bio": "Hi"}, guild_id=GUILD)
    await befriend(app, DAN, BOB)
    inside, outside = await profile(app, ANN, BOB), await profile(app, DAN, BOB)
    assert inside["guild_member"]["nick"] == "Bobby"
    assert inside["guild_member_profile"]["bio"] == "Hi"
    assert outside["mutual_guilds"] == []
    assert outside.keys().isdisjoint({"guild_member", "guild_member_profile"})
