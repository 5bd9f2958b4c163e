"""Custom emojis of guilds."""

from typing import Any

import pytest

from hearth.actions.messages.expressions.emojis import migrate_emoji_images
from hearth.core.errors import (
    MAX_ANIMATED_EMOJIS,
    MAX_EMOJIS,
    MISSING_PERMISSIONS,
    UNKNOWN_EMOJI,
    ApiError,
)
from hearth.core.messages.expressions.emojis import Emoji, EmojiImage
from hearth.core.messages.limits import ContentLimits
from hearth.core.permissions import P
from hearth.core.wire_names import get_wire_name
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, AppHarness
from tests.support.actions.emojis import IMAGE, MOVING, PNG, make, read_image
from tests.support.samples.images import data_uri


async def grant(app: AppHarness, permissions: int) -> None:
    body = {"permissions": str(permissions)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    app.take_events()


async def test_an_emoji_is_created_listed_changed_and_deleted(app: AppHarness) -> None:
    created = await make(app, roles=[MODS])
    assert created == {
        "id": created["id"],
        "name": "wave",
        "roles": [str(MODS)],
        "require_colons": True,
        "managed": False,
        "animated": False,
        "available": True,
        "user": created["user"],
    }
    assert created["user"]["username"] == "ann"
    assert app.take_events() == ["GUILD_EMOJIS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    where = {"guild_id": GUILD, "emoji_id": int(created["id"])}
    plain = {key: value for key, value in created.items() if key != "user"}
    assert await app.call("get_guild_emoji", BOB, **where) == plain
    assert await app.call("list_guild_emojis", BOB, guild_id=GUILD) == [plain]
    assert await app.call("list_guild_emojis", ANN, guild_id=GUILD) == [created]
    guild = await app.call("get_guild", BOB, guild_id=GUILD)
    assert guild["emojis"] == [plain]
    assert await read_image(app, created["id"]) == ("png", PNG)
    body = {"name": "hello", "roles": []}
    changed = await app.call("update_guild_emoji", ANN, body, **where)
    assert (changed["name"], changed["roles"]) == ("hello", [])
    assert app.take_events() == ["GUILD_EMOJIS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    await app.call("update_guild_emoji", ANN, body, **where)
    assert app.take_events() == []
    await app.call("delete_guild_emoji", ANN, **where)
    assert app.take_events() == ["GUILD_EMOJIS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert (await app.snapshot()).emojis == {}
    assert await read_image(app, created["id"]) is None
    await app.expect_error(UNKNOWN_EMOJI, "get_guild_emoji", BOB, **where)
    await app.expect_error(UNKNOWN_EMOJI, "delete_guild_emoji", ANN, **where)


async def test_the_audit_log_records_emoji_changes(app: AppHarness) -> None:
    created = await make(app)
    entry = (await app.leader.metadata.audit_entries(GUILD, 1))[0]
    assert (entry.action_type, entry.target_id) == (60, int(created["id"]))
    assert entry.changes == b'[{"key":"name","new_value":"wave"}]'


async def test_commits_do_not_contain_emoji_images(app: AppHarness) -> None:
    await make(app)
    kinds = [get_wire_name(type(entity)) for commit in app.commits for entity in commit.save]
    assert kinds == ["Emoji", "AuditEntry"]


async def test_images_of_earlier_versions_become_blobs(app: AppHarness) -> None:
    runtime = app.leader
    emojis = [Emoji(id=3000 + i, guild_id=GUILD, name=f"old{i}") for i in range(45)]
    images = [EmojiImage(emoji_id=emoji.id, data=PNG + bytes([emoji.id % 3])) for emoji in emojis]
    await runtime.write([*emojis, *images])
    runtime.publish(await runtime.load_aggregate(GUILD), emojis)
    assert await migrate_emoji_images(runtime) == 45
    assert await migrate_emoji_images(runtime) == 0
    assert await runtime.metadata.emoji_images(1) == []
    for image in images:
        assert await read_image(app, image.emoji_id) == ("png", image.data)


async def test_changing_own_emojis_needs_fewer_permissions(app: AppHarness) -> None:
    another = await make(app)
    await grant(app, P.CREATE_GUILD_EXPRESSIONS)
    own = await make(app, CAT)
    app.take_events()
    assert await app.call("get_guild_emoji", CAT, guild_id=GUILD, emoji_id=int(own["id"])) == own
    where = {"guild_id": GUILD, "emoji_id": int(another["id"])}
    await app.expect_error(MISSING_PERMISSIONS, "update_guild_emoji", CAT, {"name": "xy"}, **where)
    await app.expect_error(MISSING_PERMISSIONS, "delete_guild_emoji", CAT, **where)
    await app.call("delete_guild_emoji", CAT, guild_id=GUILD, emoji_id=int(own["id"]))
    await grant(app, P.MANAGE_GUILD_EXPRESSIONS)
    await app.call("delete_guild_emoji", CAT, **where)
    app.take_events()
    wish = {"name": "wave", "image": IMAGE}
    for who in (BOB, CAT):
        await app.expect_error(MISSING_PERMISSIONS, "create_guild_emoji", who, wish, guild_id=GUILD)
    # A member without permission gets the same error for existing and missing emojis.
    await app.expect_error(
        MISSING_PERMISSIONS, "delete_guild_emoji", BOB, guild_id=GUILD, emoji_id=5
    )


async def test_a_guild_has_a_limit_for_each_kind_of_emoji(app: AppHarness) -> None:
    app.leader.settings.limits = ContentLimits(emojis=2)
    for error, image in ((MAX_EMOJIS, IMAGE), (MAX_ANIMATED_EMOJIS, MOVING)):
        for _ in range(2):
            app.clock.seconds += 1
            created = await make(app, image=image)
            assert created["animated"] == (image is MOVING)
        app.take_events()
        wish = {"name": "wave", "image": image}
        await app.expect_error(error, "create_guild_emoji", ANN, wish, guild_id=GUILD)


@pytest.mark.parametrize(
    ("field", "value", "code"),
    [
        ("name", "x", "BASE_TYPE_BAD_LENGTH"),
        ("name", "x" * 33, "BASE_TYPE_BAD_LENGTH"),
        ("name", "a b", "STRING_TYPE_REGEX"),
        ("image", "hello", "IMAGE_INVALID"),
        ("image", "data:image/png;base64,AAAA", "IMAGE_INVALID"),
        ("image", data_uri(PNG[:60]), "IMAGE_INVALID"),
        (
            "image",
            data_uri(PNG + bytes(262_144)),
            "BINARY_TYPE_MAX_SIZE",
        ),
        ("roles", [5], "ROLE_UNKNOWN"),
    ],
)
async def test_invalid_emojis_are_rejected(
    app: AppHarness, field: str, value: Any, code: str
) -> None:
    with pytest.raises(ApiError) as caught:
        await make(app, **{field: value})
    assert list(caught.value.extra["errors"]) == [field]
    assert caught.value.extra["errors"][field]["_errors"][0]["code"] == code
    assert app.take_events() == []


async def test_an_emoji_can_be_edited_after_its_role_is_deleted(app: AppHarness) -> None:
    where = {"guild_id": GUILD, "emoji_id": int((await make(app, roles=[MODS]))["id"])}
    await app.call("delete_guild_role", ANN, guild_id=GUILD, role_id=MODS)
    emoji = await app.call("update_guild_emoji", ANN, {"name": "renamed"}, **where)
    assert emoji["roles"] == [str(MODS)]
    app.take_events()
