"""Channels and overwrites over HTTP: parameters, limits, rejections, audit log entries and
events.
"""

from typing import Any

import pytest

from hearth.core.permissions import P
from tests.support.harness import ApiResponse, Client
from tests.support.integration.guilds import GuildEnv


async def make(guild_env: GuildEnv, who: Client | None = None, **body: Any) -> ApiResponse:
    """Create a channel."""
    return await (who or guild_env.ann).post(
        f"/guilds/{guild_env.guild}/channels", {"name": "made", **body}
    )


async def moderator(guild_env: GuildEnv, permissions: int, name: str = "mod") -> Client:
    """Create a member with one role that has `permissions`."""
    created = await guild_env.ann.post(
        f"/guilds/{guild_env.guild}/roles", {"permissions": str(permissions)}
    )
    who = guild_env.member(name)
    path = f"/guilds/{guild_env.guild}/members/{who.id}/roles/{created.body['id']}"
    assert (await guild_env.ann.put(path)).status == 204
    return who


async def entries(guild_env: GuildEnv, count: int) -> list[dict[str, Any]]:
    """Return the next audit log entries that ann receives."""
    return [await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE") for _ in range(count)]


def changed(entry: dict[str, Any]) -> dict[str, tuple[Any, Any]]:
    """Return the changes of an entry as (old, new) by key."""
    return {
        change["key"]: (change.get("old_value"), change.get("new_value"))
        for change in entry["changes"]
    }


async def test_every_field_of_a_channel_can_be_set(guild_env: GuildEnv) -> None:
    await guild_env.bob.connect()
    response = await make(
        guild_env,
        topic="about",
        nsfw=True,
        rate_limit_per_user=5,
        default_auto_archive_duration=1440,
        default_thread_rate_limit_per_user=7,
        permission_overwrites=[
            {"id": guild_env.guild, "type": 0, "allow": "2048", "deny": 1 << 13}
        ],
    )
    assert response.status == 201
    wanted = {
        "type": 0,
        "guild_id": str(guild_env.guild),
        "name": "made",
        "position": 2,
        "parent_id": None,
        "topic": "about",
        "nsfw": True,
        "flags": 0,
        "rate_limit_per_user": 5,
        "last_message_id": None,
        "last_pin_timestamp": None,
        "default_auto_archive_duration": 1440,
        "default_thread_rate_limit_per_user": 7,
        "permission_overwrites": [
            {"id": str(guild_env.guild), "type": 0, "allow": "2048", "deny": str(1 << 13)}
        ],
    }
    channel_id = response.body["id"]
    assert response.body == {**wanted, "id": channel_id}
    event = await guild_env.bob.event("CHANNEL_CREATE")
    assert event == response.body | {"member_list_id": "everyone"}
    assert (await guild_env.bob.get(f"/channels/{channel_id}")).body == response.body
    listed = (await guild_env.bob.get(f"/guilds/{guild_env.guild}/channels")).body
    assert response.body in listed
    assert len(listed) == 5


async def test_voice_channels_have_their_own_fields(guild_env: GuildEnv) -> None:
    created = (await make(guild_env, type=2)).body
    assert (created["bitrate"], created["user_limit"], created["rtc_region"]) == (64000, 0, None)
    assert created["video_quality_mode"] == 1
    assert "topic" not in created
    path = f"/channels/{created['id']}"
    body = {"bitrate": 96000, "user_limit": 9, "rtc_region": "here", "video_quality_mode": 2}
    assert body.items() <= (await guild_env.ann.patch(path, body)).body.items()


@pytest.mark.parametrize(
    ("body", "where"),
    [
        ({"name": ""}, "name"),
        ({"name": "x" * 101}, "name"),
        ({"name": None}, "name"),
        ({"type": 1}, "type"),
        ({"topic": "x" * 1025}, "topic"),
        ({"rate_limit_per_user": 21601}, "rate_limit_per_user"),
        ({"bitrate": 7999}, "bitrate"),
        ({"user_limit": -1}, "user_limit"),
        ({"position": -1}, "position"),
        ({"default_auto_archive_duration": 61}, "default_auto_archive_duration"),
        ({"video_quality_mode": 3}, "video_quality_mode"),
        ({"parent_id": "5"}, "parent_id"),
        ({"permission_overwrites": [{"type": 0}]}, "permission_overwrites"),
    ],
)
async def test_values_outside_the_limits_are_rejected(
    guild_env: GuildEnv, body: dict[str, Any], where: str
) -> None:
    for answer in (
        await make(guild_env, **body),
        await guild_env.ann.patch(f"/channels/{guild_env.channel}", body),
    ):
        assert (answer.status, answer.code) == (400, 50035)
        assert list(answer.body["errors"]) == [where]


async def test_new_channels_copy_the_overwrites_of_their_category(guild_env: GuildEnv) -> None:
    hidden = [{"id": str(guild_env.guild), "type": 0, "allow": "0", "deny": str(P.VIEW_CHANNEL)}]
    category = (await make(guild_env, type=4, permission_overwrites=hidden)).body
    assert "topic" not in category
    # A new channel copies the overwrites of its category, unless the request has its own.
    inside = (await make(guild_env, parent_id=category["id"])).body
    assert inside["permission_overwrites"] == hidden
    own = [{"id": str(guild_env.guild), "type": 0, "allow": "0", "deny": "2048"}]
    assert (await make(guild_env, parent_id=category["id"], permission_overwrites=own)).body[
        "permission_overwrites"
    ] == own
    # A channel that moves to another category keeps its overwrites.
    moved = await guild_env.ann.patch(
        f"/channels/{guild_env.channel}", {"parent_id": category["id"]}
    )
    assert moved.body["parent_id"] == category["id"]
    assert moved.body["permission_overwrites"] == []
    assert (await guild_env.bob.get(f"/channels/{guild_env.channel}")).status == 200
    for parent in (inside["id"], "5"):
        assert (await make(guild_env, parent_id=parent)).code == 50035
    assert (await make(guild_env, type=4, parent_id=category["id"])).code == 50035
    for number in range(47):
        assert (await make(guild_env, name=f"c{number}", parent_id=category["id"])).status == 201
    full = await make(guild_env, parent_id=category["id"])
    assert full.body["errors"]["parent_id"]["_errors"][0]["code"] == "CHANNEL_PARENT_MAX_CHANNELS"


async def test_channels_are_sorted_by_position(guild_env: GuildEnv) -> None:
    # A new channel comes last. Categories come first here, and voice channels are sorted
    # separately.
    assert [(await make(guild_env)).body["position"] for _ in range(2)] == [2, 3]
    assert (await make(guild_env, type=2)).body["position"] == 0
    assert (await make(guild_env, position=9)).body["position"] == 9
    response = await guild_env.ann.patch(f"/channels/{guild_env.channel}", {"position": 4})
    assert response.body["position"] == 4


async def test_channel_changes_are_announced_and_logged(guild_env: GuildEnv) -> None:
    await guild_env.ann.connect()
    path = f"/channels/{guild_env.channel}"
    headers = {"X-Audit-Log-Reason": "why"}
    response = await guild_env.ann.patch(path, {"name": "new", "topic": "t"}, headers=headers)
    assert (response.body["name"], response.body["topic"]) == ("new", "t")
    event = await guild_env.ann.event("CHANNEL_UPDATE")
    assert event == response.body | {"member_list_id": "everyone"}
    (entry,) = await entries(guild_env, 1)
    assert entry["action_type"] == 11
    assert (entry["target_id"], entry["user_id"]) == (str(guild_env.channel), str(guild_env.ann.id))
    assert (entry["reason"], entry["guild_id"]) == ("why", str(guild_env.guild))
    assert changed(entry) == {"name": ("general", "new"), "topic": (None, "t")}
    # Requests that change nothing send no event and add no log entry.
    await guild_env.ann.patch(path, {"name": "new"})
    await guild_env.ann.patch(path, {})
    await guild_env.ann.patch(path, {"topic": None})
    (entry,) = await entries(guild_env, 1)
    assert changed(entry) == {"topic": ("t", None)}


async def test_only_text_and_announcement_channels_can_be_converted(guild_env: GuildEnv) -> None:
    path = f"/channels/{guild_env.channel}"
    assert (await guild_env.ann.patch(path, {"type": 5})).body["type"] == 5
    assert (await guild_env.ann.patch(path, {"type": 0})).body["type"] == 0
    assert (await guild_env.ann.patch(path, {"type": 2})).code == 50035


async def test_deleting_a_channel(guild_env: GuildEnv) -> None:
    guild = (await guild_env.ann.get(f"/guilds/{guild_env.guild}")).body
    assert guild["system_channel_id"] == str(guild_env.channel)
    message = await guild_env.say(guild_env.ann, "x")
    gateway = await guild_env.ann.connect()
    response = await guild_env.ann.delete(f"/channels/{guild_env.channel}")
    assert response.status == 200
    assert response.body["id"] == str(guild_env.channel)
    assert response.body["last_message_id"] == message["id"]
    assert (await gateway.event("CHANNEL_DELETE"))["id"] == str(guild_env.channel)
    # Guild settings that used the channel are cleared.
    assert (await gateway.event("GUILD_UPDATE"))["system_channel_id"] is None
    (entry,) = await entries(guild_env, 1)
    assert (entry["action_type"], entry["target_id"]) == (12, str(guild_env.channel))
    assert changed(entry)["name"] == ("general", None)
    for path in ("", f"/messages/{message['id']}", "/messages"):
        assert (await guild_env.ann.get(f"/channels/{guild_env.channel}{path}")).code == 10003


async def test_a_guild_has_up_to_500_channels(guild_env: GuildEnv) -> None:
    there = len((await guild_env.ann.get(f"/guilds/{guild_env.guild}/channels")).body)
    for _ in range(500 - there):
        assert (await make(guild_env)).status == 201
    response = await make(guild_env)
    assert (response.status, response.code) == (400, 30013)


# Overwrites


async def test_overwrites_are_created_changed_and_deleted(guild_env: GuildEnv) -> None:
    await guild_env.ann.connect()
    path = f"/channels/{guild_env.channel}/permissions/{guild_env.bob.id}"
    received: list[Any] = []
    for body in (
        {"type": 1, "allow": "2048", "deny": "0"},
        {"type": 1, "deny": 2048},
        {"deny": 2048},
    ):
        assert (await guild_env.ann.put(path, body)).status == 204
        received = (await guild_env.ann.get(f"/channels/{guild_env.channel}")).body[
            "permission_overwrites"
        ]
    assert received == [{"id": str(guild_env.bob.id), "type": 1, "allow": "0", "deny": "2048"}]
    assert (await guild_env.ann.delete(path)).status == 204
    assert (await guild_env.ann.delete(path)).code == 10009
    assert (await guild_env.ann.get(f"/channels/{guild_env.channel}")).body[
        "permission_overwrites"
    ] == []
    # The third PUT changed nothing, and so added no entry.
    created, updated, deleted = await entries(guild_env, 3)
    assert [item["action_type"] for item in (created, updated, deleted)] == [13, 14, 15]
    for item in (created, updated, deleted):
        assert item["target_id"] == str(guild_env.channel)
        assert item["options"] == {"id": str(guild_env.bob.id), "type": "1"}
    assert changed(created) == {"allow": (None, "2048"), "deny": (None, "0")}
    assert changed(updated) == {"allow": ("2048", "0"), "deny": ("0", "2048")}
    assert changed(deleted) == {"allow": ("0", None), "deny": ("2048", None)}


async def test_the_audit_log_names_the_role_of_an_overwrite(guild_env: GuildEnv) -> None:
    await guild_env.ann.connect()
    await guild_env.ann.put(
        f"/channels/{guild_env.channel}/permissions/{guild_env.guild}", {"deny": "2048"}
    )
    (entry,) = await entries(guild_env, 1)
    assert entry["options"] == {"id": str(guild_env.guild), "type": "0", "role_name": "@everyone"}


@pytest.mark.parametrize("kind", [0, 1])
async def test_overwrites_need_an_existing_role_or_member(guild_env: GuildEnv, kind: int) -> None:
    # A role ID cannot be used for a member, and a member ID cannot be used for a role.
    target = guild_env.bob.id if kind == 0 else guild_env.guild
    for overwrite_id in (target, 5):
        path = f"/channels/{guild_env.channel}/permissions/{overwrite_id}"
        response = await guild_env.ann.put(path, {"type": kind, "allow": "0", "deny": "2048"})
        assert (response.status, response.code) == (404, 10009)
        item = {"id": overwrite_id, "type": kind, "deny": "2048"}
        assert (await make(guild_env, permission_overwrites=[item])).code == 10009
    known = f"/channels/{guild_env.channel}/permissions/{guild_env.guild}"
    assert (await guild_env.ann.put(known, {"type": 0, "deny": "2048"})).status == 204
    assert (await guild_env.ann.put(known, {"type": 1, "deny": "2048"})).code == 10009


async def test_unknown_permission_bits_are_dropped(guild_env: GuildEnv) -> None:
    path = f"/channels/{guild_env.channel}/permissions/{guild_env.guild}"
    assert (await guild_env.ann.put(path, {"deny": str(1 << 47 | 1 << 60 | 2048)})).status == 204
    (received,) = (await guild_env.ann.get(f"/channels/{guild_env.channel}")).body[
        "permission_overwrites"
    ]
    assert received["deny"] == "2048"
    assert (await guild_env.ann.put(path, {"deny": "-1"})).code == 50035


async def test_members_cannot_grant_permissions_that_they_lack(guild_env: GuildEnv) -> None:
    mod = await moderator(guild_env, P.MANAGE_ROLES | P.MANAGE_CHANNELS)
    path = f"/channels/{guild_env.channel}/permissions/{guild_env.guild}"
    assert (await mod.put(path, {"allow": str(P.MANAGE_MESSAGES)})).code == 50013
    assert (await mod.put(path, {"deny": str(P.MANAGE_MESSAGES)})).code == 50013
    # Only administrators can grant MANAGE_ROLES.
    assert (await mod.put(path, {"allow": str(P.MANAGE_ROLES)})).code == 50013
    assert (await mod.put(path, {"allow": str(P.SEND_MESSAGES)})).status == 204
    overwrite = {"id": guild_env.guild, "type": 0, "allow": str(P.MANAGE_MESSAGES)}
    assert (await make(guild_env, mod, permission_overwrites=[overwrite])).code == 50013
    patch = {"permission_overwrites": [overwrite]}
    assert (await mod.patch(f"/channels/{guild_env.channel}", patch)).code == 50013
    # They cannot remove such permissions that the owner has set, either.
    assert (await guild_env.ann.put(path, {"allow": str(P.MANAGE_MESSAGES)})).status == 204
    editor = await moderator(guild_env, P.MANAGE_ROLES, "editor")
    await guild_env.ann.put(path, {"deny": str(P.MANAGE_WEBHOOKS)})
    assert (await editor.delete(path)).code == 50013


async def test_members_can_allow_what_a_channel_denies_them(guild_env: GuildEnv) -> None:
    mod = await moderator(guild_env, P.MANAGE_ROLES)
    path = f"/channels/{guild_env.channel}/permissions/{guild_env.guild}"
    assert (await guild_env.ann.put(path, {"deny": str(P.SEND_MESSAGES)})).status == 204
    assert (await mod.put(path, {"allow": str(P.SEND_MESSAGES)})).status == 204


async def test_manage_roles_in_a_channel_allows_granting_all_permissions(
    guild_env: GuildEnv,
) -> None:
    path = f"/channels/{guild_env.channel}/permissions/{guild_env.guild}"
    body = {"allow": str(P.MANAGE_MESSAGES)}
    assert (await guild_env.bob.put(path, body)).code == 50013
    own = f"/channels/{guild_env.channel}/permissions/{guild_env.bob.id}"
    await guild_env.ann.put(own, {"type": 1, "allow": str(P.MANAGE_ROLES)})
    assert (await guild_env.bob.put(path, body)).status == 204
    # The overwrite has no effect in other channels.
    created = (await make(guild_env)).body["id"]
    assert (
        await guild_env.bob.put(f"/channels/{created}/permissions/{guild_env.guild}", body)
    ).code == 50013


async def test_overwrites_of_a_patch_need_manage_roles(guild_env: GuildEnv) -> None:
    mod = await moderator(guild_env, P.MANAGE_CHANNELS)
    path = f"/channels/{guild_env.channel}"
    assert (await mod.patch(path, {"topic": "x"})).status == 200
    overwrite = {"id": guild_env.guild, "type": 0, "deny": str(P.SEND_MESSAGES)}
    assert (await mod.patch(path, {"permission_overwrites": [overwrite]})).code == 50013


async def test_a_request_has_up_to_100_overwrites(guild_env: GuildEnv) -> None:
    many = [{"id": guild_env.guild, "type": 0}] * 101
    response = await make(guild_env, permission_overwrites=many)
    assert list(response.body["errors"]) == ["permission_overwrites"]


async def test_hidden_channels_are_rejected_with_missing_access(guild_env: GuildEnv) -> None:
    path = f"/channels/{guild_env.channel}"
    await guild_env.ann.put(f"{path}/permissions/{guild_env.guild}", {"deny": str(P.VIEW_CHANNEL)})
    for answer in (
        await guild_env.bob.get(path),
        await guild_env.bob.get(f"{path}/messages"),
        await guild_env.bob.post(f"{path}/messages", {"content": "x"}),
        await guild_env.bob.patch(path, {"name": 5}),
        await guild_env.bob.delete(path),
    ):
        assert (answer.status, answer.code) == (403, 50001)
    listed = (await guild_env.bob.get(f"/guilds/{guild_env.guild}/channels")).body
    assert str(guild_env.channel) not in {item["id"] for item in listed}
