"""Each way in which the server takes content out of an age-restricted channel or its threads."""

import pytest

from hearth.core.errors import INVALID_FORM
from tests.support.actions import messages
from tests.support.actions.app import ANN, BOB, CAT, HIDDEN, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.automod import rule
from tests.support.actions.calls import dm
from tests.support.actions.digests import DigestEnv, post
from tests.support.actions.push import DeviceEnv, phones
from tests.support.actions.reports import SPAM, queue, say
from tests.support.samples.images import animation

__all__ = ["phones", "post"]

PLACEHOLDER = "Message in an age-restricted channel"


async def restrict(app: AppHarness, kind: str = "thread") -> int:
    """Restrict #text, and return it or a new thread in it."""
    await app.call("update_channel", ANN, {"nsfw": True}, channel_id=TEXT)
    if kind == "channel":
        return TEXT
    thread = await app.call("create_thread", BOB, {"name": "explicit", "type": 11}, channel_id=TEXT)
    return int(thread["id"])


@pytest.mark.parametrize("kind", ["channel", "thread", "archived"])
async def test_forwards_and_gifs_go_only_to_restricted_channels(app: AppHarness, kind: str) -> None:
    source = await restrict(app, kind)
    file = await uploaded_file(app, data=animation(), filename="a.gif", content_type="image/gif")
    message = await messages.post(app, ANN, source, {}, file)
    if kind == "archived":
        await app.call("update_channel", ANN, {"archived": True}, channel_id=source)
    gif = {"src": message["attachments"][0]["url"], "width": 1, "height": 1}
    await app.call("add_favorite_gif", ANN, gif)
    assert (await app.call("list_my_gifs", ANN))["favorites"][0]["age_restricted"]
    for target, count in ((HIDDEN, 0), (TEXT, 1)):
        pasted = await messages.post(app, ANN, target, {"content": gif["src"]})
        assert len(pasted["embeds"]) == count
    forward = {"message_reference": {"type": 1, "channel_id": source, "message_id": message["id"]}}
    for name, body in (("create_message", forward), ("create_gif_upload", gif)):
        for target in (HIDDEN, await dm(app, ANN, BOB)):
            error = await app.expect_error(INVALID_FORM, name, ANN, body, channel_id=target)
            assert "AGE_RESTRICTED_SOURCE" in str(error.body)
        assert await app.call(name, ANN, body, channel_id=await restrict(app))


async def test_a_push_has_neither_text_nor_title(app: AppHarness, phones: DeviceEnv) -> None:
    await say(app, ANN, f"explicit <@{BOB}>", await restrict(app))
    ((_, notice),) = await phones.notices()
    assert (notice.title, notice.body) == ("#text · Den", f"ann: {PLACEHOLDER}")


async def test_an_email_has_neither_text_nor_title(post: DigestEnv) -> None:
    await post.say(ANN, f"explicit <@{BOB}>", await restrict(post.app))
    await post.later(14)
    ((_, text),) = await post.later(60)
    assert PLACEHOLDER in text
    assert "explicit" not in text


async def test_reminders_omit_older_forwards_alerts_and_thread_titles(app: AppHarness) -> None:
    forward = {"message_reference": {"type": 1} | await say(app, ANN, "explicit")}
    await app.call("create_message", ANN, forward, channel_id=HIDDEN)
    thread = await restrict(app)
    await rule(app, actions=[{"type": 2, "metadata": {"channel_id": HIDDEN}}])
    await say(app, BOB, "explicit cat", thread)
    await say(app, ANN, f"<#{thread}>", HIDDEN)
    for message in await app.call("list_messages", ANN, channel_id=HIDDEN):
        await app.call("save_message", ANN, {}, channel_id=HIDDEN, message_id=int(message["id"]))
    saved = await app.call("list_saved_messages", ANN)
    summaries = sorted(item["save_data"]["message_summary"] for item in saved)
    assert summaries == ["#text", PLACEHOLDER, PLACEHOLDER]


async def test_a_report_marks_its_quotes(app: AppHarness) -> None:
    await app.call("report_message", CAT, SPAM, **await say(app, BOB, "hi", await restrict(app)))
    (report,) = await queue(app, ANN)
    assert [quote["age_restricted"] for quote in report["context"]] == [True]
