"""Custom emojis of guilds and their pictures (Discord reference, "Emoji resource")."""

from msgspec.structs import replace

from hearth.actions.messages.assets import PICTURE_BODY_BYTES, keep, picture, picture_type
from hearth.actions.messages.expressions import Expressions
from hearth.core.errors import (
    MAX_ANIMATED_EMOJIS,
    MAX_EMOJIS,
    UNKNOWN_EMOJI,
    Refused,
    invalid_form,
)
from hearth.core.events.guilds import GuildEmojisUpdate
from hearth.core.images import sniff
from hearth.core.models.assets import Asset
from hearth.core.models.audit import AuditAction
from hearth.core.models.emojis import (
    MOST_EMOJIS,
    MOST_IMAGE_BYTES,
    Emoji,
    EmojiCreate,
    EmojiObject,
    EmojiPatch,
    emoji_object,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.world.scopes import InGuild
from hearth.world.world import World

EMOJIS = Expressions[Emoji](
    all_of=lambda snapshot: snapshot.emojis,
    unknown=UNKNOWN_EMOJI,
    audited=("name",),
    actions=(AuditAction.EMOJI_CREATE, AuditAction.EMOJI_UPDATE, AuditAction.EMOJI_DELETE),
    event=GuildEmojisUpdate,
)


def _asset(emoji_id: int, blob: bytes, type: str) -> Asset:
    """Return the picture of an emoji. It never changes, so its address has only the ID."""
    return Asset(path=f"emojis/{emoji_id}", hash=None, blob=blob, type=type, emoji_id=emoji_id)


async def move_pictures(world: World) -> int:
    """Move the pictures that early versions stored in SQL to blobs; return their number."""
    moved = 0
    while images := await world.directory.emoji_images(20):
        for image in images:
            blob = await keep(world, image.data)
            asset = _asset(image.emoji_id, blob.hash, sniff(image.data) or "png")
            await world.write([asset], [image])
        moved += len(images)
    return moved


@operation("GET", "/guilds/{guild_id}/emojis", anywhere=True)
async def list_guild_emojis(here: InGuild) -> list[EmojiObject]:
    """The guild's emojis. Their creators are shown to people who manage emojis."""
    return await _shown(here, *here.snapshot.emojis.values())


@operation("GET", "/guilds/{guild_id}/emojis/{emoji_id}", anywhere=True)
async def get_guild_emoji(here: InGuild, emoji_id: int) -> EmojiObject:
    """One emoji. Its creator is shown to people who manage emojis."""
    return (await _shown(here, EMOJIS.get(here, emoji_id)))[0]


@operation(
    "POST",
    "/guilds/{guild_id}/emojis",
    needs=P.CREATE_GUILD_EXPRESSIONS,
    commits=True,
    status=201,
    body_bytes=PICTURE_BODY_BYTES,
)
async def create_guild_emoji(here: InGuild, body: EmojiCreate) -> EmojiObject:
    """Create an emoji from a PNG, JPEG, GIF, WebP or AVIF of up to 256 KiB."""
    blob, image = await picture(here.world, "image", body.image, MOST_IMAGE_BYTES)
    alike = sum(e.animated == image.animated for e in here.snapshot.emojis.values())
    if alike >= MOST_EMOJIS:
        raise Refused(MAX_ANIMATED_EMOJIS if image.animated else MAX_EMOJIS)
    emoji = Emoji(
        id=here.world.make_id(),
        guild_id=here.guild.id,
        user_id=here.who.user_id or None,
        animated=image.animated,
        **EmojiPatch(name=body.name, roles=body.roles).values(),
    )
    _check_roles(here, emoji)
    await EMOJIS.commit(here, None, emoji, _asset(emoji.id, blob.hash, picture_type(image)))
    return (await _shown(here, emoji))[0]


@operation("PATCH", "/guilds/{guild_id}/emojis/{emoji_id}", commits=True)
async def update_guild_emoji(here: InGuild, emoji_id: int, body: EmojiPatch) -> EmojiObject:
    """Change an emoji's name, or the roles that may use it."""
    before = EMOJIS.get_to_change(here, emoji_id)
    after = replace(before, **body.values())
    if after != before:
        _check_roles(here, after)
        await EMOJIS.commit(here, before, after)
    return (await _shown(here, after))[0]


@operation("DELETE", "/guilds/{guild_id}/emojis/{emoji_id}", commits=True)
async def delete_guild_emoji(here: InGuild, emoji_id: int) -> None:
    """Delete an emoji and its picture. Messages keep its name."""
    await EMOJIS.commit(here, EMOJIS.get_to_change(here, emoji_id), None)


def _check_roles(here: InGuild, emoji: Emoji) -> None:
    unknown = [role_id for role_id in emoji.roles if role_id not in here.snapshot.roles]
    if unknown:
        raise invalid_form((("roles",), "ROLE_UNKNOWN", f"Unknown role {unknown[0]}."))


async def _shown(here: InGuild, *emojis: Emoji) -> list[EmojiObject]:
    creators = await EMOJIS.creators(here, emojis)
    return [emoji_object(each, creators.get(each.user_id or 0)) for each in emojis]
