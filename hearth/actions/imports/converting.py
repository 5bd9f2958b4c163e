"""The state that the conversion of one import shares, and the copying of its files."""

import asyncio
from collections.abc import (
    AsyncIterable,
    AsyncIterator,
    Awaitable,
    Callable,
    Mapping,
    Sequence,
    Set,
)

from hearth.actions.messages.assets import MOST_PICTURE_BYTES, picture_type
from hearth.actions.messages.attachments import receive
from hearth.core.errors import FILE_TOO_LARGE, Refused
from hearth.core.ids import first_id
from hearth.core.imports.fitting import Losses
from hearth.core.imports.foreign import ForeignUser, Loss
from hearth.core.media import FileContent
from hearth.core.models.assets import Asset
from hearth.core.models.attachments import Upload
from hearth.core.ports.blobs import TooLarge
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.imports import FileLost, Source
from hearth.core.ports.pictures import BadPicture
from hearth.world.world import World

Authors = Callable[[Sequence[ForeignUser]], Awaitable[tuple[Mapping[int, int], Set[int]]]]
"""Returns the local IDs of users by their foreign IDs, and the foreign IDs that stay out."""

Picture = tuple[bytes, FileContent]
"""The blob of a picture, and its description."""

COPIED_AT_ONCE = 4
"""Maximum messages whose files are copied at the same time."""

MOST_REMEMBERED = 2000
"""Maximum pictures that are remembered by their address, so that each is copied once."""

MOST_RESERVED = 20_000
"""Maximum file IDs that are remembered. Older ones are in the database."""


def future_id(world: World) -> int:
    """Return the lowest ID that this server may still make. No foreign object may have it."""
    return first_id(world.wall_ms() + 1)


def asset_of(path: str, picture: Picture, **owners: int) -> Asset:
    """Return the row of a picture whose address has a hash. `owners` are IDs of the `Asset`."""
    blob, content = picture
    hash = ("a_" if content.animated else "") + blob.hex()[:32]
    return Asset(path=path, hash=hash, blob=blob, type=picture_type(content), **owners)


class Converter:
    """Converts for one run of an import. It stores blobs, and its caller stores everything else.

    A bad object becomes a loss. Only `SourceFailed`, and `Refused` for a full disk, are raised.
    """

    def __init__(self, world: World, source: Source, guild_id: int) -> None:
        self.world, self.source, self.guild_id = world, source, guild_id
        self.losses = Losses()
        self.own_emoji_ids: set[int | None] = set()
        """The emojis that come with the structure. Messages must not bring deleted ones back."""
        self.copying = asyncio.Semaphore(COPIED_AT_ONCE)
        self._pictures: dict[str, Picture | None] = {}
        self._stored_bytes: int | None = None
        self._reserved: dict[int, tuple[int, int]] = {}

    def take_losses(self) -> list[Loss]:
        """Return what the conversion has left out since the last call."""
        return self.losses.take()

    def reserve(self, file_id: int, place: tuple[int, int]) -> bool:
        """Return whether a message may have a file ID, as far as unstored pages are concerned.

        `place` is the channel and the ID of the message.
        """
        if len(self._reserved) > MOST_RESERVED:
            del self._reserved[next(iter(self._reserved))]
        return self._reserved.setdefault(file_id, place) == place

    async def picture(self, url: str | None, subject: str) -> Picture | None:
        """Store a picture of the source without its metadata; return None if it is lost."""
        if not url:
            return None
        if url in self._pictures:
            known = self._pictures[url]
            # A blob that nothing refers to is deleted after some hours.
            if known is None or await self.world.blobs.touch(known[0]):
                return known
        if len(self._pictures) >= MOST_REMEMBERED:
            del self._pictures[next(iter(self._pictures))]
        found = self._pictures[url] = await self._picture(url, subject)
        return found

    async def _picture(self, url: str, subject: str) -> Picture | None:
        world, most = self.world, MOST_PICTURE_BYTES
        try:
            blob, content = await world.pictures.clean(self.source.file(url, most), most)
        except FileLost as lost:
            self.losses.add(lost.reason, subject)
        except TooLarge:
            self.losses.add("file_too_large", subject)
        except BadPicture:
            self.losses.add("picture_unusable", subject)
        except StorageFull as error:
            raise error.refused() from error
        else:
            return blob.hash, content
        return None

    async def file(self, name: str, content: str | bytes, said: str | None) -> Upload | None:
        """Store a file like an upload; return None if it is lost.

        `content` is an address of the source, or the bytes. `said` is the source's type.
        """
        world, limits = self.world, self.world.settings.media
        if limits.guild_bytes and self._stored_bytes is None:
            self._stored_bytes = await world.directory.file_bytes_of(self.guild_id)
        try:
            if not self._has_room(1):
                raise FileLost("storage_limit")
            upload = await receive(world, None, "file", name, said, self._chunks(content))
            if not self._has_room(upload.size):
                raise FileLost("storage_limit")
        except FileLost as lost:
            self.losses.add(lost.reason, name)
        except Refused as refused:
            if isinstance(refused.__cause__, BadPicture):
                self.losses.add("picture_unusable", name)
            elif refused.error.status >= 500:
                raise
            else:
                large = refused.error is FILE_TOO_LARGE
                self.losses.add("file_too_large" if large else "file_type_refused", name)
        else:
            self._stored_bytes = (self._stored_bytes or 0) + upload.size
            return upload
        return None

    def _has_room(self, size: int) -> bool:
        most = self.world.settings.media.guild_bytes
        return not most or (self._stored_bytes or 0) + size <= most

    def _chunks(self, content: str | bytes) -> AsyncIterable[bytes]:
        async def whole(data: bytes) -> AsyncIterator[bytes]:
            yield data

        if isinstance(content, bytes):
            return whole(content)
        return self.source.file(content, self.world.settings.media.file_bytes)
