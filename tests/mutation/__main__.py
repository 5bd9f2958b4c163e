"""Weaken a seeded sample of guards, one at a time, and report those that no test catches."""

# mutmut skips decorated functions, and therefore every operation. Cosmic Ray edits the source files
# and starts the same test command for every mutant.

import argparse
import random
import sys
import tempfile
from pathlib import Path

from tests.mutation.baseline import find_tripping_tests, print_branch_coverage
from tests.mutation.guards import FOLDERS, PERMISSION_RULES, Mutant, instrument
from tests.mutation.runner import Runner
from tests.mutation.switches import write_build

BATCHES = slice(3), slice(3, 40), slice(40, None)
"""Most mutants fail at once, so collecting all of their tests would take longer than the run."""


def parse_options() -> argparse.Namespace:
    """Parse the command line."""
    parser = argparse.ArgumentParser(prog="make mutate", description=__doc__)
    add = parser.add_argument
    add("--seed", type=int, default=random.randrange(10**6), help="default: a new one")
    add("--count", type=int, default=60, help="the sample size (default: 60)")
    add("--match", default="", help="draw only mutants whose description contains this text")
    add("--untripped", action="store_true", help="list all mutants that no test trips instead")
    add("--reuse", action="store_true", help="keep the recording although sources have changed")
    return parser.parse_args()


def build(directory: Path, sources: list[Path]) -> list[Mutant]:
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


def main(options: argparse.Namespace, directory: Path) -> None:
    """Record the baseline, run the sample, and print the report."""
    sources = sorted(path for folder in FOLDERS for path in Path(folder).rglob("*.py"))
    sources += map(Path, PERMISSION_RULES)
    mutants = build(directory, sources)
    matching = [mutant for mutant in mutants if options.match in str(mutant)]
    if not matching:
        sys.exit(f"No mutant matches {options.match!r}. Try a file or function name.")
    runner = Runner(directory)
    tripping = find_tripping_tests(runner, mutants, sources, reuse=options.reuse)
    if not options.reuse:  # The recorded line numbers may be out of date.
        print_branch_coverage(sources)
    untripped = [mutant for mutant in matching if not tripping[mutant.key]]
    print(f"The tests trip {len(matching) - len(untripped)} of {len(matching)} mutants.")
    if options.untripped:
        print(*untripped, sep="\n")
        return
    sample = random.Random(options.seed).sample(matching, min(options.count, len(matching)))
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
