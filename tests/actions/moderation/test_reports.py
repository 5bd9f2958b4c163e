"""Reports and appeals: context, visibility, outcomes and the operator's role."""

import asyncio
from typing import Any

from msgspec.structs import replace

from hearth.actions.moderation.appeals import APPEAL_COOLDOWN_MS
from hearth.actions.moderation.reports import MAX_OPEN_REPORTS, RETENTION_MS, delete_expired_reports
from hearth.core.errors import CASE_DECIDED, INVALID_FORM, NO_APPEAL, UNKNOWN_BAN, UNKNOWN_CASE
from hearth.core.guilds.bans import Ban
from hearth.core.operations import OPERATOR
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.reports import SPAM, queue, say


async def moderate(app: AppHarness, role: int = MODS) -> None:
    roles = (await app.snapshot()).roles
    body = {"permissions": str(roles[role].permissions | P.MODERATE_MEMBERS)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=role)


async def test_a_report_keeps_its_context_and_the_reporters_learn_the_outcome(
    app: AppHarness,
) -> None:
    await moderate(app)
    sent = [await say(app, BOB, str(number)) for number in range(10)]
    for who in (CAT, ANN, CAT):
        await app.call("report_message", who, SPAM, **sent[6])
    await app.call("update_message", BOB, {"content": "harmless"}, **sent[6])
    await app.call("delete_message", BOB, **sent[5])
    first, second = await queue(app, CAT)
    assert [item["content"] for item in second["context"]] == [*"12345678"]
    assert (second["reporter"]["id"], second["user"]["id"]) == (str(CAT), str(BOB))
    app.take_events()
    at = {"guild_id": GUILD, "report_id": int(first["id"])}
    decision = {"state": "actioned", "answer": "Thanks"}
    await app.call("decide_report", CAT, decision, **at)
    assert app.take_events().count("USER_CASES_UPDATE") == 2
    await app.expect_error(CASE_DECIDED, "decide_report", ANN, decision, **at)
    assert (await queue(app, CAT), len(await queue(app, CAT, decided="true"))) == ([], 2)
    (mine,) = (await app.call("get_my_cases", ANN))["reports"]
    assert (mine["state"], mine["answer"], mine["seen"]) == ("actioned", "Thanks", False)
    assert not {"context", "moderator"} & {*mine}
    await app.call("ack_my_cases", ANN)
    assert (await app.call("get_my_cases", ANN))["reports"][0]["seen"]
    await app.call("report_member", ANN, SPAM, guild_id=GUILD, user_id=BOB)
    app.clock.seconds += RETENTION_MS / 1000 + 1
    await delete_expired_reports(app.leader)
    assert [report["state"] for report in (await app.call("get_my_cases", ANN))["reports"]] == [
        "open"
    ]


async def test_moderators_see_no_reports_of_hidden_channels_or_about_themselves(
    app: AppHarness,
) -> None:
    await moderate(app, GUILD)
    await app.call("update_my_guild_member", BOB, {"nick": "Rude", "bio": "x"}, guild_id=GUILD)
    await app.call("report_member", CAT, SPAM, guild_id=GUILD, user_id=BOB)
    await app.call("update_my_guild_member", BOB, {"nick": "Kind"}, guild_id=GUILD)
    created = await app.call("report_message", CAT, SPAM, **await say(app, ANN, "secret", HIDDEN))
    hidden, about_bob = await queue(app, CAT)
    assert (about_bob["names"], about_bob["bio"]) == (["Rude", "bob"], "x")
    assert (await queue(app, BOB), await queue(app, ANN)) == ([], [about_bob])
    app.take_events()
    at = {"guild_id": GUILD, "report_id": int(created["id"])}
    await app.expect_error(UNKNOWN_CASE, "decide_report", BOB, {"state": "dismissed"}, **at)
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    assert hidden not in await queue(app, CAT)


async def test_reports_from_private_threads_need_manage_threads(app: AppHarness) -> None:
    await moderate(app)
    for kind in (11, 12):
        created = await app.call("create_thread", BOB, {"name": "t", "type": kind}, channel_id=TEXT)
        await app.call("report_message", ANN, SPAM, **await say(app, BOB, "x", int(created["id"])))
        await app.call("delete_channel", ANN, channel_id=int(created["id"]))
    _, public = await queue(app, ANN)
    assert await queue(app, CAT) == [public]


async def test_a_member_has_a_limit_of_open_reports(app: AppHarness) -> None:
    for _ in range(MAX_OPEN_REPORTS):
        await app.call("report_message", CAT, SPAM, **await say(app, BOB, "x"))
    app.take_events()
    await app.expect_error(INVALID_FORM, "report_member", CAT, SPAM, guild_id=GUILD, user_id=BOB)
    await app.expect_error(INVALID_FORM, "report_member", BOB, SPAM, guild_id=GUILD, user_id=BOB)


async def ban_and_appeal(app: AppHarness) -> dict[str, int]:
    await app.call("ban_user_from_guild", ANN, guild_id=GUILD, user_id=BOB, reason="spam")
    created = await app.call("appeal_ban", BOB, {"text": "Sorry"}, guild_id=GUILD)
    app.take_events()
    return {"guild_id": GUILD, "appeal_id": int(created["id"])}


async def my_ban(app: AppHarness) -> Any:
    (ban,) = (await app.call("get_my_cases", BOB))["bans"]
    return ban


async def test_a_denied_appeal_can_be_repeated_after_a_month(app: AppHarness) -> None:
    await app.expect_error(UNKNOWN_BAN, "appeal_ban", BOB, {"text": "Sorry"}, guild_id=GUILD)
    at = await ban_and_appeal(app)
    await app.expect_error(NO_APPEAL, "appeal_ban", BOB, {"text": "Please"}, guild_id=GUILD)
    (waiting,) = await queue(app, ANN, "list_appeals")
    assert (waiting["text"], waiting["ban_reason"]) == ("Sorry", "spam")
    await app.call("decide_appeal", ANN, {"state": "denied", "answer": "Not yet"}, **at)
    ban = await my_ban(app)
    assert (ban["reason"], ban["appeal"]["answer"], ban["can_appeal"]) == ("spam", "Not yet", False)
    app.clock.seconds += APPEAL_COOLDOWN_MS / 1000
    again = await ban_and_appeal(app)
    await app.expect_error(CASE_DECIDED, "decide_appeal", ANN, {"state": "accepted"}, **at)
    await app.call("decide_appeal", ANN, {"state": "accepted"}, **again)
    assert {"GUILD_BAN_REMOVE", "USER_CASES_UPDATE"} < {*app.take_events()}
    assert (await my_ban(app))["lifted"]
    assert await app.call("list_guild_bans", ANN, guild_id=GUILD) == []


async def test_an_appeal_ends_with_its_ban(app: AppHarness) -> None:
    at = await ban_and_appeal(app)
    await app.call("unban_user_from_guild", ANN, guild_id=GUILD, user_id=BOB)
    await app.call("ban_user_from_guild", ANN, guild_id=GUILD, user_id=BOB)
    app.take_events()
    assert (await queue(app, ANN, "list_appeals"), (await my_ban(app))["appeal"]) == ([], None)
    await app.expect_error(CASE_DECIDED, "decide_appeal", ANN, {"state": "accepted"}, **at)


async def test_the_reason_of_a_ban_from_before_appeals_stays_private(app: AppHarness) -> None:
    await app.leader.write([Ban(guild_id=GUILD, user_id=BOB, reason="Cat told us")])
    ban = await my_ban(app)
    assert (ban["guild_name"], ban["reason"], ban["can_appeal"]) == ("Den", None, True)


async def test_the_operator_overrules_a_denial(app: AppHarness) -> None:
    at = await ban_and_appeal(app)
    await app.call("decide_appeal", ANN, {"state": "denied"}, **at)
    app.principals[0] = OPERATOR
    (found,) = (await app.call("list_appeals_as_operator", 0, {"decided": True}))["appeals"]
    wish = {"appeal": found["id"], "state": "accepted"}
    assert (await app.call("decide_appeal_as_operator", 0, wish))["moderator"] is None
    assert (await my_ban(app))["lifted"]


async def test_the_reasons_of_bots_and_of_the_operator_stay_private(app: AppHarness) -> None:
    app.principals[0] = OPERATOR
    app.bots.add(ANN)
    at: dict[str, Any] = {"guild_id": GUILD, "user_id": BOB}
    for who in (ANN, 0):
        await app.call("ban_user_from_guild", who, reason="Cat told us", **at)
        assert (await my_ban(app))["reason"] is None
        assert (await app.call("get_guild_ban", ANN, **at))["reason"] == "Cat told us"
        await app.call("unban_user_from_guild", who, **at)


async def test_a_reporter_learns_that_no_moderator_can_read_the_report(app: AppHarness) -> None:
    async def has_reader(user_id: int) -> bool:
        created = await app.call("report_member", BOB, SPAM, guild_id=GUILD, user_id=user_id)
        return created["has_reader"]

    assert (await has_reader(ANN), await has_reader(CAT)) == (False, True)
    await moderate(app)
    assert await has_reader(ANN)
    assert len(await queue(app, CAT)) == 1


async def test_reading_an_outcome_waits_for_a_decision_that_is_being_made(app: AppHarness) -> None:
    at = await ban_and_appeal(app)
    await app.call("decide_appeal", ANN, {"state": "denied"}, **at)
    store = app.leader.metadata
    async with (await app.leader.load_aggregate(GUILD)).call_state.lock:
        reading = asyncio.create_task(app.call("ack_my_cases", BOB))
        for _ in range(10):  # Without the lock, these reads give the task the time to write.
            await store.list_appeals_by_user(BOB)
        (denied,) = await store.list_appeals_by_user(BOB)
        await app.leader.write([replace(denied, state="accepted")])
    await reading
    (after,) = await store.list_appeals_by_user(BOB)
    assert (denied.seen, after.state, after.seen) == (False, "accepted", True)
