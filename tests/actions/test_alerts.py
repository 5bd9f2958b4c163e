"""Alerts for operators: how they are stored, logged, shown and mailed."""

import json
import shutil
from collections.abc import AsyncGenerator
from pathlib import Path

import pytest

from hearth.actions.operator.alert_letters import mail_alerts
from hearth.actions.operator.alerts import clear_alert, raise_alert, settle_alerts
from hearth.actions.people.letters import deliver
from hearth.config import Config
from hearth.config.sections import Push
from hearth.core.errors import INVALID_ACCOUNT_TYPE, UNAUTHORIZED
from hearth.core.events.operators import ServerAlertsUpdate
from hearth.core.models.users import User
from hearth.core.ports.failures import Unusable
from hearth.net.outside.mail import MailAccount, Smtp
from hearth.server.alerts import watch_disk
from hearth.server.releases import OFFER, offer_checks
from hearth.server.service_alerts import check_services
from hearth.server.ways import open_ways
from hearth.store.health import StoreHealth
from hearth.store.sql.database import Connection
from hearth.world.alerting import Alerting
from tests.actions.house import ANN, BOB, House
from tests.actions.test_emails import ADDRESS, confirmed
from tests.actions.test_moderation import is_refused, operate
from tests.harness import until
from tests.mailbox import Mailbox, mailbox, text_of
from tests.push_service import Google

OVEN = "oven", "The oven is cold.", "Light it."
DAY_S = 86_400


@pytest.fixture
async def box(house: House) -> AsyncGenerator[Mailbox]:
    """Run a mail server. The operator dan has a confirmed address, and the operator ann none."""
    async with mailbox() as made:
        account = MailAccount(
            server="127.0.0.1", port=made.port, tls="none", sender="hearth@mail.test", name="Den"
        )
        house.owner.mail.mailer = Smtp(account, house.clock.now)
        await confirmed(house, made)
        for name in ("dan", "ann"):
            await operate(house, "add_operator", user=name)
        yield made


async def shown(house: House) -> list[tuple[int, list[str]]]:
    """Return each new event about alerts: its user, and the texts."""
    await house.call("get_my_user", ANN)  # Events reach the second world a step later.
    events = [event for commit in house.commits for event in commit.tell]
    house.commits.clear()
    return [
        (each.user, [alert.text for alert in each.alerts])
        for each in events
        if isinstance(each, ServerAlertsUpdate)
    ]


async def mailed(house: House, box: Mailbox, after_s: float = 0.0) -> list[str]:
    """Let time pass, and return the mails about alerts that are sent then."""
    house.clock.seconds += after_s
    await mail_alerts(house.owner)
    await deliver(house.owner)
    found = [text_of(each) for each in box.letters if "needs your attention" in each["Subject"]]
    box.letters.clear()
    return found


async def test_update_checks_are_offered_once(house: House) -> None:
    url = "https://example.org/SHA256SUMS"
    await offer_checks(house.owner, None)
    await offer_checks(house.owner, url)
    (alert,) = house.owner.alerts.active()
    assert url in alert.remedy
    await clear_alert(house.owner, OFFER)
    house.owner.alerts = Alerting()  # As after a restart.
    await offer_checks(house.owner, url)
    assert house.owner.alerts.active() == []


async def test_an_alert_is_stored_logged_and_shown_once(
    house: House, caplog: pytest.LogCaptureFixture
) -> None:
    await operate(house, "add_operator", user="ann")
    assert await shown(house) == [(ANN, [])]
    await clear_alert(house.entry, "oven")
    assert await house.owner.directory.alerts() == []
    for _ in range(2):
        await raise_alert(house.entry, *OVEN)
        house.clock.seconds += 5
    assert await shown(house) == [(ANN, ["The oven is cold."])]
    assert caplog.text.count("alert key=oven: The oven is cold. Light it.") == 1
    (first,) = (await operate(house, "list_alerts"))["alerts"]
    house.owner.alerts = Alerting()  # A restart.
    await raise_alert(house.entry, "oven", "The oven\nis \0frozen.\udcff", "Light it.")
    assert await shown(house) == [(ANN, ["The oven is frozen."])]
    assert (await operate(house, "list_alerts"))["alerts"][0]["since"] == first["since"]
    for _ in range(2):
        await clear_alert(house.entry, "oven")
    assert await shown(house) == [(ANN, [])]
    house.owner.alerts = Alerting()
    assert await operate(house, "list_alerts") == {"alerts": []}


async def test_the_end_of_an_alert_from_before_a_restart_is_logged(
    house: House, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("INFO")
    await raise_alert(house.owner, *OVEN)
    house.owner.alerts = Alerting()
    for key in ("oven", "oven", "roof"):
        await clear_alert(house.owner, key)
    assert [line for line in caplog.messages if "cleared" in line] == ["alert cleared key=oven"]


async def test_only_operators_get_alerts(house: House) -> None:
    await raise_alert(house.entry, *OVEN)
    assert await shown(house) == []
    await operate(house, "add_operator", user="bob")
    assert await shown(house) == [(BOB, ["The oven is cold."])]
    listed = {"id": str(BOB), "username": "bob", "state": "active", "verified": False}
    assert await operate(house, "list_operators") == {"operators": [listed]}
    await house.refused(UNAUTHORIZED, "put_alert", BOB, {"key": "oven", "problem": None})
    await operate(house, "remove_operator", user="bob")
    assert await shown(house) == [(BOB, [])]
    await raise_alert(house.entry, "roof", "The roof leaks.", "Mend it.")
    assert await shown(house) == []
    await house.owner.save([User(id=77, username="robot", bot=True)])
    await is_refused(house, INVALID_ACCOUNT_TYPE, "add_operator", user="robot")
    await operate(house, "add_operator", user="bob")
    await operate(house, "delete_user", user="bob")
    assert await operate(house, "list_operators") == {"operators": []}


async def test_an_alert_is_mailed_once_and_then_weekly(house: House, box: Mailbox) -> None:
    await raise_alert(house.entry, *OVEN)
    await raise_alert(house.entry, "roof", "The {roof} leaks.", "Mend it.")
    (letter,) = await mailed(house, box)
    assert "The oven is cold.\n\n→ Light it." in letter
    assert "The {roof} leaks." in letter
    assert set(box.recipients) == {ADDRESS}
    await clear_alert(house.entry, "roof")
    house.owner.alerts = Alerting()
    await raise_alert(house.entry, "oven", "The oven is frozen.", "Light it.")
    assert await mailed(house, box, 7 * DAY_S - 1) == []
    (letter,) = await mailed(house, box, 1)
    assert ("frozen" in letter, "roof" in letter) == (True, False)
    # A problem that returns is mailed again, but not on the same day.
    await clear_alert(house.entry, "oven")
    house.clock.seconds += 1
    await raise_alert(house.entry, *OVEN)
    assert await mailed(house, box) == []
    assert len(await mailed(house, box, DAY_S)) == 1


async def test_a_mail_waits_until_somebody_can_get_it(house: House, box: Mailbox) -> None:
    await operate(house, "suspend_user", user="dan")
    await raise_alert(house.entry, *OVEN)
    assert await mailed(house, box) == []
    await operate(house, "restore_user", user="dan")
    assert len(await mailed(house, box)) == 1


async def test_an_alert_works_while_the_disk_is_full(
    house: House, box: Mailbox, caplog: pytest.LogCaptureFixture
) -> None:
    def fill(connection: Connection) -> None:
        # Small rows would fit into pages that exist.
        connection.execute("CREATE TABLE filler (x)")
        for table in ("alerts", "letters"):
            connection.execute(
                f"CREATE TRIGGER fill_{table} AFTER INSERT ON {table}"
                " BEGIN INSERT INTO filler VALUES (zeroblob(1000000)); END"
            )
        connection.execute("PRAGMA max_page_count = 1")

    write = house.owner.directory._database.write  # type: ignore[attr-defined]
    await deliver(house.owner)
    await write(fill)
    house.commits.clear()
    await raise_alert(house.entry, *OVEN)
    assert "The oven is cold." in caplog.text
    assert (ANN, ["The oven is cold."]) in await shown(house)
    box.answer = "451 Later"
    assert await mailed(house, box) == []
    box.answer = ""
    assert len(await mailed(house, box)) == 1
    assert await mailed(house, box) == []
    assert await house.owner.directory.alerts() == []
    await write(lambda connection: connection.execute("PRAGMA max_page_count = 100000"))
    await settle_alerts(house.owner)
    (stored,) = await house.owner.directory.alerts()
    assert stored.mailed_at_ms == house.owner.wall_ms()


async def test_the_disk_raises_and_clears_alerts(house: House, tmp_path: Path) -> None:
    settings = house.owner.settings
    settings.data = tmp_path

    async def keys(reserve_bytes: int) -> list[str]:
        settings.reserve_bytes = reserve_bytes
        await watch_disk(house.owner)
        return [each.key for each in house.owner.alerts.active()]

    assert await keys(1 << 60) == ["disk-full"]
    # After an alert, the disk must have a tenth more space than the limit.
    assert await keys(int(shutil.disk_usage(tmp_path).free * 0.91)) == ["disk-low"]
    assert await keys(-(1 << 40)) == []


def keys(house: House) -> set[str]:
    return {each.key for each in house.owner.alerts.active()}


async def test_a_dismissed_alert_returns_while_the_service_fails(house: House) -> None:
    valkey = StoreHealth()
    valkey.failed(Unusable("Wrong password."))
    for _ in range(2):
        check_services(house.owner, valkey, has_bucket=False)
        await until(lambda: keys(house) == {"valkey"})
        await operate(house, "delete_alert", key="valkey")
        assert not keys(house)


async def test_the_alert_of_a_former_bucket_ends(house: House) -> None:
    for key in ("bucket-write", "valkey"):
        await raise_alert(house.owner, key, "It is full.", "Free space.")
    check_services(house.owner, StoreHealth(), has_bucket=True)
    await until(lambda: "valkey" not in keys(house))
    assert keys(house) == {"bucket-write"}
    check_services(house.owner, StoreHealth(), has_bucket=False)
    await until(lambda: not keys(house))


async def test_a_repaired_firebase_account_ends_its_alert(house: House, tmp_path: Path) -> None:
    file = tmp_path / "firebase.json"
    config = Config(push=Push(fcm_account=file))
    await open_ways(config, house.owner).close()
    await until(lambda: keys(house) == {"push-firebase"})
    file.write_text(json.dumps(Google(set()).account("http://127.0.0.1")))
    await open_ways(config, house.owner).close()
    await until(lambda: not keys(house))
