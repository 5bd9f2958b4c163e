"""Every request that takes a username accepts it as people type it."""

import pytest

from hearth.actions.operator.operator_log import resolve_user_id
from hearth.actions.users.email_queue import send_due_emails
from hearth.core.users.models import User
from tests.support.actions.accounts import PASSWORD, call_with_token, log_in, register
from tests.support.actions.app import BOB
from tests.support.actions.console import run_admin
from tests.support.actions.email import ADDRESS, box, register_confirmed
from tests.support.actions.sso import user_id
from tests.support.harness import poll_until

__all__ = ["box"]


@pytest.mark.parametrize("typed", ["@dan", " @Dan ", "\uff20DAN"])
async def test_an_account_is_found(app, box, typed):
    await register_confirmed(app, box)
    dan = await user_id(app)
    assert (await log_in(app, typed))["user_id"] == str(dan)
    assert (await run_admin(app, "show_account", user=typed))["id"] == str(dan)
    assert await resolve_user_id(app.leader, typed) == dan

    await app.call("send_friend_request", BOB, {"username": typed})
    assert await app.leader.metadata.relationship(BOB, dan)

    async def has_reset_email():
        await app.run_job(send_due_emails)
        return any(email["Subject"] == "Set a new password" for email in box.letters)

    await call_with_token(app, None, "forgot_password", {"login": typed})
    await poll_until(has_reset_email)
    assert (await log_in(app, ADDRESS))["user_id"] == str(dan)


async def test_a_new_name_is_stored_in_its_normal_form(app):
    token = await register(app, " @Dan")
    assert (await call_with_token(app, token, "get_my_user"))["username"] == "dan"
    body = {"username": "@Daniel ", "password": PASSWORD}
    assert (await call_with_token(app, token, "update_my_user", body))["username"] == "daniel"


async def test_an_operator_finds_a_bot_whose_name_starts_with_the_sign(app):
    bots = [
        User(id=app.leader.make_id(), username=name, skeleton=name, bot=True)
        for name in ("@echo", "@bob")
    ]
    await app.leader.save(bots)
    assert (await run_admin(app, "show_account", user="@echo"))["id"] == str(bots[0].id)
    # A bot can't stand in for a user.
    assert (await run_admin(app, "show_account", user="@bob"))["id"] == str(BOB)
