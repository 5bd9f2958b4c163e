"""OAuth2: requests, codes, tokens, their scopes and their end."""

import asyncio
from typing import Any

import pytest

from hearth.actions.people.accounts import make_link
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
    Refused,
)
from hearth.core.models.accounts import SUSPENDED, Account
from hearth.core.models.oauth import SCOPES
from hearth.core.models.users import User
from hearth.core.operations import OPERATIONS
from hearth.world.gate import call
from tests.actions.accounts import PASSWORD, do, join, operate
from tests.actions.house import ANN, BOB, CAT, GUILD, MODS, House
from tests.actions.oauth import (
    APP,
    BACK,
    BEARER,
    NOBODY,
    OTHER_APP,
    add_bot,
    answer,
    application,
    form,
    link,
    tokens,
    use,
)
from tests.conformance.facts import reply_faults
from tests.contract.worlds import rows

VERIFIER = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"
PKCE = {
    "code_challenge": "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM",
    "code_challenge_method": "S256",
}
"""The example of RFC 7636."""

DAN = 1004


async def error_of(house: House, body: dict[str, Any]) -> str:
    """Return the OAuth2 error for a request for a token."""
    with pytest.raises(Refused) as caught:
        await house.call("create_oauth2_token", NOBODY, body)
    assert caught.value.error in (OAUTH2_REFUSED, INVALID_CLIENT)
    return caught.value.body["error"]


async def test_a_faulty_link_is_refused_and_never_redirected(house: House) -> None:
    await application(house)
    good = link("identify", response_type="code")
    for field, fault in (
        ("redirect_uri", {"redirect_uri": f"{BACK}/more"}),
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
        for authorize in (True, False):
            body, query = {"authorize": authorize}, good | fault
            no = await house.refused(INVALID_FORM, "answer_oauth2_request", BOB, body, query=query)
            assert [*no.body["errors"]] == [field]


async def test_a_denial_returns_the_state_and_grants_nothing(house: House) -> None:
    await application(house)
    query = link("identify", response_type="code", redirect_uri=f"{BACK}?a=b", state="x y&z")
    back = await answer(house, BOB, query, authorize=False)
    assert (back["a"], back["error"], back["state"]) == ("b", "access_denied", "x y&z")
    assert "code" not in back
    assert await house.call("list_my_authorizations", BOB) == []


async def test_a_code_needs_its_client_address_and_verifier(house: House) -> None:
    await application(house)
    await application(house, OTHER_APP)
    query = link("identify", response_type="code", redirect_uri=BACK, **PKCE)
    code = (await answer(house, BOB, query))["code"]
    good = form("authorization_code", code=code, redirect_uri=BACK, code_verifier=VERIFIER)
    for error, fault in (
        ("invalid_client", {"client_secret": "wrong"}),
        ("invalid_client", {"client_secret": ""}),
        ("invalid_client", {"client_id": "9" * 19}),
        ("invalid_grant", {"client_id": str(OTHER_APP)}),
        ("invalid_grant", {"redirect_uri": f"{BACK}?a=b"}),
        ("invalid_grant", {"redirect_uri": ""}),
        ("invalid_grant", {"code_verifier": ""}),
        ("invalid_grant", {"code_verifier": VERIFIER[::-1]}),
        ("invalid_grant", {"code": "other"}),
        ("unsupported_grant_type", {"grant_type": "password"}),
    ):
        assert await error_of(house, good | fault) == error, fault
    made = await house.call("create_oauth2_token", NOBODY, good)
    assert await use(house, made)
    directory: Any = house.owner.directory
    stored = repr(await rows(directory))
    assert not [
        text for text in (code, made["access_token"], made["refresh_token"]) if text in stored
    ]


async def test_a_code_works_once_and_a_second_use_ends_its_tokens(house: House) -> None:
    await application(house)
    other = await tokens(house, BOB, "identify")
    code = (await answer(house, BOB, link("identify", response_type="code")))["code"]
    body = form("authorization_code", code=code)
    assert await error_of(house, body | {"code_verifier": VERIFIER}) == "invalid_grant"
    both = [house.call("create_oauth2_token", NOBODY, body) for _ in range(2)]
    results = await asyncio.gather(*both, return_exceptions=True)
    (made,) = [each for each in results if not isinstance(each, BaseException)]
    assert not await use(house, made)
    assert await use(house, other)


async def test_codes_and_tokens_expire_and_a_refresh_token_works_once(house: House) -> None:
    await application(house)
    first = await tokens(house, BOB, "identify guilds")
    code = (await answer(house, BOB, link("identify", response_type="code")))["code"]
    house.clock.seconds += 600
    assert await error_of(house, form("authorization_code", code=code)) == "invalid_grant"
    house.clock.seconds += first["expires_in"] - 601
    assert await use(house, first)
    house.clock.seconds += 1
    assert not await use(house, first)
    body = form("refresh_token", refresh_token=first["refresh_token"])
    assert await error_of(house, body | {"scope": "email"}) == "invalid_scope"
    second = await house.call("create_oauth2_token", NOBODY, body)
    assert second["scope"] == "identify guilds"
    assert await use(house, second)
    assert await error_of(house, body) == "invalid_grant"


async def test_an_application_without_a_secret_needs_pkce(house: House) -> None:
    await application(house, secret_hash=None)
    query = link("identify", response_type="code")
    await house.refused(INVALID_FORM, "get_oauth2_request", BOB, query=query)
    code = (await answer(house, BOB, query | PKCE))["code"]
    body = form("authorization_code", code=code, code_verifier=VERIFIER, client_secret="")
    assert await use(house, await house.call("create_oauth2_token", NOBODY, body))
    assert await error_of(house, form("client_credentials", client_secret="")) == "invalid_client"


async def test_client_credentials_act_for_the_owner_and_keep_log_ins(house: House) -> None:
    await application(house)
    login = await tokens(house, ANN, "identify")
    assert await error_of(house, form("client_credentials", scope="bot")) == "invalid_scope"
    body = form("client_credentials")
    made = [await house.call("create_oauth2_token", NOBODY, body) for _ in range(52)]
    assert "refresh_token" not in made[-1]
    assert len(await house.owner.directory.access_tokens(ANN, APP)) == 50
    assert await use(house, login)
    assert await use(house, made[-1])
    assert (await house.call("get_my_user", BEARER))["id"] == str(ANN)


async def test_each_scope_opens_its_operations_only(house: House) -> None:
    await application(house)
    await use(house, await tokens(house, BOB, "guilds"))
    assert [each["name"] for each in await house.call("list_my_guilds", BEARER)] == ["Den"]
    await house.refused(MISSING_SCOPE, "get_my_user", BEARER)
    await house.refused(MISSING_SCOPE, "get_my_guild_member", BEARER, guild_id=GUILD)
    await house.refused(MISSING_SCOPE, "get_openid_connect_userinfo", BEARER)
    assert "user" not in await house.call("get_my_oauth2_authorization", BEARER)

    await use(house, await tokens(house, BOB, "identify guilds.members.read openid"))
    assert not {"email", "verified"} & {*await house.call("get_my_user", BEARER)}
    member = await house.call("get_my_guild_member", BEARER, guild_id=GUILD)
    assert member["user"]["id"] == str(BOB)
    for name in ("get_my_user", "get_my_oauth2_authorization", "get_openid_connect_userinfo"):
        assert reply_faults(name, await house.call(name, BEARER)) == []

    await use(house, await tokens(house, BOB, "identify email"))
    me = await house.call("get_my_user", BEARER)
    assert (me["email"], me["verified"]) == (None, False)


async def test_operations_without_a_scope_refuse_bearer_tokens(house: House) -> None:
    await application(house)
    scope = " ".join(each for each in SCOPES if each not in ("bot", "webhook.incoming"))
    made = await house.call("create_oauth2_token", NOBODY, form("client_credentials", scope=scope))
    assert await use(house, made)
    assert await house.entry.tokens.authenticate(f"Bearer {made['access_token']}") is None
    for operation in OPERATIONS.values():
        assert operation.oauth in ("", "*", *SCOPES)
        if not operation.oauth:
            with pytest.raises(Refused) as caught:
                await call(house.entry, operation, house.principals[BEARER], {})
            assert caught.value.error is UNAUTHORIZED


@pytest.mark.parametrize("end", ["person", "access_token", "refresh_token"])
async def test_a_revocation_ends_all_codes_and_tokens(house: House, end: str) -> None:
    await application(house)
    await application(house, OTHER_APP)
    one, two = await tokens(house, BOB, "identify"), await tokens(house, BOB, "guilds")
    others = await tokens(house, CAT, "identify")
    query = link("identify", response_type="code")
    code = (await answer(house, BOB, query))["code"]
    (listed,) = await house.call("list_my_authorizations", BOB)
    assert listed["scopes"] == ["identify", "guilds"]
    assert (await house.call("get_oauth2_request", BOB, query=query))["authorized"]
    if end == "person":
        await house.call("delete_my_authorization", BOB, application_id=APP)
    else:
        body = form("", token=one[end])
        await house.call("revoke_oauth2_token", NOBODY, body | {"client_id": str(OTHER_APP)})
        assert await use(house, one)
        await house.call("revoke_oauth2_token", NOBODY, body)
    assert [await use(house, each) for each in (one, two, others)] == [False, False, True]
    assert await error_of(house, form("authorization_code", code=code)) == "invalid_grant"
    assert not (await house.call("get_oauth2_request", BOB, query=query))["authorized"]


@pytest.mark.parametrize("way", ["change", "link", "recovery"])
async def test_a_person_who_takes_back_their_account_ends_all_grants(
    house: House, way: str
) -> None:
    await application(house)
    session = await join(house, "dan")
    who = await house.entry.tokens.authenticate(session)
    assert who is not None
    made, others = await tokens(house, who.user_id, "openid"), await tokens(house, BOB, "openid")
    if way == "change":
        wish = {"password": PASSWORD, "new_password": "another horse"}
        await do(house, session, "update_my_user", wish)
    elif way == "link":
        link = await make_link(house.owner, "reset", who.user_id)
        wish = {"token": link.partition("#reset=")[2], "password": "another horse"}
        await do(house, None, "reset_password", wish)
    else:
        await operate(house, "recover_user", {"user": "dan", "remove": {"passkeys": True}})
    assert [await use(house, each) for each in (made, others)] == [False, True]
    assert await error_of(house, form("refresh_token", refresh_token=made["refresh_token"]))


@pytest.mark.parametrize("suspended", [BOB, APP])
async def test_tokens_rest_while_the_person_or_bot_is_suspended(
    house: House, suspended: int
) -> None:
    await application(house)
    made = await tokens(house, BOB, "identify")
    await house.owner.write([Account(user_id=suspended, disabled=SUSPENDED)])
    assert not await use(house, made)
    assert await error_of(house, form("refresh_token", refresh_token=made["refresh_token"]))


async def test_a_bot_adds_a_person_to_a_guild(house: House) -> None:
    await application(house)
    await house.owner.save([User(id=DAN, username="dan")])
    await add_bot(house, ANN, 0)
    weak = {"access_token": (await tokens(house, DAN, "identify"))["access_token"]}
    good = {"access_token": (await tokens(house, DAN, "guilds.join"))["access_token"]}
    bobs = {"access_token": (await tokens(house, BOB, "guilds.join"))["access_token"]}
    at: dict[str, Any] = {"guild_id": GUILD, "user_id": DAN}
    await house.call("ban_user_from_guild", ANN, **at)
    house.told()
    await house.refused(BANNED, "add_guild_member", APP, good, **at)
    await house.call("unban_user_from_guild", ANN, **at)
    house.told()
    await house.refused(BOTS_ONLY, "add_guild_member", ANN, good, **at)
    await house.refused(MISSING_SCOPE, "add_guild_member", APP, weak, **at)
    await house.refused(INVALID_OAUTH2_TOKEN, "add_guild_member", APP, bobs, **at)
    for more in ({"roles": [MODS]}, {"nick": "D"}, {"mute": True}, {"flags": 4}):
        await house.refused(MISSING_PERMISSIONS, "add_guild_member", APP, good | more, **at)
    made = await house.call("add_guild_member", APP, good, **at)
    assert reply_faults("add_guild_member", made) == []
    assert house.told() == ["GUILD_MEMBER_ADD"]
    assert await house.call("add_guild_member", APP, good, **at) is None


async def test_a_bot_gathers_people_in_a_group(house: House) -> None:
    await application(house)
    await application(house, OTHER_APP)
    ann, bob, cat = [(await tokens(house, i, "gdm.join"))["access_token"] for i in (ANN, BOB, CAT)]
    wish = {"access_tokens": [ann, bob], "nicks": {str(BOB): "Keeper"}}
    await house.refused(INVALID_OAUTH2_TOKEN, "create_dm", OTHER_APP, wish)
    await house.refused(BOTS_ONLY, "create_dm", CAT, wish)
    group = await house.call("create_dm", APP, wish)
    assert (group["type"], group["owner_id"]) == (3, str(APP))
    assert group["nicks"] == [{"id": str(BOB), "nick": "Keeper"}]
    house.told()
    at: dict[str, Any] = {"channel_id": int(group["id"]), "user_id": CAT}
    for body in ({}, {"access_token": bob}):
        await house.refused(INVALID_OAUTH2_TOKEN, "add_group_dm_user", APP, body, **at)
    await house.call("add_group_dm_user", APP, {"access_token": cat, "nick": "Striker"}, **at)
    await house.call("delete_group_dm_user", BOB, **at | {"user_id": BOB})
    (seen,) = await house.call("list_private_channels", CAT)
    assert seen["nicks"] == [{"id": str(CAT), "nick": "Striker"}]
    await house.call("create_relationship", BOB, {"type": 2}, user_id=APP)
    house.told()
    await house.refused(CANNOT_MESSAGE_USER, "create_dm", APP, wish)
