"""The tables in docs/reference/api.md match the operations in hearth/actions/.

`make tables` writes the page.
"""

import re
from collections.abc import Iterable

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS, Operation
from hearth.core.permissions import permission_names
from hearth.net.rest.openapi import describe_callers
from hearth.net.rest.tags import TAGS, find_tag
from tests.support.paths import ROOT

assert MODULES

DOCS = ROOT / "docs/reference/api.md"
INTRODUCTION = """\
# Operations

This page lists every HTTP route and Gateway command. It is generated from the code.

Names, paths and fields are those of Discord's [API
reference](https://docs.discord.com/developers/reference). If you send a parameter that Hearth does
not support yet, the error names it. [Log-ins](../operate/authentication.md#for-other-clients) and
other additions have their fields in `/api/docs` of a running server.

Each request is checked in this order:

1. Does the guild or channel exist?
2. Is the caller within the rate limit?
3. Does the caller have access?
4. Does the caller have the permission?
5. Are all fields valid?

Some operations also check the caller's highest role, or need a permission for a single field.

Rate limits count per caller, and per channel or guild. Requests without a token count per address.
The operator can raise all limits by `[limits] scale`.

Without the intent `MESSAGE_CONTENT`, bots get messages of guilds without content and embeds. Their
own messages and messages that mention them are complete. This holds for the Gateway as well.
"""


def rate(operation: Operation) -> str:
    """Return the rate limit."""
    return f"{operation.rate.limit} in {operation.rate.per:g} s"


def needs(operation: Operation) -> str:
    """Return the permission that the operation always needs."""
    return ", ".join(f"`{name}`" for name in permission_names(operation.needs))


def rows(operations: Iterable[Operation], columns: list[str]) -> str:
    """Return a table of operations with these columns."""
    show = {
        "operation": lambda each: f"`{each.name}`",
        "request": lambda each: f"`{each.method} {each.path}`",
        "opcode": lambda each: str(each.op),
        "for": describe_callers,
        "permission": needs,
        "limit": rate,
        "what it does": lambda each: each.summary,
    }
    lines = [f"| {' | '.join(columns)} |", f"|{'---|' * len(columns)}"]
    lines += [
        f"| {' | '.join(show[name](operation) for name in columns)} |" for operation in operations
    ]
    return "\n".join(lines) + "\n"


def page() -> str:
    """Return the whole page."""
    operations = list(OPERATIONS.values())
    http = sorted(
        (operation for operation in operations if operation.path),
        key=lambda each: (each.path, each.method),
    )
    commands = sorted(
        (operation for operation in operations if operation.op is not None),
        key=lambda each: each.op or 0,
    )
    parts = [INTRODUCTION, "## HTTP, below `/api/v10`\n"]
    columns = ["request", "operation", "for", "permission", "limit", "what it does"]
    for tag in TAGS:
        group = [operation for operation in http if find_tag(operation.path) is tag]
        parts += [f"### {tag.name}\n\n{tag.description}\n", rows(group, columns)]
    columns = ["opcode", "operation", "for", "limit", "what it does"]
    return "\n".join([*parts, "## Gateway commands\n", rows(commands, columns)])


def test_the_docs_have_exactly_the_public_operations() -> None:
    text = page()
    assert DOCS.read_text() == text, "run: make tables"
    for name, operation in OPERATIONS.items():
        assert (f"| `{name}` |" in text) == bool(operation.path or operation.op is not None), name


def test_every_operation_has_a_summary() -> None:
    for name, operation in OPERATIONS.items():
        assert re.fullmatch(r"[A-Z][^|\n]*[.]", operation.summary), name
        assert re.fullmatch(r"[^|\n]+", describe_callers(operation)), name


if __name__ == "__main__":
    DOCS.write_text(page())
