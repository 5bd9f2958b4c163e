"""Pytest hooks for all tests. Fixtures are in the conftest.py of each folder."""

import gc
import os
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal.conjecture import providers

from tests.support import ast_workaround, fork_server
from tests.support.requirements import missing
from tests.support.sizes import SOAK
from tests.support.thresholds import lowering

if TYPE_CHECKING:
    from tests.support.lived_in.server import LivedInServer
    from tests.support.services.s3 import S3Server
    from tests.support.services.seaweedfs import SeaweedServer

# Failed assertions in these helpers show their values, as those in tests do.
pytest.register_assert_rewrite(
    *(f"tests.support.{level}" for level in ("actions", "contract", "e2e", "integration")),
    "tests.support.lifecycle_walk",
)
lowering.install()
ast_workaround.enable()
fork_server.enable()
# Backups and restores would wait for the writes of all other tests and builds.
os.sync = lambda: None
# Every server of a test inherits this, whichever way it starts. A test of previews turns them on.
os.environ["HEARTH_PREVIEWS_ENABLED"] = "false"
# On a busy machine, a bot can need more than 3 seconds for its answer.
os.environ["HEARTH_INTERACTIONS_ANSWER_SECONDS"] = "60"

# By default, Hypothesis fails a test whose example takes 200 ms.
settings.register_profile(
    "hearth", deadline=None, derandomize=not SOAK, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile("hearth")
if not SOAK:
    # It also draws constants from all loaded modules. Parsing those takes seconds, and makes the
    # examples depend on which tests ran before.
    pytest.MonkeyPatch().setattr(providers, "is_local_module_file", lambda _: False)


@pytest.fixture(scope="session")
def s3(tmp_path_factory: pytest.TempPathFactory) -> Iterator["S3Server"]:
    """Start an S3 server for all tests of this process that need one."""
    from tests.support.services.s3 import S3Server

    running = S3Server(tmp_path_factory.mktemp("s3"))
    yield running
    running.kill()


@pytest.fixture(scope="session")
def weed(tmp_path_factory: pytest.TempPathFactory) -> Iterator["SeaweedServer"]:
    """Start an S3 server that has CORS, for all tests of this process that need one."""
    from tests.support.services.seaweedfs import PROGRAM, SeaweedServer

    if not PROGRAM.exists():
        missing("SeaweedFS")
    running = SeaweedServer(tmp_path_factory.mktemp("weed"))
    yield running
    running.kill()


@pytest.fixture
def lived_in_server(tmp_path: Path) -> Iterator["LivedInServer"]:
    """Start a server on its own copy of the small lived-in data."""
    from tests.support.lived_in.cache import copy_lived_in
    from tests.support.lived_in.server import LivedInServer

    copy_lived_in(tmp_path / "data")
    running = LivedInServer(tmp_path / "data").start()
    yield running
    if running.process is not None:
        assert running.stop() == 0


def pytest_configure(config: pytest.Config) -> None:
    """Give each test process its own session, because Linux shares the CPU between sessions.

    Backups and imports run at a low priority. The tests of other processes would starve them.
    """
    if hasattr(config, "workerinput"):
        os.setsid()


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Keep the garbage collector off modules and collected tests. Each pass would take 0.3 s."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.collect()
        gc.freeze()
        gc.enable()


@pytest.fixture(autouse=True)
def forget_clock_corrections() -> None:
    """Keep one test's corrected clock from changing the times of the next test's IDs."""
    from hearth.core.ids import set_corrections  # Only after `lowering.install`.

    set_corrections(())


@pytest.fixture(autouse=True)
def ignore_loop_shares(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep the machine's speed from changing the order of concurrent calls in this process."""
    from hearth.util import fair_queue  # Only after `lowering.install`.

    monkeypatch.setattr(fair_queue, "MAX_LOOP_SHARE_S", float("inf"))
