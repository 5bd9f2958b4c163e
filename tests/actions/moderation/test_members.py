"""The members page, bulk actions, member details and pruning."""

import asyncio
import random
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.actions.guilds.former_names import MAX_FORMER_NAMES
from hearth.actions.moderation import member_records, member_search, prune
from hearth.actions.users.last_seen import flush_last_seen, today
from hearth.core import errors
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.members import Hold, Member
from hearth.core.moderation.member_records import DAY_MS, LastSeen, day_to_date
from hearth.core.oauth.integrations import Integration
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.core.users.models import Application, User
from hearth.core.users.presence import PresencePut
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.presence import report_presence

DAN, EVE = 1004, 1005
DAY_S = 86_400


async def add(app: AppHarness, id: int, name: str, *, bot: bool = False, **member: Any) -> None:
    """Add a member who joined long ago."""
    entities = [
        User(id=id, username=name, bot=bot),
        Member(**{"guild_id": GUILD, "user_id": id, "joined_at_ms": id, **member}),
    ]
    await app.leader.write(entities)
    app.leader.publish(await app.leader.load_aggregate(GUILD), entities)
    await asyncio.sleep(0)  # The second runtime gets the commit one step later.


async def mods(app: AppHarness, permissions: int) -> None:
    body = {"permissions": str(permissions)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    app.take_events()


async def page(
    app: AppHarness, who: int = CAT, name: str = "find_guild_members", **query: Any
) -> Any:
    app.clock.seconds += 1  # For the rate limit.
    requested = {
        key: str(value).lower() if value is True else str(value) for key, value in query.items()
    }
    return await app.call(name, who, query=requested, guild_id=GUILD)


async def found(app: AppHarness, who: int = CAT, **query: Any) -> list[str]:
    members = (await page(app, who, **query))["members"]
    return [member["member"]["user"]["username"] for member in members]


async def act(app: AppHarness, who: int, action: str, *ids: int, **more: Any) -> Any:
    app.clock.seconds += 1
    body = {"action": action, "user_ids": ids, **more}
    return await app.call("act_on_guild_members", who, body, guild_id=GUILD, reason="spam")


async def person(app: AppHarness, who: int, user_id: int) -> Any:
    return await app.call("get_guild_person", who, guild_id=GUILD, user_id=user_id)


async def rename(app: AppHarness, user_id: int, nick: str | None) -> None:
    app.clock.seconds += 1
    await app.call("update_my_guild_member", user_id, {"nick": nick}, guild_id=GUILD)


# The members page


async def test_pages_show_each_member_once(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(member_search, "SEARCH_BATCH_SIZE", 7)
    rng = random.Random(18)
    for id in rng.sample(range(3000, 3040), 40):
        await add(app, id, f"p{id}", joined_at_ms=rng.randrange(1, 9))
    members = (await app.leader.load_aggregate(GUILD)).snapshot.members.values()  # type: ignore[union-attr]
    oldest = [
        member.user_id for member in sorted(members, key=lambda m: (m.joined_at_ms, m.user_id))
    ]
    for order, wanted in (("oldest", oldest), ("newest", oldest[::-1])):
        seen: list[int] = []
        after: dict[str, str] | None = {}
        while after is not None:
            got = await page(app, order=order, limit=4, **after)
            assert got["total"] == 43
            seen += [int(member["member"]["user"]["id"]) for member in got["members"]]
            after = got["next"] and {"after": got["next"]}
        assert seen == wanted


async def test_the_search_finds_present_and_former_names(app: AppHarness) -> None:
    await rename(app, BOB, "Großer 100%")
    assert await found(app, query="@OSSER") == await found(app, query=BOB) == ["bob"]
    await rename(app, BOB, None)
    await app.call("update_my_user", BOB, {"global_name": "Robert"})
    await app.call("update_my_user", BOB, {"global_name": "Bert"})
    for text, former in (("OSSER 1", "Großer 100%"), ("0%", "Großer 100%"), ("ert", None)):
        (entry,) = (await page(app, query=text))["members"]
        assert entry["former_name"] == former
    for text in ("%1", "gro_", "!", "a\0", "9" * 100):
        assert await found(app, query=text) == []
    names = (await person(app, CAT, BOB))["former_names"]
    assert sorted(name["name"] for name in names) == ["Großer 100%", "Robert"]


async def test_the_oldest_former_names_are_forgotten(app: AppHarness) -> None:
    for n in range(MAX_FORMER_NAMES + 3):
        await rename(app, BOB, f"n{n}")
    names = [name["name"] for name in (await person(app, CAT, BOB))["former_names"]]
    assert names == [f"n{n}" for n in range(MAX_FORMER_NAMES + 1, 1, -1)]


async def test_filters_narrow_the_page_together(app: AppHarness) -> None:
    now = app.leader.wall_ms()
    await add(app, DAN, "dan", joined_at_ms=now - 1000, holds=Hold.QUEUE)
    await add(app, EVE, "eve", holds=Hold.RULES, communication_disabled_until_ms=now - 1)
    await act(app, CAT, "flag", BOB)
    await act(app, ANN, "flag", CAT)
    assert await found(app, role_id=MODS) == ["cat"]
    assert await found(app, without_role=True) == ["dan", "eve", "bob", "ann"]
    assert await found(app, joined_after=timestamp(now - 2000)) == ["dan"]
    assert await found(app, joined_before=timestamp(now - 2000), flagged=True) == ["bob"]
    # Moderators do not learn that they are flagged.
    assert await found(app, flagged=True) == ["dan", "bob"]
    await act(app, ANN, "timeout", EVE, duration_seconds=60)
    signals = [member["signals"] for member in (await page(app, ANN, flagged=True))["members"]]
    assert signals == [["queued"], ["timed_out"], ["flagged"], ["flagged"]]
    await act(app, CAT, "unflag", BOB)
    app.take_events()
    assert "bob" not in await found(app, flagged=True)
    for error, query in (
        (errors.UNKNOWN_ROLE, {"role_id": "7"}),
        (errors.INVALID_FORM, {"joined_after": "soon"}),
        (errors.INVALID_FORM, {"after": "7"}),
    ):
        await app.expect_error(error, "find_guild_members", CAT, query=query, guild_id=GUILD)


@pytest.mark.low_thresholds
async def test_requests_and_connections_count_as_activity(app: AppHarness) -> None:
    runtime, first = app.leader, today(app.leader)
    await add(app, DAN, "dan")
    await report_presence(app, DAN, PresencePut(status="invisible"))
    await rename(app, BOB, "Bo")
    assert await found(app, active_days=1) == ["dan", "bob"]
    await flush_last_seen(runtime)
    app.clock.seconds += 7 * DAY_S
    assert await found(app, inactive_days=7) == ["cat", "ann"]
    app.clock.seconds += DAY_S
    assert await found(app, inactive_days=7) == ["cat", "bob", "ann"]
    dates = [member["last_active"] for member in (await page(app))["members"]]
    assert dates == [day_to_date(first + 8), None, day_to_date(first), None]
    # A connection that lasts is saved each day, so a crash does not make its user inactive.
    await flush_last_seen(runtime)
    assert await runtime.metadata.get_last_seen_days([BOB, DAN]) == {BOB: first, DAN: first + 8}


async def test_bots_need_the_intent_for_lists_of_members(app: AppHarness) -> None:
    await mods(app, P.KICK_MEMBERS | P.MANAGE_GUILD)
    app.bots.add(CAT)
    for name in ("find_guild_members", "list_prunable_members"):
        await app.expect_error(errors.MISSING_ACCESS, name, CAT, guild_id=GUILD)


# Actions on many


async def test_an_action_on_many_names_those_it_left_out(app: AppHarness) -> None:
    await add(app, DAN, "dan")
    body = {"action": "kick", "user_ids": [BOB]}
    for who in (BOB, CAT):
        await app.call("get_guild", who, guild_id=GUILD)
        app.take_events()
        await app.expect_error(
            errors.MISSING_PERMISSIONS, "act_on_guild_members", who, body, guild_id=GUILD
        )
    await mods(app, P.KICK_MEMBERS | P.BAN_MEMBERS | P.MODERATE_MEMBERS)
    outcome = await act(app, CAT, "timeout", BOB, ANN, 7, DAN, BOB, duration_seconds=600)
    assert outcome["done"] == [str(BOB), str(DAN)]
    assert [(int(item["user_id"]), item["code"]) for item in outcome["failed"]] == [
        (ANN, errors.CANNOT_TIME_OUT.code),
        (7, errors.UNKNOWN_MEMBER.code),
    ]
    until_ms = app.leader.wall_ms() + 600_000
    assert (await app.snapshot()).members[DAN].communication_disabled_until_ms == until_ms
    await act(app, CAT, "timeout", DAN, duration_seconds=0)
    assert (await app.snapshot()).members[DAN].communication_disabled_until_ms is None
    assert (await act(app, CAT, "kick", BOB, CAT))["done"] == [str(BOB)]
    assert (await act(app, CAT, "ban", BOB, DAN, ANN))["done"] == [str(BOB), str(DAN)]
    assert (await act(app, CAT, "ban", ANN))["done"] == []
    assert (await app.snapshot()).members.keys() == {ANN, CAT}
    entries = await app.leader.metadata.audit_entries(GUILD, 10, target_id=BOB)
    assert [(entry.action_type, entry.reason) for entry in entries] == [
        (22, "spam"),
        (20, "spam"),
        (24, "spam"),
    ]


@pytest.mark.parametrize("action", ["kick", "timeout", "give_role", "flag"])
async def test_an_action_on_many_is_one_commit(app: AppHarness, action: str) -> None:
    await add(app, DAN, "dan")
    app.commits.clear()
    await act(app, ANN, action, BOB, DAN, duration_seconds=600, role_id=str(MODS))
    audited = [commit.save for commit in app.commits if AuditEntry in map(type, commit.save)]
    (saved,) = audited
    assert [row.target_id for row in saved if isinstance(row, AuditEntry)] == [BOB, DAN]


async def test_a_bots_action_ends_when_it_takes_its_sponsors_right(app: AppHarness) -> None:
    body = {"name": "keys", "permissions": str(P.MANAGE_ROLES)}
    keys = (await app.call("create_guild_role", ANN, body, guild_id=GUILD))["id"]
    await mods(app, 0)
    await add(app, DAN, "dan", bot=True, roles=(MODS, int(keys)))
    added = Integration(guild_id=GUILD, application_id=DAN, bot_id=DAN, user_id=CAT)
    await app.leader.write([Application(id=DAN, bot_id=DAN, owner_id=CAT, name="dan"), added])
    app.leader.publish(await app.leader.load_aggregate(GUILD), [added])
    app.bots.add(DAN)
    await act(app, ANN, "give_role", CAT, BOB, role_id=keys)
    assert (await act(app, DAN, "take_role", CAT, BOB, role_id=keys))["done"] == [str(CAT)]


async def test_an_action_ends_when_it_takes_the_callers_own_right(app: AppHarness) -> None:
    body = {"name": "keys", "permissions": str(P.MANAGE_ROLES)}
    keys = (await app.call("create_guild_role", ANN, body, guild_id=GUILD))["id"]
    await mods(app, 0)
    assert (await act(app, ANN, "give_role", CAT, BOB, role_id=keys))["failed"] == []
    assert (await act(app, CAT, "take_role", CAT, BOB, role_id=keys))["done"] == [str(CAT)]
    assert (await app.snapshot()).members[BOB].roles == (int(keys),)
    app.take_events()
    body = {"action": "give_role", "user_ids": [BOB]}
    await app.expect_error(errors.INVALID_FORM, "act_on_guild_members", ANN, body, guild_id=GUILD)


# The panel for a user


async def test_the_panel_keeps_the_invite_of_somebody_who_was_banned(app: AppHarness) -> None:
    await app.leader.save([User(id=DAN, username="dan")])
    code = (await app.call("create_channel_invite", BOB, {"max_uses": 1}, channel_id=TEXT))["code"]
    await app.call("accept_invite", DAN, code=code)
    assert (await person(app, ANN, DAN))["last_active"] == day_to_date(today(app.leader))
    await act(app, ANN, "ban", DAN)
    whole = await person(app, ANN, DAN)
    assert (whole["member"], whole["banned"], whole["last_active"]) == (None, True, None)
    assert whole["invite"] == {"code": code, "inviter_id": str(BOB)}
    assert [action["action_type"] for action in whole["actions"]] == [22]
    assert [user["username"] for user in whole["users"]] == ["ann", "bob"]
    less = await person(app, CAT, DAN)
    assert (less["invite"]["code"], less["banned"], less["actions"]) == (None, None, None)
    app.take_events()
    await app.expect_error(errors.UNKNOWN_USER, "get_guild_person", CAT, guild_id=GUILD, user_id=7)
    kept = await member_records.export_moderation_data(app.leader, DAN)
    assert kept["invites"] == [{"guild_id": str(GUILD), "code": code}]


async def test_earlier_actions_leave_out_hidden_channels_and_threads(app: AppHarness) -> None:
    await add(app, DAN, "dan")
    body = {"name": "readers", "permissions": str(P.VIEW_AUDIT_LOG | P.KICK_MEMBERS)}
    readers = (await app.call("create_guild_role", ANN, body, guild_id=GUILD))["id"]
    await act(app, ANN, "give_role", DAN, role_id=readers)
    secret = await app.call("create_thread", CAT, {"name": "s", "type": 12}, channel_id=TEXT)
    for channel_id in (TEXT, HIDDEN, int(secret["id"])):
        sent = await app.call("create_message", CAT, {"content": "x"}, channel_id=channel_id)
        await app.call("delete_message", ANN, channel_id=channel_id, message_id=int(sent["id"]))
    assert len((await person(app, ANN, CAT))["actions"]) == 3
    (shown,) = (await person(app, DAN, CAT))["actions"]
    assert shown["options"]["channel_id"] == str(TEXT)


async def test_notes_are_for_the_other_moderators(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def write(who: int, about: int) -> int:
        at = {"guild_id": GUILD, "user_id": about}
        return int((await app.call("create_moderator_note", who, {"content": " Hm "}, **at))["id"])

    by_ann, by_cat, about_cat = await write(ANN, BOB), await write(CAT, BOB), await write(ANN, CAT)
    notes = (await person(app, CAT, BOB))["notes"]
    assert [(int(note["id"]), note["content"]) for note in notes] == [
        (by_cat, "Hm"),
        (by_ann, "Hm"),
    ]
    assert (await person(app, CAT, CAT))["notes"] is None
    assert "Hm" not in str(await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD))
    app.take_events()
    for error, who, user_id, note_id in (
        (errors.MISSING_PERMISSIONS, BOB, CAT, about_cat),
        (errors.MISSING_PERMISSIONS, CAT, CAT, about_cat),
        (errors.MISSING_PERMISSIONS, CAT, BOB, by_ann),
        (errors.UNKNOWN_MODERATOR_NOTE, ANN, BOB, about_cat),
    ):
        at = {"guild_id": GUILD, "user_id": user_id, "note_id": note_id}
        await app.expect_error(error, "delete_moderator_note", who, **at)
    monkeypatch.setattr(member_records, "MAX_NOTES", 2)
    at = {"guild_id": GUILD, "user_id": BOB}
    for error, content in ((errors.MAX_MODERATOR_NOTES, "x"), (errors.INVALID_FORM, " \n")):
        await app.expect_error(error, "create_moderator_note", ANN, {"content": content}, **at)
    await app.call("delete_moderator_note", ANN, **at, note_id=by_cat)
    assert [int(note["id"]) for note in (await person(app, CAT, BOB))["notes"]] == [by_ann]


async def test_a_deleted_account_leaves_only_the_notes_that_it_wrote(app: AppHarness) -> None:
    for nick in "ab":
        await rename(app, CAT, nick)
    await act(app, ANN, "flag", CAT)
    for who, about in ((ANN, CAT), (CAT, BOB)):
        await app.call(
            "create_moderator_note", who, {"content": "x"}, guild_id=GUILD, user_id=about
        )
    await app.run_job(flush_last_seen)
    await dispatch_operation(app.leader, OPERATIONS["erase_user"], SYSTEM, {"user_id": CAT})
    left = await person(app, ANN, CAT)
    assert (left["former_names"], left["notes"], left["signals"]) == ([], [], [])
    assert await app.leader.metadata.get_last_seen_days([CAT]) == {}
    assert len((await person(app, ANN, BOB))["notes"]) == 1


# Prune


async def test_a_prune_removes_exactly_the_members_that_it_named(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(prune, "BATCH_SIZE", 2)
    await mods(app, P.KICK_MEMBERS | P.MANAGE_GUILD)
    low, other = [
        int((await app.call("create_guild_role", ANN, {}, guild_id=GUILD))["id"]) for _ in "ab"
    ]
    await app.run_job(flush_last_seen)
    app.clock.seconds += 40 * DAY_S
    day, now = today(app.leader), app.leader.wall_ms()
    await add(app, 3001, "away")
    await add(app, 3002, "seen")
    await add(app, 3003, "new", joined_at_ms=now - 6 * DAY_MS)
    await add(app, 3004, "bot", bot=True)
    await add(app, 3005, "low", roles=(low,))
    await add(app, 3006, "both", roles=(low, other))
    await add(app, 3007, "peer", roles=(MODS,))
    visit = LastSeen(user_id=3001, day=day - 8)
    await app.leader.write([visit, replace(visit, user_id=3002, day=day - 7)])
    assert await found(app, name="list_prunable_members") == ["away", "bob"]
    assert await found(app, name="list_prunable_members", days=8) == ["bob"]
    roles = f"{low},{MODS}"
    names = await found(app, name="list_prunable_members", include_roles=roles)
    assert names == ["low", "away", "bob"]
    assert await page(app, name="preview_prune_guild", include_roles=roles) == {"pruned": 3}
    app.take_events()
    body = {"include_roles": [str(low), str(MODS)]}
    assert await app.call("prune_guild", CAT, body, guild_id=GUILD, reason="tidy") == {"pruned": 3}
    assert app.take_events().count("GUILD_MEMBER_REMOVE") == 3
    assert (await app.snapshot()).members.keys() == {ANN, CAT, 3002, 3003, 3004, 3006, 3007}
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert [
        (e["action_type"], e["options"], e["reason"]) for e in log["audit_log_entries"][:2]
    ] == [(21, {"delete_member_days": "7", "members_removed": count}, "tidy") for count in "12"]
    body = {"days": 1, "compute_prune_count": False}
    assert await app.call("prune_guild", CAT, body, guild_id=GUILD) == {"pruned": None}
    assert (await app.snapshot()).members.keys() == {ANN, CAT, 3004, 3006, 3007}


async def test_a_prune_spares_whoever_ranks_as_high_as_its_moderator(app: AppHarness) -> None:
    low = int((await app.call("create_guild_role", ANN, {}, guild_id=GUILD))["id"])
    everyone = {"permissions": str(P.KICK_MEMBERS | P.MANAGE_GUILD)}
    await app.call("update_guild_role", ANN, everyone, guild_id=GUILD, role_id=GUILD)
    await add(app, 3001, "plain")
    await add(app, 3002, "low", roles=(low,))
    await add(app, 3003, "peer", roles=tuple(sorted((low, MODS))))
    await app.run_job(flush_last_seen)
    app.clock.seconds += 40 * DAY_S
    body = {"include_roles": [str(low), str(MODS)]}
    assert await app.call("prune_guild", BOB, body, guild_id=GUILD) == {"pruned": 0}
    await app.call("prune_guild", CAT, body, guild_id=GUILD)
    assert (await app.snapshot()).members.keys() - {BOB} == {ANN, CAT, 3003}


async def test_a_prune_and_actions_on_many_can_be_undone(app: AppHarness) -> None:
    await add(app, DAN, "dan", nick="D")
    before = dict((await app.snapshot()).members)
    await act(app, ANN, "timeout", BOB, DAN, duration_seconds=600)
    await act(app, ANN, "flag", BOB)
    body = {"action_type": 24, "user_ids": [BOB, DAN]}
    await app.call("undo_my_actions", ANN, body, guild_id=GUILD)
    assert (await app.snapshot()).members == before
    assert await app.call("prune_guild", ANN, {}, guild_id=GUILD) == {"pruned": 2}
    await app.call("undo_moderator_actions", ANN, {"user_id": ANN}, guild_id=GUILD)
    assert (await app.snapshot()).members == before
