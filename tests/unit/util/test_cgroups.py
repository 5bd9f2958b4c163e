"""A CPU quota limits the cores that a process counts."""

import os
from pathlib import Path

import pytest

from hearth.util.cgroups import count_usable_cores


@pytest.mark.parametrize(
    ("own", "parent", "cores"),
    [
        ("max 100000", "", 8),
        ("200000 100000", "max 100000", 2),
        ("max 100000", "250000 100000", 3),
        ("20000 100000", "400000 100000", 1),
        ("1600000 100000", "", 8),
    ],
)
def test_the_tightest_limit_counts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, own: str, parent: str, cores: int
) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(8)))
    files = {
        f"proc/{os.getpid()}/cgroup": "0::/system.slice/hearth.service",
        "sys/fs/cgroup/system.slice/hearth.service/cpu.max": own,
        "sys/fs/cgroup/system.slice/cpu.max": parent,
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    assert count_usable_cores(tmp_path) == cores
