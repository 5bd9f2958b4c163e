"""Data that is stored under a wrong clock heals when the clock is right.

Each feature is a generator with three parts: before the wrong boot, during it, and after it.
"""

from collections.abc import AsyncIterator, Awaitable, Callable

import pytest

from hearth.actions.community.scheduled_events.scheduler import advance_events
from hearth.actions.operator.expiry_alerts import update_expiry_alerts
from hearth.actions.users.auth import tickets
from hearth.actions.users.auth.one_time_links import create_one_time_link, require_one_time_link
from hearth.actions.users.email_queue import send_due_emails
from hearth.actions.users.last_seen import flush_last_seen, today
from hearth.core.community.scheduled_events.models import COMPLETED, SCHEDULED
from hearth.core.errors import ApiError
from hearth.core.ids import created_ms
from hearth.core.serialization import timestamp
from hearth.runtime.checked_clock import CheckedClock
from hearth.runtime.expiry_clock import ExpiryClock
from tests.support.actions import oauth
from tests.support.actions.accounts import PASSWORD, call_with_token, operate, register
from tests.support.actions.app import ANN, BOB, CAT, GUILD, AppHarness, FakeClock
from tests.support.actions.digests import DigestEnv, post
from tests.support.actions.email import ADDRESS, box
from tests.support.actions.onboarding import call_in_guild, create_invite
from tests.support.actions.retention import texts
from tests.support.actions.scheduled_events import DAY, HOUR, START, plan, time
from tests.support.actions.undo import send_message
from tests.support.services.smtp import Mailbox

__all__ = ["box", "post"]

YEAR = 365 * DAY

SITUATIONS = {
    "two hours ahead": (2 * HOUR, 0),
    "a week behind": (-7 * DAY, 0),
    "1970": (-1_800_000_000, 0),
    "2037": (10 * YEAR, 0),
    "a year off": (YEAR, YEAR),
}
"""How far the system clock has moved at the second boot, and at the third."""


class Machine(FakeClock):
    """A system clock that can be set."""

    def __init__(self, app: AppHarness, env: DigestEnv | None = None) -> None:
        self.app = app
        self.env = env
        self.shift_s = 0
        self.downtime_s = 0

    def now(self) -> float:
        return self.app.clock.now()

    def wall(self) -> float:
        return self.app.clock.wall() + self.shift_s

    async def boot(self, shift_s: int) -> None:
        await self.app.coordinator.expiry_clock.save()
        self.shift_s = shift_s
        for runtime in {self.app.entry, *self.app.leaders}:
            runtime.clock = clock = CheckedClock(self)
            await clock.start(runtime.metadata, runtime.ids.last)
            runtime.expiry_clock = ExpiryClock(clock, runtime.metadata)
            await runtime.expiry_clock.start(runtime.ids.last)
        if self.env is not None:
            self.env.restart()


Steps = AsyncIterator[None]


async def message_times(app: AppHarness, machine: Machine) -> Steps:
    ids = [await send_message(app, ANN, "before")]
    yield
    ids.append(await send_message(app, ANN, "during"))
    yield
    ids.append(await send_message(app, ANN, "after"))
    assert ids == sorted(ids)
    assert 0 <= created_ms(ids[-1]) / 1000 - machine.wall() <= 2 * HOUR


async def last_visits(app: AppHarness, machine: Machine) -> Steps:
    leader = app.leader_of(CAT)
    for _ in range(2):
        leader.activity.record(CAT)
        await flush_last_seen(leader)
        yield
    assert await leader.metadata.get_last_seen_days([CAT]) == {CAT: today(leader)}


async def digests(app: AppHarness, machine: Machine) -> Steps:
    env = machine.env
    assert env is not None
    yield
    await env.say(ANN, f"<@{CAT}> during")
    await env.later(17)
    yield
    await env.say(ANN, f"<@{CAT}> after")
    assert any("after" in text for _, text in await env.later(65))


async def timeouts_and_invites(app: AppHarness, machine: Machine) -> Steps:
    code = await create_invite(app, max_age=DAY)
    body = {"communication_disabled_until": timestamp(int(machine.wall() + DAY) * 1000)}
    await call_in_guild(app, "update_guild_member", ANN, body, user_id=BOB)
    yield
    await create_invite(app)  # This removes expired invites.
    is_silenced = (await app.snapshot()).members[BOB].is_timed_out(app.leader.wall_ms())
    assert is_silenced == (not machine.downtime_s)
    await call_in_guild(
        app, "update_guild_member", ANN, {"communication_disabled_until": None}, user_id=BOB
    )
    yield
    invites = await app.call("list_guild_invites", ANN, guild_id=GUILD)
    assert (code in [invite["code"] for invite in invites]) == (not machine.downtime_s)


async def events(app: AppHarness, machine: Machine) -> Steps:
    start_s = int(machine.wall()) + 7 * HOUR // 4 - START
    times = {"scheduled_start_time": time(start_s), "scheduled_end_time": time(start_s + 60)}
    single = await plan(app, **times)
    series = await plan(app, **times, recurrence_rule={"start": time(start_s), "frequency": 3})
    yield
    await app.run_job(advance_events)
    yield
    await app.run_job(advance_events)
    shown = await app.call("get_guild_scheduled_event", ANN, **series)
    assert shown["scheduled_start_time"] == time(start_s + machine.downtime_s)
    shown = await app.call("get_guild_scheduled_event", ANN, **single)
    assert shown["status"] == (COMPLETED if machine.downtime_s else SCHEDULED)


async def verification(app: AppHarness, machine: Machine) -> Steps:
    async def join(name: str) -> int:
        token = await register(app, name)
        await call_with_token(app, token, "accept_invite", code=await create_invite(app))
        return int((await call_with_token(app, token, "get_my_user"))["id"])

    async def get_unmet(user_id: int) -> object:
        for leader in app.leaders:
            leader.email.mailer = None  # Otherwise members need an address too.
        return (await app.call("get_my_verification", user_id, guild_id=GUILD))["unmet"]

    yield
    during = await join("dan")
    yield
    after = await join("eve")
    await call_in_guild(app, "update_guild", ANN, {"verification_level": 2})
    assert await get_unmet(after) is not None
    await call_in_guild(app, "update_guild", ANN, {"verification_level": 3})
    app.clock.seconds += 601
    assert [await get_unmet(during), await get_unmet(after)] == [None, None]
    await call_in_guild(app, "update_guild", ANN, {"verification_level": 0})


async def bans(app: AppHarness, machine: Machine) -> Steps:
    yield
    await send_message(app, BOB, "spam")
    yield
    await send_message(app, BOB, "spam")
    await call_in_guild(app, "ban_user_from_guild", ANN, {"delete_message_days": 7}, user_id=BOB)
    await app.leader.tasks.wait("ban-sweep")
    assert "spam" not in await texts(app)


FEATURES = [events, message_times, last_visits, digests, timeouts_and_invites, verification, bans]


@pytest.mark.parametrize("situation", SITUATIONS)
async def test_features_heal_when_the_clock_is_right(post: DigestEnv, situation: str) -> None:
    machine = Machine(post.app, post)
    wrong_s, machine.downtime_s = SITUATIONS[situation]
    features = [feature(post.app, machine) for feature in FEATURES]
    for shift_s in (0, wrong_s, machine.downtime_s):
        await machine.boot(shift_s)
        for steps in features:
            await anext(steps, None)


async def test_dates_that_a_clock_a_year_ahead_has_skipped_come_back(app: AppHarness) -> None:
    machine = Machine(app)
    steps = events(app, machine)
    for shift_s in (0, YEAR, 0):
        await machine.boot(shift_s)
        await anext(steps, None)
    assert len((await app.snapshot()).scheduled_events) == 2


Check = Callable[[], Awaitable[bool]]


async def succeeds(call: Awaitable[object]) -> bool:
    try:
        await call
    except ApiError:
        return False
    return True


async def invite(app: AppHarness) -> Check:
    code = await create_invite(app, max_age=DAY)
    return lambda: succeeds(app.call("invite_resolve", CAT, code=code))


async def reset_link(app: AppHarness) -> Check:
    code = (await create_one_time_link(app.leader, "reset", CAT)).partition("=")[2]
    return lambda: succeeds(require_one_time_link(app.leader, code, "reset"))


async def ticket(app: AppHarness) -> Check:
    text = tickets.issue(app.leader, "test", 1, 600)

    async def check() -> bool:
        return tickets.read(app.leader, "test", text, int) == 1

    return check


async def access_token(app: AppHarness) -> Check:
    await oauth.create_application(app)
    tokens = await oauth.obtain_tokens(app, CAT, "identify")
    return lambda: oauth.use_token(app, tokens)


CREDENTIALS = [invite, reset_link, ticket, access_token]


@pytest.mark.parametrize(
    ("issued_s", "used_s", "works"),
    [(YEAR, 0, False), (300, 0, True), (0, -30 * DAY, True), (0, YEAR, False), (YEAR, YEAR, True)],
)
async def test_credentials_from_a_clock_far_ahead_fail(
    app: AppHarness, issued_s: int, used_s: int, works: bool
) -> None:
    machine = Machine(app)
    await machine.boot(issued_s)
    checks = {issue.__name__: await issue(app) for issue in CREDENTIALS}
    await machine.boot(used_s)
    assert {name: await check() for name, check in checks.items()} == dict.fromkeys(checks, works)


async def test_an_email_that_failed_under_a_clock_ahead_is_retried(
    app: AppHarness, box: Mailbox
) -> None:
    machine = Machine(app)
    token = await register(app, "dan")
    await machine.boot(YEAR)
    box.answer = "451 Try again later"
    await call_with_token(app, token, "update_my_user", {"email": ADDRESS, "password": PASSWORD})
    assert await app.run_job(send_due_emails) == 0
    await machine.boot(0)
    box.answer = ""
    app.clock.seconds += 30
    assert await app.run_job(send_due_emails) == 1


async def test_an_impossible_time_is_reported_and_can_be_confirmed(app: AppHarness) -> None:
    async def read_alerts() -> list[str]:
        await update_expiry_alerts(app.coordinator)
        return [alert.text for alert in app.coordinator.alerts.active()]

    machine = Machine(app)
    await machine.boot(10 * YEAR)
    (text,) = await read_alerts()
    assert "Hearth ignores it" in text
    worker = CheckedClock(machine)
    await worker.start(app.leader.metadata)
    app.clock.seconds += 5
    assert worker.wall() == app.coordinator.clock.wall() == app.clock.wall()
    await operate(app, "confirm_clock")
    await worker.sync(app.leader.metadata)
    assert worker.wall() == app.coordinator.clock.wall() == machine.wall()
    assert await read_alerts() == []
    app.clock.seconds += 5
    before = worker.wall()
    machine.shift_s = -1_800_000_000
    assert worker.wall() == before, "a jump while the server runs"
