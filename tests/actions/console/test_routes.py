"""Console routes: access, re-authentication and the operator log."""

import re
import string

import msgspec
import pytest
from msgspec.structs import replace

from hearth.actions.all import MODULES
from hearth.actions.console.allowlist import ALLOWED_OPERATIONS, EXCLUDED_OPERATIONS
from hearth.actions.console.scopes import ConsoleScope
from hearth.actions.users.auth.tickets import PROOF_TTL_S, issue_proof
from hearth.core.errors import (
    CONSOLE_OFF,
    INVALID_FORM,
    NOT_AN_OPERATOR,
    NOT_IN_CONSOLE,
    PROOF_NEEDED,
    UNAUTHORIZED,
    UNKNOWN_MEMBER,
    USERS_ONLY,
    ApiError,
)
from hearth.core.operations import OPERATIONS, BearerGrant, FileDownload
from hearth.core.users.auth.totp import PERIOD_S
from hearth.runtime.scopes import OperatorGuildScope, OperatorScope, Scope
from tests.support.actions.accounts import (
    PASSWORD,
    add_passkey,
    call_with_token,
    enable_totp,
    log_in,
    register,
    totp_code,
)
from tests.support.actions.app import BOB, AppHarness
from tests.support.actions.console import ConsoleClient, run_admin

assert MODULES

SECRET = re.compile("token|secret|password|private_key")


def test_each_operation_of_the_operator_is_offered_or_left_out_with_a_reason() -> None:
    scopes = OperatorScope | OperatorGuildScope
    wanted = {name for name, item in OPERATIONS.items() if issubclass(item.scope, scopes)}
    assert {*ALLOWED_OPERATIONS, *EXCLUDED_OPERATIONS} == wanted
    assert not ALLOWED_OPERATIONS.keys() & EXCLUDED_OPERATIONS.keys()
    assert all(issubclass(OPERATIONS[name].scope, OperatorScope) for name in ALLOWED_OPERATIONS)
    routes = [
        operation for operation in OPERATIONS.values() if operation.path.startswith("/console")
    ]
    assert all(issubclass(route.scope, ConsoleScope) for route in routes)


def test_replies_and_summaries_have_no_secrets() -> None:
    for name, offer in ALLOWED_OPERATIONS.items():
        operation = OPERATIONS[name]
        assert operation.returns is not FileDownload, name
        assert (
            '"token":' not in msgspec.json.encode(msgspec.json.schema(operation.returns)).decode()
        )
        if isinstance(offer.summary, str):
            for _, field, _, _ in string.Formatter().parse(offer.summary):
                assert (
                    not field or field.removeprefix("deleted_") in operation.body.__struct_fields__
                ), name
                assert not SECRET.search(field or ""), name


async def test_only_operators_enter_and_each_call_checks_again(app: AppHarness) -> None:
    await (await ConsoleClient.of(app, await register(app, "eve"))).expect_error(
        NOT_AN_OPERATOR, "list_users"
    )
    console = await ConsoleClient.open(app)
    assert (await call_with_token(app, console.token, "get_my_user"))["operator"] is True
    assert len((await console.call("list_users"))["users"]) == 5
    for name in (*EXCLUDED_OPERATIONS, "erase_user", "call_in_console", "nothing"):
        await console.expect_error(NOT_IN_CONSOLE, name, user="bob")
    bearer = BearerGrant(1, ("identify",), 2**62)
    for error, other in ((USERS_ONLY, {"kind": "bot"}), (UNAUTHORIZED, {"bearer": bearer})):
        await ConsoleClient(app, "", replace(console.who, **other)).expect_error(
            error, "list_users"
        )
    app.leader.settings.console = False
    await console.expect_error(CONSOLE_OFF, "list_users")
    assert "operator" not in await call_with_token(app, console.token, "get_my_user")
    app.leader.settings.console = True
    await run_admin(app, "remove_operator", user="dan")
    await console.expect_error(NOT_AN_OPERATOR, "suspend_user", user="bob")
    await run_admin(app, "add_operator", user="dan")
    await run_admin(app, "end_sessions", user="dan")
    await console.expect_error(UNAUTHORIZED, "suspend_user", user="bob")


async def test_a_change_needs_a_recent_proof_of_the_same_session(app: AppHarness) -> None:
    first = await ConsoleClient.open(app)
    second = await ConsoleClient.of(app, (await log_in(app, "dan"))["token"])
    with pytest.raises(ApiError) as caught:
        await second.prove(password="wrong password")
    assert caught.value.error is INVALID_FORM
    for second.proof in ("", PASSWORD, first.proof):
        for name in (name for name, offer in ALLOWED_OPERATIONS.items() if offer.summary):
            await second.expect_error(PROOF_NEEDED, name)
        app.clock.seconds += 10
    await first.call("suspend_user", user="bob")
    app.clock.seconds += PROOF_TTL_S
    await first.expect_error(PROOF_NEEDED, "restore_user", user="bob")
    assert (await first.call("show_account", user="bob"))["state"] == "suspended"


async def test_a_passkey_stands_for_the_password(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    other = await ConsoleClient.of(app, (await log_in(app, "dan"))["token"])
    device, _ = await add_passkey(app, console.token)
    app.clock.seconds += PROOF_TTL_S
    requested = await call_with_token(app, console.token, "start_passkey_proof")
    proof = (
        await call_with_token(app, console.token, "prove_with_passkey", device.get(requested))
    )["proof"]
    with pytest.raises(ApiError):
        await other.prove(password=proof)
    await console.prove(password=proof)
    await console.call("suspend_user", user="bob")


async def test_an_account_with_a_second_factor_must_use_it(app: AppHarness) -> None:
    before = await ConsoleClient.open(app)
    console = await ConsoleClient.of(app, (await enable_totp(app, before.token))["token"])
    of_passkey = issue_proof(Scope(app.leader, app.leader.null_aggregate, console.who, {})).proof
    for body in ({"password": PASSWORD}, {"password": of_passkey}, {"code": totp_code(app)}):
        with pytest.raises(ApiError):
            await console.prove(**body)
    console.proof = of_passkey
    await console.expect_error(PROOF_NEEDED, "suspend_user", user="bob")
    app.clock.seconds += PERIOD_S
    await console.prove(code=totp_code(app))
    await console.call("suspend_user", user="bob")


async def test_each_change_has_one_entry_with_the_user(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    await console.call("list_users")
    await console.call("create_guild", name="<@1>\nNest", owner="ann")
    await console.call("suspend_user", user="bob")
    await console.expect_error(UNKNOWN_MEMBER, "grant_role", guild="Den", user="dan", role="mods")
    await console.expect_error(INVALID_FORM, "suspend_user", user=2**64)
    refused, suspended, created, appointed = await app.leader.metadata.operator_log(10)
    assert (appointed.person_id, appointed.uid) == (0, 7)
    assert created.summary.startswith("Create the community < @1> Nest for <@")
    assert (suspended.summary, suspended.target_id) == (f"Disable <@{BOB}>", BOB)
    assert refused.summary == f"Give <@{console.id}> the role mods in Den"
    assert [item.refused for item in (refused, suspended, created)] == [True, False, False]
    assert {item.person_id for item in (refused, suspended, created)} == {console.id}


async def test_the_console_restores_and_erases_a_deleted_guild(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    for name in "restore_guild_as_operator", "erase_guild_as_operator":
        await console.call("delete_guild_as_operator", guild="Den")
        (deleted,) = (await console.call("list_deleted_guilds"))["guilds"]
        await console.call(name, guild=deleted["id"])
        assert (await console.call("list_deleted_guilds"))["guilds"] == []
        assert (await app.leader.metadata.operator_log(1))[0].summary.endswith("community Den")
