"""Finds the files that `--media` has saved, even after their folder was moved or renamed."""

import re
from urllib.parse import unquote

from hearth.store.imports.archive import ImportArchive, encoding_variants, fold_filename
from hearth.store.imports.entries import ArchiveEntry

_URL = re.compile(r"(?i)https?://")
HASHED_SUFFIX = re.compile(r"(?i)-([0-9a-f]{5,16})(\.[^./]*)?$")
"""The suffix that the exporter appends to file names: part of the URL's hash."""


def is_url(url: str) -> bool:
    """Return whether this is a remote URL rather than a saved file."""
    return bool(_URL.match(url))


class DceMediaResolver:
    """Turns the paths in JSON files into files of the export."""

    def __init__(self, archive: ImportArchive) -> None:
        self._archive = archive
        self._by_filename: dict[int, list[ArchiveEntry]] | None = None

    def find(self, path: str | None, folder: str) -> ArchiveEntry | None:
        """Resolve a path from a JSON file in `folder`. Return None for URLs and missing files."""
        if not path or is_url(path):
            return None
        for spelling in dict.fromkeys((path, unquote(path))):
            entry = self._archive.find(spelling, folder)
            if entry is None and HASHED_SUFFIX.search(spelling):
                entry = self._find_by_filename(spelling)
            if entry:
                return entry
        return None

    def _find_by_filename(self, path: str) -> ArchiveEntry | None:
        """Find a unique file by name, for absolute or outdated paths."""
        if self._by_filename is None:
            by_filename: dict[int, list[ArchiveEntry]] = {}
            for entry in self._archive.entries:
                by_filename.setdefault(hash(fold_filename(entry.filename)), []).append(entry)
            self._by_filename = by_filename
        for spelling in encoding_variants(path.replace("\\", "/")):
            parts = fold_filename(spelling).split("/")
            candidates = self._by_filename.get(hash(parts[-1]), [])
            # The short hashes in older exports collide, so use the folder or size to decide.
            suffix = "/" + "/".join(parts[-2:])
            candidates = [
                item for item in candidates if f"/{fold_filename(item.name)}".endswith(suffix)
            ] or candidates
            if len({item.size for item in candidates}) == 1:
                return candidates[0]
        return None
