"""A signal is neither lost nor fatal while the server has no event loop."""

import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from hearth.store.backups.swap import STAGING_DIR
from hearth.store.data_directory import PLAN_FILE
from tests.support.variants import variants

PROGRAM = """
import os, sys, threading, time

def send_once(event, args):
    if event == "sqlite3.connect":  # Like a slow DNS lookup, this thread outlives the event loop.
        threading.Thread(target=time.sleep, args=[600], daemon=True).start()
    is_due = event == {moment!r} and (event != "import" or args[0] == "click")
    if is_due and not os.path.exists("sent"):
        open("sent", "w").close()
        os.kill(os.getpid(), {number})
        time.sleep(0.1)  # Lets another thread take the signal.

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
        server.terminate()


@pytest.mark.parametrize("cause", variants("SIGUSR2", "SIGUSR1"))
def test_a_stop_survives_the_exec(tmp_path: Path, cause: str) -> None:
    with serve(tmp_path, "os.exec", "SIGTERM") as server:
        read_until(server, "ready listeners=")
        if cause == "SIGUSR1":  # A recovery restarts without a dry run, even if its plan is void.
            plan = tmp_path / "data" / STAGING_DIR / PLAN_FILE
            plan.parent.mkdir()
            plan.touch()
        server.send_signal(signal.Signals[cause])
