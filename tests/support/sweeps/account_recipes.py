"""Recipes for an account's email address and second factor."""

from typing import Any
from unittest.mock import Mock

from msgspec.structs import replace

from hearth.actions.users.email_addresses import prepare_email_change
from tests.support.actions import accounts
from tests.support.sweeps.recipes import NAMED, PROOF
from tests.support.sweeps.requests import Request
from tests.support.sweeps.tenant import Tenant

ENABLE_TOTP = Request("enable_totp", PROOF | {"secret": accounts.BASE32, "code": "{totp}"})


async def email(tenant: Tenant) -> int:
    runtime, user_id = tenant.app.leader, await tenant.id("user")
    for leader in tenant.app.leaders:
        leader.email.mailer = Mock()
    change = await prepare_email_change(runtime, user_id, f"{user_id}@mail.test")
    await runtime.write([replace(change.row, verified_at_ms=1)])
    return user_id


async def reset_link(tenant: Tenant) -> str:
    return await accounts.create_link_code(tenant.app.leader, "reset", await tenant.id("email"))


async def totp(tenant: Tenant) -> Any:
    return {"id": accounts.totp_code(tenant.app), "next": accounts.totp_code(tenant.app, 1)}


async def backup_code(tenant: Tenant) -> str:
    enabled = await tenant.send(ENABLE_TOTP)
    principal = await tenant.app.leader.tokens.authenticate(enabled["token"])
    tenant.app.principals[await tenant.id("user")] = principal
    return enabled["backup_codes"][0]["code"]


async def mfa_ticket(tenant: Tenant) -> str:
    body = PROOF | {"login": "{user.username}"}
    return (await tenant.call("login", body, by="anonymous", given="backup_code"))["ticket"]


ACCOUNT_RECIPES = {
    each.__name__: each for each in (email, reset_link, totp, backup_code, mfa_ticket)
}

_TICKET = {"ticket": "{mfa_ticket}"}
ACCOUNT_SAMPLES = [
    ENABLE_TOTP,
    Request("create_application", NAMED),
    Request("delete_favorite_gif", key="x"),
    Request("delete_my_account", PROOF, given="guild"),
    Request("disable_my_account", PROOF),
    Request("disable_totp", {"code": "{backup_code}"}),
    Request("login", PROOF | {"login": "{user.username}"}, by="anonymous"),
    Request("login_with_backup_code", _TICKET | {"code": "{backup_code}"}, by="anonymous"),
    Request("login_with_totp", _TICKET | {"code": "{totp.next}"}, by="anonymous"),
    Request("regenerate_backup_codes", PROOF | {"regenerate": True}, given="backup_code"),
    Request("register", PROOF | {"username": "{name}", "invite": "{invite.code}"}, by="anonymous"),
    Request("reset_password", PROOF | {"token": "{reset_link}"}, by="anonymous"),
    Request("send_friend_request", {"username": "{user.username}"}, by="member"),
    Request("update_my_application", {"description": "x"}, by="bot"),
]
"""Valid requests for operations whose row in the role matrix is rejected."""
