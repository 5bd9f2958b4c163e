"""Stickers of guilds, and of messages (Discord reference, "Sticker resource")."""

from collections.abc import Sequence

from msgspec.structs import replace

from hearth.actions.messages.expressions.base import ExpressionManager
from hearth.actions.messages.files.assets import charge_asset
from hearth.core.errors import (
    FILE_TOO_LARGE,
    INVALID_STICKER,
    MAX_STICKERS,
    UNKNOWN_STICKER,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildStickersUpdate
from hearth.core.messages.expressions.stickers import (
    APNG,
    GIF,
    MAX_STICKER_BYTES,
    MAX_STICKER_SIDE,
    PNG,
    Sticker,
    StickerCreate,
    StickerItem,
    StickerObject,
    StickerPatch,
    sticker_object,
)
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import Upload
from hearth.core.messages.limits import require_free_slot
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.runtime.refetch import refetch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, GuildScope, UserScope

STICKERS = ExpressionManager[Sticker](
    get_all=lambda snapshot: snapshot.stickers,
    not_found_error=UNKNOWN_STICKER,
    get_limit=lambda limits: limits.stickers,
    audited=("name", "tags", "description", "format_type"),
    actions=(AuditAction.STICKER_CREATE, AuditAction.STICKER_UPDATE, AuditAction.STICKER_DELETE),
    event=GuildStickersUpdate,
)


@operation("GET", "/guilds/{guild_id}/stickers", runs_on="any_worker")
async def list_guild_stickers(scope: GuildScope) -> list[StickerObject]:
    """List a guild's stickers. Members who manage stickers also see the creators."""
    return await _render_stickers(scope, *scope.snapshot.stickers.values())


@operation("GET", "/guilds/{guild_id}/stickers/{sticker_id}", runs_on="any_worker")
async def get_guild_sticker(scope: GuildScope, sticker_id: int) -> StickerObject:
    """Return a sticker. Members who manage stickers also see its creator."""
    return (await _render_stickers(scope, STICKERS.get(scope, sticker_id)))[0]


@operation("GET", "/stickers/{sticker_id}")
async def get_sticker(scope: UserScope, sticker_id: int) -> StickerObject:
    """Return a sticker from one of the caller's guilds or from a pack."""
    sticker = await _find_usable_sticker(scope.runtime, scope.caller.user_id, sticker_id)
    if sticker is None:
        raise ApiError(UNKNOWN_STICKER)
    return sticker_object(sticker)


@operation(
    "POST",
    "/guilds/{guild_id}/stickers",
    needs=P.CREATE_GUILD_EXPRESSIONS,
    lock="call",
    status=201,
    files=P.CREATE_GUILD_EXPRESSIONS,
    retry=refetch(Sticker, get_guild_sticker),
)
async def create_guild_sticker(scope: GuildScope, body: StickerCreate) -> StickerObject:
    """Create a sticker from a `file`: a PNG, APNG or GIF of up to 512 KiB and 320 pixels a side."""
    upload, format_type = _validate_upload(scope.uploads)
    require_free_slot(
        len(scope.snapshot.stickers), scope.runtime.settings.limits.stickers, MAX_STICKERS
    )
    sticker = Sticker(
        id=scope.runtime.make_id(),
        guild_id=scope.guild.id,
        name=body.name,
        tags=body.tags,
        format_type=format_type,
        description=body.description or None,
        user_id=scope.caller.user_id or None,
    )
    asset = Asset(
        path=f"stickers/{sticker.id}",
        hash=None,
        blob=upload.blob,
        type="gif" if format_type == GIF else "png",
        sticker_id=sticker.id,
    )
    await STICKERS.commit(scope, None, sticker, await charge_asset(scope, asset, upload.size))
    return (await _render_stickers(scope, sticker))[0]


@operation("PATCH", "/guilds/{guild_id}/stickers/{sticker_id}", lock="call")
async def update_guild_sticker(
    scope: GuildScope, sticker_id: int, body: StickerPatch
) -> StickerObject:
    """Update a sticker's name, related emoji or description."""
    before = STICKERS.get_editable(scope, sticker_id)
    after = replace(before, **body.values())
    if after != before:
        await STICKERS.commit(scope, before, after)
    return (await _render_stickers(scope, after))[0]


@operation("DELETE", "/guilds/{guild_id}/stickers/{sticker_id}", lock="call")
async def delete_guild_sticker(scope: GuildScope, sticker_id: int) -> None:
    """Delete a sticker and its image. Messages keep its name."""
    await STICKERS.commit(scope, STICKERS.get_editable(scope, sticker_id), None)


async def resolve_stickers(scope: ChannelScope, ids: Sequence[int]) -> tuple[StickerItem, ...]:
    """Return the stickers for a message, each once.

    Rejects stickers of guilds that the caller is not in. In guilds, stickers of other guilds need
    USE_EXTERNAL_STICKERS. Stickers of packs need neither.
    """
    items: list[StickerItem] = []
    for sticker_id in dict.fromkeys(ids):
        sticker = scope.snapshot.stickers.get(sticker_id)
        if sticker is None:
            sticker = await _find_usable_sticker(scope.runtime, scope.caller.user_id, sticker_id)
            packs = scope.runtime.settings.sticker_packs
            if sticker and scope.snapshot.guild is not None and sticker.guild_id not in packs:
                scope.require(P.USE_EXTERNAL_STICKERS)
        if sticker is None or not sticker.available or scope.caller.guest:
            raise ApiError(INVALID_STICKER)
        items.append(StickerItem(id=sticker.id, name=sticker.name, format_type=sticker.format_type))
    return tuple(items)


async def _find_usable_sticker(runtime: Runtime, user_id: int, sticker_id: int) -> Sticker | None:
    """Return a sticker if the user is a member of its guild, or if it belongs to a pack."""
    sticker = await runtime.metadata.sticker(sticker_id)
    if sticker is None or sticker.guild_id in runtime.settings.sticker_packs:
        return sticker
    snapshot = await runtime.load_membership(sticker.guild_id, [user_id])
    return sticker if snapshot is not None and snapshot.can_access(user_id) else None


def _validate_upload(uploads: Sequence[Upload]) -> tuple[Upload, int]:
    """Return the file of the request, and its format type."""
    if [upload.part for upload in uploads] != ["file"]:
        raise invalid_form((("file",), "BASE_TYPE_REQUIRED", "This field is required"))
    (upload,) = uploads
    if upload.size > MAX_STICKER_BYTES:
        raise ApiError(FILE_TOO_LARGE)
    if upload.width is None or upload.content_type not in ("image/png", "image/gif"):
        text = "A sticker must be a PNG, APNG or GIF. Lottie files are not supported."
        raise invalid_form((("file",), "IMAGE_INVALID", text))
    if max(upload.width, upload.height or 0) > MAX_STICKER_SIDE:
        text = f"A sticker can have up to {MAX_STICKER_SIDE} by {MAX_STICKER_SIDE} pixels."
        raise invalid_form((("file",), "IMAGE_INVALID", text))
    if upload.content_type == "image/gif":
        return upload, GIF
    return upload, APNG if upload.animated else PNG


async def _render_stickers(scope: GuildScope, *stickers: Sticker) -> list[StickerObject]:
    creators = await STICKERS.load_creators(scope, stickers)
    return [sticker_object(sticker, creators.get(sticker.user_id or 0)) for sticker in stickers]
