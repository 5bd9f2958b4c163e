"""The door of the console: who enters, the proof, and the entry in the operator log."""

import re
import string

import msgspec
import pytest
from msgspec.structs import replace

from hearth.actions.all import MODULES
from hearth.actions.console.offered import LEFT_OUT, OFFERED
from hearth.actions.console.scopes import InConsole
from hearth.actions.people.tickets import PROOF_S, give_proof
from hearth.core.console_errors import CONSOLE_OFF, NOT_AN_OPERATOR, NOT_IN_CONSOLE, PROOF_NEEDED
from hearth.core.errors import INVALID_FORM, UNAUTHORIZED, UNKNOWN_MEMBER, USERS_ONLY, Refused
from hearth.core.operations import OPERATIONS, Bearer, File
from hearth.core.totp import PERIOD_S
from hearth.world.scopes import AsOperator, AsOperatorInGuild, Scope
from tests.actions.accounts import PASSWORD, add_passkey, code, do, enable, join, log_in
from tests.actions.console import Console, command
from tests.actions.house import BOB, House

assert MODULES

SECRET = re.compile("token|secret|password|private_key")


def test_each_operation_of_the_operator_is_offered_or_left_out_with_a_reason() -> None:
    scopes = AsOperator | AsOperatorInGuild
    wanted = {name for name, each in OPERATIONS.items() if issubclass(each.scope, scopes)}
    assert {*OFFERED, *LEFT_OUT} == wanted
    assert not OFFERED.keys() & LEFT_OUT.keys()
    assert all(issubclass(OPERATIONS[name].scope, AsOperator) for name in OFFERED)
    routes = [each for each in OPERATIONS.values() if each.path.startswith("/console")]
    assert all(issubclass(each.scope, InConsole) for each in routes)


def test_replies_and_summaries_have_no_secrets() -> None:
    for name, offer in OFFERED.items():
        operation = OPERATIONS[name]
        assert operation.returns is not File, name
        assert (
            '"token":' not in msgspec.json.encode(msgspec.json.schema(operation.returns)).decode()
        )
        if isinstance(offer.summary, str):
            for _, field, _, _ in string.Formatter().parse(offer.summary):
                assert not field or field in operation.body.__struct_fields__, name
                assert not SECRET.search(field or ""), name


async def test_only_operators_enter_and_each_call_checks_again(house: House) -> None:
    await (await Console.of(house, await join(house, "eve"))).refused(NOT_AN_OPERATOR, "list_users")
    console = await Console.open(house)
    assert (await do(house, console.token, "get_my_user"))["operator"] is True
    assert len((await console.call("list_users"))["users"]) == 5
    for name in (*LEFT_OUT, "erase_user", "call_in_console", "nothing"):
        await console.refused(NOT_IN_CONSOLE, name, user="bob")
    bearer = Bearer(1, ("identify",), 2**62)
    for error, other in ((USERS_ONLY, {"kind": "bot"}), (UNAUTHORIZED, {"bearer": bearer})):
        await Console(house, "", replace(console.who, **other)).refused(error, "list_users")
    house.owner.settings.console = False
    await console.refused(CONSOLE_OFF, "list_users")
    assert "operator" not in await do(house, console.token, "get_my_user")
    house.owner.settings.console = True
    await command(house, "remove_operator", user="dan")
    await console.refused(NOT_AN_OPERATOR, "suspend_user", user="bob")
    await command(house, "add_operator", user="dan")
    await command(house, "end_sessions", user="dan")
    await console.refused(UNAUTHORIZED, "suspend_user", user="bob")


async def test_a_change_needs_a_recent_proof_of_the_same_session(house: House) -> None:
    first = await Console.open(house)
    second = await Console.of(house, (await log_in(house, "dan"))["token"])
    with pytest.raises(Refused) as caught:
        await second.prove(password="wrong password")
    assert caught.value.error is INVALID_FORM
    for second.proof in ("", PASSWORD, first.proof):
        for name in (name for name, offer in OFFERED.items() if offer.summary):
            await second.refused(PROOF_NEEDED, name)
        house.clock.seconds += 10
    await first.call("suspend_user", user="bob")
    house.clock.seconds += PROOF_S
    await first.refused(PROOF_NEEDED, "restore_user", user="bob")
    assert (await first.call("show_account", user="bob"))["state"] == "suspended"


async def test_a_passkey_stands_for_the_password(house: House) -> None:
    console = await Console.open(house)
    other = await Console.of(house, (await log_in(house, "dan"))["token"])
    device, _ = await add_passkey(house, console.token)
    house.clock.seconds += PROOF_S
    asked = await do(house, console.token, "start_passkey_proof")
    proof = (await do(house, console.token, "prove_with_passkey", device.get(asked)))["proof"]
    with pytest.raises(Refused):
        await other.prove(password=proof)
    await console.prove(password=proof)
    await console.call("suspend_user", user="bob")


async def test_an_account_with_a_second_factor_must_use_it(house: House) -> None:
    before = await Console.open(house)
    console = await Console.of(house, (await enable(house, before.token))["token"])
    of_passkey = give_proof(Scope(house.owner, house.owner.nowhere, console.who, {})).proof
    for body in ({"password": PASSWORD}, {"password": of_passkey}, {"code": code(house)}):
        with pytest.raises(Refused):
            await console.prove(**body)
    console.proof = of_passkey
    await console.refused(PROOF_NEEDED, "suspend_user", user="bob")
    house.clock.seconds += PERIOD_S
    await console.prove(code=code(house))
    await console.call("suspend_user", user="bob")


async def test_each_change_has_one_entry_with_the_person(house: House) -> None:
    console = await Console.open(house)
    await console.call("list_users")
    await console.call("create_guild", name="<@1>\nNest", owner="ann")
    await console.call("suspend_user", user="bob")
    await console.refused(UNKNOWN_MEMBER, "grant_role", guild="Den", user="dan", role="mods")
    await console.refused(INVALID_FORM, "suspend_user", user=2**64)
    refused, suspended, created, appointed = await house.owner.directory.operator_log(10)
    assert (appointed.person_id, appointed.uid) == (0, 7)
    assert created.summary.startswith("Create the community < @1> Nest for <@")
    assert (suspended.summary, suspended.target_id) == (f"Disable <@{BOB}>", BOB)
    assert refused.summary == f"Give <@{console.id}> the role mods in Den"
    assert [each.refused for each in (refused, suspended, created)] == [True, False, False]
    assert {each.person_id for each in (refused, suspended, created)} == {console.id}
