"""Fixtures for the sweeps."""

from pathlib import Path

import pytest

from tests.support.actions.app import AppHarness
from tests.support.sweeps.recipes import RECIPES
from tests.support.sweeps.tenant import Tenant


@pytest.fixture
def tenant(app: AppHarness, tmp_path: Path) -> Tenant:
    """Return a tenant without objects."""
    app.leader.settings.data = tmp_path
    return Tenant(app, RECIPES)
