"""Posting as a character."""

import json
import zipfile
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.messages.files.assets import find_asset
from hearth.actions.messages.render import decode_messages
from hearth.actions.messages.scheduled import send_due_messages
from hearth.actions.notifications.summaries import summarize_message
from hearth.actions.operator.character_erasure import erase_characters
from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    TITLE_BLOCKED,
    UNKNOWN_CHARACTER,
    ApiError,
)
from hearth.core.i18n.english import ENGLISH
from hearth.core.messages.characters import CHARACTER_USER_MARKER
from hearth.core.messages.erasure.redaction import as_copy
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.serialization import timestamp
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.previews import HttpWebClient
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.archive import publish_forum
from tests.support.actions.automod import ALERT, CATS, NAMES, alerts, rule
from tests.support.actions.exports import export
from tests.support.actions.messages import result_ids
from tests.support.actions.previews import look_up
from tests.support.actions.sanctions import set_everyone_permissions
from tests.support.feed_site import serve_feeds
from tests.support.samples.images import data_uri, still

Json = dict[str, Any]


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    await set_everyone_permissions(env, DEFAULT_PERMISSIONS | P.USE_CHARACTERS)
    env.take_events()
    yield env
    await env.close()


async def create(app: AppHarness, name: str = "Mira", who: int = BOB, **more: Any) -> int:
    created = await app.call("create_character", who, {"name": name, **more})
    assert app.take_events()[-1] == "USER_CHARACTERS_UPDATE"
    return int(created["id"])


def speech(character_id: int) -> Json:
    return {"content": "Well met", "character_id": str(character_id)}


async def post(app: AppHarness, character_id: int, who: int = BOB, where: int = TEXT) -> Json:
    return await app.call("create_message", who, speech(character_id), channel_id=where)


async def newest(app: AppHarness) -> Json:
    return (await app.call("list_messages", ANN, channel_id=TEXT))[0]


async def has_avatar(app: AppHarness, character: Json) -> bool:
    path = f"avatars/{character['id']}/{character['avatar']}.png"
    return await find_asset(app.leader, path) is not None


async def test_a_message_keeps_its_author_and_its_character(app: AppHarness) -> None:
    mira = await create(app, avatar=data_uri(still()))
    sent = await post(app, mira)
    assert (sent["author"]["id"], sent["character"]["name"]) == (str(BOB), "Mira")
    assert "webhook_id" not in sent

    change = {"name": "Tor", "avatar": data_uri(still(width=30))}
    await app.call("update_character", BOB, change, character_id=mira)
    at = {"channel_id": TEXT, "message_id": int(sent["id"])}
    await app.call("update_message", BOB, {"content": "Farewell"}, **at)
    assert (await newest(app))["character"] == sent["character"]
    assert await has_avatar(app, sent["character"])


async def test_deleting_a_character_deletes_only_its_avatars(app: AppHarness) -> None:
    mira, tor = [await create(app, name, avatar=data_uri(still())) for name in ("Mira", "Tor")]
    kept, posted = [(await post(app, id))["character"] for id in (tor, mira)]
    change = {"avatar": data_uri(still(width=30))}
    current = await app.call("update_character", BOB, change, character_id=mira)
    await app.call("delete_character", BOB, character_id=mira)
    assert [await has_avatar(app, each) for each in (kept, posted, current)] == [True, False, False]
    assert (await newest(app))["character"]["name"] == "Mira"


async def test_each_message_shows_its_own_character(app: AppHarness) -> None:
    """PluralKit issue 521: everybody's messages took the name of one character."""
    mira, tor, other = await create(app), await create(app, "Tor"), await create(app, who=CAT)
    for id, who in ((mira, BOB), (tor, BOB), (other, CAT)):
        await post(app, id, who)
    await app.call("create_message", BOB, {"content": "Well met"}, channel_id=TEXT)
    listed = await app.call("list_messages", ANN, channel_id=TEXT)
    shown = [(int(each["author"]["id"]), each.get("character", {}).get("name")) for each in listed]
    assert shown == [(BOB, None), (CAT, "Mira"), (BOB, "Tor"), (BOB, "Mira")]


async def test_a_block_covers_characters(app: AppHarness) -> None:
    """PluralKit issue 240: a blocked person could still reach others as a character."""
    mira = await create(app)
    dm = int((await app.call("create_dm", BOB, {"recipient_id": str(CAT)}))["id"])
    assert (await post(app, mira, where=dm))["character"]["name"] == "Mira"
    await app.call("create_relationship", CAT, {"type": 2}, user_id=BOB)
    with pytest.raises(ApiError):
        await post(app, mira, where=dm)


async def test_posting_needs_the_permission(app: AppHarness) -> None:
    await set_everyone_permissions(app, DEFAULT_PERMISSIONS)
    body = speech(await create(app))
    await app.expect_error(MISSING_PERMISSIONS, "create_message", BOB, body, channel_id=TEXT)


async def test_only_its_owner_reaches_a_character(app: AppHarness) -> None:
    mira = await create(app)
    assert await app.call("list_characters", ANN) == []
    await app.expect_error(INVALID_FORM, "create_message", ANN, speech(mira), channel_id=TEXT)
    for name in ("update_character", "delete_character", "download_character_avatar"):
        await app.expect_error(UNKNOWN_CHARACTER, name, ANN, {"url": ""}, character_id=mira)


@pytest.mark.parametrize(
    "body",
    [
        {"name": "Auto Mod"},
        {"name": "ЅYSTEM"},  # noqa: RUF001
        {"name": "a\u202eb"},
        {"name": "\u3164"},
        {"name": "Tor", "tags": [{"prefix": " "}]},
        {"name": "Tor", "tags": [{"prefix": "m:"}]},
        {"name": "Tor", "avatar": "data:image/png;base64,AAAA"},
    ],
)
async def test_a_bad_character_is_rejected(app: AppHarness, body: Json) -> None:
    await create(app, tags=[{"prefix": "m:"}])
    await app.expect_error(INVALID_FORM, "create_character", BOB, body)


@pytest.mark.parametrize("kind", [{}, NAMES], ids=["messages", "profiles"])
async def test_automod_blocks_the_name_everywhere(app: AppHarness, kind: Json) -> None:
    cat, forum = await create(app, "The cat"), await publish_forum(app)
    original = await post(app, cat)
    await rule(app, **kind)
    forward = {"message_reference": {"type": 1, "message_id": original["id"]}}
    later = {"channel_id": str(TEXT), "scheduled_at": "2100-01-01T00:00:00Z"}
    for name, body, at in (
        ("create_message", speech(cat), {"channel_id": TEXT}),
        ("create_message", forward | {"character_id": str(cat)}, {"channel_id": TEXT}),
        ("create_thread", {"name": "Title", "message": speech(cat)}, {"channel_id": forum.id}),
        ("schedule_message", speech(cat) | later, {}),
    ):
        with pytest.raises(ApiError) as caught:
            await app.call(name, BOB, body, **at)
        assert caught.value.error is TITLE_BLOCKED
    await post(app, await create(app))  # The member isn't held.


@pytest.mark.parametrize("kind", [CATS, NAMES], ids=["messages", "profiles"])
async def test_an_alert_quotes_the_name_like_a_profile(app: AppHarness, kind: Json) -> None:
    await rule(app, **kind | {"actions": [ALERT]})
    await post(app, await create(app, "The cat"))
    assert [alert["text"] for alert in await alerts(app)] == ["The cat"]
    (alert,) = decode_messages(await app.leader_of(GUILD).log.page(HIDDEN, 1))
    copy = as_copy(alert)
    assert copy is not None
    assert copy.source_id == BOB  # So deleting the account erases the quote.


async def test_a_dry_run_checks_the_name(app: AppHarness) -> None:
    await post(app, await create(app, "The cat"))
    result = await app.call("dry_run_auto_moderation_rule", ANN, CATS, guild_id=GUILD)
    assert result["caught"] == 1


async def test_erasure_removes_the_names_from_stored_messages(app: AppHarness) -> None:
    mira = await create(app)
    dm = int((await app.call("create_dm", BOB, {"recipient_id": str(CAT)}))["id"])
    inn = int((await app.call("create_guild_channel", ANN, {"name": "inn"}, guild_id=GUILD))["id"])
    for channel_id in (TEXT, dm, inn):
        await post(app, mira, where=channel_id)
    await post(app, await create(app, "Tor", CAT), CAT)
    await app.call("delete_channel", ANN, channel_id=inn)
    await app.call("delete_character", BOB, character_id=mira)
    await operate(app, "delete_user", "bob")
    app.take_events()
    await erase_characters(app.leader)
    assert app.take_events() == []
    pages = [await app.leader.log.page(id, 10) for id in (TEXT, dm, inn)]
    names = [m.character and m.character.name for page in pages for m in decode_messages(page)]
    assert names == ["Tor", None, None, None]
    assert [*await app.leader.metadata.markers(CHARACTER_USER_MARKER)] == [CAT]


async def test_search_finds_a_name_until_it_is_erased(app: AppHarness) -> None:
    said = [int((await post(app, await create(app, "Gandalf the Grey")))["id"])]
    await post(app, await create(app, "Tor", CAT), CAT)
    assert await result_ids(app, content="gandalf") == said
    assert await result_ids(app, content="gandalf met") == said
    await operate(app, "delete_user", "bob")
    await erase_characters(app.leader)
    assert await result_ids(app, content="gandalf") == []
    assert len(await result_ids(app, content="met")) == 2


async def test_a_forward_has_only_the_character_of_its_sender(app: AppHarness) -> None:
    original, tor = await post(app, await create(app)), await create(app, "Tor", CAT)
    body = {"message_reference": {"type": 1, "message_id": original["id"]}}
    assert "Mira" not in str(await app.call("create_message", CAT, body, channel_id=TEXT))
    sent = await app.call("create_message", CAT, body | {"character_id": tor}, channel_id=TEXT)
    assert sent["character"]["name"] == "Tor"


async def test_a_moved_message_keeps_its_character(app: AppHarness) -> None:
    sent = await post(app, await create(app))
    target = await app.call("create_guild_channel", ANN, {"name": "inn"}, guild_id=GUILD)
    body = {"messages": [sent["id"]], "channel_id": target["id"]}
    await app.call("move_messages", ANN, body, channel_id=TEXT)
    moved = await app.call("list_messages", ANN, channel_id=int(target["id"]))
    assert sent["character"] in [each.get("character") for each in moved]


@pytest.mark.parametrize("is_allowed", [True, False])
async def test_a_scheduled_message_never_falls_back(app: AppHarness, is_allowed: bool) -> None:
    mira, due = await create(app), timestamp(app.leader.wall_ms() + 1000)
    body = speech(mira) | {"channel_id": str(TEXT), "scheduled_at": due}
    scheduled = await app.call("schedule_message", BOB, body)
    await app.call("delete_character", BOB, character_id=mira)
    if not is_allowed:
        await set_everyone_permissions(app, DEFAULT_PERMISSIONS)
    app.clock.seconds += 2
    await app.run_job(send_due_messages)
    listed = await app.call("list_messages", ANN, channel_id=TEXT)
    assert [each["character"] for each in listed] == [scheduled["character"]] * is_allowed


async def test_plain_texts_name_the_author_first(app: AppHarness) -> None:
    mira, forum = await create(app), await publish_forum(app)
    message_id = int((await post(app, mira))["id"])
    leader = app.leader_of(GUILD)
    (message,) = decode_messages(await leader.log.page(TEXT, 1))
    excerpt = summarize_message(await leader.load_aggregate(GUILD), message, bool, ENGLISH)
    at = {"channel_id": TEXT, "message_id": message_id}
    await app.call("report_message", CAT, {"category": "spam"}, **at)
    (report,) = await app.leader.metadata.list_reports_by_user(CAT)
    body = {"name": "Title", "message": speech(mira)}
    thread = await app.call("create_thread", BOB, body, channel_id=forum.id)
    public = (await forum.page(int(thread["id"]))).post.first
    assert {excerpt.author, report.context[0].author_name, public.author} == {"bob (Mira)"}
    assert report.user_id == BOB


async def test_an_account_takes_its_characters_along(app: AppHarness, tmp_path: Path) -> None:
    for leader in app.leaders:
        leader.settings.data = tmp_path
    mira = await create(app, avatar=data_uri(still()))
    posted = (await post(app, mira))["character"]
    current = await app.call("update_character", BOB, {"avatar": None}, character_id=mira)
    data = await export(app, BOB)
    assert (data["characters"], data["messages"][0]["character"]) == ([current], posted)
    (file,) = (tmp_path / "exports").glob("*.zip")
    with zipfile.ZipFile(file) as archive:
        assert f"pictures/character-{posted['avatar']}.webp" in archive.namelist()

    await operate(app, "delete_user", "bob")
    assert "character" not in await newest(app)
    assert await app.leader.metadata.characters(BOB) == []
    assert not await has_avatar(app, posted)


async def test_an_import_offers_avatars_until_they_are_downloaded(app: AppHarness) -> None:
    async with serve_feeds() as site, serve_feeds() as internal:
        site.pages = {"/mira.png": still(width=900), "/page": "<html>", "/big": b"0" * (9 << 20)}
        site.replies["/moved"] = 302, {"Location": internal.url("/mira.png")}
        tupper = {"id": 1, "name": "Mira", "avatar_url": site.url("/mira.png")}
        body = {"file": json.dumps({"tuppers": [tupper]})}
        (avatar,) = (await app.call("import_characters", BOB, body))["avatars"]
        assert app.take_events() == ["USER_CHARACTERS_UPDATE"]
        name, at = "download_character_avatar", {"character_id": int(avatar["character_id"])}
        error = await app.expect_error(INVALID_FORM, name, BOB, avatar, **at)
        assert "DOWNLOADS_DISABLED" in str(error.body)

        for leader in app.leaders:
            leader.feeds.web = HttpWebClient(OutboundPolicy([site.host], look_up))
        for url in (*map(site.url, ("/gone", "/page", "/big", "/moved")), internal.url(), "a"):
            error = await app.expect_error(INVALID_FORM, name, BOB, {"url": url}, **at)
            assert "AVATAR_UNAVAILABLE" in str(error.body)
        assert internal.log == []
        assert await has_avatar(app, await app.call(name, BOB, avatar, **at))
    again = await app.call("import_characters", BOB, body)
    assert again == {"created": 0, "existing": 1, "skipped": [], "avatars": []}
