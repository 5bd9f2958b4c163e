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

MARKER = "low_thresholds"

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


@pytest.mark.parametrize("in_actions", [True, False], ids=["actions", "others"])
def test_marked_tests_pass(in_actions: bool) -> None:
    files = [
        str(file)
        for file in sorted(ROOT.glob("tests/**/test_*.py"))
        if file.is_relative_to(ROOT / "tests/actions") == in_actions
        and f"mark.{MARKER}" in file.read_text()
    ]
    command = sys.executable, "-m", "pytest", "-q", "--tb=short", "-m", MARKER, *files
    env = {SWITCH: "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": ""}
    with TemporaryDirectory() as directory:  # Below `tmp_path`, sockets' paths would be too long.
        status, output = run_program(Path(directory), *command, **env)
    assert status == 0, f"To repeat a failure, run its test with {SWITCH}=1.\n{output}"
