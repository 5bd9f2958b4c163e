"""Bots that people add: their role, their removal, and the cap at the person who added them."""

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
from hearth.core.models.roles import Role
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import ALL, P, explain, has_message_access, resolve
from hearth.core.visibility import message_access, sight
from hearth.core.wire import encode, timestamp
from hearth.world.gate import call
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House
from tests.actions.oauth import (
    APP,
    NOBODY,
    add_bot,
    answer,
    application,
    form,
    let_mods_manage,
    link,
    tokens,
)
from tests.conformance.facts import reply_faults

AUDIT = "GUILD_AUDIT_LOG_ENTRY_CREATE"
YES = {"authorize": True, "guild_id": GUILD}
HERE: dict[str, Any] = {"guild_id": GUILD}


async def role_of_bot(house: House) -> Role | None:
    roles = (await house.snapshot()).roles.values()
    return next((role for role in roles if role.bot_id == APP), None)


async def test_adding_a_bot_creates_its_role_and_integration(house: House) -> None:
    await application(house)
    query = link("bot+applications.commands", permissions=P.KICK_MEMBERS | P.BAN_MEMBERS)
    await answer(house, ANN, query, guild_id=GUILD, permissions=P.KICK_MEMBERS)
    added = ["GUILD_ROLE_CREATE", "GUILD_MEMBER_ADD", "INTEGRATION_CREATE"]
    (event,) = [e for commit in house.commits for e in commit.tell if e.name == added[-1]]
    told = json.loads(encode(event.data(await house.entry.home(GUILD))))
    assert told.pop("guild_id") == str(GUILD)
    assert reply_faults("list_guild_integrations", [told]) == []
    assert house.told() == [*added, "GUILD_INTEGRATIONS_UPDATE", AUDIT, AUDIT, AUDIT]
    role = await role_of_bot(house)
    assert role is not None
    assert (role.managed, role.permissions) == (True, P.KICK_MEMBERS)
    assert (await house.snapshot()).members[APP].roles == (role.id,)
    listed = await house.call("list_guild_integrations", ANN, **HERE)
    assert reply_faults("list_guild_integrations", listed) == []
    assert [(each["id"], each["user"]["id"]) for each in listed] == [(str(APP), str(ANN))]

    await answer(house, ANN, link("bot"), guild_id=GUILD, permissions=0)
    assert house.told() == []
    await add_bot(house, ANN, P.BAN_MEMBERS)
    assert house.told() == ["GUILD_ROLE_UPDATE", "GUILD_INTEGRATIONS_UPDATE", AUDIT]


async def test_people_give_only_what_they_have(house: House) -> None:
    await application(house)
    await let_mods_manage(house)
    name = "answer_oauth2_request"
    await house.refused(MISSING_PERMISSIONS, name, BOB, YES, query=link("bot"))
    await house.refused(MISSING_PERMISSIONS, name, CAT, YES, query=link("bot", permissions=8))
    for who, names in ((BOB, []), (CAT, ["Den"])):
        shown = await house.call("get_oauth2_request", who, query=link("bot"))
        assert [each["name"] for each in shown["guilds"]] == names
    await add_bot(house, ANN, P.BAN_MEMBERS | P.MANAGE_MESSAGES)
    await add_bot(house, CAT, 0)
    role = await role_of_bot(house)
    assert role is not None
    assert role.permissions == P.BAN_MEMBERS


async def test_private_and_banned_bots_are_not_added(house: House) -> None:
    await application(house, bot_public=False)
    await let_mods_manage(house)
    await house.refused(INVALID_FORM, "get_oauth2_request", CAT, query=link("bot"))
    await house.refused(INVALID_FORM, "answer_oauth2_request", CAT, YES, query=link("bot"))
    await house.call("ban_user_from_guild", ANN, user_id=APP, **HERE)
    house.told()
    await house.refused(BANNED, "answer_oauth2_request", ANN, YES, query=link("bot"))


async def test_a_bot_that_requires_the_code_joins_at_the_exchange(house: House) -> None:
    await application(house, bot_require_code_grant=True)
    await let_mods_manage(house)
    await house.refused(INVALID_FORM, "answer_oauth2_request", ANN, YES, query=link("bot"))
    query = link("bot identify", response_type="code", permissions=P.MANAGE_MESSAGES)
    cats, anns = [await answer(house, who, query, guild_id=GUILD) for who in (CAT, ANN)]
    assert APP not in (await house.snapshot()).members
    await house.call("delete_guild_member_role", ANN, user_id=CAT, role_id=MODS, **HERE)
    house.told()
    late = form("authorization_code", code=cats["code"])
    await house.refused(OAUTH2_REFUSED, "create_oauth2_token", NOBODY, late)
    made = await house.call("create_oauth2_token", NOBODY, late | {"code": anns["code"]})
    assert made["guild"]["id"] == anns["guild_id"] == str(GUILD)
    assert APP in (await house.snapshot()).members


@pytest.mark.parametrize(
    ("name", "who"),
    [
        ("delete_guild_integration", ANN),
        ("delete_guild_member", ANN),
        ("ban_user_from_guild", ANN),
        ("leave_guild", APP),
    ],
)
async def test_a_bot_leaves_with_its_belongings(house: House, name: str, who: int) -> None:
    await application(house)
    await add_bot(house, ANN, P.KICK_MEMBERS)
    role = await role_of_bot(house)
    assert role is not None
    at: dict[str, Any] = {"channel_id": TEXT, "overwrite_id": role.id}
    await house.call("set_channel_permission_overwrite", ANN, {"type": 0, "allow": 64}, **at)
    await tokens(house, ANN, "webhook.incoming", webhook_channel_id=TEXT)
    house.told()
    await house.call(name, who, user_id=APP, integration_id=APP, **HERE)
    gone = {"GUILD_MEMBER_REMOVE", "GUILD_ROLE_DELETE", "INTEGRATION_DELETE", "CHANNEL_UPDATE"}
    assert gone <= {*house.told()}
    for snapshot in (await house.snapshot(), await house.owner.directory.guild(GUILD)):
        assert snapshot is not None
        assert (snapshot.integrations, snapshot.channels[TEXT].overwrites) == ({}, ())
        assert APP not in snapshot.members
        assert snapshot.webhooks == {}
        assert role.id not in snapshot.roles
    await house.refused(UNKNOWN_INTEGRATION, "get_guild_bot", BOB, user_id=APP, **HERE)


async def test_a_webhook_needs_the_permission_in_its_channel(house: House) -> None:
    await application(house)
    await let_mods_manage(house, P.MANAGE_WEBHOOKS)
    query, name = link("webhook.incoming", response_type="code"), "answer_oauth2_request"
    await house.refused(INVALID_FORM, name, CAT, YES, query=query)
    await house.refused(
        MISSING_PERMISSIONS, name, BOB, YES | {"webhook_channel_id": TEXT}, query=query
    )
    assert (await house.call("get_oauth2_request", BOB, query=query))["guilds"] == []
    (choice,) = (await house.call("get_oauth2_request", CAT, query=query))["guilds"]
    assert [each["name"] for each in choice["channels"]] == ["text", "hidden"]
    made = (await tokens(house, CAT, "webhook.incoming", webhook_channel_id=HIDDEN))["webhook"]
    assert (made["channel_id"], made["application_id"]) == (str(HIDDEN), str(APP))
    assert made["url"].endswith(made["token"])


async def test_commands_without_a_bot_end_with_their_application(house: House) -> None:
    await application(house)
    await answer(house, ANN, link("applications.commands"), guild_id=GUILD)
    assert APP not in (await house.snapshot()).members
    (listed,) = await house.call("list_guild_integrations", ANN, **HERE)
    assert listed["scopes"] == ["applications.commands"]
    await call(house.entry, OPERATIONS["erase_user"], SYSTEM, {"user_id": APP})
    assert await house.call("list_guild_integrations", ANN, **HERE) == []
    assert (await house.snapshot()).integrations == {}


async def test_a_role_that_an_earlier_version_kept_gives_nothing(house: House) -> None:
    await application(house)
    old = Role(id=2100, guild_id=GUILD, name="x", permissions=ALL, managed=True, bot_id=APP)
    home = await house.owner.home(GUILD)
    async with home.busy.turn:
        await house.owner.commit(home, [old], [], [])
    await answer(house, ANN, link("bot"), guild_id=GUILD)
    role = await role_of_bot(house)
    assert role is not None
    assert (role.id, role.permissions) == (old.id, 0)


# The cap


async def capped_administrator(house: House) -> None:
    """Let Cat add a bot that Ann then makes an administrator above Cat, and turn the cap on."""
    await application(house)
    await let_mods_manage(house, P.KICK_MEMBERS)
    await add_bot(house, CAT, P.MANAGE_MESSAGES)
    role = await role_of_bot(house)
    assert role is not None
    await house.call("update_guild_role", ANN, {"permissions": 8}, role_id=role.id, **HERE)
    await house.call("bulk_update_guild_roles", ANN, [{"id": role.id, "position": 9}], **HERE)
    await house.call("update_guild_bots", ANN, {"capped": True}, **HERE)
    house.told()


async def readable(house: House) -> set[int]:
    """Return the channels that the bot reads, after comparing the gateway's answer with REST's."""
    home, snapshot = await house.entry.home(GUILD), await house.snapshot()
    bot, views, now = snapshot.members[APP], home.views, house.entry.wall_ms()
    assert views is not None
    seen = sight(views, bot.roles, APP)
    bits = {id: resolve(snapshot, bot, each, now) for id, each in snapshot.channels.items()}
    assert {*views.ids(seen)} == {id for id in bits if bits[id] & P.VIEW_CHANNEL}
    found = {
        id for id in bits if has_message_access(snapshot, bot, snapshot.channels[id], bits[id])
    }
    assert {*views.ids(message_access(views, bot.roles, APP, seen))} == found
    return found


async def test_a_capped_bot_follows_the_person_who_added_it(house: House) -> None:
    await capped_administrator(house)
    closed = [{"id": GUILD, "type": 0, "deny": P.CONNECT}]
    wish = {"name": "voice", "type": 2, "permission_overwrites": closed}
    await house.call("create_guild_channel", ANN, wish, **HERE)
    voice = await house.call("create_guild_channel", ANN, {"name": "open", "type": 2}, **HERE)
    everywhere = {TEXT, HIDDEN, int(voice["id"])}
    house.told()
    assert await readable(house) == everywhere
    await house.refused(MISSING_PERMISSIONS, "ban_user_from_guild", APP, user_id=BOB, **HERE)
    await house.refused(MISSING_PERMISSIONS, "delete_guild_member", APP, user_id=CAT, **HERE)
    shown = await house.call("get_guild_bot", BOB, user_id=APP, **HERE)
    assert int(shown["withheld"]) & P.BAN_MEMBERS
    assert int(shown["permissions"]) & P.KICK_MEMBERS

    timeout = {"communication_disabled_until": timestamp(house.owner.wall_ms() + 1000)}
    await house.call("update_guild_member", ANN, timeout, user_id=CAT, **HERE)
    house.told()
    assert await readable(house) == everywhere
    await house.refused(
        MISSING_PERMISSIONS, "create_message", APP, {"content": "x"}, channel_id=TEXT
    )
    house.clock.seconds += 2

    await house.call("delete_guild_member_role", ANN, user_id=CAT, role_id=MODS, **HERE)
    assert await readable(house) == everywhere - {HIDDEN}
    await house.call("leave_guild", CAT, **HERE)
    house.told()
    assert await readable(house) == set()
    await house.refused(MISSING_ACCESS, "list_messages", APP, channel_id=TEXT)
    assert (await house.call("get_guild_bot", BOB, user_id=APP, **HERE))["stranded"]
    snapshot = await house.snapshot()
    because = explain(snapshot, snapshot.members[APP], None, P.KICK_MEMBERS, 0)
    assert "the person who added" in because[-2]

    await answer(house, ANN, link("applications.commands"), guild_id=GUILD)
    assert await readable(house) == set()
    await answer(house, ANN, link("bot"), guild_id=GUILD)
    assert "INTEGRATION_UPDATE" in house.told()
    assert await readable(house) == {*(await house.snapshot()).channels}


async def test_the_cap_reaches_the_webhooks_that_a_bot_created(house: House) -> None:
    await capped_administrator(house)
    await let_mods_manage(house, P.MANAGE_WEBHOOKS)
    made = await house.call("create_webhook", APP, {"name": "Relay"}, channel_id=TEXT)
    at: dict[str, Any] = {"webhook_id": int(made["id"]), "webhook_token": made["token"]}
    await house.call("execute_webhook", NOBODY, {"content": "x"}, **at)
    await let_mods_manage(house)
    await house.refused(MISSING_PERMISSIONS, "execute_webhook", NOBODY, {"content": "x"}, **at)


async def test_the_cap_reaches_the_channels_that_a_bot_followed(house: House) -> None:
    await capped_administrator(house)
    await let_mods_manage(house, P.MANAGE_WEBHOOKS)
    news = await house.call("create_guild_channel", ANN, {"name": "news", "type": 5}, **HERE)
    at: dict[str, Any] = {"channel_id": int(news["id"])}
    await house.call("follow_channel", APP, {"webhook_channel_id": TEXT}, **at)
    for text in ("within", "beyond"):
        made = await house.call("create_message", ANN, {"content": text}, **at)
        await house.call("crosspost_message", ANN, message_id=int(made["id"]), **at)
        await crossposts.step(house.owner)
        await let_mods_manage(house)
    assert (await house.call("list_messages", ANN, channel_id=TEXT))[0]["content"] == "within"


async def test_a_bot_rests_from_commands_until_somebody_takes_it_over(house: House) -> None:
    await capped_administrator(house)
    wish = {"name": "ping", "description": "Pong"}
    made = await house.call("create_application_command", APP, wish, application_id=APP)
    data = {"id": made["id"], "version": made["version"]}
    run = {"type": 2, "application_id": APP, "channel_id": TEXT, "data": data}
    await house.call("ban_user_from_guild", ANN, user_id=CAT, **HERE)
    house.told()
    await house.refused(UNKNOWN_APPLICATION, "create_interaction", BOB, run)
    await house.call("take_over_guild_bot", ANN, user_id=APP, **HERE)
    await house.call("create_interaction", BOB, run)
    await asyncio.sleep(0)
    assert "INTERACTION_CREATE" in house.told()


async def test_a_capped_bot_gets_no_commands_from_channels_beyond_the_cap(house: House) -> None:
    await capped_administrator(house)
    wish = {"name": "ping", "description": "Pong"}
    made = await house.call("create_application_command", APP, wish, application_id=APP)
    data = {"id": made["id"], "version": made["version"]}
    run = {"type": 2, "application_id": APP, "channel_id": HIDDEN, "data": data}
    await house.call("create_interaction", ANN, run)
    await house.call("delete_guild_member_role", ANN, user_id=CAT, role_id=MODS, **HERE)
    house.told()
    await house.refused(MISSING_ACCESS, "create_interaction", ANN, run)


async def test_a_stranded_bot_can_only_leave(house: House) -> None:
    await capped_administrator(house)
    await house.call("leave_guild", CAT, **HERE)
    house.told()
    await house.refused(MISSING_ACCESS, "list_guild_members", APP, **HERE)
    await house.call("leave_guild", APP, **HERE)
    assert APP not in (await house.snapshot()).members


async def test_the_cap_outlasts_the_account_and_only_administrators_lift_it(house: House) -> None:
    await capped_administrator(house)
    lift = {"capped": False}
    await house.refused(MISSING_PERMISSIONS, "update_guild_bots", CAT, lift, **HERE)
    await call(house.entry, OPERATIONS["erase_user"], SYSTEM, {"user_id": CAT})
    stored = await house.owner.directory.guild(GUILD)
    assert stored is not None
    assert resolve(stored, stored.members[APP], None, 0) == 0
    await house.call("take_over_guild_bot", ANN, user_id=APP, **HERE)
    assert await readable(house) == {TEXT, HIDDEN}
    house.told()
    await house.refused(USERS_ONLY, "take_over_guild_bot", APP, user_id=APP, **HERE)
    await house.call("update_guild_bots", ANN, lift, **HERE)
    house.told()
    assert await readable(house) == {TEXT, HIDDEN}
    await house.refused(USERS_ONLY, "update_guild_bots", APP, {"capped": True}, **HERE)


async def test_a_capped_bot_counts_no_private_threads_beyond_the_cap(house: House) -> None:
    await capped_administrator(house)
    for members in ([APP], [APP], [APP, CAT]):
        made = await house.call("create_thread", ANN, {"name": "t", "type": 12}, channel_id=TEXT)
        for user_id in members:
            await house.call("add_thread_member", ANN, channel_id=int(made["id"]), user_id=user_id)
    found = await house.call("thread_search", APP, query={"limit": "1"}, channel_id=TEXT)
    assert (len(found["threads"]), found["total_results"], found["has_more"]) == (1, 1, False)
