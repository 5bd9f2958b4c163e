"""The supervisor finishes a reload although new workers fail."""

import signal
import subprocess
import sys
from itertools import takewhile
from pathlib import Path

import pytest

from hearth.server.upgrades import restart
from tests.support.variants import variants

SERVER = """
import asyncio, logging, os, pathlib, signal, sys, time
from hearth.server.workers import reexec, supervisor

if reexec.is_dry_run():
    sys.exit()
logging.basicConfig(level=logging.INFO, format="%(message)s")
supervisor.RESTART_DELAY_S, supervisor.HANDOVER_TIMEOUT_S = 0.1, 15
supervisor.TICK_S = 0.02
supervisor.restart.is_recovery_planned = lambda: True
fault, restarted, addresses = sys.argv[1], pathlib.Path(sys.argv[2]), ["127.0.0.1:0"]
if fault == "standby-timeout":
    supervisor.STANDBY_TIMEOUT_S = 0.1
reloads = int(os.environ.get("RELOADS", 0))
os.environ["RELOADS"] = str(reloads + 1)

async def serve(worker):
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGHUP, signal.SIGTERM})
    if fault == "start" and reloads == 1 and worker.slot:
        os.kill(os.getppid(), signal.SIGHUP)  # The operator is already trying again.
        return 1
    if fault.startswith("standby") and worker.predecessors:
        logging.info("preloading")
        if fault == "standby-crash":
            return 1
        if fault == "standby-old-crash":
            os.kill(*worker.predecessors, signal.SIGKILL)
        while os.path.exists(f"/proc/{worker.predecessors[0]}"):
            time.sleep(0.02)
    is_faulty = fault in ("crash", "hang") and reloads == 1 and worker.slot == 1
    if not is_faulty or fault != "hang" or worker.crashes[0]:
        worker.watchdog = None  # This function blocks the event loop.
    worker.signal_ready()
    if is_faulty:
        if not worker.crashes[0]:
            time.sleep(60 if fault == "hang" else 0)
            return 1
        restarted.touch()
    received = signal.sigwait({signal.SIGHUP, signal.SIGTERM})
    if not worker.slot and not reloads:
        logging.info("old leader got %s", received.name)
    if fault == "crowd" and worker.slot == 1 and not reloads:
        logging.info("moving clients")
        signal.sigwait({signal.SIGTERM})
    while fault in ("crash", "hang") and worker.slot and not reloads and not restarted.exists():
        time.sleep(0.02)  # Its clients wait in the backlog of the crashed worker.
    return 0

work, handover = lambda worker: asyncio.run(serve(worker)), reexec.read_handover(addresses, 3)
supervisor.Supervisor(addresses, 3, work, handover).run(
    lambda lines: os.kill(os.getpid(), signal.SIGHUP)
)
"""


@pytest.mark.parametrize("fault", variants("crash", "start", "hang"))
def test_a_reload_ends_with_new_workers_in_all_slots(tmp_path: Path, fault: str) -> None:
    command = sys.executable, "-c", SERVER, fault, tmp_path / "restarted"
    log = ""
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
        for line in server.stderr:
            log += line
            if line == "workers replaced count=3\n":
                server.terminate()
    assert server.returncode == 0, log
    assert "worker exited" in log
    assert "timeout" not in log
    assert ("hung worker killed" in log) == (fault == "hang")


def test_a_rollback_ends_a_long_reload_while_another_reload_waits(tmp_path: Path) -> None:
    command = sys.executable, "-c", SERVER, "crowd", tmp_path
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
        assert "moving clients\n" in server.stderr
        was_queued = restart.is_queued(server.pid)
        server.send_signal(signal.SIGHUP)
        is_queued = restart.is_queued(server.pid)
        server.send_signal(restart.RECOVERY_SIGNAL)
        log = server.stderr.read()
    assert (was_queued, is_queued, server.returncode) == (False, True, 0), log
    assert "timeout" not in log
    assert "launcher" not in log


@pytest.mark.parametrize("fault", ["standby-crash", "standby-old-crash", "standby-timeout"])
def test_a_reload_goes_on_without_the_standbys_report(tmp_path: Path, fault: str) -> None:
    command = sys.executable, "-c", SERVER, fault, tmp_path
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
        assert "preloading\n" in server.stderr
        log = "".join(takewhile(lambda line: "workers replaced" not in line, server.stderr))
        server.terminate()
    assert server.returncode == 0
    assert log.count("worker exited worker=0") == (fault != "standby-timeout")
    assert "owner starts" in log


@pytest.mark.parametrize("stop", [signal.SIGTERM, restart.RECOVERY_SIGNAL])
def test_the_old_leader_stops_the_server_while_its_successor_preloads(
    tmp_path: Path, stop: signal.Signals
) -> None:
    command = sys.executable, "-c", SERVER, "standby", tmp_path
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
        assert "preloading\n" in server.stderr
        server.send_signal(stop)
        log = server.stderr.read()
    assert (log, server.returncode) == ("old leader got SIGTERM\n", 0)
