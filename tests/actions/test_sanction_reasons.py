"""A refusal names the sanction that caused it."""

import pytest

from hearth.core.errors import CANNOT_MESSAGE_USER, MISSING_ACCESS, MISSING_PERMISSIONS
from hearth.core.permissions import ALL, P
from hearth.core.wire import timestamp
from tests.actions.accounts import operate
from tests.actions.house import ANN, BOB, CAT, TEXT, House
from tests.actions.oauth import APP, NOBODY, add_bot, application
from tests.actions.sanctioning import let_everyone, sanction
from tests.actions.test_calls import dm

HELLO = {"content": "hello"}
REASONS = {
    "timeout": "timed out",
    "rules": "rules pending",
    "queue": "raid queue",
    "automod": "profile blocked",
}


async def dm_reason(house: House, writer: int, channel: int) -> str | None:
    house.told()
    refused = await house.refused(
        CANNOT_MESSAGE_USER, "create_message", writer, HELLO, channel_id=channel
    )
    return refused.body.get("reason")


@pytest.mark.parametrize("kind", REASONS)
async def test_a_read_only_member_learns_the_cause(house: House, kind: str) -> None:
    await sanction(house, kind)
    for name, body in (("create_message", HELLO), ("create_webhook", {"name": "CI"})):
        refused = await house.refused(MISSING_PERMISSIONS, name, BOB, body, channel_id=TEXT)
        assert refused.body["reason"] == REASONS[kind]
    assert await dm_reason(house, BOB, await dm(house, BOB, CAT)) == "read-only member"


async def test_a_missing_permission_has_no_reason(house: House) -> None:
    refused = await house.refused(
        MISSING_PERMISSIONS, "create_webhook", BOB, {"name": "CI"}, channel_id=TEXT
    )
    assert "reason" not in refused.body


@pytest.mark.parametrize("kind", ["timeout", "ban"])
async def test_webhooks_and_bots_learn_that_they_are_paused(house: House, kind: str) -> None:
    await let_everyone(house, ALL & ~P.ADMINISTRATOR)
    await application(house, owner_id=BOB)
    await add_bot(house, BOB, 0)
    hook = await house.call("create_webhook", BOB, {"name": "CI"}, channel_id=TEXT)
    path = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    await sanction(house, kind)
    refused = await house.refused(MISSING_PERMISSIONS, "execute_webhook", NOBODY, HELLO, **path)
    assert refused.body["reason"] == "webhook paused"
    error = MISSING_ACCESS if kind == "ban" else MISSING_PERMISSIONS
    refused = await house.refused(error, "create_message", APP, HELLO, channel_id=TEXT)
    assert refused.body["reason"] == "bot paused"


async def test_only_the_blocker_learns_of_a_block(house: House) -> None:
    channel = await dm(house, BOB, ANN)
    await sanction(house, "block")
    assert await dm_reason(house, ANN, channel) == "blocked by you"
    assert await dm_reason(house, BOB, channel) is None


async def test_a_deleted_recipient_is_named(house: House) -> None:
    channel = await dm(house, ANN, BOB)
    await operate(house, "delete_user", {"user": "bob"})
    assert await dm_reason(house, ANN, channel) == "account deleted"
    later = {"channel_id": str(channel), "scheduled_at": timestamp(house.owner.wall_ms() + 600_000)}
    refused = await house.refused(CANNOT_MESSAGE_USER, "schedule_message", ANN, HELLO | later)
    assert refused.body["reason"] == "account deleted"


async def test_the_dm_of_a_deleted_account_is_frozen(house: House) -> None:
    at = {"channel_id": await dm(house, ANN, BOB)}
    at["message_id"] = int((await house.call("create_message", ANN, HELLO, **at))["id"])
    await house.call("create_pin", ANN, **at)
    await operate(house, "delete_user", {"user": "bob"})
    house.told()
    for name in ("add_my_message_reaction", "update_message", "create_pin"):
        refused = await house.refused(CANNOT_MESSAGE_USER, name, ANN, HELLO, emoji_name="👍", **at)
        assert refused.body["reason"] == "account deleted"
    for name in ("delete_pin", "delete_message", "delete_channel"):
        await house.call(name, ANN, **at)


@pytest.mark.parametrize("added_by", [BOB, CAT])
async def test_a_block_covers_bots_that_only_their_owner_added(house: House, added_by: int) -> None:
    await let_everyone(house, ALL & ~P.ADMINISTRATOR)
    await application(house, owner_id=BOB)
    await add_bot(house, added_by, 0)
    channel = await dm(house, APP, ANN)
    await sanction(house, "block")
    if added_by == BOB:
        assert await dm_reason(house, APP, channel) is None
        await house.call("delete_relationship", ANN, user_id=BOB)
    assert await house.call("create_message", APP, HELLO, channel_id=channel)
