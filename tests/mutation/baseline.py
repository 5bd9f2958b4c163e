"""The cached run without mutants, which records branch coverage and what each test trips."""

import hashlib
import json
import sys
from collections import defaultdict
from pathlib import Path

from tests.mutation.guards import FOLDERS, PERMISSION_RULES, Mutant
from tests.mutation.runner import Runner, branch_coverage

CACHE = Path(".cache/mutation")
TESTS = (
    "actions/**/test_*.py",
    "unit/bots/test_commands.py",
    "unit/guilds/test_*.py",
    "integration/rest/test_operations.py",
    "integration/guilds/test_*.py",
    "integration/bots/test_interactions.py",
    "integration/gateway/test_identify.py",
    "integration/gateway/test_member_chunks.py",
    "integration/messages/test_dms.py",
    "integration/messages/test_messages.py",
    "integration/messages/files/test_attachments.py",
    "integration/gateway/test_overload.py",
    "integration/oauth/test_*.py",
    "integration/users/test_users.py",
    "integration/users/auth/test_*.py",
    "integration/voice/test_placement.py",
    "integration/voice/test_voice_states.py",
    "integration/workers/test_replica_reads.py",
)
"""The tests that may catch a mutant: those that reach many guards for their CPU time."""


def default_test_files() -> list[Path]:
    """Return the files of `TESTS`."""
    return [file for pattern in TESTS for file in sorted(Path("tests").glob(pattern))]


def _digest(*files: Path) -> str:
    return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()


def find_tripping_tests(
    runner: Runner, mutants: list[Mutant], sources: list[Path], *, reuse: bool
) -> dict[str, list[str]]:
    """Return the tests that trip each mutant, quickest first. Exit if a test fails."""
    shared = _digest(*sources, *sorted(Path("tests/support/actions").rglob("*.py")))
    tests: list[tuple[float, str, list[str]]] = []
    failed: list[str] = []
    for file in default_test_files():
        cached, own = CACHE / file.with_suffix(".json"), _digest(file)
        record = json.loads(cached.read_text()) if cached.exists() else {}
        if record.get("own") != own or not (reuse or record["shared"] == shared):
            print(f"Recording {file}", flush=True)
            cached.parent.mkdir(parents=True, exist_ok=True)
            results = runner.run([str(file)], coverage_file=cached.with_suffix(".coverage"))
            if any(result["failed"] for result in results.values()):
                print(runner.log.read_text())
                failed.append(str(file))
                continue
            rows = [
                (result["seconds"], test, [mutants[number].key for number in result["tripped"]])
                for test, result in results.items()
            ]
            record = {"own": own, "shared": shared, "tests": rows}
            cached.write_text(json.dumps(record))
        tests += map(tuple, record["tests"])
    if failed:
        sys.exit(f"Tests fail without any mutant. Fix them first: {' '.join(failed)}")
    tripping: dict[str, list[str]] = defaultdict(list)
    for _, test, keys in sorted(tests):
        for key in keys:
            tripping[key].append(test)
    return tripping


def run_tripping_tests(
    runner: Runner, mutants: list[Mutant], tests: list[str]
) -> dict[str, list[str]]:
    """Like `find_tripping_tests`, but for pytest's arguments, and without cache or coverage."""
    results = runner.run(tests)
    if any(result["failed"] for result in results.values()):
        sys.exit(f"{runner.log.read_text()}\nTests fail without any mutant. Fix them first.")
    tripping: dict[str, list[str]] = defaultdict(list)
    for test in sorted(results, key=lambda test: results[test]["seconds"]):
        for number in results[test]["tripped"]:
            tripping[mutants[number].key].append(test)
    return tripping


def print_branch_coverage(sources: list[Path]) -> None:
    """Print the share of branches that the tests take, not counting the servers that they start."""
    coverage = branch_coverage(None)
    recorded = [str(CACHE / file.with_suffix(".coverage")) for file in default_test_files()]
    coverage.combine(recorded, keep=True)
    groups = {**{folder: folder for folder in FOLDERS}, "the permission rules": PERMISSION_RULES}
    for name, prefix in groups.items():
        paths = [path for path in map(str, sources) if path.startswith(prefix)]
        exits = [pair for path in paths for pair in coverage.branch_stats(path).values()]
        total, taken = map(sum, zip(*exits, strict=True))
        print(f"Branch coverage of {name}: {taken} of {total} ({taken / total:.1%})")
