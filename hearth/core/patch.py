"""Field-level diffs for the audit log."""

from collections.abc import Sequence
from typing import Any

from msgspec import Struct


class FieldChange(Struct, frozen=True, gc=False):
    """One changed field in the audit log. None stands for a missing value."""

    key: str
    old: Any = None
    new: Any = None

    @property
    def is_changed(self) -> bool:
        return self.old != self.new

    def to_json(self) -> dict[str, Any]:
        """Return the audit log's object for this change, without missing values."""
        data: dict[str, Any] = {"key": self.key}
        if self.old is not None:
            data["old_value"] = self.old
        if self.new is not None:
            data["new_value"] = self.new
        return data


def diff_fields(
    before: Struct | None, after: Struct | None, fields: Sequence[str]
) -> list[FieldChange]:
    """Return the differences between two objects in `fields`. One of them may be None."""
    return [
        FieldChange(name, old, new)
        for name in fields
        if (old := getattr(before, name, None)) != (new := getattr(after, name, None))
    ]
