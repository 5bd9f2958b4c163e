"""Collects the names that other processes, versions, programs and stored files rely on.

`make tables` runs this module, which appends new names to the golden lists and removes none.
A line is `key: item item …`, and lines with the same key add up.
"""

import ast
import inspect
import re
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path

import click

import hearth
import hearth.actions.all
from hearth.cli import main
from hearth.commands.admin.client import AdminClient
from hearth.commands.doctor.registry import CHECKS
from hearth.config.sections import SECTIONS, SsoConfig
from hearth.core.commits import _TYPES
from hearth.core.errors import ERRORS
from hearth.core.events.base import EVENTS, Intent
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.operations import OPERATIONS
from hearth.core.permissions import PERMISSION_BITS
from hearth.core.wire_names import get_wire_name
from hearth.runtime.counters import PersistentCounters
from tests.compatibility.formats import FORMATS
from tests.compatibility.type_graph import describe_type, label_types, walk_types

Inventory = dict[str, list[str]]

GOLDEN = Path(__file__).with_name("golden")
PACKAGE = Path(hearth.__file__).parent


@cache
def read_sources() -> dict[str, str]:
    """Return the source code of the server by module name."""
    files = [*PACKAGE.glob("*.py")]
    files += [file for init in PACKAGE.glob("*/__init__.py") for file in init.parent.rglob("*.py")]
    return {
        ".".join(file.relative_to(PACKAGE.parent).with_suffix("").parts): file.read_text()
        for file in files
    }


def find_serialized_types() -> dict[str, type]:
    """Return every type that is stored or sent, by its key in the golden list."""
    roots = dict(sorted(_TYPES.items()))
    for name, operation in sorted(OPERATIONS.items()):
        roots[f"{name}.body"] = operation.body
        roots[f"{name}.query"] = operation.query
        roots[f"{name}.response"] = operation.returns
    return walk_types(label_types(roots | FORMATS), read_list(GOLDEN / "types.txt"))


def _list_types() -> Inventory:
    return {path: describe_type(cls) for path, cls in find_serialized_types().items()}


def _list_operations() -> Inventory:
    found: Inventory = {}
    for name, operation in OPERATIONS.items():
        route = [operation.method, operation.path] if operation.path else []
        opcode = [] if operation.op is None else [f"op={operation.op}"]
        found[name] = [*route, *opcode, f"bucket={operation.bucket}", *operation.parameters]
    return found


def _list_constants() -> Inventory:
    return {
        **{f"error {name}": [f"{error.status}/{error.code}"] for name, error in ERRORS.items()},
        **{f"event {name}": [get_wire_name(cls)] for name, cls in EVENTS.items()},
        "audit actions": [f"{action.name}={action.value}" for action in AuditAction],
        "counters": [*PersistentCounters().by_wire_name()],
        "doctor checks": [name for name, _ in CHECKS],
        "intents": [f"{intent.name}={intent.value}" for intent in Intent],
        "permissions": [f"{name}={bit}" for name, bit in PERMISSION_BITS.items()],
    }


def _list_settings() -> Inventory:
    return {name: describe_type(cls) for name, cls in {**SECTIONS, "sso": SsoConfig}.items()}


@cache
def _read_documented_words() -> set[str]:
    """Return the words of the manual, and of the shipped alert rules and dashboard."""
    root = PACKAGE.parent
    pages = [page for page in root.glob("docs/**/*.md") if "develop" not in page.parts]
    files = [*pages, *root.glob("packaging/monitoring/*")]
    return {word for file in files for word in re.findall(r"[\w-]+", file.read_text())}


def _list_metrics() -> Inventory:
    """Read the source, because no single process registers all metrics."""
    pattern = re.compile(r'(?:\(\s*|= )"(hearth_\w+)"(?:,\s+"|\n)')
    sources = [source for source in read_sources().values() if "metrics" in source]
    names = {name for source in sources for name in pattern.findall(source)}
    return {name: [] for name in names & _read_documented_words()}


def _find_json_keys(command: click.Command) -> Iterator[str]:
    """Yield the keys of dict literals that a command prints. The list of types has the others."""
    printers = {AdminClient.show.__name__, AdminClient.show_list.__name__}
    source = inspect.getsource(command.callback) if command.callback else ""
    for node in ast.walk(ast.parse(f"if True:\n{source}" if source[:1] == " " else source)):
        match node:
            case ast.Call(ast.Attribute(attr=method), [ast.Dict(keys), *_]) if method in printers:
                yield from (f"json={key.value}" for key in keys if isinstance(key, ast.Constant))
            case _:
                pass


def _list_commands(command: click.Command = main, path: str = "hearth") -> Inventory:
    options = [param for param in command.params if isinstance(param, click.Option)]
    flags = [flag for option in options for flag in (*option.opts, *option.secondary_opts)]
    documented = _read_documented_words()
    names = [*flags, *_find_json_keys(command)]
    found = {path: [name for name in names if name.removeprefix("json=") in documented]}
    if isinstance(command, click.Group):
        for name, subcommand in command.commands.items():
            found |= _list_commands(subcommand, f"{path} {name}")
    return found


COLLECTORS: dict[str, Callable[[], Inventory]] = {
    "commands.txt": _list_commands,
    "constants.txt": _list_constants,
    "metrics.txt": _list_metrics,
    "operations.txt": _list_operations,
    "settings.txt": _list_settings,
    "types.txt": _list_types,
}


def read_list(file: Path) -> Inventory:
    """Parse a golden list."""
    found: Inventory = {}
    for line in file.read_text().splitlines():
        key, _, items = line.partition(":")
        found.setdefault(key, []).extend(items.split())
    return found


def find_missing(expected: Inventory, actual: Inventory) -> list[str]:
    """Return the keys and items that `actual` lacks, as lines of a golden list."""
    lines: list[str] = []
    for key, items in sorted(expected.items()):
        missing = [item for item in dict.fromkeys(items) if item not in actual.get(key, ())]
        if missing or key not in actual:
            lines.append(" ".join([f"{key}:", *missing]))
    return lines


def append_new(file: Path, current: Inventory) -> None:
    """Append the names that a golden list lacks."""
    with file.open("a") as output:
        output.writelines(f"{line}\n" for line in find_missing(current, read_list(file)))


if __name__ == "__main__":
    for filename, collect in COLLECTORS.items():
        append_new(GOLDEN / filename, collect())
