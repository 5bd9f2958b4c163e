"""Two-factor authentication: codes, recovery codes, tickets and guilds that require it."""

import asyncio

import pytest

from hearth.actions.users.auth import attempts, login
from hearth.core.errors import (
    INVALID_FORM,
    INVALID_MFA_CODE,
    INVALID_MFA_TICKET,
    MFA_ENABLED_ALREADY,
    MFA_NEEDED,
    MFA_NOT_ENABLED,
    RATE_LIMITED,
    ApiError,
)
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.serialization import decode
from hearth.core.users.auth.totp import PERIOD_S
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.accounts import (
    BASE32,
    PASSWORD,
    SECRET,
    call_with_token,
    enable_totp,
    expect_error,
    log_in,
    register,
    totp_code,
)
from tests.support.actions.app import CAT, AppHarness


async def test_login_asks_for_the_second_factor(app: AppHarness) -> None:
    first = await register(app, "dan")
    second = (await log_in(app, "dan"))["token"]
    for body, error in (
        ({"password": "wrong", "secret": BASE32, "code": totp_code(app)}, INVALID_FORM),
        ({"password": PASSWORD, "secret": "AAAA", "code": totp_code(app)}, INVALID_FORM),
        ({"password": PASSWORD, "code": totp_code(app)}, INVALID_FORM),
        ({"password": PASSWORD, "secret": BASE32}, INVALID_MFA_CODE),
        ({"password": PASSWORD, "secret": BASE32, "code": totp_code(app, 5)}, INVALID_MFA_CODE),
    ):
        await expect_error(app, error, first, "enable_totp", body)
    app.take_events()
    enabled = await enable_totp(app, first)
    assert sorted(app.take_events()) == ["AUTH_SESSION_CHANGE", "USER_UPDATE"]
    token = enabled["token"]
    assert await app.entry.tokens.authenticate(first) is None
    assert await app.entry.tokens.authenticate(second) is None
    assert (await call_with_token(app, token, "get_my_user"))["mfa_enabled"] is True
    requested = await log_in(app, "dan")
    assert (requested["mfa"], requested["totp"]) == (True, True)
    assert "token" not in requested
    ticket = requested["ticket"]
    # Each code works once, including the one that enabled two-factor authentication.
    body = {"ticket": ticket, "code": totp_code(app)}
    await expect_error(app, INVALID_MFA_CODE, None, "login_with_totp", body)
    app.clock.seconds += PERIOD_S
    body = {"ticket": ticket, "code": totp_code(app)}
    done = await asyncio.gather(
        *(call_with_token(app, None, "login_with_totp", body) for _ in range(2)),
        return_exceptions=True,
    )
    assert [type(item) for item in done].count(ApiError) == 1
    (given,) = [item["token"] for item in done if not isinstance(item, BaseException)]
    who = await app.entry.tokens.authenticate(given)
    assert who is not None
    assert who.mfa
    with pytest.raises(ApiError) as caught:
        await enable_totp(app, given)
    assert caught.value.error is MFA_ENABLED_ALREADY


async def test_recovery_codes_work_once(app: AppHarness) -> None:
    enabled = await enable_totp(app, await register(app, "dan"))
    codes = [code["code"] for code in enabled["backup_codes"]]
    assert len({*codes}) == 10
    ticket = (await log_in(app, "dan"))["ticket"]
    body = {"ticket": ticket, "code": codes[0].upper()}
    await expect_error(app, INVALID_MFA_CODE, None, "login_with_totp", body)
    assert (await call_with_token(app, None, "login_with_backup_code", body))["token"]
    await expect_error(app, INVALID_MFA_CODE, None, "login_with_backup_code", body)
    token = enabled["token"]
    request = {"password": PASSWORD, "regenerate": False}
    await expect_error(app, INVALID_FORM, token, "regenerate_backup_codes", request)
    new = await call_with_token(app, token, "regenerate_backup_codes", {"password": PASSWORD})
    assert not {code["code"] for code in new["backup_codes"]} & {*codes}
    body["code"] = codes[1]
    await expect_error(app, INVALID_MFA_CODE, None, "login_with_backup_code", body)
    body["code"] = new["backup_codes"][3]["code"]
    assert (await call_with_token(app, None, "login_with_backup_code", body))["token"]


async def test_a_login_ticket_expires_and_ends_with_a_password_change(app: AppHarness) -> None:
    token = (await enable_totp(app, await register(app, "dan")))["token"]
    ticket = (await log_in(app, "dan"))["ticket"]
    body = {"ticket": ("A" if ticket[0] != "A" else "B") + ticket[1:], "code": totp_code(app)}
    await expect_error(app, INVALID_MFA_TICKET, None, "login_with_totp", body)
    app.clock.seconds += login.MFA_TICKET_TTL_S
    body = {"ticket": ticket, "code": totp_code(app)}
    await expect_error(app, INVALID_MFA_TICKET, None, "login_with_totp", body)
    ticket = (await log_in(app, "dan"))["ticket"]
    change = {"password": PASSWORD, "new_password": "another horse"}
    await call_with_token(app, token, "update_my_user", change)
    body = {"ticket": ticket, "code": totp_code(app)}
    await expect_error(app, INVALID_MFA_TICKET, None, "login_with_totp", body)


async def test_wrong_codes_increase_the_wait(app: AppHarness) -> None:
    await enable_totp(app, await register(app, "dan"))
    ticket = (await log_in(app, "dan"))["ticket"]
    body = {"ticket": ticket, "code": "000000"}
    for _ in range(attempts.FREE_ATTEMPTS_PER_NAME):
        await expect_error(app, INVALID_MFA_CODE, None, "login_with_totp", body)
    await expect_error(app, RATE_LIMITED, None, "login_with_totp", body)


async def test_disabling_the_second_factor_needs_a_code(app: AppHarness) -> None:
    plain = await register(app, "eve")
    await expect_error(app, MFA_NOT_ENABLED, plain, "disable_totp", {"code": "1"})
    enabled = await enable_totp(app, await register(app, "dan"))
    token = enabled["token"]
    await expect_error(app, INVALID_MFA_CODE, token, "disable_totp", {"code": totp_code(app)})
    body = {"code": enabled["backup_codes"][0]["code"]}
    token = (await call_with_token(app, token, "disable_totp", body))["token"]
    assert (await call_with_token(app, token, "get_my_user"))["mfa_enabled"] is False
    assert "token" in await log_in(app, "dan")
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    assert await app.leader.metadata.recovery_codes(me) == []


async def test_the_authenticator_secret_is_stored_encrypted(app: AppHarness) -> None:
    token = (await enable_totp(app, await register(app, "dan")))["token"]
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    factor = await app.leader.metadata.second_factor(me)
    assert factor is not None
    assert SECRET not in factor.secret
    assert BASE32.encode() not in factor.secret
    assert Principal(kind="user", user_id=CAT).mfa is False


async def test_a_guild_can_require_a_second_factor_from_moderators(app: AppHarness) -> None:
    """A moderator without a second factor is rejected. Only an owner with one can require it."""
    dan = await register(app, "dan")
    created = await call_with_token(app, dan, "create_my_guild", {"name": "Guarded"})
    at = {"guild_id": int(created["id"])}
    await expect_error(app, MFA_NEEDED, dan, "set_guild_mfa_level", {"level": 1}, **at)
    dan = (await enable_totp(app, dan))["token"]
    assert await call_with_token(app, dan, "set_guild_mfa_level", {"level": 1}, **at) == {
        "level": 1
    }
    assert (await call_with_token(app, dan, "create_guild_role", {"name": "x"}, **at))[
        "name"
    ] == "x"
    who = await app.entry.tokens.authenticate(dan)
    assert who is not None
    plain = Principal(kind="user", user_id=who.user_id)
    operation = OPERATIONS["create_guild_role"]
    form = decode(operation.body, b"{}")
    with pytest.raises(ApiError) as caught:
        await dispatch_operation(app.entry, operation, plain, at, form)
    assert caught.value.error is MFA_NEEDED
    # Operations that do not moderate anyone need no second factor.
    await dispatch_operation(app.entry, OPERATIONS["list_guild_roles"], plain, at)
