"""Vanity URLs, targeted invites and invites with roles."""

from typing import Any

import pytest

from hearth.actions.guilds.invites import validate_registration_invite
from hearth.actions.messages.files.assets import store_blob
from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    NOT_INVITED,
    UNKNOWN_INVITE,
    UNKNOWN_INVITE_TARGETS,
    ApiError,
)
from hearth.core.messages.files.attachments import Upload
from hearth.core.permissions import P
from tests.conformance.facts import response_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.onboarding import (
    DAN,
    EVE,
    call_in_guild,
    create_accounts,
    create_invite,
    form_errors,
    get_member,
    set_mod_permissions,
)

VANITY = "update_guild_vanity_url"


async def test_a_vanity_address_leads_into_the_guild(app: AppHarness) -> None:
    await create_accounts(app)
    assert "STRING_TYPE_REGEX" in await form_errors(app, VANITY, ANN, {"code": "a/b"})
    assert await call_in_guild(app, VANITY, ANN, {"code": " The-Den"}) == {
        "code": "the-den",
        "uses": 0,
    }
    result = await app.call("accept_invite", DAN, code="THE-den")
    assert (result["channel"]["name"], result["guild"]["vanity_url_code"]) == ("text", "the-den")
    assert (
        response_errors("invite_resolve", await app.call("invite_resolve", EVE, code="the-den"))
        == []
    )
    assert (await call_in_guild(app, "get_guild_vanity_url"))["uses"] == 1
    await validate_registration_invite(app.entry, "the-den", needed=False)
    with pytest.raises(ApiError, match="Registration is closed"):
        await validate_registration_invite(app.entry, "the-den", needed=True)

    other = int((await app.call("create_my_guild", BOB, {"name": "Other"}))["id"])
    assert "TAKEN" in await form_errors(app, VANITY, BOB, {"code": "the-den"}, guild_id=other)
    await call_in_guild(app, VANITY, ANN, {"code": None})
    app.take_events()
    await app.expect_error(UNKNOWN_INVITE, "accept_invite", EVE, code="the-den")
    await app.call(VANITY, BOB, {"code": "the-den"}, guild_id=other)


async def test_only_listed_users_accept_a_targeted_invite(app: AppHarness) -> None:
    await create_accounts(app)
    blob = await store_blob(app.leader, f"Name;User ID\r\nDan;{DAN}\r\n".encode("utf-16"))
    file = Upload(part="target_users_file", filename="a.csv", blob=blob.hash, size=blob.size)
    plain = await app.call("create_channel_invite", CAT, channel_id=TEXT)
    created = await app.call("create_channel_invite", CAT, channel_id=TEXT, uploads=[file])
    code = created["code"]
    assert code != plain["code"]
    assert await app.call("get_invite_target_users", CAT, code=code) == f"user_id\r\n{DAN}\r\n"
    job = await app.call("get_invite_target_users_job_status", ANN, code=code)
    assert (job["status"], job["processed_users"]) == (2, 1)
    app.take_events()
    await app.expect_error(
        UNKNOWN_INVITE_TARGETS, "get_invite_target_users", ANN, code=plain["code"]
    )
    await app.expect_error(NOT_INVITED, "accept_invite", EVE, code=code)
    with pytest.raises(ApiError, match="for other people"):
        await validate_registration_invite(app.entry, code, needed=False)
    name, body = "update_invite_target_users", {"target_users_file": f"{EVE}"}
    await app.expect_error(MISSING_PERMISSIONS, name, BOB, body, code=code)
    await app.expect_error(MISSING_PERMISSIONS, "get_invite_target_users", BOB, code=code)
    rounded = {"target_users_file": f"{EVE}\n1234567890123450000"}
    assert "Line 2: no account" in await form_errors(app, name, CAT, rounded, code=code)
    await app.call(name, CAT, body, code=code)
    app.take_events()
    await app.expect_error(NOT_INVITED, "accept_invite", DAN, code=code)
    assert (await app.call("accept_invite", EVE, code=code))["new_member"]


async def test_only_the_guests_of_moderators_pass_the_queue(app: AppHarness) -> None:
    await create_accounts(app)
    await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    for inviter, guest, held in ((ANN, DAN, False), (BOB, EVE, True)):
        code = await create_invite(app, inviter, target_users_file=str(guest))
        await app.call("accept_invite", guest, code=code)
        assert (await get_member(app, guest))["pending"] is held


async def test_an_invite_gives_roles_while_its_inviter_could(app: AppHarness) -> None:
    await create_accounts(app)
    guest = (await call_in_guild(app, "create_guild_role", ANN, {"name": "guest"}))["id"]
    app.take_events()
    name = "create_channel_invite"
    for who, role_id in ((BOB, guest), (CAT, MODS)):
        await app.expect_error(
            MISSING_PERMISSIONS, name, who, {"role_ids": [role_id]}, channel_id=TEXT
        )
    created = await app.call(name, CAT, {"role_ids": f"{guest}, {guest}"}, channel_id=TEXT)
    assert response_errors(name, created) == []
    assert [role["name"] for role in created["roles"]] == ["guest"]
    await app.call("accept_invite", DAN, code=created["code"])
    await set_mod_permissions(app, 0)
    await app.call("accept_invite", EVE, code=created["code"])
    assert [(await get_member(app, item))["roles"] for item in (DAN, EVE)] == [[guest], []]


async def test_a_new_list_needs_the_right_to_give_the_invites_roles(app: AppHarness) -> None:
    await create_accounts(app)
    await set_mod_permissions(app, P.MANAGE_GUILD | P.MANAGE_ROLES)
    strong = await create_invite(app, role_ids=[MODS], target_users_file=str(DAN))
    plain = await create_invite(app, target_users_file=str(DAN))
    name, body = "update_invite_target_users", {"target_users_file": str(EVE)}
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, name, CAT, body, code=strong)
    await app.call(name, CAT, body, code=plain)
    await app.call(name, ANN, body, code=strong)


@pytest.mark.parametrize("body", [{"target_type": 1, "target_user_id": BOB}, {"target_user_id": 1}])
async def test_an_invite_to_a_stream_needs_a_stream(app: AppHarness, body: Any) -> None:
    await app.expect_error(INVALID_FORM, "create_channel_invite", ANN, body, channel_id=TEXT)
    assert await app.call("list_guild_invites", ANN, guild_id=GUILD) == []
