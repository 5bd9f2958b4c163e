"""The limit on the permission overwrites of all channels together."""

from collections.abc import Awaitable, Callable
from contextlib import suppress

import pytest

from hearth.core.errors import MAX_OVERWRITES, ApiError
from hearth.core.permissions import P
from hearth.runtime import overwrite_limit
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, AppHarness
from tests.support.actions.voice_states import channel, send_voice_state

SILENCE = {"id": str(MODS), "type": 0, "deny": str(P.SEND_MESSAGES)}

SetLimit = Callable[[int], Awaitable[None]]


@pytest.fixture
def leave_room(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> SetLimit:
    """Return a function that lowers the limit, until only so many more overwrites fit."""

    async def lower(room: int) -> None:
        count = sum(len(each.overwrites) for each in (await app.snapshot()).channels.values())
        monkeypatch.setattr(overwrite_limit, "MAX_GUILD_OVERWRITES", count + room)

    return lower


async def put(app: AppHarness, channel_id: int, user_id: int, deny: int = P.SPEAK) -> None:
    path = {"channel_id": channel_id, "overwrite_id": user_id}
    await app.call("set_channel_permission_overwrite", ANN, {"type": 1, "deny": deny}, **path)


async def assert_refused(app: AppHarness, call: Awaitable[object]) -> None:
    before = (await app.snapshot()).channels
    with pytest.raises(ApiError) as caught:
        await call
    assert caught.value.error is MAX_OVERWRITES
    assert (await app.snapshot()).channels == before


async def test_copies_of_a_category_count(app: AppHarness, leave_room: SetLimit) -> None:
    category = await channel(app, type=4, permission_overwrites=[SILENCE])
    await channel(app, parent_id=category)
    outside = await channel(app)
    await leave_room(1)
    await assert_refused(app, put(app, category, BOB))
    await leave_room(0)
    await assert_refused(app, channel(app, parent_id=category))
    move = [{"id": outside, "parent_id": category, "lock_permissions": True}]
    await assert_refused(app, app.call("bulk_update_guild_channels", ANN, move, guild_id=GUILD))


async def test_voice_rooms_count(app: AppHarness, leave_room: SetLimit) -> None:
    lobby = await channel(app, creates_rooms=True, permission_overwrites=[SILENCE])
    await send_voice_state(app, BOB, lobby)
    room = (await app.snapshot()).voice_states[BOB].channel_id
    await leave_room(1)
    await assert_refused(app, put(app, lobby, CAT))
    await leave_room(0)
    await assert_refused(app, send_voice_state(app, CAT, lobby))
    lock = app.call("update_temporary_channel", BOB, {"locked": True}, channel_id=room)
    await assert_refused(app, lock)


async def test_a_new_guild_has_the_limit(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(overwrite_limit, "MAX_GUILD_OVERWRITES", 1)
    form = {"name": "a", "permission_overwrites": [{"id": ANN, "type": 1, "deny": P.SPEAK}]}
    await app.call("create_my_guild", ANN, {"name": "One", "channels": [form]})
    body = {"name": "Two", "channels": [form, form]}
    await assert_refused(app, app.call("create_my_guild", ANN, body))


async def test_a_guild_above_the_limit_can_edit_remove_and_undo(
    app: AppHarness, leave_room: SetLimit, monkeypatch: pytest.MonkeyPatch
) -> None:
    id = await channel(app, permission_overwrites=[SILENCE])
    await put(app, id, BOB)
    await channel(app, permission_overwrites=[SILENCE])
    await leave_room(-2)
    await assert_refused(app, put(app, id, CAT))
    await put(app, id, BOB, deny=P.CONNECT)
    await app.call("delete_channel_permission_overwrite", ANN, channel_id=id, overwrite_id=MODS)
    await channel(app)
    await app.call("delete_channel", ANN, channel_id=id)
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    body = {"action_ids": [log["audit_log_entries"][0]["id"]]}
    # Undo has a limit too.
    with monkeypatch.context() as patch:
        patch.setattr(overwrite_limit, "RESTORATION_FACTOR", 1)
        with suppress(ApiError):
            await app.call("undo_moderator_actions", ANN, body, guild_id=GUILD)
        assert id not in (await app.snapshot()).channels
    await app.call("undo_moderator_actions", ANN, body, guild_id=GUILD)
    assert [each.id for each in (await app.snapshot()).channels[id].overwrites] == [BOB]
