"""Application emojis, which a bot can use in any guild (Discord reference, "Emoji resource")."""

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.bots.scopes import ApplicationScope
from hearth.actions.messages.files.assets import (
    IMAGE_BODY_BYTES,
    asset_type,
    charge_asset,
    store_image,
)
from hearth.core.bots.application_emojis import (
    ApplicationEmoji,
    ApplicationEmojiCreate,
    ApplicationEmojiPatch,
    ApplicationEmojis,
    application_emoji_object,
)
from hearth.core.errors import MAX_EMOJIS, UNKNOWN_EMOJI, ApiError, invalid_form
from hearth.core.messages.expressions.emojis import MAX_EMOJI_BYTES, EmojiObject
from hearth.core.messages.files.assets import Asset
from hearth.core.operations import operation
from hearth.runtime.refetch import refetch

PATH = "/applications/{application_id}/emojis"

MAX_APPLICATION_EMOJIS = 2000


@operation("GET", PATH)
async def list_application_emojis(
    scope: ApplicationScope, application_id: int
) -> ApplicationEmojis:
    """List an application's emojis, oldest first."""
    emojis = await scope.runtime.metadata.list_application_emojis(application_id)
    return ApplicationEmojis(await _serialize_emojis(scope, *emojis))


@operation("GET", f"{PATH}/{{emoji_id}}")
async def get_application_emoji(
    scope: ApplicationScope, application_id: int, emoji_id: int
) -> EmojiObject:
    """Get an application emoji."""
    return (await _serialize_emojis(scope, await _get_emoji(scope, emoji_id)))[0]


@operation(
    "POST",
    PATH,
    lock="call",
    status=201,
    body_bytes=IMAGE_BODY_BYTES,
    retry=refetch(ApplicationEmoji, get_application_emoji),
)
async def create_application_emoji(
    scope: ApplicationScope, application_id: int, body: ApplicationEmojiCreate
) -> EmojiObject:
    """Create an emoji from a PNG, JPEG, GIF, WebP or AVIF of up to 256 KiB."""
    runtime = scope.runtime
    others = await runtime.metadata.list_application_emojis(application_id)
    if len(others) >= MAX_APPLICATION_EMOJIS:
        raise ApiError(
            MAX_EMOJIS, {"message": f"Maximum number of emojis reached ({MAX_APPLICATION_EMOJIS})"}
        )
    _require_unique_name(body.name, others)
    blob, image = await store_image(
        runtime, "image", body.image, MAX_EMOJI_BYTES, sender_id=scope.caller.user_id
    )
    emoji = ApplicationEmoji(
        id=runtime.make_id(),
        application_id=application_id,
        name=body.name,
        user_id=scope.caller.user_id,
        animated=image.animated,
    )
    asset = _build_asset(scope, emoji.id, blob.hash, asset_type(image))
    await runtime.write([emoji, await charge_asset(scope, asset, blob.size)])
    return (await _serialize_emojis(scope, emoji))[0]


@operation("PATCH", f"{PATH}/{{emoji_id}}", lock="call")
async def update_application_emoji(
    scope: ApplicationScope, application_id: int, emoji_id: int, body: ApplicationEmojiPatch
) -> EmojiObject:
    """Rename an application emoji."""
    emoji = await _get_emoji(scope, emoji_id)
    if body.name is not UNSET and body.name != emoji.name:
        _require_unique_name(
            body.name, await scope.runtime.metadata.list_application_emojis(application_id)
        )
        emoji = replace(emoji, name=body.name)
        await scope.runtime.write([emoji])
    return (await _serialize_emojis(scope, emoji))[0]


@operation("DELETE", f"{PATH}/{{emoji_id}}", lock="call")
async def delete_application_emoji(
    scope: ApplicationScope, application_id: int, emoji_id: int
) -> None:
    """Delete an application emoji and its image. Existing messages keep its name."""
    await scope.runtime.write(
        [], [await _get_emoji(scope, emoji_id), _build_asset(scope, emoji_id)]
    )


async def _get_emoji(scope: ApplicationScope, emoji_id: int) -> ApplicationEmoji:
    emoji = await scope.runtime.metadata.get_application_emoji(emoji_id)
    if emoji is None or emoji.application_id != scope.application.id:
        raise ApiError(UNKNOWN_EMOJI)
    return emoji


def _build_asset(
    scope: ApplicationScope, emoji_id: int, blob: bytes = b"", type: str = ""
) -> Asset:
    """Return the emoji's asset row. The bot owns it, so it is deleted with the bot."""
    bot_id = scope.application.bot_id
    return Asset(path=f"emojis/{emoji_id}", hash=None, blob=blob, type=type, user_id=bot_id)


def _require_unique_name(name: str, others: list[ApplicationEmoji]) -> None:
    if any(emoji.name == name for emoji in others):
        message = "The application already has an emoji with this name."
        raise invalid_form((("name",), "APPLICATION_EMOJI_NAME_ALREADY_TAKEN", message))


async def _serialize_emojis(
    scope: ApplicationScope, *emojis: ApplicationEmoji
) -> list[EmojiObject]:
    runtime = scope.runtime
    await runtime.load_users({emoji.user_id for emoji in emojis})
    return [application_emoji_object(emoji, runtime.user(emoji.user_id)) for emoji in emojis]
