"""Member lists, member search, own profiles, the audit log, and requests without a voice state."""

import asyncio
from typing import Any

import pytest

from hearth.actions.guilds.members import SEARCH_BATCH_SIZE
from hearth.core.errors import (
    BOTS_ONLY,
    FEATURE_DISABLED,
    INVALID_FORM,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    UNKNOWN_VOICE_STATE,
    ApiError,
)
from hearth.core.guilds.members import Member
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.permissions import P
from hearth.core.users.models import Application, User
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness

BOT = 1009


async def people(app: AppHarness, name: str, who: int = BOB, **query: Any) -> list[int]:
    requested = {key: str(value) for key, value in query.items()}
    found = await app.call(name, who, query=requested, guild_id=GUILD)
    return [int(member["user"]["id"]) for member in found]


async def test_members_are_listed_by_id(app: AppHarness) -> None:
    assert await people(app, "list_guild_members") == [ANN]
    assert await people(app, "list_guild_members", limit=1000) == [ANN, BOB, CAT]
    assert await people(app, "list_guild_members", limit=1, after=ANN) == [BOB]
    assert await people(app, "list_guild_members", limit=5, after=CAT) == []
    await app.expect_error(
        INVALID_FORM, "list_guild_members", BOB, query={"limit": "1001"}, guild_id=GUILD
    )


async def test_a_bot_lists_members_only_if_its_application_may(app: AppHarness) -> None:
    await app.leader.save(
        [
            User(id=BOT, username="robot", bot=True),
            Application(id=BOT, bot_id=BOT, owner_id=ANN, name="Robot"),
        ]
    )
    await app.join(BOT)
    operation = OPERATIONS["list_guild_members"]
    assert operation.query is not None
    who = Principal(kind="bot", user_id=BOT)
    again = [app.entry, operation, who, {"guild_id": GUILD}, None, operation.query(limit=9)]
    with pytest.raises(ApiError) as caught:
        await dispatch_operation(*again)
    assert caught.value.error is MISSING_ACCESS
    allowed = Application(id=BOT, bot_id=BOT, owner_id=ANN, name="Robot", flags=1 << 15)
    await app.leader.save([allowed])
    assert await dispatch_operation(*again)


@pytest.mark.parametrize("name", ["search_guild_members", "request_guild_members"])
async def test_a_long_member_search_does_not_block_other_calls(app: AppHarness, name: str) -> None:
    aggregate = await app.leader.load_aggregate(GUILD)
    many = [
        Member(guild_id=GUILD, user_id=5000 + i, joined_at_ms=1)
        for i in range(4 * SEARCH_BATCH_SIZE)
    ]
    app.leader.publish(aggregate, save=many)
    request: dict[str, Any] = {"query": {"query": "zzz"}}
    if name == "request_guild_members":
        request = {"body": {"guild_id": GUILD, "query": "zzz"}}
    search = asyncio.create_task(app.call(name, BOB, **request, guild_id=GUILD))
    turns = 0
    while not search.done():
        await asyncio.sleep(0)
        turns += 1
    assert await search in ([], {"guild_id": GUILD, "user_ids": [], "not_found": [],
                                 "presences": False, "nonce": None})  # fmt: skip
    assert turns > 4
    app.leader.publish(aggregate, delete=many)


async def test_members_are_found_by_the_start_of_a_name(app: AppHarness) -> None:
    where = {"guild_id": GUILD, "user_id": CAT}
    await app.call("update_guild_member", ANN, {"nick": "Boss"}, **where)
    assert await people(app, "search_guild_members", query="BO", limit=10) == [BOB, CAT]
    assert await people(app, "search_guild_members", query="bo") == [BOB]
    assert await people(app, "search_guild_members", query="ob", limit=10) == []
    app.take_events()
    await app.expect_error(INVALID_FORM, "search_guild_members", BOB, query={}, guild_id=GUILD)


async def test_members_change_their_own_nickname_and_bio(app: AppHarness) -> None:
    me = await app.call("get_my_guild_member", BOB, guild_id=GUILD)
    assert (me["user"]["username"], me["nick"]) == ("bob", None)
    wish = {"nick": "Bobby", "bio": "I am bob"}
    changed = await app.call("update_my_guild_member", BOB, wish, guild_id=GUILD)
    assert changed == me | {"nick": "Bobby"}
    assert app.take_events() == ["GUILD_MEMBER_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert (await app.snapshot()).members[BOB].bio == "I am bob"
    older = await app.call("update_my_nick", BOB, {"nick": "B"}, guild_id=GUILD)
    assert older == {"nick": "B"}
    assert (await app.snapshot()).members[BOB].nick == "B"
    await app.call("update_my_guild_member", BOB, {"nick": None}, guild_id=GUILD)
    app.take_events()
    # Without the permission the nickname stays. The bio needs no permission.
    body = {"permissions": str(P.VIEW_CHANNEL)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=GUILD)
    app.take_events()
    for name in ("update_my_guild_member", "update_my_nick"):
        await app.expect_error(MISSING_PERMISSIONS, name, BOB, {"nick": "x"}, guild_id=GUILD)
    await app.call("update_my_guild_member", BOB, {"bio": ""}, guild_id=GUILD)
    assert (await app.snapshot()).members[BOB].bio is None


async def test_unsupported_fields_are_named_in_the_error(app: AppHarness) -> None:
    body, name = {"target_application_id": "5"}, "create_channel_invite"
    error = await app.expect_error(FEATURE_DISABLED, name, ANN, body, channel_id=TEXT)
    assert list(error.extra["errors"]) == list(body)
    where = {"guild_id": GUILD, "user_id": 5}
    await app.expect_error(BOTS_ONLY, "add_guild_member", ANN, {"access_token": "x"}, **where)


# The audit log


async def log(app: AppHarness, who: int = ANN, **query: Any) -> Any:
    requested = {key: str(value) for key, value in query.items()}
    return await app.call("list_guild_audit_log_entries", who, query=requested, guild_id=GUILD)


async def test_the_audit_log_is_read(app: AppHarness) -> None:
    for index in range(3):
        app.clock.seconds += 1
        where = {"guild_id": GUILD, "user_id": BOB}
        await app.call("update_guild_member", ANN, {"nick": f"b{index}"}, reason="why", **where)
    app.clock.seconds += 1
    await app.call("update_channel", CAT, {"topic": "x"}, channel_id=TEXT)
    whole = await log(app)
    entries = whole["audit_log_entries"]
    assert [entry["action_type"] for entry in entries] == [11, 24, 24, 24]
    assert [user["username"] for user in whole["users"]] == ["ann", "bob", "cat"]
    assert entries[1]["reason"] == "why"
    assert {name for name, value in whole.items() if not value} == {
        "integrations",
        "webhooks",
        "guild_scheduled_events",
        "threads",
        "application_commands",
        "auto_moderation_rules",
    }
    ids = [int(entry["id"]) for entry in entries]

    async def found(**query: Any) -> list[int]:
        return [int(entry["id"]) for entry in (await log(app, **query))["audit_log_entries"]]

    assert await found(limit=1) == ids[:1]
    assert await found(before=ids[1]) == ids[2:]
    # With `after`, the oldest entry comes first.
    assert await found(after=ids[3]) == [ids[2], ids[1], ids[0]]
    assert await found(after=0, limit=1) == [ids[3]]
    assert await found(user_id=CAT) == ids[:1]
    assert await found(action_type=24) == ids[1:]
    assert await found(target_id=TEXT) == ids[:1]
    assert await found(target_id=TEXT, user_id=ANN) == []
    app.take_events()
    await app.expect_error(
        MISSING_PERMISSIONS, "list_guild_audit_log_entries", BOB, query={}, guild_id=GUILD
    )


# Voice


async def test_voice_state_calls_fail_for_members_who_are_not_in_voice(app: AppHarness) -> None:
    where = {"guild_id": GUILD}
    await app.expect_error(UNKNOWN_VOICE_STATE, "get_self_voice_state", BOB, **where)
    await app.expect_error(UNKNOWN_VOICE_STATE, "get_voice_state", BOB, user_id=ANN, **where)
    for body in ({}, {"suppress": True}):
        await app.expect_error(UNKNOWN_VOICE_STATE, "update_self_voice_state", BOB, body, **where)
        await app.expect_error(
            UNKNOWN_VOICE_STATE, "update_voice_state", BOB, body, user_id=ANN, **where
        )
