"""Runs a restart's dry run as a server does, but with other environment variables."""

import os
from unittest.mock import patch

from hearth.config import load
from hearth.server.upgrades.dry_run import record_addresses, record_settings
from hearth.server.workers.reexec import DRY_RUN_ENV
from tests.support.cli import hearth
from tests.support.harness import Server


def dry_run_error(server: Server, **changes: str) -> str:
    """Return the error of a dry run, or an empty string if it passes."""
    own = {
        "HEARTH_SERVER_DATA": str(server.data),
        "HEARTH_HTTP_LISTEN": f"{server.host}:{server.port}",
        DRY_RUN_ENV: "1",
    }
    with patch.dict(os.environ, server.env | own):
        record_addresses(load())
        record_settings(load())
        env = os.environ | changes
    done = hearth("serve", **env)
    assert "Traceback" not in done.stderr, done.stderr
    assert done.returncode in (0, 1)
    return done.stderr if done.returncode else ""
