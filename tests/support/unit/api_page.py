"""Generates the API reference page."""

from collections.abc import Iterable

from hearth.core.operations import OPERATIONS, Operation
from hearth.core.permissions import permission_names
from hearth.net.rest.openapi import describe_callers
from hearth.net.rest.tags import TAGS, find_tag

INTRODUCTION = """\
# HTTP API

This generated page lists every HTTP route and Gateway command. Names, paths and fields follow
[Discord's API reference](https://docs.discord.com/developers/reference). For the fields of
extensions such as [login](../bots/clients.md#log-in), open `/api/docs` on your server.

Hearth checks that the guild or channel exists, then rate limits, access, permissions and fields,
in that order. Some operations also check the role hierarchy or per-field permissions. Unsupported
parameters are rejected by name.

Rate limits apply per caller and channel or guild, or per IP address without a token. Operators can
raise them with `limits.scale`.

Without the `MESSAGE_CONTENT` intent, guild messages have no content or embeds, over HTTP or the
Gateway, unless your bot sent them or is mentioned.
"""


def rate(operation: Operation) -> str:
    """Return the rate limit."""
    return f"{operation.rate.limit} per {operation.rate.per:g} s"


def needs(operation: Operation) -> str:
    """Return the permission that the operation always needs."""
    return ", ".join(f"`{name}`" for name in permission_names(operation.needs))


def rows(operations: Iterable[Operation], columns: list[str]) -> str:
    """Return a table of operations with these columns."""
    show = {
        "operation": lambda item: f"`{item.name}`",
        "request": lambda item: f"`{item.method} {item.path}`",
        "opcode": lambda item: str(item.op),
        "callers": describe_callers,
        "permission": needs,
        "limit": rate,
        "description": lambda item: item.summary,
    }
    lines = [f"| {' | '.join(columns).title()} |", f"|{'---|' * len(columns)}"]
    lines += [
        f"| {' | '.join(show[name](operation) for name in columns)} |" for operation in operations
    ]
    return "\n".join(lines) + "\n"


def page() -> str:
    """Return the whole page."""
    operations = list(OPERATIONS.values())
    http = sorted(
        (operation for operation in operations if operation.path),
        key=lambda item: (item.path, item.method),
    )
    commands = sorted(
        (operation for operation in operations if operation.op is not None),
        key=lambda item: item.op or 0,
    )
    parts = [INTRODUCTION, "## Routes under `/api/v10`\n"]
    columns = ["request", "operation", "callers", "permission", "limit", "description"]
    for tag in TAGS:
        group = [operation for operation in http if find_tag(operation.path) is tag]
        parts += [f"### {tag.name}\n\n{tag.description}\n", rows(group, columns)]
    columns = ["opcode", "operation", "callers", "limit", "description"]
    return "\n".join([*parts, "## Gateway commands\n", rows(commands, columns)])
