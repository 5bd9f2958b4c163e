"""A signal is neither lost nor fatal while the server has no event loop."""

import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.variants import variants

PROGRAM = """
import os, sys

def send_once(event, args):
    is_due = event == {moment!r} and (event != "import" or args[0] == "click")
    if is_due and not os.path.exists("sent"):
        open("sent", "w").close()
        os.kill(os.getpid(), {number})

sys.addaudithook(send_once)
from hearth.cli import main
main()
"""


@contextmanager
def serve(folder: Path, moment: str, name: str, workers: int = 1) -> Iterator[subprocess.Popen]:
    """Run a service that gets a signal at an audit event. It must exit with 0."""
    (folder / "config.toml").write_text(
        f"server.workers = {workers}\nhttp.listen = ['127.0.0.1:0']"
    )
    program = PROGRAM.format(moment=moment, number=signal.Signals[name].value)
    command = sys.executable, "-c", program, "serve", "--config", "config.toml"
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    with subprocess.Popen(command, cwd=folder, start_new_session=True, **pipes) as server:
        try:
            yield server
            log = server.communicate(timeout=120)[0]
        finally:
            server.kill()
    assert server.returncode == 0, log


def read_until(server: subprocess.Popen, text: str) -> None:
    assert any(text in line for line in server.stdout)


@pytest.mark.parametrize("name", variants("SIGTERM", "SIGINT"))
def test_a_stop_during_the_imports_opens_nothing(tmp_path: Path, name: str) -> None:
    with serve(tmp_path, "import", name):
        pass
    assert not (tmp_path / "data").exists()


@pytest.mark.parametrize("case", variants("SIGHUP-1", "SIGUSR2-2", "SIGUSR1-2"))
def test_a_restart_during_the_imports_takes_effect(tmp_path: Path, case: str) -> None:
    name, workers = case.split("-")
    with serve(tmp_path, "import", name, int(workers)) as server:
        read_until(server, "restarting program=" if workers == "1" else "workers replaced")
        if workers == "1":  # Until the exec, a thread that is still ending can die of the signal.
            read_until(server, "ready listeners=")
        server.terminate()


def test_a_stop_survives_the_exec(tmp_path: Path) -> None:
    with serve(tmp_path, "os.exec", "SIGTERM") as server:
        read_until(server, "ready listeners=")
        server.send_signal(signal.SIGUSR2)
