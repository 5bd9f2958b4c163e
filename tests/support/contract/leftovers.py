"""What a store leaves behind: processes and file contents."""

import os
from pathlib import Path


def writers(tmp_path: Path) -> list[int]:
    """Return the IDs of this test's own processes that write the index."""
    own = Path(f"/proc/self/task/{os.getpid()}/children").read_text().split()
    return [int(id) for id in own if str(tmp_path) in Path(f"/proc/{id}/cmdline").read_text()]


SECRET = b"regretted"


def files_with(folder: Path, word: bytes = SECRET) -> list[str]:
    return [p.name for p in folder.rglob("*") if p.is_file() and word in p.read_bytes()]
