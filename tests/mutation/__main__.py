"""Weaken guards or drop clauses, one at a time, and report those that no test catches."""

# mutmut skips decorated functions, and therefore every operation. Cosmic Ray edits the source files
# and starts the same test command for every mutant.

import argparse
import ast
import random
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from tests.branches.changes import all_lines, changed_lines
from tests.mutation import clauses, guards
from tests.mutation.baseline import (
    default_test_files,
    find_tripping_tests,
    print_branch_coverage,
    run_tripping_tests,
)
from tests.mutation.guards import FOLDERS, PERMISSION_RULES, Mutant
from tests.mutation.runner import Runner
from tests.mutation.switches import write_build

BATCHES = slice(3), slice(3, 40), slice(40, None)
"""Most mutants fail at once, so collecting all of their tests would take longer than the run."""


def parse_options() -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser(prog="make mutate", description=__doc__)
    add = parser.add_argument
    add("--file", type=Path, action="append", help="drop each clause of this file or directory")
    add("--base", help="drop each clause that has changed since this commit")
    add("--tests", nargs="+", action="extend", help="the tests to run with --file or --base")
    add("--seed", type=int, default=random.randrange(10**6), help="default: a new one")
    add("--count", type=int, help="the sample size (default: 60 guards, or all clauses)")
    add("--match", default="", help="draw only mutants whose description contains this text")
    add("--untripped", action="store_true", help="list all mutants that no test trips instead")
    add("--reuse", action="store_true", help="keep the recording although sources have changed")
    return parser.parse_args()


def build(
    directory: Path, sources: list[Path], instrument: Callable[..., ast.Module]
) -> list[Mutant]:
    """Write the instrumented modules into `directory`, and return all mutants."""
    mutants: list[Mutant] = []
    trees = {
        str(path.resolve()): instrument(str(path), path.read_text(), mutants) for path in sources
    }
    modules = {name: compile(tree, name, "exec") for name, tree in trees.items()}
    write_build(directory, modules, len(mutants))
    return mutants


def is_caught(runner: Runner, number: int, tests: list[str]) -> bool:
    """Return whether one of the tests fails with a mutant, and passes without it."""
    for batch in filter(None, (tests[part] for part in BATCHES)):
        results = runner.run(["-x", "--timeout=60", *sorted(batch)], active=number)
        if failed := [test for test, result in results.items() if result["failed"]]:
            if not any(result["failed"] for result in runner.run(failed).values()):
                return True
            print(f"Ignoring {failed[0]}, which also fails alone without the mutant")
            return is_caught(runner, number, [test for test in tests if test not in failed])
    return False


def select_lines(options: argparse.Namespace) -> dict[Path, set[int]]:
    """Return the lines whose clauses `--file` and `--base` select."""
    if not options.base:
        return all_lines(options.file)
    changed = changed_lines(options.base)
    files = all_lines(options.file) if options.file else changed
    return {path: lines for path, lines in changed.items() if path in files}


def main(options: argparse.Namespace, directory: Path) -> None:
    """Record the baseline, run the sample, and print the report."""
    drops_clauses = bool(options.file or options.base)
    if drops_clauses:
        lines = select_lines(options)
        sources = sorted(lines)
        mutants = build(directory, sources, clauses.instrument)
        selected = [mutant for mutant in mutants if mutant.line in lines[Path(mutant.path)]]
    else:
        sources = sorted(path for folder in FOLDERS for path in Path(folder).rglob("*.py"))
        sources += map(Path, PERMISSION_RULES)
        selected = mutants = build(directory, sources, guards.instrument)
    matching = [mutant for mutant in selected if options.match in str(mutant)]
    if not matching:
        sys.exit("No mutant matches. Try another file or function name.")
    runner = Runner(directory)
    if drops_clauses:
        tests = options.tests or [str(file) for file in default_test_files()]
        tripping = run_tripping_tests(runner, mutants, tests)
    else:
        tripping = find_tripping_tests(runner, mutants, sources, reuse=options.reuse)
        if not options.reuse:  # The recorded line numbers may be out of date.
            print_branch_coverage(sources)
    untripped = [mutant for mutant in matching if not tripping[mutant.key]]
    print(f"The tests trip {len(matching) - len(untripped)} of {len(matching)} mutants.")
    if options.untripped:
        print(*untripped, sep="\n")
        return
    count = options.count or (len(matching) if drops_clauses else 60)
    sample = random.Random(options.seed).sample(matching, min(count, len(matching)))
    print(f"Running the sample of --seed {options.seed}.", flush=True)
    caught = 0
    for mutant in sorted(sample):
        tests = tripping[mutant.key]
        if is_caught(runner, mutants.index(mutant), tests):
            caught += 1
            print(f"caught   {mutant}", flush=True)
        else:
            print(f"SURVIVED {mutant} (tests that trip it: {len(tests)})", flush=True)
    print(f"The tests caught {caught} of {len(sample)} mutants with --seed {options.seed}.")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as temporary:
        main(parse_options(), Path(temporary))
