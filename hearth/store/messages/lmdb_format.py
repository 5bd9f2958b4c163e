"""Opens message logs so that each new one gets the format that a repair can read."""

from pathlib import Path
from typing import Any

import lmdb

from hearth.store.messages.swap import DATA_FILE

_LIB_VERSION = 0
"""LMDB 0.9, whose pages `pages.py` parses. The binding's default may change to 1.0."""


def open_lmdb(folder: Path, **options: Any) -> lmdb.Environment:
    """Open or create a log with the options of `lmdb.open`. An existing one keeps its format."""
    file = folder / DATA_FILE
    if not file.exists() or file.stat().st_size == 0:
        options["lib_version"] = _LIB_VERSION
    return lmdb.open(str(folder), **options)
