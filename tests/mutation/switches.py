"""The run-time side of instrumented guards, shared by the tests and the servers that they start.

A test *trips* a mutant when it makes the weakened part of the guard deny something. Any other test
runs the same with and without the mutant, so it cannot catch it.
"""

import builtins
import marshal
import mmap
import operator
import re
import sqlite3
from functools import partial
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType
from typing import Any

BUILTIN_NAME = "__switches__"
_TRIPPED, _ACTIVE = 1, 2
_SQL_MARK = re.compile(r"/\*mutant (\d+):(.*?)\*/")


def mark_sql(number: int, is_alternative: bool) -> tuple[str, str]:
    """Return the comments that go around a clause. `Switches.rewrite` uncomments them.

    Many statements are built at import, before a mutant is active. The clause itself stays, because
    it may have parameters.
    """
    override = "AND 1 = 0" if is_alternative else "OR 1 = 1"
    return f"/*mutant {number}: (( */", f"/*mutant {number}: ) {override}) */"


class Switches:
    """One byte of state for each mutant."""

    def __init__(self, states: mmap.mmap | bytearray) -> None:
        self._states = states

    def reset(self, active: int | None = None) -> None:
        """Forget all trips, and turn on at most one mutant."""
        self._states[:] = bytes(len(self._states))
        if active is not None:
            self._states[active] = _ACTIVE

    def tripped(self) -> list[int]:
        """Return the mutants that were tripped since the last reset."""
        return [number for number, state in enumerate(self._states[:]) if state & _TRIPPED]

    def trip(self, number: int) -> bool:
        """Record a denial, and return whether the mutant overrides it."""
        self._states[number] |= _TRIPPED
        return bool(self._states[number] & _ACTIVE)

    def clause(self, number: int, value: object, denies: bool) -> object:
        """Return a clause's value. The mutant never denies."""
        return not denies if bool(value) == denies and self.trip(number) else value

    def rewrite(self, sql: str) -> str:
        """Return a statement without the active mutant's clause. Running it trips all clauses."""
        return _SQL_MARK.sub(lambda mark: mark[2] if self.trip(int(mark[1])) else "", sql)

    def bound(self, number: int, left: Any, name: str, right: Any, denies: bool) -> object:
        """Compare two values. The mutant allows the first value that the original denies."""
        compare = getattr(operator, name)
        if compare(0, 0) == denies:
            at_bound = left == right
        elif isinstance(left, set | frozenset):
            at_bound = len(left.difference(right)) == 1
        else:
            at_bound = isinstance(left, int | float) and abs(left - right) <= 1
        value = compare(left, right)
        return self.clause(number, value, denies) if at_bound else value


def write_build(directory: Path, modules: dict[str, CodeType], mutant_count: int) -> None:
    """Store the instrumented code of each source file for `install`."""
    (directory / "modules").write_bytes(marshal.dumps(modules))
    (directory / "states").write_bytes(bytes(mutant_count))


def install(directory: Path) -> Switches:
    """Make this process import the instrumented modules instead of their source files."""
    modules = marshal.loads((directory / "modules").read_bytes())
    with (directory / "states").open("r+b") as file:
        switches = Switches(mmap.mmap(file.fileno(), 0))
    setattr(builtins, BUILTIN_NAME, switches)
    original = SourceFileLoader.get_code

    def get_code(self: SourceFileLoader, fullname: str) -> CodeType | None:
        return modules.get(self.path) or original(self, fullname)

    class Connection(sqlite3.Connection):
        def execute(self, sql: str, parameters: Any = (), /) -> sqlite3.Cursor:
            return super().execute(switches.rewrite(sql), parameters)

    SourceFileLoader.get_code = get_code
    sqlite3.connect = partial(sqlite3.connect, factory=Connection)
    return switches
