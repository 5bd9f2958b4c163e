"""Finds out whether a directory is on a network share, where LMDB and SQLite can lose data."""

import re
from pathlib import Path

NETWORK_FILESYSTEMS = {"nfs", "nfs4", "cifs", "smb3", "smbfs", "ncpfs", "afs", "fuse.sshfs"}
"""File systems without the locks and shared memory that both databases need."""

MOUNTS = Path("/proc/self/mountinfo")


def detect_network_share(path: Path, mounts: Path = MOUNTS) -> str | None:
    """Return the type of the network file system that `path` is on, such as `nfs4`.

    Return None for local disks, and if the system does not tell.
    """
    resolved, fs_type = path.resolve(), None
    try:
        lines = mounts.read_text(encoding="utf-8", errors="surrogateescape").splitlines()
    except OSError:
        return None
    longest = -1
    for line in lines:
        # proc(5): the fifth field is the mount point, and the type follows a lone hyphen.
        mounted, _, source = line.partition(" - ")
        point = Path(re.sub(r"\\([0-7]{3})", lambda m: chr(int(m[1], 8)), mounted.split(" ")[4]))
        # Later mounts shadow earlier ones at the same path.
        if resolved.is_relative_to(point) and len(point.parts) >= longest:
            longest, fs_type = len(point.parts), source.split(" ")[0]
    return fs_type if fs_type in NETWORK_FILESYSTEMS else None
