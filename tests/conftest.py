"""Pytest hooks for all tests. Fixtures are in the conftest.py of each folder."""

import gc
import os
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pytest
from xdist.scheduler import LoadFileScheduling

from tests import forks
from tests.exclusive import is_exclusive
from tests.requirements import missing

if TYPE_CHECKING:
    from tests.s3_server import S3Server
    from tests.weed import Weed

forks.use()
# Every server of a test inherits this, whichever way it starts. A test of previews turns them on.
os.environ["HEARTH_PREVIEWS_ENABLED"] = "false"
# On a busy machine, a bot can need more than 3 seconds for its answer.
os.environ["HEARTH_INTERACTIONS_ANSWER_SECONDS"] = "60"

MEDIA = (
    "tests/e2e/test_call_view.py",
    "tests/e2e/test_direct.py",
    "tests/e2e/test_firefox.py",
    "tests/e2e/test_turn.py",
    "tests/e2e/test_voice.py",
    "tests/e2e/test_voice_trouble.py",
    "tests/e2e/test_voice_workers.py",
    "tests/sfu/test_browsers.py",
    "tests/sfu/test_networks.py",
)
"""Files that send audio and video in real time. Two of them at once would starve each other."""

LONGEST = (
    "tests/packages",
    "media",
    "tests/doors/test_cassandra_ring.py",
    "tests/e2e/test_without_mouse.py",
    "tests/doors/test_operations.py",
    "tests/e2e/test_screens.py",
    "tests/e2e/test_console.py",
    "tests/doors/test_recovery.py",
    "tests/e2e/test_cluster_rooms.py",
    "tests/doors/test_rollback.py",
    "tests/doors/test_schemathesis.py",
    "tests/conformance/examples",
    "tests/doors/test_cluster_chaos.py",
    "tests/e2e/test_client.py",
    "tests/doors/test_imports.py",
    "tests/e2e/test_notifications.py",
    "tests/doors/test_cluster.py",
    "tests/e2e/test_console_keyboard.py",
    "tests/e2e/test_offline.py",
    "tests/doors/test_bucket_moving.py",
    "tests/doors/test_upgrade_from_earlier.py",
    "tests/doors/test_cluster_sessions.py",
    "tests/doors/test_scheduled_backups.py",
    "tests/doors/test_new_version.py",
    "tests/doors/test_rollback_cassandra.py",
    "tests/e2e/test_claims.py",
    "tests/e2e/test_cluster_hang.py",
    "tests/conformance/voice",
    "tests/e2e/test_update.py",
    "tests/doors/test_cluster_engines.py",
    "tests/e2e/test_console_server.py",
    "tests/e2e/test_console_restore.py",
    "tests/e2e/test_console_notices.py",
    "tests/e2e/test_console_remedies.py",
    "tests/e2e/test_import_screens.py",
    "tests/doors/test_cluster_jobs.py",
    "tests/e2e/test_threads.py",
    "tests/doors/test_cluster_acme.py",
    "tests/e2e/test_bucket.py",
    "tests/doors/test_cassandra.py",
    "tests/contract/test_directory_check.py",
    "tests/doors/test_cluster_standbys.py",
    "tests/e2e/test_habits.py",
    "tests/unit/test_web.py",
    "tests/e2e/test_scenario.py",
    "tests/doors/test_import_discord.py",
    "tests/doors/test_claims_storage.py",
    "tests/e2e/test_moderation.py",
    "tests/e2e/test_cluster_upgrade.py",
    "tests/doors/test_maintenance.py",
    "tests/conformance/discord_py",
    "tests/e2e/test_demo.py",
    "tests/doors/test_service_alerts.py",
    "tests/conformance/discord_js",
    "tests/e2e/test_desk.py",
)
"""The slowest groups, longest first. They start first, so that all workers finish together."""


@pytest.fixture(scope="session")
def s3(tmp_path_factory: pytest.TempPathFactory) -> Iterator["S3Server"]:
    """Start an S3 server for all tests of this process that need one."""
    from tests.s3_server import S3Server

    running = S3Server(tmp_path_factory.mktemp("s3"))
    yield running
    running.kill()


@pytest.fixture(scope="session")
def weed(tmp_path_factory: pytest.TempPathFactory) -> Iterator["Weed"]:
    """Start an S3 server that has CORS, for all tests of this process that need one."""
    from tests.weed import PROGRAM, Weed

    if not PROGRAM.exists():
        missing("SeaweedFS")
    running = Weed(tmp_path_factory.mktemp("weed"))
    yield running
    running.kill()


def group(nodeid: str) -> str:
    """Return the group of tests that one process runs: a file, whose tests share a server.

    All tests of a client library form one group, because their API calls are compared at the end.
    The tests of packages share one build.
    """
    if is_exclusive(nodeid):
        return "exclusive"
    file = nodeid.partition("::")[0]
    if file in MEDIA:
        return "media"
    folder = file.rpartition("/")[0]
    return folder if folder.startswith(("tests/conformance/", "tests/packages")) else file


class ByFile(LoadFileScheduling):
    """Hand out groups in the order in which pytest collected them."""

    def _split_scope(self, nodeid: str) -> str:
        return group(nodeid)


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> ByFile:
    """Choose how tests are distributed to processes (`pytest -n`)."""
    config.option.loadscopereorder = (
        False  # xdist would start with the groups that have the most tests
    )
    return ByFile(config, log)


def pytest_configure(config: pytest.Config) -> None:
    """Give each test process its own session, because Linux shares the CPU between sessions.

    Backups and imports run at a low priority. The tests of other processes would starve them.
    """
    if hasattr(config, "workerinput"):
        os.setsid()


def pytest_collection_finish() -> None:
    """Let the garbage collector skip modules and collected tests. Each pass would take 0.3 s."""
    gc.collect()
    gc.freeze()


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Start with the longest files."""
    place = {name: number for number, name in enumerate(LONGEST)}
    items.sort(key=lambda item: place.get(group(item.nodeid), len(place)))
