"""Roles over HTTP: parameters, limits, rejections, audit log entries and events."""

from typing import Any

import pytest

from hearth.core.permissions import ALL_PERMISSIONS, DEFAULT_PERMISSIONS, P
from tests.support.harness import ApiResponse, Client
from tests.support.integration.guilds import GuildEnv


async def make(guild_env: GuildEnv, who: Client | None = None, **body: Any) -> ApiResponse:
    """A new role."""
    return await (who or guild_env.ann).post(f"/guilds/{guild_env.guild}/roles", body)


async def give(guild_env: GuildEnv, who: Client, role_id: str) -> None:
    """Give a member a role as ann."""
    path = f"/guilds/{guild_env.guild}/members/{who.id}/roles/{role_id}"
    assert (await guild_env.ann.put(path)).status == 204


def changed(entry: dict[str, Any]) -> dict[str, tuple[Any, Any]]:
    """Return the changes of an entry as (old, new) by key."""
    return {
        change["key"]: (change.get("old_value"), change.get("new_value"))
        for change in entry["changes"]
    }


async def test_every_field_of_a_role_can_be_set(guild_env: GuildEnv) -> None:
    await guild_env.ann.connect()
    wanted = {
        "name": "crew",
        "permissions": str(P.KICK_MEMBERS | P.VIEW_CHANNEL),
        "color": 0x3366FF,
        "hoist": True,
        "mentionable": True,
        "unicode_emoji": "🔥",
    }
    headers = {"X-Audit-Log-Reason": "why"}
    response = await guild_env.ann.post(f"/guilds/{guild_env.guild}/roles", wanted, headers=headers)
    role = response.body
    assert response.status == 200
    assert role == {
        **wanted,
        "id": role["id"],
        "position": 1,
        "colors": {"primary_color": 0x3366FF, "secondary_color": None, "tertiary_color": None},
        "managed": False,
        "icon": None,
        "flags": 0,
    }
    event = await guild_env.ann.event("GUILD_ROLE_CREATE")
    assert event == {"guild_id": str(guild_env.guild), "role": role}
    entry = await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert (entry["action_type"], entry["target_id"]) == (30, role["id"])
    assert entry["reason"] == "why"
    assert changed(entry)["name"] == (None, "crew")
    assert changed(entry)["permissions"] == (None, wanted["permissions"])
    assert (await guild_env.bob.get(f"/guilds/{guild_env.guild}/roles/{role['id']}")).body == role
    assert role in (await guild_env.bob.get(f"/guilds/{guild_env.guild}/roles")).body
    assert role in (await guild_env.bob.get(f"/guilds/{guild_env.guild}")).body["roles"]


async def test_a_new_role_has_defaults(guild_env: GuildEnv) -> None:
    role = (await make(guild_env)).body
    assert (role["name"], role["color"], role["hoist"]) == ("new role", 0, False)
    # The default permissions are those of @everyone.
    assert role["permissions"] == str(DEFAULT_PERMISSIONS)


async def test_roles_can_have_colors(guild_env: GuildEnv) -> None:
    colors = {"primary_color": 1, "secondary_color": 2}
    role = (await make(guild_env, colors=colors, color=9)).body
    assert (role["color"], role["colors"]) == (1, {**colors, "tertiary_color": None})
    path = f"/guilds/{guild_env.guild}/roles/{role['id']}"
    assert (await guild_env.ann.patch(path, {"color": 5})).body["colors"]["primary_color"] == 5
    response = await make(guild_env, colors={"secondary_color": 2})
    assert list(response.body["errors"]["colors"]) == ["primary_color"]


@pytest.mark.parametrize(
    "body",
    [
        {"name": "x" * 101},
        {"name": ""},
        {"color": 1 << 24},
        {"permissions": "x"},
        {"permissions": -1},
        {"hoist": "perhaps"},
    ],
)
async def test_values_outside_the_limits_are_rejected(
    guild_env: GuildEnv, body: dict[str, Any]
) -> None:
    role = (await make(guild_env)).body
    path = f"/guilds/{guild_env.guild}/roles/{role['id']}"
    for answer in (await make(guild_env, **body), await guild_env.ann.patch(path, body)):
        assert (answer.status, answer.code) == (400, 50035)
        assert list(answer.body["errors"]) == list(body)


async def test_an_icon_must_be_an_image(guild_env: GuildEnv) -> None:
    response = await make(guild_env, icon="data:image/png;base64,AAAA")
    assert (response.status, response.code) == (400, 50035)
    assert list(response.body["errors"]) == ["icon"]


async def test_unknown_permission_bits_are_dropped(guild_env: GuildEnv) -> None:
    everything = str((1 << 63) - 1)
    role = (await make(guild_env, permissions=everything)).body
    assert int(role["permissions"]) == ALL_PERMISSIONS
    path = f"/guilds/{guild_env.guild}/roles/{role['id']}"
    unknown = str(1 << 47 | 1 << 60 | P.VIEW_CHANNEL)
    changed_role = (await guild_env.ann.patch(path, {"permissions": unknown})).body
    assert changed_role["permissions"] == str(P.VIEW_CHANNEL)


async def test_role_changes_are_announced_and_logged(guild_env: GuildEnv) -> None:
    role = (await make(guild_env, name="old")).body
    await guild_env.ann.connect()
    path = f"/guilds/{guild_env.guild}/roles/{role['id']}"
    response = await guild_env.ann.patch(path, {"name": "new", "hoist": True})
    assert response.body == {**role, "name": "new", "hoist": True}
    event = await guild_env.ann.event("GUILD_ROLE_UPDATE")
    assert event == {"guild_id": str(guild_env.guild), "role": response.body}
    entry = await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert (entry["action_type"], entry["target_id"]) == (31, role["id"])
    assert changed(entry) == {"name": ("old", "new"), "hoist": (False, True)}
    # Requests without changes, or with null for required fields, send no event and add no entry.
    same = await guild_env.ann.patch(path, {"name": None, "permissions": None, "hoist": True})
    assert same.body == response.body
    await make(guild_env, name="marker")
    entry = await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert entry["action_type"] == 30
    assert (await guild_env.ann.patch(f"/guilds/{guild_env.guild}/roles/5", {})).code == 10011


async def test_only_permissions_of_the_everyone_role_can_change(guild_env: GuildEnv) -> None:
    path = f"/guilds/{guild_env.guild}/roles/{guild_env.guild}"
    body = {"name": "x", "color": 5, "hoist": True, "permissions": "1024"}
    role = (await guild_env.ann.patch(path, body)).body
    assert (role["name"], role["color"], role["hoist"]) == ("@everyone", 0, False)
    assert (role["permissions"], role["position"]) == ("1024", 0)
    assert (await guild_env.ann.delete(path)).code == 50028


async def test_deleting_a_role_removes_it_from_members_and_channels(guild_env: GuildEnv) -> None:
    role = (await make(guild_env, name="gone")).body["id"]
    await give(guild_env, guild_env.bob, role)
    await guild_env.ann.put(f"/channels/{guild_env.channel}/permissions/{role}", {"deny": "2048"})
    gateway = await guild_env.ann.connect()
    path = f"/guilds/{guild_env.guild}/roles/{role}"
    assert (await guild_env.ann.delete(path)).status == 204
    event = await gateway.event("GUILD_ROLE_DELETE")
    assert event == {"guild_id": str(guild_env.guild), "role_id": role}
    assert (await gateway.event("GUILD_MEMBER_UPDATE"))["roles"] == []
    assert (await gateway.event("CHANNEL_UPDATE"))["permission_overwrites"] == []
    entry = await gateway.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert (entry["action_type"], entry["target_id"]) == (32, role)
    assert changed(entry)["name"] == ("gone", None)
    assert (await guild_env.bob.get(f"/guilds/{guild_env.guild}/members/{guild_env.bob.id}")).body[
        "roles"
    ] == []
    for answer in (await guild_env.ann.get(path), await guild_env.ann.delete(path)):
        assert (answer.status, answer.code) == (404, 10011)


async def test_roles_can_be_given_and_removed(guild_env: GuildEnv) -> None:
    role = (await make(guild_env, name="crew")).body["id"]
    await guild_env.ann.connect()
    path = f"/guilds/{guild_env.guild}/members/{guild_env.bob.id}/roles/{role}"
    for method, roles, key in (("PUT", [role], "$add"), ("DELETE", [], "$remove")):
        # Repeating the request changes nothing.
        for _ in range(2):
            response = await guild_env.ann.call(method, path, headers={"X-Audit-Log-Reason": "why"})
            assert response.status == 204
        event = await guild_env.ann.event("GUILD_MEMBER_UPDATE")
        assert event["roles"] == roles
        assert (event["guild_id"], event["user"]["id"]) == (
            str(guild_env.guild),
            str(guild_env.bob.id),
        )
        entry = await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
        assert (entry["action_type"], entry["target_id"]) == (25, str(guild_env.bob.id))
        assert entry["changes"] == [{"key": key, "new_value": [{"id": role, "name": "crew"}]}]
        assert entry["reason"] == "why"
    await guild_env.say(guild_env.ann, "marker")
    await guild_env.ann.event("MESSAGE_CREATE")
    assert guild_env.ann.gateway is not None
    assert guild_env.ann.gateway.names().count("GUILD_MEMBER_UPDATE") == 2
    base = f"/guilds/{guild_env.guild}/members"
    assert (await guild_env.ann.put(f"{base}/{guild_env.bob.id}/roles/5")).code == 10011
    assert (await guild_env.ann.put(f"{base}/5/roles/{role}")).code == 10007
    assert (
        await guild_env.ann.put(f"{base}/{guild_env.bob.id}/roles/{guild_env.guild}")
    ).code == 50028


async def test_the_role_of_a_bot_cannot_be_given_to_others(guild_env: GuildEnv) -> None:
    bot = guild_env.bot(permissions=P.MANAGE_ROLES)
    roles = (await guild_env.ann.get(f"/guilds/{guild_env.guild}/roles")).body
    managed = next(role for role in roles if role["managed"])
    assert managed["tags"] == {"bot_id": str(bot.id)}
    assert (managed["name"], managed["permissions"]) == (bot.name, str(P.MANAGE_ROLES))
    path = f"/guilds/{guild_env.guild}/members/{guild_env.bob.id}/roles/{managed['id']}"
    for answer in (
        await guild_env.ann.put(path),
        await guild_env.ann.delete(
            f"/guilds/{guild_env.guild}/members/{bot.id}/roles/{managed['id']}"
        ),
        await guild_env.ann.delete(f"/guilds/{guild_env.guild}/roles/{managed['id']}"),
    ):
        assert (answer.status, answer.code) == (400, 50028)


async def test_members_can_manage_only_lower_roles(guild_env: GuildEnv) -> None:
    # With equal positions, the older role ranks higher.
    high = (await make(guild_env, permissions=str(P.MANAGE_ROLES | P.KICK_MEMBERS))).body["id"]
    low = (await make(guild_env, permissions="0")).body["id"]
    await give(guild_env, guild_env.bob, high)
    path = f"/guilds/{guild_env.guild}/roles"
    assert (await guild_env.bob.patch(f"{path}/{low}", {"name": "x"})).status == 200
    assert (await guild_env.bob.patch(f"{path}/{high}", {"name": "x"})).code == 50013
    assert (await guild_env.bob.delete(f"{path}/{high}")).code == 50013
    given = f"/guilds/{guild_env.guild}/members/{guild_env.ann.id}/roles"
    assert (await guild_env.bob.put(f"{given}/{low}")).status == 204
    assert (await guild_env.bob.put(f"{given}/{high}")).code == 50013


async def test_members_cannot_grant_permissions_that_they_lack(guild_env: GuildEnv) -> None:
    high = (await make(guild_env, permissions=str(P.MANAGE_ROLES))).body["id"]
    low = (await make(guild_env, permissions=str(P.BAN_MEMBERS))).body["id"]
    await give(guild_env, guild_env.bob, high)
    path = f"/guilds/{guild_env.guild}/roles"
    wish = str(P.MANAGE_ROLES | P.BAN_MEMBERS)
    assert (await make(guild_env, guild_env.bob, permissions=wish)).code == 50013
    assert (await make(guild_env, guild_env.bob, permissions=str(P.MANAGE_ROLES))).status == 200
    # Permissions that the role already has can stay, and can be removed.
    assert (await guild_env.bob.patch(f"{path}/{low}", {"permissions": wish})).status == 200
    wish = str(P.KICK_MEMBERS)
    assert (await guild_env.bob.patch(f"{path}/{low}", {"permissions": wish})).code == 50013
    assert (await guild_env.bob.patch(f"{path}/{low}", {"permissions": "0"})).status == 200


async def test_a_guild_has_up_to_250_roles(guild_env: GuildEnv) -> None:
    for _ in range(249):
        assert (await make(guild_env)).status == 200
    response = await make(guild_env)
    assert (response.status, response.code) == (400, 30005)
