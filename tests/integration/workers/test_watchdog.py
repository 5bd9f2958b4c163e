"""The supervisor replaces a worker that hangs."""

import subprocess
import sys

SERVER = """
import asyncio, os, signal
from hearth.server.workers import supervisor, watchdog

watchdog.TICK_S = supervisor.RESTART_DELAY_S = 0.2

async def serve(worker):
    worker.signal_ready()
    if worker.slot == 0:
        signal.sigwait({signal.SIGTERM})  # The leader may block.
    elif worker.slot == 2 and not worker.crashes[0]:
        os.kill(os.getpid(), signal.SIGSTOP)
    elif worker.slot == 2:
        os.kill(os.getppid(), signal.SIGTERM)
    else:
        await asyncio.Future()
    return 0

supervisor.Supervisor(["127.0.0.1:0"], 2, lambda worker: asyncio.run(serve(worker))).run(print)
"""


def test_only_the_hung_worker_is_replaced() -> None:
    command = sys.executable, "-c", SERVER
    log = subprocess.run(command, capture_output=True, text=True, timeout=60, check=True).stderr
    assert [line for line in log.splitlines() if "hung" in line] == ["hung worker killed worker=2"]
