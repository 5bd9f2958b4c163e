"""Verification levels, their exemptions, and the checks that a server must skip."""

import pytest

from hearth.core.errors import VERIFICATION_TOO_HIGH
from hearth.core.guilds.members import BYPASSES_VERIFICATION
from tests.support.actions.accounts import PASSWORD, call_with_token, register
from tests.support.actions.app import ANN, BOB, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.email import box, register_confirmed
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.actions.onboarding import call_in_guild, create_invite, offer
from tests.support.actions.sanctions import sanction, set_member
from tests.support.actions.undo import create_role, send_message
from tests.support.services.smtp import Mailbox

__all__ = ["box"]


async def unmet(app: AppHarness, who: int) -> str | None:
    """Return the requirement that a member lacks, after checking that posting agrees."""
    status = await app.call("get_my_verification", who, guild_id=GUILD)
    if status["unmet"] is None:
        await send_message(app, who, "hi")
        return None
    app.take_events()
    await app.expect_error(
        VERIFICATION_TOO_HIGH, "create_message", who, {"content": "hi"}, channel_id=TEXT
    )
    return status["unmet"]["type"]


async def enter(app: AppHarness, token: str) -> int:
    await call_with_token(app, token, "accept_invite", code=await create_invite(app))
    return int((await call_with_token(app, token, "get_my_user"))["id"])


@pytest.mark.parametrize(
    ("level", "requirement", "wait_s", "skipped"),
    [
        (1, None, 1, ["email"]),
        (2, "account_age", 300, ["email"]),
        (3, "membership", 600, ["email"]),
        (4, "membership", 600, ["email", "phone"]),
    ],
)
async def test_levels_without_email(
    app: AppHarness, level: int, requirement: str | None, wait_s: int, skipped: list[str]
) -> None:
    await call_in_guild(app, "update_guild", ANN, {"verification_level": level})
    assert (await call_in_guild(app, "get_my_verification"))["skipped"] == skipped
    dan = await enter(app, await register(app, "dan"))
    app.clock.seconds += wait_s - 1
    assert await unmet(app, dan) == requirement
    app.clock.seconds += 2
    assert await unmet(app, dan) is None


async def test_a_server_with_email_requires_a_verified_address(
    app: AppHarness, box: Mailbox
) -> None:
    await call_in_guild(app, "update_guild", ANN, {"verification_level": 1})
    token = await register_confirmed(app, box)
    dan = await enter(app, token)
    assert [await unmet(app, who) for who in (ANN, BOB, dan)] == [None, "email", None]
    await call_with_token(
        app, token, "update_my_user", {"email": "new@mail.test", "password": PASSWORD}
    )
    assert await unmet(app, dan) == "email"


async def test_bots_given_roles_and_the_flag_are_exempt(app: AppHarness) -> None:
    await sanction(app, "unverified")
    await create_application(app)
    await add_bot(app, ANN, 0)
    assert await unmet(app, APP) is None
    created = await call_in_guild(
        app, "put_guilds_onboarding", ANN, offer(await create_role(app, "tea"))
    )
    answers = {"onboarding_responses": [created["prompts"][0]["options"][0]["id"]]}
    await call_in_guild(app, "put_onboarding_responses", BOB, answers)
    assert await unmet(app, BOB) == "membership", "a self-assigned role does not count"
    await set_member(app, BOB, roles=(MODS,))
    assert await unmet(app, BOB) is None
    await set_member(app, BOB, roles=(), flags=BYPASSES_VERIFICATION)
    assert await unmet(app, BOB) is None
