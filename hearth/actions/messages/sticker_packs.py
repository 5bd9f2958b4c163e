"""Sticker packs: the stickers of guilds that the operator offers to everybody on the server."""

from hearth.core.errors import UNKNOWN_STICKER_PACK, Refused
from hearth.core.models.stickers import (
    StickerPackObject,
    StickerPacksObject,
    sticker_pack_object,
)
from hearth.core.operations import operation
from hearth.world.scopes import SignedIn
from hearth.world.world import World


@operation("GET", "/sticker-packs")
async def list_sticker_packs(here: SignedIn) -> StickerPacksObject:
    """Return the sticker packs of this server. Everybody can send their stickers."""
    world = here.world
    found = [await _pack(world, each) for each in dict.fromkeys(world.settings.sticker_packs)]
    return StickerPacksObject([each for each in found if each is not None])


@operation("GET", "/sticker-packs/{pack_id}")
async def get_sticker_pack(here: SignedIn, pack_id: int) -> StickerPackObject:
    """Return a sticker pack. It has the ID of the guild that its stickers come from."""
    world = here.world
    pack = await _pack(world, pack_id) if pack_id in world.settings.sticker_packs else None
    if pack is None:
        raise Refused(UNKNOWN_STICKER_PACK)
    return pack


async def _pack(world: World, guild_id: int) -> StickerPackObject | None:
    # This may be a copy of a home that another process owns. It is only read.
    snapshot = (await world.home(guild_id)).snapshot
    if snapshot is None or (guild := snapshot.guild) is None:
        return None
    return sticker_pack_object(guild.id, guild.name, guild.description, snapshot.stickers.values())
