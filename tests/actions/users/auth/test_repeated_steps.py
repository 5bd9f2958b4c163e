"""A step on the way in that succeeded also succeeds when it is repeated, and changes nothing more.

The client makes up for the steps whose secrets must work only once: see its `entry.test.tsx`.
"""

from typing import Any

import pytest

from hearth.actions.users.auth.one_time_links import LINK_TTL_S
from hearth.core.errors import UNKNOWN_INVITE
from tests.support.actions import accounts
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.imported_guild import EVE, ImportedGuild
from tests.support.actions.onboarding import (
    DAN,
    RULES,
    call_in_guild,
    create_accounts,
    create_invite,
)

QUESTION = {"field_type": "TEXT_INPUT", "label": "Why?", "required": True}
GATES: dict[str, list[dict[str, Any]]] = {"open": [], "rules": [RULES], "approval": [QUESTION]}
WITH_ACCEPTED = {"with_accepted": "true"}


async def assert_unknown(app: AppHarness, who: int, code: str) -> None:
    await app.expect_error(UNKNOWN_INVITE, "accept_invite", who, code=code)
    await app.expect_error(UNKNOWN_INVITE, "invite_resolve", who, query=WITH_ACCEPTED, code=code)


async def set_gate(app: AppHarness, gate: str) -> None:
    if fields := GATES[gate]:
        body = {"enabled": True, "form_fields": fields}
        await call_in_guild(app, "update_member_verification", ANN, body)


async def repeat(app: AppHarness, name: str, who: int, body: Any = None, **params: Any) -> Any:
    """Make a call that must succeed without events or changes."""
    app.take_events()
    before = await app.state()
    response = await app.call(name, who, body, **params)
    assert app.take_events() == []
    await app.assert_unchanged(before, name)
    return response


@pytest.mark.parametrize("gate", GATES)
@pytest.mark.parametrize("is_new_account", [False, True])
async def test_the_last_use_of_an_invite(app: AppHarness, gate: str, is_new_account: bool) -> None:
    await set_gate(app, gate)
    user_id, stranger_id = await create_accounts(app)
    code = await create_invite(app, max_uses=1)
    if is_new_account:
        token = await accounts.register(app, "newcomer", invite=code)
        user_id = int((await accounts.call_with_token(app, token, "get_my_user"))["id"])
    else:
        await app.call("accept_invite", user_id, code=code)
    again = await repeat(app, "accept_invite", user_id, code=code)
    assert (again["guild_id"], again["new_member"]) == (str(GUILD), False)
    assert again["is_member"] is (gate != "approval")
    found = await repeat(app, "invite_resolve", user_id, query=WITH_ACCEPTED, code=code)
    assert found["guild_id"] == str(GUILD)
    await app.expect_error(UNKNOWN_INVITE, "invite_resolve", user_id, code=code)
    for other_id in (stranger_id, BOB):
        await assert_unknown(app, other_id, code)


@pytest.mark.parametrize("gate", ["open", "approval"])
async def test_a_repeat_keeps_the_channel_and_the_use_count(app: AppHarness, gate: str) -> None:
    await set_gate(app, gate)
    await create_accounts(app)
    code = await create_invite(app, max_uses=5)
    await app.call("accept_invite", DAN, code=code)
    assert (await repeat(app, "accept_invite", DAN, code=code))["channel"]["id"] == str(TEXT)


@pytest.mark.parametrize(
    ("gate", "name", "who"),
    [
        ("open", "leave_guild", DAN),
        ("open", "delete_guild_member", ANN),
        ("open", "ban_user_from_guild", ANN),
        ("approval", "ban_user_from_guild", ANN),
        ("approval", "delete_my_join_request", DAN),
    ],
)
async def test_a_used_invite_is_no_way_back(
    app: AppHarness, gate: str, name: str, who: int
) -> None:
    await set_gate(app, gate)
    await create_accounts(app)
    code = await create_invite(app, max_uses=1)
    await app.call("accept_invite", DAN, code=code)
    await call_in_guild(app, name, who, user_id=DAN)
    app.take_events()
    await assert_unknown(app, DAN, code)


@pytest.mark.parametrize("gate", ["rules", "approval"])
async def test_a_join_request_and_its_approval(app: AppHarness, gate: str) -> None:
    await set_gate(app, gate)
    await create_accounts(app)
    await app.call("accept_invite", DAN, code=await create_invite(app))
    body = {"form_fields": [GATES[gate][0] | {"response": gate == "rules" or "To help"}]}
    first = await call_in_guild(app, "submit_join_request", DAN, body)
    again = await repeat(app, "submit_join_request", DAN, body, guild_id=GUILD)
    assert again["application_status"] == first["application_status"]
    if gate == "approval":
        params = {"guild_id": GUILD, "request_id": int(first["id"])}
        approval = "action_guild_join_request", ANN, {"action": "APPROVED"}
        decided = await app.call(*approval, **params)
        assert await repeat(app, *approval, **params) == decided


async def test_a_ban_appeal(app: AppHarness) -> None:
    await call_in_guild(app, "ban_user_from_guild", user_id=BOB)
    first = await call_in_guild(app, "appeal_ban", BOB, {"text": "Sorry"})
    assert await repeat(app, "appeal_ban", BOB, {"text": "Sorry"}, guild_id=GUILD) == first


async def test_a_claim_on_an_imported_author(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(EVE)
    secret = (await old.steer("link", of=EVE.id))["url"].partition("#as=")[2]
    first = await old.claim(BOB, "link", secret=secret)
    assert await old.claim(BOB, "link", secret=secret) == first
    assert await old.claim(BOB, "code", username=EVE.username, secret="0") == first


async def test_a_reset_link_can_be_checked(app: AppHarness) -> None:
    async def check(token: str) -> str | None:
        body = {"token": token}
        return (await accounts.call_with_token(app, None, "check_reset_link", body))["username"]

    token = await accounts.create_link_code(app.leader, "reset", BOB)
    assert await check(token) == await check(token) == "bob"
    body = {"token": token, "password": accounts.PASSWORD}
    await accounts.call_with_token(app, None, "reset_password", body)
    assert await check(token) is None
    assert await check(await accounts.create_link_code(app.leader, "claim", BOB)) is None
    token = await accounts.create_link_code(app.leader, "reset", BOB)
    app.clock.seconds += LINK_TTL_S
    assert await check(token) is None
