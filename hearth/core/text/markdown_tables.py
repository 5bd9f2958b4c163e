"""Finds the rows and cells of a Markdown table, as `web/src/core/messages/markup/tables.ts` does.

No cell is ever added or dropped. A line that doesn't fit ends the table, and stays ordinary text.
"""

import re
from typing import NamedTuple

MAX_TABLE_COLUMNS = 20

_LINE = re.compile(r"(\|[^|\n][^\n]*)\n?")
_RULE = re.compile(r"\|(?: *:?-+:? *\|)+ *(?:\n|\Z)")
_PIECE = re.compile(r"\\[^\n]|``[^\n]+?``|`[^`]+`|\|\|?")
_BORDER_ENDS = "-+\n", "--\n", "==\n", "___\n", " |\n", "-|\n", "_|\n"
_WORD = re.compile(r"[0-9A-Za-z\xc0-\u1fff\u3040-\ud7ff]")
_ALIGNMENTS = {"::": "center", "-:": "end"}


class Table(NamedTuple):
    """The sources of a table's cells, starting with the header. Later rows may be shorter."""

    rows: list[list[str]]
    alignments: list[str]
    end: int


def find_table(source: str, at: int) -> Table | None:
    """Return the table that starts at the beginning of a line."""
    header, end = _read_row(source, at)
    if not 2 <= len(header) <= MAX_TABLE_COLUMNS or not _RULE.match(source, end):
        return None
    # Drawings have a border on top, no words, or a rule below every row.
    if source.endswith(_BORDER_ENDS, 0, at) or not _WORD.search(source, at, end):
        return None
    rules, end = _read_row(source, end)
    if len(rules) != len(header):
        return None
    rows = [header]
    while not _RULE.match(source, end):
        cells, row_end = _read_row(source, end)
        if not 1 <= len(cells) <= len(header):
            break
        rows.append(cells)
        end = row_end
    if len(rows) == 1 or (len(rows) == 2 and _RULE.match(source, end)):
        return None
    alignments = [_ALIGNMENTS.get(rule[0] + rule[-1], "start") for rule in rules]
    return Table(rows, alignments, end)


def _read_row(source: str, at: int) -> tuple[list[str], int]:
    """Return a line's cells, if it is a row, and its end. Code and spoilers may contain bars."""
    found = _LINE.match(source, at)
    if found is None:
        return [], at
    line, cells, start, in_spoiler = found[1], list[str](), 1, False
    for piece in _PIECE.finditer(line, start):
        if piece[0] == "||":
            in_spoiler = not in_spoiler
        elif piece[0] == "|" and not in_spoiler:
            cells.append(line[start : piece.start()].strip(" "))
            start = piece.end()
    is_closed = not line[start:].strip(" ")
    return (cells if is_closed else []), found.end()
