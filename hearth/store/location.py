"""Records where a data directory last ran, so that it notices when it was moved or copied.

The two look alike, unless the data was taken from a running server, or the directory that it came
from has run since.
"""

import hashlib
import logging
import os
import secrets
import time
from contextlib import suppress
from pathlib import Path
from threading import Lock

import msgspec
from msgspec import Struct

from hearth.core.backups.manifest import KEY_FILE
from hearth.util.atomic_write import write_atomically

logger = logging.getLogger(__name__)

LOCATION_FILE = "location.json"
"""Backups exclude it, because a restore is the operator's choice."""

MACHINE_ID_FILE = Path("/etc/machine-id")
BOOT_ID_FILE = Path("/proc/sys/kernel/random/boot_id")
INTERFACES_DIR = Path("/sys/class/net")
DISKS_DIR = Path("/sys/dev/block")

_PERMANENT_ADDRESS = "0"
_DISK_ID_FILES = "wwid", "serial", "device/wwid", "device/serial"


class Location(Struct, frozen=True):
    """A directory on a machine. It survives reboots and recreated containers."""

    path: str
    inode: int
    machine: str
    mac_addresses: frozenset[str]
    """A cloned VM often keeps its machine ID, but needs new addresses to join the network."""
    disk_ids: frozenset[str] = frozenset()
    """A container sees neither its host's machine ID nor its addresses, but does see these."""
    key_ctime_ns: int = 0
    """FAT, FUSE and overlays may renumber inodes at each mount. A copied key gets a new ctime."""

    def matches(self, earlier: "Location") -> bool:
        """Return whether this is the same directory, even if it was renamed."""
        if not self._has_files_of(earlier) or self._is_other_machine(earlier):
            return False
        if _differ(self.mac_addresses, earlier.mac_addresses):
            return False
        if _differ(self.disk_ids, earlier.disk_ids):
            return False
        return self._has_path_of(earlier)

    def is_same_storage(self, earlier: "Location") -> bool:
        """Like `matches`, but tolerate new hardware around the same disk.

        One changed ID is too little to refuse a start: containers and network cards get replaced.
        """
        if not self._has_files_of(earlier) or not self._has_path_of(earlier):
            return False
        if self.disk_ids and earlier.disk_ids:
            return not self.disk_ids.isdisjoint(earlier.disk_ids)
        return self.machine == earlier.machine or not _differ(
            self.mac_addresses, earlier.mac_addresses
        )

    def _is_other_machine(self, earlier: "Location") -> bool:
        """Return whether a new machine ID counts. Some hosts make one at each boot."""
        if self.machine == earlier.machine:
            return False
        if self.disk_ids & earlier.disk_ids or self.mac_addresses & earlier.mac_addresses:
            return False
        # A copy can get the same inode, as the root of a volume does, but not the same ctime.
        return self.key_ctime_ns != earlier.key_ctime_ns

    def _has_files_of(self, earlier: "Location") -> bool:
        if self.inode == earlier.inode:
            return True
        return self.key_ctime_ns != 0 and self.key_ctime_ns == earlier.key_ctime_ns

    def _has_path_of(self, earlier: "Location") -> bool:
        if self.path == earlier.path:
            return True
        try:  # A cloned file system has the same inode numbers.
            is_server = (Path(earlier.path) / LOCATION_FILE).exists()
            return not is_server or Path(earlier.path).samefile(self.path)
        except OSError:
            return True


class LocationRecord(Struct):
    """The content of `LOCATION_FILE`. `server` is the same in all copies, and `run` is one start.

    `origin` is the path before the last move, and `origin_run` the last start there.
    `is_unconfirmed` is missing after a move under a version that asked for no confirmation.
    """

    location: Location
    server: str
    run: str = ""
    is_running: bool = False
    moved_at: float = 0
    origin: str = ""
    origin_run: str = ""
    is_copy: bool = False
    is_unconfirmed: bool = False


class LocationFile:
    """Implements the `DataLocation` port. Opening writes nothing, so commands leave no trace."""

    def __init__(self, data: Path, wall: float) -> None:
        self._path = data / LOCATION_FILE
        self._lock = Lock()
        location = identify_location(data)
        record = _read_record(data) or LocationRecord(location, secrets.token_hex(16))
        self.has_just_moved = not location.matches(record.location)
        if self.has_just_moved:
            record.is_copy |= record.is_running
            record.moved_at = wall
            record.origin = record.location.path
            record.origin_run = record.run
            record.is_unconfirmed = True
        record.location = location
        record.is_running = False
        self._record = record

    @property
    def moved_at(self) -> float:
        return self._record.moved_at

    def needs_confirmation(self) -> bool:
        """Return whether the directory is in a new place that no operator has accepted."""
        return self._record.is_unconfirmed or self.is_copy()

    def is_copy(self) -> bool:
        record = self._record
        if record.is_copy or record.origin in ("", record.location.path):
            return record.is_copy
        original = _read_record(Path(record.origin))
        if original is None or original.server != record.server:
            return False
        # Data that arrived there later is a copy of this one.
        return original.run != record.origin_run and original.moved_at < record.moved_at

    def set_running(self, is_running: bool) -> None:
        if is_running != self._record.is_running:
            self._record.is_running = is_running
            if is_running:
                self._record.run = secrets.token_hex(8)
            self._save()

    def confirm(self) -> None:
        record = self._record
        self._record = LocationRecord(record.location, record.server, record.run, record.is_running)
        if record.is_running:
            self._save()
        else:  # A command may run outside the server's container, so the next start decides.
            with self._lock, suppress(OSError):
                self._path.unlink()

    def _save(self) -> None:
        try:
            with self._lock:
                write_atomically(self._path, msgspec.json.encode(self._record))
        except OSError as error:  # A full disk has its own alert.
            logger.info("location not recorded reason=%s", error)


def has_moved(data: Path) -> bool:
    """Return whether a directory is in a new place that no operator has confirmed."""
    return LocationFile(data, time.time()).needs_confirmation()


def was_copied(data: Path) -> bool:
    """Return whether the last server ran on other files than these. A move copies them too."""
    record = _read_record(data)
    return record is not None and not identify_location(data).is_same_storage(record.location)


def identify_location(data: Path) -> Location:
    """Return where a directory is now."""
    addresses = frozenset(
        _read_text(device.parent / "address")
        for device in INTERFACES_DIR.glob("*/device")  # Bridges and veth pairs have none.
        if _read_text(device.parent / "addr_assign_type") == _PERMANENT_ADDRESS
    )
    machine = _hash(_read_text(MACHINE_ID_FILE))
    stat = data.stat()
    disk = DISKS_DIR / f"{os.major(stat.st_dev)}:{os.minor(stat.st_dev)}"
    if (disk / "partition").exists():
        disk = disk.resolve().parent
    disk_ids = frozenset(_hash(id) for name in _DISK_ID_FILES if (id := _read_text(disk / name)))
    key_ctime_ns = 0
    with suppress(OSError):  # Two directories may mount the same key, but each has its own spare.
        keys = data.glob(f"{KEY_FILE}*")
        key_ctime_ns = max((key.lstat().st_ctime_ns for key in keys), default=0)
    return Location(str(data.resolve()), stat.st_ino, machine, addresses, disk_ids, key_ctime_ns)


def identify_instance(data: Path) -> str:
    """Return an ID that differs for every copy of a directory, but also changes at each reboot."""
    stat = data.stat()
    return _hash(f"{_read_text(BOOT_ID_FILE)} {stat.st_dev} {stat.st_ino}")


def _differ(ids: frozenset[str], earlier: frozenset[str]) -> bool:
    """Return whether hardware was replaced. IDs that are hidden show nothing."""
    return bool(ids and earlier) and ids.isdisjoint(earlier)


def _read_record(data: Path) -> LocationRecord | None:
    with suppress(OSError, ValueError):
        return msgspec.json.decode((data / LOCATION_FILE).read_bytes(), type=LocationRecord)
    return None


def _read_text(path: Path) -> str:
    with suppress(OSError, ValueError):
        return path.read_text().strip()
    return ""


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:32]
