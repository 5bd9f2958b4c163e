"""Import directions between layers, and rules for pure files."""

import ast
import subprocess
import sys
import tokenize
from importlib.util import find_spec

import pytest

from tests.support.paths import ROOT

HEARTH = ROOT / "hearth"
FILES = {
    file.relative_to(HEARTH).as_posix(): file
    for file in sorted(HEARTH.rglob("*.py"))
    if "node_modules" not in file.parts
}

# Modules of Hearth that each layer can import besides itself and edge. The layer core cannot import
# edge either.
FLOORS = {
    "core": set(),
    "edge": set(),
    "world": {"core"},
    "actions": {"core", "world"},
    "store": {"core"},
    "sfu": {"core"},
    "net": {"core", "world", "actions"},
    "server": {"core", "world", "actions", "store", "sfu", "net", "config"},
    "commands": {"core", "world", "actions", "store", "sfu", "net", "config", "server"},
    "cli": {"core", "world", "actions", "store", "sfu", "net", "config", "server", "commands"},
    "config": set(),
    "__init__": set(),
    "__main__": {"cli"},
}

# Subjects of actions/. Each may import only from those before it.
SUBJECTS = ("messages", "voice", "threads", "guilds", "people", "webhooks", "community",
            "bots", "oauth", "notifications", "moderation", "operator", "imports",
            "console")  # fmt: skip

# Pure files outside core, which follow the rules of core.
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

# Pure files get time and randomness as arguments, and do no I/O or logging.
NOT_PURE = {
    "asyncio", "http", "io", "logging", "multiprocessing", "os", "pathlib", "queue", "random",
    "secrets", "select", "selectors", "shutil", "signal", "socket", "sqlite3", "ssl", "subprocess",
    "tempfile", "threading", "time", "urllib", "uuid",
}  # fmt: skip


# Pure functions of modules that are not pure as a whole.
PURE_PARTS = {"urllib.parse", "re2", "regex", "idna"}


def floor(path: str) -> str:
    """Return the layer of a file: its top folder, or its own name at the top."""
    return path.partition("/")[0].removesuffix(".py")


def subject(path: str) -> str:
    """Return the subject that a path in actions/ belongs to, or nothing."""
    parts = path.split("/")
    return parts[1] if parts[0] == "actions" and len(parts) > 1 and parts[1] in SUBJECTS else ""


def follows(importer: str, imported: str) -> bool:
    """Return whether one subject may import the other."""
    if not importer or not imported:
        return True
    return SUBJECTS.index(imported) <= SUBJECTS.index(importer)


def imports(source: str, path: str) -> list[tuple[int, str]]:
    """Return the line and full name of every imported module, wherever the import is in
    the file.
    """
    found: list[tuple[int, str]] = []
    for node in ast.walk(ast.parse(source, path)):
        if isinstance(node, ast.Import):
            found += [(node.lineno, alias.name) for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            if node.level:
                found.append((node.lineno, "." * node.level))
            elif node.module == "hearth":
                found += [(node.lineno, f"hearth.{alias.name}") for alias in node.names]
            else:
                found.append((node.lineno, node.module or ""))
    return found


def faults(source: str, path: str) -> list[str]:
    """Return every import that the layer of a file forbids."""
    own = floor(path)
    pure = own == "core" or path in PURE
    may = FLOORS.get(own)
    if may is None:
        return [f"{path}: the plan of the house has no floor {own}"]
    said: list[str] = []
    for line, name in imports(source, path):
        top, _, rest = name.partition(".")
        if not top:
            said.append(f"{path}:{line}: relative import")
        elif top == "hearth":
            other = rest.partition(".")[0]
            allowed = may | {own, "__version__"} | (set() if pure else {"edge"})
            if other not in allowed:
                said.append(f"{path}:{line}: {own} imports {other}")
            elif not follows(subject(path), subject(rest.replace(".", "/"))):
                said.append(f"{path}:{line}: {subject(path)} imports {rest}")
        elif (
            pure
            and name not in PURE_PARTS
            and (top in NOT_PURE or (top not in sys.stdlib_module_names and top != "msgspec"))
        ):
            said.append(f"{path}:{line}: a pure file imports {name}")
    return said


def test_imports_follow_the_layers():
    found = [each for path, file in FILES.items() for each in faults(file.read_text("utf-8"), path)]
    assert not found, "\n".join(found)


def circle(folder: str) -> list[str]:
    """Return files of a folder that import each other in a circle, also for types only."""
    names = {f"hearth.{path[:-3].replace('/', '.')}": path for path in FILES if folder in path}
    left = {
        path: {
            names[name]
            for _, name in imports(FILES[path].read_text(encoding="utf-8"), path)
            if names.get(name, path) != path
        }
        for path in names.values()
    }
    while free := [path for path, needs in left.items() if not needs & left.keys()]:
        for path in free:
            del left[path]
    return sorted(left)


@pytest.mark.parametrize("folder", ["sfu/", "net/voice/"])
def test_files_do_not_import_each_other_in_a_circle(folder: str):
    assert circle(folder) == []


def has_docstring(path: str) -> bool:
    with FILES[path].open(encoding="utf-8") as file:
        tokens = tokenize.generate_tokens(file.readline)
        first = next(token for token in tokens if token.type not in (tokenize.COMMENT, tokenize.NL))
    return first.type == tokenize.STRING and bool(ast.get_docstring(ast.parse(first.string)))


def test_each_file_opens_with_one_sentence():
    bare = [path for path, file in FILES.items() if file.stat().st_size and not has_docstring(path)]
    assert not bare, f"say in one sentence what these files do: {bare}"


@pytest.mark.parametrize(
    ("path", "source"),
    [
        ("core/ids.py", "import time"),
        ("core/ids.py", "from random import randbytes"),
        ("core/ids.py", "def f():\n    import asyncio"),
        ("core/ids.py", "import os.path"),
        ("core/ids.py", "import aiohttp"),
        ("core/ids.py", "from hearth.util.clock import SystemClock as Clock"),
        ("core/ids.py", "from hearth import actions"),
        ("core/ids.py", "from . import wire"),
        ("runtime/dispatch.py", "from hearth.store.memory import MessageLog"),
        ("runtime/dispatch.py", "import hearth.net.rest.app"),
        ("tests/support/memory_stores.py", "from hearth.runtime.runtime import Runtime as World"),
        ("net/rest/app.py", "from tests.support import memory_stores as memory"),
        ("net/gateway/hub.py", "import hearth.sfu"),
        ("net/gateway/websocket/frames.py", "import time"),
        ("net/gateway/session.py", "from hearth.util.clock import SystemClock as Clock"),
        ("util/tasks.py", "from hearth.core.ids import Ids"),
        ("runtime/dispatch.py", "import hearth.actions.messages.pins"),
        ("actions/messages/pins.py", "from hearth.actions.guilds.audit import note"),
        ("actions/voice/calls.py", "from hearth.actions.users import users"),
        ("cellar/wine.py", ""),
    ],
)
def test_forbidden_imports_are_found(path: str, source: str):
    assert len(faults(source, path)) == 1


@pytest.mark.parametrize(
    ("path", "source"),
    [
        ("core/ids.py", "import msgspec\nimport re\nfrom hearth.core.wire import x"),
        (
            "runtime/dispatch.py",
            "import asyncio\nfrom hearth.core import ids\nimport hearth.util.tasks",
        ),
        ("net/gateway/websocket/frames.py", "import struct\nfrom hearth.core.wire import x"),
        ("net/gateway/hub.py", "import hearth.runtime.runtime\nimport time\nimport aiohttp"),
        (
            "server/bootstrap.py",
            "import tests.support.memory_stores\nfrom hearth import __version__",
        ),
    ],
)
def test_allowed_imports_are_accepted(path: str, source: str):
    assert faults(source, path) == []


def test_listed_files_and_subjects_exist() -> None:
    paths = [*PURE, *(f"actions/{name}/__init__.py" for name in SUBJECTS)]
    assert [path for path in paths if not (HEARTH / path).exists()] == []


def test_short_commands_import_few_modules() -> None:
    """Commands that ask a running server must answer as fast as a shell prompt."""
    code = "import sys, hearth.cli; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    assert "hearth.commands.admin.client" in loaded
    heavy = {"aiohttp", "asyncio", "lmdb", "PIL", "hearth.server", "hearth.actions.all"}
    assert [name for name in heavy if find_spec(name) is None] == []
    assert heavy & {*loaded} == set()


def test_one_process_imports_nothing_of_a_cluster() -> None:
    """The default server must not pay for workers, nodes and storage servers."""
    code = "import sys, hearth.cli, hearth.commands.workers, hearth.server.run; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", code], text=True).split()
    assert "hearth.actions.all" in loaded
    drivers = "psycopg", "acsylla", "redis", "obstore", "pywebpush", "sqlite_utils"
    ours = (
        "hearth.net.cluster",
        "hearth.net.workers.leader",
        "hearth.net.workers.follower",
        "hearth.store.cassandra",
        "hearth.server.cluster.node",
        "hearth.server.cluster.worker",
        "hearth.server.cluster.jobs",
        "hearth.server.cluster.tls",
        "hearth.server.cluster.voice",
    )
    assert [name for name in ours if find_spec(name) is None] == []
    unused = *drivers, *ours
    assert [each for each in loaded if each.startswith(unused)] == []
