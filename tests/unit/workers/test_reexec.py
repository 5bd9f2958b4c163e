"""Supervisors of different versions agree on each worker's sockets."""

import os

import msgspec
import pytest

from hearth.commands import workers as command
from hearth.config import Config
from hearth.config.sections import ServerConfig
from hearth.server.workers.reexec import WorkerProcess, adopt_workers, build_handover

WORKERS = {100 + place: WorkerProcess(place, place, 0.0) for place in range(4)}


def test_a_successor_of_this_version_keeps_all_slots():
    assert adopt_workers(build_handover([], [], [], WORKERS)) == WORKERS


def test_a_cpu_quota_limits_new_workers_but_fails_no_reload(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(4)))
    monkeypatch.setattr(command, "count_usable_cores", lambda: 2)
    config = Config(server=ServerConfig(workers="auto"))
    assert command.get_worker_count(config) == 2
    handover = build_handover([], [[]] * 4, [], WORKERS)
    monkeypatch.setenv("_HEARTH_LEGACY", msgspec.json.encode(handover).decode())
    assert command.get_worker_count(config) == 4
