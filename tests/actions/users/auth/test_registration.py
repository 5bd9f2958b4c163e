"""Registration, invites, usernames, and links for accounts and passwords."""

import asyncio

import pytest

from hearth.actions.users.auth.one_time_links import LINK_TTL_S
from hearth.actions.users.auth.registration import FREE_ACCOUNTS_PER_IP
from hearth.core.errors import (
    INVALID_FORM,
    INVALID_LINK,
    REGISTRATION_CLOSED,
    UNKNOWN_INVITE,
    ApiError,
)
from tests.support.actions.accounts import (
    PASSWORD,
    call_with_token,
    create_link_code,
    expect_error,
    log_in,
    operate,
    register,
)
from tests.support.actions.app import ANN, TEXT, AppHarness


async def test_anyone_can_register_on_an_open_server(app: AppHarness) -> None:
    token = await register(app, "  Dan ", global_name="Dan", email="d@x", fingerprint="1")
    me = await call_with_token(app, token, "get_my_user")
    assert (me["username"], me["global_name"], me["email"]) == ("dan", "Dan", None)
    assert (me["mfa_enabled"], me["bio"]) == (False, "")
    assert (await log_in(app, "DAN"))["user_id"] == me["id"]


@pytest.mark.parametrize("mode", ["invite", "closed"])
async def test_registration_needs_an_invite(app: AppHarness, mode: str) -> None:
    app.entry.settings.registration = mode
    body = {"username": "dan", "password": PASSWORD}
    await expect_error(app, REGISTRATION_CLOSED, None, "register", body)
    assert await app.leader.metadata.user_by_name("dan") is None


async def test_registering_with_an_invite_joins_its_guild(app: AppHarness) -> None:
    invite = await app.call("create_channel_invite", ANN, {"max_uses": 1}, channel_id=TEXT)
    app.take_events()
    body = {"username": "dan", "password": PASSWORD, "invite": invite["code"]}
    token = (await call_with_token(app, None, "register", body))["token"]
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    assert me in (await app.snapshot()).members
    assert "GUILD_MEMBER_ADD" in app.take_events()
    # The invite is used up now. An invalid invite creates no account.
    await expect_error(app, UNKNOWN_INVITE, None, "register", {**body, "username": "eve"})
    app.entry.settings.registration = "open"
    await expect_error(app, UNKNOWN_INVITE, None, "register", {**body, "username": "eve"})
    assert await app.leader.metadata.user_by_name("eve") is None


async def test_a_closed_server_accepts_no_invites(app: AppHarness) -> None:
    app.entry.settings.registration = "closed"
    invite = await app.call("create_channel_invite", ANN, {}, channel_id=TEXT)
    body = {"username": "dan", "password": PASSWORD, "invite": invite["code"]}
    await expect_error(app, REGISTRATION_CLOSED, None, "register", body)


async def test_the_last_use_of_an_invite_admits_one_of_two_accounts(app: AppHarness) -> None:
    invite = await app.call("create_channel_invite", ANN, {"max_uses": 1}, channel_id=TEXT)
    bodies = [
        {"username": name, "password": PASSWORD, "invite": invite["code"]}
        for name in ("dan", "eve")
    ]
    done = await asyncio.gather(
        *(call_with_token(app, None, "register", body) for body in bodies), return_exceptions=True
    )
    assert sorted(isinstance(item, ApiError) for item in done) == [False, True]
    names = [await app.leader.metadata.user_by_name(name) for name in ("dan", "eve")]
    assert names.count(None) == 1


@pytest.mark.parametrize(
    ("name", "code"),
    [
        ("ann", "USERNAME_ALREADY_TAKEN"),
        ("system", "USERNAME_INVALID"),
        ("a b", "USERNAME_INVALID_CHARACTERS"),
        ("x", "BASE_TYPE_BAD_LENGTH"),
    ],
)
async def test_invalid_usernames_are_rejected(app: AppHarness, name: str, code: str) -> None:
    app.entry.settings.registration = "open"
    body = {"username": name, "password": PASSWORD}
    error = await expect_error(app, INVALID_FORM, None, "register", body)
    assert error.extra["errors"]["username"]["_errors"][0]["code"] == code


@pytest.mark.parametrize("name", ["ann", "", "a b", "x" * 200])
@pytest.mark.parametrize("password", ["", "short", "u\u0308" * 7, "x" * 129])
async def test_an_error_lists_all_invalid_fields(app: AppHarness, name: str, password: str) -> None:
    app.entry.settings.registration = "open"
    body = {"username": name, "password": password}
    error = await expect_error(app, INVALID_FORM, None, "register", body)
    assert {*error.extra["errors"]} == {"username", "password"}


async def test_a_username_that_looks_like_another_is_rejected(app: AppHarness) -> None:
    await register(app, "mallo")
    error = await expect_error(
        app, INVALID_FORM, None, "register", {"username": "rna11o", "password": PASSWORD}
    )
    assert error.extra["errors"]["username"]["_errors"][0]["code"] == "USERNAME_ALREADY_TAKEN"


async def test_two_simultaneous_registrations_cannot_share_a_username(app: AppHarness) -> None:
    done = await asyncio.gather(*(register(app, "dan") for _ in range(3)), return_exceptions=True)
    assert sum(isinstance(item, ApiError) for item in done) == 2


# Links


async def test_wrong_codes_from_the_same_address_do_not_block_the_right_one(
    app: AppHarness,
) -> None:
    app.entry.settings.scale = 1
    body, statuses = {"username": "dan", "password": PASSWORD, "claim": "wrong"}, set[int]()
    for _ in range(FREE_ACCOUNTS_PER_IP + 2):
        with pytest.raises(ApiError) as caught:
            await call_with_token(app, None, "register", body, address="172.18.0.1")
        statuses.add(caught.value.error.status)
    assert 429 in statuses
    body["claim"] = await create_link_code(app.entry, "claim")
    await call_with_token(app, None, "register", body, address="172.18.0.1")


async def test_a_claim_link_creates_one_owner(app: AppHarness) -> None:
    app.entry.settings.registration = "closed"
    link = await create_link_code(app.entry, "claim")
    body = {"username": "dan", "password": PASSWORD, "claim": link}
    done = await asyncio.gather(
        call_with_token(app, None, "register", body),
        call_with_token(app, None, "register", {**body, "username": "eve"}),
        return_exceptions=True,
    )
    (token,) = [item["token"] for item in done if not isinstance(item, BaseException)]
    (error,) = [item.error for item in done if isinstance(item, ApiError)]
    assert error is INVALID_LINK
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    account = await app.leader.metadata.account(me)
    assert account is not None
    assert account.operator
    await expect_error(app, INVALID_LINK, None, "register", {**body, "username": "fay"})


async def test_links_expire_and_a_new_link_replaces_the_old_one(app: AppHarness) -> None:
    first = await create_link_code(app.entry, "claim")
    second = await create_link_code(app.entry, "claim")
    body = {"username": "dan", "password": PASSWORD}
    await expect_error(app, INVALID_LINK, None, "register", {**body, "claim": first})
    reset = await create_link_code(app.entry, "reset", ANN)
    await expect_error(app, INVALID_LINK, None, "register", {**body, "claim": reset})
    app.clock.seconds += LINK_TTL_S
    await expect_error(app, INVALID_LINK, None, "register", {**body, "claim": second})
    assert first.encode() not in repr(await app.leader.metadata.one_time_links("claim")).encode()


async def test_a_reset_link_sets_a_password_once_and_ends_all_sessions(app: AppHarness) -> None:
    token = await register(app, "dan")
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    link = await create_link_code(app.entry, "reset", me)
    other = await create_link_code(app.entry, "reset", ANN)
    body = {"token": link, "password": "another horse"}
    done = await asyncio.gather(
        *(call_with_token(app, None, "reset_password", body) for _ in range(2)),
        return_exceptions=True,
    )
    (new,) = [item["token"] for item in done if not isinstance(item, BaseException)]
    assert await app.entry.tokens.authenticate(token) is None
    assert (await call_with_token(app, new, "get_my_user"))["id"] == str(me)
    await expect_error(app, INVALID_LINK, None, "reset_password", body)
    await expect_error(app, INVALID_FORM, None, "login", {"login": "dan", "password": PASSWORD})
    assert (await log_in(app, "dan", "another horse"))["token"]
    # The link of another user stays valid.
    await call_with_token(app, None, "reset_password", {"token": other, "password": PASSWORD})


async def test_a_user_without_a_password_sets_one_with_a_link(app: AppHarness) -> None:
    created = await operate(app, "create_user", {"username": "eve"})
    for wrong in ("", PASSWORD):
        await expect_error(app, INVALID_FORM, None, "login", {"login": "eve", "password": wrong})
    change = {"password": PASSWORD, "new_password": PASSWORD}
    await expect_error(app, INVALID_FORM, created.token, "update_my_user", change)
    link = await create_link_code(app.entry, "reset", int(created.id))
    await call_with_token(app, None, "reset_password", {"token": link, "password": PASSWORD})
    assert (await log_in(app, "eve"))["token"]
