"""The permissions of commands, and the check of a command that a member runs."""

from typing import Any

import msgspec
import pytest

from hearth.actions.bots.invocations import Invocation, check_invocation
from hearth.core.command_values import GivenCommand
from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    UNKNOWN_APPLICATION_COMMAND,
    UNKNOWN_COMMAND_PERMISSIONS,
    Refused,
)
from hearth.core.operations import Principal
from hearth.core.permissions import P
from hearth.world.scopes import InChannel
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House
from tests.actions.test_commands import BOT, CHANGED, HERE, add_bots, index, put, slash

SET = "set_guild_application_command_permissions"
LIST = "list_guild_application_command_permissions"


@pytest.fixture
async def den(house: House) -> House:
    await add_bots(house)
    return house


def rule(id: int, *, allow: bool) -> dict[str, Any]:
    """Return an overwrite for a role, a user or a channel of the house."""
    kind = 1 if id in (GUILD, MODS) else 2 if id in (ANN, BOB, CAT) else 3
    return {"id": str(id), "type": kind, "permission": allow}


async def limit(house: House, id: int | str, *rules: dict[str, Any], who: int = ANN) -> Any:
    """Set the overwrites of a command or of the application."""
    return await house.call(SET, who, {"permissions": rules}, command_id=int(id), **HERE)


async def run(
    house: House, who: int, command: dict[str, Any], channel: int = TEXT, **more: Any
) -> Invocation:
    """Check a command as the operation for interactions does."""
    world = house.owner
    home = await world.home(await world.home_of(channel) or 0)
    here = InChannel(world, home, Principal(kind="user", user_id=who), {"channel_id": channel})
    here.admit()
    application = await world.applications.find(BOT)
    assert application is not None
    given = {"id": command["id"], "version": command["version"], **more}
    return await check_invocation(
        here, application, msgspec.convert(given, GivenCommand, strict=False)
    )


async def refusal(*arguments: Any, **more: Any) -> Refused:
    """Return the error of `run`."""
    with pytest.raises(Refused) as caught:
        await run(*arguments, **more)
    return caught.value


async def test_overwrites_are_stored_told_and_audited(den: House) -> None:
    (command,) = await put(den, [slash("a")])
    den.told()
    rules = [rule(GUILD, allow=False), rule(CAT, allow=True), rule(HIDDEN, allow=False)]
    shown = await limit(den, command["id"], *rules)
    assert shown["permissions"] == rules
    told = [CHANGED, "APPLICATION_COMMAND_PERMISSIONS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert den.told() == told
    assert await den.call(LIST, BOT, **HERE) == [shown]
    assert (await index(den, BOB))["permissions"][0]["permissions"] == rules[:1]
    assert (await index(den, CAT))["permissions"] == [shown]
    log = await den.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    (entry,) = log["audit_log_entries"]
    assert (entry["action_type"], entry["options"]) == (121, {"application_id": str(BOT)})
    assert entry["changes"][0] == {"key": str(GUILD), "new_value": rules[0]}
    assert [each["name"] for each in log["application_commands"]] == ["a"]
    assert (await refusal(den, BOB, command)).error is MISSING_PERMISSIONS
    await run(den, CAT, command)
    assert (await refusal(den, CAT, command, HIDDEN)).error is MISSING_PERMISSIONS
    await limit(den, command["id"])
    den.told()
    one = "get_guild_application_command_permissions"
    await den.refused(UNKNOWN_COMMAND_PERMISSIONS, one, BOT, command_id=int(command["id"]), **HERE)
    await run(den, BOB, command)


async def test_overwrites_end_with_their_command_or_target(den: House) -> None:
    a, b = await put(den, [slash("a"), slash("b")])
    rules = [rule(HIDDEN, allow=False), rule(BOB, allow=False)]
    for id in (a["id"], b["id"]):
        await limit(den, id, *rules)
    await put(den, [slash("a", nsfw=True)])
    await den.call("delete_channel", ANN, channel_id=HIDDEN)
    (left,) = await den.call(LIST, ANN, **HERE)
    assert (left["id"], left["permissions"]) == (a["id"], rules[1:])
    assert await limit(den, a["id"], *rules) == left
    den.told()
    for wrong in ([rule(77, allow=True)], [rules[1], rules[1]], [rules[1] | {"type": 1}]):
        await den.refused(INVALID_FORM, SET, ANN, {"permissions": wrong}, command_id=BOT, **HERE)
    await den.refused(UNKNOWN_APPLICATION_COMMAND, SET, ANN, command_id=int(b["id"]), **HERE)


async def test_a_manager_cannot_lift_their_own_limit(den: House) -> None:
    free, locked = await put(den, [slash("a"), slash("b", default_member_permissions="0")])
    manager = {"permissions": P.MANAGE_GUILD | P.MANAGE_ROLES}
    await den.call("update_guild_role", ANN, manager, guild_id=GUILD, role_id=MODS)
    await limit(den, free["id"], rule(BOB, allow=False), who=CAT)
    await limit(den, BOT, rule(CAT, allow=False))
    den.told()
    for id in (locked["id"], BOT):
        await den.refused(MISSING_PERMISSIONS, SET, CAT, command_id=int(id), **HERE)


async def test_an_old_version_and_a_command_of_another_place_are_refused(den: House) -> None:
    (old,) = await put(den, [slash("a")])
    (new,) = await put(den, [slash("a", description="New")])
    assert "INVALID_VERSION" in str((await refusal(den, BOB, old)).more)
    local = await den.call("create_guild_application_command", BOT, slash("b"), **HERE)
    with_bot, with_ann = [
        int((await den.call("create_dm", BOB, {"recipient_id": id}))["id"]) for id in (BOT, ANN)
    ]
    await run(den, BOB, new, with_bot)
    assert (await refusal(den, BOB, local, with_bot)).error is UNKNOWN_APPLICATION_COMMAND
    assert (await refusal(den, BOB, new, with_ann)).error is UNKNOWN_APPLICATION_COMMAND


async def test_options_name_only_things_that_the_member_sees(den: House) -> None:
    kinds = {"who": 6, "where": 7, "role": 8, "any": 9}
    options = [slash(name, type=kind) for name, kind in kinds.items()]
    options += [slash("voice", type=7, channel_types=[2])]
    command, menu = await put(den, [slash("a", options=options), {"name": "Hug", "type": 2}])

    def given(**values: int) -> list[dict[str, Any]]:
        return [{"name": n, "type": kinds.get(n, 7), "value": str(v)} for n, v in values.items()]

    good = await run(den, BOB, command, options=given(who=ANN, where=TEXT, role=MODS, any=GUILD))
    assert (good.users, good.channels, good.roles) == ({ANN}, {TEXT}, {MODS, GUILD})
    bad = given(who=MODS, where=HIDDEN, role=ANN, any=TEXT, voice=TEXT)
    refused = await refusal(den, BOB, command, options=bad)
    assert [*refused.more["errors"]["data"]["options"]] == [*"01234"]
    assert (await run(den, BOB, menu, target_id=CAT)).users == {CAT}
    for target in (None, 77):
        assert (
            "target_id" in (await refusal(den, BOB, menu, target_id=target)).more["errors"]["data"]
        )
