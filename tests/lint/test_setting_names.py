"""Messages name a setting as `section.key`, and only if it exists."""

import re

import pytest

from hearth.config.sections import SECTIONS
from tests.support.unit.source_strings import server_strings

SECTION = "|".join(SECTIONS)
IN_SECTION = re.compile(rf"\b(?:in|of|from) (?:(?:the )?section )?`?\[(?:{SECTION}|sso\.\S+|{{}})]")
AFTER_SECTION = re.compile(rf"\[({SECTION})] (\w+)")
DOTTED = re.compile(rf"(?<![\w./-])({SECTION})\.(?!json\b)([a-z]\w*)\b(?!{{)")
SQL = re.compile(r"\b(?:SELECT|FROM|WHERE|JOIN)\b")


def find_problems(text: str) -> list[str]:
    """Return the references to settings that have the wrong form or name no setting."""
    if " " not in text or SQL.search(text):
        return []

    def exists(match: re.Match[str]) -> bool:
        return match[2] in SECTIONS[match[1]].__struct_fields__

    return [
        *IN_SECTION.findall(text),
        *(match[0] for match in AFTER_SECTION.finditer(text) if exists(match)),
        *(match[0] for match in DOTTED.finditer(text) if not exists(match)),
    ]


def test_messages_name_existing_settings() -> None:
    problems = [
        f"{path}:{string.line}: {problem!r} is not the section.key of a setting"
        for path, string in server_strings()
        for problem in find_problems(string.text)
    ]
    assert not problems, "\n".join(problems)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Set place in section [backups].", ["in section [backups]"]),
        ("Set {} in [{}].", ["in [{}]"]),
        ("Set [http] listen.", ["[http] listen"]),
        ("Set backups.destination.", ["backups.destination"]),
        ("Set backups.place and storage.direct_{}. See docs/operate/backups.md.", []),
        ("Remove the [cluster] section.", []),
    ],
)
def test_wrong_references_are_found(text: str, expected: list[str]) -> None:
    assert find_problems(text) == expected
