"""Notes and settings: what is stored, and that only their owner is notified."""

import asyncio
import base64
from typing import Any

import msgspec
import pytest

from hearth.actions.messages.settings_cleanup import delete_orphaned_settings
from hearth.core.errors import INVALID_FORM, UNKNOWN_GUILD, UNKNOWN_USER, USERS_ONLY, ApiError
from hearth.core.serialization import timestamp
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.undo import expire
from tests.support.harness import poll_until

LATER = "2030-01-01T00:00:00+00:00"


def told(app: AppHarness) -> list[tuple[int, str, Any]]:
    """Return the new events with their receivers, and forget them."""
    events = [event for commit in app.commits for event in commit.events]
    app.commits.clear()
    assert all(event.to == "user" for event in events)
    shown = [
        msgspec.json.decode(msgspec.json.encode(e.data(app.entry.null_aggregate))) for e in events
    ]
    return [(e.user_id, e.name, d) for e, d in zip(events, shown, strict=True)]


async def wrong(app: AppHarness, name: str, body: Any, **params: int | str) -> Any:
    """Return the form errors of a rejected call by ann."""
    with pytest.raises(ApiError) as caught:
        await app.call(name, ANN, body, **params)
    assert caught.value.error is INVALID_FORM
    return caught.value.extra["errors"]


async def test_a_note_is_visible_only_to_its_author(app: AppHarness):
    await app.expect_error(UNKNOWN_USER, "get_note", ANN, user_id=BOB)
    await app.call("update_note", ANN, {"note": " owes me a book "}, user_id=BOB)
    assert told(app) == [(ANN, "USER_NOTE_UPDATE", {"id": str(BOB), "note": "owes me a book"})]
    assert await app.call("get_note", ANN, user_id=BOB) == {
        "user_id": str(ANN),
        "note_user_id": str(BOB),
        "note": "owes me a book",
    }
    assert await app.call("list_notes", ANN) == {str(BOB): "owes me a book"}
    assert await app.call("list_notes", BOB) == {}
    await app.call("update_note", ANN, {"note": "owes me a book"}, user_id=BOB)
    assert told(app) == []
    await app.call("update_note", ANN, {"note": None}, user_id=BOB)
    assert told(app) == [(ANN, "USER_NOTE_UPDATE", {"id": str(BOB), "note": ""})]
    await app.call("update_note", ANN, {"note": ""}, user_id=BOB)
    assert told(app) == []
    assert await app.call("list_notes", ANN) == {}
    await app.expect_error(UNKNOWN_USER, "update_note", ANN, {"note": "x"}, user_id=GUILD)
    assert "note" in await wrong(app, "update_note", {"note": "x" * 257}, user_id=BOB)


async def test_notes_are_limited(app: AppHarness, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("hearth.actions.users.notes.MAX_NOTES", 1)
    await app.call("update_note", ANN, {"note": "x"}, user_id=BOB)
    assert "note" in await wrong(app, "update_note", {"note": "x"}, user_id=ANN)
    await app.call("update_note", ANN, {"note": "y"}, user_id=BOB)


async def test_changed_settings_are_kept_and_others_have_defaults(app: AppHarness):
    first = await app.call("get_user_settings", ANN)
    assert (first["theme"], first["status"], first["guild_folders"]) == ("dark", "online", [])
    change = {
        "theme": "light",
        "custom_status": {"text": "away", "emoji_id": None, "expires_at": LATER},
        "guild_checklists": [str(GUILD)],
        "guild_folders": [{"guild_ids": [str(GUILD)], "id": 5, "name": "mine", "color": None}],
        "restricted_guilds": [str(GUILD)],
        "nobody_documents_this": {"x": 1},
    }
    result = await app.call("update_user_settings", ANN, change)
    ((to, name, d),) = told(app)
    assert (to, name) == (ANN, "USER_SETTINGS_UPDATE")
    assert d.keys() == change.keys() - {"nobody_documents_this"}
    assert result["theme"] == d["theme"] == "light"
    assert result["guild_checklists"] == [str(GUILD)]
    assert result["guild_folders"][0]["guild_ids"] == [str(GUILD)]
    assert result["restricted_guilds"] == [str(GUILD)]
    assert result["custom_status"]["text"] == "away"
    await app.call("update_user_settings", ANN, {"developer_mode": True, "custom_status": None})
    kept = await app.call("get_user_settings", ANN)
    assert (kept["theme"], kept["developer_mode"], kept["custom_status"]) == ("light", True, None)
    assert kept.keys() == first.keys()
    app.commits.clear()
    await app.call("update_user_settings", ANN, {"theme": "light"})
    assert told(app) == []
    assert (await app.call("get_user_settings", BOB)) == first


async def test_devices_keep_each_others_favorites(app: AppHarness):
    async def favorites() -> list[str]:
        return (await app.call("get_user_settings", ANN))["favorite_channels"]

    await asyncio.gather(
        app.call("add_favorite_channel", ANN, channel_id=TEXT),
        app.call("add_favorite_channel", ANN, channel_id=HIDDEN),
        app.call("update_user_settings", ANN, {"theme": "light"}),
    )
    assert sorted(await favorites()) == sorted([str(TEXT), str(HIDDEN)])
    app.commits.clear()
    # A retry changes nothing.
    await app.call("add_favorite_channel", ANN, channel_id=TEXT)
    for _ in range(2):
        await app.call("delete_favorite_channel", ANN, channel_id=HIDDEN)
    assert told(app) == [(ANN, "USER_SETTINGS_UPDATE", {"favorite_channels": [str(TEXT)]})]
    assert await favorites() == [str(TEXT)]
    assert (await app.call("get_user_settings", BOB))["favorite_channels"] == []


async def test_favorite_emojis_reach_other_devices_and_are_limited(app: AppHarness) -> None:
    change = {"favorite_emojis": ["👩🏽‍❤️‍💋‍👨🏿", str(TEXT)]}
    await app.call("update_user_settings", ANN, change)
    assert told(app) == [(ANN, "USER_SETTINGS_UPDATE", change)]
    for keys in ([""], ["x" * 33], ["🦆"] * 101):
        errors = await wrong(app, "update_user_settings", {"favorite_emojis": keys})
        assert "favorite_emojis" in errors
    settings = await app.call("get_user_settings", ANN)
    assert settings["favorite_emojis"] == change["favorite_emojis"]


async def test_errors_name_invalid_settings(app: AppHarness):
    change = {
        "theme": "pink",
        "afk_timeout": -1,
        "guild_folders": [{"guild_ids": ["x"]}],
        "custom_status": {"expires_at": "soon"},
    }
    errors = await wrong(app, "update_user_settings", change)
    assert {"theme", "afk_timeout", "guild_folders"} <= errors.keys()
    assert "custom_status" in await wrong(
        app, "update_user_settings", {"custom_status": {"expires_at": "soon"}}
    )


@pytest.mark.low_thresholds
async def test_protocol_buffers_are_stored_unchanged(app: AppHarness):
    at = {"settings_type": "1"}
    assert await app.call("get_proto_settings", ANN, **at) == {"settings": ""}
    text = base64.b64encode(b"\x0a\x00\xff").decode()
    assert await app.call("update_proto_settings", ANN, {"settings": text}, **at) == {
        "settings": text
    }
    d = {"settings": {"type": 1, "proto": text}, "partial": False}
    assert told(app) == [(ANN, "USER_SETTINGS_PROTO_UPDATE", d)]
    await app.call("update_proto_settings", ANN, {"settings": text}, **at)
    assert told(app) == []
    assert await app.call("get_proto_settings", ANN, **at) == {"settings": text}
    assert await app.call("get_proto_settings", ANN, settings_type="2") == {"settings": ""}
    assert await app.call("get_proto_settings", BOB, **at) == {"settings": ""}
    for bad in ("*", "AAAA" * 50_000, base64.b64encode(bytes(128 * 1024 + 1)).decode()):
        assert "settings" in await wrong(app, "update_proto_settings", {"settings": bad}, **at)
    assert "settings_type" in await wrong(
        app, "update_proto_settings", {"settings": ""}, settings_type="4"
    )


async def test_notification_settings_need_membership_of_the_guild(app: AppHarness):
    patch = {
        "message_notifications": 1,
        "suppress_everyone": True,
        "muted": True,
        "mute_config": {"end_time": LATER, "selected_time_window": 900},
        "channel_overrides": {str(TEXT): {"muted": True, "collapsed": True}},
    }
    at = {"guild_id": str(GUILD)}
    result = await app.call("update_notification_settings", BOB, patch, **at)
    ((to, name, d),) = told(app)
    assert (to, name, d) == (BOB, "USER_GUILD_SETTINGS_UPDATE", result)
    assert result["guild_id"] == str(GUILD)
    assert (result["muted"], result["suppress_everyone"], result["suppress_roles"]) == (
        True,
        True,
        False,
    )
    assert result["mute_config"]["selected_time_window"] == 900
    (override,) = result["channel_overrides"]
    assert (override["channel_id"], override["muted"], override["collapsed"]) == (
        str(TEXT),
        True,
        True,
    )
    await app.call("update_notification_settings", BOB, patch, **at)
    assert told(app) == []
    extra = {"channel_overrides": {str(HIDDEN): {"message_notifications": 2}}, "muted": False}
    result = await app.call("update_notification_settings", BOB, extra, **at)
    assert (result["muted"], result["mute_config"], result["message_notifications"]) == (
        False,
        None,
        1,
    )
    assert [override["channel_id"] for override in result["channel_overrides"]] == [
        str(TEXT),
        str(HIDDEN),
    ]
    # Default settings are not stored.
    extra = {"channel_overrides": {str(HIDDEN): {"message_notifications": 3}}}
    result = await app.call("update_notification_settings", BOB, extra, **at)
    assert [override["channel_id"] for override in result["channel_overrides"]] == [str(TEXT)]
    app.commits.clear()
    await app.expect_error(UNKNOWN_GUILD, "update_notification_settings", BOB, {}, guild_id="7")


@pytest.mark.low_thresholds
async def test_settings_of_a_channel_end_with_it(app: AppHarness):
    # An ID without a channel is all that a crash leaves.
    muted, lost = {"muted": True}, 7
    both = {"channel_overrides": {str(item): muted for item in (TEXT, HIDDEN)}}
    old = {"channel_overrides": {str(item): muted for item in (HIDDEN, lost)}}
    for user_id, body in ((ANN, both), (BOB, both), (CAT, old)):
        await app.call("update_notification_settings", user_id, body, guild_id=str(GUILD))

    async def channels(user_id: int) -> set[int]:
        (guild,) = await app.leader.metadata.notification_settings(user_id)
        return {override.channel_id for override in guild.overrides}

    async def is_forgotten() -> bool:
        return await channels(ANN) == await channels(BOB) == {HIDDEN}

    await app.call("delete_channel", ANN, channel_id=TEXT)
    await expire(app)
    await poll_until(is_forgotten)
    assert await channels(CAT) == {HIDDEN, lost}
    app.commits.clear()
    await delete_orphaned_settings(app.leader)
    assert await channels(CAT) == {HIDDEN}
    ((to, name, shown),) = told(app)
    assert (to, name) == (CAT, "USER_GUILD_SETTINGS_UPDATE")
    assert [override["channel_id"] for override in shown["channel_overrides"]] == [str(HIDDEN)]


async def test_a_mute_expires(app: AppHarness):
    wall = app.clock.wall()
    end = timestamp(int((wall + 60) * 1000))
    patch = {"muted": True, "mute_config": {"end_time": end, "selected_time_window": 60}}
    body = {"guilds": {"@me": patch, str(GUILD): {"channel_overrides": {str(TEXT): patch}}}}
    private, guild = await app.call("update_all_notification_settings", BOB, body)
    assert (private["guild_id"], private["muted"]) == (None, True)
    assert guild["channel_overrides"][0]["muted"]
    app.clock.seconds += 61
    private, guild = await app.call(
        "update_all_notification_settings", BOB, {"guilds": {"@me": {}, str(GUILD): {}}}
    )
    assert (private["muted"], private["mute_config"]) == (False, None)
    assert not guild["channel_overrides"][0]["muted"]


async def test_errors_name_invalid_notification_settings(app: AppHarness):
    body = {"guilds": {"x": {}}}
    assert "guilds" in await wrong(app, "update_all_notification_settings", body)
    body = {"channel_overrides": {"x": {"muted": True}}}
    assert "channel_overrides" in await wrong(
        app, "update_notification_settings", body, guild_id="@me"
    )
    body = {"message_notifications": 4}
    errors = await wrong(app, "update_notification_settings", body, guild_id="@me")
    assert "message_notifications" in errors
    mute = {"mute_config": {"end_time": "soon"}}
    body = {"guilds": {"@me": {**mute, "channel_overrides": {str(TEXT): mute}}}}
    errors = (await wrong(app, "update_all_notification_settings", body))["guilds"]["@me"]
    assert errors["mute_config"].keys() == {"end_time"}
    assert errors["channel_overrides"][str(TEXT)].keys() == {"mute_config"}
    (problem,) = errors["mute_config"]["end_time"]["_errors"]
    assert problem["code"] == "DATE_TIME_TYPE_PARSE"
    many = {str(i): {"muted": True} for i in range(1, 1002)}
    assert "channel_overrides" in await wrong(
        app, "update_notification_settings", {"channel_overrides": many}, guild_id="@me"
    )


async def test_bots_have_no_settings(app: AppHarness):
    app.bots.add(BOB)
    for name, body, params in (
        ("list_notes", None, {}),
        ("get_user_settings", None, {}),
        ("update_user_settings", {}, {}),
        ("get_proto_settings", None, {"settings_type": "1"}),
        ("update_notification_settings", {}, {"guild_id": "@me"}),
        ("update_all_notification_settings", {"guilds": {}}, {}),
    ):
        await app.expect_error(USERS_ONLY, name, BOB, body, **params)
