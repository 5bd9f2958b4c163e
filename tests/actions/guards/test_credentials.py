"""A token, ticket, link or passkey stops working when what it stands for has changed."""

import hashlib
import json
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.actions.console.scopes import require_operator
from hearth.actions.notifications.unsubscribe import parse_unsubscribe_code
from hearth.actions.users.auth import registration, sso
from hearth.actions.users.email_addresses import mark_confirmed
from hearth.actions.voice.participants import RestoreVoiceRequest
from hearth.config import Config
from hearth.core import errors
from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS, SYSTEM, BearerGrant, Principal
from hearth.core.operator.exports import FAILED, QUEUED
from hearth.core.permissions import P
from hearth.core.users.auth.login_methods import SsoIdentity
from hearth.core.users.auth.models import SUSPENDED
from hearth.core.voice.models import SavedVoiceStates
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.oauth import require_grantor
from hearth.runtime.rate_limits import GLOBAL_REQUESTS_PER_S, GlobalRateLimiter
from hearth.server.operator.stored_settings import LiveSettings
from tests.support.actions import exports
from tests.support.actions.accounts import (
    BASE32,
    add_passkey,
    create_link_code,
    passkey_login_body,
    totp_code,
)
from tests.support.actions.console import ConsoleClient
from tests.support.actions.guards import (
    DELETE_BOT,
    Case,
    Scene,
    Step,
    before,
    change_roles,
    configure,
    edit,
    edit_row,
    rejects,
    set_account,
    set_caller,
    table,
    wait,
)
from tests.support.sweeps.recipes import CLIENT, OF_BOT, PROOF, result
from tests.support.sweeps.requests import Request

LOGIN = Request("login", {"login": "{profile.username}"}, by="anonymous")
PASSKEY_LOGIN = Request(
    "login_with_passkey",
    {"ticket": "{assertion.ticket}", "credential": "{assertion.credential}"},
    by="anonymous",
)
TOTP_LOGIN = Request(
    "login_with_totp",
    {"ticket": "{mfa_ticket.ticket}", "code": "{mfa_ticket.code}"},
    by="anonymous",
)
REMOVE_PASSKEY = Request("delete_passkey", PROOF, passkey_id="{device}")
PASSKEY_VERIFIED = "users.auth.passkeys:complete_passwordless_login"
CLAIM = Request(
    "register", PROOF | {"username": "newcomer", "claim": "{claim_link}"}, by="anonymous"
)
RESET = Request("reset_password", {"token": "{reset_link}"}, by="anonymous")
REFRESH = Request(
    "create_oauth2_token",
    CLIENT | {"grant_type": "refresh_token", "refresh_token": "{grant.refresh_token}"},
    by="anonymous",
)
EXCHANGE = CLIENT | {"grant_type": "authorization_code", "code": "{oauth_code}"}
REVOKE = Request("delete_my_authorization", by="outsider", **OF_BOT)
EXPORT = Request("create_guild_export", PROOF, by="user", guild_id="{owned_guild}")
DOWNLOAD = Request("download_guild_export", by="anonymous", ticket="{export}")
SUSPEND_OPERATOR = set_account("user", operator=True, disabled=SUSPENDED)
LOSE_USERS = configure("metadata.users", AsyncMock(return_value=[]))


async def device(scene: Scene) -> Any:
    authenticator, id = await add_passkey(scene.app, (await scene.get("user"))["token"])
    return {"id": id, "authenticator": authenticator}


async def assertion(scene: Scene) -> Any:
    return await passkey_login_body(scene.app, (await scene.get("device"))["authenticator"])


async def name_another_user(scene: Scene) -> None:
    body = await scene.get("assertion")
    credential = json.loads(body["credential"])
    credential["response"]["userHandle"] = "AAAA"
    body["credential"] = json.dumps(credential)


async def mfa_ticket(scene: Scene) -> Any:
    await scene.get("profile")
    await scene.call("enable_totp", PROOF | {"secret": BASE32, "code": totp_code(scene.app)})
    return await scene.send(LOGIN) | {"code": totp_code(scene.app, 1)}


async def claim_link(scene: Scene) -> str:
    return await create_link_code(scene.runtime, "claim", await scene.id("stranger"))


async def export(scene: Scene) -> str:
    await scene.send(EXPORT)
    await scene.runtime.tasks.wait("guild-export")
    await exports.made(scene.app)
    shown = await scene.call("get_guild_export", by="user", guild_id="{owned_guild}")
    return shown["download_url"].rpartition("/")[2]


async def console_export(scene: Scene) -> str:
    await scene.run(set_account("user", operator=True))
    console = await ConsoleClient.of(scene.app, (await scene.get("user"))["token"])
    await console.prove(**PROOF)
    link = await console.call("export_guild_for_download", guild=str(await scene.id("guild")))
    return link["download_url"].rpartition("/")[2]


async def voice_token(scene: Scene) -> Any:
    user_id = await scene.id("talker")
    ticket = (await scene.aggregate()).tickets[user_id]
    return {"id": ticket.token, "session": ticket.session_id}


async def make_client_public(scene: Scene) -> None:
    application = await scene.runtime.applications.find(await scene.id("bot"))
    await scene.runtime.save([replace(application, secret_hash=None)])


def delete_row(query: str) -> Step:
    async def step(scene: Scene) -> None:
        row = await getattr(scene.runtime.metadata, query)(await scene.id("user"))
        await scene.runtime.write([], [row])

    return step


def enter_voice(**body: str) -> Request:
    valid = {"user_id": "{talker}", "session_id": "{voice_token.session}", "token": "{voice_token}"}
    return Request("enter_voice", valid | body, by="system", home_id="{guild}")


async def reset_link(scene: Scene) -> str:
    return await create_link_code(scene.runtime, "reset", await scene.id("user"))


async def give_to_stranger(scene: Scene, row: Any) -> None:
    await scene.runtime.write([], [row])
    await scene.runtime.write([replace(row, user_id=await scene.id("stranger"))])


async def reassign_passkey(scene: Scene) -> None:
    (passkey,) = await scene.runtime.metadata.passkeys(await scene.id("user"))
    await give_to_stranger(scene, passkey)


async def reassign_reset_link(scene: Scene) -> None:
    digest = hashlib.sha256((await scene.get("reset_link"))["id"].encode()).digest()
    await give_to_stranger(scene, await scene.runtime.metadata.one_time_link(digest))


async def forget_voice_tokens(scene: Scene) -> None:
    (await scene.aggregate()).tickets.clear()


EXTRA_KINDS = {"profile": result("get_my_user")} | {
    create.__name__: create
    for create in (
        device,
        assertion,
        mfa_ticket,
        claim_link,
        reset_link,
        export,
        console_export,
        voice_token,
    )
}


@table(
    rejects("INVALID_LOGIN", PASSKEY_LOGIN, before(PASSKEY_VERIFIED, REMOVE_PASSKEY)),
    rejects(
        "UNKNOWN_PASSKEY", PASSKEY_LOGIN, before("users.auth.passkeys:dispatch", REMOVE_PASSKEY)
    ),
    rejects("INVALID_PASSKEY", PASSKEY_LOGIN, name_another_user),
    rejects("ACCOUNT_DISABLED", PASSKEY_LOGIN, before(PASSKEY_VERIFIED, delete_row("credential"))),
    rejects(
        "INVALID_LOGIN", LOGIN, before("users.auth.login:_begin_session", delete_row("credential"))
    ),
    rejects("ACCOUNT_DISABLED", TOTP_LOGIN, set_account("user", disabled=SUSPENDED)),
    rejects("INVALID_MFA_TICKET", TOTP_LOGIN, delete_row("credential")),
    rejects(
        "INVALID_MFA_CODE",
        TOTP_LOGIN,
        before("users.auth.login:dispatch", delete_row("second_factor")),
    ),
    rejects("PASSWORD_DOES_NOT_MATCH", Request("disable_my_account", PROOF, by="stranger")),
    rejects("INVALID_LINK", Request("reset_password", {"token": "{claim_link}"}, by="anonymous")),
    rejects("INVALID_LINK", RESET, before("users.auth.password_reset:dispatch", RESET)),
    rejects("ACCOUNT_DISABLED", PASSKEY_LOGIN, before(PASSKEY_VERIFIED, LOSE_USERS)),
    rejects("INVALID_MFA_TICKET", TOTP_LOGIN, LOSE_USERS),
    rejects("INVALID_LINK", RESET, LOSE_USERS),
    rejects(
        "UNKNOWN_PASSKEY", PASSKEY_LOGIN, before("users.auth.passkeys:dispatch", reassign_passkey)
    ),
    rejects(
        "INVALID_LINK", RESET, before("users.auth.password_reset:dispatch", reassign_reset_link)
    ),
    rejects(
        "SSO_REQUIRED",
        Request("register", PROOF | {"username": "newcomer"}, by="anonymous"),
        configure("settings.registration", "open"),
        before("users.auth.registration:issue_token", configure("settings.sso_only", True)),
    ),
)
async def test_a_login_needs_a_current_proof(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("NOT_AN_OPERATOR", Request("create_console_proof", PROOF), SUSPEND_OPERATOR),
    rejects("INVALID_LINK", CLAIM),
    rejects("INVALID_LINK", CLAIM, set_account("stranger")),
    rejects("INVALID_LINK", CLAIM, set_account("stranger", operator=True, disabled=SUSPENDED)),
    *(
        rejects(
            "ROUTE_NOT_FOUND", Request("download_guild_export", ticket="{console_export}"), step
        )
        for step in (SUSPEND_OPERATOR, delete_row("account"))
    ),
)
async def test_an_operators_access_and_links_end_with_the_role(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("ROUTE_NOT_FOUND", DOWNLOAD, edit_row("guild_export", "owned_guild", id=1)),
    rejects("ROUTE_NOT_FOUND", DOWNLOAD, edit_row("guild_export", "owned_guild", status=FAILED)),
    rejects(
        "RATE_LIMITED",
        EXPORT,
        "export",
        edit_row("guild_export", "owned_guild", status=QUEUED, created_at_ms=0),
    ),
)
async def test_a_guild_has_one_current_export(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("OAUTH2_REFUSED", REFRESH, before("oauth.tokens:dispatch", REFRESH)),
    rejects(
        "OAUTH2_REFUSED",
        Request("create_oauth2_token", EXCHANGE, by="anonymous"),
        before("oauth.tokens:dispatch", REVOKE),
    ),
    rejects(
        "OAUTH2_REFUSED",
        Request(
            "create_oauth2_token", EXCHANGE | {"redirect_uri": "http://localhost/"}, by="anonymous"
        ),
    ),
    rejects(
        "INVALID_CLIENT",
        Request("revoke_oauth2_token", CLIENT | {"token": "x"}, by="anonymous"),
        make_client_public,
    ),
)
async def test_a_grant_is_exchanged_once_and_as_issued(scene: Scene, case: Case) -> None:
    await case.check(scene)


@table(
    rejects("INVALID_TOKEN", enter_voice(token="wrong")),
    rejects("INVALID_TOKEN", enter_voice(), wait(3600)),
    rejects("INVALID_TOKEN", enter_voice(), enter_voice()),
    rejects(
        "INVALID_TOKEN",
        enter_voice(session_id="new"),
        edit("voice_states", "talker", session_id="new"),
    ),
    rejects("UNKNOWN_VOICE_STATE", enter_voice(session_id="other")),
    rejects("UNKNOWN_VOICE_STATE", enter_voice(user_id="{user}")),
    rejects("UNKNOWN_VOICE_STATE", enter_voice(), change_roles(revoke=P.CONNECT)),
    rejects("UNKNOWN_VOICE_STATE", enter_voice(), forget_voice_tokens),
)
async def test_a_voice_token_admits_one_session_once(scene: Scene, case: Case) -> None:
    await case.check(scene)


@pytest.mark.parametrize(("revoked", "has_session"), [(0, True), (P.CONNECT, True), (0, False)])
async def test_a_restart_restores_only_permitted_voice_states(
    scene: Scene, revoked: int, has_session: bool
) -> None:
    user_id, aggregate = await scene.id("talker"), await scene.aggregate()
    state = aggregate.snapshot.voice_states[user_id]
    scene.runtime.publish(aggregate, delete=[state])
    await scene.run(change_roles(revoke=revoked))
    saved = SavedVoiceStates(home_id=aggregate.id, states=[state])
    body = RestoreVoiceRequest(saved, [user_id] if has_session else [])
    await dispatch_operation(
        scene.runtime, OPERATIONS["restore_voice"], SYSTEM, {"home_id": aggregate.id}, body
    )
    assert ("VOICE_SERVER_UPDATE" in scene.app.take_events()) == (has_session and not revoked)


async def test_an_application_cannot_act_as_an_operator(scene: Scene) -> None:
    await scene.run(set_account("user", operator=True), set_caller(bearer=BearerGrant(1, (), 0)))
    with pytest.raises(ApiError, match="Unauthorized"):
        await require_operator(scene.runtime, scene.app.principals[await scene.id("user")])


@pytest.mark.parametrize("claims", [{"mfa": True}, {"kind": "bot", "content": True}], ids=str)
async def test_a_cached_token_keeps_no_right_that_the_account_lost(
    scene: Scene, claims: Any
) -> None:
    tokens = scene.runtime.tokens
    principal = await tokens.authenticate((await scene.get("user"))["token"])
    assert await tokens.verify(principal)
    with pytest.raises(ApiError) as caught:
        await tokens.verify(replace(principal, **claims))
    assert caught.value.error is errors.SHUTTING_DOWN


async def test_an_ended_session_cannot_link_an_identity(scene: Scene) -> None:
    user_id = await scene.id("user")
    identity = SsoIdentity(id=1, user_id=user_id, issuer="x", subject="x")
    body = sso.LinkIdentityRequest(identity=identity, session=scene.app.principals[user_id].token)
    await scene.call("logout")
    with pytest.raises(ApiError, match="50035"):
        await dispatch_operation(
            scene.runtime, OPERATIONS["save_identity"], SYSTEM, {"user_id": user_id}, body
        )


async def test_an_email_link_is_bound_to_its_address_and_signature(scene: Scene) -> None:
    address: Any = SimpleNamespace(hash=bytes(32), verified_at_ms=1)
    assert mark_confirmed(scene.runtime, address, "0" * 16) is None
    with pytest.raises(ApiError, match=errors.INVALID_LINK.text):
        mark_confirmed(scene.runtime, address, "1" * 16)
    with pytest.raises(ApiError, match=errors.INVALID_LINK.text):
        parse_unsubscribe_code(scene.runtime, "unsigned")


async def test_guessing_reset_links_is_throttled_by_address(scene: Scene) -> None:
    scene.runtime.settings.scale = 1
    for error in [errors.INVALID_LINK] * registration.FREE_ACCOUNTS_PER_IP + [errors.RATE_LIMITED]:
        await scene.app.expect_error(
            error, "reset_password", 0, PROOF | {"token": "x"}, address="127.0.0.1"
        )


async def test_the_global_rate_limit_counts_local_and_shared_requests(scene: Scene) -> None:
    scene.runtime.settings.scale = 1
    limiter, caller = GlobalRateLimiter(scene.runtime), Principal(kind="bot", user_id=1)
    for _ in range(GLOBAL_REQUESTS_PER_S):
        limiter.count(caller)
    with pytest.raises(ApiError, match="rate limited"):
        limiter.count(caller)
    exhausted = SimpleNamespace(retry_after=lambda key, now: 0.5)
    await scene.run(wait(2), configure("counters.request_totals", exhausted))
    with pytest.raises(ApiError, match="rate limited"):
        limiter.count(caller)


async def test_another_application_learns_nothing_from_a_refresh_token(scene: Scene) -> None:
    client = {"client_id": "{application}", "client_secret": "s{application}", "scope": "identify"}
    with pytest.raises(ApiError) as caught:
        await scene.call(REFRESH.name, REFRESH.parts["body"] | client, by="anonymous")
    assert caught.value.body["error"] == "invalid_grant"


async def test_a_grant_ends_with_an_application_that_is_deleted_meanwhile(scene: Scene) -> None:
    grant = await scene.id("bot"), (await scene.get("grant"))["access_token"], "guilds.join"
    assert await require_grantor(scene.runtime, *grant) == await scene.id("outsider")
    await scene.run(before("hearth.runtime.oauth:user_principal", DELETE_BOT))
    with pytest.raises(ApiError) as caught:
        await require_grantor(scene.runtime, *grant)
    assert caught.value.error is errors.INVALID_OAUTH2_TOKEN


@pytest.mark.parametrize("server", ["new", "in use", "configured", "without settings"])
async def test_a_claim_link_chooses_guild_creators_only_on_a_new_server(
    scene: Scene, server: str
) -> None:
    await scene.run(set_account("stranger", operator=True), "claim_link", "user")
    config = Config()
    if server == "configured":
        source = replace(config.source, names=frozenset({"communities.creators"}))
        config = replace(config, source=source)
    for leader in scene.app.leaders:
        settings = await LiveSettings.open(config, leader)
        leader.operator.settings = None if server == "without settings" else settings
    if server != "in use":
        await scene.run(configure("metadata.has_accounts", AsyncMock(return_value=False)))
    status = await scene.call("check_claim_link", {"claim": "{claim_link}"}, by="anonymous")
    assert status == {"valid": True} | ({"asks_guild_creators": True} if server == "new" else {})
