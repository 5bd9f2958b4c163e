"""Imports every module that declares operations, so that `OPERATIONS` is complete."""

from importlib import import_module
from pkgutil import walk_packages

from hearth import actions
from hearth.core.operations import OPERATIONS

ON_DEMAND = (
    "hearth.actions.imports.backfill",
    "hearth.actions.imports.bridge.announcement",
    "hearth.actions.imports.bridge.conversion",
    "hearth.actions.imports.bridge.copier",
    "hearth.actions.imports.bridge.drafts",
    "hearth.actions.imports.bridge.follower",
    "hearth.actions.imports.bridge.history",
    "hearth.actions.imports.bridge.inbound",
    "hearth.actions.imports.bridge.link",
    "hearth.actions.imports.bridge.one_sided",
    "hearth.actions.imports.bridge.one_way",
    "hearth.actions.imports.bridge.outbound",
    "hearth.actions.imports.bridge.poster",
    "hearth.actions.imports.bridge.postponed",
    "hearth.actions.imports.bridge.reconcile",
    "hearth.actions.imports.bridge.rules",
    "hearth.actions.imports.bridge.service",
    "hearth.actions.imports.bridge.sync_filter",
    "hearth.actions.imports.bridge.titles",
    "hearth.actions.imports.bridge.unconnected",
    "hearth.actions.imports.bridge.worker",
    "hearth.actions.imports.channel_importer",
    "hearth.actions.imports.convert_messages",
    "hearth.actions.imports.convert_structure",
    "hearth.actions.imports.export_writer",
    "hearth.actions.imports.feeds",
    "hearth.actions.imports.guild_importer",
    "hearth.actions.imports.message_filter",
    "hearth.actions.imports.preflight",
    "hearth.actions.imports.sync",
    "hearth.actions.operator.export_contents",
)
"""Large modules without operations. Imports and exports load them when they start."""

_ALL_MODULES = [
    import_module(module.name)
    for module in walk_packages(actions.__path__, f"{actions.__name__}.")
    if module.name not in (__name__, *ON_DEMAND)
]
_DECLARING_MODULE_NAMES = {operation.handler.__module__ for operation in OPERATIONS.values()}

MODULES = tuple(module for module in _ALL_MODULES if module.__name__ in _DECLARING_MODULE_NAMES)
"""The modules that declare operations."""
