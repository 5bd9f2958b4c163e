"""A pytest plugin that puts each test into one tier, and selects tests by tier and subject.

A run leaves further variants out, unless it asks for them.
"""

import re
from collections.abc import Generator
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from tests.support import requirements, sizes

TIERS = {"style": "make check", "fast": "make test", "slow": "make test-slow", "soak": "make soak"}
"""The command of each tier. CI runs all but the last."""

FOLDER_SUBJECTS = (
    "community", "console", "gateway", "guilds", "messages", "moderation", "notifications", "oauth",
    "operator", "rest", "threads", "tls", "users", "webhooks", "workers",
)  # fmt: skip
"""Subjects that select just the folders with their name."""

SUBJECTS = {
    "api": r"/rest/|/gateway/|/auth/|operations|oauth|account_security|interactions",
    "backups": r"backup|restor|recovery|maintenance",
    "bots": r"/bots/|/conformance/",
    "browser": r"/e2e/|browser",
    "cluster": r"cluster|node|workers|/sim/",
    "https": r"tls|acme|prox",
    "imports": r"import|export|claims",
    "packages": r"/packages/",
    "push": r"push|notifi",
    "storage": r"/storage/|/contract/|cassandra|postgres|bucket|test_s3",
    "upgrades": r"upgrade|rollback|restore_safety|/lifecycle/",
    "voice": r"voice|/sfu/|firefox",
    **{name: f"/{name}/" for name in FOLDER_SUBJECTS},
}
"""Patterns for test IDs. A test can have several subjects; one without any belongs to `other`."""

FAST_PATHS = (
    "tests/actions/",
    "tests/compatibility/",
    "tests/conformance/discord_py/test_readme.py",
    "tests/conformance/hikari/",
    "tests/conformance/test_bounds.py",
    "tests/conformance/test_openapi.py",
    "tests/conformance/test_random_permissions.py",
    "tests/contract/",
    "tests/e2e/smoke/",
    "tests/integration/cli/test_lazy_imports.py",
    "tests/integration/gateway/test_gateway.py",
    "tests/integration/gateway/test_presence_batches.py",
    "tests/integration/guilds/test_lived_in.py",
    "tests/integration/messages/test_messages.py",
    "tests/integration/notifications/test_confirmations.py",
    "tests/integration/rest/test_operations.py",
    "tests/integration/users/auth/test_login.py",
    "tests/sfu/test_algorithms.py",
    "tests/sfu/test_audio_repair.py",
    "tests/sfu/test_room.py",
    "tests/sfu/test_rtp.py",
    "tests/sfu/test_sdp.py",
    "tests/sim/",
    "tests/unit/",
)
"""What `make test` collects. All other tests are slow, with or without a marker."""

SLOW_VARIANTS = {
    "cassandra",
    "cluster",
    "postgres",
    "redis",
    "s3",
    "sftp",
    "shards",
    "valkey",
    "weed",
}
"""Outside `tests/unit/`, a test is slow if its file name, parameter ID or fixtures include one."""

SOAK_TESTS = {
    "test_a_killed_move_continues",
    "test_a_million_mutated_offers",
    "test_a_million_mutated_packets",
    "test_an_hour_of_upgrades",
    "test_broken_uploads_get_an_answer_and_leave_nothing",
    "test_kills_at_random_times_lose_nothing",
    "test_many_rounds",
    "test_mutated_packets_cause_no_errors",
    "test_random_failures",
    "test_red_works_for_an_hour",
}
"""The only tests that may be marked `soak`. Each has a short variant that CI runs."""


def file_of(nodeid: str) -> str:
    """Return the file of a test."""
    return nodeid.partition("::")[0]


def tier(item: pytest.Item) -> str:
    """Return the tier of a test."""
    if item.nodeid.startswith("tests/lint/"):
        return "style"
    markers = {marker.name for marker in item.iter_markers()}
    if "soak" in markers:
        return "soak"
    return "slow" if "slow" in markers and not _is_fast_only(item.nodeid, item.path) else "fast"


def _is_fast_only(name: str, file: Path) -> bool:
    """Return whether a file's text shows that it has no slow test."""
    is_unit_test = name.startswith("tests/unit/") and file.match("test_*.py")
    return is_unit_test and not re.search(
        rb"mark\.(slow|rotates)|support\.variants", file.read_bytes()
    )


def _has_slow_path(name: str) -> bool:
    if name.startswith("tests/unit/"):
        return False
    return not name.startswith(FAST_PATHS) or not SLOW_VARIANTS.isdisjoint(
        Path(name).stem.split("_")
    )


def subjects(nodeid: str) -> set[str]:
    """Return the subjects of a test."""
    return {name for name, pattern in SUBJECTS.items() if re.search(pattern, nodeid)} or {"other"}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=[*TIERS], help="run one tier (default: all but soak)")
    parser.addoption(
        "--subject", action="append", choices=[*SUBJECTS, "other"], help="run only these subjects"
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "rotates: a further variant, and so one of CI's heavy tests")
    requirements.running_tier = config.option.tier


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Skip importing the files that have no test of the chosen tier."""
    if not collection_path.is_relative_to(config.rootpath):
        return None
    path = collection_path.relative_to(config.rootpath).as_posix()
    if config.option.tier == "fast":
        leads_to_fast = any(fast.startswith(f"{path}/") for fast in FAST_PATHS)
        return None if leads_to_fast or path.startswith(FAST_PATHS) else True
    if config.option.tier == "slow":
        return path == "tests/lint" or _is_fast_only(path, collection_path) or None
    return None


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(collector: pytest.Collector, name: str) -> Generator[None, Any, Any]:
    """Require a default variant of each function. No selection has removed any variant yet."""
    items = yield
    if isinstance(items, list) and items and all(map(_is_further_variant, items)):
        raise collector.CollectError(
            f"All variants of {name} rotate. Make the setup that most users have its default."
        )
    return items


def _is_further_variant(item: pytest.Item) -> bool:
    return item.get_closest_marker("rotates") is not None


def pytest_itemcollected(item: pytest.Function) -> None:
    """Mark the tests that their path or their variant makes slow."""
    file = file_of(item.nodeid)
    ids = item.callspec.id.split("-") if hasattr(item, "callspec") else ()
    words = *ids, *item.fixturenames
    is_slow_variant = SLOW_VARIANTS & {*words} and not item.nodeid.startswith("tests/unit/")
    if is_slow_variant or _is_further_variant(item) or _has_slow_path(file):
        item.add_marker(pytest.mark.slow)


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Function]) -> None:
    """Keep the tests of the chosen tier and subjects."""
    if hidden := {item.originalname for item in items if tier(item) == "soak"} - SOAK_TESTS:
        raise pytest.UsageError(
            f"CI would never run {', '.join(sorted(hidden))}: mark it as slow,"
            " or add a short variant and list it in SOAK_TESTS"
        )
    selected = {item: _is_selected(item, config) for item in items}
    config.hook.pytest_deselected(items=[item for item in items if not selected[item]])
    items[:] = [item for item in items if selected[item]]


def _is_selected(item: pytest.Item, config: pytest.Config) -> bool:
    if config.option.subject and subjects(item.nodeid).isdisjoint(config.option.subject):
        return False
    if _is_further_variant(item) and not _asks_for_variant(config, item.nodeid):
        return False
    if config.option.tier is None:
        return tier(item) != "soak"
    return tier(item) == config.option.tier or (config.option.tier == "soak" and _scales(item.path))


def _asks_for_variant(config: pytest.Config, nodeid: str) -> bool:
    """Return whether the command asks for this variant, and not just for its function."""
    if sizes.FULL_MATRIX or config.option.part == "heavy":
        return True
    name = nodeid.partition("::")[2]
    if any(argument.endswith(f"::{name}") for argument in config.args):
        return True
    if config.getoption("lf", False) and nodeid in config.cache.get("cache/lastfailed", {}):
        return True
    parameters = name.lower().partition("[")[2]
    words = {*re.findall(r"[^\s()]+", config.option.keyword.lower())} - {"and", "or", "not"}
    return any(word.rpartition("[")[2] in parameters for word in words)


@cache
def _scales(file: Path) -> bool:
    """Return whether a file has random tests that take more rounds in `make soak`."""
    pattern = rb"\nfrom tests.support.sizes import .*\b(SOAK|seeds|size)\b"
    return re.search(pattern, file.read_bytes()) is not None
