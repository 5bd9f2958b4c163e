"""OAuth2: authorization requests, codes, tokens, scopes and revocation."""

import asyncio
from typing import Any

import pytest

from hearth.actions.users.auth.one_time_links import create_one_time_link
from hearth.core.errors import (
    BANNED,
    BOTS_ONLY,
    CANNOT_MESSAGE_USER,
    INVALID_CLIENT,
    INVALID_FORM,
    INVALID_OAUTH2_TOKEN,
    MISSING_PERMISSIONS,
    MISSING_SCOPE,
    OAUTH2_REFUSED,
    UNAUTHORIZED,
    ApiError,
)
from hearth.core.oauth.models import OAUTH_SCOPES
from hearth.core.operations import OPERATIONS
from hearth.core.users.auth.models import SUSPENDED, Account
from hearth.core.users.models import User
from hearth.runtime.dispatch import dispatch_operation
from tests.conformance.facts import response_errors
from tests.contract.samples.entities import rows
from tests.support.actions.accounts import PASSWORD, call_with_token, operate, register
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, AppHarness
from tests.support.actions.oauth import (
    APP,
    BEARER,
    NO_TOKEN,
    OTHER_APP,
    PKCE,
    REDIRECT_URI,
    VERIFIER,
    add_bot,
    authorize,
    authorize_params,
    create_application,
    obtain_tokens,
    token_form,
    use_token,
)

DAN = 1004


async def error_of(app: AppHarness, body: dict[str, Any]) -> str:
    """Return the OAuth2 error for a request for a token."""
    with pytest.raises(ApiError) as caught:
        await app.call("create_oauth2_token", NO_TOKEN, body)
    assert caught.value.error in (OAUTH2_REFUSED, INVALID_CLIENT)
    return caught.value.body["error"]


async def test_a_faulty_link_is_rejected_and_never_redirected(app: AppHarness) -> None:
    await create_application(app)
    good = authorize_params("identify", response_type="code")
    for field, fault in (
        ("redirect_uri", {"redirect_uri": f"{REDIRECT_URI}/more"}),
        ("redirect_uri", {"redirect_uri": "https://dashboard.example.org/back"}),
        ("scope", {"scope": "identify rpc"}),
        ("scope", {"scope": "applications.commands.update"}),
        ("scope", {"scope": ""}),
        ("response_type", {"response_type": "token"}),
        ("response_type", {"response_type": ""}),
        ("code_challenge_method", {**PKCE, "code_challenge_method": "plain"}),
        ("code_challenge", {**PKCE, "code_challenge": "short"}),
        ("permissions", {"permissions": "many"}),
    ):
        for granted in (True, False):
            body, query = {"authorize": granted}, good | fault
            no = await app.expect_error(
                INVALID_FORM, "answer_oauth2_request", BOB, body, query=query
            )
            assert [*no.body["errors"]] == [field]


async def test_a_denial_returns_the_state_and_grants_nothing(app: AppHarness) -> None:
    await create_application(app)
    query = authorize_params(
        "identify", response_type="code", redirect_uri=f"{REDIRECT_URI}?a=b", state="x y&z"
    )
    back = await authorize(app, BOB, query, authorize=False)
    assert (back["a"], back["error"], back["state"]) == ("b", "access_denied", "x y&z")
    assert "code" not in back
    assert await app.call("list_my_authorizations", BOB) == []


async def test_a_code_needs_its_client_address_and_verifier(app: AppHarness) -> None:
    await create_application(app)
    await create_application(app, OTHER_APP)
    query = authorize_params("identify", response_type="code", redirect_uri=REDIRECT_URI, **PKCE)
    code = (await authorize(app, BOB, query))["code"]
    good = token_form(
        "authorization_code", code=code, redirect_uri=REDIRECT_URI, code_verifier=VERIFIER
    )
    for error, fault in (
        ("invalid_client", {"client_secret": "wrong"}),
        ("invalid_client", {"client_secret": ""}),
        ("invalid_client", {"client_id": "9" * 19}),
        ("invalid_grant", {"client_id": str(OTHER_APP)}),
        ("invalid_grant", {"redirect_uri": f"{REDIRECT_URI}?a=b"}),
        ("invalid_grant", {"redirect_uri": ""}),
        ("invalid_grant", {"code_verifier": ""}),
        ("invalid_grant", {"code_verifier": VERIFIER[::-1]}),
        ("invalid_grant", {"code": "other"}),
        ("unsupported_grant_type", {"grant_type": "password"}),
    ):
        assert await error_of(app, good | fault) == error, fault
    created = await app.call("create_oauth2_token", NO_TOKEN, good)
    assert await use_token(app, created)
    store: Any = app.leader.metadata
    stored = repr(await rows(store))
    assert not [
        text for text in (code, created["access_token"], created["refresh_token"]) if text in stored
    ]


async def test_a_code_works_once_and_a_second_use_ends_its_tokens(app: AppHarness) -> None:
    await create_application(app)
    other = await obtain_tokens(app, BOB, "identify")
    code = (await authorize(app, BOB, authorize_params("identify", response_type="code")))["code"]
    body = token_form("authorization_code", code=code)
    assert await error_of(app, body | {"code_verifier": VERIFIER}) == "invalid_grant"
    both = [app.call("create_oauth2_token", NO_TOKEN, body) for _ in range(2)]
    results = await asyncio.gather(*both, return_exceptions=True)
    (created,) = [result for result in results if not isinstance(result, BaseException)]
    assert not await use_token(app, created)
    assert await use_token(app, other)


async def test_codes_and_tokens_expire_and_a_refresh_token_works_once(app: AppHarness) -> None:
    await create_application(app)
    first = await obtain_tokens(app, BOB, "identify guilds")
    code = (await authorize(app, BOB, authorize_params("identify", response_type="code")))["code"]
    app.clock.seconds += 600
    assert await error_of(app, token_form("authorization_code", code=code)) == "invalid_grant"
    app.clock.seconds += first["expires_in"] - 601
    assert await use_token(app, first)
    app.clock.seconds += 1
    assert not await use_token(app, first)
    body = token_form("refresh_token", refresh_token=first["refresh_token"])
    assert await error_of(app, body | {"scope": "email"}) == "invalid_scope"
    second = await app.call("create_oauth2_token", NO_TOKEN, body)
    assert second["scope"] == "identify guilds"
    assert await use_token(app, second)
    assert await error_of(app, body) == "invalid_grant"


async def test_an_application_without_a_secret_needs_pkce(app: AppHarness) -> None:
    await create_application(app, secret_hash=None)
    query = authorize_params("identify", response_type="code")
    await app.expect_error(INVALID_FORM, "get_oauth2_request", BOB, query=query)
    code = (await authorize(app, BOB, query | PKCE))["code"]
    body = token_form("authorization_code", code=code, code_verifier=VERIFIER, client_secret="")
    assert await use_token(app, await app.call("create_oauth2_token", NO_TOKEN, body))
    assert (
        await error_of(app, token_form("client_credentials", client_secret="")) == "invalid_client"
    )


async def test_client_credentials_act_for_the_owner_and_keep_log_ins(app: AppHarness) -> None:
    await create_application(app)
    login = await obtain_tokens(app, ANN, "identify")
    assert await error_of(app, token_form("client_credentials", scope="bot")) == "invalid_scope"
    body = token_form("client_credentials")
    created = [await app.call("create_oauth2_token", NO_TOKEN, body) for _ in range(52)]
    assert "refresh_token" not in created[-1]
    assert len(await app.leader.metadata.list_access_tokens(ANN, APP)) == 50
    assert await use_token(app, login)
    assert await use_token(app, created[-1])
    assert (await app.call("get_my_user", BEARER))["id"] == str(ANN)


async def test_each_scope_opens_its_operations_only(app: AppHarness) -> None:
    await create_application(app)
    await use_token(app, await obtain_tokens(app, BOB, "guilds"))
    assert [item["name"] for item in await app.call("list_my_guilds", BEARER)] == ["Den"]
    await app.expect_error(MISSING_SCOPE, "get_my_user", BEARER)
    await app.expect_error(MISSING_SCOPE, "get_my_guild_member", BEARER, guild_id=GUILD)
    await app.expect_error(MISSING_SCOPE, "get_openid_connect_userinfo", BEARER)
    assert "user" not in await app.call("get_my_oauth2_authorization", BEARER)

    await use_token(app, await obtain_tokens(app, BOB, "identify guilds.members.read openid"))
    assert not {"email", "verified"} & {*await app.call("get_my_user", BEARER)}
    member = await app.call("get_my_guild_member", BEARER, guild_id=GUILD)
    assert member["user"]["id"] == str(BOB)
    for name in ("get_my_user", "get_my_oauth2_authorization", "get_openid_connect_userinfo"):
        assert response_errors(name, await app.call(name, BEARER)) == []

    await use_token(app, await obtain_tokens(app, BOB, "identify email"))
    me = await app.call("get_my_user", BEARER)
    assert (me["email"], me["verified"]) == (None, False)


async def test_operations_without_a_scope_refuse_bearer_tokens(app: AppHarness) -> None:
    await create_application(app)
    scope = " ".join(scope for scope in OAUTH_SCOPES if scope not in ("bot", "webhook.incoming"))
    created = await app.call(
        "create_oauth2_token", NO_TOKEN, token_form("client_credentials", scope=scope)
    )
    assert await use_token(app, created)
    assert await app.entry.tokens.authenticate(f"Bearer {created['access_token']}") is None
    for operation in OPERATIONS.values():
        assert operation.oauth in ("", "*", *OAUTH_SCOPES)
        if not operation.oauth:
            with pytest.raises(ApiError) as caught:
                await dispatch_operation(app.entry, operation, app.principals[BEARER], {})
            assert caught.value.error is UNAUTHORIZED


@pytest.mark.parametrize("end", ["person", "access_token", "refresh_token"])
async def test_a_revocation_ends_all_codes_and_tokens(app: AppHarness, end: str) -> None:
    await create_application(app)
    await create_application(app, OTHER_APP)
    one, two = await obtain_tokens(app, BOB, "identify"), await obtain_tokens(app, BOB, "guilds")
    others = await obtain_tokens(app, CAT, "identify")
    query = authorize_params("identify", response_type="code")
    code = (await authorize(app, BOB, query))["code"]
    (listed,) = await app.call("list_my_authorizations", BOB)
    assert listed["scopes"] == ["identify", "guilds"]
    assert (await app.call("get_oauth2_request", BOB, query=query))["authorized"]
    if end == "person":
        await app.call("delete_my_authorization", BOB, application_id=APP)
    else:
        body = token_form("", token=one[end])
        await app.call("revoke_oauth2_token", NO_TOKEN, body | {"client_id": str(OTHER_APP)})
        assert await use_token(app, one)
        await app.call("revoke_oauth2_token", NO_TOKEN, body)
    assert [await use_token(app, item) for item in (one, two, others)] == [False, False, True]
    assert await error_of(app, token_form("authorization_code", code=code)) == "invalid_grant"
    assert not (await app.call("get_oauth2_request", BOB, query=query))["authorized"]


@pytest.mark.parametrize("way", ["change", "link", "recovery"])
async def test_a_user_who_takes_back_their_account_ends_all_grants(
    app: AppHarness, way: str
) -> None:
    await create_application(app)
    session = await register(app, "dan")
    who = await app.entry.tokens.authenticate(session)
    assert who is not None
    created, others = (
        await obtain_tokens(app, who.user_id, "openid"),
        await obtain_tokens(app, BOB, "openid"),
    )
    if way == "change":
        wish = {"password": PASSWORD, "new_password": "another horse"}
        await call_with_token(app, session, "update_my_user", wish)
    elif way == "link":
        link = await create_one_time_link(app.leader, "reset", who.user_id)
        wish = {"token": link.partition("#reset=")[2], "password": "another horse"}
        await call_with_token(app, None, "reset_password", wish)
    else:
        await operate(app, "recover_user", {"user": "dan", "remove": {"passkeys": True}})
    assert [await use_token(app, item) for item in (created, others)] == [False, True]
    assert await error_of(app, token_form("refresh_token", refresh_token=created["refresh_token"]))


@pytest.mark.parametrize("suspended", [BOB, APP])
async def test_tokens_rest_while_the_user_or_bot_is_suspended(
    app: AppHarness, suspended: int
) -> None:
    await create_application(app)
    created = await obtain_tokens(app, BOB, "identify")
    await app.leader.write([Account(user_id=suspended, disabled=SUSPENDED)])
    assert not await use_token(app, created)
    assert await error_of(app, token_form("refresh_token", refresh_token=created["refresh_token"]))


async def test_a_bot_adds_a_user_to_a_guild(app: AppHarness) -> None:
    await create_application(app)
    await app.leader.save([User(id=DAN, username="dan")])
    await add_bot(app, ANN, 0)
    weak = {"access_token": (await obtain_tokens(app, DAN, "identify"))["access_token"]}
    good = {"access_token": (await obtain_tokens(app, DAN, "guilds.join"))["access_token"]}
    bobs = {"access_token": (await obtain_tokens(app, BOB, "guilds.join"))["access_token"]}
    at: dict[str, Any] = {"guild_id": GUILD, "user_id": DAN}
    await app.call("ban_user_from_guild", ANN, **at)
    app.take_events()
    await app.expect_error(BANNED, "add_guild_member", APP, good, **at)
    await app.call("unban_user_from_guild", ANN, **at)
    app.take_events()
    await app.expect_error(BOTS_ONLY, "add_guild_member", ANN, good, **at)
    await app.expect_error(MISSING_SCOPE, "add_guild_member", APP, weak, **at)
    await app.expect_error(INVALID_OAUTH2_TOKEN, "add_guild_member", APP, bobs, **at)
    for more in ({"roles": [MODS]}, {"nick": "D"}, {"mute": True}, {"flags": 4}):
        await app.expect_error(MISSING_PERMISSIONS, "add_guild_member", APP, good | more, **at)
    created = await app.call("add_guild_member", APP, good, **at)
    assert response_errors("add_guild_member", created) == []
    assert app.take_events() == ["GUILD_MEMBER_ADD"]
    assert await app.call("add_guild_member", APP, good, **at) is None


async def test_a_bot_gathers_users_in_a_group(app: AppHarness) -> None:
    await create_application(app)
    await create_application(app, OTHER_APP)
    ann, bob, cat = [
        (await obtain_tokens(app, i, "gdm.join"))["access_token"] for i in (ANN, BOB, CAT)
    ]
    wish = {"access_tokens": [ann, bob], "nicks": {str(BOB): "Keeper"}}
    await app.expect_error(INVALID_OAUTH2_TOKEN, "create_dm", OTHER_APP, wish)
    await app.expect_error(BOTS_ONLY, "create_dm", CAT, wish)
    group = await app.call("create_dm", APP, wish)
    assert (group["type"], group["owner_id"]) == (3, str(APP))
    assert group["nicks"] == [{"id": str(BOB), "nick": "Keeper"}]
    app.take_events()
    at: dict[str, Any] = {"channel_id": int(group["id"]), "user_id": CAT}
    for body in ({}, {"access_token": bob}):
        await app.expect_error(INVALID_OAUTH2_TOKEN, "add_group_dm_user", APP, body, **at)
    await app.call("add_group_dm_user", APP, {"access_token": cat, "nick": "Striker"}, **at)
    await app.call("delete_group_dm_user", BOB, **at | {"user_id": BOB})
    (seen,) = await app.call("list_private_channels", CAT)
    assert seen["nicks"] == [{"id": str(CAT), "nick": "Striker"}]
    await app.call("create_relationship", BOB, {"type": 2}, user_id=APP)
    app.take_events()
    await app.expect_error(CANNOT_MESSAGE_USER, "create_dm", APP, wish)
