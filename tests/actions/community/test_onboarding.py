"""Rules, join requests, onboarding, welcome screen and guide."""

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
from hearth.core.serialization import timestamp
from tests.conformance.facts import response_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.onboarding import (
    DAN,
    EVE,
    RULES,
    call_in_guild,
    create_accounts,
    create_invite,
    form_errors,
    get_member,
    offer,
    set_mod_permissions,
)

WHY = {"field_type": "TEXT_INPUT", "label": "Why?"}
TEA = {"field_type": "MULTIPLE_CHOICE", "label": "Tea?", "choices": ["Yes", "No"]}
HELLO = {"content": "hello"}


def answers(*responses: Any) -> dict[str, Any]:
    return {"form_fields": [{"response": response} for response in responses]}


async def gate(app: AppHarness, *fields: Any, **more: Any) -> str:
    """Turn the form on, and return the code of an invite."""
    await create_accounts(app)
    body = {"enabled": True, "form_fields": fields}
    await call_in_guild(app, "update_member_verification", ANN, body)
    return await create_invite(app, **more)


async def role(app: AppHarness, permissions: int = 0) -> str:
    return (await call_in_guild(app, "create_guild_role", ANN, {"permissions": permissions}))["id"]


async def test_a_pending_member_reads_until_the_rules_are_accepted(app: AppHarness) -> None:
    code = await gate(app, RULES)
    await call_in_guild(app, "update_guild", ANN, {"system_channel_id": TEXT})
    sent = await app.call("create_message", BOB, HELLO, channel_id=TEXT)
    at: dict[str, Any] = {"channel_id": TEXT, "message_id": int(sent["id"]), "emoji_name": "👍"}
    await app.call("add_my_message_reaction", BOB, **at)
    assert (await app.call("accept_invite", DAN, code=code))["show_verification_form"]
    assert (await get_member(app, DAN))["pending"]
    assert len(await app.call("list_messages", DAN, channel_id=TEXT)) == 1, "no greeting yet"
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "create_message", DAN, HELLO, channel_id=TEXT)
    await app.expect_error(MISSING_PERMISSIONS, "add_my_message_reaction", DAN, **at)
    assert "Accept the rules" in await form_errors(app, "submit_join_request", DAN, answers(False))
    outdated = {**answers(True), "version": "2020"}
    assert "FORM_CHANGED" in await form_errors(app, "submit_join_request", DAN, outdated)
    await call_in_guild(app, "submit_join_request", DAN, answers(True))
    assert app.take_events() == ["GUILD_MEMBER_UPDATE", "MESSAGE_CREATE"]
    await app.call("create_message", DAN, HELLO, channel_id=TEXT)


async def test_pending_members_are_let_in_by_flag_or_with_the_end_of_rules(app: AppHarness) -> None:
    code = await gate(app, RULES)
    for item in (DAN, EVE):
        await app.call("accept_invite", item, code=code)
    await call_in_guild(app, "update_guild_member", ANN, {"flags": 4}, user_id=DAN)
    assert [(await get_member(app, item))["pending"] for item in (DAN, EVE)] == [False, True]
    await call_in_guild(app, "update_member_verification", ANN, {"enabled": False})
    assert not (await get_member(app, EVE))["pending"]
    assert (await call_in_guild(app, "get_member_verification", BOB))["form_fields"] == []


async def test_accepting_the_rules_is_no_way_out_of_the_queue(app: AppHarness) -> None:
    code = await gate(app, RULES)
    await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    await app.call("accept_invite", DAN, code=code)
    await call_in_guild(app, "submit_join_request", DAN, answers(True))
    assert (await get_member(app, DAN))["pending"]


async def test_an_applicant_is_no_member_until_approved(app: AppHarness) -> None:
    guest = await role(app)
    code = await gate(app, RULES, WHY, TEA, max_uses=1, role_ids=[guest])
    app.take_events()
    await app.expect_error(UNKNOWN_GUILD, "get_member_verification", DAN, guild_id=GUILD)
    await app.expect_error(UNKNOWN_GUILD, "submit_join_request", DAN, answers(), guild_id=GUILD)
    assert not (await app.call("accept_invite", DAN, code=code))["new_member"]
    await app.expect_error(UNKNOWN_INVITE, "accept_invite", EVE, code=code)
    await app.expect_error(MISSING_ACCESS, "list_messages", DAN, channel_id=TEXT)
    assert len((await call_in_guild(app, "get_member_verification", DAN))["form_fields"]) == 3
    wrong = await form_errors(app, "submit_join_request", DAN, answers(True, " ", 2))
    assert "BASE_TYPE_REQUIRED" in wrong
    assert "BASE_TYPE_CHOICES" in wrong
    await call_in_guild(app, "submit_join_request", DAN, answers(True, "42", 0))
    assert app.take_events() == ["GUILD_JOIN_REQUEST_CREATE"]
    (mine,) = await app.call("list_my_join_requests", DAN)
    assert (mine["application_status"], mine["guild"]["name"]) == ("SUBMITTED", "Den")
    listed = await call_in_guild(app, "get_guild_join_requests")
    assert response_errors("get_guild_join_requests", listed) == []
    (request,) = listed["guild_join_requests"]
    assert [response["response"] for response in request["form_responses"]] == [True, "42", 0]
    verdict, request_id = {"action": "APPROVED"}, int(request["id"])
    done = await call_in_guild(
        app, "action_guild_join_request", ANN, verdict, request_id=request_id
    )
    assert response_errors("action_guild_join_request", done) == []
    assert {"GUILD_MEMBER_ADD", "GUILD_JOIN_REQUEST_UPDATE"} <= {*app.take_events()}
    joined = await get_member(app, DAN)
    assert (joined["pending"], joined["roles"]) == (False, [guest])
    assert await app.call("list_my_join_requests", DAN) == []
    await call_in_guild(app, "delete_guild_member", user_id=DAN)
    app.take_events()
    await app.expect_error(UNKNOWN_GUILD, "get_member_verification", DAN, guild_id=GUILD)


async def test_revoking_an_invite_takes_its_roles_from_those_who_wait(app: AppHarness) -> None:
    guest = await role(app)
    revoked = await gate(app, WHY, role_ids=[guest])
    await app.call("accept_invite", DAN, code=revoked)
    await app.call("accept_invite", EVE, code=await create_invite(app, role_ids=[guest]))
    await app.call("invite_revoke", ANN, code=revoked)
    for who, roles in ((DAN, []), (EVE, [guest])):
        id = int((await call_in_guild(app, "submit_join_request", who, answers("a")))["id"])
        verdict = {"action": "APPROVED"}
        await call_in_guild(app, "action_guild_join_request", ANN, verdict, request_id=id)
        assert (await get_member(app, who))["roles"] == roles


async def test_a_rejection_lasts_a_day_and_a_ban_stops_an_approval(app: AppHarness) -> None:
    await app.call("accept_invite", DAN, code=await gate(app, WHY))
    first = int((await call_in_guild(app, "submit_join_request", DAN, answers("a")))["id"])
    verdict = {"action": "REJECTED", "rejection_reason": "Say more"}
    await call_in_guild(app, "action_guild_join_request", ANN, verdict, request_id=first)
    (mine,) = await app.call("list_my_join_requests", DAN)
    assert (mine["rejection_reason"], mine["actioned_by_user"]) == ("Say more", None)
    for name, body in (("submit_join_request", answers("b")), ("delete_my_join_request", None)):
        assert "JOIN_REQUEST_REJECTED" in await form_errors(app, name, DAN, body)
    app.clock.seconds += 86_400
    second = int((await call_in_guild(app, "submit_join_request", DAN, answers("b")))["id"])
    await call_in_guild(app, "ban_user_from_guild", user_id=DAN)
    app.take_events()
    for error, request_id in ((UNKNOWN_JOIN_REQUEST, first), (BANNED, second)):
        at = {"guild_id": GUILD, "request_id": request_id}
        await app.expect_error(
            error, "action_guild_join_request", ANN, {"action": "APPROVED"}, **at
        )
    await call_in_guild(app, "delete_my_join_request", DAN)
    assert (await call_in_guild(app, "get_guild_join_requests"))["total"] == 0


async def test_members_choose_roles_and_change_their_mind(app: AppHarness) -> None:
    tea, coffee, other = await role(app), await role(app), await role(app)
    await call_in_guild(app, "add_guild_member_role", user_id=BOB, role_id=int(other))
    body = offer(tea, coffee, single_select=True, required=True)
    created = await call_in_guild(app, "put_guilds_onboarding", ANN, body)
    assert response_errors("put_guilds_onboarding", created) == []
    assert await call_in_guild(app, "put_guilds_onboarding", ANN, created) == created, "IDs stay"
    ids = [option["id"] for option in created["prompts"][0]["options"]]
    name = "put_onboarding_responses"
    for wrong in ([], ids, [7]):
        await form_errors(app, name, BOB, {"onboarding_responses": wrong})
    for option, held in zip(ids, (tea, coffee), strict=True):
        await call_in_guild(app, name, BOB, {"onboarding_responses": [option]})
        assert (await get_member(app, BOB))["roles"] == [held, other]
    assert await call_in_guild(app, "get_onboarding_responses", BOB) == {
        "onboarding_responses": [ids[1]]
    }
    power = {"permissions": P.BAN_MEMBERS}
    await call_in_guild(app, "update_guild_role", ANN, power, role_id=int(tea))
    await call_in_guild(app, name, BOB, {"onboarding_responses": [ids[0]]})
    assert (await get_member(app, BOB))["roles"] == [other], "the role has gained powers"


async def test_nobody_chooses_a_role_that_moderates_one_channel(app: AppHarness) -> None:
    tea = await role(app)
    created = await call_in_guild(app, "put_guilds_onboarding", ANN, offer(tea))
    power = {"type": 0, "allow": P.MANAGE_MESSAGES}
    at = {"channel_id": TEXT, "overwrite_id": int(tea)}
    await app.call("set_channel_permission_overwrite", ANN, power, **at)
    answers = {"onboarding_responses": [created["prompts"][0]["options"][0]["id"]]}
    await call_in_guild(app, "put_onboarding_responses", BOB, answers)
    assert (await get_member(app, BOB))["roles"] == []


async def test_editors_offer_only_roles_that_they_could_give(app: AppHarness) -> None:
    name = "put_guilds_onboarding"
    await app.expect_error(ONBOARDING_EMPTY, name, ANN, {"enabled": True}, guild_id=GUILD)
    await set_mod_permissions(app, P.MANAGE_GUILD | P.MANAGE_ROLES)
    high, strong = await role(app), await role(app, P.KICK_MEMBERS)
    await call_in_guild(app, "bulk_update_guild_roles", ANN, [{"id": high, "position": 9}])
    assert "ROLE_TOO_HIGH" in await form_errors(app, name, CAT, offer(high))
    assert "ROLE_TOO_POWERFUL" in await form_errors(app, name, ANN, offer(strong))
    assert "ROLE_UNKNOWN" in await form_errors(app, name, ANN, offer(GUILD))
    assert "ROLE_TOO_HIGH" in await form_errors(app, name, CAT, offer(MODS))
    await call_in_guild(app, name, ANN, {**offer(high), "enabled": False})
    assert (await call_in_guild(app, "get_guilds_onboarding", BOB))["prompts"] == []
    assert "ROLE_TOO_HIGH" in await form_errors(app, name, CAT, {"enabled": True})


async def test_the_welcome_screen_and_the_guide_name_only_visible_channels(app: AppHarness) -> None:
    signs = [{"channel_id": item, "description": "Go", "title": "Go"} for item in (TEXT, HIDDEN)]
    name = "update_guild_welcome_screen"
    bad = {"welcome_channels": [{**signs[0], "channel_id": 7, "emoji_name": "x"}]}
    wrong = await form_errors(app, name, ANN, bad)
    assert "CHANNEL_INVALID" in wrong
    assert "EMOJI_INVALID" in wrong
    await call_in_guild(app, name, ANN, {"description": "Hi", "welcome_channels": signs})
    assert (await call_in_guild(app, "get_guild_welcome_screen", BOB))["description"] is None
    await call_in_guild(app, name, ANN, {"enabled": True})
    screen = await call_in_guild(app, "get_guild_welcome_screen", BOB)
    assert response_errors("get_guild_welcome_screen", screen) == []
    assert [channel["channel_id"] for channel in screen["welcome_channels"]] == [str(TEXT)]

    assert await call_in_guild(app, "get_guild_new_member_welcome", BOB) is None
    signs[0]["emoji"] = {"name": "👋"}  # pyright: ignore[reportArgumentType]
    body = {"new_member_actions": signs, "resource_channels": signs, "enabled": True}
    await call_in_guild(app, "put_guild_new_member_welcome", ANN, body)
    guide = await call_in_guild(app, "get_guild_new_member_welcome", BOB)
    assert response_errors("get_guild_new_member_welcome", guide) == []
    assert len(guide["new_member_actions"]) == len(guide["resource_channels"]) == 1
    features = (await call_in_guild(app, "get_guild"))["features"]
    assert features == ["GUILD_SERVER_GUIDE", "WELCOME_SCREEN_ENABLED"]


async def test_a_timeout_outlasts_leaving_until_it_is_lifted(app: AppHarness) -> None:
    code, key = await create_invite(app), "communication_disabled_until"
    for until in (timestamp(app.leader.wall_ms() + 3_600_000), None):
        await call_in_guild(app, "update_guild_member", ANN, {key: until}, user_id=BOB)
        await call_in_guild(app, "update_guild_member", ANN, {"nick": "New"}, user_id=BOB)
        await call_in_guild(app, "leave_guild", BOB)
        await app.call("accept_invite", BOB, code=code)
        assert (await get_member(app, BOB))[key] == until
