"""Serializes components for storage and for clients.

The stored form is Discord's response format, with IDs and defaults filled in. Only files differ: as
in embeds, they are stored as `attachment://ID` and get a freshly signed URL on every read.
"""

from collections.abc import Iterator, Sequence
from itertools import count
from typing import Any, cast

import msgspec
from msgspec import Raw

from hearth.core.bots.components.forms import Component, ComponentType, Modal, Path, walk_components
from hearth.core.errors import invalid_form
from hearth.core.messages.embeds import ATTACHMENT_SCHEME, F, refers_to_files, stored_url
from hearth.core.messages.files.attachments import Attachment, AttachmentObject
from hearth.core.serialization import encode
from hearth.core.validation import FormProblem

Json = dict[str, Any]

T = ComponentType

_SELECT_DEFAULTS: Json = {"min_values": 1, "max_values": 1}
_IMAGE_DEFAULTS: Json = {"description": None, "spoiler": False}
_DEFAULTS: dict[int, Json] = {
    T.STRING_SELECT: _SELECT_DEFAULTS,
    T.USER_SELECT: _SELECT_DEFAULTS,
    T.ROLE_SELECT: _SELECT_DEFAULTS,
    T.MENTIONABLE_SELECT: _SELECT_DEFAULTS,
    T.CHANNEL_SELECT: _SELECT_DEFAULTS,
    T.MENU_ACTION_ITEM: {"style": 1},
    T.THUMBNAIL: _IMAGE_DEFAULTS,
    T.FILE: {"name": None, "size": None, "spoiler": False},
    T.SEPARATOR: {"spacing": 1, "divider": True},
    T.CONTAINER: {"accent_color": None, "spoiler": False},
}
"""Keys that responses always have, by type."""

decode_components = msgspec.json.Decoder(list[Json]).decode
"""Return stored components as plain objects."""


def serialize_components(
    components: Sequence[Component], files: Sequence[Attachment] = ()
) -> bytes | None:
    """Serialize validated components for storage, or return None if there are none.

    Raises if a component references a file that is not in `files`.
    """
    if not components:
        return None
    stored = _normalize(components)
    if missing := list(_link_files(stored, files)):
        raise invalid_form(*missing)
    return encode(stored)


def serialize_modal(modal: Modal) -> Json:
    """Serialize a validated modal: `custom_id`, `title` and `components`."""
    components = _normalize(modal.components)
    return {"custom_id": modal.custom_id, "title": modal.title, "components": components}


def _normalize(components: Sequence[Component]) -> list[Json]:
    """Convert components to dicts, filling in defaults and IDs."""
    taken = {item.id for _, item in walk_components(components)}
    free = (number for number in count(1) if number not in taken)
    stored: list[Json] = _without_empty(msgspec.to_builtins(components))
    for _, item in walk_stored(stored):
        item["id"] = item.get("id") or next(free)
        for key, value in _DEFAULTS.get(item["type"], {}).items():
            item.setdefault(key, value)
        if "items" in item:
            item["items"] = [_IMAGE_DEFAULTS | item for item in item["items"]]
        if "channel_types" in item:
            item["channel_types"] = sorted(set(item["channel_types"]))
        if sku_id := item.pop("sku_id", None):
            item["sku_id"] = str(sku_id)
        for value in item.get("default_values", ()):
            value["id"] = str(value["id"])
        for parent in (item, *item.get("options", ())):
            _normalize_emoji(parent)
    return stored


def _without_empty(value: Any) -> Any:
    """Return decoded JSON without the keys that are null or empty."""
    if isinstance(value, list):
        return [_without_empty(item) for item in cast("list[Any]", value)]
    if isinstance(value, dict):
        pairs = cast("Json", value).items()
        return {key: _without_empty(item) for key, item in pairs if item not in (None, "", [])}
    return value


def _normalize_emoji(parent: Json) -> None:
    emoji: Json = parent.pop("emoji", {})
    if emoji.get("id"):
        parent["emoji"] = {"name": "_"} | emoji | {"id": str(emoji["id"])}
    elif "name" in emoji:
        parent["emoji"] = {"name": emoji["name"]}


def walk_stored(
    components: Sequence[Json], path: Path = ("components",)
) -> Iterator[tuple[Path, Json]]:
    """Yield all stored components with their paths, parents first."""
    for index, item in enumerate(components):
        yield from _walk_one(item, (*path, index))


def _walk_one(item: Json, path: Path) -> Iterator[tuple[Path, Json]]:
    yield path, item
    yield from walk_stored(item.get("components", ()), (*path, "components"))
    for key in ("accessory", "component"):
        if key in item:
            yield from _walk_one(item[key], (*path, key))
    for index, group in enumerate(item.get("groups", ())):
        yield from walk_stored(group["components"], (*path, "groups", index, "components"))


def disable_components(components: bytes | None) -> bytes | None:
    """Return stored components with every interactive one disabled."""
    if components is None:
        return None
    stored = decode_components(components)
    for _, item in walk_stored(stored):
        if "custom_id" in item:
            item["disabled"] = True
    return msgspec.json.encode(stored)


def extract_component_text(components: bytes | None) -> str:
    """Return the texts of stored components as paragraphs. Version 1 has none."""
    return (
        join_text_displays(decode_components(components))
        if components and b'"content"' in components
        else ""
    )


def join_text_displays(components: Sequence[Json]) -> str:
    """Join the text of components. Text in a spoiler container is wrapped in spoiler markup."""
    return "\n\n".join(
        f"||{item['content'].replace('||', '')}||" if top.get("spoiler") else item["content"]
        for top in components
        for _, item in walk_stored([top])
        if "content" in item
    )


# Files


def _iter_media(components: Sequence[Json]) -> Iterator[tuple[Path, Json, Json]]:
    """Yield (path, component, media object) for every image and file."""
    for item_path, component in walk_stored(components):
        for key in ("media", "file"):
            if key in component:
                yield (*item_path, key), component, component[key]
        for index, item in enumerate(component.get("items", ())):
            yield (*item_path, "items", index, "media"), component, item["media"]


def _link_files(components: Sequence[Json], files: Sequence[Attachment]) -> Iterator[FormProblem]:
    """Replace file names with IDs, and yield an error for each missing file."""
    for item_path, component, media in _iter_media(components):
        url = stored_url(media["url"], files)
        if not url or (component["type"] == T.FILE and not url.startswith(ATTACHMENT_SCHEME)):
            text = "The message has no such file. Upload it, and name it as attachment://NAME."
            yield (*item_path, "url"), "UNFURLED_MEDIA_ITEM_REFERENCED_ATTACHMENT_NOT_FOUND", text
        else:
            # Libraries need these keys. Hearth downloads nothing, so the URL stays the same.
            media.update(id="0", url=url, proxy_url=url)


def find_component_files(components: bytes | None, files: Sequence[F]) -> list[F]:
    """Return the files of a message that its stored components show."""
    if components is None or not refers_to_files(components):
        return []
    urls = {media["url"] for _, _, media in _iter_media(decode_components(components))}
    return [file for file in files if f"{ATTACHMENT_SCHEME}{file.id}" in urls]


def components_with_files(components: bytes, files: Sequence[AttachmentObject]) -> Raw:
    """Return stored components with file URLs and sizes filled in."""
    decoded = decode_components(components)
    by_url = {f"{ATTACHMENT_SCHEME}{file.id}": file for file in files}
    for _, component, media in _iter_media(decoded):
        if (file := by_url.get(media["url"])) is not None:
            media.update(id=file.id, attachment_id=file.id, url=file.url, proxy_url=file.proxy_url)
            for key in ("width", "height", "content_type"):
                media[key] = getattr(file, key) or None
            if component["type"] == T.FILE:
                component.update(name=file.title or file.filename, size=file.size)
    return Raw(encode(decoded))
