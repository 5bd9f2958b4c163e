"""Writes the executable: launcher/unpack.c, the compressed tree, and the ID of the tree."""

import hashlib
import io
from pathlib import Path

from release import archives
from release.base import Build
from release.launchers import compile_launcher


def write(build: Build, out: Path) -> Path:
    """Write the executable into a folder, and return its path."""
    buffer = io.BytesIO()
    with archives.open_tar_zstd(build, buffer) as archive:
        archive.tree(build.tree)
    payload = buffer.getvalue()
    id = hashlib.sha256(payload).hexdigest()[:32]
    path = out / build.stem
    compile_launcher(
        build,
        "unpack",
        path,
        TREE_ID=f'"{id}"',
        PAYLOAD_BYTES=len(payload),
        TREE_MB=archive.file_bytes * 11 // 10**7,  # Add 10% for partly filled blocks.
    )
    with path.open("ab") as file:
        file.write(payload + id.encode())
    return path
