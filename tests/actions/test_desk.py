"""The members page, actions on many, the panel for a person, and prune."""

import asyncio
import random
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.guilds.former_names import MOST_FORMER_NAMES
from hearth.actions.moderation import people, prune, roster
from hearth.actions.people.visits import today, write_visits
from hearth.core import errors
from hearth.core.models.desk import DAY_MS, Visit, date_of
from hearth.core.models.members import Hold, Member
from hearth.core.models.presence import PresencePut
from hearth.core.models.users import User
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from hearth.world.gate import call
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House

DAN, EVE = 1004, 1005
DAY_S = 86_400


async def add(house: House, id: int, name: str, *, bot: bool = False, **member: Any) -> None:
    """Add a member who joined long ago."""
    nouns = [
        User(id=id, username=name, bot=bot),
        Member(**{"guild_id": GUILD, "user_id": id, "joined_at_ms": id, **member}),
    ]
    await house.owner.write(nouns)
    house.owner.publish(await house.owner.home(GUILD), nouns)
    await asyncio.sleep(0)  # The second world gets the commit one step later.


async def mods(house: House, permissions: int) -> None:
    body = {"permissions": str(permissions)}
    await house.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    house.told()


async def page(house: House, who: int = CAT, name: str = "find_guild_members", **query: Any) -> Any:
    house.clock.seconds += 1  # For the rate limit.
    asked = {
        key: str(value).lower() if value is True else str(value) for key, value in query.items()
    }
    return await house.call(name, who, query=asked, guild_id=GUILD)


async def found(house: House, who: int = CAT, **query: Any) -> list[str]:
    members = (await page(house, who, **query))["members"]
    return [each["member"]["user"]["username"] for each in members]


async def act(house: House, who: int, action: str, *ids: int, **more: Any) -> Any:
    house.clock.seconds += 1
    body = {"action": action, "user_ids": ids, **more}
    return await house.call("act_on_guild_members", who, body, guild_id=GUILD, reason="spam")


async def person(house: House, who: int, user_id: int) -> Any:
    return await house.call("get_guild_person", who, guild_id=GUILD, user_id=user_id)


async def rename(house: House, user_id: int, nick: str | None) -> None:
    house.clock.seconds += 1
    await house.call("update_my_guild_member", user_id, {"nick": nick}, guild_id=GUILD)


# The members page


async def test_pages_show_each_member_once(house: House, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(roster, "SLICE", 7)
    rng = random.Random(18)
    for id in rng.sample(range(3000, 3040), 40):
        await add(house, id, f"p{id}", joined_at_ms=rng.randrange(1, 9))
    members = (await house.owner.home(GUILD)).snapshot.members.values()  # type: ignore[union-attr]
    oldest = [each.user_id for each in sorted(members, key=lambda m: (m.joined_at_ms, m.user_id))]
    for order, wanted in (("oldest", oldest), ("newest", oldest[::-1])):
        seen: list[int] = []
        after: dict[str, str] | None = {}
        while after is not None:
            got = await page(house, order=order, limit=4, **after)
            assert got["total"] == 43
            seen += [int(each["member"]["user"]["id"]) for each in got["members"]]
            after = got["next"] and {"after": got["next"]}
        assert seen == wanted


async def test_the_search_finds_present_and_former_names(house: House) -> None:
    await rename(house, BOB, "Großer 100%")
    assert await found(house, query="@OSSER") == await found(house, query=BOB) == ["bob"]
    await rename(house, BOB, None)
    await house.call("update_my_user", BOB, {"global_name": "Robert"})
    await house.call("update_my_user", BOB, {"global_name": "Bert"})
    for text, former in (("OSSER 1", "Großer 100%"), ("0%", "Großer 100%"), ("ert", None)):
        (entry,) = (await page(house, query=text))["members"]
        assert entry["former_name"] == former
    for text in ("%1", "gro_", "!", "a\0", "9" * 100):
        assert await found(house, query=text) == []
    names = (await person(house, CAT, BOB))["former_names"]
    assert sorted(each["name"] for each in names) == ["Großer 100%", "Robert"]


async def test_the_oldest_former_names_are_forgotten(house: House) -> None:
    for n in range(MOST_FORMER_NAMES + 3):
        await rename(house, BOB, f"n{n}")
    names = [each["name"] for each in (await person(house, CAT, BOB))["former_names"]]
    assert names == [f"n{n}" for n in range(MOST_FORMER_NAMES + 1, 1, -1)]


async def test_filters_narrow_the_page_together(house: House) -> None:
    now = house.owner.wall_ms()
    await add(house, DAN, "dan", joined_at_ms=now - 1000, holds=Hold.QUEUE)
    await add(house, EVE, "eve", holds=Hold.RULES, communication_disabled_until_ms=now - 1)
    await act(house, CAT, "flag", BOB)
    await act(house, ANN, "flag", CAT)
    assert await found(house, role_id=MODS) == ["cat"]
    assert await found(house, without_role=True) == ["dan", "eve", "bob", "ann"]
    assert await found(house, joined_after=timestamp(now - 2000)) == ["dan"]
    assert await found(house, joined_before=timestamp(now - 2000), flagged=True) == ["bob"]
    # Moderators do not learn that they are flagged.
    assert await found(house, flagged=True) == ["dan", "bob"]
    await act(house, ANN, "timeout", EVE, duration_seconds=60)
    signals = [each["signals"] for each in (await page(house, ANN, flagged=True))["members"]]
    assert signals == [["queued"], ["timed_out"], ["flagged"], ["flagged"]]
    await act(house, CAT, "unflag", BOB)
    house.told()
    assert "bob" not in await found(house, flagged=True)
    for error, query in (
        (errors.UNKNOWN_ROLE, {"role_id": "7"}),
        (errors.INVALID_FORM, {"joined_after": "soon"}),
        (errors.INVALID_FORM, {"after": "7"}),
    ):
        await house.refused(error, "find_guild_members", CAT, query=query, guild_id=GUILD)


async def test_requests_and_connections_count_as_activity(house: House) -> None:
    world, first = house.owner, today(house.owner)
    await add(house, DAN, "dan")
    session = {"user_id": DAN, "session_id": "s", "client": "web"}
    shown = PresencePut(status="invisible")
    await call(world, OPERATIONS["set_session_presence"], SYSTEM, session, shown)
    await rename(house, BOB, "Bo")
    assert await found(house, active_days=1) == ["dan", "bob"]
    await write_visits(world)
    house.clock.seconds += 7 * DAY_S
    assert await found(house, inactive_days=7) == ["cat", "ann"]
    house.clock.seconds += DAY_S
    assert await found(house, inactive_days=7) == ["cat", "bob", "ann"]
    dates = [each["last_active"] for each in (await page(house))["members"]]
    assert dates == [date_of(first + 8), None, date_of(first), None]
    # A connection that lasts is saved each day, so a crash does not make its person inactive.
    await write_visits(world)
    assert await world.directory.visits([BOB, DAN]) == {BOB: first, DAN: first + 8}


async def test_bots_need_the_intent_for_lists_of_members(house: House) -> None:
    await mods(house, P.KICK_MEMBERS | P.MANAGE_GUILD)
    house.bots.add(CAT)
    for name in ("find_guild_members", "list_prunable_members"):
        await house.refused(errors.MISSING_ACCESS, name, CAT, guild_id=GUILD)


# Actions on many


async def test_an_action_on_many_names_those_it_left_out(house: House) -> None:
    await add(house, DAN, "dan")
    body = {"action": "kick", "user_ids": [BOB]}
    for who in (BOB, CAT):
        await house.call("get_guild", who, guild_id=GUILD)
        house.told()
        await house.refused(
            errors.MISSING_PERMISSIONS, "act_on_guild_members", who, body, guild_id=GUILD
        )
    await mods(house, P.KICK_MEMBERS | P.BAN_MEMBERS | P.MODERATE_MEMBERS)
    outcome = await act(house, CAT, "timeout", BOB, ANN, 7, DAN, BOB, duration_seconds=600)
    assert outcome["done"] == [str(BOB), str(DAN)]
    assert [(int(each["user_id"]), each["code"]) for each in outcome["failed"]] == [
        (ANN, errors.CANNOT_TIME_OUT.code),
        (7, errors.UNKNOWN_MEMBER.code),
    ]
    until_ms = house.owner.wall_ms() + 600_000
    assert (await house.snapshot()).members[DAN].communication_disabled_until_ms == until_ms
    await act(house, CAT, "timeout", DAN, duration_seconds=0)
    assert (await house.snapshot()).members[DAN].communication_disabled_until_ms is None
    assert (await act(house, CAT, "kick", BOB, CAT))["done"] == [str(BOB)]
    assert (await act(house, CAT, "ban", BOB, DAN, ANN))["done"] == [str(BOB), str(DAN)]
    assert (await act(house, CAT, "ban", ANN))["done"] == []
    assert (await house.snapshot()).members.keys() == {ANN, CAT}
    entries = await house.owner.directory.audit_entries(GUILD, 10, target_id=BOB)
    assert [(each.action_type, each.reason) for each in entries] == [
        (22, "spam"),
        (20, "spam"),
        (24, "spam"),
    ]


async def test_an_action_ends_when_it_takes_the_callers_own_right(house: House) -> None:
    body = {"name": "keys", "permissions": str(P.MANAGE_ROLES)}
    keys = (await house.call("create_guild_role", ANN, body, guild_id=GUILD))["id"]
    await mods(house, 0)
    assert (await act(house, ANN, "give_role", CAT, BOB, role_id=keys))["failed"] == []
    assert (await act(house, CAT, "take_role", CAT, BOB, role_id=keys))["done"] == [str(CAT)]
    assert (await house.snapshot()).members[BOB].roles == (int(keys),)
    house.told()
    body = {"action": "give_role", "user_ids": [BOB]}
    await house.refused(errors.INVALID_FORM, "act_on_guild_members", ANN, body, guild_id=GUILD)


# The panel for a person


async def test_the_panel_keeps_the_invite_of_somebody_who_was_banned(house: House) -> None:
    await house.owner.save([User(id=DAN, username="dan")])
    code = (await house.call("create_channel_invite", BOB, {"max_uses": 1}, channel_id=TEXT))[
        "code"
    ]
    await house.call("accept_invite", DAN, code=code)
    assert (await person(house, ANN, DAN))["last_active"] == date_of(today(house.owner))
    await act(house, ANN, "ban", DAN)
    whole = await person(house, ANN, DAN)
    assert (whole["member"], whole["banned"], whole["last_active"]) == (None, True, None)
    assert whole["invite"] == {"code": code, "inviter_id": str(BOB)}
    assert [each["action_type"] for each in whole["actions"]] == [22]
    assert [each["username"] for each in whole["users"]] == ["ann", "bob"]
    less = await person(house, CAT, DAN)
    assert (less["invite"]["code"], less["banned"], less["actions"]) == (None, None, None)
    house.told()
    await house.refused(errors.UNKNOWN_USER, "get_guild_person", CAT, guild_id=GUILD, user_id=7)
    kept = await people.kept_for_moderators(house.owner, DAN)
    assert kept["invites"] == [{"guild_id": str(GUILD), "code": code}]


async def test_earlier_actions_leave_out_hidden_channels_and_threads(house: House) -> None:
    await add(house, DAN, "dan")
    body = {"name": "readers", "permissions": str(P.VIEW_AUDIT_LOG | P.KICK_MEMBERS)}
    readers = (await house.call("create_guild_role", ANN, body, guild_id=GUILD))["id"]
    await act(house, ANN, "give_role", DAN, role_id=readers)
    secret = await house.call("create_thread", CAT, {"name": "s", "type": 12}, channel_id=TEXT)
    for channel_id in (TEXT, HIDDEN, int(secret["id"])):
        sent = await house.call("create_message", CAT, {"content": "x"}, channel_id=channel_id)
        await house.call("delete_message", ANN, channel_id=channel_id, message_id=int(sent["id"]))
    assert len((await person(house, ANN, CAT))["actions"]) == 3
    (shown,) = (await person(house, DAN, CAT))["actions"]
    assert shown["options"]["channel_id"] == str(TEXT)


async def test_notes_are_for_the_other_moderators(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def write(who: int, about: int) -> int:
        at = {"guild_id": GUILD, "user_id": about}
        return int(
            (await house.call("create_moderator_note", who, {"content": " Hm "}, **at))["id"]
        )

    by_ann, by_cat, about_cat = await write(ANN, BOB), await write(CAT, BOB), await write(ANN, CAT)
    notes = (await person(house, CAT, BOB))["notes"]
    assert [(int(each["id"]), each["content"]) for each in notes] == [
        (by_cat, "Hm"),
        (by_ann, "Hm"),
    ]
    assert (await person(house, CAT, CAT))["notes"] is None
    assert "Hm" not in str(await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD))
    house.told()
    for error, who, user_id, note_id in (
        (errors.MISSING_PERMISSIONS, BOB, CAT, about_cat),
        (errors.MISSING_PERMISSIONS, CAT, CAT, about_cat),
        (errors.MISSING_PERMISSIONS, CAT, BOB, by_ann),
        (errors.UNKNOWN_MODERATOR_NOTE, ANN, BOB, about_cat),
    ):
        at = {"guild_id": GUILD, "user_id": user_id, "note_id": note_id}
        await house.refused(error, "delete_moderator_note", who, **at)
    monkeypatch.setattr(people, "MOST_NOTES", 2)
    at = {"guild_id": GUILD, "user_id": BOB}
    for error, content in ((errors.MAX_MODERATOR_NOTES, "x"), (errors.INVALID_FORM, " \n")):
        await house.refused(error, "create_moderator_note", ANN, {"content": content}, **at)
    await house.call("delete_moderator_note", ANN, **at, note_id=by_cat)
    assert [int(each["id"]) for each in (await person(house, CAT, BOB))["notes"]] == [by_ann]


async def test_a_deleted_account_leaves_only_the_notes_that_it_wrote(house: House) -> None:
    for nick in "ab":
        await rename(house, CAT, nick)
    await act(house, ANN, "flag", CAT)
    for who, about in ((ANN, CAT), (CAT, BOB)):
        await house.call(
            "create_moderator_note", who, {"content": "x"}, guild_id=GUILD, user_id=about
        )
    await write_visits(house.owner)
    await call(house.owner, OPERATIONS["erase_user"], SYSTEM, {"user_id": CAT})
    left = await person(house, ANN, CAT)
    assert (left["former_names"], left["notes"], left["signals"]) == ([], [], [])
    assert await house.owner.directory.visits([CAT]) == {}
    assert len((await person(house, ANN, BOB))["notes"]) == 1


# Prune


async def test_a_prune_removes_exactly_the_members_that_it_named(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(prune, "BATCH", 2)
    await mods(house, P.KICK_MEMBERS | P.MANAGE_GUILD)
    low, other = [
        int((await house.call("create_guild_role", ANN, {}, guild_id=GUILD))["id"]) for _ in "ab"
    ]
    await write_visits(house.owner)
    house.clock.seconds += 40 * DAY_S
    day, now = today(house.owner), house.owner.wall_ms()
    await add(house, 3001, "away")
    await add(house, 3002, "seen")
    await add(house, 3003, "new", joined_at_ms=now - 6 * DAY_MS)
    await add(house, 3004, "bot", bot=True)
    await add(house, 3005, "low", roles=(low,))
    await add(house, 3006, "both", roles=(low, other))
    await add(house, 3007, "peer", roles=(MODS,))
    visit = Visit(user_id=3001, day=day - 8)
    await house.owner.write([visit, replace(visit, user_id=3002, day=day - 7)])
    assert await found(house, name="list_prunable_members") == ["away", "bob"]
    assert await found(house, name="list_prunable_members", days=8) == ["bob"]
    roles = f"{low},{MODS}"
    names = await found(house, name="list_prunable_members", include_roles=roles)
    assert names == ["low", "away", "bob"]
    assert await page(house, name="preview_prune_guild", include_roles=roles) == {"pruned": 3}
    house.told()
    body = {"include_roles": [str(low), str(MODS)]}
    assert await house.call("prune_guild", CAT, body, guild_id=GUILD, reason="tidy") == {
        "pruned": 3
    }
    assert house.told().count("GUILD_MEMBER_REMOVE") == 3
    assert (await house.snapshot()).members.keys() == {ANN, CAT, 3002, 3003, 3004, 3006, 3007}
    log = await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert [
        (e["action_type"], e["options"], e["reason"]) for e in log["audit_log_entries"][:2]
    ] == [(21, {"delete_member_days": "7", "members_removed": count}, "tidy") for count in "12"]
    body = {"days": 1, "compute_prune_count": False}
    assert await house.call("prune_guild", CAT, body, guild_id=GUILD) == {"pruned": None}
    assert (await house.snapshot()).members.keys() == {ANN, CAT, 3004, 3006, 3007}


async def test_a_prune_and_actions_on_many_can_be_undone(house: House) -> None:
    await add(house, DAN, "dan", nick="D")
    before = dict((await house.snapshot()).members)
    await act(house, ANN, "timeout", BOB, DAN, duration_seconds=600)
    await act(house, ANN, "flag", BOB)
    body = {"action_type": 24, "user_ids": [BOB, DAN]}
    await house.call("undo_my_actions", ANN, body, guild_id=GUILD)
    assert (await house.snapshot()).members == before
    assert await house.call("prune_guild", ANN, {}, guild_id=GUILD) == {"pruned": 2}
    await house.call("undo_moderator_actions", ANN, {"user_id": ANN}, guild_id=GUILD)
    assert (await house.snapshot()).members == before
