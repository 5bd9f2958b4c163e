"""One request is one undo, however many users and batches it has."""

from unittest.mock import AsyncMock

import pytest

from hearth.core.errors import MISSING_PERMISSIONS, UNKNOWN_ACTION
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, AppHarness

USERS = {"user_ids": [str(BOB), str(CAT)]}


async def listed(app: AppHarness, **query: str) -> list[dict]:
    return (await app.call("list_moderator_actions", ANN, query=query, guild_id=GUILD))["actions"]


async def undo(app: AppHarness, id: str) -> dict:
    return await app.call("undo_moderator_actions", ANN, {"action_ids": [id]}, guild_id=GUILD)


@pytest.mark.parametrize(
    ("name", "body"),
    [
        ("bulk_ban_users_from_guild", USERS),
        ("act_on_guild_members", USERS | {"action": "kick"}),
        ("act_on_guild_members", USERS | {"action": "timeout", "duration_seconds": 60}),
        ("act_on_guild_members", USERS | {"action": "give_role", "role_id": str(MODS)}),
        ("prune_guild", {"days": 1, "include_roles": [str(MODS)]}),
    ],
)
async def test_one_undo_reverts_a_request(app: AppHarness, monkeypatch, name, body) -> None:
    monkeypatch.setattr("hearth.actions.moderation.prune.BATCH_SIZE", 1)
    await app.call("list_guild_members", ANN, guild_id=GUILD)
    app.clock.seconds += 90 * 86_400
    before = dict((await app.snapshot()).members)
    await app.call(name, ANN, body, guild_id=GUILD)
    assert dict((await app.snapshot()).members) != before
    (action,) = await listed(app, limit="1")
    assert await listed(app) == [action]
    assert await undo(app, action["id"]) == {"undone": [action["id"]], "left": []}
    assert dict((await app.snapshot()).members) == before
    assert await listed(app) == []


async def test_one_user_of_a_bulk_ban_can_come_back_alone(app: AppHarness) -> None:
    await app.call("bulk_ban_users_from_guild", ANN, USERS, guild_id=GUILD)
    body = {"action_type": 22, "user_ids": [str(BOB)]}
    await app.call("undo_my_actions", ANN, body, guild_id=GUILD)
    assert (await app.snapshot()).members.keys() == {ANN, BOB}
    assert [action["target_id"] for action in await listed(app)] == [str(CAT)]


async def test_a_group_has_the_checks_of_its_parts(app: AppHarness) -> None:
    body = USERS | {"action": "timeout", "duration_seconds": 60}
    await app.call("act_on_guild_members", ANN, body, guild_id=GUILD)
    body = {"action_ids": [(await listed(app))[0]["id"]]}
    other = int((await app.call("create_my_guild", ANN, {"name": "Other"}))["id"])
    app.clock.seconds += 61
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "undo_moderator_actions", BOB, body, guild_id=GUILD)
    await app.expect_error(UNKNOWN_ACTION, "undo_moderator_actions", ANN, body, guild_id=other)
    app.clock.seconds += app.leader.settings.keep_deleted_s
    await app.expect_error(UNKNOWN_ACTION, "undo_moderator_actions", ANN, body, guild_id=GUILD)


async def test_one_user_of_a_bulk_kick_gets_back_only_their_own_access(app: AppHarness) -> None:
    for user_id in (BOB, CAT):
        body = {"type": 1, "allow": str(P.VIEW_CHANNEL)}
        path = {"channel_id": HIDDEN, "overwrite_id": user_id}
        await app.call("set_channel_permission_overwrite", ANN, body, **path)
    await app.call("act_on_guild_members", ANN, USERS | {"action": "kick"}, guild_id=GUILD)
    body = {"action_type": 20, "user_ids": [str(BOB)]}
    await app.call("undo_my_actions", ANN, body, guild_id=GUILD)
    overwrites = (await app.snapshot()).channels[HIDDEN].overwrites
    assert {overwrite.id for overwrite in overwrites} == {GUILD, MODS, BOB}


async def test_a_bulk_kick_and_its_undo_read_in_batches(app: AppHarness, monkeypatch) -> None:
    metadata = app.leader.metadata
    names = "threads_joined_by", "list_retained_members", "list_retained_blobs"
    reads = {name: AsyncMock(wraps=getattr(metadata, name)) for name in names}
    for name, read in reads.items():
        monkeypatch.setattr(metadata, name, read)
    await app.call("act_on_guild_members", ANN, USERS | {"action": "kick"}, guild_id=GUILD)
    await app.call("undo_my_actions", ANN, USERS | {"action_type": 20}, guild_id=GUILD)
    assert [read.await_count for read in reads.values()] == [1, 1, 1]
