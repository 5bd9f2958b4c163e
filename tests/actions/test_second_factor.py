"""Two-factor authentication: codes, recovery codes, tickets and guilds that require it."""

import asyncio

import pytest

from hearth.actions.people import auth
from hearth.core.account_errors import (
    INVALID_MFA_CODE,
    INVALID_MFA_TICKET,
    MFA_ENABLED_ALREADY,
    MFA_NEEDED,
    MFA_NOT_ENABLED,
)
from hearth.core.errors import INVALID_FORM, RATE_LIMITED, Refused
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.totp import PERIOD_S
from hearth.core.wire import decode
from hearth.world.gate import call
from tests.actions.accounts import BASE32, PASSWORD, SECRET, code, do, enable, join, log_in, refused
from tests.actions.house import CAT, House


async def test_login_asks_for_the_second_factor(house: House) -> None:
    first = await join(house, "dan")
    second = (await log_in(house, "dan"))["token"]
    for body, error in (
        ({"password": "wrong", "secret": BASE32, "code": code(house)}, INVALID_FORM),
        ({"password": PASSWORD, "secret": "AAAA", "code": code(house)}, INVALID_FORM),
        ({"password": PASSWORD, "code": code(house)}, INVALID_FORM),
        ({"password": PASSWORD, "secret": BASE32}, INVALID_MFA_CODE),
        ({"password": PASSWORD, "secret": BASE32, "code": code(house, 5)}, INVALID_MFA_CODE),
    ):
        await refused(house, error, first, "enable_totp", body)
    house.told()
    enabled = await enable(house, first)
    assert sorted(house.told()) == ["AUTH_SESSION_CHANGE", "USER_UPDATE"]
    token = enabled["token"]
    assert await house.entry.tokens.authenticate(first) is None
    assert await house.entry.tokens.authenticate(second) is None
    assert (await do(house, token, "get_my_user"))["mfa_enabled"] is True
    asked = await log_in(house, "dan")
    assert (asked["mfa"], asked["totp"]) == (True, True)
    assert "token" not in asked
    ticket = asked["ticket"]
    # Each code works once, including the one that enabled two-factor authentication.
    body = {"ticket": ticket, "code": code(house)}
    await refused(house, INVALID_MFA_CODE, None, "login_with_totp", body)
    house.clock.seconds += PERIOD_S
    body = {"ticket": ticket, "code": code(house)}
    done = await asyncio.gather(
        *(do(house, None, "login_with_totp", body) for _ in range(2)), return_exceptions=True
    )
    assert [type(each) for each in done].count(Refused) == 1
    (given,) = [each["token"] for each in done if not isinstance(each, BaseException)]
    who = await house.entry.tokens.authenticate(given)
    assert who is not None
    assert who.mfa
    with pytest.raises(Refused) as caught:
        await enable(house, given)
    assert caught.value.error is MFA_ENABLED_ALREADY


async def test_recovery_codes_work_once(house: House) -> None:
    enabled = await enable(house, await join(house, "dan"))
    codes = [each["code"] for each in enabled["backup_codes"]]
    assert len({*codes}) == 10
    ticket = (await log_in(house, "dan"))["ticket"]
    body = {"ticket": ticket, "code": codes[0].upper()}
    await refused(house, INVALID_MFA_CODE, None, "login_with_totp", body)
    assert (await do(house, None, "login_with_backup_code", body))["token"]
    await refused(house, INVALID_MFA_CODE, None, "login_with_backup_code", body)
    token = enabled["token"]
    asked = {"password": PASSWORD, "regenerate": False}
    await refused(house, INVALID_FORM, token, "regenerate_backup_codes", asked)
    new = await do(house, token, "regenerate_backup_codes", {"password": PASSWORD})
    assert not {each["code"] for each in new["backup_codes"]} & {*codes}
    body["code"] = codes[1]
    await refused(house, INVALID_MFA_CODE, None, "login_with_backup_code", body)
    body["code"] = new["backup_codes"][3]["code"]
    assert (await do(house, None, "login_with_backup_code", body))["token"]


async def test_a_login_ticket_expires_and_ends_with_a_password_change(house: House) -> None:
    token = (await enable(house, await join(house, "dan")))["token"]
    ticket = (await log_in(house, "dan"))["ticket"]
    body = {"ticket": ("A" if ticket[0] != "A" else "B") + ticket[1:], "code": code(house)}
    await refused(house, INVALID_MFA_TICKET, None, "login_with_totp", body)
    house.clock.seconds += auth.TICKET_S
    body = {"ticket": ticket, "code": code(house)}
    await refused(house, INVALID_MFA_TICKET, None, "login_with_totp", body)
    ticket = (await log_in(house, "dan"))["ticket"]
    change = {"password": PASSWORD, "new_password": "another horse"}
    await do(house, token, "update_my_user", change)
    body = {"ticket": ticket, "code": code(house)}
    await refused(house, INVALID_MFA_TICKET, None, "login_with_totp", body)


async def test_wrong_codes_increase_the_wait(house: House) -> None:
    await enable(house, await join(house, "dan"))
    ticket = (await log_in(house, "dan"))["ticket"]
    body = {"ticket": ticket, "code": "000000"}
    for _ in range(auth.FREE_OF_NAME):
        await refused(house, INVALID_MFA_CODE, None, "login_with_totp", body)
    await refused(house, RATE_LIMITED, None, "login_with_totp", body)


async def test_disabling_the_second_factor_needs_a_code(house: House) -> None:
    plain = await join(house, "eve")
    await refused(house, MFA_NOT_ENABLED, plain, "disable_totp", {"code": "1"})
    enabled = await enable(house, await join(house, "dan"))
    token = enabled["token"]
    await refused(house, INVALID_MFA_CODE, token, "disable_totp", {"code": code(house)})
    body = {"code": enabled["backup_codes"][0]["code"]}
    token = (await do(house, token, "disable_totp", body))["token"]
    assert (await do(house, token, "get_my_user"))["mfa_enabled"] is False
    assert "token" in await log_in(house, "dan")
    me = int((await do(house, token, "get_my_user"))["id"])
    assert await house.owner.directory.recovery_codes(me) == []


async def test_the_authenticator_secret_is_stored_encrypted(house: House) -> None:
    token = (await enable(house, await join(house, "dan")))["token"]
    me = int((await do(house, token, "get_my_user"))["id"])
    factor = await house.owner.directory.second_factor(me)
    assert factor is not None
    assert SECRET not in factor.secret
    assert BASE32.encode() not in factor.secret
    assert Principal(kind="user", user_id=CAT).mfa is False


async def test_a_guild_can_require_a_second_factor_from_moderators(house: House) -> None:
    """A moderator without a second factor is refused. Only an owner with one can require it."""
    dan = await join(house, "dan")
    made = await do(house, dan, "create_my_guild", {"name": "Guarded"})
    at = {"guild_id": int(made["id"])}
    await refused(house, MFA_NEEDED, dan, "set_guild_mfa_level", {"level": 1}, **at)
    dan = (await enable(house, dan))["token"]
    assert await do(house, dan, "set_guild_mfa_level", {"level": 1}, **at) == {"level": 1}
    assert (await do(house, dan, "create_guild_role", {"name": "x"}, **at))["name"] == "x"
    who = await house.entry.tokens.authenticate(dan)
    assert who is not None
    plain = Principal(kind="user", user_id=who.user_id)
    operation = OPERATIONS["create_guild_role"]
    form = decode(operation.body, b"{}")
    with pytest.raises(Refused) as caught:
        await call(house.entry, operation, plain, at, form)
    assert caught.value.error is MFA_NEEDED
    # Operations that do not moderate anyone need no second factor.
    await call(house.entry, OPERATIONS["list_guild_roles"], plain, at)
