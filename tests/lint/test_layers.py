"""Imports follow the layers, form no cycles, and keep I/O out of pure modules."""

import ast
import subprocess
import sys
from collections.abc import Iterator, Mapping
from functools import cache
from graphlib import CycleError, TopologicalSorter
from importlib.util import find_spec

import pytest

from tests.support.paths import ROOT

HEARTH = ROOT / "hearth"

LAYERS: dict[str, set[str]] = {
    "core": set(),
    "util": set(),
    "config": {"core"},
    "runtime": {"core"},
    "actions": {"core", "runtime"},
    "store": {"core"},
    "sfu": {"core"},
    "net": {"core", "runtime", "actions"},
    "server": {"core", "runtime", "actions", "store", "sfu", "net", "config"},
    "commands": {"core", "runtime", "actions", "store", "sfu", "net", "config", "server"},
    "cli": {"core", "runtime", "actions", "store", "sfu", "net", "config", "server", "commands"},
    "__init__": set(),
    "__main__": {"cli"},
}
"""The other layers that each layer may import. All but the pure modules may also import `util`."""

TYPE_ONLY_IMPORT = "runtime/metadata.py", "hearth.store.metadata.SqlMetadataStore"
"""The one exception, which only the type checker follows."""

SUBJECTS = (
    "messages", "voice", "threads", "guilds", "users", "webhooks", "community", "bots", "oauth",
    "notifications", "moderation", "operator", "imports", "console",
)  # fmt: skip
"""The packages of `actions/`. Each may import only those before it."""

PURE = {
    "net/gateway/websocket/frames.py",
    "net/gateway/session.py",
    "net/gateway/cohorts.py",
    "net/gateway/member_lists/rows.py",
    "net/gateway/member_lists/tracker.py",
    "net/gateway/member_lists/sorting.py",
    "net/gateway/protocol.py",
    "net/voice/protocol.py",
}
"""Modules outside `core/` that are pure too."""

IMPURE_STDLIB = {
    "asyncio", "http", "io", "logging", "multiprocessing", "os", "pathlib", "queue", "random",
    "secrets", "select", "selectors", "shutil", "signal", "socket", "sqlite3", "ssl", "subprocess",
    "tempfile", "threading", "time", "urllib", "uuid",
}  # fmt: skip
"""Pure modules take time and randomness as arguments, and do no I/O or logging."""

PURE_LIBRARIES = (
    "cryptography.", "icalendar.", "idna.", "markdown_it.", "msgspec.", "nacl.", "re2.", "regex.",
    "urllib.parse.", "w3lib.encoding.", "zstandard.",
)  # fmt: skip

Imports = list[tuple[int, str]]
"""Line numbers and dotted names. `from a import b` counts as `a.b`."""


def find_imports(tree: ast.Module) -> Imports:
    """Return all imports, including those in functions and `TYPE_CHECKING` blocks."""
    imports: Imports = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            imports += [(node.lineno, alias.name) for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            package = "." * node.level + (node.module or "")
            imports += [(node.lineno, f"{package}.{alias.name}") for alias in node.names]
    return imports


@cache
def parse_sources() -> dict[str, ast.Module]:
    """Return the syntax tree of every module, by its path below `hearth/`."""
    return {
        file.relative_to(HEARTH).as_posix(): ast.parse(file.read_bytes(), file)
        for file in sorted(HEARTH.rglob("*.py"))
        if "node_modules" not in file.parts
    }


@cache
def source_imports() -> dict[str, Imports]:
    return {path: find_imports(tree) for path, tree in parse_sources().items()}


def subject_rank(parts: list[str]) -> int | None:
    """Return the position in `SUBJECTS` of a path below `hearth/`, if it has one."""
    match parts:
        case ["actions", subject, *_] if subject in SUBJECTS:
            return SUBJECTS.index(subject)
        case _:
            return None


def find_violations(path: str, imports: Imports) -> Iterator[str]:
    """Describe each import that the module's layer forbids."""
    parts = path.removesuffix(".py").split("/")
    layer, rank = parts[0], subject_rank(parts)
    if layer not in LAYERS:
        yield f"{path}: {layer} is not listed in LAYERS"
        return
    is_pure = layer == "core" or path in PURE
    allowed = LAYERS[layer] | {layer, "__version__"} | (set() if is_pure else {"util"})
    for line, name in imports:
        package, *target = name.split(".")
        if not package:
            yield f"{path}:{line}: use an absolute import"
        elif package in ("tests", "perf"):
            yield f"{path}:{line}: {package} is not installed with Hearth"
        elif package == "hearth":
            if (path, name) == TYPE_ONLY_IMPORT:
                continue
            if not target or target[0] not in allowed:
                yield f"{path}:{line}: {layer} must not import {name}"
            elif rank is not None and (subject_rank(target) or 0) > rank:
                yield f"{path}:{line}: actions/{SUBJECTS[rank]} must not import {name}"
        elif (
            is_pure
            and not f"{name}.".startswith(PURE_LIBRARIES)
            and (package in IMPURE_STDLIB or package not in sys.stdlib_module_names)
        ):
            yield f"{path}:{line}: a pure module must not import {name}"


def find_cycles(imports: Mapping[str, Imports]) -> Iterator[str]:
    """Describe import cycles until the remaining imports have none."""
    paths = {
        f"hearth/{path}".removesuffix(".py").removesuffix("/__init__").replace("/", "."): path
        for path in imports
    }
    graph: dict[str, list[str]] = {}
    for path, names in imports.items():
        targets = {paths.get(name) or paths.get(name.rpartition(".")[0]) for _, name in names}
        graph[path] = sorted(target for target in targets if target and target != path)
    while True:
        try:
            TopologicalSorter(graph).prepare()
        except CycleError as error:
            cycle = error.args[1][::-1]
            graph[cycle[0]].remove(cycle[1])
            yield " -> ".join(cycle)
        else:
            return


def loaded_modules(*names: str, then: str = "pass") -> list[str]:
    """Return the modules that a new interpreter has after importing `names` and running `then`."""
    code = f"import sys, {', '.join(names)}; {then}; print(*sys.modules)"
    return subprocess.check_output([sys.executable, "-c", code], text=True).split()


def test_imports_follow_the_layers() -> None:
    violations = [text for item in source_imports().items() for text in find_violations(*item)]
    assert not violations, "\n".join(violations)


def test_there_are_no_import_cycles() -> None:
    cycles = list(find_cycles(source_imports()))
    assert not cycles, "\n".join(cycles)


def test_listed_files_and_subjects_exist() -> None:
    assert PURE - parse_sources().keys() == set()
    assert {file.parent.name for file in HEARTH.glob("actions/*/*.py")} == set(SUBJECTS)


def test_every_module_has_a_docstring() -> None:
    sources = parse_sources().items()
    assert [path for path, tree in sources if tree.body and not ast.get_docstring(tree)] == []


@pytest.mark.parametrize(
    "source",
    [
        "import hearth.core.a",
        "from hearth.core import a",
        "def f():\n    from hearth.core.a import A",
        "if TYPE_CHECKING:\n    from hearth.core.a import A",
    ],
)
def test_cycles_are_found(source: str) -> None:
    imports: dict[str, Imports] = {"core/a.py": [(1, "hearth.core.b.B")], "core/b/__init__.py": []}
    assert list(find_cycles(imports)) == []
    imports["core/b/__init__.py"] = find_imports(ast.parse(source))
    assert list(find_cycles(imports)) == ["core/a.py -> core/b/__init__.py -> core/a.py"]


@pytest.mark.parametrize(
    ("path", "source"),
    [
        ("core/ids.py", "import time"),
        ("core/ids.py", "from random import randbytes"),
        ("core/ids.py", "def f():\n    import asyncio"),
        ("core/ids.py", "import os.path"),
        ("core/ids.py", "import aiohttp"),
        ("core/ids.py", "from hearth.util.clock import Clock"),
        ("core/ids.py", "from hearth import actions"),
        ("core/ids.py", "from . import wire"),
        ("runtime/dispatch.py", "from hearth.store.messages import log"),
        ("runtime/dispatch.py", "import hearth.net.rest.app"),
        ("runtime/dispatch.py", "import hearth.actions.messages.pins"),
        ("runtime/dispatch.py", "import tests.support.paths"),
        ("store/messages/log.py", "from hearth.runtime.runtime import Runtime"),
        ("net/rest/app.py", "from hearth.store import messages"),
        ("net/gateway/hub.py", "import hearth.sfu"),
        ("net/gateway/session.py", "import time"),
        ("net/gateway/session.py", "from hearth.util.clock import Clock"),
        ("util/tasks.py", "from hearth.core import ids"),
        ("actions/messages/pins.py", "from hearth.actions.guilds import audit_log"),
        ("actions/messages/files/assets.py", "from hearth.actions import voice"),
        ("actions/voice/calls.py", "from hearth.actions.users.auth import login"),
        ("unlisted/module.py", ""),
    ],
)
def test_forbidden_imports_are_found(path: str, source: str) -> None:
    assert len(list(find_violations(path, find_imports(ast.parse(source))))) == 1


@pytest.mark.parametrize(
    ("path", "source"),
    [
        ("core/ids.py", "import msgspec, re\nfrom urllib.parse import quote"),
        ("runtime/dispatch.py", "import asyncio, hearth.util.tasks\nfrom hearth.core import ids"),
        ("net/gateway/session.py", "import struct\nfrom hearth.core import ids"),
        ("net/gateway/hub.py", "import aiohttp, hearth.runtime.runtime, time"),
        ("server/run.py", "import hearth.store.messages\nfrom hearth import __version__"),
    ],
)
def test_allowed_imports_are_accepted(path: str, source: str) -> None:
    assert list(find_violations(path, find_imports(ast.parse(source)))) == []


def test_short_commands_import_few_modules() -> None:
    """Commands that ask a running server must answer as fast as a shell prompt."""
    loaded = loaded_modules("hearth.cli", then="dict(hearth.cli.main.commands)")
    assert "hearth.commands.admin.client" in loaded
    heavy = {"aiohttp", "asyncio", "lmdb", "PIL", "hearth.server", "hearth.actions.all"}
    assert [name for name in heavy if find_spec(name) is None] == []
    assert heavy & {*loaded} == set()


def test_one_process_imports_nothing_of_a_cluster() -> None:
    """The default server must not pay for workers, nodes and storage servers."""
    loaded = loaded_modules(
        "hearth.cli", "hearth.commands.serve", "hearth.commands.workers", "hearth.server.run"
    )
    assert "hearth.actions.all" in loaded
    drivers = "psycopg", "acsylla", "redis", "obstore", "pywebpush", "sqlite_utils"
    ours = (
        "hearth.commands.admin",
        "hearth.net.cluster",
        "hearth.net.workers.leader",
        "hearth.net.workers.follower",
        "hearth.store.cassandra",
        "hearth.server.cluster.node",
        "hearth.server.cluster.worker",
        "hearth.server.cluster.tls",
        "hearth.server.cluster.voice",
    )
    assert [name for name in ours if find_spec(name) is None] == []
    unused = *drivers, *ours
    assert [name for name in loaded if name.startswith(unused)] == []
