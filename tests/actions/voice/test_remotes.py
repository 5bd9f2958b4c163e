"""Voice remotes: pairing, signals, and every way in which a remote ends."""

import asyncio
from typing import Any

import msgspec
import pytest

from hearth.core.commits import Commit, decode_commit, encode_commit
from hearth.core.errors import (
    INVALID_PAIRING_CODE,
    MISSING_ACCESS,
    TOO_MANY_VOICE_REMOTES,
    UNKNOWN_VOICE_REMOTE,
    ApiError,
)
from hearth.core.users.events import VoiceRemoteSignal
from tests.support.actions.accounts import (
    PASSWORD,
    call_with_token,
    expect_error,
    log_in,
    operate,
    register,
)
from tests.support.actions.app import ANN, AppHarness

SIGNAL = "send_voice_remote_signal"
STATUS = "get_voice_remote_status"
ACTIVITY = "set_voice_remote_activity"


async def new_code(app: AppHarness, login: str) -> dict[str, str]:
    created = await call_with_token(app, login, "create_voice_remote_code")
    return {"code": created["code"], "name": "PC"}


async def pair(app: AppHarness, login: str) -> dict[str, str]:
    """Pair a remote, and return the body of its press."""
    paired = await call_with_token(app, None, "pair_voice_remote", await new_code(app, login))
    return paired | {"action": "press"}


async def test_a_code_works_once_and_briefly(app: AppHarness) -> None:
    dan = await register(app, "dan")
    replaced, expired = await new_code(app, dan), await new_code(app, dan)
    await expect_error(app, INVALID_PAIRING_CODE, None, "pair_voice_remote", replaced)
    as_token = {"token": expired["code"].replace("-", ""), "action": "press"}
    await expect_error(app, UNKNOWN_VOICE_REMOTE, None, SIGNAL, as_token)
    app.clock.seconds += 300
    await expect_error(app, INVALID_PAIRING_CODE, None, "pair_voice_remote", expired)
    assert await call_with_token(app, dan, "list_voice_remotes") == []

    typed = await new_code(app, dan)
    typed["code"] = typed["code"].lower().replace("-", " ").replace("0", "o")
    calls = [call_with_token(app, None, "pair_voice_remote", typed, address=a) for a in "abcd"]
    results = await asyncio.gather(*calls, return_exceptions=True)
    (won,) = (result for result in results if not isinstance(result, ApiError))
    await call_with_token(app, None, SIGNAL, won | {"action": "ping"})
    await expect_error(app, INVALID_PAIRING_CODE, None, "pair_voice_remote", typed)
    user_id = int((await call_with_token(app, dan, "get_my_user"))["id"])
    (stored,) = await app.leader.metadata.voice_remotes(user_id)
    assert won["token"] not in repr(stored)


async def test_a_code_ends_when_a_fast_clock_is_corrected(app: AppHarness) -> None:
    login = await register(app, "dan")
    app.clock.seconds += 86_400
    code = await new_code(app, login)
    app.clock.seconds -= 86_400
    await expect_error(app, INVALID_PAIRING_CODE, None, "pair_voice_remote", code)


async def test_remotes_guesses_and_signals_are_limited(app: AppHarness) -> None:
    dan = await register(app, "dan")
    first, second, *_ = [await pair(app, dan) for _ in range(10)]
    app.clock.seconds += 60
    await expect_error(app, TOO_MANY_VOICE_REMOTES, dan, "create_voice_remote_code", {})
    app.entry.settings.scale = 1

    async def status(name: str, body: Any) -> int:
        try:
            await call_with_token(app, None, name, body, address="home")
        except ApiError as error:
            return error.error.status
        return 200

    guess = {"code": "x", "name": "PC"}
    assert [await status("pair_voice_remote", guess) for _ in range(61)] == [400] * 60 + [429]
    assert [await status(SIGNAL, first) for _ in range(31)] == [200] * 30 + [429]
    assert await status(SIGNAL, second) == 200


async def test_a_late_signal_can_only_silence(app: AppHarness) -> None:
    press, now_ms = await pair(app, await register(app, "dan")), app.leader.wall_ms()
    silencing = ["release", "mute", "deafen"]
    actions = [*silencing, "press", "unmute", "undeafen", "toggle_mute", "toggle_deafen"]
    late = [*silencing, "mute", "deafen"]
    for age_ms, on_time in ((1500, True), (1501, False), (-1501, False)):
        app.commits.clear()
        for action in (*actions, "ping"):
            body = press | {"action": action, "sent_at_ms": now_ms - age_ms}
            receipt = await call_with_token(app, None, SIGNAL, body)
            assert receipt == {"time_ms": now_ms, "on_time": on_time}
        events = [event for commit in app.commits for event in commit.events]
        assert [event.action for event in events] == (actions if on_time else late)
        assert {event.sent_at_ms for event in events} == {now_ms - age_ms * on_time}


async def test_a_remote_sees_only_the_recent_status_of_its_login(app: AppHarness) -> None:
    dan = await register(app, "dan")
    other_login = (await log_in(app, "dan"))["token"]
    token = {"token": (await pair(app, dan))["token"]}
    no_call = {"in_call": False, "self_mute": False, "self_deaf": False}
    muted = no_call | {"in_call": True, "self_mute": True}

    async def report(login: str, status: dict[str, bool]) -> None:
        await call_with_token(app, login, "update_voice_remote_status", status)

    async def check(status: dict[str, bool], *, refreshes: int) -> None:
        app.commits.clear()
        for address in "abcd":  # In a cluster, these reach different leaders.
            assert await call_with_token(app, None, STATUS, token, address=address) == status
        actions = [event.action for commit in app.commits for event in commit.events]
        assert actions == ["report"] * refreshes

    await report(dan, muted)
    await check(no_call, refreshes=1)
    await report(other_login, muted)
    await check(no_call, refreshes=0)
    await report(dan, muted)
    app.clock.seconds += 5
    await check(muted, refreshes=1)
    app.clock.seconds += 5
    await check(no_call, refreshes=1)
    await report(dan, muted)
    await report(dan, muted | {"in_call": False})
    await check(no_call, refreshes=0)


async def test_the_list_tells_phones_from_other_remotes(app: AppHarness) -> None:
    dan = await register(app, "dan")
    await pair(app, dan)
    form = await new_code(app, dan) | {"name": "Phone", "mobile": True}
    await call_with_token(app, None, "pair_voice_remote", form)
    listed = await call_with_token(app, dan, "list_voice_remotes")
    assert {remote["name"]: remote["mobile"] for remote in listed} == {"PC": False, "Phone": True}


async def test_only_a_remote_that_asked_when_it_paired_sets_an_activity(app: AppHarness) -> None:
    dan = await register(app, "dan")
    game = {"activity": {"name": "Chess", "details": "Move 3"}}
    earlier = {"token": (await pair(app, dan))["token"]}
    form = await new_code(app, dan) | {"sets_activity": True}
    allowed = await call_with_token(app, None, "pair_voice_remote", form)
    listed = await call_with_token(app, dan, "list_voice_remotes")
    assert sorted(remote["sets_activity"] for remote in listed) == [False, True]
    app.take_events()

    await expect_error(app, MISSING_ACCESS, None, ACTIVITY, earlier | game)
    assert not app.take_events()
    await call_with_token(app, None, ACTIVITY, allowed | game)
    assert "VOICE_REMOTE_SIGNAL" in app.take_events()

    # Unpairing ends the game at once.
    for remote in listed:
        await call_with_token(app, dan, "delete_voice_remote", remote_id=int(remote["id"]))
        assert ("VOICE_REMOTE_SIGNAL" in app.take_events()) == remote["sets_activity"]


@pytest.mark.parametrize(
    "ending",
    [
        *("delete_voice_remote", "logout", "logout_auth_sessions", "update_my_user"),
        *("disable_my_account", "delete_my_account", "end_sessions", "suspend_user"),
    ],
)
async def test_a_remote_and_an_unused_code_end(app: AppHarness, ending: str) -> None:
    dan = await register(app, "dan")
    press = await pair(app, dan)
    unused = await call_with_token(app, dan, "create_voice_remote_code")
    (listed,) = await call_with_token(app, dan, "list_voice_remotes")
    await call_with_token(app, None, SIGNAL, press)
    assert "VOICE_REMOTE_SIGNAL" in app.take_events()
    if ending == "delete_voice_remote":
        await app.expect_error(UNKNOWN_VOICE_REMOTE, ending, ANN, remote_id=int(listed["id"]))
        for item in (listed, unused):
            await call_with_token(app, dan, ending, remote_id=int(item["id"]))
    elif ending == "logout_auth_sessions":
        body = {"session_id_hashes": [listed["auth_session_id_hash"]]}
        await call_with_token(app, (await log_in(app, "dan"))["token"], ending, body)
    elif ending in ("end_sessions", "suspend_user"):
        await operate(app, ending, {"user": "dan"})
    else:
        await call_with_token(app, dan, ending, {"password": PASSWORD, "new_password": "a new one"})
    await expect_error(app, UNKNOWN_VOICE_REMOTE, None, SIGNAL, press)
    await expect_error(app, UNKNOWN_VOICE_REMOTE, None, STATUS, {"token": press["token"]})
    await expect_error(app, UNKNOWN_VOICE_REMOTE, None, ACTIVITY, {"token": press["token"]})
    form = {"code": unused["code"], "name": "PC"}
    await expect_error(app, INVALID_PAIRING_CODE, None, "pair_voice_remote", form)


def test_older_workers_decode_a_signal_as_an_empty_update() -> None:
    class OldSettingsUpdate(msgspec.Struct):
        user: int
        changed: dict[str, Any]

    signal = VoiceRemoteSignal(ANN, 1, "session", "press", 2)
    data = encode_commit(Commit(ANN, 1, 1, events=[signal]))
    ((name, part),) = msgspec.msgpack.decode(data)[5]
    assert name == "UserSettingsUpdate"
    assert msgspec.msgpack.decode(part, type=OldSettingsUpdate) == OldSettingsUpdate(ANN, {})
    assert decode_commit(data).events == [signal]
