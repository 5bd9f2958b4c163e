"""Imports every file with operations, so that `core.operations.OPERATIONS` is complete."""

from importlib import import_module
from pkgutil import walk_packages

from hearth import actions
from hearth.core.operations import OPERATIONS

_FILES = [
    import_module(file.name)
    for file in walk_packages(actions.__path__, f"{actions.__name__}.")
    if file.name != __name__
]
_DECLARING = {operation.verb.__module__ for operation in OPERATIONS.values()}

MODULES = tuple(file for file in _FILES if file.__name__ in _DECLARING)
"""The modules that declare operations."""
