"""Records which operations the libraries call, and compares them with clients.json.

`HEARTH_RECORD=1` with all tests of a library writes its list again.
"""

import json
import os
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote

import pytest

from hearth.actions.all import MODULES
from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS
from hearth.net.rest.router import Router

assert MODULES

FILE = Path(__file__).parent / "clients.json"
ROUTES = Router(OPERATIONS.values())


class CallRecorder:
    """The successful calls of one library."""

    def __init__(self, library: str) -> None:
        self.library = library
        self.seen: set[str] = set()

    def saw(self, method: str, path: str, status: int) -> None:
        """Record one request. `path` is the path below /api/v10."""
        if status < 300:
            try:
                self.seen.add(ROUTES.find(method, unquote(path))[0].name)
            except ApiError:
                return

    def watch(self, request: pytest.FixtureRequest, files: set[Path]) -> Iterator[None]:
        """Compare at the end of the test session, if all tests in `files` ran."""
        yield
        config, ran = request.config, {item.path for item in request.session.items}
        is_filtered = config.option.keyword or config.option.markexpr or config.option.subject
        whole = files <= ran and not is_filtered
        if not whole or request.session.testsfailed or any("::" in arg for arg in config.args):
            return
        listed = json.loads(FILE.read_text())
        if os.environ.get("HEARTH_RECORD") == "1":
            listed[self.library] = sorted(self.seen)
            FILE.write_text(json.dumps(listed, indent=1, sort_keys=True) + "\n")
        missing = {*listed[self.library]} - self.seen
        assert not missing, f"{self.library} calls no more: {sorted(missing)}"
