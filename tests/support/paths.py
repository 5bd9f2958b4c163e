"""Locations in the repository, so that no test or benchmark depends on its own depth."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

GOLDEN_EXPORTS = ROOT / "tests/actions/golden"
GOLDEN_FORMATS = ROOT / "tests/unit/golden"
GOLDEN_SCHEMAS = ROOT / "tests/contract/golden"

SITECUSTOMIZE_DIR = ROOT / "tests/support/startup"
"""On `PYTHONPATH`, this directory restricts a server and its subprocesses to loopback."""
