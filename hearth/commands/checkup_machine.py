"""The findings of `hearth doctor` about the disk and the memory of this machine."""

import os
import socket
import struct
from pathlib import Path

from hearth.commands.checkup import Finding
from hearth.commands.operator import size
from hearth.config import Config
from hearth.core.disk_space import low_bytes
from hearth.store.share import share_of

FEW_FILES = 1000
"""Number of files that a disk must still have room for."""

LOG_PART = 0.9
"""Part of `map_size_bytes` from which the message log is nearly full."""

LOW_MEMORY_BYTES, NO_MEMORY_BYTES = 200_000_000, 50_000_000
"""Available memory below which there is a warning, and trouble. Large pictures need the most."""

_PEER = struct.Struct("3i")
"""The process at the other end of a Unix socket: pid, uid and gid."""


def check_disk(config: Config) -> list[Finding]:
    """Check the disk of the data directory, and the room in the message log."""
    data, storage = config.server.data.absolute(), config.storage
    # A node of a cluster has no directory before its first start.
    disk = os.statvfs(next(each for each in (data, *data.parents) if each.exists()))
    found = judge_disk(data, disk, storage.reserve_bytes)
    if (share := share_of(data)) is not None:
        text = f"{data} is on a network share ({share}), where data can be lost."
        found.append(Finding("share", "trouble", text, "Move the directory to a local disk."))
    log = data / "messages" / "data.mdb"
    if log.exists():
        found += judge_log(log.stat().st_blocks * 512, storage.map_size_bytes)
    return found


def judge_disk(data: Path, disk: os.statvfs_result, reserve_bytes: int) -> list[Finding]:
    """Judge the space that is left on a disk."""
    free, total = disk.f_bavail * disk.f_frsize, disk.f_blocks * disk.f_frsize
    text = f"{size(free)} of {size(total)} are free for {data}."
    todo = "Free space or enlarge the disk. `hearth admin stats` shows what uses the space."
    if free < reserve_bytes:
        text += f" Below {size(reserve_bytes)} (reserve_bytes), new messages are refused."
        found = [Finding("space", "trouble", text, todo)]
    elif free < low_bytes(total, reserve_bytes):
        found = [Finding("space", "warning", f"{text} The disk is nearly full.", todo)]
    else:
        found = [Finding("space", "ok", text)]
    if disk.f_files and disk.f_favail < FEW_FILES:  # Some file systems have no such limit.
        text = f"The disk has room for only {disk.f_favail} more files (inodes)."
        todo = "Delete small files that you do not need. `du --inodes` finds them."
        found.append(Finding("inodes", "trouble", text, todo))
    if disk.f_flag & os.ST_RDONLY:
        todo = "Look for errors of the disk with `dmesg`, then mount it for writing."
        found.append(Finding("mount", "trouble", "The disk is mounted read-only.", todo))
    return found


def judge_log(used_bytes: int, most_bytes: int) -> list[Finding]:
    """Warn before the message log reaches its maximum size."""
    if used_bytes < LOG_PART * most_bytes:
        return []
    text = f"The message log uses {size(used_bytes)} of at most {size(most_bytes)}."
    todo = "Raise map_size_bytes in [storage] and restart Hearth, or new messages will be refused."
    return [Finding("log", "warning", text, todo)]


def check_memory(config: Config) -> list[Finding]:
    """Check the memory of this machine, and the limits of the server's control group."""
    return judge_memory(Path("/"), _server_pid(config.server.data) or os.getpid())


def judge_memory(root: Path, pid: int) -> list[Finding]:
    """Judge the memory of a process, by the files in `proc` and `sys` below `root`."""
    machine = _numbers(root / "proc/meminfo")
    if "MemAvailable" not in machine:
        text = "This system does not tell how much memory is available."
        return [Finding("memory", "warning", text, "Mount /proc for Hearth.")]
    free, total = machine["MemAvailable"] * 1024, machine["MemTotal"] * 1024
    todo = "Stop other programs, add memory, or lower workers in [server]."
    groups = _groups(root, pid)
    for group in groups:
        limit = _text(group / "memory.max").strip()
        if limit.isdecimal():
            # The system takes the cache of files back when it needs to, so it counts as free.
            left = max(0, int(limit) - _numbers(group / "memory.stat").get("anon", 0))
            if left < free:
                free, total = left, int(limit)
                todo = "Raise the memory limit of the service (MemoryMax) or of the container."
    text = f"{size(free)} of {size(total)} are available."
    found = [Finding("memory", "ok", text)]
    if free < LOW_MEMORY_BYTES:
        state = "trouble" if free < NO_MEMORY_BYTES else "warning"
        found = [Finding("memory", state, f"{text} The system may end Hearth.", todo)]
    if groups and (kills := _numbers(groups[0] / "memory.events").get("oom_kill")):
        text = f"Processes that the system ended here for lack of memory: {kills}."
        found.append(Finding("kills", "warning", text, todo))
    return found


def _server_pid(data: Path) -> int:
    """Return the process of the server, or 0 if there is none or it is in another container."""
    with socket.socket(socket.AF_UNIX) as connection:
        try:
            connection.connect(str(data / "admin.sock"))
        except OSError:
            return 0
        peer = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _PEER.size)
    return _PEER.unpack(peer)[0]


def _groups(root: Path, pid: int) -> list[Path]:
    """Return the folder of a process's control group (version 2), then those above it."""
    for line in _text(root / f"proc/{pid}/cgroup").splitlines():
        if line.startswith("0::/"):
            own = Path(line.removeprefix("0::/"))
            return [root / "sys/fs/cgroup" / each for each in (own, *own.parents)]
    return []


def _numbers(path: Path) -> dict[str, int]:
    """Return the numbers of a file in which each line has a name and a number."""
    lines = (line.split() for line in _text(path).splitlines())
    return {name.removesuffix(":"): int(number) for name, number, *_ in lines}


def _text(path: Path) -> str:
    try:
        return path.read_text()
    except OSError:
        return ""
