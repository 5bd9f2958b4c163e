"""Finds a process's control groups, and the CPU that they allow."""

import math
import os
from pathlib import Path


def find_cgroups(root: Path, pid: int) -> list[Path]:
    """Return a process's cgroup v2 directory, followed by its ancestors."""
    for line in _read_text(root / f"proc/{pid}/cgroup").splitlines():
        if line.startswith("0::/"):
            cgroup = Path(line.removeprefix("0::/"))
            return [root / "sys/fs/cgroup" / ancestor for ancestor in (cgroup, *cgroup.parents)]
    return []


def count_usable_cores(root: Path = Path("/")) -> int:
    """Return how many cores this process can keep busy, by its affinity and its CPU quota."""
    cores = len(os.sched_getaffinity(0))
    for group in find_cgroups(root, os.getpid()):
        quota, _, period = _read_text(group / "cpu.max").partition(" ")
        if quota.isdecimal():
            cores = min(cores, math.ceil(int(quota) / int(period)))
    return cores


def _read_text(path: Path) -> str:
    try:
        return path.read_text()
    except OSError:
        return ""
