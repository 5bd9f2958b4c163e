"""Vanity addresses, targeted invites and invites with roles; in one World and in two."""

from typing import Any

import pytest

from hearth.actions.guilds.invites import check_new_account
from hearth.actions.messages.assets import keep
from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    NOT_INVITED,
    UNKNOWN_INVITE,
    UNKNOWN_INVITE_TARGETS,
    Refused,
)
from hearth.core.models.attachments import Upload
from hearth.core.permissions import P
from tests.actions.house import ANN, BOB, CAT, GUILD, MODS, TEXT, House
from tests.actions.newcomers import DAN, EVE, accounts, faults, in_guild, invite, let_mods, member
from tests.conformance.facts import reply_faults

VANITY = "update_guild_vanity_url"


async def test_a_vanity_address_leads_into_the_guild(house: House) -> None:
    await accounts(house)
    assert "STRING_TYPE_REGEX" in await faults(house, VANITY, ANN, {"code": "a/b"})
    assert await in_guild(house, VANITY, ANN, {"code": " The-Den"}) == {
        "code": "the-den",
        "uses": 0,
    }
    shown = await house.call("accept_invite", DAN, code="THE-den")
    assert (shown["channel"]["name"], shown["guild"]["vanity_url_code"]) == ("text", "the-den")
    assert (
        reply_faults("invite_resolve", await house.call("invite_resolve", EVE, code="the-den"))
        == []
    )
    assert (await in_guild(house, "get_guild_vanity_url"))["uses"] == 1
    await check_new_account(house.entry, "the-den", needed=False)
    with pytest.raises(Refused, match="Registration is closed"):
        await check_new_account(house.entry, "the-den", needed=True)

    other = int((await house.call("create_my_guild", BOB, {"name": "Other"}))["id"])
    assert "TAKEN" in await faults(house, VANITY, BOB, {"code": "the-den"}, guild_id=other)
    await in_guild(house, VANITY, ANN, {"code": None})
    house.told()
    await house.refused(UNKNOWN_INVITE, "accept_invite", EVE, code="the-den")
    await house.call(VANITY, BOB, {"code": "the-den"}, guild_id=other)


async def test_only_listed_users_accept_a_targeted_invite(house: House) -> None:
    await accounts(house)
    blob = await keep(house.owner, f"Name;User ID\r\nDan;{DAN}\r\n".encode("utf-16"))
    file = Upload(part="target_users_file", filename="a.csv", blob=blob.hash, size=blob.size)
    plain = await house.call("create_channel_invite", CAT, channel_id=TEXT)
    made = await house.call("create_channel_invite", CAT, channel_id=TEXT, uploads=[file])
    code = made["code"]
    assert code != plain["code"]
    assert await house.call("get_invite_target_users", CAT, code=code) == f"user_id\r\n{DAN}\r\n"
    job = await house.call("get_invite_target_users_job_status", ANN, code=code)
    assert (job["status"], job["processed_users"]) == (2, 1)
    house.told()
    await house.refused(UNKNOWN_INVITE_TARGETS, "get_invite_target_users", ANN, code=plain["code"])
    await house.refused(NOT_INVITED, "accept_invite", EVE, code=code)
    with pytest.raises(Refused, match="for other people"):
        await check_new_account(house.entry, code, needed=False)
    name, body = "update_invite_target_users", {"target_users_file": f"{EVE}"}
    await house.refused(MISSING_PERMISSIONS, name, BOB, body, code=code)
    await house.refused(MISSING_PERMISSIONS, "get_invite_target_users", BOB, code=code)
    rounded = {"target_users_file": f"{EVE}\n1234567890123450000"}
    assert "Line 2: no account" in await faults(house, name, CAT, rounded, code=code)
    await house.call(name, CAT, body, code=code)
    house.told()
    await house.refused(NOT_INVITED, "accept_invite", DAN, code=code)
    assert (await house.call("accept_invite", EVE, code=code))["new_member"]


async def test_only_the_guests_of_moderators_pass_the_queue(house: House) -> None:
    await accounts(house)
    await in_guild(house, "update_raid_protection", ANN, {"active": True})
    for inviter, guest, held in ((ANN, DAN, False), (BOB, EVE, True)):
        code = await invite(house, inviter, target_users_file=str(guest))
        await house.call("accept_invite", guest, code=code)
        assert (await member(house, guest))["pending"] is held


async def test_an_invite_gives_roles_while_its_inviter_could(house: House) -> None:
    await accounts(house)
    guest = (await in_guild(house, "create_guild_role", ANN, {"name": "guest"}))["id"]
    house.told()
    name = "create_channel_invite"
    for who, role_id in ((BOB, guest), (CAT, MODS)):
        await house.refused(
            MISSING_PERMISSIONS, name, who, {"role_ids": [role_id]}, channel_id=TEXT
        )
    made = await house.call(name, CAT, {"role_ids": f"{guest}, {guest}"}, channel_id=TEXT)
    assert reply_faults(name, made) == []
    assert [each["name"] for each in made["roles"]] == ["guest"]
    await house.call("accept_invite", DAN, code=made["code"])
    await let_mods(house, 0)
    await house.call("accept_invite", EVE, code=made["code"])
    assert [(await member(house, each))["roles"] for each in (DAN, EVE)] == [[guest], []]


async def test_a_new_list_needs_the_right_to_give_the_invites_roles(house: House) -> None:
    await accounts(house)
    await let_mods(house, P.MANAGE_GUILD | P.MANAGE_ROLES)
    strong = await invite(house, role_ids=[MODS], target_users_file=str(DAN))
    plain = await invite(house, target_users_file=str(DAN))
    name, body = "update_invite_target_users", {"target_users_file": str(EVE)}
    house.told()
    await house.refused(MISSING_PERMISSIONS, name, CAT, body, code=strong)
    await house.call(name, CAT, body, code=plain)
    await house.call(name, ANN, body, code=strong)


@pytest.mark.parametrize("body", [{"target_type": 1, "target_user_id": BOB}, {"target_user_id": 1}])
async def test_an_invite_to_a_stream_needs_a_stream(house: House, body: Any) -> None:
    await house.refused(INVALID_FORM, "create_channel_invite", ANN, body, channel_id=TEXT)
    assert await house.call("list_guild_invites", ANN, guild_id=GUILD) == []
