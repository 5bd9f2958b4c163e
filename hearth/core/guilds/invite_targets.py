"""Parses a targeted invite's user IDs from a handwritten or spreadsheet CSV file."""

import csv
import re
import unicodedata
from collections import Counter

from hearth.core.ids import MAX_ID
from hearth.core.text.decoding import decode_text

_ID = re.compile(r"""(?:="|'|<@!?)?([0-9]{1,19})(?:[.,]0+)?[">]?""")
"""An ID, also as a formula, as marked text, as a mention, or with zero decimals."""

_LONG_NUMBER = re.compile("[0-9]{15,}")
_ROUNDED = re.compile(r"[0-9][.,]?[0-9]{0,20}e\+?[0-9]+", re.IGNORECASE)
_DECIMALS = re.compile(r",(?<=[0-9],)[0-9]{0,20}+[eE]\+?[0-9]+")
_HEADINGS = ("userid", "userids", "id", "ids")
"""Names of the column with the IDs, in order of preference."""

_WIDTH_VARIANTS = "\xa0\u202f\u3000" + "".join(map(chr, range(0xFF01, 0xFF5F)))
"""Spaces, and the full-width ASCII of East Asian keyboards."""

_MAX_QUOTED_LENGTH = 40
"""How much of an invalid value an error message quotes."""

MAX_USERS = 10_000
"""Maximum users per invite."""

MAX_LINES = 11_000
"""Maximum lines that are not empty: the users of one invite, with room for titles and repeats."""

MAX_CELLS = 150_000
"""Maximum cells per file, including empty ones."""

TEXT_FORMAT_HINT = "Format the column as text before you enter the IDs."
_TOO_MANY = f"An invite can have {MAX_USERS:,} users. Create several invites."

Row = tuple[int, list[str]]
"""The number of a line, and its cells."""


class InvalidTargetListError(ValueError):
    """The file is not a list of user IDs. The message says where, and how to fix it."""


def read_user_ids(data: bytes) -> dict[int, int]:
    """Return the IDs in a file, each with its first line. Raises `InvalidTargetListError`.

    >>> read_user_ids(b"Guests\\r\\n\\r\\nname;User ID\\r\\nAnn;12\\r\\nBob;'34\\r\\n")
    {12: 4, 34: 5}
    """
    text = _read_text(data)
    if _count_obvious_ids(text) > MAX_USERS:
        raise InvalidTargetListError(_TOO_MANY)
    rows = _parse_rows(text)
    column, start = _find_id_column(rows)
    user_ids: dict[int, int] = {}
    for line, cells in rows[start:]:
        cell = cells[column] if column < len(cells) else ""
        if (user_id := _parse_user_id(cell)) is not None:
            user_ids.setdefault(user_id, line)
        elif _ROUNDED.fullmatch(cell):
            raise InvalidTargetListError(
                f"Line {line}: a spreadsheet rounded the ID to {cell[:_MAX_QUOTED_LENGTH]}."
                f" {TEXT_FORMAT_HINT}"
            )
        elif _normalize_heading(cell) not in _HEADINGS:
            quoted = cell[:_MAX_QUOTED_LENGTH]
            raise InvalidTargetListError(
                f'Line {line}: "{quoted}" is not a user ID. Correct or delete the line.'
                if cell
                else f"Line {line}: the user ID is missing. Correct or delete the line."
            )
    if not user_ids:
        raise InvalidTargetListError("The file has no user IDs. Write one ID in each line.")
    if len(user_ids) > MAX_USERS:
        raise InvalidTargetListError(_TOO_MANY)
    return user_ids


def _count_obvious_ids(text: str) -> int:
    """Count the distinct IDs that are their line's only long number, without parsing cells."""
    lines = (_LONG_NUMBER.findall(line) for line in text.splitlines() if "# " not in line)
    return len({numbers[0] for numbers in lines if len(numbers) == 1})


def _read_text(data: bytes) -> str:
    if data.startswith((b"PK\x03\x04", b"\xd0\xcf\x11\xe0")):
        raise InvalidTargetListError("The file is a workbook. Save the sheet as CSV.")
    # IDs are ASCII, so names in an older encoding do no harm.
    text = decode_text(data)
    for variant in _WIDTH_VARIANTS:  # Normalizing the whole file could take minutes.
        text = text.replace(variant, unicodedata.normalize("NFKC", variant))
    _check_size(text)
    for invisible in "\x00\x1a\ufeff\u200b\u200c\u200d\u200e\u200f":
        text = text.replace(invisible, "")
    return text


def _check_size(text: str) -> None:
    breaks = max(map(text.count, "\r\n"))
    if breaks > 3 * MAX_LINES or sum(map(bool, text.splitlines())) > MAX_LINES:
        raise InvalidTargetListError(
            f"The file has more than {MAX_LINES:,} lines. Create several invites."
        )
    if max(map(text.count, ";\t|,")) > MAX_CELLS:
        raise InvalidTargetListError(
            "The file has too many columns. Keep only the column with the IDs."
        )


def _parse_rows(text: str) -> list[Row]:
    """Return the lines that are neither empty nor comments."""
    lines = [f"{line}\n" for line in re.split("\r\n?|\n", text)]
    # The decimal comma in a rounded ID is not a delimiter.
    bare = [_DECIMALS.sub("", line) for line in lines]
    delimiter = max(";\t|,", key=lambda candidate: sum(candidate in line for line in bare))
    reader = csv.reader(lines, delimiter=delimiter, skipinitialspace=True)
    try:
        rows = [(reader.line_num, [cell.strip() for cell in cells]) for cells in reader]
    except csv.Error:
        raise InvalidTargetListError(
            f"Line {reader.line_num} is not valid CSV. Check its quotes."
        ) from None
    return [(line, cells) for line, cells in rows if any(cells) and not cells[0].startswith("# ")]


def _find_id_column(rows: list[Row]) -> tuple[int, int]:
    """Return the index of the column with the IDs, and of the first row below all titles."""
    for index, (_, cells) in enumerate(rows):
        names = [_normalize_heading(cell) for cell in cells]
        for heading in _HEADINGS:
            if heading in names:
                return names.index(heading), index + 1
        if any(map(_is_number, cells)) and not any(names):
            break
    numbers = Counter(i for _, cells in rows for i, cell in enumerate(cells) if _is_number(cell))
    if len(numbers) > 1:
        raise InvalidTargetListError(
            'Several columns have numbers. Write "user_id" above the one with the IDs.'
        )
    column = next(iter(numbers), 0)
    first = next((i for i, (_, cells) in enumerate(rows) if any(map(_is_number, cells))), len(rows))
    # A line with a long number is a mistyped ID, not a title.
    typos = (
        i for i, (_, cells) in enumerate(rows[:first]) if re.search("[0-9]{9}", "".join(cells))
    )
    return column, next(typos, first)


def _normalize_heading(cell: str) -> str:
    return re.sub("[^a-z]+", "", cell[:100].lower())


def _is_number(cell: str) -> bool:
    return bool(_ID.fullmatch(cell) or _ROUNDED.fullmatch(cell))


def _parse_user_id(cell: str) -> int | None:
    matched = _ID.fullmatch(cell)
    return int(matched[1]) if matched and int(matched[1]) <= MAX_ID else None
