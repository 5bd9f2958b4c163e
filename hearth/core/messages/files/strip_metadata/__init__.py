"""Strips location and other metadata from photos, videos and sounds without decoding them.

Pixels, color profiles, orientation and animation are preserved. Corrupt files do not raise.

Other content stays, such as titles, clipping paths and a diagram's source. Reencoding or remuxing
would lose some of it. Unrecognized formats keep their metadata.
"""

import mimetypes
import re
from collections.abc import Callable, Iterable
from typing import Literal

from hearth.core.messages.files.images import InputImageType, sniff_image_type
from hearth.core.messages.files.media_headers import sniff_audio_type
from hearth.core.messages.files.strip_metadata import (
    audio,
    embedded,
    isobmff,
    matroska,
    mpeg,
    segments,
)
from hearth.core.messages.files.strip_metadata.edits import Edit, FileData, apply_edits

FileType = (
    InputImageType | Literal["video", "jxl", "matroska", "tiff", "avi", "mpeg", "audio", "other"]
)
"""Files that can have a location. A "video" is an MP4, QuickTime, 3GP or Canon CR3 file."""

_SIGNATURES: dict[FileType, bytes] = {
    "video": rb"....ftyp|\0...(moov|wide)|(?![ -~]{4})....mdat",
    "jxl": rb"\0\0\0\x0c(JXL |jP  )\r\n",  # JPEG 2000 has the same boxes.
    "matroska": rb"\x1a\x45\xdf\xa3",
    "tiff": rb"II[*+U]\0|MM\0[*+]|IIR[OS]\x08\0|MMOR\0|II\xbc\x01",
    "mpeg": rb"(....)?G@[\0\x11][\x10-\x1f]\0",
    "avi": rb"RIFF....AVI ",
    "audio": rb"(RF64|BW64)....WAVE|caff\0\x01|wvpk...\0|MAC .[\x0e\x0f]|TTA1.\0|MPCKSH|MP\+\x07"
    rb"|\xff[\xf4\xf5\xfc\xfd]|\x0b\x77",  # MPEG layer II and AC-3
    "other": rb"FUJIFILMCCD-RAW|8BPS\0|FLV\x01|\x30\x26\xb2\x75\x8e\x66"
    rb"|II....HEAPCCDR|\0MRM|FOVb.\0",
}

_IN_PLACE: dict[FileType, Callable[[FileData], Iterable[Edit]]] = {
    "avif": isobmff.edits,
    "heic": isobmff.edits,
    "video": isobmff.edits,
    "jxl": isobmff.edits,
    "matroska": matroska.edits,
    "tiff": embedded.tiff_edits,
    "mpeg": mpeg.edits,
    "avi": audio.avi_edits,
    "audio": audio.edits,
    "other": embedded.edits,
}
"""Formats with absolute offsets, which must be edited in place."""

_MEDIA_EXTENSIONS = re.compile(
    r"\.(jfif|webp|avif|hei[cf]|hif|jx[lr]|jp2|psd|dng|cr[23]|nef|nrw|arw|orf|rw2|raf|pef|srw"
    r"|crw|mrw|x3f|iiq|3fr|m4[av]|mkv|3g[p2]|flv|wmv|lrv|ins[pv]"
    r"|m?2?ts|m4b|mka|og[agv]|opus|spx|flac|wma|asf|weba|caf|wv|ape|tta|mpc|ac3)$|^[^.]*$"
)
"""Media extensions that `mimetypes` may lack, and names without an extension."""


def file_type(head: bytes) -> FileType | None:
    """Return a file's format by its first bytes, or None if there is nothing to remove."""
    matching: list[FileType] = [
        name for name, start in _SIGNATURES.items() if re.match(start, head, re.DOTALL)
    ]
    if sniff_audio_type(head) is not None:
        matching.append("audio")
    return sniff_image_type(head) or (matching[0] if matching else None)


def may_have_location(filename: str) -> bool:
    """Return whether a file could be a photo, video or sound, judging by its name alone."""
    name = filename.lower()
    guessed = mimetypes.types_map.get(name[name.rfind(".") :], "")
    return (
        guessed.startswith(("image/", "video/", "audio/"))
        or _MEDIA_EXTENSIONS.search(name) is not None
    )


def strip(type: FileType, data: FileData) -> bytes:
    """Return the file without its metadata."""
    return b"".join(stripped_parts(type, data))


def stripped_parts(type: FileType, data: FileData) -> list[memoryview | bytes]:
    """Return the file without its metadata, in parts that share the memory of `data`."""
    if type in _IN_PLACE:
        return apply_edits(data, _IN_PLACE[type](data))
    return segments.stripped_parts(type, data)
