"""Undo of a moderator's actions: effects, later changes by others, and rights."""

import asyncio
import random
from contextlib import suppress

import pytest

from hearth.actions.moderation import undo as undo_module
from hearth.actions.people.visits import write_visits
from hearth.core.errors import INVALID_FORM, MISSING_PERMISSIONS, UNKNOWN_ACTION, Refused
from hearth.core.models.members import Hold
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House
from tests.actions.newcomers import in_guild
from tests.actions.test_automod import NAMES, rule
from tests.actions.test_welcome import RULES
from tests.actions.threads import PRIVATE, member_ids, put_away, start
from tests.actions.undoing import (
    HERE,
    MODERATING,
    history,
    listed,
    mods_may,
    outlooks,
    role,
    say,
    settled,
    state,
    undo,
)


async def time_out(house: House, who: int, seconds: int = 600) -> None:
    body = {"communication_disabled_until": timestamp(house.owner.wall_ms() + seconds * 1000)}
    await house.call("update_guild_member", who, body, user_id=BOB, **HERE)


async def rejoin(house: House) -> None:
    house.clock.seconds += 5
    code = (await house.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    await house.call("accept_invite", BOB, code=code)


async def test_a_rampage_of_a_bot_is_listed_and_taken_back_in_one_commit(house: House) -> None:
    house.bots.add(CAT)
    await mods_may(house, P.ADMINISTRATOR)
    vip = await role(house, "vip", BOB, permissions=P.PIN_MESSAGES)
    allow = {"allow": str(P.VIEW_CHANNEL), "type": 0}
    put = "set_channel_permission_overwrite"
    await house.call(put, ANN, allow, channel_id=HIDDEN, overwrite_id=vip)
    box = await house.call("create_guild_channel", ANN, {"name": "box", "type": 4}, **HERE)
    await house.call("update_channel", ANN, {"parent_id": box["id"]}, channel_id=TEXT)
    await house.call("update_guild", ANN, {"system_channel_id": str(TEXT)}, **HERE)
    await say(house, BOB, "hello")
    before, messages = await state(house), await history(house)

    await time_out(house, CAT)
    await house.call("update_guild_role", CAT, {"permissions": "8"}, role_id=GUILD, **HERE)
    await house.call("update_channel", CAT, {"name": "lol", "topic": "x"}, channel_id=HIDDEN)
    await house.call(
        "delete_channel_permission_overwrite", CAT, channel_id=HIDDEN, overwrite_id=GUILD
    )
    await role(house, "evil", BOB, by=CAT)
    await house.call("delete_guild_role", CAT, role_id=vip, **HERE)
    await house.call("ban_user_from_guild", CAT, {"delete_message_days": 1}, user_id=BOB, **HERE)
    await settled(house)
    await house.call("create_guild_channel", CAT, {"name": "spam"}, **HERE)
    for id in (int(box["id"]), TEXT, HIDDEN):
        await house.call("delete_channel", CAT, channel_id=id)

    actions = await listed(house)
    assert [each["action_type"] for each in actions] == [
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
    house.told()
    done = await undo(house)
    assert done == {"undone": [each["id"] for each in actions], "left": []}
    assert sum(commit.moves_sight for commit in house.commits) == 1
    assert {"GUILD_MEMBER_ADD", "GUILD_BAN_REMOVE", "MESSAGES_RESTORE"} <= {*house.told()}
    assert (await state(house), await history(house)) == (before, messages)

    assert await listed(house) == []
    nothing = {"undone": [], "left": []}
    assert [await undo(house), await undo(house, action_ids=done["undone"])] == [nothing] * 2
    assert house.told() == []
    entries = await house.owner.directory.audit_entries(GUILD, 50, user_id=ANN, action_type=23)
    assert [each.target_id for each in entries] == [BOB]


@pytest.mark.parametrize("seed", range(2))
async def test_random_actions_are_undone_exactly(house: House, seed: int) -> None:
    dice = random.Random(seed)
    await mods_may(house, P.ADMINISTRATOR)
    await role(house, "vip", BOB)
    before = await state(house)
    for _ in range(30):
        house.clock.seconds += 3
        snapshot = await house.snapshot()
        channel = {"channel_id": dice.choice([*snapshot.channels, TEXT])}
        role_id, bits = dice.choice([*snapshot.roles]), str(dice.getrandbits(3) << 10)
        of_role, of_bob = {"role_id": role_id, **HERE}, {"user_id": BOB, **HERE}
        overwrite = {"overwrite_id": role_id, **channel}
        name, body, at = dice.choice(
            [
                ("create_guild_channel", {"name": "c", "type": dice.choice([0, 4])}, HERE),
                (
                    "update_channel",
                    {"parent_id": str(dice.choice([*snapshot.channels, 1]))},
                    channel,
                ),
                ("update_channel", {"topic": bits}, channel),
                ("delete_channel", None, channel),
                (
                    "set_channel_permission_overwrite",
                    {dice.choice(["allow", "deny"]): bits},
                    overwrite,
                ),
                ("delete_channel_permission_overwrite", None, overwrite),
                ("create_guild_role", {}, HERE),
                ("update_guild_role", {"permissions": bits, "name": bits}, of_role),
                ("delete_guild_role", None, of_role),
                ("add_guild_member_role", None, of_role | of_bob),
                ("delete_guild_member_role", None, of_role | of_bob),
                (dice.choice(["ban_user_from_guild", "unban_user_from_guild"]), None, of_bob),
            ]
        )
        with suppress(Refused):
            await house.call(name, CAT, body, **at)
    assert await state(house) != before
    assert (await undo(house))["left"] == []
    assert await state(house) == before


async def test_a_selection_leaves_the_other_actions(house: House) -> None:
    await house.call("update_channel", CAT, {"name": "one"}, channel_id=TEXT)
    house.clock.seconds += 4000
    await house.call("update_channel", CAT, {"topic": "two"}, channel_id=TEXT)
    await house.call("update_channel", CAT, {"nsfw": True}, channel_id=TEXT)
    recent = await listed(house, user_id=CAT, seconds=3600)
    assert (len(recent), len(await listed(house))) == (2, 3)
    await undo(house, action_ids=[recent[1]["id"]])
    channel = (await house.snapshot()).channels[TEXT]
    assert (channel.name, channel.topic, channel.nsfw) == ("one", None, True)
    await undo(house)
    channel = (await house.snapshot()).channels[TEXT]
    assert (channel.name, channel.nsfw) == ("one", False)


async def test_later_changes_by_others_stay_unless_they_are_overwritten(house: House) -> None:
    await house.call("update_channel", CAT, {"name": "cats"}, channel_id=TEXT)
    await house.call("update_channel", ANN, {"name": "anns"}, channel_id=TEXT)
    both = {"permissions": str(P.MANAGE_MESSAGES)}
    await house.call(
        "update_guild_role", CAT, both, role_id=(vip := await role(house, "v")), **HERE
    )
    both = {"permissions": str(P.MANAGE_MESSAGES | P.SPEAK)}
    await house.call("update_guild_role", ANN, both, role_id=vip, **HERE)
    done = await undo(house)
    assert outlooks(done["left"]) == [("channel_changed", "changed")]
    snapshot = await house.snapshot()
    assert (snapshot.channels[TEXT].name, snapshot.roles[vip].permissions) == ("anns", P.SPEAK)
    assert (await undo(house, overwrite=True))["left"] == []
    assert (await house.snapshot()).channels[TEXT].name == "text"


async def test_a_ban_that_somebody_else_has_renewed_stays(house: House) -> None:
    await mods_may(house, MODERATING)
    for name, who in (("ban", CAT), ("unban", ANN), ("ban", ANN)):
        await house.call(f"{name}_user_from_guild", who, user_id=BOB, **HERE)
    assert outlooks((await undo(house))["left"]) == [("banned", "changed"), ("removed", "changed")]
    assert BOB not in (await state(house))["members"]


async def test_created_things_that_others_use_are_deleted_on_request_only(house: House) -> None:
    channel_id = int((await house.call("create_guild_channel", CAT, {"name": "new"}, **HERE))["id"])
    role_id = await role(house, "new", by=CAT)
    await say(house, BOB, "mine", channel_id)
    await house.call("add_guild_member_role", ANN, user_id=BOB, role_id=role_id, **HERE)
    before = await state(house)
    left = (await undo(house))["left"]
    assert outlooks(left) == [("role_created", "changed"), ("channel_created", "changed")]
    await undo(house, overwrite=True)
    after = await state(house)
    assert (channel_id in after["channels"], role_id in after["roles"]) == (False, False)
    # The undo is a deletion like any other.
    await undo(house, action_ids=[each["id"] for each in await listed(house, deleted="true")])
    assert await state(house) == before
    assert [each["content"] for each in await history(house, channel_id)] == ["mine"]


async def test_undoing_all_of_ones_own_actions_twice_changes_nothing(house: House) -> None:
    await house.call("update_channel", CAT, {"name": "oops"}, channel_id=TEXT)
    for _ in range(2):
        await undo(house, CAT)
        assert (await house.snapshot()).channels[TEXT].name == "text"


async def test_nobody_gains_a_right_by_an_undo(house: House) -> None:
    await mods_may(house, P.MANAGE_ROLES | P.MANAGE_CHANNELS | P.VIEW_AUDIT_LOG | P.KICK_MEMBERS)
    strong = await role(house, "strong", CAT, permissions=P.BAN_MEMBERS)
    weakened = await role(house, "weakened", CAT, permissions=P.ADMINISTRATOR)
    high = await role(house, "high", BOB, CAT)
    await house.call("bulk_update_guild_roles", ANN, [{"id": str(high), "position": 9}], **HERE)
    house.clock.seconds += 100
    await house.call("delete_guild_role", ANN, role_id=strong, **HERE)
    await house.call("update_guild_role", ANN, {"permissions": "0"}, role_id=weakened, **HERE)
    await house.call("delete_guild_member_role", ANN, user_id=CAT, role_id=high, **HERE)
    await house.call("delete_guild_member", ANN, user_id=BOB, **HERE)
    deny = {"deny": str(P.MENTION_EVERYONE | P.MANAGE_WEBHOOKS), "type": 0}
    put = "set_channel_permission_overwrite"
    await house.call(put, ANN, deny, channel_id=TEXT, overwrite_id=GUILD)
    await house.call(
        "delete_channel_permission_overwrite", ANN, channel_id=HIDDEN, overwrite_id=MODS
    )
    await house.call("delete_channel", ANN, channel_id=HIDDEN)
    before = await state(house)
    done = await undo(house, CAT, user_id=str(ANN), seconds=50, overwrite=True)
    assert done["undone"] == []
    assert [kind for kind, outlook in outlooks(done["left"]) if outlook == "forbidden"] == [
        *("overwrite", "removed", "role_taken", "role_changed", "role_deleted")
    ]
    # Not even the ID of an action helps with a channel that cat cannot see.
    ids = [each["id"] for each in await listed(house, user_id=ANN, seconds=50)]
    assert (await undo(house, CAT, action_ids=ids))["undone"] == []
    assert "hidden" not in str(await listed(house, CAT, user_id=ANN))
    assert await state(house) == before


async def test_actions_of_others_need_the_audit_log(house: House) -> None:
    await house.call("update_channel", ANN, {"name": "anns"}, channel_id=TEXT)
    ids = [each["id"] for each in await listed(house, user_id=ANN)]
    house.told()
    name = "undo_moderator_actions"
    for body in ({"action_ids": ids}, {"user_id": str(ANN)}):
        await house.refused(MISSING_PERMISSIONS, name, CAT, body, **HERE)
    await house.refused(MISSING_PERMISSIONS, "list_moderator_actions", CAT, **HERE)
    await house.refused(UNKNOWN_ACTION, name, ANN, {"action_ids": [*ids, "1"]}, **HERE)
    await house.refused(INVALID_FORM, name, ANN, {}, **HERE)


@pytest.mark.parametrize("action_type", [20, 22, 24, 72])
async def test_moderators_take_their_own_action_back_at_once(
    house: House, action_type: int
) -> None:
    """They need no right to give roles, although the member gets some back."""
    await mods_may(house, MODERATING)
    await role(house, "vip", BOB)
    await house.call("update_my_nick", BOB, {"nick": "Bobby"}, **HERE)
    await say(house, BOB, "hello")
    before = await state(house), await history(house)
    if action_type == 24:
        await time_out(house, CAT)
    elif action_type == 72:
        await house.call("delete_recent_messages", CAT, {"user_id": str(BOB)}, **HERE)
    else:
        name = "delete_guild_member" if action_type == 20 else "ban_user_from_guild"
        await house.call(name, CAT, {"delete_message_days": 1}, user_id=BOB, **HERE)
    await settled(house)
    assert (await state(house), await history(house)) != before
    body = {"action_type": action_type, "user_ids": [str(BOB)]}
    house.told()
    await house.refused(UNKNOWN_ACTION, "undo_my_actions", ANN, body, **HERE)
    for undone in (1, 0):
        assert len((await house.call("undo_my_actions", CAT, body, **HERE))["undone"]) == undone
        await settled(house)
        assert (await state(house), await history(house)) == before


async def test_somebody_who_came_back_gets_the_roles_but_may_leave_for_good(house: House) -> None:
    await mods_may(house, MODERATING)
    vip = await role(house, "vip", BOB)
    await house.call("delete_guild_member", CAT, user_id=BOB, **HERE)
    await rejoin(house)
    await undo(house)
    assert (await state(house))["members"][BOB].roles == (vip,)
    await house.call("delete_guild_member", CAT, user_id=BOB, **HERE)
    await rejoin(house)
    await house.call("leave_guild", BOB, **HERE)
    assert outlooks(await listed(house)) == [("removed", "gone")]
    await undo(house)
    assert BOB not in (await state(house))["members"]


async def test_undoing_a_moderator_repeats_no_mistake_that_they_took_back(house: House) -> None:
    await mods_may(house, MODERATING)
    before = await state(house)
    await time_out(house, CAT)
    await undo(house, CAT)
    assert await listed(house) == []
    assert str(CAT) not in {each["user_id"] for each in await listed(house, limit=100)}
    assert (await undo(house))["undone"] == []
    assert await state(house) == before


async def test_an_unban_is_undone_with_its_reason(house: House) -> None:
    await mods_may(house, MODERATING)
    await house.call("ban_user_from_guild", ANN, user_id=BOB, reason="spam", **HERE)
    before = await state(house)
    await house.call("unban_user_from_guild", CAT, user_id=BOB, **HERE)
    await rejoin(house)
    assert outlooks((await undo(house))["left"]) == [("unbanned", "changed")]
    await undo(house, overwrite=True)
    assert await state(house) == before


async def test_a_moderator_cannot_turn_an_undo_into_a_trap(house: House) -> None:
    """Undoing only the second action would make everybody an administrator."""
    await mods_may(house, P.ADMINISTRATOR)
    before = await state(house)
    everyone = before["roles"][GUILD].permissions
    for bits in (everyone | P.ADMINISTRATOR, everyone):
        await house.call(
            "update_guild_role", CAT, {"permissions": str(bits)}, role_id=GUILD, **HERE
        )
    first = (await listed(house))[1]["id"]
    assert (await undo(house, CAT, action_ids=[first]))["undone"] == []
    assert len((await undo(house))["undone"]) == 2
    assert await state(house) == before


async def test_a_restored_role_waits_for_a_member_who_was_removed_later(house: House) -> None:
    await mods_may(house, MODERATING | P.MANAGE_ROLES)
    vip = await role(house, "vip", BOB)
    before = await state(house)
    await house.call("delete_guild_role", CAT, role_id=vip, **HERE)
    await house.call("delete_guild_member", CAT, user_id=BOB, **HERE)
    await undo(house, action_ids=[each["id"] for each in await listed(house, deleted="true")])
    assert await listed(house, deleted="true") == []
    await undo(house)
    assert (await state(house), await listed(house)) == (before, [])


async def test_pruned_members_return(house: House) -> None:
    await mods_may(house, P.KICK_MEMBERS | P.MANAGE_GUILD)
    before = await state(house)
    assert await house.call("prune_guild", CAT, {"days": 1}, **HERE) == {"pruned": 1}
    assert outlooks(await listed(house)) == [("removed", "ready")]
    await undo(house)
    assert await state(house) == before
    (entry,) = await house.owner.directory.audit_entries(GUILD, 10, action_type=24)
    assert (entry.target_id, b"restored_members" in (entry.changes or b"")) == (None, True)


@pytest.mark.parametrize("name", ["ban_user_from_guild", "prune_guild"])
async def test_people_return_into_their_threads(house: House, name: str) -> None:
    await mods_may(house, MODERATING | P.MANAGE_GUILD | P.MANAGE_THREADS)
    ids = active, archived, deleted = [await start(house, BOB, PRIVATE) for _ in "123"]
    await put_away(house, archived)
    await write_visits(house.owner)
    house.clock.seconds += 3 * 24 * 3600
    await in_guild(house, name, CAT, {"days": 1}, user_id=BOB)
    await house.call("delete_channel", ANN, channel_id=deleted)
    assert await member_ids(house, active) == []
    house.told()
    await undo(house)
    assert house.told().count("THREAD_MEMBERS_UPDATE") == 1
    await undo(house, user_id=str(ANN))
    assert [await member_ids(house, id) for id in ids] == [[BOB]] * 3
    await state(house)


async def test_people_return_under_the_present_rules(house: House) -> None:
    async def holds_after_return() -> int:
        await undo(house)
        holds = (await state(house))["members"][BOB].holds
        await in_guild(house, "delete_guild_member", CAT, user_id=BOB)
        return holds

    await mods_may(house, MODERATING)
    gate = "update_member_verification"
    await in_guild(house, gate, ANN, {"enabled": True, "form_fields": [RULES]})
    await house.call("leave_guild", BOB, **HERE)
    await rejoin(house)
    await in_guild(house, "delete_guild_member", CAT, user_id=BOB)
    assert await holds_after_return() == Hold.RULES
    await in_guild(house, gate, ANN, {"enabled": False})
    at = await rule(house, **{**NAMES, "trigger_metadata": {"keyword_filter": ["bob"]}})
    assert await holds_after_return() == Hold.AUTOMOD
    await house.call("delete_auto_moderation_rule", ANN, **at)
    assert await holds_after_return() == 0


@pytest.mark.parametrize("action", ["kick", "ban"])
async def test_people_return_into_the_raid_queue_with_its_notice(house: House, action: str) -> None:
    await mods_may(house, MODERATING)
    await house.call("leave_guild", BOB, **HERE)
    await rejoin(house)
    await say(house, BOB, "hello")
    await in_guild(house, "update_raid_protection", ANN, {"active": True})
    before = (await state(house))["members"], await history(house)
    await in_guild(house, "decide_raid_queue", CAT, {"action": action})
    await settled(house)
    await in_guild(house, "update_raid_protection", ANN, {"active": False})
    assert (await history(house), (await state(house))["guild"].raid_detected_at_ms) == ([], None)
    await undo(house)
    after = await state(house)
    assert (after["members"], await history(house)) == before
    assert after["guild"].raid_detected_at_ms is not None


async def test_many_messages_return_without_the_lock_of_the_guild(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(undo_module, "MOST_AWAITED", 1)
    for text in ("one", "two"):
        await say(house, BOB, text)
    before = await history(house)
    await in_guild(house, "delete_recent_messages", CAT, {"user_id": str(BOB)})
    async with house.owner.keeping.setdefault(GUILD, asyncio.Lock()):  # No message can return.
        assert len((await undo(house))["undone"]) == 1
        await in_guild(house, "update_guild", ANN, {"name": "still works"})
    await settled(house)
    assert await history(house) == before
