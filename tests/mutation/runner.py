"""Runs tests in forks of a process that has already imported the instrumented server."""

import gc
import importlib
import json
import multiprocessing
import os
import re
import sys
from pathlib import Path
from typing import TypedDict

import pytest
from coverage import Coverage

from tests.mutation.guards import FOLDERS, PERMISSION_RULES
from tests.mutation.switches import install
from tests.support import fork_server, sizes
from tests.support.paths import SITECUSTOMIZE_DIR

_EXPENSIVE_VARIANT = re.compile(r"\[.*(postgres|cassandra|seaweedfs|valkey|cluster|one worker)")
_CLUSTER_FILE = re.compile(r"^tests/actions/(runtime/|.*(handover|partitioned))")
"""Files whose cluster variants reach guards that a single leader doesn't."""

_PRELOADED = "hearth.actions.all", "hearth.server.run", "hypothesis", "psycopg", "webauthn"
_OPTIONS = "-q", "--tb=short", "--assert=plain", "-p", "no:cacheprovider"


class Result(TypedDict):
    """The outcome of one test."""

    failed: bool
    seconds: float
    tripped: list[int]


def branch_coverage(data_file: Path | None) -> Coverage:
    """Return a coverage.py session for the mutated modules."""
    include = [*(f"{folder}/*" for folder in FOLDERS), *PERMISSION_RULES]
    return Coverage(data_file, branch=True, include=include, config_file=False)


class Runner:
    """The warm process. In each fork, it is also the pytest plugin that collects the results."""

    def __init__(self, build: Path) -> None:
        self.log = build / "pytest.log"
        self._build = build
        self._switches = install(build)
        self._active: int | None = None
        self._results: dict[str, Result] = {}
        os.environ.update(MUTATION_BUILD=str(build), PYTHONPATH=str(SITECUSTOMIZE_DIR))
        sizes.FULL_MATRIX = True  # `_is_cheap` chooses among the variants.
        for name in _PRELOADED:
            importlib.import_module(name)
        importlib.import_module("tests.support.memory_metadata").new_database()
        # The first command starts the fork server, which all runs then share.
        fork_server.enable()
        with self.log.open("wb") as log:
            fork_server.start(["--help"], dict(os.environ), log, stdout=log).wait()
        gc.freeze()

    def run(
        self, args: list[str], *, active: int | None = None, coverage_file: Path | None = None
    ) -> dict[str, Result]:
        """Run pytest with one mutant or none, and return the results by test ID."""
        self._active = active
        self._switches.reset(active)
        fork = multiprocessing.get_context("fork").Process(
            target=self._run_in_fork, args=(args, coverage_file)
        )
        fork.start()
        fork.join()
        if fork.exitcode:
            sys.exit(f"{self.log.read_text()}\npytest could not run {' '.join(args)}.")
        return json.loads((self._build / "results").read_text())

    def _run_in_fork(self, args: list[str], coverage_file: Path | None) -> None:
        with self.log.open("wb") as log:
            os.dup2(log.fileno(), sys.stdout.fileno())
            os.dup2(log.fileno(), sys.stderr.fileno())
        self._coverage = branch_coverage(coverage_file) if coverage_file else None
        code = pytest.main([*_OPTIONS, f"--basetemp={self._build}/tmp", *args], plugins=[self])
        if self._coverage:
            self._coverage.stop()
            self._coverage.save()
        (self._build / "results").write_text(json.dumps(self._results))
        sys.stdout.flush()
        codes = pytest.ExitCode
        # A failed test may leave threads behind, which a normal exit would wait for.
        os._exit(code not in (codes.OK, codes.TESTS_FAILED, codes.NO_TESTS_COLLECTED))

    def pytest_collection_modifyitems(self, items: list[pytest.Function]) -> None:
        items[:] = filter(_is_cheap, items)

    def pytest_collection_finish(self) -> None:
        if self._coverage:
            self._coverage.start()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        empty = Result(failed=False, seconds=0, tripped=[])
        result = self._results.setdefault(report.nodeid, empty)
        result["failed"] |= report.failed
        result["seconds"] += report.duration
        if report.when == "teardown":
            result["tripped"] = self._switches.tripped()
            self._switches.reset(self._active)


def _is_cheap(item: pytest.Function) -> bool:
    if any(mark.name == "slow" for mark in getattr(item.function, "pytestmark", ())):
        return False
    variant = _EXPENSIVE_VARIANT.search(item.name)
    return not variant or (variant[1] == "cluster" and bool(_CLUSTER_FILE.match(item.nodeid)))
