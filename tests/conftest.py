"""Pytest hooks for all tests. Fixtures are in the conftest.py of each folder."""

import gc
import os
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pytest
from xdist.scheduler import LoadFileScheduling

from tests.support import fork_server
from tests.support.exclusive import is_exclusive
from tests.support.requirements import missing

if TYPE_CHECKING:
    from tests.support.services.s3 import S3Server
    from tests.support.services.seaweedfs import SeaweedServer

# Failed assertions in these helpers show their values, as those in tests do.
pytest.register_assert_rewrite(
    *(f"tests.support.{level}" for level in ("actions", "contract", "e2e", "integration"))
)
fork_server.enable()
# Every server of a test inherits this, whichever way it starts. A test of previews turns them on.
os.environ["HEARTH_PREVIEWS_ENABLED"] = "false"
# On a busy machine, a bot can need more than 3 seconds for its answer.
os.environ["HEARTH_INTERACTIONS_ANSWER_SECONDS"] = "60"

MEDIA = (
    "tests/e2e/voice/test_call_view.py",
    "tests/e2e/voice/test_p2p.py",
    "tests/e2e/client/test_firefox.py",
    "tests/e2e/voice/test_turn.py",
    "tests/e2e/voice/test_voice.py",
    "tests/e2e/voice/test_failures.py",
    "tests/e2e/voice/test_websocket.py",
    "tests/e2e/voice/test_workers.py",
    "tests/sfu/test_browsers.py",
    "tests/sfu/test_networks.py",
)
"""Files that send audio and video in real time. Two of them at once would starve each other."""

LONGEST = (
    "tests/packages",
    "media",
    "tests/integration/storage/test_cassandra_ring.py",
    "tests/e2e/accessibility/test_without_mouse.py",
    "tests/integration/rest/test_operations.py",
    "tests/e2e/accessibility/test_screens.py",
    "tests/e2e/console/test_console.py",
    "tests/integration/backups/test_console_restore.py",
    "tests/e2e/cluster/test_storage_backends.py",
    "tests/integration/upgrades/test_rollback.py",
    "tests/integration/rest/test_schemathesis.py",
    "tests/conformance/examples",
    "tests/integration/cluster/test_chaos.py",
    "tests/e2e/client/test_chat.py",
    "tests/integration/imports/test_imports.py",
    "tests/e2e/notifications/test_notifications.py",
    "tests/integration/cluster/test_cluster.py",
    "tests/e2e/console/test_keyboard.py",
    "tests/e2e/client/test_offline.py",
    "tests/integration/storage/test_s3_transfer.py",
    "tests/integration/upgrades/test_earlier_versions.py",
    "tests/integration/cluster/test_saved_sessions.py",
    "tests/integration/backups/test_schedule.py",
    "tests/integration/upgrades/test_self_upgrade.py",
    "tests/integration/upgrades/test_rollback_cassandra.py",
    "tests/e2e/imports/test_claims.py",
    "tests/e2e/cluster/test_hung_node.py",
    "tests/conformance/voice",
    "tests/e2e/client/test_update.py",
    "tests/integration/cluster/test_storage_outages.py",
    "tests/e2e/console/test_server.py",
    "tests/e2e/console/test_restore.py",
    "tests/e2e/console/test_notices.py",
    "tests/e2e/console/test_remedies.py",
    "tests/e2e/imports/test_imports.py",
    "tests/integration/cluster/test_jobs.py",
    "tests/e2e/threads/test_threads.py",
    "tests/integration/cluster/test_acme.py",
    "tests/e2e/messages/test_s3_presigned.py",
    "tests/integration/storage/test_cassandra.py",
    "tests/contract/messages/test_cassandra_bulk.py",
    "tests/contract/metadata/test_integrity_check.py",
    "tests/integration/cluster/test_standbys.py",
    "tests/integration/cluster/test_step_down.py",
    "tests/integration/cluster/test_fences.py",
    "tests/e2e/users/test_preferences.py",
    "tests/unit/tooling/test_web_client.py",
    "tests/e2e/client/test_full_scenario.py",
    "tests/integration/imports/test_discord.py",
    "tests/integration/imports/test_claims.py",
    "tests/e2e/moderation/test_permissions.py",
    "tests/e2e/cluster/test_rolling_upgrade.py",
    "tests/integration/console/test_maintenance.py",
    "tests/conformance/discord_py",
    "tests/e2e/client/test_demo.py",
    "tests/integration/operator/test_service_alerts.py",
    "tests/conformance/discord_js",
    "tests/e2e/moderation/test_members.py",
)
"""The slowest groups, longest first. They start first, so that all workers finish together."""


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
