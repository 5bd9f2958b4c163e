"""DMs and group DMs: permissions and events."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any
from unittest.mock import AsyncMock

import pytest

from hearth.actions.messages.consumers import unread
from hearth.actions.messages.dm_access import open_dm_for
from hearth.core.errors import (
    CANNOT_MESSAGE_USER,
    INVALID_FORM,
    INVALID_RECIPIENTS,
    MAX_RECIPIENTS,
    NOT_IN_DM,
    SYSTEM_MESSAGE,
    UNKNOWN_CHANNEL,
    UNKNOWN_GUILD,
    UNKNOWN_USER,
    USERS_ONLY,
    WRONG_CHANNEL_TYPE,
    ApiError,
    ErrorSpec,
)
from hearth.core.events.base import Event
from hearth.core.guilds.members import Member
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.serialization import timestamp
from hearth.core.users.models import User
from hearth.runtime.maintenance import check_stores, purge_orphans
from tests.support.actions.app import ANN, BOB, CAT, AppHarness
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.samples.images import animation, data_uri, still

DAN, EVE = 1004, 1005
"""Users who are in no guild."""


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    await env.leader.save([User(id=DAN, username="dan"), User(id=EVE, username="eve")])
    yield env
    await env.close()


async def expect_error(
    app: AppHarness, error: ErrorSpec, name: str, who: int, body: Any = None, **params: int
):
    with pytest.raises(ApiError) as caught:
        await app.call(name, who, body, **params)
    assert caught.value.error is error


async def dm(app: AppHarness, one: int, other: int) -> int:
    created = await app.call("create_dm", one, {"recipient_id": str(other)})
    return int(created["id"])


async def group(app: AppHarness, *others: int) -> int:
    created = await app.call("create_dm", ANN, {"recipients": [str(i) for i in others]})
    return int(created["id"])


async def say(app: AppHarness, who: int, channel: int, content: str = "hi") -> dict[str, Any]:
    return await app.call("create_message", who, {"content": content}, channel_id=channel)


def told(app: AppHarness) -> list[tuple[str, int | None]]:
    """Return the events at the owner, with the receiver if an event is for one user."""
    events: list[Event] = [event for commit in app.commits for event in commit.events]
    app.commits.clear()
    return [(event.name, event.user_id if event.to == "user" else None) for event in events]


async def test_a_dm_opens_for_the_other_with_its_first_message(app: AppHarness):
    created = await app.call("create_dm", ANN, {"recipient_id": str(BOB)})
    assert created["type"] == 1
    assert [user["username"] for user in created["recipients"]] == ["bob"]
    assert "name" not in created
    assert told(app) == [("CHANNEL_CREATE", ANN)]
    assert await app.call("list_private_channels", BOB) == []
    sent = await say(app, ANN, int(created["id"]))
    assert "guild_id" not in sent
    assert told(app) == [("CHANNEL_CREATE", BOB), ("MESSAGE_CREATE", None)]
    for me, other in ((ANN, "bob"), (BOB, "ann")):
        (listed,) = await app.call("list_private_channels", me)
        assert listed["id"] == created["id"]
        assert listed["last_message_id"] == sent["id"]
        assert [user["username"] for user in listed["recipients"]] == [other]
    page = await app.call("list_messages", BOB, channel_id=int(created["id"]))
    assert [message["content"] for message in page] == ["hi"]


async def test_opening_a_dm_simultaneously_creates_one_channel(app: AppHarness):
    ids = await asyncio.gather(*(dm(app, *pair) for pair in [(ANN, BOB), (BOB, ANN)] * 3))
    assert len(set(ids)) == 1
    assert told(app).count(("CHANNEL_CREATE", ANN)) == 1


async def test_a_late_announcement_does_not_show_a_closed_dm(app: AppHarness):
    channel = await dm(app, ANN, BOB)
    await app.call("delete_channel", ANN, channel_id=channel)
    app.commits.clear()
    await open_dm_for(app.leader, channel, [ANN], new=True)
    assert told(app) == []


async def test_a_dm_is_unknown_to_other_users(app: AppHarness):
    channel = await dm(app, ANN, BOB)
    sent = await say(app, ANN, channel)
    message = {"channel_id": channel, "message_id": int(sent["id"])}
    for who in (CAT, DAN):
        await expect_error(app, UNKNOWN_CHANNEL, "get_channel", who, channel_id=channel)
        await expect_error(app, UNKNOWN_CHANNEL, "list_messages", who, channel_id=channel)
        await expect_error(app, UNKNOWN_CHANNEL, "get_message", who, **message)
        await expect_error(
            app, UNKNOWN_CHANNEL, "create_message", who, {"content": "x"}, channel_id=channel
        )
        await expect_error(app, UNKNOWN_CHANNEL, "delete_channel", who, channel_id=channel)
        await expect_error(
            app, UNKNOWN_CHANNEL, "trigger_typing_indicator", who, channel_id=channel
        )
        await expect_error(app, UNKNOWN_CHANNEL, "ack_message", who, **message)
        await expect_error(app, UNKNOWN_GUILD, "get_guild", who, guild_id=channel)


async def test_guild_operations_are_rejected_in_dms(app: AppHarness):
    channel = await dm(app, ANN, BOB)
    sent = await say(app, ANN, channel)
    where = {"channel_id": channel}
    await expect_error(
        app,
        NOT_IN_DM,
        "set_channel_permission_overwrite",
        ANN,
        {"type": 1},
        **where,
        overwrite_id=BOB,
    )
    await expect_error(app, NOT_IN_DM, "delete_message", BOB, **where, message_id=int(sent["id"]))
    await expect_error(app, WRONG_CHANNEL_TYPE, "update_channel", ANN, {"name": "x"}, **where)
    await expect_error(app, WRONG_CHANNEL_TYPE, "delete_group_dm_user", ANN, **where, user_id=BOB)
    await expect_error(app, UNKNOWN_GUILD, "get_guild", ANN, guild_id=channel)


async def test_strangers_cannot_open_a_dm(app: AppHarness):
    channel = await dm(app, ANN, DAN)
    body = {"content": "x"}
    await expect_error(app, CANNOT_MESSAGE_USER, "create_message", ANN, body, channel_id=channel)
    await expect_error(app, INVALID_RECIPIENTS, "create_dm", ANN, {"recipient_id": str(ANN)})
    await expect_error(app, INVALID_RECIPIENTS, "create_dm", ANN, {"recipient_id": "999"})
    with pytest.raises(ApiError) as caught:
        await app.call("create_dm", ANN, {})
    assert caught.value.error is INVALID_FORM
    wish = {"recipients": [str(BOB), str(DAN)]}
    await expect_error(app, CANNOT_MESSAGE_USER, "create_dm", ANN, wish)
    assert await app.call("list_private_channels", DAN) == []


@pytest.mark.parametrize("how", ["delete_guild_member", "ban_user_from_guild", "leave_guild"])
async def test_a_dm_is_read_only_without_a_shared_guild(app: AppHarness, how: str):
    channel = await dm(app, CAT, BOB)
    sent = {who: int((await say(app, who, channel))["id"]) for who in (BOB, CAT, BOB, CAT)}
    await app.call("create_pin", BOB, channel_id=channel, message_id=sent[BOB])
    await app.call(how, BOB if how == "leave_guild" else ANN, guild_id=2000, user_id=BOB)
    app.take_events()
    for who, message_id in sent.items():
        at: dict[str, Any] = {"channel_id": channel, "message_id": message_id}
        for name, body, more in (
            ("create_message", {"content": "hi"}, {}),
            ("update_message", {"content": "edited"}, {}),
            ("add_my_message_reaction", None, {"emoji_name": "👍"}),
            ("trigger_typing_indicator", None, {}),
            ("ring_call", {}, {}),
        ):
            error = await app.expect_error(CANNOT_MESSAGE_USER, name, who, body, **at, **more)
            assert error.body["reason"] == "no shared community"
        assert await app.call("list_messages", who, channel_id=channel)
    both = {"recipients": [str(ANN), str(BOB)]}
    await expect_error(app, CANNOT_MESSAGE_USER, "create_dm", CAT, both)
    await app.call("delete_pin", CAT, channel_id=channel, message_id=sent[BOB])
    await app.call("delete_message", BOB, channel_id=channel, message_id=sent[BOB])


async def test_a_bot_talks_only_to_the_members_of_its_guilds(app: AppHarness):
    await create_application(app)
    await add_bot(app, ANN, 0)
    at = {"channel_id": await dm(app, DAN, APP)}
    await expect_error(app, CANNOT_MESSAGE_USER, "create_message", DAN, {"content": "hi"}, **at)
    pause = {"dms_disabled_until": timestamp(app.leader.wall_ms() + 60_000)}
    await app.call("update_guild_incident_actions", ANN, pause, guild_id=2000)
    channel = await dm(app, APP, BOB)
    for _ in range(2):
        await say(app, APP, channel)


async def test_friends_need_no_shared_guild(app: AppHarness):
    channel = await dm(app, ANN, BOB)
    await app.call("create_relationship", ANN, {}, user_id=BOB)
    await app.call("create_relationship", BOB, {}, user_id=ANN)
    await app.call("ban_user_from_guild", ANN, guild_id=2000, user_id=BOB)
    at = {"channel_id": channel, "message_id": int((await say(app, BOB, channel))["id"])}
    assert await app.call("update_message", BOB, {"content": "edited"}, **at)


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_an_outage_does_not_reopen_a_dm(app: AppHarness, monkeypatch: pytest.MonkeyPatch):
    channel = await dm(app, ANN, BOB)
    await say(app, BOB, channel)
    await app.call("ban_user_from_guild", ANN, guild_id=2000, user_id=BOB)
    outage = AsyncMock(side_effect=DatabaseUnavailableError("down", retry_s=1))
    for _ in range(2):  # First the cache has the former guild, and then it has none.
        with monkeypatch.context() as patch:
            patch.setattr(app.leader.metadata, "shared_guilds", outage)
            with pytest.raises((ApiError, DatabaseUnavailableError)):
                await say(app, BOB, channel)
        with pytest.raises(ApiError):
            await say(app, BOB, channel)


async def test_a_former_member_cannot_tell_that_they_are_blocked(app: AppHarness):
    channel = await dm(app, ANN, BOB)
    await say(app, BOB, channel)
    await app.call("ban_user_from_guild", ANN, guild_id=2000, user_id=BOB)
    await app.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
    app.take_events()
    body = {"content": "hi"}
    error = await app.expect_error(
        CANNOT_MESSAGE_USER, "create_message", BOB, body, channel_id=channel
    )
    assert error.body["reason"] == "no shared community"


async def test_a_new_message_reopens_a_closed_dm(app: AppHarness):
    channel = await dm(app, ANN, BOB)
    await say(app, ANN, channel)
    told(app)
    await app.call("delete_channel", BOB, channel_id=channel)
    assert told(app) == [("CHANNEL_DELETE", BOB)]
    assert await app.call("list_private_channels", BOB) == []
    assert len(await app.call("list_private_channels", ANN)) == 1
    await say(app, ANN, channel)
    assert told(app) == [("CHANNEL_CREATE", BOB), ("MESSAGE_CREATE", None)]
    assert len(await app.call("list_messages", BOB, channel_id=channel)) == 2


async def test_a_pin_reopens_the_dm_of_the_other_user(app: AppHarness):
    channel = await dm(app, ANN, BOB)
    where = {"channel_id": channel, "message_id": int((await say(app, ANN, channel))["id"])}
    await app.call("delete_channel", BOB, channel_id=channel)
    told(app)
    await app.call("create_pin", ANN, **where)
    names = [name for name, _ in told(app)]
    assert names == ["MESSAGE_UPDATE", "CHANNEL_PINS_UPDATE", "CHANNEL_CREATE", "MESSAGE_CREATE"]
    await app.leader.write([User(id=6001, username="bot", bot=True)])
    await app.join(6001)
    app.bots.add(6001)
    channel = await dm(app, 6001, BOB)
    where = {"channel_id": channel, "message_id": int((await say(app, 6001, channel))["id"])}
    await app.call("delete_guild_member", ANN, guild_id=2000, user_id=BOB)
    told(app)
    # A user who cannot message another one cannot pin messages for them either.
    await expect_error(app, CANNOT_MESSAGE_USER, "create_pin", 6001, **where)
    await app.call("delete_pin", 6001, **where)
    assert told(app) == []


async def test_typing_in_a_dm_has_no_guild(app: AppHarness):
    channel = await dm(app, ANN, BOB)
    app.commits.clear()
    await app.call("trigger_typing_indicator", ANN, channel_id=channel)
    (commit,) = app.commits
    aggregate = app.leader_of(channel).aggregates[channel]
    d = commit.events[0].data(aggregate)
    assert d.keys() == {"channel_id", "user_id", "timestamp"}


async def test_every_message_in_a_dm_counts_as_a_mention(app: AppHarness):
    app.clock.seconds += 10
    channel = await dm(app, ANN, BOB)
    first = await say(app, ANN, channel)
    await say(app, ANN, channel, "again")

    async def badge(user: int) -> int:
        await app.run_job(unread.step)
        counts = await app.leader.metadata.mention_counts(user, [user, channel])
        return counts.get(channel, 0)

    assert await badge(BOB) == 2
    assert await badge(ANN) == 0
    assert await badge(CAT) == 0
    where = {"channel_id": channel, "message_id": int(first["id"])}
    await app.call("ack_message", BOB, **where)
    await app.entry.read_states.flush()
    await app.flush_read_states()
    assert await badge(BOB) == 1


# Group DMs


async def test_creating_a_group_notifies_all_members(app: AppHarness):
    made = await app.call("create_dm", ANN, {"recipients": [str(BOB), str(CAT)]})
    assert made["type"] == 3
    assert made["name"] is None
    assert made["owner_id"] == str(ANN)
    assert [user["username"] for user in made["recipients"]] == ["bob", "cat"]
    created = [("CHANNEL_CREATE", who) for who in (ANN, BOB, CAT)]
    assert sorted(told(app)) == sorted(created)
    for who in (ANN, BOB, CAT):
        (listed,) = await app.call("list_private_channels", who)
        assert len(listed["recipients"]) == 2
    assert await say(app, CAT, int(made["id"]), "@everyone")
    assert told(app) == [("MESSAGE_CREATE", None)]


async def test_any_member_renames_a_group_and_its_owner_transfers_it(app: AppHarness):
    channel = await group(app, BOB, CAT)
    told(app)
    after = await app.call("update_channel", BOB, {"name": " The den "}, channel_id=channel)
    assert after["name"] == "The den"
    updates = [("CHANNEL_UPDATE", who) for who in (ANN, BOB, CAT)]
    assert told(app) == [*updates, ("MESSAGE_CREATE", None)]
    (reported,) = await app.call("list_messages", CAT, channel_id=channel)
    assert (reported["type"], reported["content"]) == (4, "The den")
    wish = {"owner": str(BOB)}
    await expect_error(app, NOT_IN_DM, "update_channel", BOB, wish, channel_id=channel)
    await expect_error(
        app, INVALID_RECIPIENTS, "update_channel", ANN, {"owner": str(DAN)}, channel_id=channel
    )
    after = await app.call("update_channel", ANN, wish, channel_id=channel)
    assert after["owner_id"] == str(BOB)
    after = await app.call("update_channel", ANN, {"name": None}, channel_id=channel)
    assert after["name"] is None


async def test_any_member_sets_and_removes_the_icon_of_a_group(app: AppHarness):
    channel = await group(app, BOB, CAT)
    told(app)
    where = {"channel_id": channel}
    path = f"channel-icons/{channel}"
    store = app.leader.metadata
    updates = [*(("CHANNEL_UPDATE", who) for who in (ANN, BOB, CAT)), ("MESSAGE_CREATE", None)]
    hashes: list[str | None] = []
    for who, image in ((BOB, data_uri(still())), (CAT, data_uri(animation())), (ANN, None)):
        after = await app.call("update_channel", who, {"icon": image}, **where)
        assert told(app) == updates
        (listed,) = await app.call("list_private_channels", CAT)
        assert listed["icon"] == after["icon"]
        asset = await store.asset(path)
        assert (asset and asset.hash) == after["icon"]
        hashes.append(after["icon"])
        # Setting the current values again changes nothing.
        assert (await app.call("update_channel", who, {"icon": image}, **where)) == after
        assert told(app) == []
    first, second, third = hashes
    assert first
    assert second
    assert (len(first), second[:2], third) == (32, "a_", None)
    reported = await app.call("list_messages", CAT, **where)
    assert [(m["type"], m["content"], m["author"]["id"]) for m in reported] == [
        (5, "", str(ANN)), (5, "", str(CAT)), (5, "", str(BOB)),
    ]  # fmt: skip
    message = {**where, "message_id": int(reported[0]["id"])}
    await expect_error(app, SYSTEM_MESSAGE, "delete_message", ANN, None, **message)


async def test_a_group_icon_is_deleted_with_the_group(app: AppHarness):
    channel = await group(app, BOB, CAT)
    where = {"channel_id": channel}
    icon = {"icon": data_uri(still())}
    await expect_error(app, UNKNOWN_CHANNEL, "update_channel", DAN, icon, **where)
    pair = await dm(app, ANN, BOB)
    await expect_error(app, WRONG_CHANNEL_TYPE, "update_channel", ANN, icon, channel_id=pair)
    await expect_error(app, INVALID_FORM, "update_channel", ANN, {"icon": "x"}, **where)
    # The icon is not stored if the rest of the request is rejected.
    owned = icon | {"owner": str(BOB)}
    await expect_error(app, NOT_IN_DM, "update_channel", BOB, owned, **where)
    path = f"channel-icons/{channel}"
    assert await app.leader.metadata.asset(path) is None
    await app.call("update_channel", ANN, owned, **where)
    assert (await app.call("get_channel", BOB, **where))["icon"]
    asset = await app.leader.metadata.asset(path)
    assert asset is not None
    for who in (ANN, BOB, CAT):
        await app.call("delete_channel", who, **where)
    assert await app.leader.metadata.asset(path) is None
    assert await app.leader.metadata.filter_referenced_blobs([asset.blob]) == set()


async def test_members_of_a_group_are_added_and_removed(app: AppHarness):
    channel = await group(app, BOB, CAT)
    await app.call("delete_group_dm_user", ANN, channel_id=channel, user_id=CAT)
    told(app)
    where = {"channel_id": channel, "user_id": CAT}
    await app.call("add_group_dm_user", BOB, {}, **where)
    assert told(app) == [
        ("CHANNEL_CREATE", CAT),
        ("CHANNEL_RECIPIENT_ADD", None),
        ("MESSAGE_CREATE", None),
    ]
    # Adding a member again changes nothing.
    await app.call("add_group_dm_user", BOB, {}, **where)
    assert told(app) == []
    page = await app.call("list_messages", CAT, channel_id=channel)
    assert [(m["type"], m["mentions"][0]["username"]) for m in page] == [(1, "cat"), (2, "cat")]
    await expect_error(app, NOT_IN_DM, "delete_group_dm_user", BOB, None, **where)
    await app.call("delete_group_dm_user", ANN, **where)
    assert told(app) == [
        ("CHANNEL_DELETE", CAT),
        ("CHANNEL_RECIPIENT_REMOVE", None),
        ("MESSAGE_CREATE", None),
    ]
    await expect_error(app, UNKNOWN_CHANNEL, "get_channel", CAT, channel_id=channel)
    wish = {"channel_id": channel, "user_id": DAN}
    await expect_error(app, CANNOT_MESSAGE_USER, "add_group_dm_user", ANN, {}, **wish)
    await expect_error(app, UNKNOWN_USER, "add_group_dm_user", ANN, {}, **(wish | {"user_id": 9}))


async def test_system_messages_cannot_be_changed(app: AppHarness):
    channel = await group(app, BOB, CAT)
    await app.call("update_channel", ANN, {"name": "x"}, channel_id=channel)
    (reported,) = await app.call("list_messages", ANN, channel_id=channel)
    where = {"channel_id": channel, "message_id": int(reported["id"])}
    await expect_error(app, SYSTEM_MESSAGE, "update_message", ANN, {"content": "y"}, **where)
    await expect_error(app, SYSTEM_MESSAGE, "delete_message", ANN, None, **where)


async def test_a_group_gets_a_new_owner_and_ends_with_its_last_member(app: AppHarness):
    channel = await group(app, CAT, BOB)
    await say(app, ANN, channel)
    told(app)
    await app.call("delete_channel", ANN, channel_id=channel)
    assert told(app) == [
        ("CHANNEL_DELETE", ANN),
        ("CHANNEL_RECIPIENT_REMOVE", None),
        ("CHANNEL_UPDATE", BOB),
        ("CHANNEL_UPDATE", CAT),
        ("MESSAGE_CREATE", None),
    ]
    result = await app.call("get_channel", CAT, channel_id=channel)
    assert result["owner_id"] == str(BOB)
    # Messages stay.
    assert len(await app.call("list_messages", CAT, channel_id=channel)) == 2
    await app.call("delete_channel", CAT, channel_id=channel)
    assert await check_stores(app.leader) == []
    await app.call("delete_channel", BOB, channel_id=channel)
    await expect_error(app, UNKNOWN_CHANNEL, "get_channel", BOB, channel_id=channel)
    await app.run_job(purge_orphans)
    assert await app.log.channels() == []
    assert await app.leader.metadata.aggregate_id_of(channel) is None
    assert await check_stores(app.leader) == []


async def test_a_group_has_up_to_ten_members(app: AppHarness):
    more = [User(id=i, username=f"user{i}") for i in range(5000, 5010)]
    members = [Member(guild_id=2000, user_id=user.id, joined_at_ms=1) for user in more]
    await app.leader.write([*more, *members])
    await expect_error(
        app, MAX_RECIPIENTS, "create_dm", ANN, {"recipients": [str(u.id) for u in more]}
    )
    channel = await group(app, *(user.id for user in more[:9]))
    where = {"channel_id": channel, "user_id": BOB}
    await expect_error(app, MAX_RECIPIENTS, "add_group_dm_user", ANN, {}, **where)


# Bots


async def test_bots_can_message_users_of_their_guilds(app: AppHarness):
    bots = [User(id=i, username=f"bot{i}", bot=True) for i in (6001, 6002)]
    await app.leader.write(bots)
    for bot in bots:
        await app.join(bot.id)
    app.bots.update((6001, 6002))
    channel = await dm(app, 6001, BOB)
    assert await say(app, 6001, channel)
    assert await app.call("list_private_channels", 6001) == []
    await expect_error(app, CANNOT_MESSAGE_USER, "create_dm", 6001, {"recipient_id": "6002"})
    await expect_error(app, CANNOT_MESSAGE_USER, "create_dm", 6001, {"recipient_id": "6001"})
    wish = {"recipients": [str(ANN), str(BOB)]}
    await expect_error(app, USERS_ONLY, "create_dm", 6001, wish)
    wish = {"recipients": [str(BOB), "6001"]}
    await expect_error(app, INVALID_RECIPIENTS, "create_dm", ANN, wish)
    # A bot needs a shared guild for each message, even in an existing DM.
    await app.call("delete_guild_member", ANN, guild_id=2000, user_id=BOB)
    body = {"content": "x"}
    await expect_error(app, CANNOT_MESSAGE_USER, "create_message", 6001, body, channel_id=channel)
    assert await say(app, BOB, channel)


async def test_the_caller_is_removed_from_the_recipients(app: AppHarness):
    both = await app.call("create_dm", ANN, {"recipients": [str(ANN), str(BOB)]})
    assert both["type"] == 1
    assert int(both["id"]) == await dm(app, BOB, ANN)


async def test_adding_a_user_to_a_dm_creates_a_group(app: AppHarness):
    channel = await dm(app, ANN, BOB)
    await say(app, ANN, channel)
    told(app)
    where = {"channel_id": channel}
    created = await app.call("add_group_dm_user", ANN, {}, **where, user_id=CAT)
    assert (created["type"], created["owner_id"]) == (3, str(ANN))
    assert created["id"] != str(channel)
    assert [user["username"] for user in created["recipients"]] == ["bob", "cat"]
    assert sorted(told(app)) == [("CHANNEL_CREATE", who) for who in (ANN, BOB, CAT)]
    # The DM stays unchanged, and its members cannot be added.
    assert (await app.call("get_channel", BOB, **where))["type"] == 1
    assert await app.call("add_group_dm_user", ANN, {}, **where, user_id=BOB) is None
    for error, who, user in (
        (UNKNOWN_USER, ANN, 999),
        (CANNOT_MESSAGE_USER, ANN, DAN),
        (UNKNOWN_CHANNEL, CAT, DAN),
    ):
        await expect_error(app, error, "add_group_dm_user", who, {}, **where, user_id=user)
    assert told(app) == []


async def test_bots_cannot_turn_a_dm_into_a_group(app: AppHarness):
    await app.leader.save(
        [
            User(id=2001, username="robot", bot=True),
            Member(guild_id=2000, user_id=2001, joined_at_ms=1),
        ],
        aggregate_id=2000,
    )
    app.bots.add(2001)
    channel = await dm(app, 2001, BOB)
    await expect_error(
        app, USERS_ONLY, "add_group_dm_user", 2001, {}, channel_id=channel, user_id=CAT
    )


async def test_the_first_commit_of_a_group_lists_it_for_all_members(app: AppHarness):
    """A crash after any commit leaves no group that nobody sees."""
    directory, commit = app.leader.metadata, app.leader.metadata.commit
    lists: list[list[int]] = []

    async def watched(*args: Any) -> None:
        await commit(*args)
        shown = [await directory.open_dms(who) for who in (ANN, BOB, CAT)]
        lists.extend([item.channel.id for item in one] for one in shown)

    directory.commit = watched
    created = await group(app, BOB, CAT)
    assert lists == [[created]] * 3


async def test_guild_operations_on_dm_messages_have_their_own_error(app: AppHarness):
    """Expect code 50003 and not 50013, because the permission does not exist in DMs."""
    channel = await dm(app, ANN, BOB)
    message = await say(app, ANN, channel)
    where = {"channel_id": channel, "message_id": int(message["id"])}
    await expect_error(app, NOT_IN_DM, "delete_message", BOB, **where)
    await expect_error(app, NOT_IN_DM, "update_message", BOB, {"flags": 4}, **where)
    await expect_error(app, NOT_IN_DM, "delete_all_message_reactions", BOB, **where)
    body = {"messages": [message["id"], str(int(message["id"]) + 1)]}
    await expect_error(app, NOT_IN_DM, "bulk_delete_messages", BOB, body, channel_id=channel)
    await expect_error(app, NOT_IN_DM, "create_channel_invite", BOB, {}, channel_id=channel)
