"""The tests with the marker `low_thresholds` also pass when every size threshold is lowered.

They run in a process of their own, because thresholds are lowered when the code is imported.
"""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.support.paths import ROOT
from tests.support.pytest_project import run_program
from tests.support.thresholds.lowering import SWITCH
from tests.support.thresholds.table import FEW, FEW_BYTES
from tests.support.variants import rotating

MARKER = "low_thresholds"
HEAVY_MARKER = "low_thresholds(heavy=True)"

pytestmark = pytest.mark.timeout(600)

USES = """
import inspect
from hearth.actions.imports.claims import reassign_messages
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.files import scrub
print(reassign_messages.PAGE_SIZE)
print(inspect.signature(CassandraConnection.pages).parameters["size"].default)
print(scrub._CHUNK_BYTES)
"""
"""Prints a threshold that is imported, one that is a default argument, and a private one."""


def test_the_switch_reaches_each_use_in_a_fork_and_in_a_new_process(tmp_path: Path) -> None:
    program = f"""
import os, sys
from tests.support import fork_server
for _ in "new process", "fork":
    process = fork_server.start([], dict(os.environ), sys.stderr, program={USES!r})
    print(process.stdout.read())
    fork_server.enable()
"""
    _, output = run_program(tmp_path, sys.executable, "-c", program, **{SWITCH: "1"})
    assert output.split() == [str(FEW), str(FEW), str(FEW_BYTES)] * 2


@pytest.mark.parametrize("part", ["actions", "others", rotating("heavy")])
def test_marked_tests_pass(part: str) -> None:
    marker = HEAVY_MARKER if part == "heavy" else MARKER
    files = sorted(ROOT.glob("tests/**/test_*.py"))
    if part != "heavy":
        actions = ROOT / "tests/actions"
        files = [file for file in files if file.is_relative_to(actions) == (part == "actions")]
    marked = [str(file) for file in files if f"mark.{marker}" in file.read_text()]
    selection = marker if part == "heavy" else f"{MARKER} and not {HEAVY_MARKER}"
    command = sys.executable, "-m", "pytest", "-q", "--tb=short", "-m", selection, *marked
    env = {SWITCH: "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": ""}
    with TemporaryDirectory() as directory:  # Below `tmp_path`, sockets' paths would be too long.
        status, output = run_program(Path(directory), *command, **env)
    assert status == 0, f"To repeat a failure, run its test with {SWITCH}=1.\n{output}"
