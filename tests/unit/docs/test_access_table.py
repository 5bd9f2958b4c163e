"""SECURITY.md shows the table that says what ends when. `make tables` writes it."""

import re

from hearth.core.users.auth.access import EFFECTS, Effect, Trigger
from tests.support.paths import ROOT

PAGE = ROOT / "SECURITY.md"
TABLE = re.compile(r"^\| Access \|.*\n(\|.*\n)+", re.MULTILINE)


def render() -> str:
    """Return the table. Kinds of access with the same effects share a row."""
    rows: dict[tuple[Effect, ...], list[str]] = {}
    for access, effects in EFFECTS.items():
        rows.setdefault(tuple(effects.values()), []).append(access.value)
    lines = [["Access", *(trigger.value for trigger in Trigger)], ["---"] * (len(Trigger) + 1)]
    for effects, names in rows.items():
        lines.append(["<br>".join(names), *(effect.value for effect in effects)])
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def test_the_table_is_current() -> None:
    assert render() in PAGE.read_text(), "run: make tables"


if __name__ == "__main__":
    PAGE.write_text(TABLE.sub(render(), PAGE.read_text()))
