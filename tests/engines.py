"""The rule for storage servers and other programs of contract tests that are not installed."""

import os
from typing import NoReturn

import pytest


def missing(program: str) -> NoReturn:
    """Skip the test on a developer's machine, and fail it in CI."""
    text = f"{program} is not installed; packaging/test-deps.sh installs it"
    if os.environ.get("CI") == "true":
        pytest.fail(text)
    pytest.skip(text)
