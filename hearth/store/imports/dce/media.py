"""Finds the files that `--media` has saved, also after their folder was moved or renamed."""

import re
from urllib.parse import unquote

from hearth.store.imports.archive import Archive, folded, spellings
from hearth.store.imports.entries import Entry

_ADDRESS = re.compile(r"(?i)https?://")
HASHED = re.compile(r"(?i)-([0-9a-f]{5,16})(\.[^./]*)?$")
"""The end of the names that the exporter gives to files: a part of the address's hash."""


def is_address(url: str) -> bool:
    """Return whether the exporter has left a file on the internet."""
    return bool(_ADDRESS.match(url))


class Media:
    """Turns the paths in JSON files into files of the export."""

    def __init__(self, archive: Archive) -> None:
        self._archive = archive
        self._by_filename: dict[int, list[Entry]] | None = None

    def find(self, path: str | None, folder: str) -> Entry | None:
        """Return the file that a JSON file in `folder` means, or None. Addresses are no files."""
        if not path or is_address(path):
            return None
        for spelling in dict.fromkeys((path, unquote(path))):
            found = self._archive.find(spelling, folder)
            if found is None and HASHED.search(spelling):
                found = self._elsewhere(spelling)
            if found:
                return found
        return None

    def _elsewhere(self, path: str) -> Entry | None:
        """Return the one file with the name of an absolute or outdated path."""
        if self._by_filename is None:
            by_filename: dict[int, list[Entry]] = {}
            for entry in self._archive.entries:
                by_filename.setdefault(hash(folded(entry.filename)), []).append(entry)
            self._by_filename = by_filename
        for spelling in spellings(path.replace("\\", "/")):
            parts = folded(spelling).split("/")
            found = self._by_filename.get(hash(parts[-1]), [])
            # The short hashes of older exports repeat. Then the folder or the size must decide.
            ending = "/" + "/".join(parts[-2:])
            found = [each for each in found if f"/{folded(each.name)}".endswith(ending)] or found
            if len({each.size for each in found}) == 1:
                return found[0]
        return None
