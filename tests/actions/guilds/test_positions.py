"""The order of roles and channels."""

from itertools import pairwise, permutations
from typing import Any

from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    UNKNOWN_CHANNEL,
    UNKNOWN_ROLE,
)
from hearth.core.guilds.channels import MAX_GUILD_CHANNELS
from hearth.core.guilds.roles import MAX_GUILD_ROLES
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness


async def role(app: AppHarness) -> int:
    app.clock.seconds += 1
    created = await app.call("create_guild_role", ANN, {"permissions": "0"}, guild_id=GUILD)
    app.take_events()
    return int(created["id"])


async def places(app: AppHarness) -> dict[int, int]:
    return {role.id: role.position for role in (await app.snapshot()).roles.values()}


async def test_roles_move_in_one_commit(app: AppHarness) -> None:
    one, two = await role(app), await role(app)
    body = [{"id": str(one), "position": 3}, {"id": two, "position": 2}, {"id": MODS}]
    roles = await app.call("bulk_update_guild_roles", ANN, body, guild_id=GUILD)
    assert len(app.commits) == 1
    assert app.take_events() == ["GUILD_ROLE_UPDATE"] * 2 + ["GUILD_AUDIT_LOG_ENTRY_CREATE"] * 2
    assert await places(app) == {GUILD: 0, MODS: 5, one: 3, two: 2}
    assert {int(role["id"]): role["position"] for role in roles} == await places(app)
    await app.call("bulk_update_guild_roles", ANN, body, guild_id=GUILD)
    assert app.take_events() == []
    entry = (await app.leader.metadata.audit_entries(GUILD, 1))[0]
    assert (entry.action_type, entry.target_id) == (31, two)
    assert entry.changes == b'[{"key":"position","old_value":1,"new_value":2}]'


async def test_members_can_move_only_roles_below_their_own(app: AppHarness) -> None:
    low = await role(app)
    name, where = "bulk_update_guild_roles", {"guild_id": GUILD}
    move = [{"id": low, "position": 4}]
    await app.expect_error(MISSING_PERMISSIONS, name, BOB, move, **where)
    for body in (
        [{"id": MODS, "position": 1}],
        [{"id": low, "position": 6}],
        # One forbidden move rejects the whole request.
        [{"id": low, "position": 2}, {"id": MODS, "position": 1}],
    ):
        await app.expect_error(MISSING_PERMISSIONS, name, CAT, body, **where)
    await app.expect_error(UNKNOWN_ROLE, name, CAT, [{"id": 5, "position": 1}], **where)
    await app.expect_error(INVALID_FORM, name, ANN, [{"id": GUILD, "position": 1}], **where)
    await app.call(name, ANN, [{"id": GUILD, "position": 0}], **where)
    assert app.take_events() == []
    await app.call(name, CAT, move, **where)
    assert (await places(app))[low] == 4


async def test_errors_name_invalid_positions_by_index(app: AppHarness) -> None:
    body = [{"id": MODS, "position": 1}, {"id": "x", "position": -1}]
    error = await app.expect_error(
        INVALID_FORM, "bulk_update_guild_roles", ANN, body, guild_id=GUILD
    )
    assert list(error.extra["errors"]) == ["1"]
    assert sorted(error.extra["errors"]["1"]) == ["id", "position"]


async def test_a_request_cannot_move_more_channels_than_a_guild_can_have(app: AppHarness) -> None:
    many = [{"id": TEXT, "position": 1}] * (MAX_GUILD_CHANNELS + 1)
    name, where = "bulk_update_guild_channels", {"guild_id": GUILD}
    await app.expect_error(INVALID_FORM, name, CAT, many, **where)
    await app.call(name, CAT, many[:-1], **where)
    many = [{"id": MODS, "position": 2}] * (MAX_GUILD_ROLES + 1)
    name = "bulk_update_guild_roles"
    app.take_events()
    await app.expect_error(INVALID_FORM, name, ANN, many, **where)
    await app.call(name, ANN, many[:-1], **where)
    assert (await places(app))[MODS] == 2


async def test_members_of_roles_are_counted(app: AppHarness) -> None:
    empty = await role(app)
    counts = await app.call("guild_role_member_counts", BOB, guild_id=GUILD)
    assert counts == {str(MODS): 1, str(empty): 0}


async def category(app: AppHarness, **more: Any) -> int:
    body = {"name": "rooms", "type": 4, **more}
    created = await app.call("create_guild_channel", ANN, body, guild_id=GUILD)
    app.take_events()
    return int(created["id"])


async def test_channels_move_in_one_commit(app: AppHarness) -> None:
    denied = [{"id": GUILD, "type": 0, "deny": str(P.SEND_MESSAGES)}]
    rooms = await category(app, permission_overwrites=denied)
    body = [
        {"id": TEXT, "position": 7, "parent_id": rooms, "lock_permissions": True},
        {"id": HIDDEN, "position": 1},
        {"id": rooms, "parent_id": None},
    ]
    await app.call("bulk_update_guild_channels", ANN, body, guild_id=GUILD)
    assert len(app.commits) == 1
    assert app.take_events() == ["CHANNEL_UPDATE"] * 2 + ["GUILD_AUDIT_LOG_ENTRY_CREATE"] * 3
    channels = (await app.snapshot()).channels
    text = channels[TEXT]
    assert (text.position, text.parent_id, channels[HIDDEN].position) == (7, rooms, 1)
    assert text.overwrites == channels[rooms].overwrites
    await app.call("bulk_update_guild_channels", ANN, body, guild_id=GUILD)
    assert app.take_events() == []
    # A channel that leaves its category keeps its overwrites.
    body = [{"id": TEXT, "parent_id": None, "lock_permissions": True}]
    await app.call("bulk_update_guild_channels", ANN, body, guild_id=GUILD)
    text = (await app.snapshot()).channels[TEXT]
    assert (text.parent_id, len(text.overwrites)) == (None, 1)


async def test_invalid_channel_moves_are_rejected(app: AppHarness) -> None:
    name, where = "bulk_update_guild_channels", {"guild_id": GUILD}
    await app.expect_error(MISSING_PERMISSIONS, name, BOB, [{"id": TEXT}], **where)
    await app.expect_error(UNKNOWN_CHANNEL, name, ANN, [{"id": 5, "position": 1}], **where)
    for parent in (TEXT, 5):
        body = [{"id": HIDDEN, "position": 0}, {"id": HIDDEN, "parent_id": parent}]
        error = await app.expect_error(INVALID_FORM, name, ANN, body, **where)
        assert list(error.extra["errors"]["1"]) == ["parent_id"]
    # Moving a channel needs the permission to manage that channel.
    body = {"type": 0, "deny": str(P.MANAGE_CHANNELS)}
    await app.call(
        "set_channel_permission_overwrite", ANN, body, channel_id=TEXT, overwrite_id=MODS
    )
    app.take_events()
    move = [{"id": HIDDEN, "position": 3}, {"id": TEXT, "position": 4}]
    await app.expect_error(MISSING_PERMISSIONS, name, CAT, move, **where)
    await app.call(name, CAT, move[:1], **where)


async def test_syncing_with_a_category_grants_only_permissions_of_the_mover(
    app: AppHarness,
) -> None:
    allowed = [{"id": MODS, "type": 0, "allow": str(P.MENTION_EVERYONE)}]
    rooms = await category(app, permission_overwrites=allowed)
    name, where = "bulk_update_guild_channels", {"guild_id": GUILD}
    move = [{"id": TEXT, "parent_id": rooms, "lock_permissions": True}]
    await app.expect_error(MISSING_PERMISSIONS, name, CAT, move, **where)
    await app.call(name, CAT, [{"id": TEXT, "parent_id": rooms}], **where)
    assert (await app.snapshot()).channels[TEXT].overwrites == ()


async def test_moving_many_channels_cannot_overfill_a_category(app: AppHarness) -> None:
    rooms = await category(app)
    ids: list[int] = []
    for index in range(51):
        app.clock.seconds += 10
        body = {"name": f"c{index}"}
        created = await app.call("create_guild_channel", ANN, body, guild_id=GUILD)
        ids.append(int(created["id"]))
    app.take_events()
    name, where = "bulk_update_guild_channels", {"guild_id": GUILD}
    body = [{"id": item, "parent_id": rooms} for item in ids]
    await app.expect_error(INVALID_FORM, name, ANN, body, **where)
    await app.call(name, ANN, body[:50], **where)
    # A channel can move in if another one moves out.
    await app.call(name, ANN, [{"id": ids[0], "parent_id": None}], **where)
    app.take_events()
    await app.call(name, ANN, body[50:], **where)


async def test_a_moderator_reorders_roles_that_share_a_position(app: AppHarness) -> None:
    body = {"permissions": str(int(P.MANAGE_ROLES))}
    created = [await app.call("create_guild_role", ANN, body, guild_id=GUILD) for _ in range(6)]
    order = [int(role["id"]) for role in created]
    own = order[1]
    await app.call("add_guild_member_role", ANN, guild_id=GUILD, user_id=BOB, role_id=own)
    for start, end in permutations(range(2, 6), 2):
        move = {"target_id": str(order[end])}
        roles = await app.call("move_guild_role", BOB, move, guild_id=GUILD, role_id=order[start])
        order.insert(end, order.pop(start))
        positions = {int(role["id"]): role["position"] for role in roles}
        assert all(positions[high] > positions[low] for high, low in pairwise([*order, GUILD]))
    app.take_events()
    for error, role_id, target_id in (
        (MISSING_PERMISSIONS, order[2], own),
        (MISSING_PERMISSIONS, own, order[2]),
        (INVALID_FORM, order[2], GUILD),
        (INVALID_FORM, GUILD, order[2]),
        (UNKNOWN_ROLE, order[2], own + 10**15),
    ):
        move = {"target_id": str(target_id)}
        await app.expect_error(error, "move_guild_role", BOB, move, guild_id=GUILD, role_id=role_id)
