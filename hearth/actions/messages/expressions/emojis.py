"""Custom emojis of guilds and their images (Discord reference, "Emoji resource")."""

from msgspec.structs import replace

from hearth.actions.messages.expressions.base import ExpressionManager
from hearth.actions.messages.files.assets import (
    IMAGE_BODY_BYTES,
    asset_type,
    charge_asset,
    store_blob,
    store_image,
)
from hearth.core.errors import (
    MAX_ANIMATED_EMOJIS,
    MAX_EMOJIS,
    UNKNOWN_EMOJI,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildEmojisUpdate
from hearth.core.messages.expressions.emojis import (
    MAX_EMOJI_BYTES,
    Emoji,
    EmojiCreate,
    EmojiObject,
    EmojiPatch,
    emoji_object,
)
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.images import sniff_image_type
from hearth.core.messages.limits import require_free_slot
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.runtime.refetch import refetch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope

EMOJIS = ExpressionManager[Emoji](
    get_all=lambda snapshot: snapshot.emojis,
    not_found_error=UNKNOWN_EMOJI,
    get_limit=lambda limits: limits.emojis,
    audited=("name",),
    actions=(AuditAction.EMOJI_CREATE, AuditAction.EMOJI_UPDATE, AuditAction.EMOJI_DELETE),
    event=GuildEmojisUpdate,
)


def _emoji_asset(emoji_id: int, blob: bytes, type: str) -> Asset:
    """Return an emoji's asset. The image is immutable, so its URL needs no hash."""
    return Asset(path=f"emojis/{emoji_id}", hash=None, blob=blob, type=type, emoji_id=emoji_id)


async def migrate_emoji_images(runtime: Runtime) -> int:
    """Move the images that early versions stored in SQL to blobs, and return the count."""
    moved = 0
    while images := await runtime.metadata.emoji_images(20):
        for image in images:
            blob = await store_blob(runtime, image.data)
            asset = _emoji_asset(image.emoji_id, blob.hash, sniff_image_type(image.data) or "png")
            await runtime.write([asset], [image])
        moved += len(images)
    return moved


@operation("GET", "/guilds/{guild_id}/emojis", runs_on="any_worker")
async def list_guild_emojis(scope: GuildScope) -> list[EmojiObject]:
    """List a guild's emojis. Members who manage emojis also see the creators."""
    return await _render_emojis(scope, *scope.snapshot.emojis.values())


@operation("GET", "/guilds/{guild_id}/emojis/{emoji_id}", runs_on="any_worker")
async def get_guild_emoji(scope: GuildScope, emoji_id: int) -> EmojiObject:
    """Return an emoji. Members who manage emojis also see its creator."""
    return (await _render_emojis(scope, EMOJIS.get(scope, emoji_id)))[0]


@operation(
    "POST",
    "/guilds/{guild_id}/emojis",
    needs=P.CREATE_GUILD_EXPRESSIONS,
    lock="call",
    status=201,
    body_bytes=IMAGE_BODY_BYTES,
    retry=refetch(Emoji, get_guild_emoji),
)
async def create_guild_emoji(scope: GuildScope, body: EmojiCreate) -> EmojiObject:
    """Create an emoji from a PNG, JPEG, GIF, WebP or AVIF of up to 256 KiB."""
    blob, image = await store_image(
        scope.runtime, "image", body.image, MAX_EMOJI_BYTES, sender_id=scope.caller.user_id
    )
    count = sum(e.animated == image.animated for e in scope.snapshot.emojis.values())
    require_free_slot(
        count,
        scope.runtime.settings.limits.emojis,
        MAX_ANIMATED_EMOJIS if image.animated else MAX_EMOJIS,
    )
    emoji = Emoji(
        id=scope.runtime.make_id(),
        guild_id=scope.guild.id,
        user_id=scope.caller.user_id or None,
        animated=image.animated,
        **EmojiPatch(name=body.name, roles=body.roles).values(),
    )
    _check_roles(scope, emoji)
    asset = _emoji_asset(emoji.id, blob.hash, asset_type(image))
    await EMOJIS.commit(scope, None, emoji, await charge_asset(scope, asset, blob.size))
    return (await _render_emojis(scope, emoji))[0]


@operation("PATCH", "/guilds/{guild_id}/emojis/{emoji_id}", lock="call")
async def update_guild_emoji(scope: GuildScope, emoji_id: int, body: EmojiPatch) -> EmojiObject:
    """Update an emoji's name, or the roles that may use it."""
    before = EMOJIS.get_editable(scope, emoji_id)
    after = replace(before, **body.values())
    if after != before:
        _check_roles(scope, after, kept=before.roles)
        await EMOJIS.commit(scope, before, after)
    return (await _render_emojis(scope, after))[0]


@operation("DELETE", "/guilds/{guild_id}/emojis/{emoji_id}", lock="call")
async def delete_guild_emoji(scope: GuildScope, emoji_id: int) -> None:
    """Delete an emoji and its image. Messages keep its name."""
    await EMOJIS.commit(scope, EMOJIS.get_editable(scope, emoji_id), None)


def _check_roles(scope: GuildScope, emoji: Emoji, kept: tuple[int, ...] = ()) -> None:
    """Reject unknown roles. An emoji keeps a deleted one, or it would become open to everyone."""
    known = {*scope.snapshot.roles, *kept}
    unknown = [role_id for role_id in emoji.roles if role_id not in known]
    if unknown:
        raise invalid_form((("roles",), "ROLE_UNKNOWN", f"Unknown role {unknown[0]}."))


async def _render_emojis(scope: GuildScope, *emojis: Emoji) -> list[EmojiObject]:
    creators = await EMOJIS.load_creators(scope, emojis)
    return [emoji_object(emoji, creators.get(emoji.user_id or 0)) for emoji in emojis]
