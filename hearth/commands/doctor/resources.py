"""Doctor checks for disk space and memory."""

import os
import socket
import struct
from pathlib import Path

from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.server import read_offline
from hearth.commands.formatting import format_size
from hearth.config import Config
from hearth.core.operator.disk_space import low_space_threshold
from hearth.core.ports.errors import StorageOpenError
from hearth.store.network_share import detect_network_share
from hearth.util.cgroups import find_cgroups

MIN_FREE_INODES = 1000

LOG_WARNING_FRACTION = 0.9
"""Fraction of `map_size_bytes` at which the message log counts as nearly full."""

LOW_MEMORY_BYTES, CRITICAL_MEMORY_BYTES = 200_000_000, 50_000_000
"""Thresholds of available memory. Decoding large images needs the most."""

_PEER_CREDENTIALS = struct.Struct("3i")
"""The process at the other end of a Unix socket: pid, uid and gid."""


def check_disk(config: Config) -> list[Finding]:
    """Check the free space on the data disk and in the message log."""
    data, storage = config.server.data.absolute(), config.storage
    # A node of a cluster has no directory before its first start.
    disk = os.statvfs(next(ancestor for ancestor in (data, *data.parents) if ancestor.exists()))
    findings = evaluate_disk(data, disk, storage.reserve_bytes)
    if (share := detect_network_share(data)) is not None:
        text = f"{data} is on a network share ({share}), where data can be lost."
        findings.append(Finding("share", "trouble", text, "Move the directory to a local disk."))
    log = data / "messages" / "data.mdb"
    if log.exists():
        findings += evaluate_log(log.stat().st_blocks * 512, storage.map_size_bytes)
    return findings + _check_uploads(config)


def _check_uploads(config: Config) -> list[Finding]:
    """Check that the disk of the uploaded files is mounted."""
    from hearth.store.files.marker import MISSING_DISK_REMEDY, SAMPLE_SIZE, require_blobs

    data, storage = config.server.data.absolute(), config.storage
    if storage.files != "disk":
        return []
    sample = read_offline(config, lambda metadata: metadata.referenced_blobs(b"", SAMPLE_SIZE))
    try:
        require_blobs(data, sample or ())
    except StorageOpenError:
        text = f"{data / 'blobs'} lacks this server's uploaded files."
        return [Finding("uploads", "trouble", text, MISSING_DISK_REMEDY)]
    return []


def evaluate_disk(data: Path, disk: os.statvfs_result, reserve_bytes: int) -> list[Finding]:
    """Evaluate the space that is left on a disk."""
    free, total = disk.f_bavail * disk.f_frsize, disk.f_blocks * disk.f_frsize
    text = f"{format_size(free)} of {format_size(total)} are free for {data}."
    remedy = "Free up space or enlarge the disk. `hearth admin stats` shows what uses the space."
    if free < reserve_bytes:
        text += (
            f" Below {format_size(reserve_bytes)} (storage.reserve_bytes), new messages"
            " are refused."
        )
        findings = [Finding("space", "trouble", text, remedy)]
    elif free < low_space_threshold(total, reserve_bytes):
        findings = [
            Finding(
                "space",
                "warning",
                f"{text} The disk is nearly full, so uploads are refused.",
                remedy,
            )
        ]
    else:
        findings = [Finding("space", "ok", text)]
    if disk.f_files and disk.f_favail < MIN_FREE_INODES:  # Some file systems have no such limit.
        text = f"The disk has room for only {disk.f_favail} more files (inodes)."
        remedy = "Delete small files that you do not need. `du --inodes` finds them."
        findings.append(Finding("inodes", "trouble", text, remedy))
    if disk.f_flag & os.ST_RDONLY:
        remedy = "Check `dmesg` for disk errors, then remount the disk read-write."
        findings.append(Finding("mount", "trouble", "The disk is mounted read-only.", remedy))
    return findings


def evaluate_log(used_bytes: int, max_bytes: int) -> list[Finding]:
    """Warn before the message log reaches its maximum size."""
    if used_bytes < LOG_WARNING_FRACTION * max_bytes:
        return []
    text = f"The message log uses {format_size(used_bytes)} of at most {format_size(max_bytes)}."
    remedy = "Raise storage.map_size_bytes and restart Hearth, or new messages will be refused."
    return [Finding("log", "warning", text, remedy)]


def check_memory(config: Config) -> list[Finding]:
    """Check the memory of this machine, and the limits of the server's control group."""
    return evaluate_memory(Path("/"), _server_pid(config.server.data) or os.getpid())


def evaluate_memory(root: Path, pid: int) -> list[Finding]:
    """Evaluate the memory of a process, by the files in `proc` and `sys` below `root`."""
    machine = _read_counters(root / "proc/meminfo")
    if "MemAvailable" not in machine:
        text = "This system does not report how much memory is available."
        return [Finding("memory", "warning", text, "Mount /proc for Hearth.")]
    free, total = machine["MemAvailable"] * 1024, machine["MemTotal"] * 1024
    remedy = "Stop other programs, add memory, or lower server.workers."
    groups = find_cgroups(root, pid)
    for group in groups:
        limit = _read_text(group / "memory.max").strip()
        if limit.isdecimal():
            # The page cache is reclaimable, so it counts as free.
            left = max(0, int(limit) - _read_counters(group / "memory.stat").get("anon", 0))
            if left < free:
                free, total = left, int(limit)
                remedy = "Raise the memory limit of the service (MemoryMax) or of the container."
    text = f"{format_size(free)} of {format_size(total)} are available."
    findings = [Finding("memory", "ok", text)]
    if free < LOW_MEMORY_BYTES:
        state = "trouble" if free < CRITICAL_MEMORY_BYTES else "warning"
        findings = [Finding("memory", state, f"{text} The system may kill Hearth.", remedy)]
    if groups and (kills := _read_counters(groups[0] / "memory.events").get("oom_kill")):
        text = f"Processes killed by the out-of-memory killer: {kills}."
        findings.append(Finding("kills", "warning", text, remedy))
    return findings


def _server_pid(data: Path) -> int:
    """Return the server's PID, or 0 if it is not running or is in another container."""
    with socket.socket(socket.AF_UNIX) as connection:
        try:
            connection.connect(str(data / "admin.sock"))
        except OSError:
            return 0
        peer = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _PEER_CREDENTIALS.size)
    return _PEER_CREDENTIALS.unpack(peer)[0]


def _read_counters(path: Path) -> dict[str, int]:
    """Parse a file of `name value` lines."""
    lines = (line.split() for line in _read_text(path).splitlines())
    return {name.removesuffix(":"): int(number) for name, number, *_ in lines}


def _read_text(path: Path) -> str:
    try:
        return path.read_text()
    except OSError:
        return ""
