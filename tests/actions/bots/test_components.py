"""Components in messages: sending, edits, files, and the places that read their texts."""

from typing import Any

import msgspec
import pytest

from hearth.actions.messages.render import try_decode_message
from hearth.core.errors import EMPTY_MESSAGE, INVALID_FORM, NOT_THE_AUTHOR
from hearth.core.i18n.english import ENGLISH
from hearth.core.imports.bridge.payloads import translate_text
from hearth.core.moderation.retention.files import without_files
from hearth.core.notifications.formatting import render_plain_text
from hearth.core.operations import Principal
from hearth.core.text.message_parts import authored_text
from tests.conformance.facts import response_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import post, uploaded_file
from tests.support.actions.messages import at, result_ids
from tests.support.samples.components import (
    V2,
    button,
    collapsible,
    container,
    error_codes,
    file,
    gallery,
    link,
    row,
    section,
    select,
    text,
    thumbnail,
)

LEGACY = "MESSAGE_CANNOT_USE_LEGACY_FIELDS_WITH_COMPONENTS_V2"


@pytest.fixture(autouse=True)
def _bob_is_a_bot(app: AppHarness) -> None:
    app.bots.add(BOB)


async def edit(app: AppHarness, shown: Any, who: int = BOB, **body: Any) -> Any:
    app.clock.seconds += 5
    return await app.call("update_message", who, body, **at(shown))


async def wrong_edit(app: AppHarness, shown: Any, **body: Any) -> dict[str, str]:
    app.take_events()
    error = await app.expect_error(INVALID_FORM, "update_message", BOB, body, **at(shown))
    return error_codes(error.extra["errors"])


async def test_every_component_is_shown_as_discord_describes_it(app: AppHarness) -> None:
    chart = await uploaded_file(
        app, filename="chart.png", content_type="image/png", width=3, height=2
    )
    components = [
        container(section(thumbnail("attachment://chart.png")), {"type": 14}, accent_color=0),
        gallery("https://a.example/a.png", "attachment://chart.png"),
        file("attachment://chart.png"),
        row(button(emoji={"name": "🔥"}), link(), {"type": 2, "style": 6, "sku_id": "5"}),
        row(select("user", 5, default_values=[{"id": ANN, "type": "user"}])),
        *(row(select(str(kind), kind)) for kind in (3, 6, 7, 8)),
    ]
    result = await post(app, chart, components=components, flags=V2)
    assert response_errors("create_message", result) == []
    assert (result["flags"], result["attachments"]) == (V2, [])
    outside, own = (item["media"] for item in result["components"][1]["items"])
    assert outside["url"] == "https://a.example/a.png"
    assert "attachment_id" not in outside
    assert own["url"].startswith(f"http://localhost/cdn/attachments/{TEXT}/{own['attachment_id']}/")
    assert (own["width"], own["height"]) == (3, 2)
    assert (result["components"][2]["name"], result["components"][2]["size"]) == ("chart.png", 5)
    assert await app.call("list_messages", ANN, channel_id=TEXT) == [result]
    (event,) = (event for commit in app.commits for event in commit.events)
    received = event.data(app.leader.aggregates[GUILD])
    assert msgspec.json.decode(received.components) == result["components"]


async def test_numbers_in_options_become_texts(app: AppHarness) -> None:
    numbered = select(options=[{"label": 1, "value": 0}, {"label": "Ann", "value": ANN}])
    result = await post(app, components=[row(numbered)])
    stored = result["components"][0]["components"][0]["options"]
    assert stored == [{"label": "1", "value": "0"}, {"label": "Ann", "value": str(ANN)}]
    twice = select(options=[{"label": "a", "value": 1}, {"label": "b", "value": "1"}])
    assert await wrong_edit(app, result, components=[row(twice)])


async def test_an_edit_replaces_keeps_or_removes_components(app: AppHarness) -> None:
    result = await post(app, components=[row(button())])
    assert (await edit(app, result, content="Hi"))["components"] == result["components"]
    edited = await edit(app, result, components=[row(button(disabled=True))])
    assert edited["components"][0]["components"][0]["disabled"] is True
    assert (await edit(app, result, components=None))["components"] == []
    only = await post(app, components=[row(button())])
    assert (await edit(app, only, components=[row(link())]))["edited_timestamp"]
    app.take_events()
    await app.expect_error(EMPTY_MESSAGE, "update_message", BOB, {"components": []}, **at(only))


async def test_version_2_replaces_the_content_for_good(app: AppHarness) -> None:
    result = await post(app, content="Hi", embeds=[{"title": "a"}])
    body = {"flags": V2, "components": [text()]}
    assert await wrong_edit(app, result, **body) == {"content": LEGACY, "embeds": LEGACY}
    assert (await edit(app, result, **body, content=None, embeds=[]))["flags"] == V2
    assert (await edit(app, result, flags=0, components=[text("Still")]))["flags"] == V2
    assert await wrong_edit(app, result, content="Back") == {"content": LEGACY}
    hidden = [await uploaded_file(app)]
    await app.expect_error(
        EMPTY_MESSAGE, "create_message", BOB, {"flags": V2}, uploads=hidden, channel_id=TEXT
    )


async def test_only_the_bot_itself_sets_components(app: AppHarness) -> None:
    body = {"components": [row(link())]}
    await app.expect_error(INVALID_FORM, "create_message", ANN, body, channel_id=TEXT)
    result = await post(app, **body)
    app.take_events()
    app.bots.add(CAT)
    await app.expect_error(NOT_THE_AUTHOR, "update_message", CAT, {"components": []}, **at(result))
    assert (await edit(app, result, CAT, flags=V2 | 4))["flags"] == 4


async def test_a_file_stays_as_long_as_a_component_shows_it(app: AppHarness) -> None:
    result = await post(
        app, await uploaded_file(app), components=[file("attachment://a.txt")], flags=V2
    )
    file_id = result["components"][0]["file"]["attachment_id"]
    # A bot sends the components back as it received them, and knows of no attachments.
    edited = await edit(app, result, components=[*result["components"], text()], attachments=[])
    assert edited["components"][0] == result["components"][0]
    edited = await edit(app, result, components=[file("attachment://a.txt")], attachments=[])
    assert edited["components"][0]["file"]["attachment_id"] == file_id
    app.clock.seconds += 7200
    later = await app.call("get_message", ANN, **at(result))
    assert later["components"][0]["file"]["url"] != result["components"][0]["file"]["url"]
    assert (await edit(app, result, components=[text()], attachments=[]))["attachments"] == []
    assert await app.leader.metadata.file(int(file_id)) is None


async def test_texts_mention_notify_and_are_found(app: AppHarness) -> None:
    args = [text(f"**Lunch** for <@{ANN}>"), container(text("at https://menu.example/"))]
    args.append(container(text("and ||cake||"), spoiler=True))
    result = await post(app, components=args, flags=V2)
    assert [mention["id"] for mention in result["mentions"]] == [str(ANN)]
    assert await result_ids(app, content="lunch", has="link") == [int(result["id"])]
    message = try_decode_message(app.log.get(TEXT, int(result["id"])))
    assert message is not None
    notice = render_plain_text(message, lambda kind, _: kind, ENGLISH.notifications)
    assert notice == f"Lunch for @user at https://menu.example/ {ENGLISH.notifications.spoiler}"
    edited = await edit(app, result, components=[text(f"Dinner, <@{CAT}>")])
    assert [mention["id"] for mention in edited["mentions"]] == [str(CAT)]
    assert await result_ids(app, content="lunch") == []
    quiet = await post(app, components=args, flags=V2, allowed_mentions={})
    assert quiet["mentions"] == []
    assert (await edit(app, quiet, components=[*args, row(button())]))["mentions"] == []


async def test_every_reader_of_a_message_sees_into_a_collapsible(app: AppHarness) -> None:
    faq = collapsible(
        text(f"Ask <@{ANN}>"),
        file("attachment://a.txt"),
        label=f"*Who* is <@{CAT}>?",
        description="Staff",
    )
    hidden = container(collapsible(text("Cake"), label="Dessert"), spoiler=True)
    result = await post(app, await uploaded_file(app), components=[faq, hidden], flags=V2)
    assert [mention["id"] for mention in result["mentions"]] == [str(ANN)]
    assert result["attachments"] == []
    shown = result["components"][0]["items"][0]["components"][1]
    assert (shown["name"], shown["size"]) == ("a.txt", 5)
    for word in ("who", "staff", "ask"):
        assert await result_ids(app, content=word) == [int(result["id"])]
    message = try_decode_message(app.log.get(TEXT, int(result["id"])))
    assert message is not None
    assert {"Staff", "Dessert"} <= {*authored_text(message).splitlines()}
    notice = render_plain_text(message, lambda kind, _: kind, ENGLISH.notifications)
    assert notice.replace("\u200b", "").startswith(f"*Who* is <@{CAT}>? Ask @user")
    assert "Dessert" not in notice
    assert translate_text(message, {}, ()).endswith("||**Dessert**||\n\n||Cake||")
    expired = without_files(message, message.attachments)
    assert b"attachment://" not in expired.components
    assert expired.text == message.text
    edited = await edit(app, result, components=result["components"], attachments=[])
    assert edited["components"] == result["components"]


async def test_search_finds_only_the_files_that_a_layout_shows(app: AppHarness) -> None:
    files = [
        await uploaded_file(app, part=f"files[{at}]", filename=name)
        for at, name in enumerate(("menu.txt", "spare.txt"))
    ]
    body = {"components": [file("attachment://menu.txt")], "flags": V2}
    result = await app.call("create_message", BOB, body, channel_id=TEXT, uploads=files)
    assert await result_ids(app, content="menu") == [int(result["id"])]
    assert await result_ids(app, content="spare") == []


async def test_components_need_the_message_content_intent(app: AppHarness) -> None:
    app.principals[CAT] = Principal(kind="bot", user_id=CAT, content=False)
    result = await post(app, components=[text()], flags=V2)
    (event,) = (event for commit in app.commits for event in commit.events)
    assert event.redacted_data(app.leader.aggregates[GUILD]).components == ()
    assert (await app.call("get_message", CAT, **at(result)))["components"] == []
    named = await post(app, components=[text(f"<@{CAT}>")], flags=V2)
    assert (await app.call("get_message", CAT, **at(named)))["components"] == named["components"]
