"""The process that reads an export ends quietly when its server is gone."""

import os
import subprocess
import sys

import pytest


@pytest.mark.parametrize("sent", [b"", b"\0\0\0\x09half"], ids=["nothing", "half a frame"])
def test_a_closed_pipe_leaves_no_traceback(sent: bytes) -> None:
    command = sys.executable, "-m", "hearth.server.imports.reader_process", str(os.getpid())
    done = subprocess.run(command, input=sent, capture_output=True)
    assert (done.returncode, done.stderr) == (0, b"")
