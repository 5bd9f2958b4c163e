"""Undoing moderator actions: effects, later changes by others, and permissions."""

import asyncio
import random
from contextlib import suppress

import pytest

from hearth.actions.moderation.undo import operations
from hearth.actions.users.last_seen import flush_last_seen
from hearth.core.errors import INVALID_FORM, MISSING_PERMISSIONS, UNKNOWN_ACTION, ApiError
from hearth.core.guilds.members import Hold
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.automod import NAMES, rule
from tests.support.actions.onboarding import RULES, call_in_guild
from tests.support.actions.threads import PRIVATE, archive_and_evict, member_ids, start_thread
from tests.support.actions.undo import (
    GUILD_PARAMS,
    MOD_PERMISSIONS,
    capture_state,
    create_role,
    history,
    list_undoable,
    outlooks,
    send_message,
    set_mod_permissions,
    undo,
    wait_for_deletions,
)


async def time_out(app: AppHarness, who: int, seconds: int = 600) -> None:
    body = {"communication_disabled_until": timestamp(app.leader.wall_ms() + seconds * 1000)}
    await app.call("update_guild_member", who, body, user_id=BOB, **GUILD_PARAMS)


async def rejoin(app: AppHarness) -> None:
    app.clock.seconds += 5
    code = (await app.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    await app.call("accept_invite", BOB, code=code)


async def test_a_rampage_of_a_bot_is_listed_and_taken_back_in_one_commit(app: AppHarness) -> None:
    app.bots.add(CAT)
    await set_mod_permissions(app, P.ADMINISTRATOR)
    vip = await create_role(app, "vip", BOB, permissions=P.PIN_MESSAGES)
    allow = {"allow": str(P.VIEW_CHANNEL), "type": 0}
    put = "set_channel_permission_overwrite"
    await app.call(put, ANN, allow, channel_id=HIDDEN, overwrite_id=vip)
    box = await app.call("create_guild_channel", ANN, {"name": "box", "type": 4}, **GUILD_PARAMS)
    await app.call("update_channel", ANN, {"parent_id": box["id"]}, channel_id=TEXT)
    await app.call("update_guild", ANN, {"system_channel_id": str(TEXT)}, **GUILD_PARAMS)
    await send_message(app, BOB, "hello")
    before, messages = await capture_state(app), await history(app)

    await time_out(app, CAT)
    await app.call("update_guild_role", CAT, {"permissions": "8"}, role_id=GUILD, **GUILD_PARAMS)
    await app.call("update_channel", CAT, {"name": "lol", "topic": "x"}, channel_id=HIDDEN)
    await app.call(
        "delete_channel_permission_overwrite", CAT, channel_id=HIDDEN, overwrite_id=GUILD
    )
    await create_role(app, "evil", BOB, by=CAT)
    await app.call("delete_guild_role", CAT, role_id=vip, **GUILD_PARAMS)
    await app.call(
        "ban_user_from_guild", CAT, {"delete_message_days": 1}, user_id=BOB, **GUILD_PARAMS
    )
    await wait_for_deletions(app)
    await app.call("create_guild_channel", CAT, {"name": "spam"}, **GUILD_PARAMS)
    for id in (int(box["id"]), TEXT, HIDDEN):
        await app.call("delete_channel", CAT, channel_id=id)

    actions = await list_undoable(app)
    assert [action["action_type"] for action in actions] == [
        12,
        12,
        12,
        10,
        22,
        32,
        25,
        30,
        15,
        11,
        31,
        24,
    ]
    assert {outlook for _, outlook in outlooks(actions)} == {"ready"}
    app.take_events()
    done = await undo(app)
    assert done == {"undone": [action["id"] for action in actions], "left": []}
    assert sum(commit.changes_visibility for commit in app.commits) == 1
    assert {"GUILD_MEMBER_ADD", "GUILD_BAN_REMOVE", "MESSAGES_RESTORE"} <= {*app.take_events()}
    assert (await capture_state(app), await history(app)) == (before, messages)

    assert await list_undoable(app) == []
    nothing = {"undone": [], "left": []}
    assert [await undo(app), await undo(app, action_ids=done["undone"])] == [nothing] * 2
    assert app.take_events() == []
    entries = await app.leader.metadata.audit_entries(GUILD, 50, user_id=ANN, action_type=23)
    assert [entry.target_id for entry in entries] == [BOB]


@pytest.mark.parametrize("seed", range(2))
async def test_random_actions_are_undone_exactly(app: AppHarness, seed: int) -> None:
    rng = random.Random(seed)
    await set_mod_permissions(app, P.ADMINISTRATOR)
    await create_role(app, "vip", BOB)
    before = await capture_state(app)
    for _ in range(30):
        app.clock.seconds += 3
        snapshot = await app.snapshot()
        channel = {"channel_id": rng.choice([*snapshot.channels, TEXT])}
        role_id, bits = rng.choice([*snapshot.roles]), str(rng.getrandbits(3) << 10)
        of_role, of_bob = {"role_id": role_id, **GUILD_PARAMS}, {"user_id": BOB, **GUILD_PARAMS}
        overwrite = {"overwrite_id": role_id, **channel}
        name, body, at = rng.choice(
            [
                ("create_guild_channel", {"name": "c", "type": rng.choice([0, 4])}, GUILD_PARAMS),
                (
                    "update_channel",
                    {"parent_id": str(rng.choice([*snapshot.channels, 1]))},
                    channel,
                ),
                ("update_channel", {"topic": bits}, channel),
                ("delete_channel", None, channel),
                (
                    "set_channel_permission_overwrite",
                    {rng.choice(["allow", "deny"]): bits},
                    overwrite,
                ),
                ("delete_channel_permission_overwrite", None, overwrite),
                ("create_guild_role", {}, GUILD_PARAMS),
                ("update_guild_role", {"permissions": bits, "name": bits}, of_role),
                ("delete_guild_role", None, of_role),
                ("add_guild_member_role", None, of_role | of_bob),
                ("delete_guild_member_role", None, of_role | of_bob),
                (rng.choice(["ban_user_from_guild", "unban_user_from_guild"]), None, of_bob),
            ]
        )
        with suppress(ApiError):
            await app.call(name, CAT, body, **at)
    assert await capture_state(app) != before
    assert (await undo(app))["left"] == []
    assert await capture_state(app) == before


async def test_a_selection_leaves_the_other_actions(app: AppHarness) -> None:
    await app.call("update_channel", CAT, {"name": "one"}, channel_id=TEXT)
    app.clock.seconds += 4000
    await app.call("update_channel", CAT, {"topic": "two"}, channel_id=TEXT)
    await app.call("update_channel", CAT, {"nsfw": True}, channel_id=TEXT)
    recent = await list_undoable(app, user_id=CAT, seconds=3600)
    assert (len(recent), len(await list_undoable(app))) == (2, 3)
    await undo(app, action_ids=[recent[1]["id"]])
    channel = (await app.snapshot()).channels[TEXT]
    assert (channel.name, channel.topic, channel.nsfw) == ("one", None, True)
    await undo(app)
    channel = (await app.snapshot()).channels[TEXT]
    assert (channel.name, channel.nsfw) == ("one", False)


async def test_later_changes_by_others_stay_unless_they_are_overwritten(app: AppHarness) -> None:
    await app.call("update_channel", CAT, {"name": "cats"}, channel_id=TEXT)
    await app.call("update_channel", ANN, {"name": "anns"}, channel_id=TEXT)
    both = {"permissions": str(P.MANAGE_MESSAGES)}
    await app.call(
        "update_guild_role", CAT, both, role_id=(vip := await create_role(app, "v")), **GUILD_PARAMS
    )
    both = {"permissions": str(P.MANAGE_MESSAGES | P.SPEAK)}
    await app.call("update_guild_role", ANN, both, role_id=vip, **GUILD_PARAMS)
    done = await undo(app)
    assert outlooks(done["left"]) == [("channel_changed", "changed")]
    snapshot = await app.snapshot()
    assert (snapshot.channels[TEXT].name, snapshot.roles[vip].permissions) == ("anns", P.SPEAK)
    assert (await undo(app, overwrite=True))["left"] == []
    assert (await app.snapshot()).channels[TEXT].name == "text"


async def test_a_ban_that_somebody_else_has_renewed_stays(app: AppHarness) -> None:
    await set_mod_permissions(app, MOD_PERMISSIONS)
    for name, who in (("ban", CAT), ("unban", ANN), ("ban", ANN)):
        await app.call(f"{name}_user_from_guild", who, user_id=BOB, **GUILD_PARAMS)
    assert outlooks((await undo(app))["left"]) == [("banned", "changed"), ("removed", "changed")]
    assert BOB not in (await capture_state(app))["members"]


@pytest.mark.low_thresholds
async def test_created_things_that_others_use_are_deleted_on_request_only(app: AppHarness) -> None:
    channel_id = int(
        (await app.call("create_guild_channel", CAT, {"name": "new"}, **GUILD_PARAMS))["id"]
    )
    role_id = await create_role(app, "new", by=CAT)
    await send_message(app, BOB, "mine", channel_id)
    await app.call("add_guild_member_role", ANN, user_id=BOB, role_id=role_id, **GUILD_PARAMS)
    before = await capture_state(app)
    left = (await undo(app))["left"]
    assert outlooks(left) == [("role_created", "changed"), ("channel_created", "changed")]
    await undo(app, overwrite=True)
    after = await capture_state(app)
    assert (channel_id in after["channels"], role_id in after["roles"]) == (False, False)
    # The undo is a deletion like any other.
    await undo(app, action_ids=[item["id"] for item in await list_undoable(app, deleted="true")])
    assert await capture_state(app) == before
    assert [item["content"] for item in await history(app, channel_id)] == ["mine"]


async def test_undoing_all_of_ones_own_actions_twice_changes_nothing(app: AppHarness) -> None:
    await app.call("update_channel", CAT, {"name": "oops"}, channel_id=TEXT)
    for _ in range(2):
        await undo(app, CAT)
        assert (await app.snapshot()).channels[TEXT].name == "text"


async def test_nobody_gains_a_right_by_an_undo(app: AppHarness) -> None:
    await set_mod_permissions(
        app, P.MANAGE_ROLES | P.MANAGE_CHANNELS | P.VIEW_AUDIT_LOG | P.KICK_MEMBERS
    )
    strong = await create_role(app, "strong", CAT, permissions=P.BAN_MEMBERS)
    weakened = await create_role(app, "weakened", CAT, permissions=P.ADMINISTRATOR)
    high = await create_role(app, "high", BOB, CAT)
    await app.call(
        "bulk_update_guild_roles", ANN, [{"id": str(high), "position": 9}], **GUILD_PARAMS
    )
    app.clock.seconds += 100
    await app.call("delete_guild_role", ANN, role_id=strong, **GUILD_PARAMS)
    await app.call("update_guild_role", ANN, {"permissions": "0"}, role_id=weakened, **GUILD_PARAMS)
    await app.call("delete_guild_member_role", ANN, user_id=CAT, role_id=high, **GUILD_PARAMS)
    await app.call("delete_guild_member", ANN, user_id=BOB, **GUILD_PARAMS)
    deny = {"deny": str(P.MENTION_EVERYONE | P.MANAGE_WEBHOOKS), "type": 0}
    put = "set_channel_permission_overwrite"
    await app.call(put, ANN, deny, channel_id=TEXT, overwrite_id=GUILD)
    await app.call("delete_channel_permission_overwrite", ANN, channel_id=HIDDEN, overwrite_id=MODS)
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    before = await capture_state(app)
    done = await undo(app, CAT, user_id=str(ANN), seconds=50, overwrite=True)
    assert done["undone"] == []
    assert [kind for kind, outlook in outlooks(done["left"]) if outlook == "forbidden"] == [
        *("overwrite", "removed", "role_taken", "role_changed", "role_deleted")
    ]
    # Not even the ID of an action helps with a channel that cat cannot see.
    ids = [action["id"] for action in await list_undoable(app, user_id=ANN, seconds=50)]
    assert (await undo(app, CAT, action_ids=ids))["undone"] == []
    assert "hidden" not in str(await list_undoable(app, CAT, user_id=ANN))
    assert await capture_state(app) == before


async def test_actions_of_others_need_the_audit_log(app: AppHarness) -> None:
    await app.call("update_channel", ANN, {"name": "anns"}, channel_id=TEXT)
    ids = [action["id"] for action in await list_undoable(app, user_id=ANN)]
    app.take_events()
    name = "undo_moderator_actions"
    for body in ({"action_ids": ids}, {"user_id": str(ANN)}):
        await app.expect_error(MISSING_PERMISSIONS, name, CAT, body, **GUILD_PARAMS)
    await app.expect_error(MISSING_PERMISSIONS, "list_moderator_actions", CAT, **GUILD_PARAMS)
    await app.expect_error(UNKNOWN_ACTION, name, ANN, {"action_ids": [*ids, "1"]}, **GUILD_PARAMS)
    await app.expect_error(INVALID_FORM, name, ANN, {}, **GUILD_PARAMS)


@pytest.mark.parametrize("action_type", [20, 22, 24, 72])
async def test_moderators_take_their_own_action_back_at_once(
    app: AppHarness, action_type: int
) -> None:
    """They need no right to give roles, although the member gets some back."""
    await set_mod_permissions(app, MOD_PERMISSIONS)
    await create_role(app, "vip", BOB)
    await app.call("update_my_nick", BOB, {"nick": "Bobby"}, **GUILD_PARAMS)
    await send_message(app, BOB, "hello")
    before = await capture_state(app), await history(app)
    if action_type == 24:
        await time_out(app, CAT)
    elif action_type == 72:
        await app.call("delete_recent_messages", CAT, {"user_id": str(BOB)}, **GUILD_PARAMS)
    else:
        name = "delete_guild_member" if action_type == 20 else "ban_user_from_guild"
        await app.call(name, CAT, {"delete_message_days": 1}, user_id=BOB, **GUILD_PARAMS)
    await wait_for_deletions(app)
    assert (await capture_state(app), await history(app)) != before
    body = {"action_type": action_type, "user_ids": [str(BOB)]}
    app.take_events()
    await app.expect_error(UNKNOWN_ACTION, "undo_my_actions", ANN, body, **GUILD_PARAMS)
    for undone in (1, 0):
        assert (
            len((await app.call("undo_my_actions", CAT, body, **GUILD_PARAMS))["undone"]) == undone
        )
        await wait_for_deletions(app)
        assert (await capture_state(app), await history(app)) == before


async def test_somebody_who_came_back_gets_the_roles_but_may_leave_for_good(
    app: AppHarness,
) -> None:
    await set_mod_permissions(app, MOD_PERMISSIONS)
    vip = await create_role(app, "vip", BOB)
    await app.call("delete_guild_member", CAT, user_id=BOB, **GUILD_PARAMS)
    await rejoin(app)
    await undo(app)
    assert (await capture_state(app))["members"][BOB].roles == (vip,)
    await app.call("delete_guild_member", CAT, user_id=BOB, **GUILD_PARAMS)
    await rejoin(app)
    await app.call("leave_guild", BOB, **GUILD_PARAMS)
    assert outlooks(await list_undoable(app)) == [("removed", "gone")]
    await undo(app)
    assert BOB not in (await capture_state(app))["members"]


async def test_undoing_a_moderator_repeats_no_mistake_that_they_took_back(app: AppHarness) -> None:
    await set_mod_permissions(app, MOD_PERMISSIONS)
    before = await capture_state(app)
    await time_out(app, CAT)
    await undo(app, CAT)
    assert await list_undoable(app) == []
    assert str(CAT) not in {action["user_id"] for action in await list_undoable(app, limit=100)}
    assert (await undo(app))["undone"] == []
    assert await capture_state(app) == before


async def test_an_unban_is_undone_with_its_reason(app: AppHarness) -> None:
    await set_mod_permissions(app, MOD_PERMISSIONS)
    await app.call("ban_user_from_guild", ANN, user_id=BOB, reason="spam", **GUILD_PARAMS)
    before = await capture_state(app)
    await app.call("unban_user_from_guild", CAT, user_id=BOB, **GUILD_PARAMS)
    await rejoin(app)
    assert outlooks((await undo(app))["left"]) == [("unbanned", "changed")]
    await undo(app, overwrite=True)
    assert await capture_state(app) == before


async def test_a_moderator_cannot_turn_an_undo_into_a_trap(app: AppHarness) -> None:
    """Undoing only the second action would make everyone an administrator."""
    await set_mod_permissions(app, P.ADMINISTRATOR)
    before = await capture_state(app)
    everyone = before["roles"][GUILD].permissions
    for bits in (everyone | P.ADMINISTRATOR, everyone):
        await app.call(
            "update_guild_role", CAT, {"permissions": str(bits)}, role_id=GUILD, **GUILD_PARAMS
        )
    first = (await list_undoable(app))[1]["id"]
    assert (await undo(app, CAT, action_ids=[first]))["undone"] == []
    assert len((await undo(app))["undone"]) == 2
    assert await capture_state(app) == before


async def test_a_restored_role_waits_for_a_member_who_was_removed_later(app: AppHarness) -> None:
    await set_mod_permissions(app, MOD_PERMISSIONS | P.MANAGE_ROLES)
    vip = await create_role(app, "vip", BOB)
    before = await capture_state(app)
    await app.call("delete_guild_role", CAT, role_id=vip, **GUILD_PARAMS)
    await app.call("delete_guild_member", CAT, user_id=BOB, **GUILD_PARAMS)
    await undo(
        app, action_ids=[action["id"] for action in await list_undoable(app, deleted="true")]
    )
    assert await list_undoable(app, deleted="true") == []
    await undo(app)
    assert (await capture_state(app), await list_undoable(app)) == (before, [])


async def test_pruned_members_return(app: AppHarness) -> None:
    await set_mod_permissions(app, P.KICK_MEMBERS | P.MANAGE_GUILD)
    before = await capture_state(app)
    assert await app.call("prune_guild", CAT, {"days": 1}, **GUILD_PARAMS) == {"pruned": 1}
    assert outlooks(await list_undoable(app)) == [("removed", "ready")]
    await undo(app)
    assert await capture_state(app) == before
    (entry,) = await app.leader.metadata.audit_entries(GUILD, 10, action_type=24)
    assert (entry.target_id, b"restored_members" in (entry.changes or b"")) == (None, True)


@pytest.mark.parametrize("name", ["ban_user_from_guild", "prune_guild"])
async def test_users_return_into_their_threads(app: AppHarness, name: str) -> None:
    await set_mod_permissions(app, MOD_PERMISSIONS | P.MANAGE_GUILD | P.MANAGE_THREADS)
    ids = active, archived, deleted = [await start_thread(app, BOB, PRIVATE) for _ in "123"]
    await archive_and_evict(app, archived)
    await app.run_job(flush_last_seen)
    app.clock.seconds += 3 * 24 * 3600
    await call_in_guild(app, name, CAT, {"days": 1}, user_id=BOB)
    await app.call("delete_channel", ANN, channel_id=deleted)
    assert await member_ids(app, active) == []
    app.take_events()
    await undo(app)
    assert app.take_events().count("THREAD_MEMBERS_UPDATE") == 1
    await undo(app, user_id=str(ANN))
    assert [await member_ids(app, id) for id in ids] == [[BOB]] * 3
    await capture_state(app)


async def test_users_return_under_the_present_rules(app: AppHarness) -> None:
    async def holds_after_return() -> int:
        await undo(app)
        holds = (await capture_state(app))["members"][BOB].holds
        await call_in_guild(app, "delete_guild_member", CAT, user_id=BOB)
        return holds

    await set_mod_permissions(app, MOD_PERMISSIONS)
    gate = "update_member_verification"
    await call_in_guild(app, gate, ANN, {"enabled": True, "form_fields": [RULES]})
    await app.call("leave_guild", BOB, **GUILD_PARAMS)
    await rejoin(app)
    await call_in_guild(app, "delete_guild_member", CAT, user_id=BOB)
    assert await holds_after_return() == Hold.RULES
    await call_in_guild(app, gate, ANN, {"enabled": False})
    at = await rule(app, **{**NAMES, "trigger_metadata": {"keyword_filter": ["bob"]}})
    assert await holds_after_return() == Hold.AUTOMOD
    await app.call("delete_auto_moderation_rule", ANN, **at)
    assert await holds_after_return() == 0


@pytest.mark.parametrize("action", ["kick", "ban"])
async def test_users_return_into_the_raid_queue_with_its_notice(
    app: AppHarness, action: str
) -> None:
    await set_mod_permissions(app, MOD_PERMISSIONS)
    await app.call("leave_guild", BOB, **GUILD_PARAMS)
    await rejoin(app)
    await send_message(app, BOB, "hello")
    await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    before = (await capture_state(app))["members"], await history(app)
    await call_in_guild(app, "decide_raid_queue", CAT, {"action": action})
    await wait_for_deletions(app)
    await call_in_guild(app, "update_raid_protection", ANN, {"active": False})
    assert (await history(app), (await capture_state(app))["guild"].raid_detected_at_ms) == (
        [],
        None,
    )
    await undo(app)
    after = await capture_state(app)
    assert (after["members"], await history(app)) == before
    assert after["guild"].raid_detected_at_ms is not None


async def test_many_messages_return_without_the_lock_of_the_guild(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(operations, "MAX_INLINE_RESTORES", 1)
    for text in ("one", "two"):
        await send_message(app, BOB, text)
    before = await history(app)
    await call_in_guild(app, "delete_recent_messages", CAT, {"user_id": str(BOB)})
    async with app.leader.messages.undo_locks.setdefault(
        GUILD, asyncio.Lock()
    ):  # No message can return.
        assert len((await undo(app))["undone"]) == 1
        await call_in_guild(app, "update_guild", ANN, {"name": "still works"})
    await wait_for_deletions(app)
    assert await history(app) == before
