"""The role for new members: who gets it, when, and what it doesn't bypass."""

import pytest

from hearth.core.errors import VERIFICATION_TOO_HIGH
from hearth.core.guilds.events import GuildMemberAdd
from hearth.core.guilds.members import BYPASSES_VERIFICATION
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.actions.onboarding import (
    DAN,
    EVE,
    RULES,
    call_in_guild,
    create_accounts,
    create_invite,
    form_errors,
    get_member,
    set_mod_permissions,
)
from tests.support.actions.undo import create_role, undo

ACCEPTED = {"form_fields": [{"response": True}]}


@pytest.fixture
async def role(app: AppHarness) -> str:
    """Return the role that cat has chosen for new members."""
    await create_accounts(app)
    await set_mod_permissions(app, P.MANAGE_GUILD | P.MANAGE_ROLES | P.KICK_MEMBERS)
    role_id = await create_role(app, "member")
    await call_in_guild(app, "put_auto_role", CAT, {"role_id": role_id})
    return str(role_id)


async def join(app: AppHarness, user_id: int = DAN, **invite: object) -> list[str]:
    await app.call("accept_invite", user_id, code=await create_invite(app, **invite))
    return await roles_of(app, user_id)


async def roles_of(app: AppHarness, user_id: int) -> list[str]:
    """Return a member's roles, after checking that the last event about them agrees."""
    roles = (await get_member(app, user_id))["roles"]
    events = [event for commit in app.commits for event in commit.events]
    members = [event.member for event in events if isinstance(event, GuildMemberAdd)]
    announced = [member for member in members if member.user_id == user_id][-1]
    assert [*map(str, announced.roles)] == roles
    return roles


async def require_rules(app: AppHarness, *fields: object) -> None:
    body = {"enabled": True, "form_fields": [RULES, *fields]}
    await call_in_guild(app, "update_member_verification", ANN, body)


async def test_only_new_permanent_humans_get_it(app: AppHarness, role: str) -> None:
    assert await join(app) == [role]
    assert await join(app, EVE, temporary=True) == []
    await create_application(app)
    await add_bot(app, ANN, 0)
    assert role not in (await get_member(app, APP))["roles"]
    await call_in_guild(app, "update_guild_member", ANN, {"nick": "b"}, user_id=BOB)
    assert await roles_of(app, BOB) == []


@pytest.mark.parametrize("release", ["accept", "flag", "off", "approve"])
async def test_it_waits_for_the_rules(app: AppHarness, role: str, release: str) -> None:
    await require_rules(app)
    assert await join(app) == []
    match release:
        case "accept":
            await call_in_guild(app, "submit_join_request", DAN, ACCEPTED)
        case "flag":
            body = {"flags": BYPASSES_VERIFICATION}
            await call_in_guild(app, "update_guild_member", ANN, body, user_id=DAN)
        case "off":
            await call_in_guild(app, "update_member_verification", ANN, {"enabled": False})
        case _:
            await require_rules(app, {"field_type": "TEXT_INPUT", "label": "Why?"})
            answers = {"form_fields": [{"response": True}, {"response": "Tea"}]}
            request = await call_in_guild(app, "submit_join_request", DAN, answers)
            at = {"request_id": int(request["id"])}
            await call_in_guild(app, "action_guild_join_request", ANN, {"action": "APPROVED"}, **at)
    assert await roles_of(app, DAN) == [role]
    assert await app.differences() == []


async def test_it_waits_for_the_raid_queue_and_the_rules(app: AppHarness, role: str) -> None:
    await require_rules(app)
    await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    assert await join(app) == await join(app, EVE) == []
    await call_in_guild(app, "submit_join_request", DAN, ACCEPTED)
    assert await roles_of(app, DAN) == []
    await call_in_guild(app, "decide_raid_queue", ANN, {"action": "admit"})
    assert (await roles_of(app, DAN), await roles_of(app, EVE)) == ([role], [])


async def test_it_never_counts_as_verification(app: AppHarness, role: str) -> None:
    await call_in_guild(app, "update_guild", ANN, {"verification_level": 3})
    assert await join(app) == [role]
    for role_id in role, await create_role(app, "next"), None:
        await call_in_guild(app, "put_auto_role", ANN, {"role_id": role_id})
        app.take_events()
        body = {"content": "hi"}
        await app.expect_error(VERIFICATION_TOO_HIGH, "create_message", DAN, body, channel_id=TEXT)
    assert await join(app, EVE) == []


async def test_it_pauses_with_its_author(app: AppHarness, role: str) -> None:
    assert "ROLE_TOO_HIGH" in await form_errors(app, "put_auto_role", CAT, {"role_id": MODS})
    await set_mod_permissions(app, 0)
    assert (await call_in_guild(app, "get_auto_role"))["problem"] == "author_not_allowed"
    assert await join(app) == []
    assert (await call_in_guild(app, "put_auto_role", ANN, {"role_id": role}))["problem"] is None
    assert await join(app, EVE) == [role]


async def test_undoing_a_kick_does_not_give_it(app: AppHarness, role: str) -> None:
    await app.call("delete_guild_member", CAT, guild_id=GUILD, user_id=BOB)
    await undo(app)
    assert role not in await roles_of(app, BOB)
