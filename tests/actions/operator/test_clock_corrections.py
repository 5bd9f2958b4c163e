"""Times and deadlines are right after a clock that was ahead has been corrected."""

from typing import Any

import pytest

from hearth.actions.messages.polls.votes import end_due_polls
from hearth.actions.operator.clock_corrections import move_deadlines
from hearth.actions.threads.auto_archive import maintain_threads
from hearth.core.ids import CORRECTIONS
from hearth.core.serialization import parse_timestamp, timestamp
from hearth.runtime.clock_watch import CLUSTER_DELAY_S, ClockWatch
from hearth.runtime.expiry_clock import ExpiryClock
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness, FakeClock
from tests.support.actions.onboarding import call_in_guild, create_invite
from tests.support.actions.retention import texts
from tests.support.actions.undo import send_message

MINUTE, HOUR, DAY = 60, 3600, 86_400


class Machine(FakeClock):
    """A clock that can be set while the server runs, or between two runs."""

    def __init__(self, app: AppHarness, restarts: bool) -> None:
        self.app = app
        self.restarts = restarts
        self.shift_s = 0

    def now(self) -> float:
        return self.app.clock.now()

    def wall(self) -> float:
        return self.app.clock.wall() + self.shift_s

    async def boot(self) -> None:
        for runtime in self.app.leaders:
            runtime.clock = self
            runtime.expiry_clock = ExpiryClock(self, runtime.metadata)
            await runtime.expiry_clock.start(runtime.ids.last)
            runtime.clock_watch = ClockWatch(runtime)
            await runtime.clock_watch.start(0)
            await runtime.clock_watch.sync()

    async def set(self, shift_s: int) -> None:
        await self.app.coordinator.expiry_clock.save()
        self.shift_s = shift_s
        if self.restarts:
            await self.boot()

    async def settle(self) -> None:
        """Run the jobs, which takes a minute."""
        for seconds in (CLUSTER_DELAY_S, 0):
            for runtime in self.app.leaders:
                await runtime.clock_watch.sync()
            self.app.clock.seconds += seconds
        for job in (end_due_polls, move_deadlines, move_deadlines):
            await self.app.run_job(job)

    def after(self, seconds: int) -> str:
        return timestamp(int(self.wall() + seconds) * 1000)

    def minutes_until(self, text: str) -> int:
        return round(((parse_timestamp(text) or 0) / 1000 - self.wall()) / MINUTE)


@pytest.fixture(params=["running", "restarting"])
async def machine(app: AppHarness, request: pytest.FixtureRequest) -> Machine:
    machine = Machine(app, request.param == "restarting")
    await app.coordinator.expiry_clock.save()
    await machine.boot()
    return machine


async def time_out(machine: Machine, user_id: int, seconds: int) -> None:
    body = {"communication_disabled_until": machine.after(seconds)}
    await call_in_guild(machine.app, "update_guild_member", ANN, body, user_id=user_id)


async def timeout_minutes(machine: Machine, user_id: int) -> int:
    member = await machine.app.call("get_guild_member", ANN, guild_id=GUILD, user_id=user_id)
    return machine.minutes_until(member["communication_disabled_until"])


async def read(app: AppHarness, id: int) -> Any:
    return await app.call("get_message", ANN, channel_id=TEXT, message_id=id)


async def start_poll(app: AppHarness) -> int:
    poll = {"question": {"text": "?"}, "answers": [{"poll_media": {"text": "a"}}], "duration": 1}
    return int((await app.call("create_message", ANN, {"poll": poll}, channel_id=TEXT))["id"])


@pytest.mark.parametrize("ahead_s", [5 * MINUTE, 2 * HOUR, 365 * DAY])
async def test_deadlines_keep_their_length(app: AppHarness, machine: Machine, ahead_s: int) -> None:
    await time_out(machine, CAT, DAY)
    app.clock.seconds += MINUTE
    await machine.set(ahead_s)
    await time_out(machine, BOB, 10 * MINUTE)
    poll_id = await start_poll(app)
    code = await create_invite(app, max_age=HOUR)
    pause = {"dms_disabled_until": machine.after(HOUR)}
    await call_in_guild(app, "update_guild_incident_actions", ANN, pause)
    await machine.settle()
    app.clock.seconds += 5 * MINUTE
    await machine.set(0)
    await machine.settle()
    assert await timeout_minutes(machine, BOB) == 3
    assert await timeout_minutes(machine, CAT) == 24 * 60 - 8
    assert machine.minutes_until((await read(app, poll_id))["poll"]["expiry"]) == 53
    invite = await app.call("invite_resolve", ANN, code=code)
    assert machine.minutes_until(invite["expires_at"]) == 53
    guild = (await app.snapshot()).required_guild
    assert machine.minutes_until(timestamp(guild.dms_disabled_until_ms or 0)) == 53
    app.clock.seconds += 54 * MINUTE
    await app.run_job(end_due_polls)
    assert (await read(app, poll_id))["poll"]["results"]["is_finalized"]


async def test_a_timeout_right_after_the_correction_is_not_moved(
    app: AppHarness, machine: Machine
) -> None:
    await machine.set(2 * HOUR)
    await time_out(machine, BOB, HOUR)
    await machine.set(0)
    await time_out(machine, BOB, 10 * MINUTE)
    await machine.settle()
    assert await timeout_minutes(machine, BOB) == 9


async def test_messages_get_the_right_time_and_age(app: AppHarness, machine: Machine) -> None:
    await machine.set(2 * HOUR)
    ids = [await send_message(app, BOB, "during")]
    await app.call("update_message", BOB, {"content": "during"}, channel_id=TEXT, message_id=ids[0])
    app.clock.seconds += 20 * MINUTE
    await machine.set(0)
    ids.append(await send_message(app, BOB, "after"))
    await machine.settle()
    app.clock.seconds += 19 * MINUTE
    ids.append(await send_message(app, BOB, "spam"))
    assert ids == sorted(ids)
    times = [machine.minutes_until((await read(app, id))["timestamp"]) for id in ids]
    assert times == [-40, -20, 0]
    assert machine.minutes_until((await read(app, ids[0]))["edited_timestamp"]) == -40
    await call_in_guild(
        app, "ban_user_from_guild", ANN, {"delete_message_seconds": 600}, user_id=BOB
    )
    await app.leader.tasks.wait("ban-sweep")
    assert set(await texts(app)) == {"during", "after"}


async def test_an_idle_thread_is_archived_on_time(app: AppHarness, machine: Machine) -> None:
    await machine.set(2 * HOUR)
    body = {"name": "t", "type": 11, "auto_archive_duration": 60}
    id = int((await app.call("create_thread", ANN, body, channel_id=TEXT))["id"])
    await app.call("create_message", ANN, {"content": "x"}, channel_id=id)
    await machine.set(0)
    await machine.settle()
    for seconds, is_active in ((58 * MINUTE, True), (2 * MINUTE, False)):
        app.clock.seconds += seconds
        await app.run_job(maintain_threads)
        assert (id in (await app.snapshot()).threads) == is_active


async def test_a_clock_that_only_fell_behind_shortens_nothing(
    app: AppHarness, machine: Machine
) -> None:
    await time_out(machine, BOB, 10 * MINUTE)
    poll_id = await start_poll(app)
    for shift_s in (-5 * HOUR, 0):
        await machine.set(shift_s)
        await machine.settle()
    assert CORRECTIONS == []
    assert await timeout_minutes(machine, BOB) == 8
    assert machine.minutes_until((await read(app, poll_id))["poll"]["expiry"]) == 58


async def test_a_clock_that_fell_behind_dates_no_message_before_an_earlier_one(
    app: AppHarness, machine: Machine
) -> None:
    for shift_s in (0, -5 * HOUR, 0):
        await machine.set(shift_s)
        await machine.settle()
        await app.call("create_message", BOB, {"content": "hi"}, channel_id=TEXT)
    messages = await app.call("list_messages", BOB, channel_id=TEXT)
    times = [message["timestamp"] for message in messages]
    assert times == sorted(times, reverse=True)
