"""The names of a file: as its sender wrote it, in addresses, and on the disk of who downloads it.

Addresses have ASCII names, as Discord's do. The name as written is kept as the file's title.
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
"""Categories of control and format characters, and of halves of characters."""

_JOINERS = "\u200c\u200d"
"""Invisible characters that words of some scripts, and some emoji, need."""

_RESERVED = re.compile(r"(con|prn|aux|nul|com[0-9¹²³]|lpt[0-9¹²³])(?=\.|$)", re.IGNORECASE)
"""Names that Windows reserves for devices, with any ending."""

_FORBIDDEN_CHARACTERS = re.compile(r'[<>:"/\\|?*]')
"""Characters that Windows allows in no file name."""


def clean_title(title: str) -> str:
    """Return a title without control characters and marks of direction.

    They could hide the true ending of a file: "invoice\\u202efdp.exe" looks like "invoiceexe.pdf".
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
    """Return a file's name for addresses: ASCII letters, digits, dots, dashes and underscores.

    The ending stays. If nothing else is left of the name, the result is called "unknown".
    """
    name = normalize("NFKD", display_filename(name)).rstrip(". ")
    stem, _, extension = name.rpartition(".")
    if not stem.strip(". "):
        stem, extension = name, ""
    # Replace letters instead of removing them, or one ending could turn into another.
    extension = re.sub(
        r"[^A-Za-z0-9_-]+", "_", "".join(c for c in extension if category(c) != "Mn")
    )
    # The mark of a spoiler must stay even if nothing else of the name does.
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
    """Return the name as written if it says more than `filename`, the name in addresses."""
    written = display_filename(name)
    return None if written in ("", filename, filename.removeprefix(_SPOILER)) else written


def download_name(filename: str, title: str | None) -> str:
    """Return the name under which a file is saved: its title, with the ending of the file."""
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
    # One byte stays free for the mark before a reserved name.
    stem = truncate_bytes(stem, MAX_DOWNLOAD_BYTES - len(rest) - 1)
    return (stem.rstrip() + rest).lstrip()


def content_disposition(disposition: str, filename: str, title: str | None) -> str:
    """Return the header that names a download (RFC 6266), in ASCII and as written."""
    name = download_name(filename, title)
    plain = f'{disposition}; filename="{filename}"'
    return plain if name == filename else f"{plain}; filename*=UTF-8''{quote(name, safe='')}"


def _extension(name: str) -> str:
    """Return the ending with its dot; empty if there is none, or if it is too long for one."""
    stem, dot, extension = name.rpartition(".")
    return f".{extension}" if dot and stem and len(extension) <= MAX_EXTENSION_LENGTH else ""


def _truncate_name(name: str, length: int) -> str:
    """Return a name of at most `length` characters that keeps its ending."""
    extension = _extension(name)
    return name if len(name) <= length else truncate(name, length - len(extension)) + extension
