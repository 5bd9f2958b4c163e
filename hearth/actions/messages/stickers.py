"""Stickers of guilds, and of messages (Discord reference, "Sticker resource")."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.messages.expressions import Expressions
from hearth.core.errors import (
    FILE_TOO_LARGE,
    INVALID_STICKER,
    MAX_STICKERS,
    UNKNOWN_STICKER,
    Refused,
    invalid_form,
)
from hearth.core.events.guilds import GuildStickersUpdate
from hearth.core.models.assets import Asset
from hearth.core.models.attachments import Upload
from hearth.core.models.audit import AuditAction
from hearth.core.models.stickers import (
    APNG,
    GIF,
    MOST_STICKER_BYTES,
    MOST_STICKER_SIDE,
    MOST_STICKERS,
    PNG,
    Sticker,
    StickerCreate,
    StickerItem,
    StickerObject,
    StickerPatch,
    sticker_object,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.world.scopes import InChannel, InGuild, SignedIn
from hearth.world.world import World

STICKERS = Expressions[Sticker](
    all_of=lambda snapshot: snapshot.stickers,
    unknown=UNKNOWN_STICKER,
    audited=("name", "tags", "description", "format_type"),
    actions=(AuditAction.STICKER_CREATE, AuditAction.STICKER_UPDATE, AuditAction.STICKER_DELETE),
    event=GuildStickersUpdate,
)


@operation("GET", "/guilds/{guild_id}/stickers", anywhere=True)
async def list_guild_stickers(here: InGuild) -> list[StickerObject]:
    """The guild's stickers. Their creators are shown to people who manage stickers."""
    return await _shown(here, *here.snapshot.stickers.values())


@operation("GET", "/guilds/{guild_id}/stickers/{sticker_id}", anywhere=True)
async def get_guild_sticker(here: InGuild, sticker_id: int) -> StickerObject:
    """One sticker. Its creator is shown to people who manage stickers."""
    return (await _shown(here, STICKERS.get(here, sticker_id)))[0]


@operation("GET", "/stickers/{sticker_id}")
async def get_sticker(here: SignedIn, sticker_id: int) -> StickerObject:
    """A sticker from any guild of the caller, or from a pack."""
    sticker = await _reachable(here.world, here.who.user_id, sticker_id)
    if sticker is None:
        raise Refused(UNKNOWN_STICKER)
    return sticker_object(sticker)


@operation(
    "POST",
    "/guilds/{guild_id}/stickers",
    needs=P.CREATE_GUILD_EXPRESSIONS,
    commits=True,
    status=201,
    files=P.CREATE_GUILD_EXPRESSIONS,
)
async def create_guild_sticker(here: InGuild, body: StickerCreate) -> StickerObject:
    """Create a sticker from a `file`: a PNG, APNG or GIF of up to 512 KiB and 320 pixels a side."""
    upload, format_type = _picture(here.uploads)
    if len(here.snapshot.stickers) >= MOST_STICKERS:
        raise Refused(MAX_STICKERS)
    sticker = Sticker(
        id=here.world.make_id(),
        guild_id=here.guild.id,
        name=body.name,
        tags=body.tags,
        format_type=format_type,
        description=body.description or None,
        user_id=here.who.user_id or None,
    )
    asset = Asset(
        path=f"stickers/{sticker.id}",
        hash=None,
        blob=upload.blob,
        type="gif" if format_type == GIF else "png",
        sticker_id=sticker.id,
    )
    await STICKERS.commit(here, None, sticker, asset)
    return (await _shown(here, sticker))[0]


@operation("PATCH", "/guilds/{guild_id}/stickers/{sticker_id}", commits=True)
async def update_guild_sticker(here: InGuild, sticker_id: int, body: StickerPatch) -> StickerObject:
    """Change a sticker's name, related emoji or description."""
    before = STICKERS.get_to_change(here, sticker_id)
    after = replace(before, **body.values())
    if after != before:
        await STICKERS.commit(here, before, after)
    return (await _shown(here, after))[0]


@operation("DELETE", "/guilds/{guild_id}/stickers/{sticker_id}", commits=True)
async def delete_guild_sticker(here: InGuild, sticker_id: int) -> None:
    """Delete a sticker and its picture. Messages keep its name."""
    await STICKERS.commit(here, STICKERS.get_to_change(here, sticker_id), None)


async def stickers_of(here: InChannel, ids: Sequence[int]) -> tuple[StickerItem, ...]:
    """Return the stickers for a message, each once.

    Refuses stickers of guilds that the caller is not in. In guilds, stickers of other guilds need
    USE_EXTERNAL_STICKERS. Stickers of packs need neither.
    """
    items: list[StickerItem] = []
    for sticker_id in dict.fromkeys(ids):
        sticker = here.snapshot.stickers.get(sticker_id)
        if sticker is None:
            sticker = await _reachable(here.world, here.who.user_id, sticker_id)
            packs = here.world.settings.sticker_packs
            if sticker and here.snapshot.guild is not None and sticker.guild_id not in packs:
                here.require(P.USE_EXTERNAL_STICKERS)
        if sticker is None or not sticker.available:
            raise Refused(INVALID_STICKER)
        items.append(StickerItem(id=sticker.id, name=sticker.name, format_type=sticker.format_type))
    return tuple(items)


async def _reachable(world: World, user_id: int, sticker_id: int) -> Sticker | None:
    """Return a sticker if the user is a member of its guild, or if it belongs to a pack."""
    sticker = await world.directory.sticker(sticker_id)
    if sticker is None:
        return None
    # This may be a copy of a home that another process owns. It is only read.
    snapshot = (await world.home(sticker.guild_id)).snapshot
    offered = sticker.guild_id in world.settings.sticker_packs
    if snapshot is None or not (offered or snapshot.admits(user_id)):
        return None
    return snapshot.stickers.get(sticker_id)


def _picture(uploads: Sequence[Upload]) -> tuple[Upload, int]:
    """Return the file of the request, and its format type."""
    if [upload.part for upload in uploads] != ["file"]:
        raise invalid_form((("file",), "BASE_TYPE_REQUIRED", "This field is required"))
    (upload,) = uploads
    if upload.size > MOST_STICKER_BYTES:
        raise Refused(FILE_TOO_LARGE)
    if upload.width is None or upload.content_type not in ("image/png", "image/gif"):
        text = "A sticker must be a PNG, APNG or GIF. Lottie files are not supported."
        raise invalid_form((("file",), "IMAGE_INVALID", text))
    if max(upload.width, upload.height or 0) > MOST_STICKER_SIDE:
        text = f"A sticker can have up to {MOST_STICKER_SIDE} by {MOST_STICKER_SIDE} pixels."
        raise invalid_form((("file",), "IMAGE_INVALID", text))
    if upload.content_type == "image/gif":
        return upload, GIF
    return upload, APNG if upload.animated else PNG


async def _shown(here: InGuild, *stickers: Sticker) -> list[StickerObject]:
    creators = await STICKERS.creators(here, stickers)
    return [sticker_object(each, creators.get(each.user_id or 0)) for each in stickers]
