"""Tells by its content which program has written an export."""

import re
from typing import Literal

from hearth.core.ports.imports import FileLost, SourceFailed
from hearth.store.imports.archive import Archive
from hearth.store.imports.entries import Entry
from hearth.store.imports.text import Text

Kind = Literal["dce", "slack", "hearth"]

_START_CHARS = 4096
"""Characters at the start of a file that decide its kind."""

_MOST_LOOKS = 2000
"""Maximum files that are opened to find the kind of an export."""

_HEARTH = re.compile(r'\s*\{.*?"format"\s*:\s*"hearth', re.DOTALL)
_DCE = re.compile(
    r'\s*\{(\s*"(guild|channel)"\s*:\s*\{|.*?"(exportedAt|timestampEdited|isPinned)"\s*:)',
    re.DOTALL,
)
"""The exporter's first key, or one of its typical keys if another program has reordered them."""
_DCE_NOT_JSON = re.compile(
    r"AuthorID[,;]Author[,;]Date|={60,}\s+Guild: |<!DOCTYPE html>.*?<title>[^<]* - ", re.DOTALL
)
_OTHER_ARCHIVES = ".7z", ".rar", ".tar", ".gz", ".tgz", ".xz", ".zst", ".bz2", ".zip"


def kind_of(archive: Archive) -> Kind:
    """Return the kind of an export. Raises `SourceFailed` with the remedy for anything else."""
    json_files = [each for each in archive.entries if each.name.lower().endswith(".json")]
    top = [each for each in json_files if each.folder == archive.top]
    if archive.find("channels.json") or archive.find("users.json") or archive.find("groups.json"):
        marked = (start_of(archive, each) for each in top[:_MOST_LOOKS])
        if not any(_HEARTH.match(start) or _DCE.match(start) for start in marked):
            return "slack"
    others = (each for each in archive.entries if not each.name.lower().endswith(".json"))
    reason = "export_kind_unknown"
    for entry in [*top, *json_files, *others][:_MOST_LOOKS]:
        start = start_of(archive, entry)
        if is_dce(start):
            return "dce"
        if entry.folder == archive.top and _HEARTH.match(start):
            return "hearth"
        if is_dce_but_not_json(start):
            reason = "export_not_json"
        elif entry.name.lower().endswith("messages/index.json"):
            reason = "export_is_data_package"
    if any(loss.reason == "zip_torn" for loss in archive.losses):
        reason = "export_torn"
    elif reason == "export_kind_unknown" and _only_archives(archive):
        reason = "export_packed_otherwise"
    raise SourceFailed(reason, archive.name)


def start_of(archive: Archive, entry: Entry) -> str:
    """Return the first characters of a file, or nothing if it cannot be read."""
    try:
        first = next(archive.read(entry), b"")
    except FileLost:
        return ""
    return "".join(Text(iter([first[:_START_CHARS]])))


def is_dce(start: str) -> bool:
    """Return whether a file that starts so is a JSON file of DiscordChatExporter."""
    return bool(_DCE.match(start))


def is_dce_but_not_json(start: str) -> bool:
    """Return whether a file that starts so is in DiscordChatExporter's HTML, CSV or plain text."""
    return bool(_DCE_NOT_JSON.match(start))


def _only_archives(archive: Archive) -> bool:
    names = [each.name.lower() for each in archive.entries]
    return bool(names) and all(name.endswith(_OTHER_ARCHIVES) for name in names)
