"""A user's private list of characters."""

from base64 import b64encode
from collections.abc import Sequence

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.files.assets import (
    IMAGE_BODY_BYTES,
    MAX_ASSET_BYTES,
    MAX_ICON_BYTES,
    ImageChange,
    decode_image,
    prepare_image_change,
)
from hearth.actions.messages.files.local_links import names_local_object
from hearth.actions.users.image_conversion import convert_to_data_uri
from hearth.core.errors import UNKNOWN_CHARACTER, ApiError, invalid_form
from hearth.core.idempotency import Creation
from hearth.core.messages.character_imports import (
    MAX_CHARACTER_FILE_BYTES,
    CharacterFile,
    CharacterImport,
    CharacterImportObject,
    read_entries,
)
from hearth.core.messages.characters import (
    MAX_CHARACTERS,
    AvatarDownload,
    Character,
    CharacterCreate,
    CharacterObject,
    CharacterPatch,
    CharacterTag,
    character_object,
)
from hearth.core.messages.embeds import LINK_SCHEMES, url_problem
from hearth.core.messages.files.images import IMAGE_MIME_TYPES, sniff_image_type
from hearth.core.messages.previews.ports import FetchError, WebFetcher
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.events import UserCharactersUpdate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import HumanScope
from hearth.util.fair_queue import FairQueue

PATH = "/users/@me/characters"

AVATAR_SIZE_PX = 256
"""Avatars are shrunk, because one that was posted stays as long as its character."""

_downloads = FairQueue(8, per_person=1)


@operation("GET", PATH, rate=Rate(10, per=10), runs_on="any_worker", extension=True)
async def list_characters(scope: HumanScope) -> list[CharacterObject]:
    """Return the caller's characters, oldest first."""
    return [*map(character_object, await scope.runtime.metadata.characters(scope.caller.user_id))]


async def _replay_character(scope: HumanScope, id: str, body: object) -> CharacterObject:
    return character_object(await _require_character(scope, int(id)))


@operation(
    "POST",
    PATH,
    rate=Rate(30, per=60),
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
    extension=True,
    retry=Creation(Character, _replay_character),
)
async def create_character(scope: HumanScope, body: CharacterCreate) -> CharacterObject:
    """Create a character, which only the caller can list and post as."""
    runtime, user_id = scope.runtime, scope.caller.user_id
    if len(await runtime.metadata.characters(user_id)) >= MAX_CHARACTERS:
        text = f"You can have up to {MAX_CHARACTERS} characters. Delete one first."
        raise invalid_form((("name",), "BASE_TYPE_MAX_LENGTH", text))
    return await _save(scope, Character(id=runtime.make_id(), user_id=user_id, name=""), body)


@operation(
    "PATCH",
    f"{PATH}/{{character_id}}",
    rate=Rate(120, per=60),
    lock="call",
    body_bytes=IMAGE_BODY_BYTES,
    extension=True,
)
async def update_character(
    scope: HumanScope, character_id: int, body: CharacterPatch
) -> CharacterObject:
    """Update a character. Its earlier messages keep their name and avatar."""
    return await _save(scope, await _require_character(scope, character_id), body)


@operation(
    "DELETE", f"{PATH}/{{character_id}}", rate=Rate(120, per=60), lock="call", extension=True
)
async def delete_character(scope: HumanScope, character_id: int) -> None:
    """Delete a character and all avatars that it has had. Its messages keep their name."""
    character = await _require_character(scope, character_id)
    owned = await scope.runtime.metadata.character_avatars(character.user_id)
    avatars = [each for each in owned if f"{each.path}/".startswith(f"{character.avatar_path}/")]
    events = [UserCharactersUpdate(character.user_id, character.id, None)]
    await scope.runtime.commit(scope.aggregate, delete=[character, *avatars], events=events)


async def _require_character(scope: HumanScope, character_id: int) -> Character:
    character = await scope.runtime.metadata.character(scope.caller.user_id, character_id)
    if character is None:
        raise ApiError(UNKNOWN_CHARACTER)
    return character


async def _save(scope: HumanScope, character: Character, body: CharacterPatch) -> CharacterObject:
    if body.name is not UNSET:
        character = replace(character, name=body.name)
    if body.tags is not UNSET:
        await _require_unused(scope, character, body.tags)
        character = replace(character, tags=tuple(dict.fromkeys(body.tags)))
    avatar = ImageChange(character.avatar, [], [])
    if body.avatar is not UNSET:
        avatar = await _prepare_avatar(scope, character, body.avatar)
    character = replace(character, avatar=avatar.hash)
    rendered = character_object(character)
    await scope.runtime.commit(
        scope.aggregate,
        store_only=[character, *avatar.save],
        delete=avatar.delete,
        events=[UserCharactersUpdate(character.user_id, character.id, rendered)],
    )
    return rendered


async def _require_unused(
    scope: HumanScope, owner: Character, tags: Sequence[CharacterTag]
) -> None:
    """Reject a tag of another character, which would post as the wrong one."""
    for other in await scope.runtime.metadata.characters(owner.user_id) if tags else ():
        if other.id != owner.id and (shared := {*other.tags}.intersection(tags)):
            text = f"{other.name} already uses this prefix and suffix."
            raise invalid_form((("tags", tags.index(shared.pop())), "CHARACTER_TAG_TAKEN", text))


async def _prepare_avatar(scope: HumanScope, character: Character, uri: str | None) -> ImageChange:
    if uri:
        original = await decode_image("avatar", uri, MAX_ASSET_BYTES)
        uri = await convert_to_data_uri(
            scope.runtime, "avatar", original, "webp", AVATAR_SIZE_PX, max_bytes=MAX_ICON_BYTES
        )
    return await prepare_image_change(
        scope, "avatar", uri, character.avatar_path, user_id=character.user_id
    )


@operation(
    "POST",
    f"{PATH}/imports",
    rate=Rate(10, per=600),
    lock="call",
    body_bytes=MAX_CHARACTER_FILE_BYTES,
    extension=True,
)
async def import_characters(scope: HumanScope, body: CharacterFile) -> CharacterImportObject:
    """Add the new characters of a PluralKit or Tupperbox export, without their avatars."""
    runtime, user_id = scope.runtime, scope.caller.user_id
    existing = await runtime.metadata.characters(user_id)
    result = CharacterImport(user_id, existing, runtime.make_id, runtime.clock.wall())
    for position, entry in enumerate(read_entries(body.file), 1):
        await runtime.load.yield_if_due()
        result.add(entry, position)
    if result.new:
        events = [UserCharactersUpdate(user_id, None, None)]
        await runtime.commit(scope.aggregate, store_only=result.new, events=events)
    return result.report


@operation("PUT", f"{PATH}/{{character_id}}/avatar", rate=Rate(1000, per=3600), extension=True)
async def download_character_avatar(
    scope: HumanScope, character_id: int, body: AvatarDownload
) -> CharacterObject:
    """Set a character's avatar to the image at a public URL. Link previews must be enabled."""
    runtime, web, url = scope.runtime, scope.runtime.feeds.web, body.url
    await _require_character(scope, character_id)
    if web is None:
        text = "This server doesn't download from other sites. Upload the image instead."
        raise invalid_form((("url",), "DOWNLOADS_DISABLED", text))
    if url_problem(url, LINK_SCHEMES) or await names_local_object(runtime, url):
        raise _unavailable()
    async with _downloads.turn():
        patch = CharacterPatch(avatar=await _download_image(web, url))
        return await dispatch(runtime, update_character, scope.caller, scope.params, patch)


async def _download_image(web: WebFetcher, url: str) -> str:
    """Return the image at a URL as a data URI."""
    data = bytearray()
    try:
        async with web.get(url) as response:
            async for chunk in response.chunks:
                data += chunk
                if len(data) > MAX_ASSET_BYTES:
                    raise _unavailable()
            is_truncated = response.is_truncated()
    except FetchError:
        raise _unavailable() from None
    kind = sniff_image_type(bytes(data))
    if kind is None or is_truncated:
        raise _unavailable()
    return f"data:{IMAGE_MIME_TYPES[kind]};base64,{b64encode(data).decode()}"


def _unavailable() -> ApiError:
    text = f"This link leads to no image of up to {MAX_ASSET_BYTES >> 20} MiB. Upload the image."
    return invalid_form((("url",), "AVATAR_UNAVAILABLE", text))
