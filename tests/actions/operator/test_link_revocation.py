"""Securing a compromised operator account revokes the links created in the console."""

import pytest

from hearth.actions.users.auth.tokens import session_id_hash
from hearth.core.errors import INVALID_LINK
from tests.support.actions.accounts import (
    PASSWORD,
    call_with_token,
    create_link_code,
    enable_totp,
    expect_error,
    log_in,
)
from tests.support.actions.app import BOB, AppHarness
from tests.support.actions.console import ConsoleClient, run_admin

NEW = "another long password"

STEPS = "recover", "disable", "delete", "remove", "log out", "end", "factor", "reset", "change"


def code_in(made: dict[str, str]) -> str:
    return made["link"].partition("=")[2]


def reset_with(code: str) -> dict[str, str]:
    return {"token": code, "password": NEW}


async def end(app: AppHarness, token: str, session: ConsoleClient) -> None:
    body = {"session_id_hashes": [session_id_hash(session.who.token)]}
    await call_with_token(app, token, "logout_auth_sessions", body)


@pytest.mark.parametrize("step", STEPS)
async def test_links_end_for_good(app: AppHarness, step: str) -> None:
    console = await ConsoleClient.open(app)
    claim = code_in(await console.call("create_claim_link"))
    resets = [
        await console.call("create_reset_link", user="dan"),
        await console.call("create_reset_link", user="ann"),
        await console.call("recover_user", user="bob", remove={}),
        await console.call("create_person", username="fay"),
    ]
    match step:
        case "recover":
            await run_admin(app, "recover_user", user="dan", remove={})
        case "disable":
            await run_admin(app, "suspend_user", user="dan")
            await run_admin(app, "restore_user", user="dan")
        case "delete":
            await run_admin(app, "add_operator", user="ann")
            await run_admin(app, "delete_user", user="dan")
        case "remove":
            await run_admin(app, "remove_operator", user="dan")
            await run_admin(app, "add_operator", user="dan")
        case "log out":
            await run_admin(app, "end_sessions", user="dan")
        case "end":
            await end(app, (await log_in(app, "dan"))["token"], console)
        case "factor":
            await enable_totp(app, console.token)
        case "reset":
            await call_with_token(app, None, "reset_password", reset_with(code_in(resets[0])))
        case _:
            body = {"password": PASSWORD, "new_password": NEW}
            await call_with_token(app, console.token, "update_my_user", body)
    form = {"username": "eve", "password": PASSWORD, "claim": claim}
    await expect_error(app, INVALID_LINK, None, "register", form)
    for reset in resets:
        await expect_error(app, INVALID_LINK, None, "reset_password", reset_with(code_in(reset)))


async def test_a_new_password_ends_the_link_of_another_maker(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    code = await create_link_code(app.entry, "reset", console.id)
    await call_with_token(
        app, console.token, "update_my_user", {"password": PASSWORD, "new_password": NEW}
    )
    await expect_error(app, INVALID_LINK, None, "reset_password", reset_with(code))


async def test_links_outlast_other_recoveries_and_an_ordinary_log_out(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    claim = code_in(await console.call("create_claim_link"))
    reset = code_in(await console.call("create_reset_link", user="ann"))
    await run_admin(app, "recover_user", user="bob", remove={})
    await end(app, console.token, console)
    await call_with_token(
        app, None, "register", {"username": "eve", "password": PASSWORD, "claim": claim}
    )
    await call_with_token(app, None, "reset_password", reset_with(reset))


async def test_a_link_that_replaced_the_thiefs_link_stays(app: AppHarness) -> None:
    console = await ConsoleClient.open(app)
    await console.call("create_reset_link", user="bob")
    code = await create_link_code(app.entry, "reset", BOB)
    await run_admin(app, "recover_user", user="dan", remove={})
    await call_with_token(app, None, "reset_password", reset_with(code))
