"""A restore keeps the looser of the restored and the newer retention rule."""

import sqlite3
from contextlib import closing

import pytest

from hearth.store.backups.retention_rules import loosen_rules, restart_rules
from tests.support.paths import GOLDEN_SCHEMAS

RULE = "The rule of #general in “Gärten 🌱” deletes messages after 30 days, files after {} days."
EDIT = "UPDATE retention_rules SET limits = json_set(limits, '$.message_days', 1, '$.file_days', 9)"


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ("DELETE FROM retention_rules", []),
        (EDIT, [RULE.format(9)]),
        ("DELETE FROM retention_rules; DELETE FROM channels", [RULE.format(7)]),
        ("DROP TABLE retention_rules", [RULE.format(7)]),
    ],
)
def test_the_looser_rule_stays(change: str, expected: list[str]) -> None:
    with closing(sqlite3.connect(":memory:")) as new, closing(sqlite3.connect(":memory:")) as old:
        old.executescript((GOLDEN_SCHEMAS / "0056_retention.sql").read_text("utf-8"))
        old.backup(new)
        new.executescript(change)
        loosen_rules(new, old)
        assert restart_rules(old) == expected
