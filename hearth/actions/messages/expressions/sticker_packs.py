"""Sticker packs: the stickers of guilds that the operator offers to everyone on the server."""

from hearth.core.errors import UNKNOWN_STICKER_PACK, ApiError
from hearth.core.messages.expressions.stickers import (
    StickerPackObject,
    StickerPacksObject,
    sticker_pack_object,
)
from hearth.core.operations import operation
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import UserScope


@operation("GET", "/sticker-packs")
async def list_sticker_packs(scope: UserScope) -> StickerPacksObject:
    """Return the sticker packs of this server. Everyone can send their stickers."""
    runtime = scope.runtime
    packs = [
        await _load_pack(runtime, pack_id)
        for pack_id in dict.fromkeys(runtime.settings.sticker_packs)
    ]
    return StickerPacksObject([pack_id for pack_id in packs if pack_id is not None])


@operation("GET", "/sticker-packs/{pack_id}")
async def get_sticker_pack(scope: UserScope, pack_id: int) -> StickerPackObject:
    """Return a sticker pack. It has the ID of the guild that its stickers come from."""
    runtime = scope.runtime
    pack = await _load_pack(runtime, pack_id) if pack_id in runtime.settings.sticker_packs else None
    if pack is None:
        raise ApiError(UNKNOWN_STICKER_PACK)
    return pack


async def _load_pack(runtime: Runtime, guild_id: int) -> StickerPackObject | None:
    snapshot = (await runtime.load_aggregate(guild_id, members=())).snapshot
    if snapshot is None or (guild := snapshot.guild) is None:
        return None
    return sticker_pack_object(guild.id, guild.name, guild.description, snapshot.stickers.values())
