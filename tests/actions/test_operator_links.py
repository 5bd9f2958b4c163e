"""Each step that locks a thief out of an operator's account ends the link for a new operator."""

import pytest

from hearth.core.errors import INVALID_LINK
from tests.actions.accounts import PASSWORD, code_of, do, refused
from tests.actions.console import Console, command
from tests.actions.house import House

NEW = "another long password"


@pytest.mark.parametrize("step", ["recover", "disable", "remove", "log out", "reset", "change"])
async def test_a_link_ends_for_good(house: House, step: str) -> None:
    console = await Console.open(house)
    code = (await console.call("create_claim_link"))["link"].partition("=")[2]
    match step:
        case "recover":
            await command(house, "recover_user", user="dan", remove={})
        case "disable":
            await command(house, "suspend_user", user="dan")
            await command(house, "restore_user", user="dan")
        case "remove":
            await command(house, "remove_operator", user="dan")
            await command(house, "add_operator", user="dan")
        case "log out":
            await command(house, "end_sessions", user="dan")
        case "reset":
            token = await code_of(house.entry, "reset", console.id)
            await do(house, None, "reset_password", {"token": token, "password": NEW})
        case _:
            body = {"password": PASSWORD, "new_password": NEW}
            await do(house, console.token, "update_my_user", body)
    form = {"username": "eve", "password": PASSWORD, "claim": code}
    await refused(house, INVALID_LINK, None, "register", form)


async def test_a_link_outlasts_the_recovery_of_another_account(house: House) -> None:
    console = await Console.open(house)
    code = (await console.call("create_claim_link"))["link"].partition("=")[2]
    await command(house, "recover_user", user="bob", remove={})
    await do(house, None, "register", {"username": "eve", "password": PASSWORD, "claim": code})
