"""Registering application commands, and the index."""

from typing import Any

import pytest

from hearth.core.errors import (
    INVALID_FORM,
    MAX_COMMANDS,
    MAX_DAILY_COMMANDS,
    MISSING_ACCESS,
    UNKNOWN_APPLICATION_COMMAND,
)
from hearth.core.oauth.integrations import Integration
from hearth.core.operations import BearerGrant, Principal
from tests.support.actions.app import ANN, BOB, GUILD, AppHarness
from tests.support.actions.commands import (
    APP,
    BOT,
    CHANGED,
    HERE,
    OTHER,
    add_bots,
    index,
    put,
    slash,
)


@pytest.fixture
async def guild_env(app: AppHarness) -> AppHarness:
    await add_bots(app)
    return app


async def test_a_post_replaces_the_command_with_its_name_and_type(guild_env: AppHarness) -> None:
    create = "create_application_command"
    first = await guild_env.call(create, BOT, slash("ping", nsfw=True), **APP)
    assert guild_env.take_events() == [CHANGED]
    assert await guild_env.call(create, BOT, slash("ping", nsfw=True), **APP) == first
    assert guild_env.take_events() == []
    second = await guild_env.call(create, BOT, slash("ping"), **APP)
    assert (second["id"], second["nsfw"]) == (first["id"], False)
    assert int(second["version"]) > int(first["version"])
    menu = await guild_env.call(create, BOT, {"name": "ping", "type": 2}, **APP)
    local = await guild_env.call("create_guild_application_command", BOT, slash("ping"), **HERE)
    assert len({first["id"], menu["id"], local["id"]}) == 3
    assert (menu["description"], local["guild_id"]) == ("", str(GUILD))
    assert "contexts" not in local
    assert (
        await guild_env.call("get_application_command", BOT, command_id=int(menu["id"]), **APP)
        == menu
    )


async def test_a_put_keeps_the_commands_that_stay(guild_env: AppHarness) -> None:
    same, changed, renamed, _ = await put(guild_env, [slash(name) for name in "abcd"])
    guild_env.take_events()
    after = await put(guild_env, [slash("a"), slash("b", nsfw=True), slash("x", id=renamed["id"])])
    assert guild_env.take_events() == [CHANGED]
    assert after[0] == same
    assert [item["id"] for item in after[1:]] == [changed["id"], renamed["id"]]
    assert after[1]["version"] != changed["version"]
    listed = await guild_env.call("list_application_commands", BOT, **APP)
    assert [item["name"] for item in listed] == ["a", "b", "x"]


async def test_a_rejected_put_changes_nothing(guild_env: AppHarness) -> None:
    await put(guild_env, [slash("a")])
    guild_env.take_events()
    wrong = [slash("b"), slash("B"), slash("b")]
    error = await guild_env.expect_error(
        INVALID_FORM, "bulk_set_application_commands", BOT, wrong, **APP
    )
    assert {at: [*item] for at, item in error.extra["errors"].items()} == {
        "1": ["name"],
        "2": ["name"],
    }
    assert [command["name"] for command in (await index(guild_env))["application_commands"]] == [
        "a"
    ]


async def test_a_patch_changes_only_its_fields(guild_env: AppHarness) -> None:
    both = [slash("a", default_member_permissions="8"), slash("b")]
    a, _ = await guild_env.call("bulk_set_guild_application_commands", BOT, both, **HERE)
    at: dict[str, Any] = {**HERE, "command_id": int(a["id"])}
    update = "update_guild_application_command"
    after = await guild_env.call(update, BOT, {"description": "New"}, **at)
    assert after == a | {"description": "New", "version": after["version"]}
    cleared = await guild_env.call(update, BOT, {"default_member_permissions": None}, **at)
    assert cleared["default_member_permissions"] is None
    guild_env.take_events()
    await guild_env.expect_error(INVALID_FORM, update, BOT, {"name": "b"}, **at)
    await guild_env.expect_error(
        UNKNOWN_APPLICATION_COMMAND, "delete_application_command", BOT, **at
    )
    await guild_env.call("delete_guild_application_command", BOT, **at)
    assert guild_env.take_events() == [CHANGED]
    await guild_env.expect_error(
        UNKNOWN_APPLICATION_COMMAND, "get_guild_application_command", BOT, **at
    )


async def test_the_limits_of_all_commands_and_of_new_ones(guild_env: AppHarness) -> None:
    def many(prefix: str) -> list[dict[str, Any]]:
        return [slash(f"{prefix}{n}") for n in range(100)]

    create = "create_application_command"
    await put(guild_env, many("a"))
    guild_env.take_events()
    await guild_env.expect_error(MAX_COMMANDS, create, BOT, slash("more"), **APP)
    menus = [{"name": str(n), "type": 3} for n in range(16)]
    await guild_env.expect_error(MAX_COMMANDS, "bulk_set_application_commands", BOT, menus, **APP)
    await put(guild_env, many("b"))
    await put(guild_env, many("b")[:99])
    guild_env.take_events()
    await guild_env.expect_error(MAX_DAILY_COMMANDS, create, BOT, slash("more"), **APP)
    await guild_env.call("create_guild_application_command", BOT, slash("more"), **HERE)
    guild_env.clock.seconds += 86_400
    await guild_env.call(create, BOT, slash("more"), **APP)


async def test_only_the_application_changes_its_commands(guild_env: AppHarness) -> None:
    (command,) = await put(guild_env, [slash("a")])
    guild_env.take_events()
    create = "create_application_command"
    await guild_env.expect_error(MISSING_ACCESS, create, OTHER, slash("b"), **APP)
    elsewhere: dict[str, Any] = {"application_id": OTHER, "command_id": int(command["id"])}
    await guild_env.expect_error(
        UNKNOWN_APPLICATION_COMMAND, "delete_application_command", OTHER, **elsewhere
    )
    outside: dict[str, Any] = {"application_id": OTHER, "guild_id": GUILD}
    await guild_env.expect_error(
        MISSING_ACCESS, "create_guild_application_command", OTHER, slash("b"), **outside
    )
    bearer = BearerGrant(OTHER, ("applications.commands.update",), 1 << 60)
    guild_env.principals[ANN] = Principal(kind="user", user_id=ANN, bearer=bearer)
    await guild_env.expect_error(MISSING_ACCESS, create, ANN, slash("b"), **APP)
    await guild_env.call(create, ANN, slash("b"), application_id=OTHER)


async def test_translations_come_on_request_and_in_the_language_of_the_index(
    guild_env: AppHarness,
) -> None:
    choice = {"name": "six", "value": 6, "name_localizations": {"de": "sechs"}}
    sides = slash("sides", type=4, choices=[choice], name_localizations={"de": "seiten"})
    names = {"de": "würfeln", "en-GB": "throw"}
    await put(guild_env, [slash("roll", options=[sides], name_localizations=names)])
    assert "local" not in str(await guild_env.call("list_application_commands", BOT, **APP))
    request = {"with_localizations": "1"}
    (whole,) = await guild_env.call("list_application_commands", BOT, query=request, **APP)
    assert (whole["name_localizations"], whole["options"]) == (names, [sides])
    (german,) = (await index(guild_env, locale="de"))["application_commands"]
    assert german["name_localized"] == "würfeln"
    assert german["options"][0]["choices"] == [
        {"name": "six", "value": 6, "name_localized": "sechs"}
    ]
    assert "localizations" not in str(german)
    assert (await index(guild_env))["application_commands"][0]["name_localized"] == "throw"


async def test_the_index_follows_commands_and_bots(guild_env: AppHarness) -> None:
    async def names() -> list[str]:
        return sorted(
            command["name"] for command in (await index(guild_env))["application_commands"]
        )

    await guild_env.call(
        "create_application_command", OTHER, slash("foreign"), application_id=OTHER
    )
    assert (await index(guild_env))["applications"] == []
    await put(guild_env, [slash("a"), slash("b"), slash("private", contexts=[1])])
    await guild_env.call("create_guild_application_command", BOT, slash("local"), **HERE)
    assert await names() == ["a", "b", "local"]
    before = await index(guild_env)
    assert [application["bot"]["username"] for application in before["applications"]] == ["robot"]
    assert await index(guild_env) == before
    empty: dict[str, Any] = {"applications": [], "application_commands": []}
    assert await index(guild_env, version=before["version"]) == before | empty
    assert await index(guild_env, version="1") == before
    await put(guild_env, [slash("a"), slash("c"), slash("private", contexts=[1])])
    assert await names() == ["a", "c", "local"]
    assert (await index(guild_env))["version"] != before["version"]
    await guild_env.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOT)
    assert await names() == []


async def test_an_application_needs_no_bot_in_the_guild(guild_env: AppHarness) -> None:
    added = Integration(
        guild_id=GUILD,
        application_id=OTHER,
        bot_id=OTHER,
        user_id=ANN,
        scopes=("applications.commands",),
    )
    aggregate = await guild_env.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await guild_env.leader.commit(aggregate, save=[added])
    await guild_env.call("create_application_command", OTHER, slash("a"), application_id=OTHER)
    assert guild_env.take_events() == [CHANGED]
    create = "create_guild_application_command"
    await guild_env.call(create, OTHER, slash("b"), application_id=OTHER, guild_id=GUILD)
    assert [command["name"] for command in (await index(guild_env))["application_commands"]] == [
        "a",
        "b",
    ]


async def test_a_dm_has_the_global_commands_that_are_meant_for_it(guild_env: AppHarness) -> None:
    hidden = [slash("b", dm_permission=False), slash("c", contexts=[0]), slash("d", nsfw=True)]
    await put(guild_env, [slash("a"), *hidden, slash("e", contexts=[1], dm_permission=False)])
    await guild_env.call("create_guild_application_command", BOT, slash("local"), **HERE)
    for other, wanted in ((BOT, ["a", "e"]), (ANN, [])):
        dm = await guild_env.call("create_dm", BOB, {"recipient_id": other})
        found = await guild_env.call("get_dm_command_index", BOB, channel_id=int(dm["id"]))
        assert [command["name"] for command in found["application_commands"]] == wanted
