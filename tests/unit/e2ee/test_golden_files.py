"""The client's first formats, read without the client. `formats.test.ts` reads the same files."""

import json

import pytest

from hearth.core.e2ee.signed import Signed, signed_hash, verify_signed
from tests.support.age_command import decrypt_with_keyring
from tests.support.e2ee import Keys, pyrage
from tests.support.paths import ROOT

GOLDEN = ROOT / "tests/unit/golden/e2ee"
EXPECTED = json.loads((GOLDEN / "expected.json").read_text())
CONTEXT = {"channel_id": int(EXPECTED["channel"]), "user_id": int(EXPECTED["card"]["user"])}


class _Message(Signed, frozen=True, tag="hearth.message.1"):
    content: str
    roster: str


class _Roster(Signed, frozen=True, tag="hearth.roster.1"):
    members: list[dict[str, str]]


def _check_message(text: str) -> None:
    message = verify_signed(text, _Message, **CONTEXT)
    assert message is not None
    assert message.key == EXPECTED["card"]["key"]
    assert (message.content, message.roster) == (EXPECTED["content"], EXPECTED["roster"])


def test_other_libraries_derive_the_same_card() -> None:
    assert Keys(CONTEXT["user_id"], EXPECTED["dmKey"]).hash == EXPECTED["cardHash"]


def test_the_servers_libraries_open_the_keyring_and_the_message() -> None:
    keyring = pyrage.passphrase.decrypt((GOLDEN / "keyring.age").read_bytes(), EXPECTED["dmKey"])
    header, *lines = keyring.decode().splitlines()
    assert (header, len(lines)) == ("# hearth.keyring.1", 2)
    identities = [pyrage.x25519.Identity.from_str(line) for line in lines]
    _check_message(pyrage.decrypt((GOLDEN / "message.age").read_bytes(), identities).decode())


def test_the_server_verifies_the_roster() -> None:
    text = (GOLDEN / "roster.txt").read_text()
    roster = verify_signed(text, _Roster, **CONTEXT)
    assert roster is not None
    assert EXPECTED["card"] in roster.members
    assert signed_hash(text) == EXPECTED["roster"]
    assert verify_signed(text, _Message, **CONTEXT) is None


@pytest.mark.slow
def test_the_age_command_opens_the_message() -> None:
    files = GOLDEN / "message.age", GOLDEN / "keyring.age"
    _check_message(decrypt_with_keyring(*files, EXPECTED["dmKey"]))
