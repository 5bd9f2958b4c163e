"""docs/reference/upgrade-notes.md lists the notes that upgrades print. `make tables` writes it."""

import textwrap

from hearth.core.operator.upgrade_notes import NOTES, get_data_format
from hearth.store.upgrades.metadata import known_schema
from tests.support.paths import ROOT

PAGE = ROOT / "docs/reference/upgrade-notes.md"

INTRODUCTION = """\
# Upgrade notes

These notes tell you what to do or expect when you [upgrade](../operate/upgrade.md). They are sorted
by *data format*, a number that grows whenever Hearth changes how it stores data.

**Read the notes of every format above yours.** If your data has format 69, for example, read from
the top down to format 73. A format that isn't listed has no notes. If you don't know your format,
[`hearth upgrade-notes`](../operate/upgrade.md#upgrade-notes) prints it, with the notes that apply.
"""


def render() -> str:
    lines = [INTRODUCTION]
    for data_format, notes in NOTES.items():
        lines.append(f"## Format {data_format}\n")
        for note in notes:
            wrapped = textwrap.wrap(note, 118, break_long_words=False, break_on_hyphens=False)
            lines.append("- " + "\n  ".join(wrapped))
        lines.append("")
    return "\n".join(lines)


def test_the_page_is_current() -> None:
    assert PAGE.read_text() == render(), "run: make tables"


def test_each_note_belongs_to_a_migration() -> None:
    """Otherwise a note would be printed for data that is already current, or out of order."""
    assert NOTES.keys() <= {get_data_format([name]) for name in known_schema()}
    assert [*NOTES] == sorted(NOTES, reverse=True)


if __name__ == "__main__":
    PAGE.write_text(render())
