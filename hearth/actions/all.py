"""Imports every module that declares operations, so that `OPERATIONS` is complete."""

from importlib import import_module
from pkgutil import walk_packages

from hearth import actions
from hearth.core.operations import OPERATIONS

_ALL_MODULES = [
    import_module(module.name)
    for module in walk_packages(actions.__path__, f"{actions.__name__}.")
    if module.name != __name__
]
_DECLARING_MODULE_NAMES = {operation.handler.__module__ for operation in OPERATIONS.values()}

MODULES = tuple(module for module in _ALL_MODULES if module.__name__ in _DECLARING_MODULE_NAMES)
"""The modules that declare operations."""
