"""A pushed notification follows the unread messages that it stands for."""

from typing import Any
from unittest.mock import patch

import pytest

from hearth.actions.notifications.push.revisions import MAX_EDITS
from hearth.core.notifications.push.ports import Notification
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.push import DeviceEnv, dm, line_up, phones, say
from tests.support.harness import wait_until

__all__ = ["phones"]


async def mention(
    phones: DeviceEnv, text: str, *, to: int = BOB, author: int = ANN, channel: int = TEXT
) -> int:
    """Send a mention, and wait for its push."""
    message_id = await say(phones.app, author, f"<@{to}> {text}", channel)
    assert to in dict(await phones.notices(1))
    return message_id


async def revised(phones: DeviceEnv) -> list[Notification]:
    for notifier in phones.notifiers:
        await notifier.reviser.revise()
    await phones.wait_until_sent()
    notifications = [notification for _, notification in phones.got]
    phones.got.clear()
    assert all(notification.silent for notification in notifications)
    return notifications


async def shown(phones: DeviceEnv) -> list[str]:
    """Return the text of each revision, or "closed"."""
    return ["closed" if each.kind == "read" else each.body for each in await revised(phones)]


async def edit(app: AppHarness, message_id: int, content: str, channel: int = TEXT) -> None:
    app.clock.seconds += 2
    body = {"content": content}
    await app.call("update_message", ANN, body, channel_id=channel, message_id=message_id)


async def test_an_edit_replaces_the_text(app: AppHarness, phones: DeviceEnv):
    first = await mention(phones, "hello")
    second = await mention(phones, "at 7")
    await edit(app, first, f"<@{BOB}> hi")
    assert await shown(phones) == []
    await edit(app, second, f"<@{BOB}> at 9")
    assert await shown(phones) == ["ann: @bob at 9 and 1 more"]
    phones.notifier.reviser.check_user(BOB)
    assert await shown(phones) == []


async def test_a_message_that_keeps_changing_loses_its_text(app: AppHarness, phones: DeviceEnv):
    message_id = await mention(phones, "0%")
    bodies: list[str] = []
    for step in range(MAX_EDITS + 3):
        await edit(app, message_id, f"{step}")
        bodies += await shown(phones)
    assert bodies == ["ann: 0", "ann: 1", "ann: 2", ""]


async def test_a_deletion_falls_back_to_the_last_unread_message(app: AppHarness, phones: DeviceEnv):
    read, kept, typo = [await mention(phones, text) for text in ("old", "call me", "tpyo")]
    await app.call("ack_message", BOB, {}, channel_id=TEXT, message_id=read)
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=typo)
    assert await shown(phones) == ["ann: @bob call me"]
    await app.call("ack_message", BOB, {}, channel_id=TEXT, message_id=kept)
    assert await shown(phones) == ["closed"]


async def test_a_bulk_deletion_closes_the_notification(app: AppHarness, phones: DeviceEnv):
    ids = [str(await mention(phones, text)) for text in ("spam", "more spam")]
    await app.call("bulk_delete_messages", ANN, {"messages": ids}, channel_id=TEXT)
    assert await shown(phones) == ["closed"]


async def test_a_block_takes_out_its_messages(app: AppHarness, phones: DeviceEnv):
    await mention(phones, "hello")
    await mention(phones, "insult", author=CAT)
    await app.call("create_relationship", BOB, {"type": 2}, user_id=CAT)
    assert await shown(phones) == ["ann: @bob hello"]


@pytest.mark.parametrize(
    ("operation", "body", "params"),
    [
        ("delete_guild_member", None, {"guild_id": GUILD, "user_id": CAT}),
        ("delete_guild_member_role", None, {"guild_id": GUILD, "user_id": CAT, "role_id": MODS}),
        ("delete_channel", None, {"channel_id": HIDDEN}),
        (
            "set_channel_permission_overwrite",
            {"type": 1, "deny": str(int(P.VIEW_CHANNEL))},
            {"channel_id": HIDDEN, "overwrite_id": CAT},
        ),
    ],
)
async def test_a_loss_of_access_closes_the_notification(
    app: AppHarness, phones: DeviceEnv, operation: str, body: Any, params: dict[str, int]
):
    await mention(phones, "a secret", to=CAT, channel=HIDDEN)
    await app.call(operation, ANN, body, **params)
    assert await shown(phones) == ["closed"]


async def test_a_push_in_flight_is_revised_once_it_has_arrived(app: AppHarness, phones: DeviceEnv):
    channel = await dm(app, ANN, BOB)
    with patch.object(phones, "send", wraps=phones.send) as send:
        (message_id,) = await line_up(app, phones, ["at 7"], channel)
        await wait_until(lambda: send.called)
    await edit(app, message_id, "at 9", channel)
    for notifier in phones.notifiers:
        await notifier.reviser.revise()
    phones.open.set()
    assert await phones.new() == [(BOB, "at 7")]
    assert await shown(phones) == ["at 9"]


async def test_a_burst_drops_the_text_of_a_deleted_message(app: AppHarness, phones: DeviceEnv):
    sent: dict[int, int] = {}
    for number in range(5):
        created = await app.call(
            "create_guild_channel", ANN, {"name": f"c{number}"}, guild_id=GUILD
        )
        channel = int(created["id"])
        sent[channel] = await say(app, ANN, f"<@{BOB}> {number}", channel)
    await phones.notices()
    await phones.notices(20)
    burst = phones.notifier.grouper.burst_of(BOB)
    assert burst is not None
    (channel,) = (id for id in sent if sent[id] == burst.shown_id)
    await app.call("delete_message", ANN, channel_id=channel, message_id=sent[channel])
    assert [(each.tag, each.body) for each in await revised(phones)] == [("burst", "")]
