"""Components in messages: sending, edits, files, and the places that read their texts."""

from typing import Any

import msgspec
import pytest

from hearth.actions.messages.reading import readable
from hearth.core.errors import EMPTY_MESSAGE, INVALID_FORM, NOT_THE_AUTHOR
from hearth.core.languages.english import ENGLISH
from hearth.core.notices import plain_text
from hearth.core.operations import Principal
from tests.actions.house import ANN, BOB, CAT, GUILD, TEXT, House
from tests.actions.test_attachments import post, sent
from tests.actions.test_embeds import at
from tests.actions.test_search import found
from tests.components import (
    V2,
    button,
    codes,
    container,
    file,
    gallery,
    link,
    row,
    section,
    select,
    text,
    thumbnail,
)
from tests.conformance.facts import reply_faults

LEGACY = "MESSAGE_CANNOT_USE_LEGACY_FIELDS_WITH_COMPONENTS_V2"


@pytest.fixture(autouse=True)
def _bob_is_a_bot(house: House) -> None:
    house.bots.add(BOB)


async def edit(house: House, shown: Any, who: int = BOB, **body: Any) -> Any:
    house.clock.seconds += 5
    return await house.call("update_message", who, body, **at(shown))


async def wrong_edit(house: House, shown: Any, **body: Any) -> dict[str, str]:
    house.told()
    refused = await house.refused(INVALID_FORM, "update_message", BOB, body, **at(shown))
    return codes(refused.more["errors"])


async def test_every_component_is_shown_as_discord_describes_it(house: House) -> None:
    chart = await sent(house, filename="chart.png", content_type="image/png", width=3, height=2)
    components = [
        container(section(thumbnail("attachment://chart.png")), {"type": 14}, accent_color=0),
        gallery("https://a.example/a.png", "attachment://chart.png"),
        file("attachment://chart.png"),
        row(button(emoji={"name": "🔥"}), link(), {"type": 2, "style": 6, "sku_id": "5"}),
        row(select("user", 5, default_values=[{"id": ANN, "type": "user"}])),
        *(row(select(str(kind), kind)) for kind in (3, 6, 7, 8)),
    ]
    shown = await post(house, chart, components=components, flags=V2)
    assert reply_faults("create_message", shown) == []
    assert (shown["flags"], shown["attachments"]) == (V2, [])
    outside, own = (item["media"] for item in shown["components"][1]["items"])
    assert outside["url"] == "https://a.example/a.png"
    assert "attachment_id" not in outside
    assert own["url"].startswith(f"http://localhost/cdn/attachments/{TEXT}/{own['attachment_id']}/")
    assert (own["width"], own["height"]) == (3, 2)
    assert (shown["components"][2]["name"], shown["components"][2]["size"]) == ("chart.png", 5)
    assert await house.call("list_messages", ANN, channel_id=TEXT) == [shown]
    (event,) = (each for commit in house.commits for each in commit.tell)
    told = event.data(house.owner.homes[GUILD])
    assert msgspec.json.decode(told.components) == shown["components"]


async def test_numbers_in_options_become_texts(house: House) -> None:
    numbered = select(options=[{"label": 1, "value": 0}, {"label": "Ann", "value": ANN}])
    shown = await post(house, components=[row(numbered)])
    stored = shown["components"][0]["components"][0]["options"]
    assert stored == [{"label": "1", "value": "0"}, {"label": "Ann", "value": str(ANN)}]
    twice = select(options=[{"label": "a", "value": 1}, {"label": "b", "value": "1"}])
    assert await wrong_edit(house, shown, components=[row(twice)])


async def test_an_edit_replaces_keeps_or_removes_components(house: House) -> None:
    shown = await post(house, components=[row(button())])
    assert (await edit(house, shown, content="Hi"))["components"] == shown["components"]
    edited = await edit(house, shown, components=[row(button(disabled=True))])
    assert edited["components"][0]["components"][0]["disabled"] is True
    assert (await edit(house, shown, components=None))["components"] == []
    only = await post(house, components=[row(button())])
    assert (await edit(house, only, components=[row(link())]))["edited_timestamp"]
    house.told()
    await house.refused(EMPTY_MESSAGE, "update_message", BOB, {"components": []}, **at(only))


async def test_version_2_replaces_the_content_for_good(house: House) -> None:
    shown = await post(house, content="Hi", embeds=[{"title": "a"}])
    body = {"flags": V2, "components": [text()]}
    assert await wrong_edit(house, shown, **body) == {"content": LEGACY, "embeds": LEGACY}
    assert (await edit(house, shown, **body, content=None, embeds=[]))["flags"] == V2
    assert (await edit(house, shown, flags=0, components=[text("Still")]))["flags"] == V2
    assert await wrong_edit(house, shown, content="Back") == {"content": LEGACY}
    hidden = [await sent(house)]
    await house.refused(
        EMPTY_MESSAGE, "create_message", BOB, {"flags": V2}, uploads=hidden, channel_id=TEXT
    )


async def test_only_the_bot_itself_sets_components(house: House) -> None:
    body = {"components": [row(link())]}
    await house.refused(INVALID_FORM, "create_message", ANN, body, channel_id=TEXT)
    shown = await post(house, **body)
    house.told()
    house.bots.add(CAT)
    await house.refused(NOT_THE_AUTHOR, "update_message", CAT, {"components": []}, **at(shown))
    assert (await edit(house, shown, CAT, flags=V2 | 4))["flags"] == 4


async def test_a_file_stays_as_long_as_a_component_shows_it(house: House) -> None:
    shown = await post(house, await sent(house), components=[file("attachment://a.txt")], flags=V2)
    file_id = shown["components"][0]["file"]["attachment_id"]
    # A bot sends the components back as it received them, and knows of no attachments.
    edited = await edit(house, shown, components=[*shown["components"], text()], attachments=[])
    assert edited["components"][0] == shown["components"][0]
    edited = await edit(house, shown, components=[file("attachment://a.txt")], attachments=[])
    assert edited["components"][0]["file"]["attachment_id"] == file_id
    house.clock.seconds += 7200
    later = await house.call("get_message", ANN, **at(shown))
    assert later["components"][0]["file"]["url"] != shown["components"][0]["file"]["url"]
    assert (await edit(house, shown, components=[text()], attachments=[]))["attachments"] == []
    assert await house.owner.directory.file(int(file_id)) is None


async def test_texts_mention_notify_and_are_found(house: House) -> None:
    words = [text(f"**Lunch** for <@{ANN}>"), container(text("at https://menu.example/"))]
    words.append(container(text("and ||cake||"), spoiler=True))
    shown = await post(house, components=words, flags=V2)
    assert [each["id"] for each in shown["mentions"]] == [str(ANN)]
    assert await found(house, content="lunch", has="link") == [int(shown["id"])]
    message = readable(house.owner.log.get(TEXT, int(shown["id"])))
    assert message is not None
    notice = plain_text(message, lambda kind, _: kind, ENGLISH.notices)
    assert notice == f"Lunch for @user at https://menu.example/ {ENGLISH.notices.spoiler}"
    edited = await edit(house, shown, components=[text(f"Dinner, <@{CAT}>")])
    assert [each["id"] for each in edited["mentions"]] == [str(CAT)]
    assert await found(house, content="lunch") == []
    quiet = await post(house, components=words, flags=V2, allowed_mentions={})
    assert quiet["mentions"] == []
    assert (await edit(house, quiet, components=[*words, row(button())]))["mentions"] == []


async def test_search_finds_only_the_files_that_a_layout_shows(house: House) -> None:
    files = [
        await sent(house, part=f"files[{at}]", filename=name)
        for at, name in enumerate(("menu.txt", "spare.txt"))
    ]
    body = {"components": [file("attachment://menu.txt")], "flags": V2}
    shown = await house.call("create_message", BOB, body, channel_id=TEXT, uploads=files)
    assert await found(house, content="menu") == [int(shown["id"])]
    assert await found(house, content="spare") == []


async def test_components_need_the_message_content_intent(house: House) -> None:
    house.principals[CAT] = Principal(kind="bot", user_id=CAT, content=False)
    shown = await post(house, components=[text()], flags=V2)
    (event,) = (each for commit in house.commits for each in commit.tell)
    assert event.blank(house.owner.homes[GUILD]).components == ()
    assert (await house.call("get_message", CAT, **at(shown)))["components"] == []
    named = await post(house, components=[text(f"<@{CAT}>")], flags=V2)
    assert (await house.call("get_message", CAT, **at(named)))["components"] == named["components"]
