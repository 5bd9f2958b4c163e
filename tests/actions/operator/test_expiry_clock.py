"""No job erases data because of a wrong clock, and operators are warned of what will go."""

from typing import Any

import msgspec
import pytest

from hearth.actions.imports.convert_structure import find_conflicting_ids
from hearth.actions.moderation.retention.enforcement import advance_clocks
from hearth.actions.moderation.undo.expiry import erase_expired
from hearth.actions.operator.expiry_alerts import update_expiry_alerts
from hearth.actions.operator.stamps import watch_stamps
from hearth.actions.users.auth.revoked_sessions import REVOKED_LINK_KIND
from hearth.actions.users.auth.tickets import SPENT_LINK_KIND
from hearth.core.errors import ApiError
from hearth.core.imports.models import ImportRun
from hearth.core.moderation.retention.forms import ServerRetentionForm
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.operator.stamps import DOUBT_CURSOR, FOREIGN_STAMP, KEYSPACE_STAMPS, Doubt
from hearth.core.serialization import timestamp
from hearth.core.users.auth.models import OneTimeLink
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.expiry_clock import ExpiryClock
from hearth.runtime.maintenance import purge_orphans
from hearth.runtime.stamps import StampLedger, StoreGuard
from hearth.server.jobs import CLEANUP_JOBS, EMAIL_JOBS, LOG_JOBS
from hearth.store.metadata.schema import TABLES
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.ownership import delete_for_good
from tests.support.actions.retention import DAY_S, post, run_for, set_rule, texts
from tests.support.fakes.keyspace import FakeKeyspace

JOBS = {job.name: job for job in (*LOG_JOBS, *CLEANUP_JOBS, *EMAIL_JOBS)}

# fmt: off
ERASE_BY_AGE = [
    "retention-clocks", "retention", "expiry", "scheduled-events", "exports", "old-rows",
    "import-tokens", "unattached-files", "blobs", "emails",
]
OTHER_JOBS = {
    "never returns; drafts use the expiry clock": ["imports"],
    "erases what has lost its owner, at any age": [
        "attachments", "copies", "claims", "objections", "orphaned-messages", "outbox",
        "account-purges", "ban-sweeps", "channel-purges", "direct-uploads", "copy-cleanup",
        "character-erasure",
    ],
    "counts uptime": ["trim-journal", "temporary-members", "temporary-channels", "guests"],
    "must be punctual, and keeps the content": [
        "polls", "threads", "reminders", "scheduled-messages",
    ],
    "erases no content": [
        "unread", "search", "crossposts", "notifications", "alerts", "expiry-alerts", "scrub",
        "token-uses", "digests", "report-alert", "expression-limits", "search-shards", "sso-checks",
        "stamps", "message-protection", "passkey-alert", "feeds", "clock-deadlines",
        "search-files", "search-retries",
    ],
}
# fmt: on


def test_every_job_is_classified() -> None:
    """A new job that erases by age must use `runtime.expiry_clock`."""
    assert set(ERASE_BY_AGE).union(*OTHER_JOBS.values()) == JOBS.keys()


async def restart(app: AppHarness, patch: pytest.MonkeyPatch, days: int) -> None:
    wall = app.clock.wall
    patch.setattr(app.clock, "wall", lambda: wall() + days * DAY_S)
    for leader in app.leaders:
        leader.expiry_clock = ExpiryClock(app.clock, leader.metadata)
        await leader.expiry_clock.start(await leader.metadata.greatest_id())


async def run_jobs(app: AppHarness) -> dict[str, Any]:
    for name in ERASE_BY_AGE:
        await app.run_job(JOBS[name].run)
    return await app.leader.metadata._database.read(
        lambda sql: {table.name: table.few(sql, "") for table in TABLES}
    )


async def alerts(app: AppHarness) -> dict[str, str]:
    await update_expiry_alerts(app.coordinator)
    return {alert.key: alert.text for alert in app.coordinator.alerts.active()}


async def test_a_clock_ahead_erases_nothing_until_it_is_confirmed(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    pin = await post(app, f"<@{BOB}>", file=b"file")
    await app.call("create_pin", ANN, channel_id=TEXT, message_id=pin)
    await set_rule(app, GUILD, message_days=1, audit_log_days=30)
    await run_for(app, 2)
    await app.call("delete_pin", ANN, channel_id=TEXT, message_id=pin)
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    soon_ms = app.leader.wall_ms() + 3 * DAY_S * 1000
    event = {
        "name": "e",
        "privacy_level": 2,
        "entity_type": 3,
        "entity_metadata": {"location": "x"},
        "scheduled_start_time": timestamp(soon_ms),
        "scheduled_end_time": timestamp(soon_ms + 60_000),
    }
    await app.call("create_guild_scheduled_event", ANN, event, guild_id=GUILD)
    await app.coordinator.write(
        [
            OneTimeLink(hash=kind.encode(), kind=kind, user_id=ANN, expires_at_ms=soon_ms)
            for kind in (REVOKED_LINK_KIND, SPENT_LINK_KIND)
        ]
    )
    before = await run_jobs(app)
    await restart(app, monkeypatch, 400)
    doubted = await run_jobs(app)
    assert len(doubted["scheduled_events"]) == 1, "it has ended, but a correction reopens it"
    assert doubted | {"scheduled_events": []} == before | {"scheduled_events": []}
    assert (await alerts(app)).keys() == {"expiry-clock"}
    await dispatch_operation(app.entry, OPERATIONS["confirm_clock"], OPERATOR, {})
    after = await run_jobs(app)
    for table in ("deleted_channels", "audit_log", "links", "scheduled_events"):
        assert after[table] != before[table], table
    assert (await texts(app), await alerts(app)) == ([], {})


async def test_a_database_behind_its_keyspace_erases_nothing_until_it_is_confirmed(
    app: AppHarness,
) -> None:
    await post(app, "old")
    await run_for(app, 3)
    await set_rule(app, GUILD, message_days=1)  # Newer data may have undone these two.
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    keyspace = FakeKeyspace(FOREIGN_STAMP)
    for leader in app.leaders:
        leader.stamps.keyspace = StoreGuard(keyspace, StampLedger(leader.metadata, KEYSPACE_STAMPS))
    deleted = (await run_jobs(app))["deleted_channels"]
    await run_for(app, 400)
    await dispatch_operation(app.entry, OPERATIONS["confirm_clock"], OPERATOR, {})
    assert (await run_jobs(app))["deleted_channels"] == deleted, "even before the first check"
    await watch_stamps(app.coordinator)
    await run_for(app, 3)
    assert app.coordinator.expiry_clock.skew_ms() == 0, "single sign-on needs the clock"
    assert (await texts(app), (await alerts(app)).keys()) == (["old"], {"other-copy"})
    await dispatch_operation(app.entry, OPERATIONS["confirm_data"], OPERATOR, {})
    assert (await run_jobs(app))["deleted_channels"] != deleted
    assert (await texts(app), await alerts(app)) == ([], {})


async def test_moved_data_purges_and_trims_nothing_until_it_is_confirmed(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    trims = []

    async def trim(row, partition=0):
        trims.append(row)
        return 0

    await post(app, "kept")
    monkeypatch.setattr("hearth.runtime.maintenance.MIN_JOURNAL_AGE_S", 0)
    for leader in app.leaders:
        ledger = StampLedger(leader.metadata, KEYSPACE_STAMPS)
        leader.stamps.keyspace = StoreGuard(FakeKeyspace(None), ledger)
        monkeypatch.setattr(leader.log, "trim", trim)
    await app.coordinator.metadata.set_cursors({DOUBT_CURSOR: Doubt.MOVED.value})
    await delete_for_good(app.entry)
    await app.leader.tasks.wait("follow-up")  # It deletes the channels' rows.
    for name in "channel-purges", "trim-journal", "trim-journal":
        await app.run_job(JOBS[name].run)
    with pytest.raises(ApiError):
        await purge_orphans(app.leader, include_unknown=True)
    assert (TEXT in await app.leader.log.channels(), trims) == (True, [])
    assert await find_conflicting_ids(app.leader, GUILD, [TEXT]) == {TEXT}
    await dispatch_operation(app.entry, OPERATIONS["confirm_data"], OPERATOR, {})
    await app.run_job(JOBS["channel-purges"].run)
    assert TEXT not in await app.leader.log.channels()


async def test_a_clock_behind_neither_stalls_rules_nor_ages_messages(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await set_rule(app, GUILD, message_days=2)
    await run_for(app, 10)
    await restart(app, monkeypatch, -200)
    await run_for(app, 0)
    assert (await alerts(app)).keys() == {"expiry-clock"}, "the IDs are right, so none must go"
    assert "went back" in (await alerts(app))["expiry-clock"]
    await post(app, "new")
    await restart(app, monkeypatch, 200)
    await run_for(app, 1)
    assert (await texts(app), await alerts(app)) == (["new"], {})
    await run_for(app, 1.1)
    assert await texts(app) == []


@pytest.mark.parametrize("cause", ["rule", "import"])
async def test_an_alert_stays_until_the_deletion(app: AppHarness, cause: str) -> None:
    await post(app, "old")
    await run_for(app, 2)
    await set_rule(app, 0 if cause == "rule" else GUILD, message_days=1)
    if cause == "import":
        assert await alerts(app) == {}
        run = ImportRun(
            id=1, kind="dce", state="done", guild_id=GUILD, fetched_at_ms=app.leader.wall_ms()
        )
        await app.leader.write([run])
    for days in (0.9, 0.1):
        assert "2027-01-18 08:16 UTC. Messages: 1." in (await alerts(app))["retention"]
        await run_for(app, days)
    assert (await texts(app), await alerts(app)) == ([], {})


async def test_the_alert_and_the_page_give_the_same_start(app: AppHarness) -> None:
    await set_rule(app, 0, message_days=1)
    for _ in range(3):
        await alerts(app)
        app.clock.seconds += 280
        await app.run_job(advance_clocks)
    app.clock.seconds += 280
    (rule,) = (await operate(app, "get_server_retention")).rules
    assert f"{rule.starts_at[:16].replace('T', ' ')} UTC" in (await alerts(app))["retention"]


async def test_the_alert_names_communities_and_channels(app: AppHarness) -> None:
    await set_rule(app, TEXT, message_days=1)
    (rule,) = await app.leader.metadata.guild_retention_rules(GUILD)
    await app.leader.write([msgspec.structs.replace(rule, author_id=None)])  # As after a restore.
    assert "The rule of #text in “Den” deletes" in (await alerts(app))["retention"]


async def test_a_shorter_undo_period_waits_a_day(app: AppHarness) -> None:
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    assert await alerts(app) == {}
    for leader in app.leaders:
        leader.settings = msgspec.structs.replace(leader.settings, keep_deleted_s=3600)
    for is_waiting in (True, False):
        await run_for(app, 1)
        assert ("Actions: 1." in (await alerts(app)).get("undo-period", "")) == is_waiting
        await app.run_job(erase_expired)
        assert bool(await app.leader.metadata.list_deleted_channels(GUILD)) == is_waiting


async def test_the_first_start_after_an_upgrade_doubts_the_clock(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    await restart(app, monkeypatch, 400)
    assert (await run_jobs(app))["deleted_channels"]
    assert (await alerts(app)).keys() == {"expiry-clock"}


@pytest.mark.parametrize("action", ["suspend_user", "remove_operator"])
async def test_a_waiting_server_rule_ends_with_its_authors_access(
    app: AppHarness, action: str
) -> None:
    for name in ("ann", "bob"):
        await operate(app, "add_operator", {"user": name})
    await post(app, "old")
    await set_rule(app, 0, message_days=30)
    await run_for(app, 2)
    form = ServerRetentionForm(message_days=1, file_days=None)
    await dispatch_operation(
        app.entry, OPERATIONS["set_server_retention"], OPERATOR, {"person_id": BOB}, form
    )
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)  # No guild has a say.
    await run_for(app, 0)
    assert "retention" in await alerts(app)
    await operate(app, action, {"user": "bob"})
    assert "retention" not in await alerts(app)
    for days, left in ((2, ["old"]), (30, [])):
        await run_for(app, days)
        assert await texts(app) == left
