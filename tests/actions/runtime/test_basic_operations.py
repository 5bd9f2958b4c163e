"""Basic operations: reply, rejection and events."""

import asyncio
from collections.abc import AsyncIterator

import pytest

from hearth.core.errors import (
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    RATE_LIMITED,
    STORAGE_FULL,
    UNKNOWN_CHANNEL,
    UNKNOWN_MESSAGE,
    ApiError,
    ErrorSpec,
)
from hearth.core.guilds.members import Member
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.memory_log import MemoryLog


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    yield env
    await env.close()


async def expect_error(
    app: AppHarness, error: ErrorSpec, name: str, who: int, body=None, **params: int
):
    with pytest.raises(ApiError) as caught:
        await app.call(name, who, body, **params)
    assert caught.value.error is error
    assert app.take_events() == []
    return caught.value


async def test_a_message_is_sent_announced_and_read(app: AppHarness):
    sent = await app.call("create_message", BOB, {"content": "hi"}, channel_id=TEXT)
    assert sent["content"] == "hi"
    assert sent["author"]["username"] == "bob"
    assert app.take_events() == ["MESSAGE_CREATE"]
    page = await app.call("list_messages", ANN, channel_id=TEXT)
    assert [message["id"] for message in page] == [sent["id"]]


async def test_an_overwrite_opens_a_hidden_channel(app: AppHarness):
    await expect_error(
        app, MISSING_ACCESS, "create_message", BOB, {"content": "x"}, channel_id=HIDDEN
    )
    await app.call(
        "set_channel_permission_overwrite",
        ANN,
        {"type": 1, "allow": str(P.VIEW_CHANNEL)},
        channel_id=HIDDEN,
        overwrite_id=BOB,
    )
    assert app.take_events() == ["CHANNEL_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert await app.call("create_message", BOB, {"content": "x"}, channel_id=HIDDEN)


async def test_members_cannot_grant_permissions_that_they_lack(app: AppHarness):
    wish = {"type": 0, "allow": str(P.MENTION_EVERYONE)}
    where = {"channel_id": TEXT, "overwrite_id": MODS}
    await expect_error(
        app, MISSING_PERMISSIONS, "set_channel_permission_overwrite", CAT, wish, **where
    )
    await expect_error(
        app, MISSING_PERMISSIONS, "set_channel_permission_overwrite", BOB, wish, **where
    )


async def test_an_edit_after_a_delete_is_rejected(app: AppHarness):
    sent = await app.call("create_message", BOB, {"content": "one"}, channel_id=TEXT)
    where = {"channel_id": TEXT, "message_id": int(sent["id"])}
    edit = app.call("update_message", BOB, {"content": "two"}, **where)
    results = await asyncio.gather(
        app.call("delete_message", BOB, **where), edit, return_exceptions=True
    )
    assert results[0] is None
    assert isinstance(results[1], ApiError)
    assert results[1].error is UNKNOWN_MESSAGE


async def test_repeating_a_nonce_creates_no_second_message(app: AppHarness):
    body = {"content": "once", "nonce": "n1", "enforce_nonce": True}
    both = await asyncio.gather(
        app.call("create_message", BOB, body, channel_id=TEXT),
        app.call("create_message", BOB, body, channel_id=TEXT),
    )
    assert both[0]["id"] == both[1]["id"]
    assert app.take_events() == ["MESSAGE_CREATE"]
    app.clock.seconds += 599
    again = await app.call("create_message", BOB, body, channel_id=TEXT)
    assert again["id"] == both[0]["id"]
    app.clock.seconds += 2
    later = await app.call("create_message", BOB, body, channel_id=TEXT)
    assert later["id"] != both[0]["id"]


async def test_simultaneous_changes_are_both_kept(app: AppHarness):
    await asyncio.gather(
        app.call("update_channel", ANN, {"name": "renamed"}, channel_id=TEXT),
        app.call("update_channel", ANN, {"topic": "about"}, channel_id=TEXT),
    )
    channel = await app.call("get_channel", BOB, channel_id=TEXT)
    assert (channel["name"], channel["topic"]) == ("renamed", "about")


async def test_rate_limit_errors_say_when_to_retry(app: AppHarness):
    for _ in range(5):
        await app.call("create_message", BOB, {"content": "x"}, channel_id=TEXT)
    app.take_events()
    error = await expect_error(
        app, RATE_LIMITED, "create_message", BOB, {"content": "x"}, channel_id=TEXT
    )
    assert error.extra["retry_after"] == 5.0
    assert error.rate_limit is not None
    assert error.rate_limit.remaining == 0
    app.clock.seconds += 5
    assert await app.call("create_message", BOB, {"content": "x"}, channel_id=TEXT)


async def test_a_full_disk_rejects_writes_but_not_reads(app: AppHarness):
    log = app.leader.log
    assert isinstance(log, MemoryLog)
    log.full = True
    await expect_error(app, STORAGE_FULL, "create_message", BOB, {"content": "x"}, channel_id=TEXT)
    assert await app.call("list_messages", BOB, channel_id=TEXT) == []
    log.full = False
    assert await app.call("create_message", BOB, {"content": "x"}, channel_id=TEXT)


async def test_a_deleted_channel_is_unknown(app: AppHarness):
    await app.call("delete_channel", ANN, channel_id=TEXT)
    app.take_events()
    await expect_error(app, UNKNOWN_CHANNEL, "get_channel", BOB, channel_id=TEXT)


async def test_roles_move_and_members_leave(app: AppHarness):
    where = {"guild_id": GUILD, "user_id": BOB}
    await app.call("add_guild_member_role", ANN, role_id=MODS, **where)
    assert app.take_events() == ["GUILD_MEMBER_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert (await app.call("get_guild_member", CAT, **where))["roles"] == [str(MODS)]
    await app.call("delete_guild_role", ANN, guild_id=GUILD, role_id=MODS)
    assert (await app.call("get_guild_member", CAT, **where))["roles"] == []
    await app.call("delete_guild_member", ANN, **where)
    assert app.take_events()[-2:] == ["GUILD_MEMBER_REMOVE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    await expect_error(app, MISSING_ACCESS, "get_channel", BOB, channel_id=TEXT)


async def test_a_replica_equals_the_data_of_its_owner(app: AppHarness):
    await app.call("create_guild_role", ANN, {"name": "new"}, guild_id=GUILD)
    await app.call("create_guild_channel", ANN, {"name": "new"}, guild_id=GUILD)
    own, copy = await app.leader.load_aggregate(GUILD), await app.entry.load_aggregate(GUILD)
    assert own.version == copy.version > 0
    assert own.snapshot is not None
    assert copy.snapshot is not None
    assert own.snapshot.roles == copy.snapshot.roles
    assert own.snapshot.channels == copy.snapshot.channels
    assert own.snapshot.members == copy.snapshot.members


async def test_a_commit_without_the_lock_raises(app: AppHarness):
    aggregate = await app.leader.load_aggregate(GUILD)
    with pytest.raises(RuntimeError):
        await app.leader.commit(aggregate, save=[Member(guild_id=GUILD, user_id=9, joined_at_ms=1)])
