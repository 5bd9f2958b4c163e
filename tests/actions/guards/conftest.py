"""Fixtures for the guard tables. `make mutate ARGS=--untripped` lists guards that lack a row."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from tests.support.actions.app import AppHarness
from tests.support.actions.guards import Scene


@pytest.fixture
async def app() -> AsyncIterator[AppHarness]:
    """Return a single leader. A guard runs the same code in a cluster."""
    app = await AppHarness.build(1)
    yield app
    await app.close()


@pytest.fixture
def scene(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, request: pytest.FixtureRequest
) -> Scene:
    """Return a scene without objects. A test module can add recipes in `EXTRA_KINDS`."""
    app.leader.settings.data = tmp_path
    return Scene(app, monkeypatch, getattr(request.module, "EXTRA_KINDS", {}))
