"""Embeds that show files of their own message, in every field that holds an image."""

from typing import Any

import pytest

from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, message_object
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.attachments import follow, post, uploaded_file
from tests.support.actions.messages import at

PLACES = ["image", "thumbnail", "video", "author", "footer"]


def embed(place: str, url: str) -> dict[str, Any]:
    """Return an embed with an image in one field."""
    icon = {"author": {"name": "a", "icon_url": url}, "footer": {"text": "f", "icon_url": url}}
    return {"description": "d", place: icon.get(place, {"url": url})}


def url_of(shown: Any, place: str) -> str | None:
    """Return the URL of that image as a reader gets it."""
    (found,) = shown["embeds"]
    media = found.get(place, {})
    return media.get("icon_url", media.get("url"))


@pytest.mark.parametrize("place", PLACES)
async def test_a_file_in_an_embed_is_not_listed_as_an_attachment(
    app: AppHarness, place: str
) -> None:
    chart, other = (
        await uploaded_file(app, filename="chart.png"),
        await uploaded_file(app, "files[1]", b"other"),
    )
    result = await post(app, chart, other, embeds=[embed(place, "attachment://chart.png")])
    url = url_of(result, place)
    assert url is not None
    assert url.startswith(f"http://localhost/cdn/attachments/{TEXT}/")
    assert "/chart.png?ex=" in url
    assert [attachment["filename"] for attachment in result["attachments"]] == ["a.txt"]
    event = next(event for commit in app.commits for event in commit.events)
    assert b"/chart.png?ex=" in bytes(event.data(app.leader.aggregates[GUILD]).embeds)
    app.clock.seconds += 7200
    again = await app.call("get_message", ANN, **at(result))
    assert url_of(again, place) not in (None, url), "the address is signed anew"

    # An edit of the text keeps both files. So does one that names only the listed file.
    await app.call("update_message", BOB, {"content": "x"}, **at(result))
    kept = [{"id": attachment["id"]} for attachment in result["attachments"]]
    edited = await app.call("update_message", BOB, {"attachments": kept}, **at(result))
    assert url_of(edited, place) == url_of(again, place)
    assert len(edited["attachments"]) == 1

    # A bot sends the embed back exactly as it received it.
    body = {"embeds": [{**again["embeds"][0], "title": "new"}], "attachments": []}
    edited = await app.call("update_message", BOB, body, **at(result))
    assert (edited["embeds"][0]["title"], edited["attachments"]) == ("new", [])
    app.clock.seconds += 7200
    later = await app.call("get_message", ANN, **at(result))
    assert url_of(later, place) not in (None, url_of(again, place))

    # A new file replaces the old one, which is deleted.
    new = await uploaded_file(app, data=b"new", filename="new.png")
    body = {"embeds": [embed(place, "attachment://new.png")], "attachments": [{"id": 0}]}
    edited = await app.call("update_message", BOB, body, uploads=[new], **at(result))
    assert "/new.png?ex=" in (url_of(edited, place) or "")
    await follow(app)
    record = app.log.get(TEXT, int(result["id"]))
    assert record is not None
    assert b"new.png" in record
    assert b"chart.png" not in record


async def test_removing_the_embed_lists_its_file_as_an_attachment(app: AppHarness) -> None:
    chart = await uploaded_file(app, filename="chart.png")
    result = await post(app, chart, embeds=[embed("image", "attachment://chart.png")])
    edited = await app.call("update_message", BOB, {"embeds": []}, **at(result))
    assert [attachment["filename"] for attachment in edited["attachments"]] == ["chart.png"]


async def test_suppressed_embeds_are_left_out_and_their_files_are_listed(app: AppHarness) -> None:
    chart = await uploaded_file(app, filename="chart.png")
    result = await post(app, chart, embeds=[embed("image", "attachment://chart.png")])
    hidden = await app.call("update_message", BOB, {"flags": 4}, **at(result))
    assert (hidden["embeds"], len(hidden["attachments"])) == ([], 1)
    again = await app.call("update_message", BOB, {"flags": 0}, **at(result))
    assert (len(again["embeds"]), again["attachments"]) == (1, [])


@pytest.mark.parametrize(
    ("filename", "url"),
    [
        ("my chart.png", "attachment://my_chart.png"),
        ("my chart.png", "attachment://my%20chart.png"),
        ("my chart.png", "attachment://my chart.png"),
        ("報告.png", "attachment://報告.png"),
        ("SPOILER_a.png", "attachment://SPOILER_a.png"),
    ],
)
async def test_embeds_find_files_by_every_spelling_of_the_name(
    app: AppHarness, filename: str, url: str
) -> None:
    result = await post(
        app, await uploaded_file(app, filename=filename), embeds=[embed("image", url)]
    )
    assert result["attachments"] == []
    assert "/cdn/attachments/" in (url_of(result, "image") or "")


async def test_an_embed_omits_the_image_of_a_missing_file(app: AppHarness) -> None:
    result = await post(app, embeds=[embed("image", "attachment://gone.png")])
    assert url_of(result, "image") is None


async def test_embeds_of_earlier_versions_show_their_files(app: AppHarness) -> None:
    file = Attachment(id=7, filename="chart.png", size=1, blob=b"")
    stored = b'[{"type":"rich","image":{"url":"attachment://chart.png"}}]'
    old = Message(id=8, channel_id=TEXT, author_id=BOB, type=0, content="", embeds=stored)
    shown = message_object(
        old, app.leader.user(BOB), files=app.leader.sign_attachments(TEXT, [file])
    )
    assert shown.attachments == ()
    assert b"/7/chart.png?ex=" in bytes(shown.embeds)
