"""The restrictions that a restore has kept from the data it replaced, until an operator decides."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple, TypeVar

import msgspec
from msgspec import Struct

from hearth.core.guilds.channels import Overwrite

T = TypeVar("T", bound=Struct)

RESTRICTIONS_ALERT = "restore-restrictions"

RESTRICTIONS_REMEDY = (
    "Lift or keep them under Backups in the console, or with `hearth admin restriction`."
)

KINDS = {
    "ban": "bans",
    "kick": "kicks",
    "departure": "members who left or were pruned",
    "owner": "former owners",
    "suspension": "disabled accounts",
    "operator": "former operators",
    "sanction": "timeouts, mutes and holds",
    "member_roles": "members' roles",
    "role": "role permissions",
    "role_order": "role order",
    "channel": "channel and thread settings",
    "thread_member": "removals from private threads",
    "community": "community settings",
    "onboarding": "onboarding roles",
    "role_menu": "role menus",
    "automod": "AutoMod rules",
    "command": "command permissions",
    "integration": "removed applications",
    "webhook": "deleted webhooks",
    "setting": "server settings",
}
"""The label of each kind. The keys are stored."""

MAX_NAMES = 5
"""How many restrictions of each kind a summary names."""


class KeptRestriction(Struct, frozen=True, gc=False, kw_only=True):
    """A difference between a restored backup and the stricter data that it replaced.

    `backup` and `kept` are JSON objects with the columns that differ, or null if that side has no
    such row. For a removed member, `backup` is a `Removal`. `name` is the target's.
    """

    id: int
    kind: str
    guild_id: int | None = None
    user_id: int | None = None
    target_id: int | None = None
    name: str = ""
    backup: str = "null"
    kept: str = "null"


class Removal(Struct, kw_only=True):
    """The rows that went with a membership. A bot also has an integration and a role."""

    member: dict[str, Any] | None = None
    integration: dict[str, Any] | None = None
    role: dict[str, Any] | None = None
    thread_ids: list[int] = []
    overwrites: list[tuple[int, Overwrite]] = []
    """Each with the ID of its channel."""


class NamedRestriction(NamedTuple):
    """A restriction with the current names of its user and guild."""

    id: int
    kind: str
    name: str
    username: str | None
    guild_name: str | None

    @property
    def subject(self) -> str:
        """The name of its subject, such as "bob in Garden"."""
        parts = filter(None, (self.username, self.name, self.guild_name))
        return "".join(filter(str.isprintable, " in ".join(parts)))


def summarize(restrictions: Iterable[NamedRestriction], max_names: int = MAX_NAMES) -> str:
    """Return a sentence with the number and the first names of each kind."""
    subjects: dict[str, list[str]] = {kind: [] for kind in KINDS}
    for each in restrictions:
        subjects[each.kind].append(each.subject)
    parts: list[str] = []
    for kind, names in subjects.items():
        if len(names) > max_names:
            names = [*names[:max_names], f"{len(names) - max_names} more"]
        if names:
            parts.append(f"{KINDS[kind]} ({', '.join(names)})")
    return f"These restrictions are newer than the restored data, and stay: {'; '.join(parts)}."


def from_columns(kind: type[T], columns: Mapping[str, Any]) -> T:
    """Return the entity for the columns of a restriction, whose booleans are integers."""
    return msgspec.convert(columns, kind, strict=False)


def with_columns(entity: T, columns: Mapping[str, Any]) -> T:
    """Return an entity with some columns replaced."""
    return from_columns(type(entity), {**msgspec.to_builtins(entity), **columns})
