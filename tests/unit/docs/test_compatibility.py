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
from tests.support.conformance.api_differences import CHANGE_LOG_READ_UNTIL, NOT_SUPPORTED
from tests.support.integration.role_matrix import REST
from tests.support.paths import ROOT
from tests.support.setting_effects import inert_section

assert MODULES

PAGE = ROOT / "COMPATIBILITY.md"
DISCORD: dict[str, dict[str, Any]] = FACTS["operations"]
CLIENTS: dict[str, list[str]] = json.loads(
    (ROOT / "tests" / "conformance" / "clients.json").read_text()
)

CLASSES = {
    "CORE": "essential chat features",
    "BOT": "bot features",
    "COMMUNITY": "features for large communities",
    "NA": "Discord-specific services, not planned",
}

COMING: set[str] = set()
"""Operations of the class CORE that are still missing. Never add one."""

INTRODUCTION = """\
# Discord compatibility

This generated page shows which of the {total} operations in Discord's API specification Hearth
supports, and how each is tested:

| Test | Meaning |
|---|---|
| facts | The name, method, path, query, body fields and status match the specification. |
| roles | Called on a real server with eight roles, it returns exactly the specified fields and \
types. Fuzzing causes no server errors. |
| py | discord.py {py} calls it successfully. |
| js | discord.js {js} calls it successfully. |

## Differences from Discord

This page follows Discord's change log up to its entry of {read_until}. A date in parentheses
is that of a feature's release. These differences are intentional:

- `discriminator` is always `"0"`, because usernames are unique.
- Deleting a message also empties its forwards and poll result, with a `MESSAGE_UPDATE`.
- Applications keep the `summary` field, which interactions.py needs to log in.
- `GET /gateway/bot` always recommends one shard. Up to 16 shards can identify concurrently.
- Invalid presences in IDENTIFY and opcode 3 are normalized instead of rejected.
- Webhooks include `last_used_at` for their managers.
- Applications are guild-installed only, so commands work in guilds and in DMs with the bot.
- Privileged intents need no review.
- Bots use DAVE only in channels whose `voice_encryption` is `required`.
- Modals stay valid for an hour, and components on ephemeral messages for a day.
- The audit log, invite lists and template lists omit channels that you can't see.
- Without `READ_MESSAGE_HISTORY`, a session gets `MESSAGE_UPDATE` and `referenced_message` only \
for its own messages and those that it received live.
- Messages in gateway events have `channel_type` only in DMs.
- Setting an attachment's `is_spoiler` also adds or removes the `SPOILER_` prefix of its filename.
- A malformed `file_types` list is ignored instead of rejected.
- Overflow menus can have more than 8 items, and labels of 100 characters (December 17, 2026).
- An application that has a client secret must send it, even with PKCE (December 22, 2026).
- Applications have no age-restricted labels (December 10, 2026). Their commands can be `nsfw`.
- Code 20024 means that registration is closed. Bots never receive it.
- [Unsupported parameters](#unsupported-parameters) are rejected with code 40006.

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
        return "an empty response"
    return f"{error.status}, code {error.code}"


def summary() -> str:
    """Return the number of working operations by class."""
    lines = ["| Class | Scope | Supported | Total |", "|---|---|---|---|"]
    for kind, what in CLASSES.items():
        names = [name for name, facts in DISCORD.items() if facts["class"] == kind]
        works = sum(name in OPERATIONS for name in names)
        lines.append(f"| {kind} | {what} | {works} | {len(names)} |")
    return "\n".join(lines) + "\n"


def table(kind: str) -> str:
    """Return the table of a class, sorted by group."""
    names = [name for name, facts in DISCORD.items() if facts["class"] == kind]
    lines = ["| Group | Operation | Request | Tests or response |", "|---|---|---|---|"]
    for name in sorted(names, key=lambda name: (DISCORD[name]["group"].lower(), name)):
        facts = DISCORD[name]
        state = ", ".join(proofs(name)) or f"no: {answer(name)}"
        request = f"`{facts['method']} {facts['path']}`"
        lines.append(f"| {facts['group']} | `{name}` | {request} | {state} |")
    return "\n".join(lines) + "\n"


def page() -> str:
    """Return the whole page."""
    parts = [
        INTRODUCTION.format(total=len(DISCORD), read_until=CHANGE_LOG_READ_UNTIL, **versions()),
        summary(),
    ]
    missing = sorted(
        name
        for name, facts in DISCORD.items()
        if facts["class"] == "CORE" and name not in OPERATIONS
    )
    if missing:
        parts.append(f"Missing operations of CORE: {', '.join(f'`{name}`' for name in missing)}.\n")
    parts += [f"## {kind}: {what}\n\n{table(kind)}" for kind, what in CLASSES.items()]
    parts.append("## Unsupported parameters\n")
    rows = Counter((row.parameter, row.why) for row in UNSUPPORTED_PARAMS)
    lines = ["| Operations | Parameter | Reason |", "|---|---|---|"]
    for parameter, why in sorted(rows):
        of = [row for row in UNSUPPORTED_PARAMS if (row.parameter, row.why) == (parameter, why)]
        names = ", ".join(dict.fromkeys(f"`{row.operation}`" for row in of))
        some = " (some values)" if any(row.values or row.bits for row in of) else ""
        lines.append(f"| {names} | `{parameter}`{some} | {why} |")
    parts.append("\n".join(lines) + "\n")
    parts.append(
        "## Other unsupported names\n\nA test compares Hearth's fields, events and routes with"
        " those of `discord-api-types`. Hearth lacks these, and ignores them in requests unless"
        " they are listed above. A `*` stands for any text.\n"
    )
    lines = ["| Reason | Names |", "|---|---|"]
    for reason, listed in NOT_SUPPORTED.items():
        lines.append(f"| {reason} | {', '.join(f'`{name}`' for name in listed.split())} |")
    parts.append("\n".join(lines) + "\n")
    parts.append(inert_section())
    parts.append("## Extensions to Discord's specification\n")
    lines = ["| Operation | Request | Description |", "|---|---|---|"]
    for name in sorted(name for name, operation in OPERATIONS.items() if operation.extension):
        operation = OPERATIONS[name]
        lines.append(f"| `{name}` | `{operation.method} {operation.path}` | {operation.summary} |")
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
