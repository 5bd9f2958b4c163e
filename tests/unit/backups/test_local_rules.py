"""Which local backups expire, and how much space they leave free."""

from datetime import UTC, datetime

import pytest

from hearth.core.backups.local import find_outdated, get_free_space_goal
from hearth.core.backups.manifest import FileDigest
from hearth.core.backups.retention import BackupRecord
from hearth.core.operator.disk_space import low_space_threshold

DAY_S = 86_400
START = datetime(2027, 3, 1, tzinfo=UTC).timestamp()


def backup(day: int, damaged: int) -> BackupRecord:
    return BackupRecord(
        name=str(day),
        made_at=datetime.fromtimestamp(START + day * DAY_S, UTC),
        version="",
        public_keys=(),
        archive=FileDigest(0, ""),
        needs=FileDigest(0, ""),
        files=0,
        file_bytes=0,
        damaged=damaged,
    )


@pytest.mark.parametrize(
    ("days", "damaged", "today", "expiry_day", "outdated"),
    [
        pytest.param([0, 1, 7], [], 7, 7, [0], id="a week"),
        pytest.param([0, 1], [], 31, 1, [0], id="off for a month"),
        pytest.param([1, 31], [], 31, 1, [1], id="replaced after that month"),
        pytest.param([1, 31], [31], 31, 1, [], id="damaged during that month"),
        pytest.param([1, 8], [8], 8, 8, [1], id="even the last good one"),
        pytest.param([400, 2], [], 2, 2, [400], id="the clock was ahead"),
    ],
)
def test_backups_end_with_the_undo_period(
    days: list[int], damaged: list[int], today: int, expiry_day: int, outdated: list[int]
) -> None:
    found = find_outdated(
        [backup(day, day in damaged) for day in days],
        keep_s=7 * DAY_S,
        wall=START + today * DAY_S,
        expiry_wall=START + expiry_day * DAY_S,
    )
    assert [int(record.name) for record in found] == outdated


@pytest.mark.parametrize("total_bytes", [900 << 20, 20 << 30, 4 << 40])
def test_spare_backups_yield_to_uploads_and_the_last_one_to_messages(total_bytes: int) -> None:
    reserve_bytes = 256 << 20
    last, spare = (
        get_free_space_goal(
            total_bytes=total_bytes, reserve_bytes=reserve_bytes, store_bytes=0, is_last=is_last
        )
        for is_last in (True, False)
    )
    assert reserve_bytes < last < low_space_threshold(total_bytes, reserve_bytes) < spare
