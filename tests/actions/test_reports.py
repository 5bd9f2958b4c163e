"""Reports and appeals: context, sight, outcomes and the operator; in one World and in two."""

import asyncio
from typing import Any

from msgspec.structs import replace

from hearth.actions.moderation.appeals import AGAIN_MS
from hearth.actions.moderation.reports import KEEP_MS, MOST_OPEN, trim_reports
from hearth.core.errors import CASE_DECIDED, INVALID_FORM, NO_APPEAL, UNKNOWN_BAN, UNKNOWN_CASE
from hearth.core.models.bans import Ban
from hearth.core.operations import OPERATOR
from hearth.core.permissions import P
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House

SPAM = {"category": "spam", "comment": "Again"}


async def say(house: House, who: int, text: str, channel: int = TEXT) -> dict[str, int]:
    house.clock.seconds += 10
    sent = await house.call("create_message", who, {"content": text}, channel_id=channel)
    return {"channel_id": channel, "message_id": int(sent["id"])}


async def queue(house: House, who: int, name: str = "list_reports", **query: str) -> list[Any]:
    return await house.call(name, who, query=query, guild_id=GUILD)


async def moderate(house: House, role: int = MODS) -> None:
    roles = (await house.snapshot()).roles
    body = {"permissions": str(roles[role].permissions | P.MODERATE_MEMBERS)}
    await house.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=role)


async def test_a_report_keeps_its_context_and_the_reporters_learn_the_outcome(house: House) -> None:
    await moderate(house)
    sent = [await say(house, BOB, str(number)) for number in range(10)]
    for who in (CAT, ANN, CAT):
        await house.call("report_message", who, SPAM, **sent[6])
    await house.call("update_message", BOB, {"content": "harmless"}, **sent[6])
    await house.call("delete_message", BOB, **sent[5])
    first, second = await queue(house, CAT)
    assert [each["content"] for each in second["context"]] == [*"12345678"]
    assert (second["reporter"]["id"], second["user"]["id"]) == (str(CAT), str(BOB))
    house.told()
    at = {"guild_id": GUILD, "report_id": int(first["id"])}
    decision = {"state": "actioned", "answer": "Thanks"}
    await house.call("decide_report", CAT, decision, **at)
    assert house.told().count("USER_CASES_UPDATE") == 2
    await house.refused(CASE_DECIDED, "decide_report", ANN, decision, **at)
    assert (await queue(house, CAT), len(await queue(house, CAT, decided="true"))) == ([], 2)
    (mine,) = (await house.call("get_my_cases", ANN))["reports"]
    assert (mine["state"], mine["answer"], mine["seen"]) == ("actioned", "Thanks", False)
    assert not {"context", "moderator"} & {*mine}
    await house.call("ack_my_cases", ANN)
    assert (await house.call("get_my_cases", ANN))["reports"][0]["seen"]
    await house.call("report_member", ANN, SPAM, guild_id=GUILD, user_id=BOB)
    house.clock.seconds += KEEP_MS / 1000 + 1
    await trim_reports(house.owner)
    assert [each["state"] for each in (await house.call("get_my_cases", ANN))["reports"]] == [
        "open"
    ]


async def test_moderators_see_no_reports_of_hidden_places_or_about_themselves(house: House) -> None:
    await moderate(house, GUILD)
    await house.call("update_my_guild_member", BOB, {"nick": "Rude", "bio": "x"}, guild_id=GUILD)
    await house.call("report_member", CAT, SPAM, guild_id=GUILD, user_id=BOB)
    await house.call("update_my_guild_member", BOB, {"nick": "Kind"}, guild_id=GUILD)
    made = await house.call("report_message", CAT, SPAM, **await say(house, ANN, "secret", HIDDEN))
    hidden, about_bob = await queue(house, CAT)
    assert (about_bob["names"], about_bob["bio"]) == (["Rude", "bob"], "x")
    assert (await queue(house, BOB), await queue(house, ANN)) == ([], [about_bob])
    house.told()
    at = {"guild_id": GUILD, "report_id": int(made["id"])}
    await house.refused(UNKNOWN_CASE, "decide_report", BOB, {"state": "dismissed"}, **at)
    await house.call("delete_channel", ANN, channel_id=HIDDEN)
    assert hidden not in await queue(house, CAT)


async def test_reports_from_private_threads_need_manage_threads(house: House) -> None:
    await moderate(house)
    for kind in (11, 12):
        made = await house.call("create_thread", BOB, {"name": "t", "type": kind}, channel_id=TEXT)
        await house.call("report_message", ANN, SPAM, **await say(house, BOB, "x", int(made["id"])))
        await house.call("delete_channel", ANN, channel_id=int(made["id"]))
    _, public = await queue(house, ANN)
    assert await queue(house, CAT) == [public]


async def test_a_member_has_a_limit_of_open_reports(house: House) -> None:
    for _ in range(MOST_OPEN):
        await house.call("report_message", CAT, SPAM, **await say(house, BOB, "x"))
    house.told()
    await house.refused(INVALID_FORM, "report_member", CAT, SPAM, guild_id=GUILD, user_id=BOB)
    await house.refused(INVALID_FORM, "report_member", BOB, SPAM, guild_id=GUILD, user_id=BOB)


async def ban_and_appeal(house: House) -> dict[str, int]:
    await house.call("ban_user_from_guild", ANN, guild_id=GUILD, user_id=BOB, reason="spam")
    made = await house.call("appeal_ban", BOB, {"text": "Sorry"}, guild_id=GUILD)
    house.told()
    return {"guild_id": GUILD, "appeal_id": int(made["id"])}


async def my_ban(house: House) -> Any:
    (ban,) = (await house.call("get_my_cases", BOB))["bans"]
    return ban


async def test_a_denied_appeal_can_be_repeated_after_a_month(house: House) -> None:
    await house.refused(UNKNOWN_BAN, "appeal_ban", BOB, {"text": "Sorry"}, guild_id=GUILD)
    at = await ban_and_appeal(house)
    await house.refused(NO_APPEAL, "appeal_ban", BOB, {"text": "Please"}, guild_id=GUILD)
    (waiting,) = await queue(house, ANN, "list_appeals")
    assert (waiting["text"], waiting["ban_reason"]) == ("Sorry", "spam")
    await house.call("decide_appeal", ANN, {"state": "denied", "answer": "Not yet"}, **at)
    ban = await my_ban(house)
    assert (ban["reason"], ban["appeal"]["answer"], ban["can_appeal"]) == ("spam", "Not yet", False)
    house.clock.seconds += AGAIN_MS / 1000
    again = await ban_and_appeal(house)
    await house.refused(CASE_DECIDED, "decide_appeal", ANN, {"state": "accepted"}, **at)
    await house.call("decide_appeal", ANN, {"state": "accepted"}, **again)
    assert {"GUILD_BAN_REMOVE", "USER_CASES_UPDATE"} < {*house.told()}
    assert (await my_ban(house))["lifted"]
    assert await house.call("list_guild_bans", ANN, guild_id=GUILD) == []


async def test_an_appeal_ends_with_its_ban(house: House) -> None:
    at = await ban_and_appeal(house)
    await house.call("unban_user_from_guild", ANN, guild_id=GUILD, user_id=BOB)
    await house.call("ban_user_from_guild", ANN, guild_id=GUILD, user_id=BOB)
    house.told()
    assert (await queue(house, ANN, "list_appeals"), (await my_ban(house))["appeal"]) == ([], None)
    await house.refused(CASE_DECIDED, "decide_appeal", ANN, {"state": "accepted"}, **at)


async def test_the_reason_of_a_ban_from_before_appeals_stays_private(house: House) -> None:
    await house.owner.write([Ban(guild_id=GUILD, user_id=BOB, reason="Cat told us")])
    ban = await my_ban(house)
    assert (ban["guild_name"], ban["reason"], ban["can_appeal"]) == ("Den", None, True)


async def test_the_operator_overrules_a_denial(house: House) -> None:
    at = await ban_and_appeal(house)
    await house.call("decide_appeal", ANN, {"state": "denied"}, **at)
    house.principals[0] = OPERATOR
    (found,) = (await house.call("list_appeals_as_operator", 0, {"decided": True}))["appeals"]
    wish = {"appeal": found["id"], "state": "accepted"}
    assert (await house.call("decide_appeal_as_operator", 0, wish))["moderator"] is None
    assert (await my_ban(house))["lifted"]


async def test_the_reasons_of_bots_and_of_the_operator_stay_private(house: House) -> None:
    house.principals[0] = OPERATOR
    house.bots.add(ANN)
    at: dict[str, Any] = {"guild_id": GUILD, "user_id": BOB}
    for who in (ANN, 0):
        await house.call("ban_user_from_guild", who, reason="Cat told us", **at)
        assert (await my_ban(house))["reason"] is None
        assert (await house.call("get_guild_ban", ANN, **at))["reason"] == "Cat told us"
        await house.call("unban_user_from_guild", who, **at)


async def test_a_reporter_learns_that_no_moderator_can_read_the_report(house: House) -> None:
    async def has_reader(user_id: int) -> bool:
        made = await house.call("report_member", BOB, SPAM, guild_id=GUILD, user_id=user_id)
        return made["has_reader"]

    assert (await has_reader(ANN), await has_reader(CAT)) == (False, True)
    await moderate(house)
    assert await has_reader(ANN)
    assert len(await queue(house, CAT)) == 1


async def test_reading_an_outcome_waits_for_a_decision_that_is_being_made(house: House) -> None:
    at = await ban_and_appeal(house)
    await house.call("decide_appeal", ANN, {"state": "denied"}, **at)
    directory = house.owner.directory
    async with (await house.owner.home(GUILD)).busy.turn:
        reading = asyncio.create_task(house.call("ack_my_cases", BOB))
        for _ in range(10):  # Without the lock, these reads give the task the time to write.
            await directory.appeals_by(BOB)
        (denied,) = await directory.appeals_by(BOB)
        await house.owner.write([replace(denied, state="accepted")])
    await reading
    (after,) = await directory.appeals_by(BOB)
    assert (denied.seen, after.state, after.seen) == (False, "accepted", True)
