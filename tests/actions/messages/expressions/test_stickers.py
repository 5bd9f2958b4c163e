"""Stickers of guilds."""

from typing import Any

import pytest

from hearth.actions.messages.render import try_decode_message
from hearth.core.errors import (
    EMPTY_MESSAGE,
    FILE_TOO_LARGE,
    INVALID_FORM,
    INVALID_STICKER,
    MAX_STICKERS,
    MISSING_PERMISSIONS,
    UNKNOWN_STICKER,
    ApiError,
)
from hearth.core.messages.expressions.stickers import MAX_STICKER_BYTES
from hearth.core.messages.limits import ContentLimits
from hearth.core.messages.search.index import build_document
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.stickers import a_file, make


async def grant(app: AppHarness, permissions: int, role: int = MODS) -> None:
    body = {"permissions": str(permissions)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=role)
    app.take_events()


async def test_a_sticker_is_created_listed_changed_and_deleted(app: AppHarness) -> None:
    created = await make(app, description="a hand")
    assert created == {
        "id": created["id"],
        "guild_id": str(GUILD),
        "name": "wave",
        "tags": "👋",
        "description": "a hand",
        "type": 2,
        "format_type": 1,
        "available": True,
        "user": created["user"],
    }
    assert created["user"]["username"] == "ann"
    assert app.take_events() == ["GUILD_STICKERS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    where = {"guild_id": GUILD, "sticker_id": int(created["id"])}
    plain = {key: value for key, value in created.items() if key != "user"}
    assert await app.call("get_guild_sticker", BOB, **where) == plain
    assert await app.call("get_sticker", BOB, sticker_id=where["sticker_id"]) == plain
    assert await app.call("list_guild_stickers", BOB, guild_id=GUILD) == [plain]
    assert await app.call("list_guild_stickers", ANN, guild_id=GUILD) == [created]
    assert (await app.call("get_guild", BOB, guild_id=GUILD))["stickers"] == [plain]
    asset = await app.leader.metadata.asset(f"stickers/{created['id']}")
    assert asset is not None
    assert (asset.type, asset.sticker_id) == ("png", where["sticker_id"])
    body = {"name": "hello", "tags": "x", "description": ""}
    changed = await app.call("update_guild_sticker", ANN, body, **where)
    assert (changed["name"], changed["tags"], changed["description"]) == ("hello", "x", None)
    assert app.take_events() == ["GUILD_STICKERS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    await app.call("update_guild_sticker", ANN, body, **where)
    assert app.take_events() == []
    await app.call("delete_guild_sticker", ANN, **where)
    assert app.take_events() == ["GUILD_STICKERS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert (await app.snapshot()).stickers == {}
    assert await app.leader.metadata.asset(f"stickers/{created['id']}") is None
    for name in ("get_guild_sticker", "delete_guild_sticker"):
        await app.expect_error(UNKNOWN_STICKER, name, ANN, **where)
    await app.expect_error(UNKNOWN_STICKER, "get_sticker", ANN, sticker_id=where["sticker_id"])
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert [entry["action_type"] for entry in log["audit_log_entries"]] == [92, 91, 90]


@pytest.mark.parametrize(
    ("more", "format_type"),
    [
        ({}, 1),
        ({"animated": True}, 2),
        ({"content_type": "image/gif"}, 4),
        ({"content_type": "image/gif", "animated": True}, 4),
    ],
)
async def test_stickers_can_be_png_apng_gif_and_lottie(
    app: AppHarness, more: Any, format_type: int
) -> None:
    created = await make(app, upload=await a_file(app, **more))
    assert created["format_type"] == format_type


@pytest.mark.parametrize(
    "more",
    [
        {"content_type": "application/json", "width": None},
        {"content_type": "image/webp"},
        {"content_type": "image/jpeg"},
        {"content_type": "image/png", "width": None},
        {"width": 321},
        {"height": 321},
        {"part": "files[0]"},
    ],
)
async def test_invalid_sticker_files_are_rejected(app: AppHarness, more: Any) -> None:
    with pytest.raises(ApiError) as caught:
        await make(app, upload=await a_file(app, **more))
    assert caught.value.error is INVALID_FORM
    assert list(caught.value.extra["errors"]) == ["file"]
    assert (await app.snapshot()).stickers == {}


async def test_the_number_of_stickers_is_limited(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    large = await a_file(app, data=bytes(MAX_STICKER_BYTES + 1))
    with pytest.raises(ApiError) as caught:
        await make(app, upload=large)
    assert caught.value.error is FILE_TOO_LARGE
    few = {"name": "no file", "tags": "x"}
    await app.expect_error(INVALID_FORM, "create_guild_sticker", ANN, few, guild_id=GUILD)
    monkeypatch.setattr(app.leader.settings, "limits", ContentLimits(stickers=1))
    await make(app)
    with pytest.raises(ApiError) as caught:
        await make(app)
    assert caught.value.error is MAX_STICKERS
    assert caught.value.body["message"].endswith("reached (1)")


async def test_only_creators_and_managers_change_stickers(app: AppHarness) -> None:
    theirs = {"guild_id": GUILD, "sticker_id": int((await make(app))["id"])}
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "update_guild_sticker", BOB, {}, **theirs)
    await app.expect_error(
        MISSING_PERMISSIONS, "delete_guild_sticker", BOB, guild_id=GUILD, sticker_id=1
    )
    await grant(app, P.CREATE_GUILD_EXPRESSIONS, GUILD)
    mine = {"guild_id": GUILD, "sticker_id": int((await make(app, BOB))["id"])}
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "delete_guild_sticker", BOB, **theirs)
    await app.call("update_guild_sticker", BOB, {"name": "mine"}, **mine)
    await app.call("delete_guild_sticker", BOB, **mine)


async def test_messages_can_contain_stickers(app: AppHarness) -> None:
    one, two = [int((await make(app, name=name))["id"]) for name in ("one", "two")]
    body = {"sticker_ids": [str(two), str(one), str(two)]}
    result = await app.call("create_message", BOB, body, channel_id=TEXT)
    items = [
        {"id": str(two), "name": "two", "format_type": 1},
        {"id": str(one), "name": "one", "format_type": 1},
    ]
    assert result["sticker_items"] == items
    where = {"channel_id": TEXT, "message_id": int(result["id"])}
    await app.call("delete_guild_sticker", ANN, guild_id=GUILD, sticker_id=one)
    for read in (
        await app.call("get_message", ANN, **where),
        (await app.call("list_messages", ANN, channel_id=TEXT))[0],
        await app.call("update_message", BOB, {"content": ""}, **where),
    ):
        assert read["sticker_items"] == items
    edited = await app.call("update_message", BOB, {"sticker_ids": [str(two)]}, **where)
    assert edited["sticker_items"] == items[:1]
    app.take_events()
    gone = {"sticker_ids": [str(one)]}
    await app.expect_error(INVALID_STICKER, "create_message", BOB, gone, channel_id=TEXT)
    await app.expect_error(
        EMPTY_MESSAGE, "create_message", BOB, {"sticker_ids": []}, channel_id=TEXT
    )
    plain = await app.call("create_message", BOB, {"content": "x"}, channel_id=TEXT)
    assert "sticker_items" not in plain
    kept = try_decode_message(app.log.get(TEXT, where["message_id"]))
    assert kept is not None
    tags = build_document(kept, GUILD, "user", pinned=False, replied_to=None).tags.split()
    assert "hsticker" in tags


async def test_stickers_of_other_guilds(app: AppHarness) -> None:
    theirs = await app.call("create_my_guild", CAT, {"name": "Theirs"})
    other = int(theirs["id"])
    body, upload = {"name": "far", "tags": "x"}, await a_file(app)
    created = await app.call("create_guild_sticker", CAT, body, uploads=[upload], guild_id=other)
    sticker = int(created["id"])
    # Users outside the guild can neither see nor send its stickers.
    await app.call("get_sticker", CAT, sticker_id=sticker)
    app.take_events()
    await app.expect_error(UNKNOWN_STICKER, "get_sticker", BOB, sticker_id=sticker)
    wish = {"sticker_ids": [str(sticker)]}
    await app.expect_error(INVALID_STICKER, "create_message", BOB, wish, channel_id=TEXT)
