"""Requests and replies about the exports in the import folder."""

from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.operations import RawBody

PIECE_BYTES = 2 << 20
"""Maximum bytes in one piece of an upload."""

FileName = Annotated[str, Meta(min_length=1, max_length=255)]
Size = Annotated[int, Meta(ge=0, le=1 << 50)]


class ImportFileNamed(Struct):
    """An export in the import folder, or an unfinished upload."""

    name: FileName


class ImportUploadAsked(Struct):
    """A file to upload. The same name, size and `fingerprint` continue an earlier upload."""

    name: FileName
    size: Annotated[int, Meta(ge=1, le=1 << 50)]
    fingerprint: Annotated[str, Meta(max_length=100)] = ""


class ImportPieceQuery(Struct):
    """The place of a piece in its file. With `deflated`, the piece is compressed with zlib."""

    offset: Size = 0
    deflated: bool = False


class ImportPiece(RawBody):
    """The bytes of a piece."""


class ImportUploadObject(Struct, kw_only=True):
    """An upload. The next piece starts at `received`. It is complete when that is its `size`."""

    upload: str
    name: str
    size: int
    received: int
    piece_bytes: int = PIECE_BYTES


class ImportFileObject(Struct, kw_only=True):
    """An export in the import folder. If it is not `complete`, its upload has not finished."""

    name: str
    size: int
    received: int
    complete: bool
    changed_at: str


class ImportFileList(Struct, kw_only=True):
    """The import folder. In a `cluster`, it is the folder of the node that is the owner now."""

    folder: str
    free_bytes: int
    cluster: bool
    files: list[ImportFileObject]
