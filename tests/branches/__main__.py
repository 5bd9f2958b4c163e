"""Run tests, and list the branches of changed server code that none of them enters."""

# coverage.py saves its data at exit, but many tests kill their servers. Probes write to a shared
# memory map at once, and slow down only the files in question.

import argparse
import os
import sys
import tempfile
from pathlib import Path
from types import CodeType

import pytest

from tests.branches.changes import all_lines, changed_lines
from tests.branches.probes import Branch, find_missed, instrument
from tests.mutation.switches import install, write_build
from tests.support.paths import SITECUSTOMIZE_DIR


def parse_options() -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser(prog="make coverage", description=__doc__)
    add = parser.add_argument
    add("--base", default="main", help="the commit to compare with (default: main)")
    add("--path", type=Path, action="append", help="report all of this file or directory instead")
    add("tests", nargs="*", help="the arguments for pytest, after --")
    return parser.parse_args()


def build(directory: Path, sources: list[Path]) -> list[Branch]:
    """Write the instrumented modules into `directory`, and return all branches."""
    branches: list[Branch] = []
    modules: dict[str, CodeType] = {}
    for path in sources:
        name = str(path.resolve())
        modules[name] = compile(instrument(str(path), path.read_text(), branches), name, "exec")
    write_build(directory, modules, len(branches))
    return branches


def main(options: argparse.Namespace, directory: Path) -> int:
    """Print the report, and return pytest's exit code."""
    lines = all_lines(options.path) if options.path else changed_lines(options.base)
    branches = build(directory, sorted(lines))
    wanted = {branch for branch in branches if branch.lines & lines[Path(branch.path)]}
    if not wanted:
        print("There are no branches to check. Set BASE to an earlier commit, or name PATHS.")
        return 0
    switches = install(directory)
    os.environ.update(MUTATION_BUILD=str(directory), PYTHONPATH=str(SITECUSTOMIZE_DIR))
    code = pytest.main(["-q", *options.tests])
    if code not in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED):
        return code
    missed = [branch for branch in find_missed(branches, {*switches.tripped()}) if branch in wanted]
    print()
    for branch in sorted(missed, key=lambda branch: (branch.path, branch.line)):
        print(branch)
    print(f"Branches that these tests never enter: {len(missed)}")
    return code


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as temporary:
        sys.exit(main(parse_options(), Path(temporary)))
