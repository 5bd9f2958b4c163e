"""Bans: who can ban, bulk bans, and deletion of recent messages."""

import asyncio
from typing import Any
from unittest.mock import AsyncMock

import msgspec
import pytest

from hearth.actions.guilds.bans import BanSweeps, resume_ban_sweeps
from hearth.core.errors import (
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    NOBODY_BANNED,
    SHUTTING_DOWN,
    UNKNOWN_BAN,
    UNKNOWN_USER,
    ApiError,
)
from hearth.core.guilds.members import Member
from hearth.core.outbox import OutboxEntry
from hearth.core.permissions import P
from hearth.core.users.models import User
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness

DAN = 1004
DAY_S = 24 * 3600


async def ban(app: AppHarness, who: int, user: int, **body: int) -> None:
    await app.call("ban_user_from_guild", who, body, guild_id=GUILD, user_id=user, reason="spam")


async def swept(app: AppHarness) -> None:
    """Wait until the messages of banned users are deleted."""
    for task in asyncio.all_tasks():
        if task.get_name() == "ban-sweep":
            await task
    await asyncio.sleep(0)


async def mods(app: AppHarness, permissions: int) -> None:
    body = {"permissions": str(permissions)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    app.take_events()


async def test_a_banned_member_can_return_after_an_unban(app: AppHarness) -> None:
    await ban(app, ANN, BOB)
    assert app.take_events() == [
        "GUILD_MEMBER_REMOVE",
        "GUILD_BAN_ADD",
        "GUILD_AUDIT_LOG_ENTRY_CREATE",
    ]
    assert BOB not in (await app.snapshot()).members
    await app.expect_error(MISSING_ACCESS, "get_channel", BOB, channel_id=TEXT)
    where = {"guild_id": GUILD, "user_id": BOB}
    result = await app.call("get_guild_ban", ANN, **where)
    assert (result["user"]["username"], result["reason"]) == ("bob", "spam")
    assert await app.call("list_guild_bans", ANN, guild_id=GUILD) == [result]
    entry = (await app.leader.metadata.audit_entries(GUILD, 1))[0]
    assert (entry.action_type, entry.target_id, entry.reason) == (22, BOB, "spam")
    await ban(app, ANN, BOB)
    assert app.take_events() == []
    await app.call("unban_user_from_guild", ANN, **where)
    assert app.take_events() == [
        "GUILD_BAN_REMOVE",
        "USER_CASES_UPDATE",
        "GUILD_AUDIT_LOG_ENTRY_CREATE",
    ]
    await app.expect_error(UNKNOWN_BAN, "get_guild_ban", ANN, **where)
    await app.expect_error(UNKNOWN_BAN, "unban_user_from_guild", ANN, **where)


async def test_the_audit_log_names_the_period_whose_messages_are_deleted(app: AppHarness) -> None:
    week = {"delete_message_days": 7}
    await app.call("ban_user_from_guild", ANN, week, guild_id=GUILD, user_id=BOB)
    many = {"user_ids": [str(CAT)], "delete_message_seconds": 3600}
    await app.call("bulk_ban_users_from_guild", ANN, many, guild_id=GUILD)
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    hour, week = (entry["options"] for entry in log["audit_log_entries"][:2])
    assert hour == {"delete_message_seconds": "3600"}
    assert week == {"delete_message_seconds": "604800"}


async def test_users_who_are_not_members_can_be_banned(app: AppHarness) -> None:
    await app.leader.save([User(id=DAN, username="dan")])
    await ban(app, ANN, DAN)
    assert app.take_events() == ["GUILD_BAN_ADD", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert app.entry.user(DAN).username == "dan"
    await app.expect_error(
        UNKNOWN_USER, "ban_user_from_guild", ANN, {}, guild_id=GUILD, user_id=999
    )


async def test_only_members_of_lower_rank_can_be_banned(app: AppHarness) -> None:
    await mods(app, P.BAN_MEMBERS | P.MANAGE_GUILD)
    for user in (ANN, CAT):
        await app.expect_error(
            MISSING_PERMISSIONS, "ban_user_from_guild", CAT, {}, guild_id=GUILD, user_id=user
        )
    await ban(app, CAT, BOB)
    await mods(app, P.BAN_MEMBERS)
    # Bulk bans need MANAGE_GUILD too.
    wish = {"user_ids": [BOB]}
    await app.expect_error(
        MISSING_PERMISSIONS, "bulk_ban_users_from_guild", CAT, wish, guild_id=GUILD
    )


async def test_bulk_bans(app: AppHarness) -> None:
    await mods(app, P.BAN_MEMBERS | P.MANAGE_GUILD)
    await app.leader.save([User(id=DAN, username="dan")])
    wish = {"user_ids": [DAN, BOB, ANN, CAT, 999, BOB]}
    done = await app.call("bulk_ban_users_from_guild", CAT, wish, guild_id=GUILD)
    assert done == {
        "banned_users": [str(DAN), str(BOB)],
        "failed_users": [str(ANN), str(CAT), "999"],
    }
    assert [name for name in app.take_events() if name.startswith("GUILD_BAN")] == [
        "GUILD_BAN_ADD"
    ] * 2
    await app.expect_error(NOBODY_BANNED, "bulk_ban_users_from_guild", CAT, wish, guild_id=GUILD)
    wish = {"user_ids": list(range(201))}
    with pytest.raises(ApiError):
        await app.call("bulk_ban_users_from_guild", CAT, wish, guild_id=GUILD)


async def test_pages_of_bans(app: AppHarness) -> None:
    users = [User(id=5000 + i, username=f"p{i}") for i in range(5)]
    await app.leader.save(users)
    wish = {"user_ids": [user.id for user in users]}
    await app.call("bulk_ban_users_from_guild", ANN, wish, guild_id=GUILD)

    async def page(**query: int) -> list[int]:
        requested = {name: str(value) for name, value in query.items()}
        bans = await app.call("list_guild_bans", ANN, query=requested, guild_id=GUILD)
        return [int(ban["user"]["id"]) for ban in bans]

    assert await page() == [5000, 5001, 5002, 5003, 5004]
    assert await page(limit=2) == [5000, 5001]
    assert await page(after=5001, limit=2) == [5002, 5003]
    assert await page(before=5003, limit=2) == [5001, 5002]
    assert await page(before=5003, after=5003, limit=1) == [5002]


async def say(app: AppHarness, who: int, channel: int = TEXT) -> int:
    app.clock.seconds += 60
    sent = await app.call("create_message", who, {"content": "x"}, channel_id=channel)
    return int(sent["id"])


async def left(app: AppHarness, channel: int = TEXT) -> list[int]:
    page = await app.call("list_messages", ANN, query={"limit": "100"}, channel_id=channel)
    return [int(message["id"]) for message in reversed(page)]


async def test_a_ban_deletes_recent_messages(app: AppHarness) -> None:
    old = await say(app, BOB)
    app.clock.seconds += 2 * DAY_S
    anns = [await say(app, ANN) for _ in range(3)]
    for _ in range(3):
        await say(app, BOB)
    app.take_events()
    await ban(app, ANN, BOB, delete_message_seconds=DAY_S)
    await swept(app)
    assert await left(app) == [old, *anns]
    # Days are the old parameter. Seconds override them.
    await ban(app, ANN, BOB, delete_message_days=7, delete_message_seconds=0)
    await swept(app)
    assert await left(app) == [old, *anns]
    await ban(app, ANN, BOB, delete_message_days=7)
    await swept(app)
    assert await left(app) == anns


async def test_a_ban_deletes_messages_in_every_page_and_channel(app: AppHarness) -> None:
    await app.call("add_guild_member_role", ANN, guild_id=GUILD, user_id=BOB, role_id=MODS)
    for _ in range(130):
        await say(app, BOB)
    kept = await say(app, ANN)
    await say(app, BOB, HIDDEN)
    app.take_events()
    await ban(app, ANN, BOB, delete_message_seconds=7 * DAY_S)
    await swept(app)
    # Each page sends one event per channel to those who see the channel.
    assert app.take_events().count("MESSAGE_DELETE_BULK") == 3
    assert await left(app) == [kept]
    assert await left(app, HIDDEN) == []


@pytest.mark.parametrize("body", [{"delete_message_seconds": 604_801}, {"delete_message_days": 8}])
async def test_a_ban_deletes_messages_of_at_most_a_week(
    app: AppHarness, body: dict[str, int]
) -> None:
    with pytest.raises(ApiError) as caught:
        await ban(app, ANN, BOB, **body)
    assert list(caught.value.extra["errors"]) == list(body)


async def test_deleting_messages_of_banned_users_continues_after_a_crash(app: AppHarness) -> None:
    for channel in (TEXT, TEXT):
        await say(app, BOB, channel)
    kept = await say(app, ANN)
    log, reached = app.leader.log, asyncio.Event()
    page = log.page

    async def held(*args: Any, **more: Any) -> list[bytes]:
        reached.set()
        await asyncio.Event().wait()
        return []

    log.page = held
    await ban(app, ANN, BOB, delete_message_seconds=DAY_S)
    # The pending deletion is saved together with the ban.
    (entry,) = await app.leader.metadata.outbox_entries()
    (sweep,) = msgspec.msgpack.decode(entry.body, type=BanSweeps).sweeps
    await app.leader.write([sweep], [entry])  # As earlier versions stored it.
    assert (sweep.guild_id, sweep.user_id) == (GUILD, BOB)
    await reached.wait()
    for task in asyncio.all_tasks():
        if task.get_name() == "ban-sweep":
            task.cancel()
    log.page = page
    assert len(await left(app)) == 3
    # If the user is unbanned before it runs, their new messages stay.
    await app.call("unban_user_from_guild", ANN, guild_id=GUILD, user_id=BOB)
    await app.leader.save([Member(guild_id=GUILD, user_id=BOB, joined_at_ms=1)], aggregate_id=GUILD)
    new = await say(app, BOB)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(log, "page", AsyncMock(side_effect=ApiError(SHUTTING_DOWN)))
        with pytest.raises(ApiError):  # The job must learn of an outage, so that it retries.
            await resume_ban_sweeps(app.leader)
    await resume_ban_sweeps(app.leader)
    assert await left(app) == [kept, new]
    assert await app.leader.metadata.ban_sweeps() == []


async def test_a_finished_deletion_is_removed_from_the_journal(app: AppHarness) -> None:
    directory, commit = app.leader.metadata, app.leader.metadata.commit
    kept: list[Any] = []

    async def watched(save: list[Any], delete: list[Any]) -> None:
        kept.extend(item for item in save if isinstance(item, OutboxEntry))
        await commit(save, delete)

    directory.commit = watched
    await say(app, BOB)
    # The second call bans a user who is banned already.
    for number in (1, 2):
        await ban(app, ANN, BOB, delete_message_seconds=DAY_S)
        await swept(app)
        assert len(kept) == number
        await app.leader.tasks.wait("outbox-delete")
        assert await directory.outbox_entries() == []
    await ban(app, ANN, BOB)
    assert len(kept) == 2
