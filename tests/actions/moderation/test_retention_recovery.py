"""A compromised administrator's rules are announced, canceled and reverted."""

import pytest

from hearth.core.permissions import P
from hearth.core.users.auth.models import SUSPENDED, Account
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.retention import OFF, pending, post, run_for, set_rule, texts
from tests.support.actions.undo import (
    create_role,
    list_undoable,
    outlooks,
    set_mod_permissions,
    undo,
)


@pytest.fixture(autouse=True)
async def hijack(app: AppHarness) -> None:
    await post(app, "old")
    await set_mod_permissions(app, P.ADMINISTRATOR)
    await set_rule(app, GUILD, message_days=90)
    await run_for(app, 2)
    for days in (2, 1):
        rule = OFF | {"message_days": days, "keep_pins": False}
        await app.call("set_guild_retention", CAT, rule, guild_id=GUILD)
        await app.call("set_channel_retention", CAT, rule, channel_id=TEXT)


async def ages(app: AppHarness) -> list[int]:
    rules = (await app.call("get_channel_retention", ANN, channel_id=TEXT))["rules"]
    return [rule["message_days"] for rule in rules]


@pytest.mark.parametrize("response", ["revert", "ban", "kick", "suspend"])
async def test_the_earlier_rule_returns(app: AppHarness, response: str) -> None:
    assert await pending(app) == 1
    if response == "revert":
        result = await undo(app)
        assert (len(result["undone"]), result["left"]) == (4, [])
    elif response == "ban":
        await app.call("ban_user_from_guild", ANN, {}, guild_id=GUILD, user_id=CAT)
        assert {status for _, status in outlooks(await list_undoable(app))} == {"done"}
    elif response == "kick":
        await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=CAT)
    else:
        await app.leader_of(CAT).write([Account(user_id=CAT, disabled=SUSPENDED)])
    await run_for(app, 2)
    assert (await ages(app), await texts(app), await pending(app)) == ([90], ["old"], None)


async def test_a_revert_respects_permissions_and_later_edits(app: AppHarness) -> None:
    await create_role(
        app, "r", BOB, permissions=P.VIEW_AUDIT_LOG | P.MANAGE_GUILD | P.MANAGE_CHANNELS
    )
    assert (await undo(app, BOB))["undone"] == []
    await set_rule(app, TEXT, message_days=1, file_days=1)
    assert {*outlooks((await undo(app))["left"])} == {("channel_retention", "changed")}
    assert await ages(app) == [90, 1]


async def test_a_rule_that_an_undo_brings_back_waits(app: AppHarness) -> None:
    await undo(app)
    await undo(
        app,
        action_ids=[action["id"] for action in await list_undoable(app, user_id=ANN, seconds=60)],
    )
    await run_for(app, 0.9)
    assert (await ages(app), await texts(app), await pending(app)) == ([1, 1], ["old"], 1)


async def test_a_revert_names_what_it_does_not_cover(app: AppHarness) -> None:
    await app.call("update_guild", CAT, {"name": "Taken"}, guild_id=GUILD)
    await app.call("create_webhook", CAT, {"name": "door"}, channel_id=TEXT)
    await app.call("update_guild_member", CAT, {"nick": "x"}, guild_id=GUILD, user_id=BOB)
    listed = await app.call(
        "list_moderator_actions", ANN, query={"user_id": str(CAT)}, guild_id=GUILD
    )
    for entries in (listed["manual"], (await undo(app))["left"]):
        assert [entry["action_type"] for entry in entries] == [50, 1]


async def test_the_owner_is_mentioned_once(app: AppHarness) -> None:
    await app.call("update_guild", ANN, {"system_channel_id": str(HIDDEN)}, guild_id=GUILD)
    await run_for(app, 0.5)
    (notice,) = await texts(app, HIDDEN)
    assert "messages: 1," in notice
    assert f"<@{ANN}>" in notice
