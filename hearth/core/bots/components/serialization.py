"""Serializes components for storage and for clients.

The stored form is Discord's response format, with IDs and defaults filled in. Only files differ: as
in embeds, they are stored as `attachment://ID` and get a freshly signed URL on every read.
"""

from collections.abc import Iterator, Sequence
from itertools import count
from typing import Any, cast

import msgspec
from msgspec import Raw

from hearth.core.bots.components.forms import Component, ComponentType, Modal, Path
from hearth.core.bots.components.tree import (
    Json,
    is_collapsible_item,
    walk_components,
    walk_nodes,
    walk_stored,
    walk_with_spoilers,
)
from hearth.core.errors import invalid_form
from hearth.core.messages.embeds import ATTACHMENT_SCHEME, F, refers_to_files, stored_url
from hearth.core.messages.files.attachments import Attachment, AttachmentObject
from hearth.core.serialization import encode
from hearth.core.text.markdown_writer import BOLD, Span, write_line
from hearth.core.validation import FormProblem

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
        if item["type"] == T.MEDIA_GALLERY:
            item["items"] = [_IMAGE_DEFAULTS | image for image in item["items"]]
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


def join_text_displays(components: Sequence[Json], *, with_labels: bool = False) -> str:
    """Join the text of components. Text in a spoiler container is wrapped in spoiler markup.

    `with_labels` adds the labels of collapsible items as headings. They mention nobody, so such a
    text is only for display.
    """
    paragraphs: list[str] = []
    for path, node, is_spoiler in walk_with_spoilers(components):
        if "content" in node:
            text = node["content"]
        elif with_labels and is_collapsible_item(path, node):
            text = format_label(node["label"])
        else:
            continue
        paragraphs.append(f"||{text.replace('||', '')}||" if is_spoiler else text)
    return "\n\n".join(filter(None, paragraphs))


def format_label(label: str) -> str:
    """Return the plain label of a collapsible item as a line of bold Markdown."""
    return write_line([Span(" ".join(label.split()), marks=frozenset({BOLD}))])


# Files


def _iter_media(components: Sequence[Json]) -> Iterator[tuple[Path, Json, Json]]:
    """Yield (path, node, media object) for every image and file."""
    for path, node in walk_nodes(components):
        if media := get_media(node):
            yield (*path, "media" if "media" in node else "file"), node, media


def get_media(node: Json) -> Json | None:
    """Return the media object of a thumbnail, a gallery item or a file."""
    return node.get("media") or node.get("file")


def _link_files(components: Sequence[Json], files: Sequence[Attachment]) -> Iterator[FormProblem]:
    """Replace file names with IDs, and yield an error for each missing file."""
    for item_path, node, media in _iter_media(components):
        url = stored_url(media["url"], files)
        if not url or ("file" in node and not url.startswith(ATTACHMENT_SCHEME)):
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
    for _, node, media in _iter_media(decoded):
        if (file := by_url.get(media["url"])) is not None:
            media.update(id=file.id, attachment_id=file.id, url=file.url, proxy_url=file.proxy_url)
            for key in ("width", "height", "content_type"):
                media[key] = getattr(file, key) or None
            if "file" in node:
                node.update(name=file.title or file.filename, size=file.size)
    return Raw(encode(decoded))
