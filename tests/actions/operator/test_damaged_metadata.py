"""Alerts on damaged metadata, and the files that a repair keeps."""

import pytest

from hearth.actions.messages.files.garbage_collection import BLOB_GRACE_S, collect_blobs
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.core.operator.models import REPAIR_FILES_ALERT
from hearth.core.ports.errors import StorageOpenError
from tests.support.actions.app import AppHarness
from tests.support.contract.backups import bytes_of


async def test_an_alert_works_without_its_table(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fail(*args: object) -> None:
        raise StorageOpenError("metadata.db cannot be read.")

    for query in ("alerts", "operators", "commit"):
        monkeypatch.setattr(app.coordinator.metadata, query, fail)
    await raise_alert(app.entry, "oven", "The oven is cold.", "Light it.")
    assert [alert.key for alert in app.coordinator.alerts.active()] == ["oven"]


async def test_unused_files_stay_until_the_alert_of_a_repair_is_cleared(app: AppHarness) -> None:
    runtime = app.coordinator
    await runtime.blobs.put(bytes_of("x"), 10)
    app.clock.seconds += BLOB_GRACE_S + 1
    await raise_alert(runtime, REPAIR_FILES_ALERT, "Records are lost.", "Clear this.")
    assert await collect_blobs(runtime) == 0
    await clear_alert(runtime, REPAIR_FILES_ALERT)
    assert await collect_blobs(runtime) == 1
