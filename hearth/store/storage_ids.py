"""The files that tie a data directory to its PostgreSQL database or Cassandra keyspace."""

import re
from pathlib import Path

from hearth.core.ports.errors import StorageOpenError
from hearth.store.filesystem import read_or_empty

DAMAGED_ID_HINT = "If this directory is the right one, run `hearth admin repair`."


def read_storage_id(path: Path) -> str:
    """Return the ID in a file, or an empty string if there is none. Raises `StorageOpenError`."""
    if not path.exists():
        return ""
    content = read_or_empty(path).strip()
    if not re.fullmatch(rb"[ -~]+", content):
        raise StorageOpenError(f"{path} is damaged. Run `hearth admin repair`.")
    return content.decode()
