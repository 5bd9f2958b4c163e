"""Verification levels, their exemptions, and the checks that a server must skip."""

import pytest

from hearth.core.errors import VERIFICATION_TOO_HIGH
from hearth.core.models.members import BYPASSES_VERIFICATION
from tests.actions.accounts import PASSWORD, do, join
from tests.actions.house import ANN, BOB, GUILD, MODS, TEXT, House
from tests.actions.newcomers import in_guild, invite
from tests.actions.oauth import APP, add_bot, application
from tests.actions.sanctioning import sanction, set_member
from tests.actions.test_emails import box, confirmed
from tests.actions.test_welcome import offer
from tests.actions.undoing import role, say
from tests.mailbox import Mailbox

__all__ = ["box"]


async def unmet(house: House, who: int) -> str | None:
    """Return the requirement that a member lacks, after checking that posting agrees."""
    status = await house.call("get_my_verification", who, guild_id=GUILD)
    if status["unmet"] is None:
        await say(house, who, "hi")
        return None
    house.told()
    await house.refused(
        VERIFICATION_TOO_HIGH, "create_message", who, {"content": "hi"}, channel_id=TEXT
    )
    return status["unmet"]["type"]


async def enter(house: House, token: str) -> int:
    await do(house, token, "accept_invite", code=await invite(house))
    return int((await do(house, token, "get_my_user"))["id"])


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
    house: House, level: int, requirement: str | None, wait_s: int, skipped: list[str]
) -> None:
    await in_guild(house, "update_guild", ANN, {"verification_level": level})
    assert (await in_guild(house, "get_my_verification"))["skipped"] == skipped
    dan = await enter(house, await join(house, "dan"))
    house.clock.seconds += wait_s - 1
    assert await unmet(house, dan) == requirement
    house.clock.seconds += 2
    assert await unmet(house, dan) is None


async def test_a_server_with_email_requires_a_verified_address(house: House, box: Mailbox) -> None:
    await in_guild(house, "update_guild", ANN, {"verification_level": 1})
    token = await confirmed(house, box)
    dan = await enter(house, token)
    assert [await unmet(house, who) for who in (ANN, BOB, dan)] == [None, "email", None]
    await do(house, token, "update_my_user", {"email": "new@mail.test", "password": PASSWORD})
    assert await unmet(house, dan) == "email"


async def test_bots_given_roles_and_the_flag_are_exempt(house: House) -> None:
    await sanction(house, "unverified")
    await application(house)
    await add_bot(house, ANN, 0)
    assert await unmet(house, APP) is None
    made = await in_guild(house, "put_guilds_onboarding", ANN, offer(await role(house, "tea")))
    answers = {"onboarding_responses": [made["prompts"][0]["options"][0]["id"]]}
    await in_guild(house, "put_onboarding_responses", BOB, answers)
    assert await unmet(house, BOB) == "membership", "a self-assigned role does not count"
    await set_member(house, BOB, roles=(MODS,))
    assert await unmet(house, BOB) is None
    await set_member(house, BOB, roles=(), flags=BYPASSES_VERIFICATION)
    assert await unmet(house, BOB) is None
