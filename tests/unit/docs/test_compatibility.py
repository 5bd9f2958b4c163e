"""COMPATIBILITY.md lists the working operations of Discord's API and their tests.

`make tables` writes the page.
"""

import json
import re
from collections import Counter
from typing import Any

import pytest

from hearth.actions.all import MODULES
from hearth.actions.unsupported import REJECTED
from hearth.core.errors import FEATURE_DISABLED
from hearth.core.operations import OPERATIONS, UNSUPPORTED
from hearth.core.unsupported_params import UNSUPPORTED_PARAMS
from tests.conformance.facts import FACTS
from tests.integration.rest.test_operations import REST
from tests.support.paths import ROOT
from tests.support.setting_effects import inert_section
from tests.unit.rest.test_spec import BEYOND

assert MODULES

PAGE = ROOT / "COMPATIBILITY.md"
DISCORD: dict[str, dict[str, Any]] = FACTS["operations"]
CLIENTS: dict[str, list[str]] = json.loads(
    (ROOT / "tests" / "conformance" / "clients.json").read_text()
)

CLASSES = {
    "CORE": "everything that a community needs to talk",
    "BOT": "further features for bots",
    "COMMUNITY": "further features for large communities",
    "NA": "features of Discord's own business, which are not planned",
}

COMING: set[str] = set()
"""Operations of the class CORE that are still missing. Never add one."""

INTRODUCTION = """\
# Compatibility

This page lists the {total} operations of Discord's API description, and says which of them work in
Hearth. Tests prove each entry:

| proof | meaning |
|---|---|
| facts | Name, method, path, query, body fields and status match Discord's description. |
| roles | Tests call the operation on a real server with eight roles. Each reply has exactly \
the fields and types of Discord's description. Random valid and invalid requests cause no server \
error. |
| py | discord.py {py} calls the operation successfully. |
| js | discord.js {js} calls the operation successfully. |

## Differences from Discord

These differences are intended:

- `discriminator` is always `"0"`. Users have unique usernames only.
- Deleting a message also empties its forwards and its poll result, with a `MESSAGE_UPDATE`.
- Applications still have the field `summary`, because interactions.py needs it to log in.
- `GET /gateway/bot` always recommends one shard. 16 shards can identify at the same time.
- Presences in IDENTIFY and opcode 3 are never refused. The page on events says how they are read.
- Webhooks have the further field `last_used_at` for those who manage them.
- Applications are installed in guilds only, so commands work there and in DMs with their bot.
- Bots turn on their privileged intents without a review, whatever their size.
- A modal can be submitted for an hour. The components of an ephemeral message work for a day.
- The audit log and the lists of invites and templates omit channels that the caller cannot see.
- Without `READ_MESSAGE_HISTORY`, a session gets `MESSAGE_UPDATE` and `referenced_message` only \
for its own messages and those that it received live.
- Code 20024 means that registration is closed. Only people's clients can get it.
- Parameters that Hearth does not support yet are refused with code 40006. They are listed below.

## Summary
"""


def versions() -> dict[str, str]:
    """Return the versions of the libraries in the tests."""
    lock = (ROOT / "packaging" / "requirements-dev.lock").read_text()
    found = re.search(r"^discord-py==(\S+)", lock, re.MULTILINE)
    assert found is not None
    package = json.loads((ROOT / "tests" / "conformance" / "js" / "package.json").read_text())
    return {"py": found[1], "js": package["dependencies"]["discord.js"].lstrip("^~")}


def proofs(name: str) -> list[str]:
    """Return the proofs that an operation works."""
    if name not in OPERATIONS:
        return []
    found = ["facts"] if name in DISCORD else []
    if name in REST:
        found.append("roles")
    return found + [
        short
        for short, library in (("py", "discord.py"), ("js", "discord.js"))
        if name in CLIENTS[library]
    ]


def answer(name: str) -> str:
    """Return the reply of an operation that Hearth does not have."""
    error = REJECTED.get(name)
    if error is None:
        return "an empty answer"
    return f"{error.status}, code {error.code}"


def summary() -> str:
    """Return the number of working operations by class."""
    lines = ["| class | operations | work | total |", "|---|---|---|---|"]
    for kind, what in CLASSES.items():
        names = [name for name, facts in DISCORD.items() if facts["class"] == kind]
        works = sum(name in OPERATIONS for name in names)
        lines.append(f"| {kind} | {what} | {works} | {len(names)} |")
    return "\n".join(lines) + "\n"


def table(kind: str) -> str:
    """Return the table of a class, sorted by group."""
    names = [name for name, facts in DISCORD.items() if facts["class"] == kind]
    lines = ["| group | operation | request | proofs, or the reply |", "|---|---|---|---|"]
    for name in sorted(names, key=lambda name: (DISCORD[name]["group"].lower(), name)):
        facts = DISCORD[name]
        state = ", ".join(proofs(name)) or f"no: {answer(name)}"
        request = f"`{facts['method']} {facts['path']}`"
        lines.append(f"| {facts['group']} | `{name}` | {request} | {state} |")
    return "\n".join(lines) + "\n"


def page() -> str:
    """Return the whole page."""
    parts = [INTRODUCTION.format(total=len(DISCORD), **versions()), summary()]
    missing = sorted(
        name
        for name, facts in DISCORD.items()
        if facts["class"] == "CORE" and name not in OPERATIONS
    )
    if missing:
        parts.append(f"Missing operations of CORE: {', '.join(f'`{name}`' for name in missing)}.\n")
    parts += [f"## {kind}: {what}\n\n{table(kind)}" for kind, what in CLASSES.items()]
    parts.append("## Parameters that are not supported yet\n")
    rows = Counter((row.parameter, row.why) for row in UNSUPPORTED_PARAMS)
    lines = ["| operations | parameter | reason |", "|---|---|---|"]
    for parameter, why in sorted(rows):
        of = [row for row in UNSUPPORTED_PARAMS if (row.parameter, row.why) == (parameter, why)]
        names = ", ".join(dict.fromkeys(f"`{row.operation}`" for row in of))
        some = " (some values)" if any(row.values or row.bits for row in of) else ""
        lines.append(f"| {names} | `{parameter}`{some} | {why} |")
    parts.append("\n".join(lines) + "\n")
    parts.append(inert_section())
    parts.append("## Operations that Discord's description does not have\n")
    lines = ["| operation | request | reason |", "|---|---|---|"]
    for name, why in sorted(BEYOND.items()):
        operation = OPERATIONS[name]
        lines.append(f"| `{name}` | `{operation.method} {operation.path}` | {why} |")
    parts.append("\n".join(lines) + "\n")
    return "\n".join(parts)


def test_the_page_is_current() -> None:
    assert PAGE.read_text() == page(), "run: make tables"


@pytest.mark.parametrize("name", [name for name in OPERATIONS if name in DISCORD])
def test_each_working_operation_is_tested(name: str) -> None:
    assert {"facts", "roles"} <= {*proofs(name)}


def test_no_core_operation_is_missing() -> None:
    missing = {name for name, facts in DISCORD.items() if facts["class"] == "CORE"} - {*OPERATIONS}
    assert missing <= COMING


def test_no_operation_for_bots_is_missing() -> None:
    assert {name for name, facts in DISCORD.items() if facts["class"] == "BOT"} <= {*OPERATIONS}


def test_operations_that_libraries_call_exist() -> None:
    assert {*CLIENTS} == {"discord.py", "discord.js"}
    for names in CLIENTS.values():
        assert names
        assert {*names} <= OPERATIONS.keys()


@pytest.mark.parametrize(
    "name", [name for name, facts in DISCORD.items() if facts["class"] == "NA"]
)
def test_unplanned_operations_have_an_error(name: str) -> None:
    assert name not in OPERATIONS
    assert name in UNSUPPORTED
    error = REJECTED.get(name)
    assert error is None or error is FEATURE_DISABLED or error.status == 404


if __name__ == "__main__":
    PAGE.write_text(page())
