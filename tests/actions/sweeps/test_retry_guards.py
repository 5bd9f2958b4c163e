"""Receipts respect lost access and deletions, and never block a request that needs none."""

from typing import Any
from unittest.mock import AsyncMock

import pytest

from hearth.core.errors import ALREADY_DONE, MISSING_PERMISSIONS, ApiError
from hearth.core.idempotency import Receipt
from hearth.core.ports.errors import StorageFullError
from hearth.core.serialization import timestamp
from hearth.runtime import idempotency
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.attachments import post

KEY: dict[str, Any] = {"idempotency_key": "k"}
IN_CHANNEL: dict[str, Any] = {"channel_id": TEXT, **KEY}


async def post_two(app: AppHarness) -> dict[str, list[str]]:
    """Send two messages, and return the body that deletes them."""
    return {"messages": [(await post(app, who=ANN, content=text))["id"] for text in "ab"]}


async def test_a_permission_lost_during_the_lookup_stops_the_request(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    body = await post_two(app)

    async def demote(*args: object) -> Receipt | None:
        await app.call("delete_guild_role", ANN, guild_id=GUILD, role_id=MODS)

    monkeypatch.setattr(type(app.leader.metadata), "receipt", demote)
    with pytest.raises(ApiError, match=MISSING_PERMISSIONS.text):
        await app.call("bulk_delete_messages", CAT, body, **IN_CHANNEL)
    assert MODS not in (await app.snapshot()).roles
    assert len(await app.call("list_messages", ANN, channel_id=TEXT)) == 2


async def test_a_deletion_needs_no_room_for_its_receipt(app: AppHarness) -> None:
    body = await post_two(app)
    with pytest.MonkeyPatch.context() as patch:
        commit = AsyncMock(side_effect=StorageFullError("full"))
        patch.setattr(type(app.leader.metadata), "commit", commit)
        await app.call("bulk_delete_messages", ANN, body, **IN_CHANNEL)
    assert await app.call("list_messages", ANN, channel_id=TEXT) == []


async def test_a_retry_does_not_bring_back_a_revoked_invite(app: AppHarness) -> None:
    invite = await app.call("create_channel_invite", ANN, **IN_CHANNEL)
    await app.call("invite_revoke", ANN, code=invite["code"])
    app.take_events()
    await app.expect_error(ALREADY_DONE, "create_channel_invite", ANN, **IN_CHANNEL)


@pytest.mark.parametrize(("params", "count"), [({}, 2), (KEY, 1)])
async def test_a_scheduled_messages_nonce_expires_unless_it_has_a_key(
    app: AppHarness, params: dict[str, Any], count: int
) -> None:
    body = {
        "channel_id": str(TEXT),
        "scheduled_at": timestamp(app.leader.wall_ms() + 3_600_000),
        "content": "Later",
        "nonce": "n",
        "enforce_nonce": True,
    }
    for delay_s in (0, 60, 600):
        app.clock.seconds += delay_s
        await app.call("schedule_message", BOB, body, **params)
    assert len(await app.leader.metadata.scheduled_messages(BOB)) == count


async def test_a_lifted_ban_is_not_replayed_as_a_success(app: AppHarness) -> None:
    body = {"user_ids": [str(BOB)]}
    params: dict[str, Any] = {"guild_id": GUILD, "no_replay": 1, **KEY}
    await app.call("bulk_ban_users_from_guild", ANN, body, **params)
    await app.call("unban_user_from_guild", ANN, guild_id=GUILD, user_id=BOB)
    app.take_events()
    await app.expect_error(ALREADY_DONE, "bulk_ban_users_from_guild", ANN, body, **params)


async def test_receipts_are_pruned_in_batches(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    metadata = app.leader.metadata
    await app.leader.write([Receipt(hash=bytes([n]), fingerprint=b"f", at_ms=n) for n in range(7)])
    assert await metadata.delete_receipts(10, 2) == 2
    assert await metadata.receipt(bytes([2])) is not None
    monkeypatch.setattr(idempotency, "PRUNE_BATCH", 2)
    await idempotency.prune_receipts(app.coordinator)
    assert await metadata.receipt(bytes([6])) is None
