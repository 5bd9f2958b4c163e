"""Scheduled backups: retention, timing and settings."""

import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from hearth.commands.doctor.backups import evaluate_backups
from hearth.config import ConfigError, load
from hearth.config.sections import BackupsConfig
from hearth.core.backups.manifest import FileDigest
from hearth.core.backups.retention import BackupRecord, RetentionPolicy, find_expired
from hearth.server.backups.backup_process import is_test_due
from hearth.server.backups.schedule import last_due

START = datetime(2026, 1, 1, 3, tzinfo=UTC)
USUAL = RetentionPolicy(days=7, weeks=4, months=12)


def record(number: int, days: float, **more: Any) -> BackupRecord:
    at, part = START + timedelta(days=days), FileDigest(1, "")
    facts = {"version": "1", "public_keys": (), "files": 0, "file_bytes": 0}
    return BackupRecord(
        name=f"{at.date()}.{number}", made_at=at, archive=part, needs=part, **facts, **more
    )


def thinned(records: list[BackupRecord], keep: RetentionPolicy = USUAL) -> list[BackupRecord]:
    gone = find_expired(records, keep)
    return [record for record in records if record not in gone]


def nights(count: int) -> list[BackupRecord]:
    kept: list[BackupRecord] = []
    for day in range(count):
        kept = thinned([*kept, record(day + 1, day)])
    return kept


def test_two_years_leave_days_weeks_and_months() -> None:
    assert [f"{item.made_at:%m-%d}" for item in nights(730)] == [
        *("01-31", "02-28", "03-31", "04-30", "05-31", "06-30", "07-31", "08-31", "09-30"),
        *("10-31", "11-30", "12-12", "12-19", *(f"12-{day}" for day in range(25, 32))),
    ]


@pytest.mark.parametrize("day", [4000, -4000])
def test_a_jump_of_the_clock_deletes_no_more_than_a_night(day: int) -> None:
    before, new = nights(400), record(401, day)
    after = thinned([*before, new])
    assert new in after
    assert len(after) >= len(before) - 2


def test_the_last_good_backups_stay_whatever_the_settings_say() -> None:
    passed, whole = record(1, 0, tested_at=START), record(3, 20)
    records = [passed, record(2, 10), whole, record(4, 30, damaged=1)]
    records += [record(5, 40, tested_at=START, archive_damaged=True)]
    records += [record(6, 50, tested_at=START, faults=("no",))]
    assert thinned(records, RetentionPolicy(0, 0, 0)) == [passed, whole, records[-1]]


def test_all_backups_of_the_last_day_stay() -> None:
    records = [record(number + 1, number / 4) for number in range(6)]
    assert thinned(records, RetentionPolicy(0, 0, 0)) == records[2:]


@pytest.fixture
def berlin() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
        time.tzset()
        yield
    time.tzset()


@pytest.mark.usefixtures("berlin")
@pytest.mark.parametrize("first", ["2026-03-27", "2026-10-23"])
def test_a_time_that_summer_time_skips_or_repeats_is_due_once_a_day(first: str) -> None:
    noon = datetime.fromisoformat(f"{first}T12:00").timestamp()
    moments = {last_due(["02:30"], noon + 600 * step) for step in range(4 * 144)}
    assert len(moments) == 5
    assert last_due(["02:30", "11:00", "13:00"], noon) == noon - 3600


@pytest.mark.parametrize(
    ("key", "value", "said"),
    [
        ("PLACE", "/backups", "requires backups.public_keys"),
        ("PLACE", "backups", "an absolute path"),
        ("PLACE", "sftp://ann:hidden@host/backups", "without a password"),
        ("PUBLIC_KEYS", "AGE-SECRET-KEY-1hidden", "begins with age1"),
        ("AT", "24:00", "03:00"),
        ("SFTP_HOST_KEYS", "MD5:00", "SHA256:"),
    ],
)
def test_wrong_settings_are_explained_without_secrets(key: str, value: str, said: str) -> None:
    with pytest.raises(ConfigError, match=said) as error:
        load(environ={f"HEARTH_BACKUPS_{key}": value})
    assert "hidden" not in str(error.value)


@pytest.mark.parametrize(
    ("records", "day", "states"),
    [
        ([], 0, ["trouble"]),
        ([record(1, 0)], 1, ["ok", "warning"]),
        ([record(1, 0, tested_at=START), record(2, 6)], 7, ["ok", "ok"]),
        ([record(1, 0, tested_at=START)], 2, ["trouble", "ok"]),
        ([record(1, 0, tested_at=START), record(2, 9)], 9, ["ok", "warning"]),
        (
            [record(1, 0, tested_at=START, faults=("no",), damaged=1)],
            0,
            ["ok", "warning", "trouble"],
        ),
    ],
)
def test_the_doctor_judges_ages(records: list[BackupRecord], day: int, states: list[str]) -> None:
    found = evaluate_backups(BackupsConfig(place="/b"), records, START.timestamp() + day * 86_400)
    assert [item.state for item in found] == states
    assert all(item.todo for item in found if item.state != "ok")


@pytest.mark.parametrize(("day", "state"), [(13, "ok"), (15, "warning")])
def test_the_doctor_follows_a_weekly_cron_job(day: int, state: str) -> None:
    records = [record(1, 0, tested_at=START), record(2, 7, tested_at=START + timedelta(7))]
    wall = START.timestamp() + day * 86_400
    found = evaluate_backups(BackupsConfig(place="/b", at=()), records, wall)
    assert [item.state for item in found] == [state, "ok"]


@pytest.mark.parametrize(("faults", "is_due"), [((), False), (("damaged",), True)])
def test_a_failed_test_restore_is_repeated_with_the_next_backup(
    faults: tuple[str, ...], is_due: bool
) -> None:
    records = [record(1, 0, tested_at=START, faults=faults), record(2, 0.5)]
    assert is_test_due(records, 7, START + timedelta(1)) == is_due
    assert not is_test_due(records, 0, START + timedelta(1))
