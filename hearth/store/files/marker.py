"""Tells the directory of uploaded files from the mount point of a disk that is missing."""

from collections.abc import Sequence
from pathlib import Path

from hearth.core.backups.manifest import BLOBS_DIR
from hearth.core.ports.errors import StorageError, StorageOpenError
from hearth.store.files.scrub import Scrubber
from hearth.store.filesystem import make_private_dirs
from hearth.util.atomic_write import write_atomically

MARKER_FILE = "hearth-files"
"""Exists in `blobs/`, and so goes missing with its disk."""

EXPECTED_FILE = "blobs.expected"
"""Exists in the data directory once `blobs/` has had its marker."""

SAMPLE_SIZE = 100
"""How many of the files that the metadata names identify a directory without a marker."""

MISSING_DISK_REMEDY = (
    "Check that the data is fully copied and its disk is mounted. If the files are lost, run"
    " `hearth admin repair`."
)


def is_marked(blobs: Path) -> bool:
    """Return whether a directory has the marker."""
    return (blobs / MARKER_FILE).exists()


def write_marker(blobs: Path) -> None:
    """Declare that a directory is the one for uploaded files."""
    if not is_marked(blobs):
        make_private_dirs(blobs)
        write_atomically(blobs / MARKER_FILE, b"Hearth stores files only where this file exists.\n")


def require_blobs(data: Path, sample: Sequence[bytes]) -> None:
    """Raise `StorageOpenError` if the disk of `blobs/` is missing. Change nothing.

    A directory of an earlier version has no marker. It must have most of the files in `sample`,
    because those versions wrote new uploads into an empty mount point.
    """
    blobs = data / BLOBS_DIR
    if is_marked(blobs):
        return
    names = {hash.hex() for hash in sample} - {*Scrubber(blobs, lambda: 0.0).written_off()}
    present = [name for name in names if (blobs / name[:2] / name[2:4] / name).exists()]
    is_new = not names and not (data / EXPECTED_FILE).exists()
    if not is_new and 2 * len(present) <= len(names):
        raise StorageOpenError(f"{blobs} lacks this server's uploaded files. {MISSING_DISK_REMEDY}")


def adopt_blobs(data: Path, sample: Sequence[bytes]) -> None:
    """Raise like `require_blobs`, or else write the markers."""
    require_blobs(data, sample)
    write_marker(data / BLOBS_DIR)
    if not (data / EXPECTED_FILE).exists():
        write_atomically(data / EXPECTED_FILE, b"")


def missing_disk_error(blobs: Path) -> StorageError:
    """Return the error for a disk that has gone while the server runs."""
    return StorageError(f"The disk of {blobs} is missing. Mount it again.", "file storage missing")
