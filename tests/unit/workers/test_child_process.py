"""Starting and stopping child processes."""

import os
import signal
import sys
from pathlib import Path

import pytest

from hearth.util import child_process
from tests.support.harness import is_running, wait_until

CHILD = """
import os, signal
from hearth.util.parent_process import init_child
init_child()
for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
    signal.raise_signal(number)
print(os.getpid(), os.nice(0), flush=True)
signal.pause()
"""


@pytest.mark.parametrize(
    ("script", "result"),
    [
        ("echo $ADDED $PATH; echo warning >&2", (f"yes {os.environ['PATH']}\n", None)),
        (r"printf 'bad \377\n' >&2; exit 1", ("", "bad \ufffd")),
        ("kill -9 $$", ("", "The command exited with code -9.")),
    ],
)
def test_run_reports_output_and_failures(script: str, result: object) -> None:
    assert child_process.run(["sh", "-c", script], {"ADDED": "yes"}) == result


def test_run_gives_up(tmp_path: Path) -> None:
    assert "No such file" in child_process.run([tmp_path / "missing"])[1]
    assert "timed out" in child_process.run(["sleep", "999"], timeout_s=0.01)[1]
    assert child_process.run(["sleep", "999"], must_stop=lambda: True)[1]


@pytest.mark.parametrize(
    ("program", "grace_s", "code"), [("yes", 0, -9), ("yes", 0.1, -9), ("false", 200, 1)]
)
async def test_stop_reaps_despite_unread_output(program: str, grace_s: float, code: int) -> None:
    process = await child_process.start([program])
    assert await child_process.stop(process, grace_s) == code
    assert await child_process.stop(process) == code


async def test_a_child_ignores_group_signals_and_dies_with_its_parent() -> None:
    parent = await child_process.start(
        ["sh", "-c", '"$0" -c "$1" $$ & wait', sys.executable, CHILD]
    )
    pid, niceness = map(int, (await parent.stdout.readline()).split())
    assert niceness == min(19, os.nice(0) + 10)
    assert await child_process.stop(parent) == -signal.SIGKILL
    await wait_until(lambda: not is_running(pid))


def test_an_orphan_exits_at_once() -> None:
    assert child_process.run([sys.executable, "-c", CHILD, "0"]) == ("", None)


def test_a_program_takes_the_signals_that_its_parent_blocks() -> None:
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    try:
        output, _ = child_process.run(["grep", "SigBlk", "/proc/self/status"])
    finally:
        blocked = signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    assert int(output.split()[1], 16) == 0
    assert signal.SIGTERM in blocked
