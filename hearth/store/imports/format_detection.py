"""Detects an export's format from its content."""

import re
from typing import Literal

from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.core.text.decoding import decode_text
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.entries import ArchiveEntry

ExportFormat = Literal["dce", "slack", "hearth"]

_SNIFF_LENGTH = 4096
"""How many leading characters of a file are inspected."""

_MAX_SNIFFED_FILES, _MAX_SNIFFED_DUMPS = 2000, 20

_HEARTH = re.compile(r'\s*\{.*?"format"\s*:\s*"hearth', re.DOTALL)
_DCE = re.compile(
    r'\s*\{(\s*"(guild|channel)"\s*:\s*\{|.*?"(exportedAt|timestampEdited|isPinned)"\s*:)',
    re.DOTALL,
)
"""The exporter's first key, or one of its typical keys if another program has reordered them."""
_DCE_NOT_JSON = re.compile(
    r"AuthorID[,;]Author[,;]Date|={60,}\s+Guild: |<!DOCTYPE html>.*?<title>[^<]* - ", re.DOTALL
)
_SLACK_DAY = re.compile(r"/[0-9]{4}-[0-9]{2}-[0-9]{2}\.json$")
_SLACKDUMP = re.compile(r'\s*\{(?=.*?"channel_id"\s*:\s*"[CDG][A-Z0-9]+").*?"messages"', re.DOTALL)
_SLACKDUMP_FILE = re.compile(r"slackdump\.sqlite|(workspace|channels|[CDG][A-Z0-9]{8,})\.json\.gz")
_OTHER_ARCHIVES = ".7z", ".rar", ".tar", ".gz", ".tgz", ".xz", ".zst", ".bz2", ".zip"


def detect_export_format(archive: ImportArchive) -> ExportFormat:
    """Detect an export's format. Raises `ImportSourceError` with a remedy if it is unsupported."""
    json_files = [entry for entry in archive.entries if entry.name.lower().endswith(".json")]
    top = [file for file in json_files if file.folder == archive.root]
    if _is_slackdump(archive, top):
        raise ImportSourceError("export_is_slackdump", archive.name)
    if archive.find("channels.json") or archive.find("users.json") or archive.find("groups.json"):
        marked = (read_prefix(archive, item) for item in top[:_MAX_SNIFFED_FILES])
        if not any(_HEARTH.match(prefix) or _DCE.match(prefix) for prefix in marked):
            return "slack"
    others = (entry for entry in archive.entries if not entry.name.lower().endswith(".json"))
    reason = "export_kind_unknown"
    for entry in [*top, *json_files, *others][:_MAX_SNIFFED_FILES]:
        prefix = read_prefix(archive, entry)
        if is_dce(prefix):
            return "dce"
        if entry.folder == archive.root and _HEARTH.match(prefix):
            return "hearth"
        if is_dce_but_not_json(prefix):
            reason = "export_not_json"
        elif entry.name.lower().endswith("messages/index.json"):
            reason = "export_is_data_package"
    if reason == "export_kind_unknown" and _has_only_archives(archive):
        reason = "export_packed_otherwise"
    raise ImportSourceError(reason, archive.name)


def read_prefix(archive: ImportArchive, entry: ArchiveEntry) -> str:
    """Return the first characters of a file, or nothing if it cannot be read."""
    try:
        first = next(archive.read(entry), b"")
    except FileUnavailableError:
        return ""
    return decode_text(first[:_SNIFF_LENGTH])


def is_dce(prefix: str) -> bool:
    """Return whether this prefix belongs to a DiscordChatExporter JSON file."""
    return bool(_DCE.match(prefix))


def is_dce_but_not_json(prefix: str) -> bool:
    """Return whether this prefix belongs to a DiscordChatExporter HTML, CSV or text file."""
    return bool(_DCE_NOT_JSON.match(prefix))


def _is_slackdump(archive: ImportArchive, top: list[ArchiveEntry]) -> bool:
    """Recognize slackdump's own formats. Its exports have a file for each day, as Slack's do."""
    if any(_SLACK_DAY.search(entry.name) for entry in archive.entries):
        return False
    return any(_SLACKDUMP_FILE.fullmatch(entry.filename) for entry in archive.entries) or any(
        _SLACKDUMP.match(read_prefix(archive, entry)) for entry in top[:_MAX_SNIFFED_DUMPS]
    )


def _has_only_archives(archive: ImportArchive) -> bool:
    names = [entry.name.lower() for entry in archive.entries]
    return bool(names) and all(name.endswith(_OTHER_ARCHIVES) for name in names)
