"""Repair of the SQLite metadata. docs/develop/design/repair.md explains the steps."""

from hearth.store.repair.metadata.replace import repair_metadata

__all__ = ["repair_metadata"]
