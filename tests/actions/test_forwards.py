"""Forwarded messages, in one World and in two."""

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
    Refused,
)
from hearth.core.permissions import P
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, House
from tests.actions.test_attachments import sent
from tests.actions.test_automod import rule
from tests.actions.test_commands import BOT, add_bots
from tests.actions.test_interactions import Play
from tests.actions.test_polls import question
from tests.components import Json
from tests.conformance.facts import faults, reply_faults


def of(message: Json, **more: Any) -> Json:
    """Return the request that forwards a message."""
    place = {"channel_id": message["channel_id"], "message_id": message["id"]}
    return {"message_reference": {"type": 1, **place}, **more}


async def post(house: House, who: int, channel: int, body: Json, *uploads: Any) -> Json:
    house.clock.seconds += 1
    made = await house.call("create_message", who, body, uploads=uploads, channel_id=channel)
    assert reply_faults("create_message", made) == []
    house.told()
    return made


async def deny(house: House, channel: int, permissions: int) -> None:
    rule = {"type": 1, "deny": str(permissions)}
    await house.call(
        "set_channel_permission_overwrite", ANN, rule, channel_id=channel, overwrite_id=CAT
    )
    house.told()


async def test_a_forward_outlasts_its_original(house: House) -> None:
    embed = {"title": "Plan", "image": {"url": "attachment://b.png"}}
    files = await sent(house), await sent(house, "files[1]", b"png", filename="b.png")
    first = await post(house, ANN, HIDDEN, {"content": f"<@{BOB}>", "embeds": [embed]}, *files)
    made = await house.call("create_message", CAT, of(first), channel_id=TEXT)
    ((_, _, told),) = await Play(house).events()
    assert faults("MessageResponse", told, "") == []
    assert told["message_snapshots"] == made["message_snapshots"]
    await attachments.step(house.owner)
    await house.call("delete_message", ANN, channel_id=HIDDEN, message_id=int(first["id"]))
    await attachments.step(house.owner)
    assert await house.call("list_messages", BOB, channel_id=TEXT) == [made]
    own = [made[key] for key in ("type", "flags", "content", "mentions", "attachments", "embeds")]
    assert own == [0, 1 << 14, "", [], [], []]
    assert made["message_reference"] == of(first)["message_reference"] | {"guild_id": str(GUILD)}
    assert "referenced_message" not in made
    inner = made["message_snapshots"][0]["message"]
    for key in ("content", "mentions", "timestamp"):
        assert inner[key] == first[key]
    rows = await house.owner.directory.files_of([int(made["id"])])
    assert [(row.channel_id, row.blob) for row in rows] == [(TEXT, file.blob) for file in files]
    assert f"/{TEXT}/{rows[0].id}/a.txt" in inner["attachments"][0]["url"]
    assert f"/{TEXT}/{rows[1].id}/b.png" in inner["embeds"][0]["image"]["url"]
    again = (await post(house, BOB, TEXT, of(made)))["message_snapshots"][0]["message"]
    assert (again["timestamp"], again["mentions"]) == (first["timestamp"], first["mentions"])
    at: Any = {"channel_id": TEXT, "message_id": int(made["id"])}
    await house.refused(INVALID_MESSAGE_TYPE, "update_message", CAT, {"content": "x"}, **at)


async def test_a_forward_needs_the_permissions_of_both_channels(house: House) -> None:
    await add_bots(house)
    secret = await post(house, ANN, HIDDEN, {"embeds": [{"title": "a"}]}, await sent(house))
    await house.refused(MISSING_ACCESS, "create_message", BOB, of(secret), channel_id=TEXT)
    for channel, needed in (
        (TEXT, P.ATTACH_FILES),
        (TEXT, P.EMBED_LINKS),
        (HIDDEN, P.READ_MESSAGE_HISTORY),
    ):
        await deny(house, channel, needed)
        refused = await house.refused(
            MISSING_PERMISSIONS, "create_message", CAT, of(secret), channel_id=TEXT
        )
        assert refused.missing == needed
    dm = await house.call("create_dm", ANN, {"recipient_id": CAT})
    private = await post(house, ANN, int(dm["id"]), {"content": "between us"})
    await house.refused(UNKNOWN_CHANNEL, "create_message", BOB, of(private), channel_id=TEXT)
    public = await post(house, CAT, TEXT, of(private))
    assert "guild_id" not in public["message_reference"]
    await house.refused(FORWARD_OF_UNREADABLE, "create_message", BOT, of(public), channel_id=TEXT)
    (blank,) = await house.call("list_messages", BOT, channel_id=TEXT)
    assert "between us" not in str(blank)


async def test_a_forward_has_nothing_of_its_own(house: House) -> None:
    await add_bots(house)
    buttons = await Play(house).buttons()
    poll = await post(house, ANN, TEXT, {"poll": question()})
    for error, body in (
        (FORWARD_WITH_MORE, of(buttons, content="x")),
        (INVALID_FORM, of(poll)),
        (INVALID_FORM, of(poll | {"id": "5"})),
    ):
        await house.refused(error, "create_message", BOB, body, channel_id=TEXT)
    inner = (await post(house, BOB, TEXT, of(buttons)))["message_snapshots"][0]["message"]
    assert inner["components"][0]["components"][0]["disabled"]


async def test_automod_reads_forwards_and_polls(house: House) -> None:
    earlier = await post(house, BOB, TEXT, {"content": "a cat"})
    await rule(house)
    for body in (of(earlier), {"poll": question("dog", "cat")}):
        with pytest.raises(Refused) as refused:
            await post(house, BOB, TEXT, body)
        assert refused.value.error is MESSAGE_BLOCKED
