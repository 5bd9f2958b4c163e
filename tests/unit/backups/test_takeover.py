"""Alerts say in a field of their own why backups wait for a take-over."""

import pytest

from hearth.core.operator.models import Alert, alert_object

RUN = "run: hearth backups run --take-over"


@pytest.mark.parametrize(
    ("remedy", "doubt"),
    [
        (f"If this copy replaces the other one, {RUN}", "other_copy"),
        (f"If the backups there are those of this server, {RUN}", "owner_missing"),
        (f"Check that the disk is mounted. To start anew there, {RUN}", "backups_missing"),
        ("Make sure that only one server uses this destination.", None),
    ],
)
def test_an_alert_that_an_earlier_version_stored_has_its_doubt(
    remedy: str, doubt: str | None
) -> None:
    assert alert_object(Alert(key="backup", text="", remedy=remedy)).take_over == doubt
