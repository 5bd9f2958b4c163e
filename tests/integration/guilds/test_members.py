"""Members over HTTP: parameters, limits, rejections, audit log entries and events."""

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from hearth.core.permissions import P
from tests.support.harness import ApiResponse, Client
from tests.support.integration.guilds import GuildEnv


async def moderator(guild_env: GuildEnv, permissions: int) -> Client:
    """Create a member with one role that has `permissions`. Earlier ones rank higher."""
    created = await guild_env.ann.post(
        f"/guilds/{guild_env.guild}/roles", {"permissions": str(permissions)}
    )
    who = guild_env.member("mod")
    path = f"/guilds/{guild_env.guild}/members/{who.id}/roles/{created.body['id']}"
    assert (await guild_env.ann.put(path)).status == 204
    return who


async def patch(guild_env: GuildEnv, who: Client, target: Client, **body: Any) -> ApiResponse:
    """Change a member."""
    return await who.patch(f"/guilds/{guild_env.guild}/members/{target.id}", body)


def later(**delta: float) -> str:
    """Return a timestamp in the future."""
    return (datetime.now(UTC) + timedelta(**delta)).isoformat()


async def test_every_field_of_a_member_can_be_set(guild_env: GuildEnv) -> None:
    response = await guild_env.ann.get(f"/guilds/{guild_env.guild}/members/{guild_env.bob.id}")
    body = response.body
    assert response.status == 200
    assert body.pop("joined_at").endswith("+00:00")
    user = body.pop("user")
    assert (user["id"], user["username"], user["discriminator"]) == (
        str(guild_env.bob.id),
        guild_env.bob.name,
        "0",
    )
    assert body == {
        "roles": [],
        "nick": None,
        "avatar": None,
        "banner": None,
        "communication_disabled_until": None,
        "flags": 0,
        "deaf": False,
        "mute": False,
        "pending": False,
        "premium_since": None,
    }
    stranger = guild_env.create_user("eve")
    for user_id in (stranger.id, 5):
        response = await guild_env.ann.get(f"/guilds/{guild_env.guild}/members/{user_id}")
        assert (response.status, response.code) == (404, 10007)


async def test_nickname_changes_are_announced_and_logged(guild_env: GuildEnv) -> None:
    await guild_env.ann.connect()
    path = f"/guilds/{guild_env.guild}/members/{guild_env.bob.id}"
    headers = {"X-Audit-Log-Reason": "why"}
    response = await guild_env.ann.patch(path, {"nick": "Bobby"}, headers=headers)
    assert (response.status, response.body["nick"]) == (200, "Bobby")
    event = await guild_env.ann.event("GUILD_MEMBER_UPDATE")
    assert event == {**response.body, "guild_id": str(guild_env.guild)}
    entry = await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert (entry["action_type"], entry["target_id"]) == (24, str(guild_env.bob.id))
    assert entry["changes"] == [{"key": "nick", "new_value": "Bobby"}]
    assert entry["reason"] == "why"
    message = await guild_env.say(guild_env.bob, "x")
    assert (await guild_env.ann.event("MESSAGE_CREATE"))["member"]["nick"] == "Bobby"
    assert message["author"]["id"] == str(guild_env.bob.id)
    for nick in ("", None):
        await patch(guild_env, guild_env.ann, guild_env.bob, nick="again")
        assert (await patch(guild_env, guild_env.ann, guild_env.bob, nick=nick)).body[
            "nick"
        ] is None
    assert (await patch(guild_env, guild_env.ann, guild_env.bob, nick="x" * 32)).status == 200
    assert (await patch(guild_env, guild_env.ann, guild_env.bob, nick="x" * 33)).code == 50035


async def test_requests_without_changes_send_no_events(guild_env: GuildEnv) -> None:
    gateway = await guild_env.ann.connect()
    for body in ({}, {"nick": None}, {"roles": []}, {"communication_disabled_until": None}):
        assert (await patch(guild_env, guild_env.ann, guild_env.bob, **body)).status == 200
    await guild_env.say(guild_env.ann, "marker")
    await gateway.event("MESSAGE_CREATE")
    names = gateway.names()
    assert "GUILD_MEMBER_UPDATE" not in names
    assert "GUILD_AUDIT_LOG_ENTRY_CREATE" not in names


async def test_changing_nicknames_needs_a_permission(guild_env: GuildEnv) -> None:
    assert (await patch(guild_env, guild_env.bob, guild_env.bob, nick="me")).status == 200
    assert (await patch(guild_env, guild_env.bob, guild_env.ann, nick="x")).code == 50013
    mod = await moderator(guild_env, P.MANAGE_NICKNAMES)
    assert (await patch(guild_env, mod, guild_env.bob, nick="x")).status == 200
    assert (await patch(guild_env, mod, guild_env.ann, nick="x")).code == 50013
    everyone = f"/guilds/{guild_env.guild}/roles/{guild_env.guild}"
    await guild_env.ann.patch(everyone, {"permissions": str(P.VIEW_CHANNEL)})
    assert (await patch(guild_env, guild_env.bob, guild_env.bob, nick="y")).code == 50013


async def test_all_roles_of_a_member_can_be_replaced(guild_env: GuildEnv) -> None:
    roles = [
        (await guild_env.ann.post(f"/guilds/{guild_env.guild}/roles", {"name": name})).body["id"]
        for name in "abc"
    ]
    await guild_env.ann.connect()
    response = await patch(
        guild_env, guild_env.ann, guild_env.bob, roles=[roles[1], roles[0], str(guild_env.guild)]
    )
    assert response.body["roles"] == roles[:2]
    response = await patch(guild_env, guild_env.ann, guild_env.bob, roles=roles[1:])
    assert response.body["roles"] == roles[1:]
    await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    entry = await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert entry["action_type"] == 25
    assert entry["changes"] == [
        {"key": "$add", "new_value": [{"id": roles[2], "name": "c"}]},
        {"key": "$remove", "new_value": [{"id": roles[0], "name": "a"}]},
    ]
    assert (await patch(guild_env, guild_env.ann, guild_env.bob, roles=["5"])).code == 50035
    assert (await patch(guild_env, guild_env.ann, guild_env.bob, roles=None)).body["roles"] == []


async def test_members_cannot_assign_roles_above_their_own(guild_env: GuildEnv) -> None:
    mod = await moderator(guild_env, P.MANAGE_ROLES)
    low = (await guild_env.ann.post(f"/guilds/{guild_env.guild}/roles", {"permissions": "0"})).body[
        "id"
    ]
    own = (await guild_env.ann.get(f"/guilds/{guild_env.guild}/members/{mod.id}")).body["roles"][0]
    assert (await patch(guild_env, mod, guild_env.bob, roles=[low])).status == 200
    assert (await patch(guild_env, mod, guild_env.bob, roles=[low, own])).code == 50013
    assert (await patch(guild_env, mod, mod, roles=[])).code == 50013
    assert (await patch(guild_env, guild_env.bob, guild_env.bob, roles=[low])).code == 50013


async def test_members_can_be_timed_out(guild_env: GuildEnv) -> None:
    await guild_env.bob.connect()
    until = later(hours=1)
    response = await patch(
        guild_env, guild_env.ann, guild_env.bob, communication_disabled_until=until
    )
    shown = response.body["communication_disabled_until"]
    assert shown[:19] == until[:19]
    event = await guild_env.bob.event("GUILD_MEMBER_UPDATE")
    assert event["communication_disabled_until"] == shown
    path = f"/channels/{guild_env.channel}"
    assert (await guild_env.bob.post(f"{path}/messages", {"content": "x"})).code == 50013
    assert (await guild_env.bob.post(f"{path}/typing")).code == 50013
    assert (await guild_env.bob.get(f"{path}/messages")).status == 200
    response = await patch(
        guild_env, guild_env.ann, guild_env.bob, communication_disabled_until=None
    )
    assert response.body["communication_disabled_until"] is None
    await guild_env.say(guild_env.bob, "free")


async def test_a_timeout_expires(guild_env: GuildEnv) -> None:
    await patch(
        guild_env, guild_env.ann, guild_env.bob, communication_disabled_until=later(seconds=-1)
    )
    await guild_env.say(guild_env.bob, "free")


@pytest.mark.parametrize("until", ["soon", pytest.param(later(days=29), id="too late"), 5])
async def test_invalid_timeouts_are_rejected(guild_env: GuildEnv, until: Any) -> None:
    response = await patch(
        guild_env, guild_env.ann, guild_env.bob, communication_disabled_until=until
    )
    assert (response.status, response.code) == (400, 50035)
    assert list(response.body["errors"]) == ["communication_disabled_until"]


async def test_only_members_of_lower_rank_can_be_timed_out(guild_env: GuildEnv) -> None:
    mod = await moderator(guild_env, P.MODERATE_MEMBERS)
    until = later(hours=1)
    assert (
        await patch(guild_env, mod, guild_env.bob, communication_disabled_until=until)
    ).status == 200
    assert (
        await patch(guild_env, mod, guild_env.ann, communication_disabled_until=until)
    ).status == 403
    admin = await moderator(guild_env, P.ADMINISTRATOR)
    assert (
        await patch(guild_env, guild_env.ann, admin, communication_disabled_until=until)
    ).status == 403
    assert (
        await patch(guild_env, guild_env.bob, mod, communication_disabled_until=until)
    ).code == 50013


async def test_only_one_member_flag_can_be_set(guild_env: GuildEnv) -> None:
    # This flag is BYPASSES_VERIFICATION.
    assert (await patch(guild_env, guild_env.ann, guild_env.bob, flags=4 | 1)).body["flags"] == 4
    assert (await patch(guild_env, guild_env.ann, guild_env.bob, flags=0)).body["flags"] == 0
    for permissions, status in (
        (P.MANAGE_GUILD, 200),
        (P.MANAGE_ROLES, 200),
        (P.MODERATE_MEMBERS | P.KICK_MEMBERS, 403),
        (P.MODERATE_MEMBERS | P.KICK_MEMBERS | P.BAN_MEMBERS, 200),
    ):
        mod = await moderator(guild_env, permissions)
        assert (await patch(guild_env, mod, guild_env.bob, flags=4)).status == status


@pytest.mark.parametrize("body", [{"mute": True}, {"deaf": True}, {"channel_id": "5"}])
async def test_voice_changes_fail_for_members_who_are_not_in_voice(
    guild_env: GuildEnv, body: dict[str, Any]
) -> None:
    response = await patch(guild_env, guild_env.ann, guild_env.bob, **body)
    assert (response.status, response.code) == (400, 40032)


@pytest.mark.parametrize(("flag", "shown"), [("1", "bye"), ("0", None)])
async def test_a_header_shows_the_reason_to_the_member(
    guild_env: GuildEnv, flag: str, shown: str | None
) -> None:
    path = f"/guilds/{guild_env.guild}/members/{guild_env.bob.id}"
    headers = {"X-Audit-Log-Reason": "bye", "X-Hearth-Show-Reason": flag}
    await guild_env.ann.delete(path, headers=headers)
    (notice,) = (await guild_env.bob.get("/users/@me/cases")).body["notices"]
    assert notice["reason"] == shown


async def test_members_can_be_kicked(guild_env: GuildEnv) -> None:
    await guild_env.ann.connect()
    await guild_env.bob.connect()
    path = f"/guilds/{guild_env.guild}/members/{guild_env.bob.id}"
    response = await guild_env.ann.delete(path, headers={"X-Audit-Log-Reason": "bye"})
    assert response.status == 204
    gone = {"id": str(guild_env.guild), "removal": "kicked"}
    assert await guild_env.bob.event("GUILD_DELETE") == gone
    event = await guild_env.ann.event("GUILD_MEMBER_REMOVE")
    assert (event["guild_id"], event["user"]["id"]) == (str(guild_env.guild), str(guild_env.bob.id))
    entry = await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert (entry["action_type"], entry["target_id"]) == (20, str(guild_env.bob.id))
    assert entry["reason"] == "bye"
    assert (await guild_env.ann.delete(path)).code == 10007
    assert (await guild_env.bob.get(f"/channels/{guild_env.channel}")).code == 50001
    assert (await guild_env.bob.get("/users/@me/guilds")).body == []
    # After rejoining, the member gets the guild, and others get an event.
    guild_env.server.join(guild_env.guild, guild_env.bob.name)
    assert (await guild_env.bob.event("GUILD_CREATE"))["id"] == str(guild_env.guild)
    event = await guild_env.ann.event("GUILD_MEMBER_ADD")
    assert (event["guild_id"], event["user"]["id"]) == (str(guild_env.guild), str(guild_env.bob.id))


async def test_only_members_of_lower_rank_can_be_kicked(guild_env: GuildEnv) -> None:
    high = await moderator(guild_env, P.KICK_MEMBERS)
    low = await moderator(guild_env, P.KICK_MEMBERS)
    base = f"/guilds/{guild_env.guild}/members"
    for who, target in (
        (low, high),
        (low, guild_env.ann),
        (high, high),
        (guild_env.ann, guild_env.ann),
    ):
        response = await who.delete(f"{base}/{target.id}")
        assert (response.status, response.code) == (403, 50013)
    assert (await high.delete(f"{base}/{low.id}")).status == 204


async def test_a_guild_object(guild_env: GuildEnv) -> None:
    body = (await guild_env.bob.get(f"/guilds/{guild_env.guild}")).body
    assert (body["id"], body["name"], body["owner_id"]) == (
        str(guild_env.guild),
        "Den",
        str(guild_env.ann.id),
    )
    assert [role["name"] for role in body["roles"]] == ["@everyone"]
    assert "approximate_member_count" not in body
    await guild_env.bob.connect()
    counted = (await guild_env.bob.get(f"/guilds/{guild_env.guild}?with_counts=true")).body
    assert counted["approximate_member_count"] == 2
    assert (await guild_env.bob.get("/guilds/5")).code == 10004
    eve = guild_env.create_user("eve")
    assert (await eve.get(f"/guilds/{guild_env.guild}")).code == 50001
