"""However a membership begins, it gets the user's privacy choices and sanctions."""

from typing import Any

import pytest
from msgspec.structs import asdict

from hearth.actions.guilds import memberships
from hearth.actions.moderation.undo import commit
from hearth.actions.users.auth.sso_groups import MemberSync, sync_sso_member
from hearth.core.errors import BANNED, ApiError
from hearth.core.operations import OPERATIONS, OPERATOR, SYSTEM
from hearth.core.serialization import timestamp
from hearth.runtime.dispatch import dispatch, dispatch_operation
from hearth.runtime.user_settings import load_user_settings
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, GUILD, AppHarness
from tests.support.actions.import_runs import ImportEnv, move
from tests.support.actions.oauth import APP, add_bot, create_application, obtain_tokens
from tests.support.actions.onboarding import call_in_guild, create_invite
from tests.support.actions.sanctions import sanction, set_member
from tests.support.actions.undo import undo

__all__ = ["move"]

USER_PATHS = ("invite", "guilds.join", "sso", "operator")
BOT_PATHS = ("install", "operator's bot")


async def add_by_operator(app: AppHarness, name: str, user_id: int) -> None:
    operation = OPERATIONS[name]
    body = operation.body(user=str(user_id))
    await dispatch_operation(app.entry, operation, OPERATOR, {"guild_id": GUILD}, body)


async def join(app: AppHarness, path: str) -> None:
    """Add bob or the bot to the guild."""
    match path:
        case "invite":
            await app.call("accept_invite", BOB, code=await create_invite(app))
        case "guilds.join":
            await add_bot(app, ANN, 0)
            body = {"access_token": (await obtain_tokens(app, BOB, "guilds.join"))["access_token"]}
            await call_in_guild(app, "add_guild_member", APP, body, user_id=BOB)
        case "sso":
            sync = MemberSync(join=True, mapped=set(), granted=set())
            params = {"guild_id": GUILD, "user_id": BOB}
            await dispatch(app.entry, sync_sso_member, SYSTEM, params, sync)
        case "operator":
            await add_by_operator(app, "join_guild", BOB)
        case "install":
            await add_bot(app, ANN, 0)
        case _:
            await add_by_operator(app, "join_bot", APP)


async def refuse_dms(app: AppHarness, user_id: int = BOB) -> None:
    await app.call("update_user_settings", user_id, {"default_guilds_restricted": True})


async def restricted_guilds(app: AppHarness, user_id: int = BOB) -> Any:
    await app.leader.tasks.wait("follow-up")
    return (await load_user_settings(app.leader, user_id)).restricted_guilds


@pytest.mark.parametrize("path", USER_PATHS)
async def test_the_privacy_default_applies_to_a_join(app: AppHarness, path: str) -> None:
    await create_application(app)
    await refuse_dms(app)
    await call_in_guild(app, "leave_guild", BOB)
    await join(app, path)
    assert await restricted_guilds(app) == [GUILD]


@pytest.mark.parametrize("path", ["own", "template", "operator"])
async def test_the_privacy_default_applies_to_a_new_guild(app: AppHarness, path: str) -> None:
    await refuse_dms(app)
    if path == "own":
        guild = await app.call("create_my_guild", BOB, {"name": "Mine"})
    elif path == "template":
        code = (await call_in_guild(app, "create_guild_template", ANN, {"name": "Club"}))["code"]
        guild = await app.call("create_guild_from_template", BOB, {"name": "Mine"}, code=code)
    else:
        guild = asdict(await operate(app, "create_guild", {"name": "Mine", "owner": "bob"}))
    assert await restricted_guilds(app) == [int(guild["id"])]


async def test_the_privacy_default_applies_to_an_import(move: ImportEnv) -> None:
    await refuse_dms(move.app)
    await move.check()
    await move.step("start", owner="bob")
    run = await move.rested()
    assert await restricted_guilds(move.app) == [int(run["guild_id"])]


@pytest.mark.parametrize("batch_size", [0, commit.BATCH_SIZE])
async def test_the_privacy_default_applies_to_an_undo(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, batch_size: int
) -> None:
    monkeypatch.setattr(commit, "BATCH_SIZE", batch_size)
    await sanction(app, "kick")
    await refuse_dms(app)
    await undo(app, user_id=str(ANN))
    assert await restricted_guilds(app) == [GUILD]


@pytest.mark.parametrize("path", [*USER_PATHS, *BOT_PATHS])
async def test_sanctions_outlast_a_membership(app: AppHarness, path: str) -> None:
    await create_application(app)
    await add_bot(app, ANN, 0)
    user_id = APP if path in BOT_PATHS else BOB
    until_ms = app.leader.wall_ms() + 3_600_000
    timeout = {"communication_disabled_until": timestamp(until_ms)}
    await call_in_guild(app, "update_guild_member", ANN, timeout, user_id=user_id)
    await set_member(app, user_id, mute=True, deaf=True)
    await call_in_guild(app, "delete_guild_member", user_id=user_id)

    await join(app, path)
    member = (await app.snapshot()).members[user_id]
    assert member.communication_disabled_until_ms == until_ms
    assert (member.mute, member.deaf) == (True, True)

    await call_in_guild(app, "ban_user_from_guild", user_id=user_id)
    with pytest.raises(ApiError) as caught:
        await join(app, path)
    assert caught.value.error is BANNED
    assert user_id not in (await app.snapshot()).members


async def test_a_timeout_is_found_behind_newer_audit_entries(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(memberships, "AUDIT_PAGE_SIZE", 1)
    until_ms = app.leader.wall_ms() + 3_600_000
    for change in {"communication_disabled_until": timestamp(until_ms)}, {"nick": "Bobby"}:
        await call_in_guild(app, "update_guild_member", ANN, change, user_id=BOB)
    await call_in_guild(app, "delete_guild_member", user_id=BOB)
    await join(app, "invite")
    assert (await app.snapshot()).members[BOB].communication_disabled_until_ms == until_ms
