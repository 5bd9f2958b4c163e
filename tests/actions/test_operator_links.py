"""Each step that locks a thief out of an operator's account ends the links from the console."""

import pytest

from hearth.actions.people.sessions import id_hash
from hearth.core.errors import INVALID_LINK
from tests.actions.accounts import PASSWORD, code_of, do, enable, log_in, refused
from tests.actions.console import Console, command
from tests.actions.house import BOB, House

NEW = "another long password"

STEPS = "recover", "disable", "delete", "remove", "log out", "end", "factor", "reset", "change"


def code_in(made: dict[str, str]) -> str:
    return made["link"].partition("=")[2]


def reset_with(code: str) -> dict[str, str]:
    return {"token": code, "password": NEW}


async def end(house: House, token: str, session: Console) -> None:
    body = {"session_id_hashes": [id_hash(session.who.token)]}
    await do(house, token, "logout_auth_sessions", body)


@pytest.mark.parametrize("step", STEPS)
async def test_links_end_for_good(house: House, step: str) -> None:
    console = await Console.open(house)
    claim = code_in(await console.call("create_claim_link"))
    resets = [
        await console.call("create_reset_link", user="dan"),
        await console.call("create_reset_link", user="ann"),
        await console.call("recover_user", user="bob", remove={}),
        await console.call("create_person", username="fay"),
    ]
    match step:
        case "recover":
            await command(house, "recover_user", user="dan", remove={})
        case "disable":
            await command(house, "suspend_user", user="dan")
            await command(house, "restore_user", user="dan")
        case "delete":
            await command(house, "add_operator", user="ann")
            await command(house, "delete_user", user="dan")
        case "remove":
            await command(house, "remove_operator", user="dan")
            await command(house, "add_operator", user="dan")
        case "log out":
            await command(house, "end_sessions", user="dan")
        case "end":
            await end(house, (await log_in(house, "dan"))["token"], console)
        case "factor":
            await enable(house, console.token)
        case "reset":
            await do(house, None, "reset_password", reset_with(code_in(resets[0])))
        case _:
            body = {"password": PASSWORD, "new_password": NEW}
            await do(house, console.token, "update_my_user", body)
    form = {"username": "eve", "password": PASSWORD, "claim": claim}
    await refused(house, INVALID_LINK, None, "register", form)
    for each in resets:
        await refused(house, INVALID_LINK, None, "reset_password", reset_with(code_in(each)))


async def test_a_new_password_ends_the_link_of_another_maker(house: House) -> None:
    console = await Console.open(house)
    code = await code_of(house.entry, "reset", console.id)
    await do(house, console.token, "update_my_user", {"password": PASSWORD, "new_password": NEW})
    await refused(house, INVALID_LINK, None, "reset_password", reset_with(code))


async def test_links_outlast_other_recoveries_and_an_ordinary_log_out(house: House) -> None:
    console = await Console.open(house)
    claim = code_in(await console.call("create_claim_link"))
    reset = code_in(await console.call("create_reset_link", user="ann"))
    await command(house, "recover_user", user="bob", remove={})
    await end(house, console.token, console)
    await do(house, None, "register", {"username": "eve", "password": PASSWORD, "claim": claim})
    await do(house, None, "reset_password", reset_with(reset))


async def test_a_link_that_replaced_the_thiefs_link_stays(house: House) -> None:
    console = await Console.open(house)
    await console.call("create_reset_link", user="bob")
    code = await code_of(house.entry, "reset", BOB)
    await command(house, "recover_user", user="dan", remove={})
    await do(house, None, "reset_password", reset_with(code))
