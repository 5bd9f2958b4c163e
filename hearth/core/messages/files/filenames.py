"""Sanitizes filenames for display, URLs and downloads.

As on Discord, names in URLs are ASCII. The original name is kept as the file's title.
"""

import re
from unicodedata import category
from urllib.parse import quote

from hearth.core.text.unicode import normalize, truncate, truncate_bytes

MAX_URL_NAME_LENGTH = 128
MAX_TITLE_LENGTH = 1024
"""Maximum lengths in characters."""

MAX_DOWNLOAD_BYTES = 200
"""Maximum length of a downloaded or exported file's name. File systems allow about 255 bytes."""

MAX_EXTENSION_LENGTH = 16

_SPOILER = "SPOILER_"

_INVISIBLE_CATEGORIES = ("Cc", "Cf", "Cs")
"""Control characters, format characters and surrogates."""

_JOINERS = "\u200c\u200d"
"""Invisible characters that words of some scripts, and some emoji, need."""

_RESERVED = re.compile(r"(con|prn|aux|nul|com[0-9¹²³]|lpt[0-9¹²³])(?=\.|$)", re.IGNORECASE)
"""Device names that Windows reserves, with any extension."""

_FORBIDDEN_CHARACTERS = re.compile(r'[<>:"/\\|?*]')
"""Characters that Windows allows in no file name."""


def clean_title(title: str) -> str:
    """Remove control characters and bidirectional marks from a title.

    They can disguise the extension: "invoice\\u202efdp.exe" looks like "invoiceexe.pdf".
    """
    visible = (
        c
        for c in normalize("NFC", title)
        if category(c) not in _INVISIBLE_CATEGORIES or c in _JOINERS
    )
    return _truncate_name(" ".join("".join(visible).split()), MAX_TITLE_LENGTH)


def display_filename(name: str) -> str:
    """Return a file's name as its sender wrote it, without folders."""
    return clean_title(name.replace("\\", "/").rpartition("/")[2])


def url_filename(name: str, *, spoiler: bool = False) -> str:
    """Reduce a filename to ASCII letters, digits, dots, hyphens and underscores.

    The extension is preserved. An empty stem becomes "unknown".
    """
    name = normalize("NFKD", display_filename(name)).rstrip(". ")
    stem, _, extension = name.rpartition(".")
    if not stem.strip(". "):
        stem, extension = name, ""
    # Replace characters rather than dropping them, or one extension could turn into another.
    extension = re.sub(
        r"[^A-Za-z0-9_-]+", "_", "".join(c for c in extension if category(c) != "Mn")
    )
    # Keep the spoiler prefix even if nothing else survives.
    spoiler = spoiler or stem.startswith(_SPOILER)
    stem = stem.removeprefix(_SPOILER).encode("ascii", "ignore").decode()
    stem = re.sub(r"[^A-Za-z0-9._-]+", "_", stem).strip("._") or "unknown"
    if spoiler:
        stem = _SPOILER + stem
    elif _RESERVED.match(stem):
        stem = _RESERVED.sub(r"\1_", stem, count=1)
    extension = extension.strip("_")
    return _truncate_name(f"{stem}.{extension}" if extension else stem, MAX_URL_NAME_LENGTH)


def file_title(name: str, filename: str) -> str | None:
    """Return the original name if it differs from `filename`, the name in URLs."""
    written = display_filename(name)
    return None if written in ("", filename, filename.removeprefix(_SPOILER)) else written


def download_name(filename: str, title: str | None) -> str:
    """Return the name to save a file under: its title, with the real extension."""
    name = _FORBIDDEN_CHARACTERS.sub(
        "_", display_filename((title or "").replace("/", "_").replace("\\", "_"))
    )
    name = name.rstrip(". ")
    if not name.strip("_. "):
        return filename
    extension = _extension(filename)
    if _extension(url_filename(name)) != extension:
        name += extension
    if _RESERVED.match(name):
        name = f"_{name}"
    extension = _extension(name)
    stem = name.removesuffix(extension)
    return truncate_bytes(stem, MAX_DOWNLOAD_BYTES - len(extension.encode())) + extension


def dated_name(subject: str, date: str, extension: str) -> str:
    """Return a file's name such as "Den 2026-01-31.zip". A long subject is cut, never the date."""
    stem = _FORBIDDEN_CHARACTERS.sub("_", clean_title(subject)).lstrip(".- ")
    rest = f" {date}{extension}"
    # Leave one byte for the underscore that escapes a reserved name.
    stem = truncate_bytes(stem, MAX_DOWNLOAD_BYTES - len(rest) - 1)
    return (stem.rstrip() + rest).lstrip()


def content_disposition(disposition: str, filename: str, title: str | None) -> str:
    """Return a Content-Disposition value (RFC 6266) with the ASCII and the original name."""
    name = download_name(filename, title)
    plain = f'{disposition}; filename="{filename}"'
    return plain if name == filename else f"{plain}; filename*=UTF-8''{quote(name, safe='')}"


def _extension(name: str) -> str:
    """Return the extension including its dot, or "" if it is missing or too long."""
    stem, dot, extension = name.rpartition(".")
    return f".{extension}" if dot and stem and len(extension) <= MAX_EXTENSION_LENGTH else ""


def _truncate_name(name: str, length: int) -> str:
    """Truncate a name to `length` characters, preserving its extension."""
    extension = _extension(name)
    return name if len(name) <= length else truncate(name, length - len(extension)) + extension
