"""Forwarded messages."""

from typing import Any

import pytest

from hearth.actions.messages.consumers import attachments
from hearth.core.errors import (
    FORWARD_OF_UNREADABLE,
    FORWARD_WITH_MORE,
    INVALID_FORM,
    INVALID_MESSAGE_TYPE,
    MESSAGE_BLOCKED,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    UNKNOWN_CHANNEL,
    ApiError,
)
from hearth.core.permissions import P
from tests.conformance.facts import schema_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.automod import rule
from tests.support.actions.commands import BOT, add_bots
from tests.support.actions.interactions import InteractionEnv
from tests.support.actions.messages import post, question
from tests.support.samples.components import Json


def of(message: Json, **more: Any) -> Json:
    """Return the request that forwards a message."""
    place = {"channel_id": message["channel_id"], "message_id": message["id"]}
    return {"message_reference": {"type": 1, **place}, **more}


async def deny(app: AppHarness, channel: int, permissions: int) -> None:
    rule = {"type": 1, "deny": str(permissions)}
    await app.call(
        "set_channel_permission_overwrite", ANN, rule, channel_id=channel, overwrite_id=CAT
    )
    app.take_events()


async def test_a_forward_outlasts_its_original(app: AppHarness) -> None:
    embed = {"title": "Plan", "image": {"url": "attachment://b.png"}}
    files = await uploaded_file(app), await uploaded_file(app, "files[1]", b"png", filename="b.png")
    first = await post(app, ANN, HIDDEN, {"content": f"<@{BOB}>", "embeds": [embed]}, *files)
    created = await app.call("create_message", CAT, of(first), channel_id=TEXT)
    ((_, _, told),) = await InteractionEnv(app).events()
    assert schema_errors("MessageResponse", told, "") == []
    assert told["message_snapshots"] == created["message_snapshots"]
    await app.run_job(attachments.step)
    await app.call("delete_message", ANN, channel_id=HIDDEN, message_id=int(first["id"]))
    await app.run_job(attachments.step)
    assert await app.call("list_messages", BOB, channel_id=TEXT) == [created]
    own = [
        created[key] for key in ("type", "flags", "content", "mentions", "attachments", "embeds")
    ]
    assert own == [0, 1 << 14, "", [], [], []]
    assert created["message_reference"] == of(first)["message_reference"] | {"guild_id": str(GUILD)}
    assert "referenced_message" not in created
    inner = created["message_snapshots"][0]["message"]
    for key in ("content", "mentions", "timestamp"):
        assert inner[key] == first[key]
    rows = await app.leader.metadata.message_files([int(created["id"])])
    assert [(row.channel_id, row.blob) for row in rows] == [(TEXT, file.blob) for file in files]
    assert f"/{TEXT}/{rows[0].id}/a.txt" in inner["attachments"][0]["url"]
    assert f"/{TEXT}/{rows[1].id}/b.png" in inner["embeds"][0]["image"]["url"]
    again = (await post(app, BOB, TEXT, of(created)))["message_snapshots"][0]["message"]
    assert (again["timestamp"], again["mentions"]) == (first["timestamp"], first["mentions"])
    at: Any = {"channel_id": TEXT, "message_id": int(created["id"])}
    await app.expect_error(INVALID_MESSAGE_TYPE, "update_message", CAT, {"content": "x"}, **at)


async def test_a_forward_needs_the_permissions_of_both_channels(app: AppHarness) -> None:
    await add_bots(app)
    secret = await post(app, ANN, HIDDEN, {"embeds": [{"title": "a"}]}, await uploaded_file(app))
    await app.expect_error(MISSING_ACCESS, "create_message", BOB, of(secret), channel_id=TEXT)
    for channel, needed in (
        (TEXT, P.ATTACH_FILES),
        (TEXT, P.EMBED_LINKS),
        (HIDDEN, P.READ_MESSAGE_HISTORY),
    ):
        await deny(app, channel, needed)
        error = await app.expect_error(
            MISSING_PERMISSIONS, "create_message", CAT, of(secret), channel_id=TEXT
        )
        assert error.missing_permissions == needed
    dm = await app.call("create_dm", ANN, {"recipient_id": CAT})
    private = await post(app, ANN, int(dm["id"]), {"content": "between us"})
    await app.expect_error(UNKNOWN_CHANNEL, "create_message", BOB, of(private), channel_id=TEXT)
    public = await post(app, CAT, TEXT, of(private))
    assert "guild_id" not in public["message_reference"]
    await app.expect_error(
        FORWARD_OF_UNREADABLE, "create_message", BOT, of(public), channel_id=TEXT
    )
    (blank,) = await app.call("list_messages", BOT, channel_id=TEXT)
    assert "between us" not in str(blank)


async def test_a_forward_has_nothing_of_its_own(app: AppHarness) -> None:
    await add_bots(app)
    buttons = await InteractionEnv(app).buttons()
    poll = await post(app, ANN, TEXT, {"poll": question()})
    for error, body in (
        (FORWARD_WITH_MORE, of(buttons, content="x")),
        (INVALID_FORM, of(poll)),
        (INVALID_FORM, of(poll | {"id": "5"})),
    ):
        await app.expect_error(error, "create_message", BOB, body, channel_id=TEXT)
    inner = (await post(app, BOB, TEXT, of(buttons)))["message_snapshots"][0]["message"]
    assert inner["components"][0]["components"][0]["disabled"]


async def test_automod_reads_forwards_and_polls(app: AppHarness) -> None:
    earlier = await post(app, BOB, TEXT, {"content": "a cat"})
    await rule(app)
    for body in (of(earlier), {"poll": question("dog", "cat")}):
        with pytest.raises(ApiError) as refused:
            await post(app, BOB, TEXT, body)
        assert refused.value.error is MESSAGE_BLOCKED
