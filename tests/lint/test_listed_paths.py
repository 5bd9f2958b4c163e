"""The test files that pytest plugins and benchmarks list by path exist."""

import re

from tests.support.paths import ROOT


def test_listed_test_files_exist() -> None:
    """A stale path fails silently: the file would just lose its PostgreSQL run, for example."""
    files = [*ROOT.glob("tests/**/conftest.py"), *ROOT.glob("perf/scenarios/**/*.py")]
    files += [ROOT / "tests/support/tiers.py", ROOT / "tests/support/scheduling.py"]
    paths = {path for file in files for path in re.findall(r'"(tests/[\w/.]+)', file.read_text())}
    assert paths
    assert sorted(path for path in paths if not (ROOT / path).exists()) == []
