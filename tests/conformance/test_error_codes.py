"""The codes of errors are those of Discord's reference, as discord.js lists them."""

import re
from pathlib import Path

import pytest

from hearth.core.errors import ERRORS, ErrorSpec

FILE = Path(__file__).parent / "js/node_modules/discord-api-types/rest/common.js"
CODED = {name: row for name, row in ERRORS.items() if row.code}

PEOPLES = {
    *("EFFECT_OUTSIDE_VOICE", "FORWARD_WITH_MORE", "INVITES_PAUSED"),
    *("ACCOUNT_DISABLED", "OWNS_GUILDS", "CANNOT_TIME_OUT", "NO_FRIEND_REQUESTS"),
    *("BOTS_ASK_NOBODY", "NOT_WITH_ONESELF", "NOT_FRIENDS", "FRIENDS_ALREADY"),
    *("MFA_ENABLED_ALREADY", "MFA_NOT_ENABLED", "INVALID_MFA_CODE", "INVALID_MFA_TICKET"),
}
"""Errors that Discord gives to its own client and does not document."""

OWN = 990_000
"""Codes above this one belong to features that only Hearth has."""


def letters(text: str) -> str:
    """Return a text or a name without spaces, signs and numbers in brackets."""
    return re.sub(r"[^a-z]", "", re.sub(r"\(.*?\)", "", text.lower()))


@pytest.fixture(scope="module")
def codes() -> dict[str, int]:
    """Return the codes of the reference by name."""
    if not FILE.exists():
        pytest.skip("discord.js is not installed")
    found = re.findall(r'RESTJSONErrorCodes\["(\w+)"\] = (\d+)\]', FILE.read_text())
    assert len(found) > 200
    return {letters(name): int(code) for name, code in found}


@pytest.mark.parametrize("name", CODED)
def test_error_codes_match_the_reference(name: str, codes: dict[str, int]) -> None:
    row: ErrorSpec = CODED[name]
    assert (row.code in codes.values()) != (name in PEOPLES or row.code > OWN)
    assert codes.get(letters(row.text), row.code) == row.code
