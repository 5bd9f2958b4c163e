"""A rejection names the sanction that caused it."""

import pytest

from hearth.core.errors import CANNOT_MESSAGE_USER, MISSING_ACCESS, MISSING_PERMISSIONS
from hearth.core.permissions import ALL_PERMISSIONS, P
from hearth.core.serialization import timestamp
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, CAT, TEXT, AppHarness
from tests.support.actions.calls import dm
from tests.support.actions.oauth import APP, NO_TOKEN, add_bot, create_application
from tests.support.actions.sanctions import sanction, set_everyone_permissions

HELLO = {"content": "hello"}
REASONS = {
    "timeout": "timed out",
    "rules": "rules pending",
    "queue": "raid queue",
    "automod": "profile blocked",
}


async def dm_reason(app: AppHarness, writer: int, channel: int) -> str | None:
    app.take_events()
    error = await app.expect_error(
        CANNOT_MESSAGE_USER, "create_message", writer, HELLO, channel_id=channel
    )
    return error.body.get("reason")


@pytest.mark.parametrize("kind", REASONS)
async def test_a_read_only_member_learns_the_cause(app: AppHarness, kind: str) -> None:
    await sanction(app, kind)
    for name, body in (("create_message", HELLO), ("create_webhook", {"name": "CI"})):
        error = await app.expect_error(MISSING_PERMISSIONS, name, BOB, body, channel_id=TEXT)
        assert error.body["reason"] == REASONS[kind]
    assert await dm_reason(app, BOB, await dm(app, BOB, CAT)) == "read-only member"


async def test_a_missing_permission_has_no_reason(app: AppHarness) -> None:
    error = await app.expect_error(
        MISSING_PERMISSIONS, "create_webhook", BOB, {"name": "CI"}, channel_id=TEXT
    )
    assert "reason" not in error.body


@pytest.mark.parametrize("kind", ["timeout", "ban"])
async def test_webhooks_and_bots_learn_that_they_are_paused(app: AppHarness, kind: str) -> None:
    await set_everyone_permissions(app, ALL_PERMISSIONS & ~P.ADMINISTRATOR)
    await create_application(app, owner_id=BOB)
    await add_bot(app, BOB, 0)
    hook = await app.call("create_webhook", BOB, {"name": "CI"}, channel_id=TEXT)
    path = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    await sanction(app, kind)
    refused = await app.expect_error(
        MISSING_PERMISSIONS, "execute_webhook", NO_TOKEN, HELLO, **path
    )
    assert refused.body["reason"] == "webhook paused"
    error = MISSING_ACCESS if kind == "ban" else MISSING_PERMISSIONS
    refused = await app.expect_error(error, "create_message", APP, HELLO, channel_id=TEXT)
    assert refused.body["reason"] == "bot paused"


async def test_only_the_blocker_learns_of_a_block(app: AppHarness) -> None:
    channel = await dm(app, BOB, ANN)
    await sanction(app, "block")
    assert await dm_reason(app, ANN, channel) == "blocked by you"
    assert await dm_reason(app, BOB, channel) is None


async def test_nobody_starts_a_dm_that_their_privacy_keeps_unanswered(app: AppHarness) -> None:
    channel = await dm(app, ANN, BOB)
    await sanction(app, "privacy")
    assert await dm_reason(app, ANN, channel) == "restricted by you"
    assert await dm_reason(app, BOB, channel) is None
    await app.call("create_relationship", ANN, {}, user_id=BOB)
    await app.call("create_relationship", BOB, {}, user_id=ANN)
    for author in (ANN, BOB):
        assert await app.call("create_message", author, HELLO, channel_id=channel)


async def test_a_deleted_recipient_is_named(app: AppHarness) -> None:
    channel = await dm(app, ANN, BOB)
    await operate(app, "delete_user", {"user": "bob"})
    assert await dm_reason(app, ANN, channel) == "account deleted"
    later = {"channel_id": str(channel), "scheduled_at": timestamp(app.leader.wall_ms() + 600_000)}
    error = await app.expect_error(CANNOT_MESSAGE_USER, "schedule_message", ANN, HELLO | later)
    assert error.body["reason"] == "account deleted"


async def test_the_dm_of_a_deleted_account_is_frozen(app: AppHarness) -> None:
    at = {"channel_id": await dm(app, ANN, BOB)}
    at["message_id"] = int((await app.call("create_message", ANN, HELLO, **at))["id"])
    await app.call("create_pin", ANN, **at)
    await operate(app, "delete_user", {"user": "bob"})
    app.take_events()
    for name in ("add_my_message_reaction", "update_message", "create_pin"):
        error = await app.expect_error(CANNOT_MESSAGE_USER, name, ANN, HELLO, emoji_name="👍", **at)
        assert error.body["reason"] == "account deleted"
    for name in ("delete_pin", "delete_message", "delete_channel"):
        await app.call(name, ANN, **at)


@pytest.mark.parametrize("added_by", [BOB, CAT])
async def test_a_block_covers_bots_that_only_their_owner_added(
    app: AppHarness, added_by: int
) -> None:
    await set_everyone_permissions(app, ALL_PERMISSIONS & ~P.ADMINISTRATOR)
    await create_application(app, owner_id=BOB)
    await add_bot(app, added_by, 0)
    channel = await dm(app, APP, ANN)
    await sanction(app, "block")
    if added_by == BOB:
        assert await dm_reason(app, APP, channel) is None
        await app.call("delete_relationship", ANN, user_id=BOB)
    assert await app.call("create_message", APP, HELLO, channel_id=channel)


async def test_a_block_spares_a_bot_that_the_operator_added(app: AppHarness) -> None:
    await create_application(app, owner_id=BOB)
    await app.join(APP)
    channel = await dm(app, APP, ANN)
    await sanction(app, "block")
    assert await app.call("create_message", APP, HELLO, channel_id=channel)


async def test_a_blocker_cannot_reach_the_other_through_an_edit(app: AppHarness) -> None:
    channel = await dm(app, ANN, BOB)
    sent = await app.call("create_message", ANN, HELLO, channel_id=channel)
    await sanction(app, "block")
    at = {"channel_id": channel, "message_id": int(sent["id"])}
    await app.expect_error(CANNOT_MESSAGE_USER, "update_message", ANN, {"content": "new"}, **at)


async def test_a_dm_with_a_deleted_bot_takes_no_edit(app: AppHarness) -> None:
    await create_application(app)
    await add_bot(app, ANN, 0)
    channel = await dm(app, BOB, APP)
    sent = await app.call("create_message", BOB, HELLO, channel_id=channel)
    await operate(app, "delete_user", {"user": str(APP)})
    app.take_events()
    at = {"channel_id": channel, "message_id": int(sent["id"])}
    await app.expect_error(CANNOT_MESSAGE_USER, "update_message", BOB, {"content": "new"}, **at)
