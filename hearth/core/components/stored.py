"""The JSON of components as messages store it and as readers get it.

The stored form is Discord's reply, with numbers and defaults filled in. Only files differ. As in
embeds, a file is stored as `attachment://ID`, and each reader gets a freshly signed address.
"""

from collections.abc import Iterator, Sequence
from itertools import count
from typing import Any, cast

import msgspec
from msgspec import Raw

from hearth.core.components.forms import Component, ComponentType, Modal, Path, walk
from hearth.core.errors import invalid_form
from hearth.core.models.attachments import Attachment, AttachmentObject
from hearth.core.models.embeds import ATTACHMENT, F, refers_to_files, stored_url
from hearth.core.wire import Problem, encode

Json = dict[str, Any]

T = ComponentType

_SELECT: Json = {"min_values": 1, "max_values": 1}
_PICTURE: Json = {"description": None, "spoiler": False}
_DEFAULTS: dict[int, Json] = {
    T.STRING_SELECT: _SELECT,
    T.USER_SELECT: _SELECT,
    T.ROLE_SELECT: _SELECT,
    T.MENTIONABLE_SELECT: _SELECT,
    T.CHANNEL_SELECT: _SELECT,
    T.THUMBNAIL: _PICTURE,
    T.FILE: {"name": None, "size": None, "spoiler": False},
    T.SEPARATOR: {"spacing": 1, "divider": True},
    T.CONTAINER: {"accent_color": None, "spoiler": False},
}
"""Keys that replies always have, by type."""

decode = msgspec.json.Decoder(list[Json]).decode
"""Return stored components as plain objects."""


def components_json(
    components: Sequence[Component], files: Sequence[Attachment] = ()
) -> bytes | None:
    """Return the stored form of checked components, or None if there are none.

    Refuses components that name a file which is not among `files`.
    """
    if not components:
        return None
    stored = _numbered(components)
    if missing := list(_link_files(stored, files)):
        raise invalid_form(*missing)
    return encode(stored)


def modal_json(modal: Modal) -> Json:
    """Return a checked modal as clients get it: `custom_id`, `title` and `components`."""
    components = _numbered(modal.components)
    return {"custom_id": modal.custom_id, "title": modal.title, "components": components}


def _numbered(components: Sequence[Component]) -> list[Json]:
    """Return components as plain objects, with their defaults and with a number each."""
    taken = {each.id for _, each in walk(components)}
    free = (number for number in count(1) if number not in taken)
    stored: list[Json] = _without_empty(msgspec.to_builtins(components))
    for _, each in nested(stored):
        each["id"] = each.get("id") or next(free)
        for key, value in _DEFAULTS.get(each["type"], {}).items():
            each.setdefault(key, value)
        if "items" in each:
            each["items"] = [_PICTURE | item for item in each["items"]]
        if "channel_types" in each:
            each["channel_types"] = sorted(set(each["channel_types"]))
        if sku_id := each.pop("sku_id", None):
            each["sku_id"] = str(sku_id)
        for value in each.get("default_values", ()):
            value["id"] = str(value["id"])
        for owner in (each, *each.get("options", ())):
            _tidy_emoji(owner)
    return stored


def _without_empty(value: Any) -> Any:
    """Return decoded JSON without the keys that are null or empty."""
    if isinstance(value, list):
        return [_without_empty(each) for each in cast("list[Any]", value)]
    if isinstance(value, dict):
        pairs = cast("Json", value).items()
        return {key: _without_empty(each) for key, each in pairs if each not in (None, "", [])}
    return value


def _tidy_emoji(owner: Json) -> None:
    emoji: Json = owner.pop("emoji", {})
    if emoji.get("id"):
        owner["emoji"] = {"name": "_"} | emoji | {"id": str(emoji["id"])}
    elif "name" in emoji:
        owner["emoji"] = {"name": emoji["name"]}


def nested(components: Sequence[Json], path: Path = ("components",)) -> Iterator[tuple[Path, Json]]:
    """Yield all stored components with their paths, each before those inside it."""
    for index, each in enumerate(components):
        place = (*path, index)
        yield place, each
        yield from nested(each.get("components", ()), (*place, "components"))
        for key in ("accessory", "component"):
            if key in each:
                yield (*place, key), each[key]


def disabled(components: bytes | None) -> bytes | None:
    """Return stored components in which nothing with a `custom_id` can be used."""
    if components is None:
        return None
    stored = decode(components)
    for _, each in nested(stored):
        if "custom_id" in each:
            each["disabled"] = True
    return msgspec.json.encode(stored)


def text_of(components: bytes | None) -> str:
    """Return the texts of stored components as paragraphs. Version 1 has none."""
    return paragraphs(decode(components)) if components and b'"content"' in components else ""


def paragraphs(components: Sequence[Json]) -> str:
    """Return the texts of components. Those of a hidden container are marked as spoilers."""
    return "\n\n".join(
        f"||{each['content'].replace('||', '')}||" if top.get("spoiler") else each["content"]
        for top in components
        for _, each in nested([top])
        if "content" in each
    )


# Files


def _media(components: Sequence[Json]) -> Iterator[tuple[Path, Json, Json]]:
    """Yield each object with the `url` of a picture or file, after its path and its component."""
    for place, each in nested(components):
        for key in ("media", "file"):
            if key in each:
                yield (*place, key), each, each[key]
        for index, item in enumerate(each.get("items", ())):
            yield (*place, "items", index, "media"), each, item["media"]


def _link_files(components: Sequence[Json], files: Sequence[Attachment]) -> Iterator[Problem]:
    """Replace the names of files by their IDs, and yield those that are missing."""
    for place, component, media in _media(components):
        url = stored_url(media["url"], files)
        if not url or (component["type"] == T.FILE and not url.startswith(ATTACHMENT)):
            text = "The message has no such file. Upload it, and name it as attachment://NAME."
            yield (*place, "url"), "UNFURLED_MEDIA_ITEM_REFERENCED_ATTACHMENT_NOT_FOUND", text
        else:
            # Libraries need these keys. Hearth downloads nothing, so the address stays the same.
            media.update(id="0", url=url, proxy_url=url)


def files_in(components: bytes | None, files: Sequence[F]) -> list[F]:
    """Return the files of a message that its stored components show."""
    if components is None or not refers_to_files(components):
        return []
    urls = {media["url"] for _, _, media in _media(decode(components))}
    return [file for file in files if f"{ATTACHMENT}{file.id}" in urls]


def components_with_files(components: bytes, files: Sequence[AttachmentObject]) -> Raw:
    """Return stored components with the addresses and sizes of the files that they show."""
    shown = decode(components)
    by_url = {f"{ATTACHMENT}{file.id}": file for file in files}
    for _, component, media in _media(shown):
        if (file := by_url.get(media["url"])) is not None:
            media.update(id=file.id, attachment_id=file.id, url=file.url, proxy_url=file.proxy_url)
            for key in ("width", "height", "content_type"):
                media[key] = getattr(file, key) or None
            if component["type"] == T.FILE:
                component.update(name=file.title or file.filename, size=file.size)
    return Raw(encode(shown))
