"""Runs the `hearth` command in a separate process, as an operator does."""

import os
import subprocess
import tempfile
from pathlib import Path

from tests.support import fork_server

TIMEOUT_S = 60


def hearth(*words: str | Path, stdin: str = "", **env: str) -> subprocess.CompletedProcess[str]:
    """Run `hearth WORDS` to its end. `env` is added to the environment."""
    with (
        tempfile.TemporaryFile() as given,
        tempfile.TemporaryFile() as out,
        tempfile.TemporaryFile() as err,
    ):
        given.write(stdin.encode())
        given.seek(0)
        reported = [str(word) for word in words]
        running = fork_server.start(reported, {**os.environ, **env}, err, stdin=given, stdout=out)
        try:
            code = running.wait(TIMEOUT_S)
        except subprocess.TimeoutExpired:
            running.kill()
            running.wait()
            raise
        for item in (out, err):
            item.seek(0)
        return subprocess.CompletedProcess(reported, code, out.read().decode(), err.read().decode())
