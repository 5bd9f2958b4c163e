"""Avatars, icons, banners and splashes: replies, events, stored blobs and rejections."""

from typing import Any

import pytest
from PIL.ImageOps import exif_transpose

from hearth.core.errors import INVALID_FORM, MISSING_PERMISSIONS
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, AppHarness
from tests.support.actions.ownership import delete_for_good
from tests.support.samples.images import (
    SECRET,
    animation,
    data_uri,
    decode_image,
    photograph,
    still,
)

STILL, MOVING = data_uri(still()), data_uri(animation())


async def kept(app: AppHarness, path: str) -> tuple[str | None, bytes] | None:
    """Return the hash and the bytes of the stored image at a path."""
    runtime = app.leader
    asset = await runtime.metadata.asset(path)
    if asset is None:
        return None
    return asset.hash, b"".join([piece async for piece in runtime.blobs.read(asset.blob)])


PLACES: list[tuple[str, dict[str, int], str, str, list[str]]] = [
    ("update_my_user", {}, "avatar", f"avatars/{ANN}", ["USER_UPDATE"]),
    ("update_my_user", {}, "banner", f"banners/{ANN}", ["USER_UPDATE"]),
    ("update_my_profile", {}, "banner", f"banners/{ANN}", ["USER_UPDATE"]),
    ("update_my_guild_member", {"guild_id": GUILD}, "avatar", f"guilds/{GUILD}/users/{ANN}/avatars",
     ["GUILD_MEMBER_UPDATE"]),
    ("update_my_guild_member", {"guild_id": GUILD}, "banner", f"guilds/{GUILD}/users/{ANN}/banners",
     ["GUILD_MEMBER_UPDATE"]),
    ("update_guild", {"guild_id": GUILD}, "icon", f"icons/{GUILD}", ["GUILD_UPDATE"]),
    ("update_guild", {"guild_id": GUILD}, "banner", f"banners/{GUILD}", ["GUILD_UPDATE"]),
    ("update_guild", {"guild_id": GUILD}, "splash", f"splashes/{GUILD}", ["GUILD_UPDATE"]),
    ("update_guild", {"guild_id": GUILD}, "discovery_splash", f"discovery-splashes/{GUILD}",
     ["GUILD_UPDATE"]),
    ("update_guild_role", {"guild_id": GUILD, "role_id": MODS}, "icon", f"role-icons/{MODS}",
     ["GUILD_ROLE_UPDATE"]),
]  # fmt: skip


@pytest.mark.parametrize(
    ("name", "where", "field", "path", "events"), PLACES, ids=[f"{p[0]}-{p[2]}" for p in PLACES]
)
async def test_images_are_set_changed_and_removed(
    app: AppHarness, name: str, where: dict[str, int], field: str, path: str, events: list[str]
) -> None:
    audited = name in ("update_guild", "update_guild_role")
    events = [*events, "GUILD_AUDIT_LOG_ENTRY_CREATE"] if audited else events

    async def change(value: str | None) -> Any:
        result = await app.call(name, ANN, {field: value}, **where)
        received = app.take_events()
        assert [
            event for event in received if event != "GUILD_MEMBER_UPDATE" or event in events
        ] == events
        return result[field]

    first = await change(STILL)
    found = await kept(app, path)
    assert found is not None
    assert found == (first, still())
    assert len(first) == 32
    second = await change(MOVING)
    assert second == f"a_{second[2:]}"
    assert await kept(app, path) == (second, animation())
    assert await change(None) is None
    assert await kept(app, path) is None
    if audited:
        entries = await app.leader.metadata.audit_entries(GUILD, 3)
        key = f"{field}_hash" if name == "update_guild" else "icon"
        for entry in entries:
            assert f'"key":"{key}"'.encode() in (entry.changes or b"")


async def test_other_users_see_avatars_icons_and_banners(app: AppHarness) -> None:
    mine = await app.call("update_my_user", BOB, {"avatar": STILL, "banner": MOVING})
    assert (await app.call("get_user", ANN, user_id=BOB))["avatar"] == mine["avatar"]
    profile = await app.call("get_user_profile", ANN, user_id=BOB)
    assert profile["user"]["banner"] == profile["user_profile"]["banner"] == mine["banner"]
    body = {"avatar": MOVING, "banner": STILL}
    there = await app.call("update_my_guild_member", BOB, body, guild_id=GUILD)
    assert there["user"]["avatar"] == mine["avatar"] != there["avatar"]
    result = await app.call("get_guild_member", ANN, guild_id=GUILD, user_id=BOB)
    assert (result["avatar"], result["banner"]) == (there["avatar"], there["banner"])
    icon = await app.call("update_guild", ANN, {"icon": STILL, "banner": STILL}, guild_id=GUILD)
    guilds = await app.call("list_my_guilds", BOB)
    assert (guilds[0]["icon"], guilds[0]["banner"]) == (icon["icon"], icon["banner"])
    (await app.snapshot()).members.get(BOB)


async def test_a_new_guild_and_a_new_role_have_their_icons(app: AppHarness) -> None:
    created = await app.call("create_my_guild", ANN, {"name": "New", "icon": STILL})
    assert await kept(app, f"icons/{created['id']}") == (created["icon"], still())
    role = await app.call("create_guild_role", ANN, {"icon": STILL}, guild_id=GUILD)
    assert await kept(app, f"role-icons/{role['id']}") == (role["icon"], still())
    await app.call("delete_guild_role", ANN, guild_id=GUILD, role_id=int(role["id"]))
    assert await kept(app, f"role-icons/{role['id']}") is None
    await delete_for_good(app.entry, int(created["id"]))
    await app.leader.tasks.wait("follow-up")
    assert await kept(app, f"icons/{created['id']}") is None


async def test_metadata_are_removed(app: AppHarness) -> None:
    await app.call("update_my_user", BOB, {"avatar": data_uri(photograph("jpeg", 6))})
    found = await kept(app, f"avatars/{BOB}")
    assert found is not None
    assert SECRET not in found[1]
    assert exif_transpose(decode_image(found[1])).size == (20, 40)


async def test_a_guild_avatar_is_deleted_with_its_member(app: AppHarness) -> None:
    await app.call("update_my_guild_member", BOB, {"avatar": STILL}, guild_id=GUILD)
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert await kept(app, f"guilds/{GUILD}/users/{BOB}/avatars") is None


@pytest.mark.parametrize(
    ("value", "code"),
    [
        ("x", "IMAGE_INVALID"),
        (data_uri(b"<svg/>"), "IMAGE_INVALID"),
        (data_uri(still()[:60]), "IMAGE_INVALID"),
        (data_uri(still() + bytes(9 << 20)), "BINARY_TYPE_MAX_SIZE"),
        (5, "IMAGE_INVALID"),
    ],
    ids=["text", "svg", "broken", "large", "number"],
)
@pytest.mark.parametrize(
    ("name", "where", "field", "path", "events"), PLACES[::3], ids=[p[0] for p in PLACES[::3]]
)
async def test_invalid_images_are_rejected(
    app: AppHarness,
    name: str,
    where: Any,
    field: str,
    path: str,
    events: Any,
    value: Any,
    code: str,
) -> None:
    error = await app.expect_error(INVALID_FORM, name, ANN, {field: value}, **where)
    assert error.extra["errors"][field]["_errors"][0]["code"] == code
    assert await kept(app, path) is None


async def test_permissions(app: AppHarness) -> None:
    icon = {"icon": STILL}
    await app.expect_error(MISSING_PERMISSIONS, "update_guild", BOB, icon, guild_id=GUILD)
    await app.expect_error(
        MISSING_PERMISSIONS, "update_guild", CAT, {"banner": None}, guild_id=GUILD
    )
    await app.call("update_guild_role", ANN, {"permissions": str(int(P.MANAGE_GUILD))},
                     guild_id=GUILD, role_id=MODS)  # fmt: skip
    assert (await app.call("update_guild", CAT, icon, guild_id=GUILD))["icon"]
