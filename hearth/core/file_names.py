"""The names of a file: as its sender wrote it, in addresses, and on the disk of who downloads it.

Addresses have ASCII names, as Discord's do. The name as written is kept as the file's title.
"""

import re
from unicodedata import category
from urllib.parse import quote

from hearth.core.text.unicode import normalize, truncate, truncate_bytes

MAX_ADDRESS_NAME = 128
MAX_WRITTEN_NAME = 1024
"""Maximum lengths in characters."""

MAX_DOWNLOAD_BYTES = 200
"""Maximum length of a downloaded or exported file's name. File systems allow about 255 bytes."""

MAX_ENDING = 16

_SPOILER = "SPOILER_"

_UNSEEN = ("Cc", "Cf", "Cs")
"""Categories of control and format characters, and of halves of characters."""

_JOINERS = "\u200c\u200d"
"""Invisible characters that words of some scripts, and some emoji, need."""

_RESERVED = re.compile(r"(con|prn|aux|nul|com[0-9¹²³]|lpt[0-9¹²³])(?=\.|$)", re.IGNORECASE)
"""Names that Windows reserves for devices, with any ending."""

_NO_FILE_NAME = re.compile(r'[<>:"/\\|?*]')
"""Characters that Windows allows in no file name."""


def clean_title(title: str) -> str:
    """Return a title without control characters and marks of direction.

    They could hide the true ending of a file: "invoice\\u202efdp.exe" looks like "invoiceexe.pdf".
    """
    shown = (c for c in normalize("NFC", title) if category(c) not in _UNSEEN or c in _JOINERS)
    return _shortened(" ".join("".join(shown).split()), MAX_WRITTEN_NAME)


def written_name(name: str) -> str:
    """Return a file's name as its sender wrote it, without folders."""
    return clean_title(name.replace("\\", "/").rpartition("/")[2])


def address_name(name: str, *, spoiler: bool = False) -> str:
    """Return a file's name for addresses: ASCII letters, digits, dots, dashes and underscores.

    The ending stays. If nothing else is left of the name, the result is called "unknown".
    """
    name = normalize("NFKD", written_name(name)).rstrip(". ")
    stem, _, ending = name.rpartition(".")
    if not stem.strip(". "):
        stem, ending = name, ""
    # Replace letters instead of removing them, or one ending could turn into another.
    ending = re.sub(r"[^A-Za-z0-9_-]+", "_", "".join(c for c in ending if category(c) != "Mn"))
    # The mark of a spoiler must stay even if nothing else of the name does.
    spoiler = spoiler or stem.startswith(_SPOILER)
    stem = stem.removeprefix(_SPOILER).encode("ascii", "ignore").decode()
    stem = re.sub(r"[^A-Za-z0-9._-]+", "_", stem).strip("._") or "unknown"
    if spoiler:
        stem = _SPOILER + stem
    elif _RESERVED.match(stem):
        stem = _RESERVED.sub(r"\1_", stem, count=1)
    ending = ending.strip("_")
    return _shortened(f"{stem}.{ending}" if ending else stem, MAX_ADDRESS_NAME)


def title_of(name: str, filename: str) -> str | None:
    """Return the name as written if it says more than `filename`, the name in addresses."""
    written = written_name(name)
    return None if written in ("", filename, filename.removeprefix(_SPOILER)) else written


def download_name(filename: str, title: str | None) -> str:
    """Return the name under which a file is saved: its title, with the ending of the file."""
    name = _NO_FILE_NAME.sub("_", written_name((title or "").replace("/", "_").replace("\\", "_")))
    name = name.rstrip(". ")
    if not name.strip("_. "):
        return filename
    ending = _ending(filename)
    if _ending(address_name(name)) != ending:
        name += ending
    if _RESERVED.match(name):
        name = f"_{name}"
    ending = _ending(name)
    stem = name.removesuffix(ending)
    return truncate_bytes(stem, MAX_DOWNLOAD_BYTES - len(ending.encode())) + ending


def dated_name(subject: str, date: str, ending: str) -> str:
    """Return a file's name such as "Den 2026-01-31.zip". A long subject is cut, never the date."""
    stem = _NO_FILE_NAME.sub("_", clean_title(subject)).lstrip(".- ")
    rest = f" {date}{ending}"
    # One byte stays free for the mark before a reserved name.
    stem = truncate_bytes(stem, MAX_DOWNLOAD_BYTES - len(rest) - 1)
    return (stem.rstrip() + rest).lstrip()


def content_disposition(how: str, filename: str, title: str | None) -> str:
    """Return the header that names a download (RFC 6266), in ASCII and as written."""
    name = download_name(filename, title)
    plain = f'{how}; filename="{filename}"'
    return plain if name == filename else f"{plain}; filename*=UTF-8''{quote(name, safe='')}"


def _ending(name: str) -> str:
    """Return the ending with its dot; empty if there is none, or if it is too long for one."""
    stem, dot, ending = name.rpartition(".")
    return f".{ending}" if dot and stem and len(ending) <= MAX_ENDING else ""


def _shortened(name: str, length: int) -> str:
    """Return a name of at most `length` characters that keeps its ending."""
    ending = _ending(name)
    return name if len(name) <= length else truncate(name, length - len(ending)) + ending
