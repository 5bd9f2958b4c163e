"""Voice messages: a single sound with length and waveform, which cannot be edited."""

from typing import Any

import pytest

from hearth.core.errors import (
    NO_VOICE_MESSAGES,
    VOICE_MESSAGE_STAYS,
    VOICE_MESSAGE_WITH_MORE,
    VOICE_MESSAGE_WITHOUT_DATA,
    VOICE_MESSAGE_WITHOUT_SOUND,
    ErrorSpec,
)
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.voice_messages import FLAG, SAID, sound


async def speak(app: AppHarness, *uploads: Any, **more: Any) -> Any:
    """Send a voice message as bob."""
    body = {"flags": FLAG, "attachments": [SAID], **more}
    return await app.call("create_message", BOB, body, uploads=uploads, channel_id=TEXT)


async def test_a_voice_message_has_a_length_and_a_waveform(app: AppHarness) -> None:
    shown = await speak(app, await sound(app))
    assert shown["flags"] & FLAG
    (file,) = shown["attachments"]
    assert (file["duration_secs"], file["waveform"]) == (1.25, "AAH/")
    (again,) = await app.call("list_messages", ANN, query={}, channel_id=TEXT)
    assert again["attachments"][0]["waveform"] == "AAH/"
    at = {"channel_id": TEXT, "message_id": int(shown["id"])}
    app.take_events()
    await app.expect_error(VOICE_MESSAGE_STAYS, "update_message", BOB, {"content": "x"}, **at)
    await app.expect_error(VOICE_MESSAGE_STAYS, "update_message", BOB, {"attachments": []}, **at)
    await app.call("delete_message", BOB, **at)


@pytest.mark.parametrize(
    ("more", "error"),
    [
        ({"content": "x"}, VOICE_MESSAGE_WITH_MORE),
        ({"embeds": [{"title": "x"}]}, VOICE_MESSAGE_WITH_MORE),
        ({"attachments": []}, VOICE_MESSAGE_WITHOUT_DATA),
        ({"attachments": [{"id": 0, "waveform": "AAH/"}]}, VOICE_MESSAGE_WITHOUT_DATA),
        ({"attachments": [{"id": 0, "duration_secs": 1}]}, VOICE_MESSAGE_WITHOUT_DATA),
        ({"attachments": [{**SAID, "waveform": "?"}]}, VOICE_MESSAGE_WITHOUT_DATA),
        ({"attachments": [{**SAID, "waveform": "A" * 400}]}, VOICE_MESSAGE_WITHOUT_DATA),
    ],
)
async def test_invalid_voice_messages_are_rejected(
    app: AppHarness, more: Any, error: ErrorSpec
) -> None:
    upload = await sound(app)
    body = {"flags": FLAG, "attachments": [SAID], **more}
    await app.expect_error(error, "create_message", BOB, body, uploads=[upload], channel_id=TEXT)


async def test_a_voice_message_has_exactly_one_audio_file(app: AppHarness) -> None:
    one, two = await sound(app), await sound(app, "files[1]")
    text = await sound(app, content_type="text/plain")
    for uploads in ([], [one, two], [text]):
        body = {"flags": FLAG, "attachments": [SAID]}
        await app.expect_error(
            VOICE_MESSAGE_WITHOUT_SOUND,
            "create_message",
            BOB,
            body,
            uploads=uploads,
            channel_id=TEXT,
        )


async def test_voice_messages_need_a_permission(app: AppHarness) -> None:
    deny = {"type": 0, "deny": str(P.SEND_VOICE_MESSAGES)}
    await app.call(
        "set_channel_permission_overwrite", ANN, deny, channel_id=TEXT, overwrite_id=GUILD
    )
    app.take_events()
    body = {"flags": FLAG, "attachments": [SAID]}
    upload = await sound(app)
    await app.expect_error(
        NO_VOICE_MESSAGES, "create_message", BOB, body, uploads=[upload], channel_id=TEXT
    )


async def test_other_messages_have_no_waveform(app: AppHarness) -> None:
    shown = await speak(app, await sound(app), flags=0)
    assert "waveform" not in shown["attachments"][0]
