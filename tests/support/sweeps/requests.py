"""Request templates, in which "{role}" stands for a role's ID and "{invite.code}" for a field."""

import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS
from hearth.core.permissions import P
from tests.support.integration.role_matrix import REST

assert MODULES

PLACEHOLDER = re.compile(r"{([a-z_]+)(?:\.(\w+))?}")

PATH_DEFAULTS = {
    "answer_id": "1",
    "calendar_token": "{calendar}",
    "code": "{invite.code}",
    "emoji_name": "👍",
    "guild_scheduled_event_exception_id": "{exception}",
    "guild_scheduled_event_id": "{event}",
    "integration_id": "{bot}",
    "interaction_token": "{interaction.token}",
    "overwrite_id": "{role}",
    "settings_type": "1",
    "upload_filename": "{upload}",
    "user_id": "{member}",
    "webhook_token": "{webhook.token}",
}
"""Path parameters that aren't named after a kind of object, as `role_id` is."""


class Slot(NamedTuple):
    """One placeholder. `field` is its position without list indexes, such as "body.roles"."""

    field: str
    kind: str
    key: str


class Request:
    """A call of an operation. The body, query and caller default to its row in the role matrix.

    `body` extends that row's body. `by` is the caller's kind, `given` names objects that must exist
    first, and `file` is the form field of an uploaded image.
    """

    def __init__(
        self,
        name: str,
        body: Any = None,
        *,
        query: dict[str, Any] | None = None,
        by: str = "",
        given: str = "",
        file: str = "",
        **path: str,
    ) -> None:
        self.name, self.given, self.file = name, given.split(), file
        self.by = by or _default_caller(name)
        if row := REST.get(name):
            body = body if isinstance(body, list) else (row.body or {}) | (body or {})
            query = (row.query or {}) | (query or {})
        defaults = {
            key: PATH_DEFAULTS.get(key, f"{{{key.removesuffix('_id')}}}")
            for key in path_parameters(name)
        }
        self.parts = {"path": defaults | path, "query": query or {}, "body": body or {}}

    def slots(self) -> list[Slot]:
        """Return the placeholders, those of the path first."""
        found: list[Slot] = []
        self.fill(found.append)
        return list(dict.fromkeys(found))

    def fill(self, value_of: Callable[[Slot], object]) -> dict[str, Any]:
        """Return the path, query and body with a value for each placeholder."""

        def visit(value: Any, field: str) -> Any:
            if isinstance(value, dict):
                return {
                    visit(key, field): visit(item, field if "{" in key else f"{field}.{key}")
                    for key, item in value.items()
                }
            if isinstance(value, list):
                return [visit(item, field) for item in value]
            if isinstance(value, str):
                return PLACEHOLDER.sub(
                    lambda match: str(value_of(Slot(field, match[1], match[2] or "id"))), value
                )
            return value

        return {name: visit(part, name) for name, part in self.parts.items()}


def path_parameters(name: str) -> list[str]:
    """Return the names in an operation's path."""
    return re.findall(r"{(\w+)}", OPERATIONS[name].path)


def client_operations() -> Iterator[str]:
    """Yield the names of the REST operations and gateway commands."""
    return (name for name, operation in OPERATIONS.items() if operation.path or operation.op)


def is_listed(patterns: Iterable[str], label: str) -> bool:
    """Return whether one of the regular expressions matches the first words of a label."""
    return bool(re.match(f"(?:{'|'.join(patterns)})(?: |$)", label))


def _default_caller(name: str) -> str:
    operation, row = OPERATIONS[name], REST.get(name)
    if operation.scope.token_in_path:
        return "anonymous"
    if row is None:
        return "user" if operation.op else "operator"
    is_for_owner = row.codes["above"] == 50013 or row.needs & P.ADMINISTRATOR
    return "owner" if is_for_owner else "user"
