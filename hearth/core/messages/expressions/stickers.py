"""Stickers of guilds (Discord reference, "Sticker resource")."""

from collections.abc import Iterable
from typing import Annotated, Any

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.users.models import User, UserObject, user_json

MAX_STICKER_BYTES = 512 << 10
MAX_STICKER_SIDE = 320

STANDARD, GUILD = 1, 2
"""Sticker types: as a pack shows a sticker, and as its guild does."""

PNG, APNG, GIF = 1, 2, 4
"""Format types. 3 is Lottie, which is not supported."""


class Sticker(Struct, frozen=True, gc=False, kw_only=True):
    """A sticker of a guild. `tags` names a related emoji, `user_id` created it."""

    id: int
    guild_id: int
    name: str
    tags: str
    format_type: int
    description: str | None = None
    user_id: int | None = None
    available: bool = True


class StickerItem(Struct, frozen=True, gc=False, array_like=True, kw_only=True):
    """A sticker as the record of a message stores it. New fields must be appended."""

    id: int
    name: str
    format_type: int


class StickerObject(Struct, gc=False, kw_only=True):
    """A sticker of a guild. `user` is its creator, for users who manage stickers."""

    id: str
    name: str
    tags: str
    type: int
    format_type: int
    description: str | None
    available: bool
    guild_id: str
    user: UserObject | UnsetType = UNSET


class StickerItemObject(Struct, gc=False, kw_only=True):
    """A sticker of a message."""

    id: str
    name: str
    format_type: int


class PackStickerObject(Struct, gc=False, kw_only=True):
    """A sticker of a pack."""

    id: str
    name: str
    tags: str
    type: int
    format_type: int
    description: str | None
    pack_id: str
    sort_value: int


class StickerPackObject(Struct, gc=False, kw_only=True):
    """A sticker pack. Nothing is sold, so `sku_id` repeats the ID."""

    id: str
    sku_id: str
    name: str
    description: str | None
    stickers: list[PackStickerObject]


class StickerPacksObject(Struct, gc=False):
    """All sticker packs of the server."""

    sticker_packs: list[StickerPackObject]


def sticker_pack_object(
    id: int, name: str, description: str | None, stickers: Iterable[Sticker]
) -> StickerPackObject:
    """Return the stickers of a guild as a pack."""
    rendered = [
        PackStickerObject(
            id=str(sticker.id),
            name=sticker.name,
            tags=sticker.tags,
            type=STANDARD,
            format_type=sticker.format_type,
            description=sticker.description,
            pack_id=str(id),
            sort_value=number,
        )
        for number, sticker in enumerate(sorted(stickers, key=lambda sticker: sticker.id))
    ]
    return StickerPackObject(
        id=str(id), sku_id=str(id), name=name, description=description, stickers=rendered
    )


def sticker_object(sticker: Sticker, user: User | None = None) -> StickerObject:
    """Serialize a sticker, with its creator `user` if the reader may see them."""
    return StickerObject(
        id=str(sticker.id),
        name=sticker.name,
        tags=sticker.tags,
        type=GUILD,
        format_type=sticker.format_type,
        description=sticker.description,
        available=sticker.available,
        guild_id=str(sticker.guild_id),
        user=UNSET if user is None else user_json(user),
    )


def sticker_item(item: StickerItem) -> StickerItemObject:
    """Return a sticker as its message shows it."""
    return StickerItemObject(id=str(item.id), name=item.name, format_type=item.format_type)


StickerName = Annotated[str, Meta(min_length=2, max_length=30)]
StickerTags = Annotated[str, Meta(min_length=1, max_length=200)]
StickerDescription = Annotated[str, Meta(max_length=100)]


class StickerPatch(Struct, kw_only=True):
    """Request body for update_guild_sticker."""

    name: StickerName | UnsetType = UNSET
    tags: StickerTags | UnsetType = UNSET
    description: StickerDescription | UnsetType | None = UNSET

    def values(self) -> dict[str, Any]:
        """Return the changed fields of `Sticker`."""
        values: dict[str, Any] = {}
        if self.name is not UNSET:
            values["name"] = self.name
        if self.tags is not UNSET:
            values["tags"] = self.tags
        if self.description is not UNSET:
            values["description"] = self.description or None
        return values


class StickerCreate(Struct, kw_only=True):
    """Request body for create_guild_sticker, in addition to the `file`."""

    name: StickerName
    tags: StickerTags
    description: StickerDescription | UnsetType | None = UNSET
