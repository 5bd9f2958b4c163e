"""Emojis of applications, which their bots can use everywhere (reference, "Emoji resource")."""

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.bots.scopes import OfApplication
from hearth.actions.messages.assets import PICTURE_BODY_BYTES, picture, picture_type
from hearth.core.errors import MAX_EMOJIS, UNKNOWN_EMOJI, Refused, invalid_form
from hearth.core.models.application_emojis import (
    ApplicationEmoji,
    ApplicationEmojiCreate,
    ApplicationEmojiPatch,
    ApplicationEmojis,
    application_emoji_object,
)
from hearth.core.models.assets import Asset
from hearth.core.models.emojis import MOST_IMAGE_BYTES, EmojiObject
from hearth.core.operations import operation

PATH = "/applications/{application_id}/emojis"

MOST_EMOJIS = 2000
"""Maximum emojis of an application."""


@operation("GET", PATH)
async def list_application_emojis(here: OfApplication, application_id: int) -> ApplicationEmojis:
    """Return the emojis of an application, the oldest first."""
    emojis = await here.world.directory.application_emojis(application_id)
    return ApplicationEmojis(await _shown(here, *emojis))


@operation("GET", f"{PATH}/{{emoji_id}}")
async def get_application_emoji(
    here: OfApplication, application_id: int, emoji_id: int
) -> EmojiObject:
    """Return one emoji of an application."""
    return (await _shown(here, await _emoji(here, emoji_id)))[0]


@operation("POST", PATH, commits=True, status=201, body_bytes=PICTURE_BODY_BYTES)
async def create_application_emoji(
    here: OfApplication, application_id: int, body: ApplicationEmojiCreate
) -> EmojiObject:
    """Create an emoji from a PNG, JPEG, GIF, WebP or AVIF of up to 256 KiB."""
    world = here.world
    others = await world.directory.application_emojis(application_id)
    if len(others) >= MOST_EMOJIS:
        raise Refused(MAX_EMOJIS, {"message": f"Maximum number of emojis reached ({MOST_EMOJIS})"})
    _check_free(body.name, others)
    blob, image = await picture(world, "image", body.image, MOST_IMAGE_BYTES)
    emoji = ApplicationEmoji(
        id=world.make_id(),
        application_id=application_id,
        name=body.name,
        user_id=here.who.user_id,
        animated=image.animated,
    )
    await world.write([emoji, _asset(here, emoji.id, blob.hash, picture_type(image))])
    return (await _shown(here, emoji))[0]


@operation("PATCH", f"{PATH}/{{emoji_id}}", commits=True)
async def update_application_emoji(
    here: OfApplication, application_id: int, emoji_id: int, body: ApplicationEmojiPatch
) -> EmojiObject:
    """Rename an emoji of an application."""
    emoji = await _emoji(here, emoji_id)
    if body.name is not UNSET and body.name != emoji.name:
        _check_free(body.name, await here.world.directory.application_emojis(application_id))
        emoji = replace(emoji, name=body.name)
        await here.world.write([emoji])
    return (await _shown(here, emoji))[0]


@operation("DELETE", f"{PATH}/{{emoji_id}}", commits=True)
async def delete_application_emoji(here: OfApplication, application_id: int, emoji_id: int) -> None:
    """Delete an emoji of an application and its picture. Messages keep its name."""
    await here.world.write([], [await _emoji(here, emoji_id), _asset(here, emoji_id)])


async def _emoji(here: OfApplication, emoji_id: int) -> ApplicationEmoji:
    emoji = await here.world.directory.application_emoji(emoji_id)
    if emoji is None or emoji.application_id != here.application.id:
        raise Refused(UNKNOWN_EMOJI)
    return emoji


def _asset(here: OfApplication, emoji_id: int, blob: bytes = b"", type: str = "") -> Asset:
    """Return the picture of an emoji. It belongs to the bot, and is deleted with the bot."""
    bot_id = here.application.bot_id
    return Asset(path=f"emojis/{emoji_id}", hash=None, blob=blob, type=type, user_id=bot_id)


def _check_free(name: str, others: list[ApplicationEmoji]) -> None:
    if any(each.name == name for each in others):
        said = "The application already has an emoji with this name."
        raise invalid_form((("name",), "APPLICATION_EMOJI_NAME_ALREADY_TAKEN", said))


async def _shown(here: OfApplication, *emojis: ApplicationEmoji) -> list[EmojiObject]:
    world = here.world
    await world.load_users({each.user_id for each in emojis})
    return [application_emoji_object(each, world.user(each.user_id)) for each in emojis]
