"""Sessions that resume after a restart, before their guilds and contacts are loaded."""

from collections import defaultdict
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import msgspec
import pytest

from hearth.core.guilds.members import Member
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.gateway import restoration, saved_sessions
from hearth.net.gateway.connection import MOVED_OFFLINE_DELAY_S, OFFLINE_DELAY_S
from hearth.net.gateway.member_lists.tracker import MemberListTracker, SubscriptionState
from hearth.net.gateway.presence.sessions import PresenceHandler
from hearth.net.gateway.restoration import Restoration
from hearth.net.workers.session_transfer import SessionTransfers, TransferBarrier
from tests.support.actions.ownership import delete_for_good
from tests.support.integration.gateway import (
    ALL_INTENTS,
    ANN,
    BOB,
    BOT,
    CAT,
    FLAGS,
    GUILD_ID,
    OTHER_GUILD_ID,
    TEXT,
    GatewayEnv,
    MemoryClient,
    advance_time,
    received_statuses,
)

DAN = 14
"""A friend of Bob's, without guilds."""

FOCUS: dict[str, Any] = {"nonce": 1, "guilds": {GUILD_ID: {}}}
VIEW_CHANNEL = str(1 << 10)

run_restoration = Restoration._run  # pyright: ignore[reportPrivateUsage]


@pytest.fixture(autouse=True)
def hold_restoration(monkeypatch: pytest.MonkeyPatch) -> None:
    """Load nothing in the background until `Crowd.finish`."""

    async def wait(self: Restoration) -> None: ...

    monkeypatch.setattr(Restoration, "_run", wait)


class Crowd:
    """Two guilds, four people and a bot. Cat has a focus."""

    def __init__(self, env: GatewayEnv, path: Path) -> None:
        self.env, self.path = env, path
        self.clients: dict[int, MemoryClient] = {}
        self.received = defaultdict[tuple[int, str], list[tuple[object, ...]]](list)
        """Each user's events, by guild."""

    @classmethod
    async def build(cls, folder: Path) -> "Crowd":
        crowd = cls(env := await GatewayEnv.build(), folder / "sessions")
        for user_id in ANN, BOB, CAT, DAN:
            await env.create_user(user_id)
        await env.create_user(BOT, bot=True, flags=FLAGS)
        await env.guild(GUILD_ID, ANN, [BOB, CAT, BOT])
        await env.guild(OTHER_GUILD_ID, ANN, [BOT])
        await env.call("create_relationship", BOB, {}, user_id=DAN)
        await env.call("create_relationship", DAN, {}, user_id=BOB)
        for user_id in ANN, BOB, CAT, DAN, BOT:
            crowd.clients[user_id] = await env.connect(f"token{user_id}", intents=ALL_INTENTS)
        await crowd.say(CAT, 37, {"subscriptions": {}, "focus": FOCUS})
        for client in crowd.clients.values():
            client.take()
        return crowd

    async def say(self, user_id: int, op: int, d: Any) -> None:
        self.clients[user_id].say((op, d))
        await self.env.settle()

    async def post(self, channel_id: int = TEXT) -> None:
        await self.env.call("create_message", ANN, {"content": "x"}, channel_id=channel_id)
        await self.env.settle()

    async def restart(self, *absent: int) -> None:
        """Restart, and resume all sessions but those of `absent` users."""
        self.collect()
        old, clients = self.env, self.clients
        sessions = {i: c.session for i, c in clients.items() if c.connection.session is not None}
        await old.gateway.close()
        await saved_sessions.save(old.gateway, self.path)
        await old.stop()
        self.env = GatewayEnv(old.directory, 1)
        self.env.clock.seconds = old.clock.seconds + 1
        await saved_sessions.restore(self.env.gateway, [self.path])
        for i in sessions.keys() - absent:
            clients[i] = await self.env.resume(f"token{i}", sessions[i].id, sessions[i].sent)
        assert self.env.gateway.hub.guilds == {}

    async def finish(self) -> None:
        """Load the rest."""
        hub = self.env.gateway.hub
        if isinstance(hub.restoration, Restoration):
            await run_restoration(hub.restoration)
        for session in hub.sessions.values():
            hub.focus.heads.flush(session)
        await self.env.settle()
        assert hub.restoration is None

    def collect(self) -> None:
        for user_id, client in self.clients.items():
            for name, d in client.take():
                if name != "RESUMED":
                    facts = name, d.get("user", {}).get("id"), d.get("status"), d.get("content")
                    self.received[user_id, d.get("guild_id") or ""].append(facts)


async def hide_channel(crowd: Crowd) -> None:
    body = {"type": 1, "deny": VIEW_CHANNEL}
    await crowd.env.call(
        "set_channel_permission_overwrite", ANN, body, channel_id=TEXT, overwrite_id=BOB
    )
    await crowd.post()


async def kick(crowd: Crowd) -> None:
    await crowd.env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    await crowd.post()


async def join(crowd: Crowd) -> None:
    guild = await crowd.env.runtime.load_aggregate(OTHER_GUILD_ID)
    async with guild.call_state.lock:
        member = Member(guild_id=OTHER_GUILD_ID, user_id=DAN, joined_at_ms=1)
        await crowd.env.runtime.commit(guild, save=[member])
    await crowd.env.settle()
    await crowd.post(OTHER_GUILD_ID + 1)


async def send_dm(crowd: Crowd) -> None:
    dm = await crowd.env.call("create_dm", ANN, {"recipient_id": str(BOB)})
    await crowd.post(int(dm.id))


async def befriend(crowd: Crowd) -> None:
    await crowd.env.call("create_relationship", ANN, {}, user_id=DAN)
    await crowd.env.call("create_relationship", DAN, {}, user_id=ANN)


async def log_out(crowd: Crowd) -> None:
    await crowd.env.call("logout", BOB)
    await crowd.env.settle()
    await crowd.post()


async def open_channel(crowd: Crowd) -> None:
    focus = {"nonce": 2, "guilds": {GUILD_ID: {"channels": [str(TEXT)]}}}
    await crowd.say(CAT, 37, {"subscriptions": {}, "focus": focus})
    await crowd.post()


ACTIONS: dict[str, Callable[[Crowd], Awaitable[object]]] = {
    "post": Crowd.post,
    "rename": lambda crowd: crowd.env.call("update_my_user", BOB, {"global_name": "Rob"}),
    "delete": lambda crowd: delete_for_good(crowd.env.runtime, GUILD_ID),
    "status": lambda crowd: crowd.say(BOB, 3, {"status": "dnd"}),
    "hide": lambda crowd: crowd.say(
        CAT, 37, {"subscriptions": {}, "focus": FOCUS | {"hidden": True}}
    ),
    **{f.__name__: f for f in (hide_channel, kick, join, send_dm, befriend, log_out, open_channel)},
}


@pytest.mark.parametrize("restarts", ["before", "twice before", "before and after"])
@pytest.mark.parametrize("action", ACTIONS)
async def test_a_restart_loses_no_event_and_adds_none(
    tmp_path: Path, action: str, restarts: str
) -> None:
    results: list[object] = []
    for is_restarted in False, True:
        crowd = await Crowd.build(tmp_path)
        for _ in range(is_restarted * (2 if restarts == "twice before" else 1)):
            await crowd.restart()
        await ACTIONS[action](crowd)
        await crowd.env.settle()
        if is_restarted and restarts == "before and after":
            await crowd.restart()
        await crowd.finish()
        crowd.collect()
        sessions = crowd.env.gateway.sessions.values()
        results.append((dict(crowd.received), {each.user_id: each.guilds for each in sessions}))
        await crowd.env.close()
        assert crowd.received
    assert results[1] == results[0]


async def test_only_those_who_stay_away_go_offline(tmp_path: Path) -> None:
    crowd = await Crowd.build(tmp_path)
    crowd.env.runtime.activity.record(BOB)
    session = crowd.clients[BOB].session
    await crowd.restart(BOB, CAT)
    await crowd.finish()
    env, ann = crowd.env, crowd.clients[ANN]
    assert env.runtime.presence.active_at(BOB) == pytest.approx(env.clock.now() - 1)
    present = [crowd.clients[i] for i in (ANN, DAN, BOT)]
    advance_time(env, MOVED_OFFLINE_DELAY_S - 1, *present)
    await env.resume(f"token{BOB}", session.id, session.sent)
    assert ann.names() == ["RESUMED"]
    advance_time(env, 2, *present)
    await env.settle()
    assert received_statuses(ann, CAT) == ["offline"]
    assert env.runtime.presence.get(BOB) is not None
    await env.close()


@pytest.mark.parametrize("status", ["idle", "dnd", "invisible"])
async def test_a_status_is_restored_and_ends_if_its_client_starts_over(
    tmp_path: Path, status: str
) -> None:
    crowd = await Crowd.build(tmp_path)
    await crowd.say(BOT, 3, {"status": status, "activities": [{"name": "chess", "type": 0}]})
    before = crowd.env.runtime.presence.get(BOT)
    await crowd.restart(BOT)
    await crowd.finish()
    env = crowd.env
    assert env.runtime.presence.get(BOT) == before
    bot = await env.connect(f"token{BOT}", intents=0)
    advance_time(env, OFFLINE_DELAY_S + 1)
    await env.settle()
    assert [each.session_id for each in env.runtime.presence.sessions(BOT)] == [bot.session.id]
    await env.close()


@pytest.mark.parametrize(
    ("error", "remaining"),
    [
        (DatabaseUnavailableError("away", 1), {ANN, BOB, CAT, DAN, BOT}),
        (ValueError(), {BOB, CAT, DAN}),
    ],
)
@pytest.mark.low_thresholds
async def test_an_outage_ends_no_session_and_a_damaged_guild_only_its_own(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, error: Exception, remaining: set[int]
) -> None:
    crowd = await Crowd.build(tmp_path)
    await crowd.restart()
    errors, load = [error], crowd.env.directory.load_snapshot

    async def fail_once(guild_id: int, get_cached: Any, **options: bool) -> object:
        if guild_id == OTHER_GUILD_ID and errors:
            raise errors.pop()
        return await load(guild_id, get_cached, **options)

    monkeypatch.setattr(restoration, "RETRY_DELAY_S", 0.0)
    monkeypatch.setattr(crowd.env.directory, "load_snapshot", fail_once)
    await crowd.finish()
    assert crowd.env.gateway.hub.by_user.keys() == remaining
    await crowd.env.close()


async def test_a_half_restored_session_cannot_resume(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    crowd = await Crowd.build(tmp_path)
    monkeypatch.setattr(PresenceHandler, "restore", Mock(side_effect=ValueError))
    await crowd.restart(*crowd.clients)
    assert crowd.env.gateway.sessions == {}
    await crowd.env.close()


@pytest.mark.parametrize(("has_contacts", "missed_s"), [(False, 10), (True, 0)])
@pytest.mark.low_thresholds
async def test_a_worker_catches_up_on_the_contacts_that_were_not_loaded(
    tmp_path: Path, *, has_contacts: bool, missed_s: int
) -> None:
    crowd = await Crowd.build(tmp_path)
    barrier = TransferBarrier([crowd.clients[DAN].session.id], to=1)
    await crowd.restart(DAN)
    env = crowd.env
    env.clock.seconds += 10
    if has_contacts:
        await crowd.finish()
    moved = SessionTransfers(env.gateway, 0, Mock()).apply_barrier(barrier)
    _, _, _, since_wall = msgspec.msgpack.decode(moved)
    assert env.clock.wall() - since_wall == pytest.approx(missed_s)
    await env.close()


async def test_a_failing_member_list_does_not_keep_sessions_from_being_saved(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    crowd = await Crowd.build(tmp_path)
    hub = crowd.env.gateway.hub
    for user_id in ANN, CAT:
        wanted = {GUILD_ID: SubscriptionState(members=frozenset([BOB]))}
        hub.subscriptions.restore(crowd.clients[user_id].session, wanted)
    hub.subscriptions.apply_presence(GUILD_ID, BOB, quiet=False)
    monkeypatch.setattr(MemberListTracker, "flush", Mock(side_effect=ValueError))
    hub.subscriptions.flush_presences()
    await crowd.restart()
    assert crowd.env.gateway.hub.by_user.keys() == crowd.clients.keys()
    await crowd.env.close()


async def test_unread_marks_leave_a_closed_log_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    crowd = await Crowd.build(tmp_path)
    heads, session = crowd.env.gateway.hub.focus.heads, crowd.clients[CAT].session
    heads.add(session, GUILD_ID, [TEXT])
    await crowd.env.close()
    monkeypatch.setattr(type(crowd.env.log), "last_id", read := Mock(return_value=None))
    heads.flush(session)
    read.assert_not_called()
