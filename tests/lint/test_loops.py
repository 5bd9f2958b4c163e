"""Every endless loop is supervised, unless it has a reason not to be."""

import ast
import re
from collections.abc import Iterator

import pytest

from tests.support.paths import ROOT

HEARTH = ROOT / "hearth"

EXCEPTIONS = {
    "an exception marks the end of its input": [
        "net/gateway/member_lists/sorting.py:run_steps",
        "sfu/transport/dtls.py:_flush",
    ],
    "a failure must end the process": [
        "net/cluster/leadership.py:_repeat",
        "sfu/worker.py:_heartbeat_loop",
    ],
    "it reads one connection, and ends with it": [
        "net/outbound/push/sender.py:_run_process",
        "net/outbound/push/sender_process.py:_handle_requests",
        "server/imports/reader_process.py:_serve",
        "sfu/processes.py:_run_once",
        "sfu/worker.py:serve",
        "store/cache/connection.py:_read_replies",
    ],
    "it serves a queue, catches every error, and must then release its waiters": [
        "net/cluster/bus/subscriber.py:_run_rounds",
        "net/cluster/sessions/journal.py:run",
    ],
    "it only starts supervised loops": [
        "actions/imports/bridge/service.py:run_bridge",
        "server/network/media_addresses.py:run",
    ],
    "the media server must not import the runtime, so it catches every error itself": [
        "sfu/transport/public_address.py:_poll",
    ],
    "it is a thread that waits for signals": ["commands/bot/program.py:_forward"],
}

ENDLESS_HEAD = re.compile(
    r"while (True|1|await \S+\.wait\(\)|not [\w.]*(clos|stop)[\w.()]*):"
    r"|for \w+ in (itertools\.)?(count|cycle)\("
)
FUNCTIONS = ast.FunctionDef, ast.AsyncFunctionDef
LOOPS = ast.While, ast.For, ast.AsyncFor


def descend(node: ast.AST, skipped: tuple[type, ...]) -> Iterator[ast.AST]:
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, skipped):
            yield child
            yield from descend(child, skipped)


def can_finish(loop: ast.AST) -> bool:
    """Return whether a loop can end without an error, as a retry loop does."""
    skipped = *FUNCTIONS, ast.ExceptHandler
    if any(isinstance(node, ast.Return | ast.Yield) for node in descend(loop, skipped)):
        return True
    return any(isinstance(node, ast.Break) for node in descend(loop, skipped + LOOPS))


def find_endless_loops(source: str) -> Iterator[str]:
    """Yield the name of each endless loop's function."""
    if not ENDLESS_HEAD.search(source):
        return
    for function in ast.walk(ast.parse(source)):
        if isinstance(function, FUNCTIONS):
            loops = [node for node in descend(function, FUNCTIONS) if isinstance(node, LOOPS)]
            for loop in loops:
                if ENDLESS_HEAD.match(ast.unparse(loop)) and not can_finish(loop):
                    yield function.name


def test_endless_loops_are_supervised() -> None:
    found = [
        f"{file.relative_to(HEARTH)}:{name}"
        for file in HEARTH.glob("[!w]*/**/*.py")
        for name in find_endless_loops(file.read_text())
    ]
    listed = [place for places in EXCEPTIONS.values() for place in places]
    assert sorted(found) == sorted(listed), "Use `supervise` from hearth/runtime/periodic.py."


@pytest.mark.parametrize(
    ("loop", "is_endless"),
    [
        ("while True: await sleep(1)", True),
        ("while not self._closed: await sleep(1)", True),
        ("while not stop.is_set(): await sleep(1)", True),
        ("while await changed.wait(): work()", True),
        ("for n in itertools.count(): await sleep(1)", True),
        ("while True:\n  for item in items: break", True),
        ("while True:\n  try: work()\n  except OSError: return", True),
        ("while True:\n  try: return work()\n  except OSError: await sleep(1)", False),
        ("while True:\n  if work(): break", False),
        ("while page := await read(): work()", False),
    ],
)
def test_endless_loops_are_found(loop: str, is_endless: bool) -> None:
    assert any(find_endless_loops(f"async def f():\n {loop}")) == is_endless
