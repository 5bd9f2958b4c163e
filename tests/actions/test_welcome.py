"""Rules, join requests, onboarding, welcome screen and guide; in one World and in two."""

from typing import Any

from hearth.core.errors import (
    BANNED,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    ONBOARDING_EMPTY,
    UNKNOWN_GUILD,
    UNKNOWN_INVITE,
    UNKNOWN_JOIN_REQUEST,
)
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House
from tests.actions.newcomers import DAN, EVE, accounts, faults, in_guild, invite, let_mods, member
from tests.conformance.facts import reply_faults

RULES = {"field_type": "TERMS", "label": "Rules", "values": ["Be kind"]}
WHY = {"field_type": "TEXT_INPUT", "label": "Why?"}
TEA = {"field_type": "MULTIPLE_CHOICE", "label": "Tea?", "choices": ["Yes", "No"]}
HELLO = {"content": "hello"}


def answers(*responses: Any) -> dict[str, Any]:
    return {"form_fields": [{"response": each} for each in responses]}


async def gate(house: House, *fields: Any, **more: Any) -> str:
    """Turn the form on, and return the code of an invite."""
    await accounts(house)
    body = {"enabled": True, "form_fields": fields}
    await in_guild(house, "update_member_verification", ANN, body)
    return await invite(house, **more)


async def role(house: House, permissions: int = 0) -> str:
    return (await in_guild(house, "create_guild_role", ANN, {"permissions": permissions}))["id"]


async def test_a_pending_member_reads_until_the_rules_are_accepted(house: House) -> None:
    code = await gate(house, RULES)
    await in_guild(house, "update_guild", ANN, {"system_channel_id": TEXT})
    sent = await house.call("create_message", BOB, HELLO, channel_id=TEXT)
    at: dict[str, Any] = {"channel_id": TEXT, "message_id": int(sent["id"]), "emoji_name": "👍"}
    await house.call("add_my_message_reaction", BOB, **at)
    assert (await house.call("accept_invite", DAN, code=code))["show_verification_form"]
    assert (await member(house, DAN))["pending"]
    assert len(await house.call("list_messages", DAN, channel_id=TEXT)) == 1, "no greeting yet"
    house.told()
    await house.refused(MISSING_PERMISSIONS, "create_message", DAN, HELLO, channel_id=TEXT)
    await house.refused(MISSING_PERMISSIONS, "add_my_message_reaction", DAN, **at)
    assert "Accept the rules" in await faults(house, "submit_join_request", DAN, answers(False))
    outdated = {**answers(True), "version": "2020"}
    assert "FORM_CHANGED" in await faults(house, "submit_join_request", DAN, outdated)
    await in_guild(house, "submit_join_request", DAN, answers(True))
    assert house.told() == ["GUILD_MEMBER_UPDATE", "MESSAGE_CREATE"]
    await house.call("create_message", DAN, HELLO, channel_id=TEXT)


async def test_pending_members_are_let_in_by_flag_or_with_the_end_of_rules(house: House) -> None:
    code = await gate(house, RULES)
    for each in (DAN, EVE):
        await house.call("accept_invite", each, code=code)
    await in_guild(house, "update_guild_member", ANN, {"flags": 4}, user_id=DAN)
    assert [(await member(house, each))["pending"] for each in (DAN, EVE)] == [False, True]
    await in_guild(house, "update_member_verification", ANN, {"enabled": False})
    assert not (await member(house, EVE))["pending"]
    assert (await in_guild(house, "get_member_verification", BOB))["form_fields"] == []


async def test_accepting_the_rules_is_no_way_out_of_the_queue(house: House) -> None:
    code = await gate(house, RULES)
    await in_guild(house, "update_raid_protection", ANN, {"active": True})
    await house.call("accept_invite", DAN, code=code)
    await in_guild(house, "submit_join_request", DAN, answers(True))
    assert (await member(house, DAN))["pending"]


async def test_an_applicant_is_no_member_until_approved(house: House) -> None:
    guest = await role(house)
    code = await gate(house, RULES, WHY, TEA, max_uses=1, role_ids=[guest])
    house.told()
    await house.refused(UNKNOWN_GUILD, "get_member_verification", DAN, guild_id=GUILD)
    await house.refused(UNKNOWN_GUILD, "submit_join_request", DAN, answers(), guild_id=GUILD)
    assert not (await house.call("accept_invite", DAN, code=code))["new_member"]
    await house.refused(UNKNOWN_INVITE, "accept_invite", EVE, code=code)
    await house.refused(MISSING_ACCESS, "list_messages", DAN, channel_id=TEXT)
    assert len((await in_guild(house, "get_member_verification", DAN))["form_fields"]) == 3
    wrong = await faults(house, "submit_join_request", DAN, answers(True, " ", 2))
    assert "BASE_TYPE_REQUIRED" in wrong
    assert "BASE_TYPE_CHOICES" in wrong
    await in_guild(house, "submit_join_request", DAN, answers(True, "42", 0))
    assert house.told() == ["GUILD_JOIN_REQUEST_CREATE"]
    (mine,) = await house.call("list_my_join_requests", DAN)
    assert (mine["application_status"], mine["guild"]["name"]) == ("SUBMITTED", "Den")
    listed = await in_guild(house, "get_guild_join_requests")
    assert reply_faults("get_guild_join_requests", listed) == []
    (request,) = listed["guild_join_requests"]
    assert [each["response"] for each in request["form_responses"]] == [True, "42", 0]
    verdict, request_id = {"action": "APPROVED"}, int(request["id"])
    done = await in_guild(house, "action_guild_join_request", ANN, verdict, request_id=request_id)
    assert reply_faults("action_guild_join_request", done) == []
    assert {"GUILD_MEMBER_ADD", "GUILD_JOIN_REQUEST_UPDATE"} <= {*house.told()}
    joined = await member(house, DAN)
    assert (joined["pending"], joined["roles"]) == (False, [guest])
    assert await house.call("list_my_join_requests", DAN) == []
    await in_guild(house, "delete_guild_member", user_id=DAN)
    house.told()
    await house.refused(UNKNOWN_GUILD, "get_member_verification", DAN, guild_id=GUILD)


async def test_revoking_an_invite_takes_its_roles_from_those_who_wait(house: House) -> None:
    guest = await role(house)
    revoked = await gate(house, WHY, role_ids=[guest])
    await house.call("accept_invite", DAN, code=revoked)
    await house.call("accept_invite", EVE, code=await invite(house, role_ids=[guest]))
    await house.call("invite_revoke", ANN, code=revoked)
    for who, roles in ((DAN, []), (EVE, [guest])):
        id = int((await in_guild(house, "submit_join_request", who, answers("a")))["id"])
        verdict = {"action": "APPROVED"}
        await in_guild(house, "action_guild_join_request", ANN, verdict, request_id=id)
        assert (await member(house, who))["roles"] == roles


async def test_a_rejection_lasts_a_day_and_a_ban_stops_an_approval(house: House) -> None:
    await house.call("accept_invite", DAN, code=await gate(house, WHY))
    first = int((await in_guild(house, "submit_join_request", DAN, answers("a")))["id"])
    verdict = {"action": "REJECTED", "rejection_reason": "Say more"}
    await in_guild(house, "action_guild_join_request", ANN, verdict, request_id=first)
    (mine,) = await house.call("list_my_join_requests", DAN)
    assert (mine["rejection_reason"], mine["actioned_by_user"]) == ("Say more", None)
    for name, body in (("submit_join_request", answers("b")), ("delete_my_join_request", None)):
        assert "JOIN_REQUEST_REJECTED" in await faults(house, name, DAN, body)
    house.clock.seconds += 86_400
    second = int((await in_guild(house, "submit_join_request", DAN, answers("b")))["id"])
    await in_guild(house, "ban_user_from_guild", user_id=DAN)
    house.told()
    for error, request_id in ((UNKNOWN_JOIN_REQUEST, first), (BANNED, second)):
        at = {"guild_id": GUILD, "request_id": request_id}
        await house.refused(error, "action_guild_join_request", ANN, {"action": "APPROVED"}, **at)
    await in_guild(house, "delete_my_join_request", DAN)
    assert (await in_guild(house, "get_guild_join_requests"))["total"] == 0


def offer(*role_ids: Any, **prompt: Any) -> dict[str, Any]:
    options = [{"title": f"Role {i}", "role_ids": [each]} for i, each in enumerate(role_ids)]
    return {"enabled": True, "prompts": [{"id": 0, "title": "Pick", "options": options, **prompt}]}


async def test_members_choose_roles_and_change_their_mind(house: House) -> None:
    tea, coffee, other = await role(house), await role(house), await role(house)
    await in_guild(house, "add_guild_member_role", user_id=BOB, role_id=int(other))
    body = offer(tea, coffee, single_select=True, required=True)
    made = await in_guild(house, "put_guilds_onboarding", ANN, body)
    assert reply_faults("put_guilds_onboarding", made) == []
    assert await in_guild(house, "put_guilds_onboarding", ANN, made) == made, "IDs stay"
    ids = [each["id"] for each in made["prompts"][0]["options"]]
    name = "put_onboarding_responses"
    for wrong in ([], ids, [7]):
        await faults(house, name, BOB, {"onboarding_responses": wrong})
    for option, held in zip(ids, (tea, coffee), strict=True):
        await in_guild(house, name, BOB, {"onboarding_responses": [option]})
        assert (await member(house, BOB))["roles"] == [held, other]
    assert await in_guild(house, "get_onboarding_responses", BOB) == {
        "onboarding_responses": [ids[1]]
    }
    power = {"permissions": P.BAN_MEMBERS}
    await in_guild(house, "update_guild_role", ANN, power, role_id=int(tea))
    await in_guild(house, name, BOB, {"onboarding_responses": [ids[0]]})
    assert (await member(house, BOB))["roles"] == [other], "the role has gained powers"


async def test_nobody_chooses_a_role_that_moderates_one_channel(house: House) -> None:
    tea = await role(house)
    made = await in_guild(house, "put_guilds_onboarding", ANN, offer(tea))
    power = {"type": 0, "allow": P.MANAGE_MESSAGES}
    at = {"channel_id": TEXT, "overwrite_id": int(tea)}
    await house.call("set_channel_permission_overwrite", ANN, power, **at)
    answers = {"onboarding_responses": [made["prompts"][0]["options"][0]["id"]]}
    await in_guild(house, "put_onboarding_responses", BOB, answers)
    assert (await member(house, BOB))["roles"] == []


async def test_editors_offer_only_roles_that_they_could_give(house: House) -> None:
    name = "put_guilds_onboarding"
    await house.refused(ONBOARDING_EMPTY, name, ANN, {"enabled": True}, guild_id=GUILD)
    await let_mods(house, P.MANAGE_GUILD | P.MANAGE_ROLES)
    high, strong = await role(house), await role(house, P.KICK_MEMBERS)
    await in_guild(house, "bulk_update_guild_roles", ANN, [{"id": high, "position": 9}])
    assert "ROLE_TOO_HIGH" in await faults(house, name, CAT, offer(high))
    assert "ROLE_TOO_POWERFUL" in await faults(house, name, ANN, offer(strong))
    assert "ROLE_UNKNOWN" in await faults(house, name, ANN, offer(GUILD))
    assert "ROLE_TOO_HIGH" in await faults(house, name, CAT, offer(MODS))
    await in_guild(house, name, ANN, {**offer(high), "enabled": False})
    assert (await in_guild(house, "get_guilds_onboarding", BOB))["prompts"] == []
    assert "ROLE_TOO_HIGH" in await faults(house, name, CAT, {"enabled": True})


async def test_the_welcome_screen_and_the_guide_name_only_visible_channels(house: House) -> None:
    signs = [{"channel_id": each, "description": "Go", "title": "Go"} for each in (TEXT, HIDDEN)]
    name = "update_guild_welcome_screen"
    bad = {"welcome_channels": [{**signs[0], "channel_id": 7, "emoji_name": "x"}]}
    wrong = await faults(house, name, ANN, bad)
    assert "CHANNEL_INVALID" in wrong
    assert "EMOJI_INVALID" in wrong
    await in_guild(house, name, ANN, {"description": "Hi", "welcome_channels": signs})
    assert (await in_guild(house, "get_guild_welcome_screen", BOB))["description"] is None
    await in_guild(house, name, ANN, {"enabled": True})
    screen = await in_guild(house, "get_guild_welcome_screen", BOB)
    assert reply_faults("get_guild_welcome_screen", screen) == []
    assert [each["channel_id"] for each in screen["welcome_channels"]] == [str(TEXT)]

    assert await in_guild(house, "get_guild_new_member_welcome", BOB) is None
    signs[0]["emoji"] = {"name": "👋"}  # pyright: ignore[reportArgumentType]
    body = {"new_member_actions": signs, "resource_channels": signs, "enabled": True}
    await in_guild(house, "put_guild_new_member_welcome", ANN, body)
    guide = await in_guild(house, "get_guild_new_member_welcome", BOB)
    assert reply_faults("get_guild_new_member_welcome", guide) == []
    assert len(guide["new_member_actions"]) == len(guide["resource_channels"]) == 1
    features = (await in_guild(house, "get_guild"))["features"]
    assert features == ["GUILD_SERVER_GUIDE", "WELCOME_SCREEN_ENABLED"]


async def test_a_timeout_outlasts_leaving_until_it_is_lifted(house: House) -> None:
    code, key = await invite(house), "communication_disabled_until"
    for until in (timestamp(house.owner.wall_ms() + 3_600_000), None):
        await in_guild(house, "update_guild_member", ANN, {key: until}, user_id=BOB)
        await in_guild(house, "update_guild_member", ANN, {"nick": "New"}, user_id=BOB)
        await in_guild(house, "leave_guild", BOB)
        await house.call("accept_invite", BOB, code=code)
        assert (await member(house, BOB))[key] == until
