"""Installed bots: their role, removal, and the cap at the installer's permissions."""

import asyncio
import json
from typing import Any

import pytest

from hearth.actions.webhooks import crossposts
from hearth.core.errors import (
    BANNED,
    INVALID_FORM,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    OAUTH2_REFUSED,
    UNKNOWN_APPLICATION,
    UNKNOWN_INTEGRATION,
    USERS_ONLY,
)
from hearth.core.guilds.roles import Role
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import (
    ALL_PERMISSIONS,
    P,
    explain_access,
    has_message_access,
    resolve_permissions,
)
from hearth.core.serialization import encode, timestamp
from hearth.core.visibility import message_access, visible_channels
from hearth.runtime.dispatch import dispatch_operation
from tests.conformance.facts import response_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.oauth import (
    APP,
    NO_TOKEN,
    add_bot,
    authorize,
    authorize_params,
    create_application,
    let_mods_manage,
    obtain_tokens,
    token_form,
)

AUDIT = "GUILD_AUDIT_LOG_ENTRY_CREATE"
YES = {"authorize": True, "guild_id": GUILD}
HERE: dict[str, Any] = {"guild_id": GUILD}


async def role_of_bot(app: AppHarness) -> Role | None:
    roles = (await app.snapshot()).roles.values()
    return next((role for role in roles if role.bot_id == APP), None)


async def test_adding_a_bot_creates_its_role_and_integration(app: AppHarness) -> None:
    await create_application(app)
    query = authorize_params(
        "bot+applications.commands", permissions=P.KICK_MEMBERS | P.BAN_MEMBERS
    )
    await authorize(app, ANN, query, guild_id=GUILD, permissions=P.KICK_MEMBERS)
    added = ["GUILD_ROLE_CREATE", "GUILD_MEMBER_ADD", "INTEGRATION_CREATE"]
    (event,) = [e for commit in app.commits for e in commit.events if e.name == added[-1]]
    result = json.loads(encode(event.data(await app.entry.load_aggregate(GUILD))))
    assert result.pop("guild_id") == str(GUILD)
    assert response_errors("list_guild_integrations", [result]) == []
    assert app.take_events() == [*added, "GUILD_INTEGRATIONS_UPDATE", AUDIT, AUDIT, AUDIT]
    role = await role_of_bot(app)
    assert role is not None
    assert (role.managed, role.permissions) == (True, P.KICK_MEMBERS)
    assert (await app.snapshot()).members[APP].roles == (role.id,)
    listed = await app.call("list_guild_integrations", ANN, **HERE)
    assert response_errors("list_guild_integrations", listed) == []
    assert [(item["id"], item["user"]["id"]) for item in listed] == [(str(APP), str(ANN))]

    await authorize(app, ANN, authorize_params("bot"), guild_id=GUILD, permissions=0)
    assert app.take_events() == []
    await add_bot(app, ANN, P.BAN_MEMBERS)
    assert app.take_events() == ["GUILD_ROLE_UPDATE", "GUILD_INTEGRATIONS_UPDATE", AUDIT]


async def test_users_give_only_what_they_have(app: AppHarness) -> None:
    await create_application(app)
    await let_mods_manage(app)
    name = "answer_oauth2_request"
    await app.expect_error(MISSING_PERMISSIONS, name, BOB, YES, query=authorize_params("bot"))
    await app.expect_error(
        MISSING_PERMISSIONS, name, CAT, YES, query=authorize_params("bot", permissions=8)
    )
    for who, names in ((BOB, []), (CAT, ["Den"])):
        result = await app.call("get_oauth2_request", who, query=authorize_params("bot"))
        assert [guild["name"] for guild in result["guilds"]] == names
    await add_bot(app, ANN, P.BAN_MEMBERS | P.MANAGE_MESSAGES)
    await add_bot(app, CAT, 0)
    role = await role_of_bot(app)
    assert role is not None
    assert role.permissions == P.BAN_MEMBERS


async def test_private_and_banned_bots_are_not_added(app: AppHarness) -> None:
    await create_application(app, bot_public=False)
    await let_mods_manage(app)
    await app.expect_error(INVALID_FORM, "get_oauth2_request", CAT, query=authorize_params("bot"))
    await app.expect_error(
        INVALID_FORM, "answer_oauth2_request", CAT, YES, query=authorize_params("bot")
    )
    await app.call("ban_user_from_guild", ANN, user_id=APP, **HERE)
    app.take_events()
    await app.expect_error(BANNED, "answer_oauth2_request", ANN, YES, query=authorize_params("bot"))


async def test_a_bot_that_requires_the_code_joins_at_the_exchange(app: AppHarness) -> None:
    await create_application(app, bot_require_code_grant=True)
    await let_mods_manage(app)
    await app.expect_error(
        INVALID_FORM, "answer_oauth2_request", ANN, YES, query=authorize_params("bot")
    )
    query = authorize_params("bot identify", response_type="code", permissions=P.MANAGE_MESSAGES)
    cats, anns = [await authorize(app, who, query, guild_id=GUILD) for who in (CAT, ANN)]
    assert APP not in (await app.snapshot()).members
    await app.call("delete_guild_member_role", ANN, user_id=CAT, role_id=MODS, **HERE)
    app.take_events()
    late = token_form("authorization_code", code=cats["code"])
    await app.expect_error(OAUTH2_REFUSED, "create_oauth2_token", NO_TOKEN, late)
    created = await app.call("create_oauth2_token", NO_TOKEN, late | {"code": anns["code"]})
    assert created["guild"]["id"] == anns["guild_id"] == str(GUILD)
    assert APP in (await app.snapshot()).members


@pytest.mark.parametrize(
    ("name", "who"),
    [
        ("delete_guild_integration", ANN),
        ("delete_guild_member", ANN),
        ("ban_user_from_guild", ANN),
        ("leave_guild", APP),
    ],
)
async def test_a_bot_leaves_with_its_belongings(app: AppHarness, name: str, who: int) -> None:
    await create_application(app)
    await add_bot(app, ANN, P.KICK_MEMBERS)
    role = await role_of_bot(app)
    assert role is not None
    at: dict[str, Any] = {"channel_id": TEXT, "overwrite_id": role.id}
    await app.call("set_channel_permission_overwrite", ANN, {"type": 0, "allow": 64}, **at)
    await obtain_tokens(app, ANN, "webhook.incoming", webhook_channel_id=TEXT)
    app.take_events()
    await app.call(name, who, user_id=APP, integration_id=APP, **HERE)
    gone = {"GUILD_MEMBER_REMOVE", "GUILD_ROLE_DELETE", "INTEGRATION_DELETE", "CHANNEL_UPDATE"}
    assert gone <= {*app.take_events()}
    for snapshot in (await app.snapshot(), await app.leader.metadata.guild(GUILD)):
        assert snapshot is not None
        assert (snapshot.integrations, snapshot.channels[TEXT].overwrites) == ({}, ())
        assert APP not in snapshot.members
        assert snapshot.webhooks == {}
        assert role.id not in snapshot.roles
    await app.expect_error(UNKNOWN_INTEGRATION, "get_guild_bot", BOB, user_id=APP, **HERE)


async def test_a_webhook_needs_the_permission_in_its_channel(app: AppHarness) -> None:
    await create_application(app)
    await let_mods_manage(app, P.MANAGE_WEBHOOKS)
    query, name = (
        authorize_params("webhook.incoming", response_type="code"),
        "answer_oauth2_request",
    )
    await app.expect_error(INVALID_FORM, name, CAT, YES, query=query)
    await app.expect_error(
        MISSING_PERMISSIONS, name, BOB, YES | {"webhook_channel_id": TEXT}, query=query
    )
    assert (await app.call("get_oauth2_request", BOB, query=query))["guilds"] == []
    (choice,) = (await app.call("get_oauth2_request", CAT, query=query))["guilds"]
    assert [channel["name"] for channel in choice["channels"]] == ["text", "hidden"]
    created = (await obtain_tokens(app, CAT, "webhook.incoming", webhook_channel_id=HIDDEN))[
        "webhook"
    ]
    assert (created["channel_id"], created["application_id"]) == (str(HIDDEN), str(APP))
    assert created["url"].endswith(created["token"])


async def test_commands_without_a_bot_end_with_their_application(app: AppHarness) -> None:
    await create_application(app)
    await authorize(app, ANN, authorize_params("applications.commands"), guild_id=GUILD)
    assert APP not in (await app.snapshot()).members
    (listed,) = await app.call("list_guild_integrations", ANN, **HERE)
    assert listed["scopes"] == ["applications.commands"]
    await dispatch_operation(app.entry, OPERATIONS["erase_user"], SYSTEM, {"user_id": APP})
    assert await app.call("list_guild_integrations", ANN, **HERE) == []
    assert (await app.snapshot()).integrations == {}


async def test_a_role_that_an_earlier_version_kept_gives_nothing(app: AppHarness) -> None:
    await create_application(app)
    old = Role(
        id=2100, guild_id=GUILD, name="x", permissions=ALL_PERMISSIONS, managed=True, bot_id=APP
    )
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=[old])
    await authorize(app, ANN, authorize_params("bot"), guild_id=GUILD)
    role = await role_of_bot(app)
    assert role is not None
    assert (role.id, role.permissions) == (old.id, 0)


# The cap


async def capped_administrator(app: AppHarness) -> None:
    """Let Cat add a bot that Ann then makes an administrator above Cat."""
    await create_application(app)
    await let_mods_manage(app, P.KICK_MEMBERS)
    await add_bot(app, CAT, P.MANAGE_MESSAGES)
    role = await role_of_bot(app)
    assert role is not None
    await app.call("update_guild_role", ANN, {"permissions": 8}, role_id=role.id, **HERE)
    await app.call("bulk_update_guild_roles", ANN, [{"id": role.id, "position": 9}], **HERE)
    app.take_events()


async def readable(app: AppHarness) -> set[int]:
    """Return the channels that the bot reads, after comparing the gateway's answer with REST's."""
    aggregate, snapshot = await app.entry.load_aggregate(GUILD), await app.snapshot()
    bot, views, now = snapshot.members[APP], aggregate.visibility, app.entry.wall_ms()
    assert views is not None
    seen = visible_channels(views, bot.roles, APP)
    bits = {
        id: resolve_permissions(snapshot, bot, item, now) for id, item in snapshot.channels.items()
    }
    assert {*views.ids(seen)} == {id for id in bits if bits[id] & P.VIEW_CHANNEL}
    found = {
        id for id in bits if has_message_access(snapshot, bot, snapshot.channels[id], bits[id])
    }
    assert {*views.ids(message_access(views, bot.roles, APP, seen))} == found
    return found


async def test_a_capped_bot_follows_the_user_who_added_it(app: AppHarness) -> None:
    await capped_administrator(app)
    closed = [{"id": GUILD, "type": 0, "deny": P.CONNECT}]
    wish = {"name": "voice", "type": 2, "permission_overwrites": closed}
    await app.call("create_guild_channel", ANN, wish, **HERE)
    voice = await app.call("create_guild_channel", ANN, {"name": "open", "type": 2}, **HERE)
    everywhere = {TEXT, HIDDEN, int(voice["id"])}
    app.take_events()
    assert await readable(app) == everywhere
    await app.expect_error(MISSING_PERMISSIONS, "ban_user_from_guild", APP, user_id=BOB, **HERE)
    await app.expect_error(MISSING_PERMISSIONS, "delete_guild_member", APP, user_id=CAT, **HERE)
    result = await app.call("get_guild_bot", BOB, user_id=APP, **HERE)
    assert int(result["withheld"]) & P.BAN_MEMBERS
    assert int(result["permissions"]) & P.KICK_MEMBERS

    timeout = {"communication_disabled_until": timestamp(app.leader.wall_ms() + 1000)}
    await app.call("update_guild_member", ANN, timeout, user_id=CAT, **HERE)
    app.take_events()
    assert await readable(app) == everywhere
    await app.expect_error(
        MISSING_PERMISSIONS, "create_message", APP, {"content": "x"}, channel_id=TEXT
    )
    app.clock.seconds += 2

    await app.call("delete_guild_member_role", ANN, user_id=CAT, role_id=MODS, **HERE)
    assert await readable(app) == everywhere - {HIDDEN}
    await app.call("leave_guild", CAT, **HERE)
    app.take_events()
    assert await readable(app) == set()
    await app.expect_error(MISSING_ACCESS, "list_messages", APP, channel_id=TEXT)
    assert (await app.call("get_guild_bot", BOB, user_id=APP, **HERE))["stranded"]
    snapshot = await app.snapshot()
    because = explain_access(snapshot, snapshot.members[APP], None, P.KICK_MEMBERS, 0)
    assert "the person who added" in because[-2]

    await authorize(app, ANN, authorize_params("applications.commands"), guild_id=GUILD)
    assert await readable(app) == set()
    await authorize(app, ANN, authorize_params("bot"), guild_id=GUILD)
    assert "INTEGRATION_UPDATE" in app.take_events()
    assert await readable(app) == {*(await app.snapshot()).channels}


async def test_the_cap_reaches_the_webhooks_that_a_bot_created(app: AppHarness) -> None:
    await capped_administrator(app)
    await let_mods_manage(app, P.MANAGE_WEBHOOKS)
    created = await app.call("create_webhook", APP, {"name": "Relay"}, channel_id=TEXT)
    at: dict[str, Any] = {"webhook_id": int(created["id"]), "webhook_token": created["token"]}
    await app.call("execute_webhook", NO_TOKEN, {"content": "x"}, **at)
    await let_mods_manage(app)
    await app.expect_error(MISSING_PERMISSIONS, "execute_webhook", NO_TOKEN, {"content": "x"}, **at)


async def test_the_cap_reaches_the_channels_that_a_bot_followed(app: AppHarness) -> None:
    await capped_administrator(app)
    await let_mods_manage(app, P.MANAGE_WEBHOOKS)
    news = await app.call("create_guild_channel", ANN, {"name": "news", "type": 5}, **HERE)
    at: dict[str, Any] = {"channel_id": int(news["id"])}
    await app.call("follow_channel", APP, {"webhook_channel_id": TEXT}, **at)
    for text in ("within", "beyond"):
        created = await app.call("create_message", ANN, {"content": text}, **at)
        await app.call("crosspost_message", ANN, message_id=int(created["id"]), **at)
        await app.run_job(crossposts.step)
        await let_mods_manage(app)
    assert (await app.call("list_messages", ANN, channel_id=TEXT))[0]["content"] == "within"


async def test_a_bot_rests_from_commands_until_somebody_takes_it_over(app: AppHarness) -> None:
    await capped_administrator(app)
    wish = {"name": "ping", "description": "Pong"}
    created = await app.call("create_application_command", APP, wish, application_id=APP)
    data = {"id": created["id"], "version": created["version"]}
    run = {"type": 2, "application_id": APP, "channel_id": TEXT, "data": data}
    await app.call("ban_user_from_guild", ANN, user_id=CAT, **HERE)
    app.take_events()
    await app.expect_error(UNKNOWN_APPLICATION, "create_interaction", BOB, run)
    await app.call("take_over_guild_bot", ANN, user_id=APP, **HERE)
    await app.call("create_interaction", BOB, run)
    await asyncio.sleep(0)
    assert "INTERACTION_CREATE" in app.take_events()


async def test_a_capped_bot_gets_no_commands_from_channels_beyond_the_cap(app: AppHarness) -> None:
    await capped_administrator(app)
    wish = {"name": "ping", "description": "Pong"}
    created = await app.call("create_application_command", APP, wish, application_id=APP)
    data = {"id": created["id"], "version": created["version"]}
    run = {"type": 2, "application_id": APP, "channel_id": HIDDEN, "data": data}
    await app.call("create_interaction", ANN, run)
    await app.call("delete_guild_member_role", ANN, user_id=CAT, role_id=MODS, **HERE)
    app.take_events()
    await app.expect_error(MISSING_ACCESS, "create_interaction", ANN, run)


async def test_a_stranded_bot_can_only_leave(app: AppHarness) -> None:
    await capped_administrator(app)
    await app.call("leave_guild", CAT, **HERE)
    app.take_events()
    await app.expect_error(MISSING_ACCESS, "list_guild_members", APP, **HERE)
    await app.call("leave_guild", APP, **HERE)
    assert APP not in (await app.snapshot()).members


async def test_the_cap_outlasts_the_account(app: AppHarness) -> None:
    await capped_administrator(app)
    await dispatch_operation(app.entry, OPERATIONS["erase_user"], SYSTEM, {"user_id": CAT})
    stored = await app.leader.metadata.guild(GUILD)
    assert stored is not None
    assert resolve_permissions(stored, stored.members[APP], None, 0) == 0
    await app.call("take_over_guild_bot", ANN, user_id=APP, **HERE)
    assert await readable(app) == {TEXT, HIDDEN}
    app.take_events()
    await app.expect_error(USERS_ONLY, "take_over_guild_bot", APP, user_id=APP, **HERE)


async def test_a_capped_bot_counts_no_private_threads_beyond_the_cap(app: AppHarness) -> None:
    await capped_administrator(app)
    for members in ([APP], [APP], [APP, CAT]):
        created = await app.call("create_thread", ANN, {"name": "t", "type": 12}, channel_id=TEXT)
        for user_id in members:
            await app.call("add_thread_member", ANN, channel_id=int(created["id"]), user_id=user_id)
    found = await app.call("thread_search", APP, query={"limit": "1"}, channel_id=TEXT)
    assert (len(found["threads"]), found["total_results"], found["has_more"]) == (1, 1, False)
