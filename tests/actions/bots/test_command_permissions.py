"""The permissions of commands, and the check of a command that a member runs."""

from typing import Any

import msgspec
import pytest

from hearth.actions.bots.commands.invocations import Invocation, validate_invocation
from hearth.core.bots.commands.arguments import CommandInput
from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    UNKNOWN_APPLICATION_COMMAND,
    UNKNOWN_COMMAND_PERMISSIONS,
    ApiError,
)
from hearth.core.operations import Principal
from hearth.core.permissions import P
from hearth.runtime.scopes import ChannelScope
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.commands import BOT, CHANGED, HERE, add_bots, index, put, slash

SET = "set_guild_application_command_permissions"
LIST = "list_guild_application_command_permissions"


@pytest.fixture
async def guild_env(app: AppHarness) -> AppHarness:
    await add_bots(app)
    return app


def rule(id: int, *, allow: bool) -> dict[str, Any]:
    """Return an overwrite for a role, a user or a channel of the test guild."""
    kind = 1 if id in (GUILD, MODS) else 2 if id in (ANN, BOB, CAT) else 3
    return {"id": str(id), "type": kind, "permission": allow}


async def limit(app: AppHarness, id: int | str, *rules: dict[str, Any], who: int = ANN) -> Any:
    """Set the overwrites of a command or of the application."""
    return await app.call(SET, who, {"permissions": rules}, command_id=int(id), **HERE)


async def run(
    app: AppHarness, who: int, command: dict[str, Any], channel: int = TEXT, **more: Any
) -> Invocation:
    """Check a command as the operation for interactions does."""
    runtime = app.leader
    aggregate = await runtime.load_aggregate(await runtime.aggregate_id_of(channel) or 0)
    scope = ChannelScope(
        runtime, aggregate, Principal(kind="user", user_id=who), {"channel_id": channel}
    )
    scope.authorize()
    application = await runtime.applications.find(BOT)
    assert application is not None
    given = {"id": command["id"], "version": command["version"], **more}
    return await validate_invocation(
        scope, application, msgspec.convert(given, CommandInput, strict=False)
    )


async def refusal(*arguments: Any, **more: Any) -> ApiError:
    """Return the error of `run`."""
    with pytest.raises(ApiError) as caught:
        await run(*arguments, **more)
    return caught.value


async def test_overwrites_are_stored_told_and_audited(guild_env: AppHarness) -> None:
    (command,) = await put(guild_env, [slash("a")])
    guild_env.take_events()
    rules = [rule(GUILD, allow=False), rule(CAT, allow=True), rule(HIDDEN, allow=False)]
    shown = await limit(guild_env, command["id"], *rules)
    assert shown["permissions"] == rules
    received = [CHANGED, "APPLICATION_COMMAND_PERMISSIONS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert guild_env.take_events() == received
    assert await guild_env.call(LIST, BOT, **HERE) == [shown]
    assert (await index(guild_env, BOB))["permissions"][0]["permissions"] == rules[:1]
    assert (await index(guild_env, CAT))["permissions"] == [shown]
    log = await guild_env.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    (entry,) = log["audit_log_entries"]
    assert (entry["action_type"], entry["options"]) == (121, {"application_id": str(BOT)})
    assert entry["changes"][0] == {"key": str(GUILD), "new_value": rules[0]}
    assert [command["name"] for command in log["application_commands"]] == ["a"]
    assert (await refusal(guild_env, BOB, command)).error is MISSING_PERMISSIONS
    await run(guild_env, CAT, command)
    assert (await refusal(guild_env, CAT, command, HIDDEN)).error is MISSING_PERMISSIONS
    await limit(guild_env, command["id"])
    guild_env.take_events()
    one = "get_guild_application_command_permissions"
    await guild_env.expect_error(
        UNKNOWN_COMMAND_PERMISSIONS, one, BOT, command_id=int(command["id"]), **HERE
    )
    await run(guild_env, BOB, command)


async def test_overwrites_end_with_their_command_or_target(guild_env: AppHarness) -> None:
    a, b = await put(guild_env, [slash("a"), slash("b")])
    rules = [rule(HIDDEN, allow=False), rule(BOB, allow=False)]
    for id in (a["id"], b["id"]):
        await limit(guild_env, id, *rules)
    await put(guild_env, [slash("a", nsfw=True)])
    await guild_env.call("delete_channel", ANN, channel_id=HIDDEN)
    (left,) = await guild_env.call(LIST, ANN, **HERE)
    assert (left["id"], left["permissions"]) == (a["id"], rules[1:])
    assert await limit(guild_env, a["id"], *rules) == left
    guild_env.take_events()
    for wrong in ([rule(77, allow=True)], [rules[1], rules[1]], [rules[1] | {"type": 1}]):
        await guild_env.expect_error(
            INVALID_FORM, SET, ANN, {"permissions": wrong}, command_id=BOT, **HERE
        )
    await guild_env.expect_error(
        UNKNOWN_APPLICATION_COMMAND, SET, ANN, command_id=int(b["id"]), **HERE
    )


async def test_a_manager_cannot_lift_their_own_limit(guild_env: AppHarness) -> None:
    free, locked = await put(guild_env, [slash("a"), slash("b", default_member_permissions="0")])
    manager = {"permissions": P.MANAGE_GUILD | P.MANAGE_ROLES}
    await guild_env.call("update_guild_role", ANN, manager, guild_id=GUILD, role_id=MODS)
    await limit(guild_env, free["id"], rule(BOB, allow=False), who=CAT)
    await limit(guild_env, BOT, rule(CAT, allow=False))
    guild_env.take_events()
    for id in (locked["id"], BOT):
        await guild_env.expect_error(MISSING_PERMISSIONS, SET, CAT, command_id=int(id), **HERE)


async def test_an_old_version_and_a_command_of_another_place_are_rejected(
    guild_env: AppHarness,
) -> None:
    (old,) = await put(guild_env, [slash("a")])
    (new,) = await put(guild_env, [slash("a", description="New")])
    assert "INVALID_VERSION" in str((await refusal(guild_env, BOB, old)).extra)
    local = await guild_env.call("create_guild_application_command", BOT, slash("b"), **HERE)
    with_bot, with_ann = [
        int((await guild_env.call("create_dm", BOB, {"recipient_id": id}))["id"])
        for id in (BOT, ANN)
    ]
    await run(guild_env, BOB, new, with_bot)
    assert (await refusal(guild_env, BOB, local, with_bot)).error is UNKNOWN_APPLICATION_COMMAND
    assert (await refusal(guild_env, BOB, new, with_ann)).error is UNKNOWN_APPLICATION_COMMAND


async def test_options_name_only_things_that_the_member_sees(guild_env: AppHarness) -> None:
    kinds = {"who": 6, "where": 7, "role": 8, "any": 9}
    options = [slash(name, type=kind) for name, kind in kinds.items()]
    options += [slash("voice", type=7, channel_types=[2])]
    command, menu = await put(guild_env, [slash("a", options=options), {"name": "Hug", "type": 2}])

    def given(**values: int) -> list[dict[str, Any]]:
        return [{"name": n, "type": kinds.get(n, 7), "value": str(v)} for n, v in values.items()]

    good = await run(
        guild_env, BOB, command, options=given(who=ANN, where=TEXT, role=MODS, any=GUILD)
    )
    assert (good.users, good.channels, good.roles) == ({ANN}, {TEXT}, {MODS, GUILD})
    bad = given(who=MODS, where=HIDDEN, role=ANN, any=TEXT, voice=TEXT)
    error = await refusal(guild_env, BOB, command, options=bad)
    assert [*error.extra["errors"]["data"]["options"]] == [*"01234"]
    assert (await run(guild_env, BOB, menu, target_id=CAT)).users == {CAT}
    for target in (None, 77):
        assert (
            "target_id"
            in (await refusal(guild_env, BOB, menu, target_id=target)).extra["errors"]["data"]
        )
