"""An invite's code shows and gives its reader nothing beyond their own access."""

from typing import Any

import pytest

from hearth.actions.operator.copy_cleanup import clean_old_copies
from hearth.core.guilds.events import AuditLogEntryCreate, InviteCreate
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.automod import mods

LISTS = P.MANAGE_GUILD | P.MANAGE_CHANNELS | P.VIEW_AUDIT_LOG | P.MODERATE_MEMBERS


async def invite(app: AppHarness, channel_id: int = TEXT, **body: Any) -> str:
    return (await app.call("create_channel_invite", ANN, body, channel_id=channel_id))["code"]


@pytest.mark.parametrize(
    ("permissions", "is_below", "is_shown"),
    [(P.MANAGE_ROLES, True, True), (0, True, False), (P.ADMINISTRATOR, False, False)],
)
async def test_only_those_who_could_give_its_roles_see_a_code(
    app: AppHarness, permissions: int, is_below: bool, is_shown: bool
) -> None:
    await mods(app, LISTS | permissions)
    lower = await app.call("create_guild_role", ANN, {"name": "Guests"}, guild_id=GUILD)
    app.take_events()
    code = await invite(app, role_ids=[lower["id"] if is_below else MODS])
    snapshot = await app.snapshot()
    events = [event for commit in app.commits for event in commit.events]
    with_code = [each for each in events if isinstance(each, InviteCreate | AuditLogEntryCreate)]
    assert [each.is_visible_to(snapshot, snapshot.members[CAT]) for each in with_code] == [
        is_shown
    ] * 2
    await app.call("leave_guild", BOB, guild_id=GUILD)
    await app.call("accept_invite", BOB, code=code)
    calls: dict[str, Any] = {
        "list_guild_invites": {"guild_id": GUILD},
        "list_channel_invites": {"channel_id": TEXT},
        "list_guild_audit_log_entries": {"guild_id": GUILD},
        "get_guild_person": {"guild_id": GUILD, "user_id": BOB},
    }
    for name, params in calls.items():
        assert (code in str(await app.call(name, CAT, **params))) == is_shown, name
        assert code in str(await app.call(name, ANN, **params)), name


async def test_codes_that_give_a_stranger_no_role_stay_listed(app: AppHarness) -> None:
    await mods(app, LISTS)
    role = await app.call("create_guild_role", ANN, {"name": "Gone"}, guild_id=GUILD)
    codes = {
        await invite(app),
        await invite(app, role_ids=[MODS], target_user_ids=[BOB]),
        await invite(app, role_ids=[role["id"]]),
    }
    await app.call("delete_guild_role", ANN, guild_id=GUILD, role_id=int(role["id"]))
    listed = await app.call("list_guild_invites", CAT, guild_id=GUILD)
    assert {each["code"] for each in listed} == codes


async def test_a_members_record_has_no_code_of_a_hidden_channel(app: AppHarness) -> None:
    await mods(app, LISTS)
    code = await invite(app, HIDDEN)
    await app.call("leave_guild", BOB, guild_id=GUILD)
    await app.call("accept_invite", BOB, code=code)
    await app.call("delete_channel_permission_overwrite", ANN, channel_id=HIDDEN, overwrite_id=MODS)
    person: dict[str, Any] = {"guild_id": GUILD, "user_id": BOB}
    assert code not in str(await app.call("get_guild_person", CAT, **person))
    await app.call("invite_revoke", ANN, code=code)
    assert code in str(await app.call("get_guild_person", CAT, **person))


async def test_a_list_has_no_expired_invite_and_none_of_a_deleted_channel(app: AppHarness) -> None:
    await invite(app, max_age=1)
    await invite(app, HIDDEN)
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    app.clock.seconds += 5
    assert await app.call("list_guild_invites", ANN, guild_id=GUILD) == []


async def test_an_invite_names_a_private_channel_only_to_its_readers(app: AppHarness) -> None:
    async def name(operation: str, who: int, code: str) -> str:
        return (await app.call(operation, who, code=code))["channel"]["name"]

    plain = await invite(app, HIDDEN)
    opening = await invite(app, HIDDEN, role_ids=[MODS])
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert await name("invite_resolve", BOB, opening) == "hidden"
    for operation in ("invite_resolve", "accept_invite"):
        assert await name(operation, BOB, plain) == ""
        assert await name(operation, CAT, plain) == "hidden"


@pytest.mark.parametrize(
    ("body", "count"),
    [({"max_age": 0}, 1), ({"max_age": 1}, 0), ({"target_user_ids": [BOB]}, 0)],
)
async def test_the_owner_hears_once_of_codes_that_were_listed(
    app: AppHarness, body: dict[str, Any], count: int
) -> None:
    await invite(app, role_ids=[MODS], **body)
    app.clock.seconds += 5
    await clean_old_copies(app.coordinator)
    await clean_old_copies(app.coordinator)
    notices = await app.call("list_messages", ANN, channel_id=TEXT)
    assert [notice["mentions"][0]["id"] for notice in notices] == [str(ANN)] * count
