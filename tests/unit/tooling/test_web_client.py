"""The web client's unit tests, lock file and page."""

import json
import re

import pytest

from hearth.net.rest.static import CLIENT_ROUTES, csp_for
from tests.conformance import web_vectors
from tests.support.vitest import VITEST_TIMEOUT_S, WEB, run_vitest

DIST = WEB / "dist"


def test_the_lock_file_contains_no_urls() -> None:
    lock = json.loads((WEB / "package-lock.json").read_text())
    assert not any("resolved" in package for package in lock["packages"].values())
    outside = [
        name for name, package in lock["packages"].items() if name and not package.get("integrity")
    ]
    assert outside == []


def test_the_shared_test_vectors_are_current() -> None:
    assert web_vectors.FILE.read_text() == web_vectors.text(), (
        "run tests/conformance/web_vectors.py"
    )


@pytest.mark.timeout(VITEST_TIMEOUT_S + 30)
def test_vitest() -> None:
    """Run the client's unit tests. All files share loaded modules, which saves most of the time."""
    run_vitest("--no-isolate")


def test_the_first_channel_needs_only_one_script() -> None:
    if not (DIST / "index.html").exists():
        pytest.skip("the web client is not built: make setup")
    page = (DIST / "index.html").read_text()
    assert "<style" not in page
    # The policy of the page allows its only script without a file by the hash.
    assert len(re.findall(r"<script(?![^>]*\bsrc=)", page)) == 1
    assert csp_for(page.encode()).count("'sha256-") == 1
    (bundle,) = set(re.findall(r"assets/[\w.-]+\.js\b", page))
    assert not re.search(r'(from|import) ?"\./', (DIST / bundle).read_text())


def test_the_worker_knows_the_paths_of_the_client() -> None:
    """The service worker answers for the same paths as the server."""
    found = re.search(r"const VIEWS = /(.+)/;", (WEB / "src/worker/shell.ts").read_text())
    assert found
    assert found[1].replace("\\/", "/") == CLIENT_ROUTES.pattern
