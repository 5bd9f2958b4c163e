"""Guilds: creating, changing, leaving, transferring and deleting."""

import asyncio
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.errors import (
    CANNOT_DELETE_CHANNEL,
    INVALID_FORM,
    INVALID_GUILD,
    MAX_GUILDS,
    MISSING_PERMISSIONS,
    SHUTTING_DOWN,
    UNKNOWN_CHANNEL,
    UNKNOWN_GUILD,
    UNKNOWN_MEMBER,
    ApiError,
)
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.permissions import P
from hearth.core.users.auth.models import DISABLED, SUSPENDED, Account
from hearth.core.users.models import User
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.ownership import proof

STRANGER = 1004
CHANGED = ["GUILD_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]


async def change(app: AppHarness, who: int = ANN, **body: Any) -> Any:
    return await app.call("update_guild", who, body, guild_id=GUILD)


async def wrong(app: AppHarness, **body: Any) -> dict[str, str]:
    """Return the first error code of each rejected field."""
    error = await app.expect_error(INVALID_FORM, "update_guild", ANN, body, guild_id=GUILD)
    return {name: leaf["_errors"][0]["code"] for name, leaf in error.extra["errors"].items()}


async def mods(app: AppHarness, permissions: int) -> None:
    body = {"permissions": str(permissions)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    app.take_events()


async def test_every_field_can_be_changed_and_cleared(app: AppHarness) -> None:
    voice = await app.call("create_guild_channel", ANN, {"name": "v", "type": 2}, guild_id=GUILD)
    app.take_events()
    wish = {
        "name": "Forest",
        "description": "trees",
        "verification_level": 2,
        "default_message_notifications": 1,
        "explicit_content_filter": 2,
        "preferred_locale": "de",
        "afk_timeout": 60,
        "afk_channel_id": voice["id"],
        "system_channel_id": str(TEXT),
        "system_channel_flags": 5,
        "rules_channel_id": str(TEXT),
        "public_updates_channel_id": str(HIDDEN),
        "safety_alerts_channel_id": str(HIDDEN),
        "premium_progress_bar_enabled": True,
    }
    changed = await change(app, **wish)
    assert {name: changed[name] for name in wish} == wish
    assert app.take_events() == CHANGED
    await change(app, **wish, region="rotterdam")
    assert app.take_events() == []
    assert await app.call("get_guild", BOB, guild_id=GUILD) == changed
    cleared = await change(app, **dict.fromkeys(set(wish) - {"name"}))
    fresh = {
        "verification_level": 0,
        "default_message_notifications": 0,
        "explicit_content_filter": 0,
        "preferred_locale": "en-US",
        "afk_timeout": 300,
        "system_channel_flags": 0,
        "premium_progress_bar_enabled": False,
    }
    assert {name: cleared[name] for name in wish if name != "name"} == {
        **dict.fromkeys(set(wish) - {"name"}),
        **fresh,
    }
    await app.snapshot()


async def test_the_audit_log_records_changes(app: AppHarness) -> None:
    await change(app, name="Forest", system_channel_id=TEXT)
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    (entry,) = log["audit_log_entries"]
    assert (entry["action_type"], entry["target_id"]) == (1, str(GUILD))
    assert entry["changes"] == [
        {"key": "name", "old_value": "Den", "new_value": "Forest"},
        {"key": "system_channel_id", "new_value": str(TEXT)},
    ]


async def test_invalid_guild_settings_are_rejected(app: AppHarness) -> None:
    assert await wrong(app, name="x", afk_timeout=5) == {
        "name": "BASE_TYPE_BAD_LENGTH",
        "afk_timeout": "BASE_TYPE_CHOICES",
    }
    assert await wrong(app, verification_level=9, preferred_locale="xx") == {
        "verification_level": "BASE_TYPE_CHOICES",
        "preferred_locale": "BASE_TYPE_CHOICES",
    }
    assert await wrong(app, afk_channel_id=TEXT, system_channel_id=999) == {
        "afk_channel_id": "CHANNEL_INVALID_TYPE",
        "system_channel_id": "CHANNEL_INVALID",
    }
    assert await wrong(app, features=["VERIFIED"]) == {"features": "BASE_TYPE_CHOICES"}


async def test_a_community_needs_channels_for_rules_and_updates(app: AppHarness) -> None:
    assert await wrong(app, features=["COMMUNITY"], rules_channel_id=TEXT) == {
        "public_updates_channel_id": "BASE_TYPE_REQUIRED"
    }
    await mods(app, P.MANAGE_GUILD | P.MANAGE_CHANNELS)
    wish = {
        "features": ["COMMUNITY"],
        "rules_channel_id": TEXT,
        "public_updates_channel_id": TEXT,
    }
    await app.expect_error(MISSING_PERMISSIONS, "update_guild", CAT, wish, guild_id=GUILD)
    assert (await change(app, **wish))["features"] == ["COMMUNITY"]
    app.take_events()
    assert await wrong(app, rules_channel_id=None) == {"rules_channel_id": "BASE_TYPE_REQUIRED"}
    await app.expect_error(CANNOT_DELETE_CHANNEL, "delete_channel", CAT, channel_id=TEXT)
    # Features that members cannot switch stay unchanged.
    paused = await change(app, CAT, features=["COMMUNITY", "INVITES_DISABLED"])
    assert paused["features"] == ["COMMUNITY", "INVITES_DISABLED"]
    plain = await change(app, features=[])
    assert (plain["features"], plain["rules_channel_id"]) == ([], None)
    await app.call("delete_channel", CAT, channel_id=TEXT)


async def test_deleting_a_channel_clears_guild_settings_that_use_it(app: AppHarness) -> None:
    names = ("system", "rules", "public_updates", "safety_alerts")
    wish = dict.fromkeys((f"{name}_channel_id" for name in names), TEXT)
    await change(app, **wish)
    await app.call("delete_channel", ANN, channel_id=TEXT)
    guild = await app.call("get_guild", BOB, guild_id=GUILD)
    assert [guild[name] for name in wish] == [None] * 4


async def test_members_get_a_preview_of_the_guild(app: AppHarness) -> None:
    await change(app, name="Forest", description="trees")
    guild = await app.call("get_guild", BOB, query={"with_counts": "true"}, guild_id=GUILD)
    app.take_events()
    preview = await app.call("get_guild_preview", BOB, guild_id=GUILD)
    assert (preview["name"], preview["description"]) == ("Forest", "trees")
    assert preview.items() <= guild.items()
    assert app.take_events() == []


async def test_a_preview_does_not_tell_strangers_that_a_guild_exists(app: AppHarness) -> None:
    for guild_id in (GUILD, GUILD + 1000):
        await app.expect_error(UNKNOWN_GUILD, "get_guild_preview", STRANGER, guild_id=guild_id)


async def test_only_the_owner_can_transfer_a_guild(app: AppHarness) -> None:
    await mods(app, P.ADMINISTRATOR)
    wish = {"owner_id": str(CAT)}
    await app.expect_error(MISSING_PERMISSIONS, "update_guild", CAT, wish, guild_id=GUILD)
    await app.expect_error(MISSING_PERMISSIONS, "update_guild", BOB, {"name": "xx"}, guild_id=GUILD)
    await app.expect_error(UNKNOWN_MEMBER, "update_guild", ANN, {"owner_id": "5"}, guild_id=GUILD)
    assert (await change(app, owner_id=str(CAT), **await proof(app.leader)))["owner_id"] == str(CAT)
    assert app.take_events() == CHANGED
    await app.expect_error(MISSING_PERMISSIONS, "update_guild", ANN, {"name": "xx"}, guild_id=GUILD)
    await app.call("leave_guild", ANN, guild_id=GUILD)
    assert await app.leader.metadata.check() == []


async def test_bots_cannot_own_guilds(app: AppHarness) -> None:
    robot = User(id=1009, username="robot", bot=True)
    await app.leader.save([robot])
    await app.leader.save(
        [Member(guild_id=GUILD, user_id=1009, joined_at_ms=1)], aggregate_id=GUILD
    )
    assert await wrong(app, owner_id="1009") == {"owner_id": "USER_IS_BOT"}


@pytest.mark.parametrize("state", [DISABLED, SUSPENDED])
async def test_disabled_members_cannot_get_a_guild(app: AppHarness, state: int) -> None:
    await app.leader.write([Account(user_id=CAT, disabled=state)])
    assert await wrong(app, owner_id=str(CAT)) == {"owner_id": "USER_IS_DISABLED"}
    await app.leader.write([Account(user_id=CAT)])
    body = {"owner_id": str(CAT)} | await proof(app.leader)
    assert (await app.call("update_guild", ANN, body, guild_id=GUILD))["owner_id"] == str(CAT)


async def test_members_can_leave_but_the_owner_cannot(app: AppHarness) -> None:
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert app.take_events() == ["GUILD_MEMBER_REMOVE"]
    await app.expect_error(INVALID_GUILD, "leave_guild", ANN, guild_id=GUILD)
    assert list((await app.snapshot()).members) == [ANN, CAT]


@pytest.mark.parametrize("name", ["delete_guild", "delete_guild_by_post"])
async def test_deleting_a_guild_deletes_all_its_data(
    app: AppHarness, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    await app.call("create_message", BOB, {"content": "x"}, channel_id=TEXT)
    await app.call("create_channel_invite", ANN, {}, channel_id=TEXT)
    app.take_events()
    await mods(app, P.ADMINISTRATOR)
    await app.expect_error(MISSING_PERMISSIONS, name, CAT, guild_id=GUILD)
    # A call that waited for the lock no longer finds the guild.
    body = await proof(app.leader)
    is_committing, commit = asyncio.Event(), app.leader.commit

    async def commit_slowly(*arguments: Any, **options: Any) -> Any:
        is_committing.set()
        await asyncio.sleep(0.01)
        return await commit(*arguments, **options)

    monkeypatch.setattr(app.leader, "commit", commit_slowly)
    deletion = asyncio.create_task(app.call(name, ANN, body, guild_id=GUILD))
    await is_committing.wait()
    with pytest.raises(ApiError) as late:
        await app.call("update_channel", ANN, {"name": "late"}, channel_id=TEXT)
    assert late.value.error is UNKNOWN_CHANNEL
    assert await deletion is None
    await app.expect_error(UNKNOWN_GUILD, "get_guild", ANN, guild_id=GUILD)
    await app.expect_error(UNKNOWN_CHANNEL, "get_channel", ANN, channel_id=TEXT)
    assert await app.call("list_my_guilds", ANN, query={}) == []
    await app.call("erase_my_former_guild", ANN, body, guild_id=GUILD)
    for task_name in "follow-up", "purge-channels":
        await app.leader.tasks.wait(task_name)
    assert await app.log.channels() == []
    store = app.leader.metadata
    assert await store.guild_invites(GUILD) == []
    assert await store.check() == []
    assert GUILD not in app.entry.aggregates


async def found(app: AppHarness, who: int = BOB, **body: Any) -> Any:
    return await app.call("create_my_guild", who, {"name": "New", **body})


async def test_users_can_create_guilds(app: AppHarness) -> None:
    created = await found(app, verification_level=1, preferred_locale="fr")
    assert (created["name"], created["owner_id"]) == ("New", str(BOB))
    assert (created["verification_level"], created["preferred_locale"]) == (1, "fr")
    where = {"guild_id": int(created["id"])}
    assert await app.call("get_guild", BOB, **where) == created
    channels = await app.call("list_guild_channels", BOB, **where)
    assert [channel["type"] for channel in channels] == [4, 4, 0, 2]
    assert created["system_channel_id"] == channels[2]["id"]
    assert await app.leader.metadata.check() == []


async def test_a_guild_can_be_created_with_roles_and_channels(app: AppHarness) -> None:
    created = await found(
        app,
        roles=[
            {"id": 1, "name": "ignored", "permissions": str(P.VIEW_CHANNEL)},
            {"id": 2, "name": "crew", "permissions": "8", "hoist": True},
        ],
        channels=[
            {"id": 10, "name": "rooms", "type": 4},
            {
                "id": 11,
                "name": "talk",
                "parent_id": 10,
                "permission_overwrites": [
                    {"id": 1, "type": 0, "deny": str(P.SEND_MESSAGES)},
                    {"id": 2, "type": 0, "allow": str(P.SEND_MESSAGES)},
                ],
            },
            {"id": 12, "name": "rest", "type": 2},
        ],
        system_channel_id=11,
        afk_channel_id=12,
    )
    where = {"guild_id": int(created["id"])}
    everyone, team = created["roles"]
    assert (everyone["id"], everyone["name"]) == (created["id"], "@everyone")
    assert everyone["permissions"] == str(P.VIEW_CHANNEL)
    assert (team["name"], team["hoist"], team["position"]) == ("crew", True, 1)
    rooms, talk, rest = await app.call("list_guild_channels", BOB, **where)
    assert (talk["parent_id"], created["system_channel_id"]) == (rooms["id"], talk["id"])
    assert created["afk_channel_id"] == rest["id"]
    ids = [overwrite["id"] for overwrite in talk["permission_overwrites"]]
    assert ids == [everyone["id"], team["id"]]


async def test_placeholder_ids_must_refer_to_parts_of_the_request(app: AppHarness) -> None:
    with pytest.raises(ApiError) as caught:
        await found(
            app,
            channels=[
                {"name": "a", "parent_id": 7},
                {"name": "b", "permission_overwrites": [{"id": 5, "type": 0}]},
                {"name": "c", "permission_overwrites": [{"id": str(ANN), "type": 1}]},
            ],
        )
    assert list(caught.value.extra["errors"]["channels"]) == ["0", "1", "2"]
    with pytest.raises(ApiError) as caught:
        await found(app, channels=[{"id": 1, "name": "a"}], system_channel_id=2)
    assert list(caught.value.extra["errors"]) == ["system_channel_id"]


async def add_guilds(app: AppHarness, owner_id: int, count: int) -> None:
    entities: list[Any] = []
    for guild_id in range(50_000, 50_000 + count):
        entities += [
            Guild(id=guild_id, name="x", owner_id=owner_id),
            Role(id=guild_id, guild_id=guild_id, name="@everyone"),
            Member(guild_id=guild_id, user_id=owner_id, joined_at_ms=1),
        ]
    await app.leader.metadata.commit(entities, [])


async def test_a_user_can_be_in_a_hundred_guilds(app: AppHarness) -> None:
    await add_guilds(app, BOB, count=99)
    await app.expect_error(MAX_GUILDS, "create_my_guild", BOB, {"name": "New"})
    await app.leader.save([User(id=1004, username="dan")])
    created = await found(app, 1004)
    invite = await app.call(
        "create_channel_invite", 1004, {}, channel_id=int(created["system_channel_id"])
    )
    app.take_events()
    await app.expect_error(MAX_GUILDS, "accept_invite", BOB, code=invite["code"])


async def test_a_deleted_guild_does_not_count_toward_the_limit(app: AppHarness) -> None:
    await app.leader.save([User(id=1004, username="dan")])
    await add_guilds(app, 1004, count=100)
    invite = await app.call("create_channel_invite", ANN, {}, channel_id=TEXT)
    app.take_events()
    await app.expect_error(MAX_GUILDS, "accept_invite", 1004, code=invite["code"])
    await app.call("delete_guild", 1004, await proof(app.leader, 1004), guild_id=50_000)
    await app.call("accept_invite", 1004, code=invite["code"])


async def test_a_bot_can_create_ten_guilds(app: AppHarness) -> None:
    await app.leader.save([User(id=1009, username="robot", bot=True)])
    operation = OPERATIONS["create_my_guild"]
    assert operation.body is not None
    who = Principal(kind="bot", user_id=1009)
    for _ in range(10):
        app.clock.seconds += 3600
        await dispatch_operation(app.entry, operation, who, {}, operation.body(name="New"))
    app.clock.seconds += 3600
    with pytest.raises(ApiError) as caught:
        await dispatch_operation(app.entry, operation, who, {}, operation.body(name="New"))
    assert caught.value.error is MAX_GUILDS


async def test_a_stopping_server_finishes_commits_and_rejects_later_ones(app: AppHarness) -> None:
    """The caller is gone, as after a job was cancelled."""
    aggregate = await app.leader.load_aggregate(GUILD)
    renamed = replace(aggregate.snapshot.required_guild, name="Last")
    async with aggregate.call_state.lock:
        caller = asyncio.create_task(app.leader.commit(aggregate, save=[renamed]))
        await asyncio.sleep(0)
        caller.cancel()
        assert await app.leader.end_commits(60)
    assert aggregate.snapshot.required_guild.name == "Last"
    await app.expect_error(SHUTTING_DOWN, "update_guild", ANN, {"name": "Late"}, guild_id=GUILD)
    await app.expect_error(SHUTTING_DOWN, "create_message", ANN, {"content": "x"}, channel_id=TEXT)


async def test_each_guild_is_listed_in_one_shard(app: AppHarness) -> None:
    shards = [await app.call("list_my_guilds", ANN, query={"shard": n}) for n in range(16)]
    assert [n for n, guilds in enumerate(shards) if guilds] == [(GUILD >> 22) % 16]
