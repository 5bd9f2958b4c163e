"""Starting and stopping child processes."""

import asyncio
import mmap
import os
import resource
import signal
import sys
import threading
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from hearth.util import child_process
from hearth.util.loop import run_loop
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


async def test_a_start_at_the_thread_limit_leaves_no_child(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    children = Path("/proc/thread-self/children")
    before = {*children.read_text().split()}  # noqa: ASYNC240
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", refuse)
        with pytest.raises(BlockingIOError):
            await child_process.start(["sleep", "999"])
    assert {*children.read_text().split()} <= before  # noqa: ASYNC240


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


@pytest.mark.parametrize(
    "setup",
    [
        "from hearth.util.parent_process import init_child; init_child()",
        "from hearth.cli import main; main(['rollback', '--help'], standalone_mode=False)",
    ],
    ids=["module", "command"],
)
def test_a_child_takes_the_signals_that_its_parent_holds(setup: str) -> None:
    script = f"import signal; {setup}; print(signal.pthread_sigmask(signal.SIG_BLOCK, ()))"
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM, signal.SIGALRM})
    try:
        signal.raise_signal(signal.SIGALRM)
        output, _ = child_process.run([sys.executable, "-c", script, str(os.getpid())])
        assert signal.sigtimedwait({signal.SIGALRM}, 0)
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    assert output.splitlines()[-1] == "set()"


def test_no_start_copies_the_parent() -> None:
    """A fork write-protects the parent's pages, so each one faults on its next write."""
    page_count = 2000

    async def count_faults(starting: Awaitable[object]) -> int:
        with mmap.mmap(-1, page_count * mmap.PAGESIZE, mmap.MAP_PRIVATE) as heap:
            with suppress(OSError):  # The kernel may have no huge pages.
                heap.madvise(mmap.MADV_NOHUGEPAGE)
            heap[:: mmap.PAGESIZE] = bytes(page_count)
            await starting
            before = resource.getrusage(resource.RUSAGE_THREAD).ru_minflt
            heap[:: mmap.PAGESIZE] = bytes(page_count)
            return resource.getrusage(resource.RUSAGE_THREAD).ru_minflt - before

    async def start() -> None:
        await child_process.stop(await child_process.start(["true"], pass_fds=(2,)))

    async def main() -> None:
        run_faults = await count_faults(asyncio.to_thread(child_process.run, ["true"]))
        start_faults = await count_faults(start())
        assert (run_faults < page_count / 2, start_faults < page_count / 2) == (True, True)

    run_loop(main())


@pytest.mark.parametrize("run", [asyncio.run, run_loop], ids=["asyncio", "uvloop"])
def test_a_process_exchanges_data_and_leaves_no_descriptors(
    run: Callable[[Any], None], tmp_path: Path
) -> None:
    data = os.urandom(1 << 20)

    async def exchange() -> None:
        process = await child_process.start(["cat"])
        assert (await process.communicate(data), process.returncode) == (data, 0)
        process = await child_process.start(["sh", "-c", "echo early; exit 3"])
        assert (await process.communicate(data), process.returncode) == (b"early\n", 3)
        process = await child_process.start(["cat"])
        process.stdin.write(b"last\n")
        assert await process.stdout.readline() == b"last\n"
        child_process.kill(process)
        assert await process.wait() == -signal.SIGKILL
        assert process.stdin.is_closing()
        assert await process.stdout.read() == b""
        with pytest.raises(FileNotFoundError):
            await child_process.start([str(tmp_path / "missing")])
        for steps in range(8):
            starting = asyncio.create_task(child_process.start(["cat"]))
            for _ in range(steps):
                await asyncio.sleep(0)
            if not starting.cancel():
                await child_process.stop(starting.result())
            await asyncio.wait([starting])

    async def main() -> None:
        await exchange()  # The loop opens some descriptors of its own on first use.
        await asyncio.sleep(0.01)
        before = {*os.listdir("/proc/self/fd")}
        await exchange()
        await wait_until(lambda: len(os.listdir("/proc/self/fd")) <= len(before))

    run(main())
