"""The event loop, background tasks, log lines and garbage collection."""

import asyncio
import gc
import logging
import os
import select
import socket
import ssl
import struct
import sys
import weakref
from types import SimpleNamespace

import pytest

from hearth.core.errors import SHUTTING_DOWN, UNKNOWN_GUILD, ApiError
from hearth.core.ports.errors import DatabaseUnavailableError, StorageUnavailableError
from hearth.util import memory
from hearth.util.clock import SystemClock
from hearth.util.logs import LineFormatter
from hearth.util.loop import run_loop
from hearth.util.tasks import BackgroundTasks


def test_a_failed_tls_connection_closes_no_other_file():
    async def connect() -> None:
        with socket.create_server(("127.0.0.1", 0)) as listener:
            client = socket.create_connection(listener.getsockname())
            with listener.accept()[0] as accepted:  # It closes with a reset.
                accepted.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            select.select([client], [], [])
            number, tls = client.fileno(), ssl.create_default_context()
            with client, pytest.raises(OSError):  # noqa: PT011
                await asyncio.get_running_loop().create_connection(
                    asyncio.Protocol, sock=client, ssl=tls, server_hostname="localhost"
                )
            other = os.dup2(listener.fileno(), number)
            del client
            await asyncio.sleep(0.01)
            gc.collect()
            os.close(other)  # Raises OSError if the collector has closed it.

    run_loop(connect())


async def test_a_failed_task_is_logged_and_others_continue(
    caplog: pytest.LogCaptureFixture,
):
    tasks = BackgroundTasks()
    go = asyncio.Event()

    async def fail() -> None:
        raise ValueError("broken")

    async def wait() -> str:
        await go.wait()
        return "done"

    failing = tasks.start(fail(), name="failing")
    waiting = tasks.start(wait(), name="waiting")
    await asyncio.wait([failing])
    assert len(tasks) == 1
    assert "task failed name=failing" in caplog.text
    assert "ValueError: broken" in caplog.text
    go.set()
    assert await waiting == "done"
    assert len(tasks) == 0


@pytest.mark.parametrize(
    ("error", "line"),
    [
        (ApiError(SHUTTING_DOWN), "interrupted name=load reason=503: Service Unavailable"),
        (DatabaseUnavailableError("No answer.", 1), "interrupted name=load reason=database away"),
        (
            StorageUnavailableError("No answer.", "broker away", 1),
            "interrupted name=load reason=broker away",
        ),
        (ApiError(UNKNOWN_GUILD), "failed name=load"),
    ],
)
async def test_only_an_outage_is_logged_without_a_traceback(
    caplog: pytest.LogCaptureFixture, error: Exception, line: str
):
    async def fail() -> None:
        raise error

    task = BackgroundTasks().start(fail(), name="load")
    await asyncio.wait([task])
    assert task.exception() is error
    assert caplog.messages == [f"task {line}"]
    assert ("Traceback" in caplog.text) == line.startswith("failed")


async def test_closing_cancels_tasks_and_rejects_new_ones():
    tasks = BackgroundTasks()
    ended: list[str] = []
    started = asyncio.Event()

    async def work() -> None:
        try:
            started.set()
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0)
            ended.append("work")

    tasks.start(work(), name="work")
    await started.wait()
    await tasks.close()
    assert ended == ["work"]
    assert len(tasks) == 0
    with pytest.raises(RuntimeError, match="task late started after close"):
        tasks.start(work(), name="late")
    await tasks.close()


async def test_a_task_can_close_its_own_group():
    tasks = BackgroundTasks()
    task = tasks.start(tasks.close(), name="closer")
    await asyncio.wait_for(task, 5)


def test_clock_counts_seconds():
    clock = SystemClock()
    assert clock.now() <= clock.now()
    assert clock.wall() > 1_700_000_000


def test_a_log_record_is_one_line():
    record = logging.LogRecord("hearth.net", logging.INFO, "", 0, "said x=%s", ("a\nb",), None)
    record.created, record.msecs = 1_700_000_000.25, 250.0
    assert (
        LineFormatter().format(record) == r"2023-11-14T22:13:20.250Z info hearth.net: said x=a\nb"
    )


def test_a_traceback_follows_its_log_line():
    try:
        raise ValueError("x")
    except ValueError:
        record = logging.LogRecord("hearth", logging.ERROR, "", 0, "bad", (), sys.exc_info())
    first, _, rest = LineFormatter().format(record).partition("\n")
    assert first.endswith("error hearth: bad")
    assert rest.startswith("Traceback")


def test_long_lived_objects_are_skipped_until_the_next_full_collection():
    class Ring:
        pass

    def ring() -> weakref.ref[Ring]:
        created = Ring()
        created.itself = created
        return weakref.ref(created)

    gc.collect()
    stays = [Ring()]
    stays[0].itself = stays
    memory.collect_young()
    died = weakref.ref(stays[0])
    del stays
    young = ring()
    memory.collect_young()
    assert young() is None
    assert died() is not None
    gc.collect()
    assert died() is None


@pytest.mark.parametrize(
    ("blocks", "elapsed_s", "cpu_s", "is_freed"),
    [
        (1100, 60, 1, False),
        (1200, 60, 4, False),
        (1200, 60, 1, True),
        (800, 60, 1, True),
        (1000, 86_400, 80_000, True),
    ],
)
def test_old_cycles_are_freed_once_the_heap_has_changed_and_the_cpu_is_idle(
    monkeypatch, blocks, elapsed_s, cpu_s, is_freed
):
    def set_usage(blocks, now, cpu_s):
        clocks = SimpleNamespace(monotonic=lambda: now, process_time=lambda: cpu_s)
        monkeypatch.setattr(memory, "time", clocks)
        monkeypatch.setattr(memory, "sys", SimpleNamespace(getallocatedblocks=lambda: blocks))

    set_usage(1000, 0, 0)
    reclaimer = memory.MemoryReclaimer()
    cycle = type("Cycle", (), {})
    alive = weakref.ref(cycle)
    memory.collect_young()
    del cycle
    set_usage(blocks, elapsed_s, cpu_s)
    reclaimer.run()
    assert (alive() is None) == is_freed


def test_many_new_objects_are_collected_early(monkeypatch):
    before, collections = gc.get_threshold(), []
    memory.tune_gc()
    memory.collect_young()
    monkeypatch.setattr(memory, "collect_young", lambda: collections.append(len(kept)))
    for count in (memory.GEN0_THRESHOLD // 4, memory.GEN0_THRESHOLD * 4):
        kept = [[] for _ in range(count)]
        memory.collect_if_growing()
    gc.set_threshold(*before)
    assert collections == [memory.GEN0_THRESHOLD * 4]


def test_a_full_collection_skips_what_was_imported():
    with memory.frozen_imports():
        module = type("Module", (), {})
    alive = weakref.ref(module)
    del module
    gc.collect()
    assert alive() is not None
