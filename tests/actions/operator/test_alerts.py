"""Alerts for operators: how they are stored, logged, shown and mailed."""

import json
import shutil
from collections.abc import AsyncGenerator
from pathlib import Path

import pytest
from msgspec.structs import replace

from hearth import __version__
from hearth.actions.operator.alert_emails import email_alerts
from hearth.actions.operator.alerts import clear_alert, flush_alerts, raise_alert
from hearth.actions.users.email_queue import send_due_emails
from hearth.config import Config
from hearth.config.sections import PushConfig
from hearth.core.errors import INVALID_ACCOUNT_TYPE, UNAUTHORIZED
from hearth.core.notifications.email.ports import OutgoingEmail
from hearth.core.operator.disk_space import MARGIN_BYTES
from hearth.core.operator.events import ServerAlertsUpdate
from hearth.core.operator.models import AlertText
from hearth.core.ports.errors import StorageOpenError
from hearth.core.users.models import User
from hearth.net.outbound.smtp import SmtpMailer, SmtpSettings
from hearth.runtime.state.alerts import REPORT_TTL_S, TASK_REPORT_TTL_S, AlertState
from hearth.server.notifications import push
from hearth.server.operator.alerts import check_disk_space
from hearth.server.operator.service_alerts import check_services
from hearth.server.operator.service_probes import probe_services
from hearth.server.operator.task_alerts import TaskReporter
from hearth.server.upgrades.releases import (
    OPT_IN_ALERT,
    clear_outdated_notice,
    format_update_notice,
    offer_checks,
)
from hearth.store.health import StoreHealth
from hearth.store.sql.database import SqlConnection
from tests.support.actions.app import ANN, BOB, AppHarness
from tests.support.actions.email import ADDRESS, register_confirmed
from tests.support.actions.operator import is_refused, operate
from tests.support.fakes.push_service import FakeFcm
from tests.support.harness import wait_until
from tests.support.services.smtp import Mailbox, mailbox, text_of

OVEN = "oven", "The oven is cold.", "Light it."
DAY_S = 86_400


@pytest.fixture
async def box(app: AppHarness) -> AsyncGenerator[Mailbox]:
    """Run a mail server. The operator dan has a confirmed address, and the operator ann none."""
    async with mailbox() as created:
        account = SmtpSettings(
            server="127.0.0.1", port=created.port, tls="none", sender="hearth@mail.test", name="Den"
        )
        for leader in app.leaders:
            leader.email.mailer = SmtpMailer(account, app.clock.now)
        await register_confirmed(app, created)
        for name in ("dan", "ann"):
            await operate(app, "add_operator", user=name)
        yield created


async def shown(app: AppHarness) -> list[tuple[int, list[str]]]:
    """Return each new event about alerts: its user, and the texts."""
    await app.call("get_my_user", ANN)  # Events reach the second runtime a step later.
    events = [event for commit in app.commits for event in commit.events]
    app.commits.clear()
    return [
        (event.user, [alert.text for alert in event.alerts])
        for event in events
        if isinstance(event, ServerAlertsUpdate)
    ]


async def mailed(app: AppHarness, box: Mailbox, after_s: float = 0.0) -> list[str]:
    """Let time pass, and return the emails about alerts that are sent then."""
    app.clock.seconds += after_s
    await email_alerts(app.coordinator)
    await app.run_job(send_due_emails)
    found = [text_of(email) for email in box.letters if "needs your attention" in email["Subject"]]
    box.letters.clear()
    return found


async def test_update_checks_are_offered_once(app: AppHarness) -> None:
    url = "https://example.org/SHA256SUMS"
    await offer_checks(app.coordinator, None)
    await offer_checks(app.coordinator, url)
    (alert,) = app.coordinator.alerts.active()
    assert url in alert.remedy
    await clear_alert(app.coordinator, OPT_IN_ALERT)
    app.coordinator.alerts = AlertState()  # As after a restart.
    await offer_checks(app.coordinator, url)
    assert app.coordinator.alerts.active() == []


async def test_an_alert_is_stored_logged_and_shown_once(
    app: AppHarness, caplog: pytest.LogCaptureFixture
) -> None:
    await operate(app, "add_operator", user="ann")
    assert await shown(app) == [(ANN, [])]
    await clear_alert(app.entry, "oven")
    assert await app.coordinator.metadata.alerts() == []
    for _ in range(2):
        await raise_alert(app.entry, *OVEN)
        app.clock.seconds += 5
    assert await shown(app) == [(ANN, ["The oven is cold."])]
    assert caplog.text.count("alert key=oven: The oven is cold. Light it.") == 1
    (first,) = (await operate(app, "list_alerts"))["alerts"]
    app.coordinator.alerts = AlertState()  # A restart.
    await raise_alert(app.entry, "oven", "The oven\nis \0frozen.\udcff", "Light it.")
    assert await shown(app) == [(ANN, ["The oven is frozen."])]
    assert (await operate(app, "list_alerts"))["alerts"][0]["since"] == first["since"]
    for _ in range(2):
        await clear_alert(app.entry, "oven")
    assert await shown(app) == [(ANN, [])]
    app.coordinator.alerts = AlertState()
    assert await operate(app, "list_alerts") == {"alerts": []}


async def test_the_end_of_an_alert_from_before_a_restart_is_logged(
    app: AppHarness, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("INFO")
    await raise_alert(app.coordinator, *OVEN)
    app.coordinator.alerts = AlertState()
    for key in ("oven", "oven", "roof"):
        await clear_alert(app.coordinator, key)
    assert [line for line in caplog.messages if "cleared" in line] == ["alert cleared key=oven"]


async def test_only_operators_get_alerts(app: AppHarness) -> None:
    await raise_alert(app.entry, *OVEN)
    assert await shown(app) == []
    await operate(app, "add_operator", user="bob")
    assert await shown(app) == [(BOB, ["The oven is cold."])]
    listed = {"id": str(BOB), "username": "bob", "state": "active", "verified": False}
    assert await operate(app, "list_operators") == {"operators": [listed]}
    await app.expect_error(UNAUTHORIZED, "put_alert", BOB, {"key": "oven", "problem": None})
    await operate(app, "remove_operator", user="bob")
    assert await shown(app) == [(BOB, [])]
    await raise_alert(app.entry, "roof", "The roof leaks.", "Fix it.")
    assert await shown(app) == []
    await app.coordinator.save([User(id=77, username="robot", bot=True)])
    await is_refused(app, INVALID_ACCOUNT_TYPE, "add_operator", user="robot")
    await operate(app, "add_operator", user="bob")
    await operate(app, "delete_user", user="bob")
    assert await operate(app, "list_operators") == {"operators": []}


async def test_an_alert_is_mailed_once_and_then_weekly(app: AppHarness, box: Mailbox) -> None:
    await raise_alert(app.entry, *OVEN)
    await raise_alert(app.entry, "roof", "The {roof} leaks.", "Fix it.")
    (letter,) = await mailed(app, box)
    assert "The oven is cold.\n\n→ Light it." in letter
    assert "The {roof} leaks." in letter
    assert set(box.recipients) == {ADDRESS}
    await clear_alert(app.entry, "roof")
    app.coordinator.alerts = AlertState()
    await raise_alert(app.entry, "oven", "The oven is frozen.", "Light it.")
    assert await mailed(app, box, 7 * DAY_S - 1) == []
    (letter,) = await mailed(app, box, 1)
    assert ("frozen" in letter, "roof" in letter) == (True, False)
    # A problem that returns is mailed again, but not on the same day.
    await clear_alert(app.entry, "oven")
    app.clock.seconds += 1
    await raise_alert(app.entry, *OVEN)
    assert await mailed(app, box) == []
    assert len(await mailed(app, box, DAY_S)) == 1


async def test_a_mail_waits_until_somebody_can_get_it(app: AppHarness, box: Mailbox) -> None:
    await operate(app, "suspend_user", user="dan")
    await raise_alert(app.entry, *OVEN)
    assert await mailed(app, box) == []
    await operate(app, "restore_user", user="dan")
    assert len(await mailed(app, box)) == 1


async def test_an_alert_works_while_the_disk_is_full(
    app: AppHarness, box: Mailbox, caplog: pytest.LogCaptureFixture
) -> None:
    def fill(connection: SqlConnection) -> None:
        # Small rows would fit into pages that exist.
        connection.execute("CREATE TABLE filler (x)")
        for table in ("alerts", "letters"):
            connection.execute(
                f"CREATE TRIGGER fill_{table} AFTER INSERT ON {table}"
                " BEGIN INSERT INTO filler VALUES (zeroblob(1000000)); END"
            )
        connection.execute("PRAGMA max_page_count = 1")

    write = app.coordinator.metadata._database.write  # type: ignore[attr-defined]
    await app.run_job(send_due_emails)
    await write(fill)
    app.commits.clear()
    await raise_alert(app.entry, *OVEN)
    assert "The oven is cold." in caplog.text
    assert (ANN, ["The oven is cold."]) in await shown(app)
    box.answer = "451 Later"
    assert await mailed(app, box) == []
    box.answer = ""
    assert len(await mailed(app, box)) == 1
    assert await mailed(app, box) == []
    assert await app.coordinator.metadata.alerts() == []
    await write(lambda connection: connection.execute("PRAGMA max_page_count = 100000"))
    await flush_alerts(app.coordinator)
    (stored,) = await app.coordinator.metadata.alerts()
    assert stored.mailed_at_ms == app.coordinator.wall_ms()


async def test_the_disk_raises_and_clears_alerts(
    app: AppHarness, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    free = 500 << 30
    monkeypatch.setattr(shutil, "disk_usage", lambda path: (2 * free, free, free))
    settings = app.coordinator.settings
    settings.data = tmp_path

    async def keys(reserve_bytes: int) -> list[str]:
        settings.reserve_bytes = reserve_bytes
        await check_disk_space(app.coordinator)
        return [thread.key for thread in app.coordinator.alerts.active()]

    assert await keys(1 << 60) == ["disk-full"]
    # After an alert, the disk needs a tenth more than the margin, however large the reserve is.
    assert await keys(free - int(1.05 * MARGIN_BYTES)) == ["disk-low"]
    assert await keys(free - int(1.15 * MARGIN_BYTES)) == []
    assert await keys(free - int(1.05 * MARGIN_BYTES)) == []


def keys(app: AppHarness) -> set[str]:
    return {thread.key for thread in app.coordinator.alerts.active()}


async def test_a_dismissed_alert_returns_while_the_service_fails(app: AppHarness) -> None:
    valkey = StoreHealth()
    valkey.failed(StorageOpenError("Wrong password."))
    for _ in range(2):
        check_services(app.coordinator, valkey, has_bucket=False)
        await wait_until(lambda: keys(app) == {"valkey"})
        await operate(app, "delete_alert", key="valkey")
        assert not keys(app)


async def test_the_alert_of_a_former_bucket_ends(app: AppHarness) -> None:
    for key in ("bucket-write", "valkey"):
        await raise_alert(app.coordinator, key, "It is full.", "Free space.")
    check_services(app.coordinator, StoreHealth(), has_bucket=True)
    await wait_until(lambda: "valkey" not in keys(app))
    assert keys(app) == {"bucket-write"}
    check_services(app.coordinator, StoreHealth(), has_bucket=False)
    await wait_until(lambda: not keys(app))


async def test_a_repaired_firebase_account_ends_its_alert(
    app: AppHarness, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(push, "ACCOUNT_POLL_INTERVAL_S", 0.01)
    file = tmp_path / "firebase.json"
    sender = push.configure_push(Config(push=PushConfig(fcm_account=file)), app.coordinator)
    await wait_until(lambda: keys(app) == {"push-firebase"})
    sender.start()
    await wait_until(lambda: sender._writer)
    file.write_text(json.dumps(FakeFcm(set()).account("http://127.0.0.1")))
    await wait_until(lambda: not keys(app))
    assert "gcm" in app.coordinator.notifications.push_transports
    await wait_until(lambda: sender._task is None)  # That process didn't know the account.
    await sender.close()


async def test_the_mail_alert_ends_without_another_email(app: AppHarness, box: Mailbox) -> None:
    runtime = app.coordinator
    account = SmtpSettings(
        server="127.0.0.1", port=box.port, tls="none", sender="hearth@mail.test", name="Den"
    )
    await raise_alert(runtime, "mail", "Email is not delivered.", "Fix it.")

    async def probe(mailer: SmtpMailer) -> None:
        runtime.email.mailer = mailer
        mailer.health.connect(reports.append)
        await probe_services(runtime)

    reports: list[AlertText | None] = []
    await probe(SmtpMailer(replace(account, tls="starttls")))
    assert reports == []
    # A login that works says nothing about a rejection that came after it.
    box.answer = "554 5.7.1 Relay access denied"
    rejected = SmtpMailer(account)
    await rejected.send(OutgoingEmail(to=ADDRESS, subject="Hi", text="Hi"))
    await probe(rejected)
    assert None not in reports
    await probe(SmtpMailer(account))
    assert reports[-1] is None


async def test_an_update_alert_ends_with_the_upgrade_even_offline(app: AppHarness) -> None:
    current = format_update_notice("99.0.0")
    for text, expected in ((current, {"update"}), (current.replace(__version__, "0.0.1"), set())):
        await raise_alert(app.coordinator, "update", text, "Upgrade.")
        await clear_outdated_notice(app.coordinator)
        assert keys(app) == expected


async def test_an_alert_stays_while_any_node_has_the_problem(app: AppHarness) -> None:
    async def after_success_of(node: str) -> list[str]:
        await clear_alert(app.leader, "oven", node=node)
        return [alert.text for alert in app.coordinator.alerts.active()]

    for node in "ab":
        await raise_alert(app.leader, "oven", node, "Light it.", node=node)
    assert [await after_success_of(node) for node in "cab"] == [["a"], ["b"], []]
    await raise_alert(app.leader, *OVEN, node="a")
    await operate(app, "delete_alert", key="oven")
    assert not await after_success_of("b")
    await raise_alert(app.leader, *OVEN, node="removed")
    app.clock.seconds += REPORT_TTL_S + 1
    assert not await after_success_of("b")


async def test_a_task_alert_lasts_while_any_process_reports_it(app: AppHarness) -> None:
    def texts() -> list[str]:
        return [alert.text.partition(": ")[2] for alert in app.coordinator.alerts.active()]

    coordinator = TaskReporter(app.coordinator)
    worker = TaskReporter(app.entry)
    await worker.report(["network", "presence"])
    await TaskReporter(app.leader).report(["polls"])
    await coordinator.report([])
    assert texts() == ["network, presence."]
    await worker.report([])
    assert texts() == ["polls."]
    app.clock.seconds += TASK_REPORT_TTL_S + 1  # The leader has ended.
    await coordinator.report([])
    assert texts() == []


async def test_a_restart_clears_the_task_alert(app: AppHarness) -> None:
    await TaskReporter(app.coordinator).report(["polls"])
    app.coordinator.alerts = AlertState()
    await flush_alerts(app.coordinator)
    assert app.coordinator.alerts.active()
    await TaskReporter(app.coordinator).report([])
    assert not app.coordinator.alerts.active()
