"""Supervisors of different versions agree on each worker's sockets."""

import os

import msgspec
import pytest
from msgspec.structs import replace

from hearth.commands import workers as command
from hearth.config import Config
from hearth.config.sections import ServerConfig
from hearth.server.workers.reexec import WorkerProcess, adopt_workers, build_handover

WORKERS = {100 + place: WorkerProcess(place, place, 0.0) for place in range(4)}


def places(workers: dict[int, WorkerProcess]) -> list[int]:
    return [worker.slot for worker in workers.values()]


def test_a_successor_of_this_version_keeps_all_slots():
    for node in True, False:
        assert adopt_workers(build_handover([], [], [], WORKERS, node=node), node=node) == WORKERS


def test_an_earlier_version_finds_only_slots_that_it_has():
    assert places(build_handover([], [], [], WORKERS, node=False).running) == [0, 1, 1, 2]
    assert build_handover([], [], [], WORKERS, node=True).running == WORKERS


def test_the_first_sockets_of_an_earlier_version_need_a_worker():
    earlier = replace(build_handover([], [], [], {}, node=False), running=WORKERS)
    assert places(adopt_workers(earlier, node=False)) == [0, 2, 3, 4]
    assert adopt_workers(earlier, node=True) == WORKERS


def test_a_cpu_quota_limits_new_workers_but_fails_no_reload(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(4)))
    monkeypatch.setattr(command, "count_usable_cores", lambda: 2)
    config = Config(server=ServerConfig(workers="auto"))
    assert command.get_worker_count(config) == 2
    handover = build_handover([], [[]] * 4, [], WORKERS, node=False)
    monkeypatch.setenv("_HEARTH_LEGACY", msgspec.json.encode(handover).decode())
    assert command.get_worker_count(config) == 4
