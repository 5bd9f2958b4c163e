"""Losing a community's group is a kick, which the group undoes. Many wait for the operator."""

import asyncio
from copy import copy
from itertools import chain

import pytest
from msgspec.structs import replace

from hearth.actions.moderation.undo.expiry import erase_expired
from hearth.actions.users.auth import sso_groups
from hearth.actions.users.auth.sso_removals import remove_members
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.members import Hold
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageFullError
from hearth.net.gateway.hub import _explain_removal
from hearth.runtime.moderation.paused import is_paused
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, GUILD, MODS
from tests.support.actions.sso import HOUR_S, MEMBER, club, one_process, user_id

__all__ = ["club"]

NAMES = "dan", "eve", "fay"
BOTH = {"groups": ["members", "club"]}


def map_group(club, name, **keys):
    club.configure(required_group="members", groups=f'{{ {name} = ["{GUILD}"] }}', **keys)


async def count_members(club):
    return sum([await club.member(name) is not None for name in NAMES])


async def confirm(app):
    return (await operate(app, "confirm_sso_removals", {"guild": str(GUILD)})).removed


@pytest.mark.parametrize("way_back", ["check", "login", "undo"])
async def test_a_removal_is_a_kick_that_can_be_undone(app, club, way_back):
    map_group(club, "club")
    token, dan = await club.log_in(claims=BOTH), await user_id(app)
    profile = {"nick": "Captain", "roles": [MODS]}
    await app.call("update_guild_member", ANN, profile, guild_id=GUILD, user_id=dan)
    await operate(app, "create_bot", {"username": "helper", "owner": "dan"})
    await operate(app, "add_member", {"guild": str(GUILD), "user": "helper"})

    async def find_paused():
        snapshot = (await app.leader.load_aggregate(GUILD)).snapshot
        bot = await club.member("helper")
        creations = await is_paused(app.leader, snapshot, dan, P.CREATE_INSTANT_INVITE)
        return {creations, bool(bot.holds & Hold.OWNER_EXPELLED)}

    club.users["dan"] = MEMBER
    assert await club.keeps(token)
    assert (await club.member(), await find_paused(), club.alert) == (None, {True}, "")
    (entry,) = await app.leader.metadata.audit_entries(GUILD, 1, target_id=dan)
    assert (entry.action_type, entry.user_id) == (AuditAction.MEMBER_KICK, None)
    if way_back == "undo":
        await app.call("undo_moderator_actions", ANN, {"action_ids": [entry.id]}, guild_id=GUILD)
    elif way_back == "login":
        await club.log_in(claims=BOTH)
        assert await club.member()
    else:
        club.users["dan"] = BOTH
    assert await club.keeps(token)
    member = await club.member()
    assert (member.nick, member.roles, await find_paused()) == ("Captain", (MODS,), {False})
    (entry,) = await app.leader.metadata.audit_entries(GUILD, 1, target_id=dan)
    assert entry.reason == (None if way_back == "undo" else sso_groups.RETURN_REASON)


@one_process
@pytest.mark.parametrize("has_rejoined", [False, True])
async def test_the_roles_outlast_the_undo_period_while_the_member_is_away(app, club, has_rejoined):
    map_group(club, "club")
    await club.log_in(claims=BOTH)
    profile, dan = {"nick": "Captain", "roles": [MODS]}, await user_id(app)
    await app.call("update_guild_member", ANN, profile, guild_id=GUILD, user_id=dan)
    await club.log_in()
    assert not await club.member()
    if has_rejoined:
        await operate(app, "add_member", {"guild": str(GUILD), "user": "dan"})
    app.clock.seconds += app.leader.settings.keep_deleted_s + HOUR_S
    await erase_expired(app.leader)
    await club.log_in(claims=BOTH)
    member = await club.member()
    assert (member.nick, member.roles) == ((None, ()) if has_rejoined else ("Captain", (MODS,)))


@one_process
async def test_the_member_is_told_that_their_groups_removed_them(app, club):
    map_group(club, "club")
    await club.log_in(claims=BOTH)
    member = await club.member()
    await club.log_in()
    (commit,) = (commit for commit in app.commits if member in commit.delete)
    event = _explain_removal(member, commit)
    assert event.data(None) == {"id": str(GUILD), "removal": "kicked", "by_sso": True}


@one_process
async def test_a_removal_expires_with_its_account(app, club):
    map_group(club, "club")
    await club.log_in(claims=BOTH)
    await club.log_in()
    await operate(app, "delete_user", {"user": "dan"})
    app.clock.seconds += app.leader.settings.keep_deleted_s + HOUR_S
    await erase_expired(app.leader)
    assert not await app.leader.metadata.list_undoable_actions(GUILD, 1, after=0)


@one_process
@pytest.mark.parametrize("is_simultaneous", [False, True])
async def test_a_member_stays_until_both_providers_drop_them(app, club, is_simultaneous):
    map_group(club, "club")
    await club.log_in(claims=BOTH)
    runtime, dan = app.leader, await user_id(app)
    other = runtime.auth.sso_providers["other"] = copy(runtime.auth.sso_providers["club"])
    other.issuer = "other"
    (first,) = await runtime.metadata.identities(dan)
    await runtime.write([second := replace(first, id=1, issuer=other.issuer)])

    async def drop(*identities):
        syncs = (sso_groups.sync_groups(runtime, other.policy, row, ()) for row in identities)
        await remove_members(runtime, [*chain(*await asyncio.gather(*syncs))])

    if is_simultaneous:
        await drop(first, second)
    else:
        await drop(first)
        assert (await confirm(app), bool(await club.member())) == (0, True)
        await drop(second)
    assert not await club.member()


@one_process
async def test_the_group_does_not_undo_a_moderators_kick(app, club):
    map_group(club, "club")
    await club.log_in(claims=BOTH)
    at = {"guild_id": GUILD, "user_id": await user_id(app)}
    await app.call("add_guild_member_role", ANN, role_id=MODS, **at)
    await app.call("delete_guild_member", ANN, **at)
    await club.log_in()
    await club.log_in(claims=BOTH)
    assert (await club.member()).roles == ()


@pytest.mark.parametrize("ending", ["corrected", "confirmed"])
@pytest.mark.low_thresholds
async def test_a_mass_removal_waits_for_the_operator(app, club, ending):
    map_group(club, "club")
    token, *_ = await club.log_in_three(BOTH)
    map_group(club, "Club")
    assert await club.keeps(token)
    await club.log_in("eve", BOTH)
    assert await club.keeps(token, 72 * HOUR_S)
    assert await count_members(club) == 3
    assert f"confirm-removals {GUILD}" in club.alert
    if ending == "corrected":
        map_group(club, "club")
        club.refusals["dan"] = 503, {}  # His mark stays, but is no reason to kick him.
        assert await club.keeps(token)
        club.refusals = {}
        assert await club.keeps(token)
    assert await confirm(app) == (3 if ending == "confirmed" else 0)
    assert not club.alert
    assert await count_members(club) == (0 if ending == "confirmed" else 3)


@one_process
async def test_removals_at_login_add_up(app, club):
    map_group(club, "club", recheck_s="0")
    token, *_ = await club.log_in_three(BOTH)
    await club.log_in_three()
    assert await count_members(club) == 1
    assert await club.keeps(token)
    assert "The groups of 1 of its members" in club.alert
    app.clock.seconds += HOUR_S
    await club.log_in("fay")
    assert await count_members(club) == 0


@one_process
async def test_the_owner_stays_without_an_alert(app, club):
    map_group(club, "club")
    token = await club.log_in(claims=BOTH)
    await operate(app, "transfer_guild", {"guild": str(GUILD), "user": "dan"})
    club.users["dan"] = MEMBER
    assert await club.keeps(token)
    assert (bool(await club.member()), club.alert, await confirm(app)) == (True, "", 0)


@one_process
async def test_a_failure_to_apply_groups_does_not_fail_the_signup(club, monkeypatch):
    async def fail(*_):
        raise StorageFullError("full")

    map_group(club, "club")
    monkeypatch.setattr(sso_groups, "change_identity", fail)
    token = await club.log_in(claims=BOTH)
    monkeypatch.undo()
    assert await club.keeps(token)
    assert await club.member()
