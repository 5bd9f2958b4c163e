"""What a call leaves on a device, and the badge of each kind of push."""

from typing import Any

import pytest

from hearth.actions.messages.consumers import unread
from hearth.actions.voice.calls import RingingUsers
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.net.outbound.push.payload import redact_notification
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, BOB, CAT, HIDDEN, TEXT, AppHarness
from tests.support.actions.push import DeviceEnv, dm, phones, say

__all__ = ["phones"]


async def join(app: AppHarness, who: int, channel: int) -> None:
    at: dict[str, Any] = {"channel_id": channel, "session_id": f"s{who}", "endpoint": "here/voice"}
    await app.call("request_call_state", who, {"channel_id": channel}, **at)


async def ring(app: AppHarness, channel: int) -> int:
    await join(app, ANN, channel)
    await app.call("ring_call", ANN, {}, channel_id=channel)
    return int((await app.call("list_messages", ANN, channel_id=channel))[0]["id"])


async def run(app: AppHarness, name: str, channel: int, body: Any = None) -> None:
    await dispatch_operation(
        app.leader_of(channel), OPERATIONS[name], SYSTEM, {"home_id": channel}, body
    )


async def kinds(phones: DeviceEnv) -> list[tuple[int, str]]:
    return [(to, notice.device_kind) for to, notice in await phones.notices()]


@pytest.mark.parametrize("ending", ["hang-up", "timeout", "canceled", "restart"])
async def test_an_unanswered_call_is_missed_until_read(
    app: AppHarness, phones: DeviceEnv, ending: str
):
    channel = await dm(app, ANN, BOB)
    message = await ring(app, channel)
    ((_, incoming),) = await phones.notices()
    if ending == "timeout":
        await run(app, "end_ringing", channel, RingingUsers(message, [BOB]))
    elif ending == "canceled":
        await app.call("stop_ringing", ANN, {"recipients": [str(BOB)]}, channel_id=channel)
    elif ending == "restart":
        await phones.restart()
    await run(app, "end_call", channel)
    ((to, missed),) = await phones.notices()
    assert (to, missed.title, missed.tag) == (BOB, "Missed call from ann", incoming.tag)
    assert redact_notification(missed) == ("Missed call", "")
    await app.call("ack_message", BOB, channel_id=channel, message_id=message)
    assert await kinds(phones) == [(BOB, "read")]


@pytest.mark.parametrize("answers", [True, False])
async def test_only_those_who_did_not_react_miss_a_group_call(
    app: AppHarness, phones: DeviceEnv, answers: bool
):
    channel = int((await app.call("create_dm", ANN, {"recipients": [str(BOB), str(CAT)]}))["id"])
    await ring(app, channel)
    assert await kinds(phones) == [(BOB, "call"), (CAT, "call")]
    if answers:
        await join(app, BOB, channel)
    else:
        await app.call("stop_ringing", BOB, {}, channel_id=channel)
    await run(app, "end_call", channel)
    assert await kinds(phones) == [(BOB, "read"), (CAT, "missed_call")]


async def test_every_push_has_the_unread_count(app: AppHarness, phones: DeviceEnv):
    async def badges() -> list[tuple[str, int]]:
        return [(n.device_kind, n.badge) for to, n in await phones.notices() if to == BOB]

    await say(app, ANN, f"<@{BOB}> can't read this", HIDDEN)
    await say(app, ANN, f"<@{BOB}>")
    deleted = await say(app, ANN, f"<@{BOB}>")
    assert (await badges())[-1] == ("mention", 2)
    await phones.restart()
    channel = await dm(app, ANN, BOB)
    await say(app, ANN, "hello", channel)
    assert await badges() == [("dm", 3)]
    await ring(app, channel)
    assert await badges() == [("call", 3)]
    await run(app, "end_call", channel)
    assert await badges() == [("missed_call", 3)]
    await app.call("delete_message", ANN, channel_id=TEXT, message_id=deleted)
    await unread.step(app.leader)
    await app.call("notify_my_devices", BOB)
    assert await badges() == [("test", 2)]
