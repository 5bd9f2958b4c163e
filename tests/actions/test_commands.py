"""Registering application commands, and the index; in one World and in two."""

from typing import Any

import pytest

from hearth.core.errors import (
    INVALID_FORM,
    MAX_COMMANDS,
    MAX_DAILY_COMMANDS,
    MISSING_ACCESS,
    UNKNOWN_APPLICATION_COMMAND,
)
from hearth.core.models.integrations import Integration
from hearth.core.models.members import Member
from hearth.core.models.users import Application, User
from hearth.core.operations import Bearer, Principal
from tests.actions.house import ANN, BOB, GUILD, House

BOT, OTHER = 4001, 4002
CHANGED = "GUILD_APPLICATION_COMMAND_INDEX_UPDATE"
APP: dict[str, Any] = {"application_id": BOT}
HERE: dict[str, Any] = {**APP, "guild_id": GUILD}


async def add_bots(house: House) -> None:
    """Create two bots of Ann. Only the first is in the guild."""
    for id, name in ((BOT, "robot"), (OTHER, "other")):
        application = Application(id=id, bot_id=id, owner_id=ANN, name=name)
        await house.owner.save([User(id=id, username=name, bot=True), application])
        house.bots.add(id)
    home = await house.owner.home(GUILD)
    async with home.busy.turn:
        await house.owner.commit(
            home, [Member(guild_id=GUILD, user_id=BOT, joined_at_ms=4)], [], []
        )
    house.told()


@pytest.fixture
async def den(house: House) -> House:
    await add_bots(house)
    return house


def slash(name: str, **more: Any) -> dict[str, Any]:
    """Return the request for a slash command, or with `type` for an option."""
    return {"name": name, "description": f"About {name}", **more}


async def put(house: House, commands: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Replace the bot's global commands."""
    house.clock.seconds += 1
    return await house.call("bulk_set_application_commands", BOT, commands, **APP)


async def index(house: House, who: int = BOB, **query: str) -> dict[str, Any]:
    """Return the guild's index."""
    return await house.call("get_guild_command_index", who, query=query, guild_id=GUILD)


async def test_a_post_replaces_the_command_with_its_name_and_type(den: House) -> None:
    create = "create_application_command"
    first = await den.call(create, BOT, slash("ping", nsfw=True), **APP)
    assert den.told() == [CHANGED]
    assert await den.call(create, BOT, slash("ping", nsfw=True), **APP) == first
    assert den.told() == []
    second = await den.call(create, BOT, slash("ping"), **APP)
    assert (second["id"], second["nsfw"]) == (first["id"], False)
    assert int(second["version"]) > int(first["version"])
    menu = await den.call(create, BOT, {"name": "ping", "type": 2}, **APP)
    local = await den.call("create_guild_application_command", BOT, slash("ping"), **HERE)
    assert len({first["id"], menu["id"], local["id"]}) == 3
    assert (menu["description"], local["guild_id"]) == ("", str(GUILD))
    assert "contexts" not in local
    assert await den.call("get_application_command", BOT, command_id=int(menu["id"]), **APP) == menu


async def test_a_put_keeps_the_commands_that_stay(den: House) -> None:
    same, changed, renamed, _ = await put(den, [slash(name) for name in "abcd"])
    den.told()
    after = await put(den, [slash("a"), slash("b", nsfw=True), slash("x", id=renamed["id"])])
    assert den.told() == [CHANGED]
    assert after[0] == same
    assert [each["id"] for each in after[1:]] == [changed["id"], renamed["id"]]
    assert after[1]["version"] != changed["version"]
    listed = await den.call("list_application_commands", BOT, **APP)
    assert [each["name"] for each in listed] == ["a", "b", "x"]


async def test_a_refused_put_changes_nothing(den: House) -> None:
    await put(den, [slash("a")])
    den.told()
    wrong = [slash("b"), slash("B"), slash("b")]
    refused = await den.refused(INVALID_FORM, "bulk_set_application_commands", BOT, wrong, **APP)
    assert {at: [*each] for at, each in refused.more["errors"].items()} == {
        "1": ["name"],
        "2": ["name"],
    }
    assert [each["name"] for each in (await index(den))["application_commands"]] == ["a"]


async def test_a_patch_changes_only_its_fields(den: House) -> None:
    both = [slash("a", default_member_permissions="8"), slash("b")]
    a, _ = await den.call("bulk_set_guild_application_commands", BOT, both, **HERE)
    at: dict[str, Any] = {**HERE, "command_id": int(a["id"])}
    update = "update_guild_application_command"
    after = await den.call(update, BOT, {"description": "New"}, **at)
    assert after == a | {"description": "New", "version": after["version"]}
    cleared = await den.call(update, BOT, {"default_member_permissions": None}, **at)
    assert cleared["default_member_permissions"] is None
    den.told()
    await den.refused(INVALID_FORM, update, BOT, {"name": "b"}, **at)
    await den.refused(UNKNOWN_APPLICATION_COMMAND, "delete_application_command", BOT, **at)
    await den.call("delete_guild_application_command", BOT, **at)
    assert den.told() == [CHANGED]
    await den.refused(UNKNOWN_APPLICATION_COMMAND, "get_guild_application_command", BOT, **at)


async def test_the_limits_of_all_commands_and_of_new_ones(den: House) -> None:
    def many(prefix: str) -> list[dict[str, Any]]:
        return [slash(f"{prefix}{n}") for n in range(100)]

    create = "create_application_command"
    await put(den, many("a"))
    den.told()
    await den.refused(MAX_COMMANDS, create, BOT, slash("more"), **APP)
    menus = [{"name": str(n), "type": 3} for n in range(16)]
    await den.refused(MAX_COMMANDS, "bulk_set_application_commands", BOT, menus, **APP)
    await put(den, many("b"))
    await put(den, many("b")[:99])
    den.told()
    await den.refused(MAX_DAILY_COMMANDS, create, BOT, slash("more"), **APP)
    await den.call("create_guild_application_command", BOT, slash("more"), **HERE)
    den.clock.seconds += 86_400
    await den.call(create, BOT, slash("more"), **APP)


async def test_only_the_application_changes_its_commands(den: House) -> None:
    (command,) = await put(den, [slash("a")])
    den.told()
    create = "create_application_command"
    await den.refused(MISSING_ACCESS, create, OTHER, slash("b"), **APP)
    elsewhere: dict[str, Any] = {"application_id": OTHER, "command_id": int(command["id"])}
    await den.refused(UNKNOWN_APPLICATION_COMMAND, "delete_application_command", OTHER, **elsewhere)
    outside: dict[str, Any] = {"application_id": OTHER, "guild_id": GUILD}
    await den.refused(
        MISSING_ACCESS, "create_guild_application_command", OTHER, slash("b"), **outside
    )
    bearer = Bearer(OTHER, ("applications.commands.update",), 1 << 60)
    den.principals[ANN] = Principal(kind="user", user_id=ANN, bearer=bearer)
    await den.refused(MISSING_ACCESS, create, ANN, slash("b"), **APP)
    await den.call(create, ANN, slash("b"), application_id=OTHER)


async def test_translations_come_on_request_and_in_the_language_of_the_index(den: House) -> None:
    choice = {"name": "six", "value": 6, "name_localizations": {"de": "sechs"}}
    sides = slash("sides", type=4, choices=[choice], name_localizations={"de": "seiten"})
    names = {"de": "würfeln", "en-GB": "throw"}
    await put(den, [slash("roll", options=[sides], name_localizations=names)])
    assert "local" not in str(await den.call("list_application_commands", BOT, **APP))
    asked = {"with_localizations": "1"}
    (whole,) = await den.call("list_application_commands", BOT, query=asked, **APP)
    assert (whole["name_localizations"], whole["options"]) == (names, [sides])
    (german,) = (await index(den, locale="de"))["application_commands"]
    assert german["name_localized"] == "würfeln"
    assert german["options"][0]["choices"] == [
        {"name": "six", "value": 6, "name_localized": "sechs"}
    ]
    assert "localizations" not in str(german)
    assert (await index(den))["application_commands"][0]["name_localized"] == "throw"


async def test_the_index_follows_commands_and_bots(den: House) -> None:
    async def names() -> list[str]:
        return sorted(each["name"] for each in (await index(den))["application_commands"])

    await den.call("create_application_command", OTHER, slash("foreign"), application_id=OTHER)
    assert (await index(den))["applications"] == []
    await put(den, [slash("a"), slash("b"), slash("private", contexts=[1])])
    await den.call("create_guild_application_command", BOT, slash("local"), **HERE)
    assert await names() == ["a", "b", "local"]
    before = await index(den)
    assert [each["bot"]["username"] for each in before["applications"]] == ["robot"]
    assert await index(den) == before
    empty: dict[str, Any] = {"applications": [], "application_commands": []}
    assert await index(den, version=before["version"]) == before | empty
    assert await index(den, version="1") == before
    await put(den, [slash("a"), slash("c"), slash("private", contexts=[1])])
    assert await names() == ["a", "c", "local"]
    assert (await index(den))["version"] != before["version"]
    await den.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOT)
    assert await names() == []


async def test_an_application_needs_no_bot_in_the_guild(den: House) -> None:
    added = Integration(
        guild_id=GUILD,
        application_id=OTHER,
        bot_id=OTHER,
        user_id=ANN,
        scopes=("applications.commands",),
    )
    home = await den.owner.home(GUILD)
    async with home.busy.turn:
        await den.owner.commit(home, [added], [], [])
    await den.call("create_application_command", OTHER, slash("a"), application_id=OTHER)
    assert den.told() == [CHANGED]
    create = "create_guild_application_command"
    await den.call(create, OTHER, slash("b"), application_id=OTHER, guild_id=GUILD)
    assert [each["name"] for each in (await index(den))["application_commands"]] == ["a", "b"]


async def test_a_dm_has_the_global_commands_that_are_meant_for_it(den: House) -> None:
    hidden = [slash("b", dm_permission=False), slash("c", contexts=[0]), slash("d", nsfw=True)]
    await put(den, [slash("a"), *hidden, slash("e", contexts=[1], dm_permission=False)])
    await den.call("create_guild_application_command", BOT, slash("local"), **HERE)
    for other, wanted in ((BOT, ["a", "e"]), (ANN, [])):
        dm = await den.call("create_dm", BOB, {"recipient_id": other})
        found = await den.call("get_dm_command_index", BOB, channel_id=int(dm["id"]))
        assert [each["name"] for each in found["application_commands"]] == wanted
