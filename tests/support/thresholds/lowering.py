"""Lowers each size threshold while its module is imported.

A constant never has its real value, so from-imports, default arguments, derived constants and SQL
text all get the lowered one.
"""

import os
import re
import sys
from collections import UserDict
from fnmatch import fnmatchcase
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import ModuleType

from tests.support.thresholds.table import LOWERED, OTHER_NUMBERS

SWITCH = "HEARTH_TEST_LOW_THRESHOLDS"
IS_LOWERED = bool(os.environ.get(SWITCH))

PATTERNS = [*LOWERED, *" ".join(OTHER_NUMBERS.values()).split()]

_INTEGER_CONSTANT = re.compile(r"(?m)^([A-Z_][A-Z\d_]*)(?:: \w+)? = (\d[\d_ *<+]*)(?:#.*)?$")


def find_constants(source: str) -> dict[str, int]:
    """Return the module-level constants that are written as decimal integers."""
    return {name: eval(value) for name, value in _INTEGER_CONSTANT.findall(source)}


def find_pattern(name: str) -> str | None:
    """Return the longest pattern of the table that matches a constant's dotted name."""
    matches = [pattern for pattern in PATTERNS if fnmatchcase(name, pattern)]
    return max(matches, key=len, default=None)


class _Namespace(UserDict[str, object]):
    """A module's variables, which replace the values that are assigned to thresholds."""

    def __init__(self, module: ModuleType, lowered: dict[str, int]) -> None:
        self.data = vars(module)
        self._lowered = lowered

    def __setitem__(self, name: str, value: object) -> None:
        self.data[name] = self._lowered.get(name, value)


def _find_lowered(module_name: str, source: str) -> dict[str, int]:
    prefix = module_name.removeprefix("hearth.")
    patterns = {name: find_pattern(f"{prefix}.{name}") for name in find_constants(source)}
    return {name: LOWERED[pattern] for name, pattern in patterns.items() if pattern in LOWERED}


def install() -> None:
    """If the switch is on, lower the thresholds of this process. Call it before any import."""
    original = SourceFileLoader.exec_module
    if not IS_LOWERED or original.__module__ == __name__:
        return
    assert "hearth" not in sys.modules, "The server's code was imported with its real thresholds."

    def exec_module(self: SourceFileLoader, module: ModuleType) -> None:
        if not self.name.startswith("hearth."):
            original(self, module)
            return
        lowered = _find_lowered(self.name, Path(self.path).read_text())
        # The code itself is unchanged, so cached bytecode and the probes of coverage still work.
        exec(self.get_code(self.name), vars(module), _Namespace(module, lowered))

    SourceFileLoader.exec_module = exec_module
