"""The port of the import folder, where exports wait for their import."""

from typing import Protocol

from msgspec import Struct


class Kept(Struct, frozen=True, kw_only=True):
    """A file or folder in the import folder, or an upload that has not finished."""

    name: str
    size: int
    received: int
    changed_at_ms: int
    upload: str = ""
    """The key of its upload. Lists have it only for unfinished uploads."""


class NoUpload(Exception):
    """No upload has this key."""


class NoRoom(Exception):
    """The disk has too little space for an upload. It lacks `missing_bytes`."""

    def __init__(self, missing_bytes: int) -> None:
        super().__init__(missing_bytes)
        self.missing_bytes = missing_bytes


class BadPiece(Exception):
    """A piece reaches beyond the end of its file, or cannot be unpacked."""


class ImportFolder(Protocol):
    """The exports on the disk of this machine. Only the owner process uses them."""

    path: str
    shared: bool
    """False if another machine can become the owner, and may lack these files."""

    def room_bytes(self) -> int:
        """Return how many bytes still fit on the disk."""
        ...

    async def list(self) -> list[Kept]:
        """Return the exports and the unfinished uploads, the newest first."""
        ...

    async def begin(self, name: str, size: int, fingerprint: str) -> Kept:
        """Return the upload of this file: a new one, or the earlier one. Raises `NoRoom`.

        The upload gets another name if `name` is taken.
        """
        ...

    async def append(self, upload: str, offset: int, data: bytes, *, deflated: bool) -> Kept:
        """Store a piece durably if it starts where the received bytes end, and else ignore it.

        The last piece moves the file into the folder. Raises `NoUpload`, `BadPiece` and `NoRoom`.
        """
        ...

    async def delete(self, name: str) -> bool:
        """Delete an export or an unfinished upload. Return whether it existed."""
        ...

    async def kind(self, path: str) -> str:
        """Return "dce", "slack" or "hearth" by the content of an export. Raises `SourceFailed`."""
        ...
