"""Converts the embeds, components and polls of foreign messages to their stored formats.

The input is untrusted JSON of any shape. Images are resolved through `FilesByUrl`.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, cast

import msgspec
from msgspec import UNSET, UnsetType
from msgspec.structs import replace

from hearth.core.bots.components.forms import Components
from hearth.core.bots.components.serialization import (
    disable_components,
    format_label,
    serialize_components,
)
from hearth.core.bots.components.validation import component_problems, version_1_problems
from hearth.core.errors import ApiError
from hearth.core.imports.sanitize import (
    Json,
    LossTracker,
    as_dict,
    as_dicts,
    as_number,
    as_text,
    as_timestamp_ms,
)
from hearth.core.imports.structure import sanitize_emoji_name
from hearth.core.messages import embeds
from hearth.core.messages.embeds import (
    ATTACHMENT_SCHEME,
    EmbedAuthorObject,
    EmbedFieldObject,
    EmbedFooterObject,
    EmbedMediaObject,
    EmbedObject,
    EmbedProviderObject,
    url_problem,
)
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.polls.models import MAX_ANSWERS, MAX_DURATION_HOURS, Poll, PollAnswer
from hearth.core.messages.previews import embeds as preview_embeds
from hearth.core.serialization import encode, timestamp
from hearth.core.text.emoji import normalize_emoji

FilesByUrl = Mapping[str, Attachment]
"""A message's files, keyed by every URL the source uses for them."""

_EMBED_TYPES = {
    **{
        name: name
        for name in ("poll_result", "auto_moderation_message", *preview_embeds.PREVIEW_TYPES)
    },
    "video": "article",
    "gifv": "image",
}
"""The stored type of embeds that are not rich."""

_MAX_URL_LENGTH = 2048
_MAX_FIELDS = 25

_MAX_DEPTH = 8
"""Maximum JSON nesting depth. Valid components are shallower."""

_IMAGE_KEYS = (("url", "file_url"), ("icon_url", "icon_file_url"))
"""Key pairs for an image's display URL and source URL."""


def _walk_objects(value: object, depth: int = _MAX_DEPTH) -> Iterator[Json]:
    """Yield all objects in a JSON value, parents first."""
    for item in [mapping] if (mapping := as_dict(value)) else as_dicts(value):
        yield item
        for inner in item.values() if depth else ():
            yield from _walk_objects(inner, depth - 1)


def find_image_urls(parts: Sequence[Json]) -> list[tuple[str, str]]:
    """Return the distinct (display URL, source URL) pairs in embeds or components.

    The source URL is empty if the source cannot read the image.
    """
    pairs = (
        (as_text(item.get(url_key)), as_text(item.get(source_key)))
        for item in _walk_objects(list(parts))
        for url_key, source_key in _IMAGE_KEYS
    )
    return [pair for pair in dict.fromkeys(pairs) if any(pair)]


def _find_file(image: Json, files: FilesByUrl, keys: Sequence[str]) -> Attachment | None:
    return next(filter(None, (files.get(as_text(image.get(key))) for key in keys[::-1])), None)


# Embeds


class _EmbedConverter:
    """Converts one message's embeds, and records whether anything was dropped."""

    def __init__(self, files: FilesByUrl) -> None:
        self._files, self._remaining = files, embeds.MAX_EMBED_CHARACTERS
        self.truncated = False

    def text(self, value: object, limit: int) -> str:
        original = as_text(value).strip()
        text = original[: min(limit, self._remaining)]
        self._remaining -= len(text)
        self.truncated |= text != original
        return text

    def link(self, value: object) -> str | UnsetType:
        url = as_text(value)
        safe = 0 < len(url) <= _MAX_URL_LENGTH and url_problem(url, embeds.LINK_SCHEMES) is None
        self.truncated |= bool(url) and not safe
        return url if safe else UNSET

    def image(self, image: Json, keys: Sequence[str]) -> str | UnsetType:
        file = _find_file(image, self._files, keys)
        return self.link(image.get(keys[0])) if file is None else f"{ATTACHMENT_SCHEME}{file.id}"

    def media(self, value: object) -> EmbedMediaObject | UnsetType:
        url = self.image(as_dict(value), _IMAGE_KEYS[0])
        alt = as_text(as_dict(value).get("description"))[: embeds.MAX_DESCRIPTION_LENGTH]
        return UNSET if url is UNSET else EmbedMediaObject(url=url, description=alt or UNSET)

    def embed(self, raw: Json) -> EmbedObject:
        color, at_ms = as_number(raw.get("color")), as_timestamp_ms(raw.get("timestamp"))
        result = EmbedObject(
            type=_EMBED_TYPES.get(as_text(raw.get("type")), "rich"),
            title=self.text(raw.get("title"), embeds.MAX_TITLE_LENGTH) or UNSET,
            description=self.text(raw.get("description"), embeds.MAX_DESCRIPTION_LENGTH) or UNSET,
            url=self.link(raw.get("url")),
            color=UNSET if color is None or color > 0xFFFFFF else color,
            timestamp=UNSET if at_ms is None else timestamp(at_ms),
            image=self.media(raw.get("image")),
            thumbnail=self.media(raw.get("thumbnail")),
        )
        if _find_file(as_dict(raw.get("video")), self._files, _IMAGE_KEYS[0]):
            result.video = self.media(raw["video"])
        author, footer = as_dict(raw.get("author")), as_dict(raw.get("footer"))
        if name := self.text(author.get("name"), embeds.MAX_AUTHOR_LENGTH):
            url, icon = self.link(author.get("url")), self.image(author, _IMAGE_KEYS[1])
            result.author = EmbedAuthorObject(name=name, url=url, icon_url=icon)
        if text := self.text(footer.get("text"), embeds.MAX_FOOTER_LENGTH):
            result.footer = EmbedFooterObject(
                text=text, icon_url=self.image(footer, _IMAGE_KEYS[1])
            )
        if name := as_text(as_dict(raw.get("provider")).get("name"))[: embeds.MAX_AUTHOR_LENGTH]:
            result.provider = EmbedProviderObject(name=name)
        result.fields = self.fields(as_dicts(raw.get("fields"))) or UNSET
        if result.type == "image" and not result.thumbnail:  # Clients look for the image there.
            result.thumbnail, result.image = result.image, UNSET
        return result

    def fields(self, raw: Sequence[Json]) -> list[EmbedFieldObject]:
        self.truncated |= len(raw) > _MAX_FIELDS
        fields = (
            EmbedFieldObject(
                name=self.text(item.get("name"), embeds.MAX_FIELD_NAME_LENGTH),
                value=self.text(item.get("value"), embeds.MAX_FIELD_VALUE_LENGTH),
                inline=item.get("inline") is True,
            )
            for item in raw[:_MAX_FIELDS]
        )
        return [field for field in fields if field.name or field.value]


def convert_embeds(raw: Sequence[Json], files: FilesByUrl, losses: LossTracker) -> bytes | None:
    """Return the stored form of embeds, within Hearth's limits and without unsafe URLs."""
    converter = _EmbedConverter(files)
    result = [converter.embed(embed) for embed in raw[: embeds.MAX_EMBEDS]]
    if converter.truncated or len(raw) > embeds.MAX_EMBEDS:
        losses.add("embed_unfit")
    visible = ("title", "description", "author", "footer", "image", "thumbnail", "video", "fields")
    result = [embed for embed in result if any(getattr(embed, name) for name in visible)]
    return encode(result) if result else None


# Components


def convert_components(
    raw: Sequence[Json], files: FilesByUrl, losses: LossTracker, *, version_2: bool
) -> bytes | None:
    """Convert components for storage, or return None if they are invalid.

    Buttons and select menus are disabled, because no application would handle them.
    """
    try:
        parsed = msgspec.convert(_link_files(list(raw), files), Components, strict=False)
        if not any(component_problems(parsed)) and (
            version_2 or not any(version_1_problems(parsed))
        ):
            return disable_components(serialize_components(parsed, list(files.values())))
    except (msgspec.ValidationError, ApiError):
        pass
    losses.add("components_invalid")
    return None


def _link_files(value: object, files: FilesByUrl, depth: int = 2 * _MAX_DEPTH) -> Any:
    """Sanitize strings in JSON, and point its images at the message's files."""
    if not depth:
        return None
    if isinstance(value, list):
        return [_link_files(item, files, depth - 1) for item in cast("list[object]", value)]
    if raw := as_dict(value):
        if "type" not in raw and (file := _find_file(raw, files, _IMAGE_KEYS[0])) is not None:
            return {"url": f"{ATTACHMENT_SCHEME}{file.id}"}
        return {as_text(key): _link_files(item, files, depth - 1) for key, item in raw.items()}
    return as_text(value) if isinstance(value, str) else value


def extract_text(components: Sequence[Json]) -> str:
    """Return the texts of components as paragraphs, for a message that loses its layout."""
    texts = (
        format_label(as_text(item.get("label")))
        if "components" in item
        else as_text(item.get("content"))
        for item in _walk_objects(list(components))
    )
    return "\n\n".join(filter(None, texts))


# Polls


def convert_poll(
    raw: Json, voters: Mapping[int, Sequence[object]], wall_ms: int, losses: LossTracker
) -> tuple[Poll, dict[int, int]] | None:
    """Return a poll, and the number of votes for each foreign ID of its answers, in their order."""
    question = as_text(as_dict(raw.get("question")).get("text")).strip()
    answers = {
        as_number(item.get("answer_id")) or position: as_dict(item.get("poll_media"))
        for position, item in enumerate(as_dicts(raw.get("answers")), 1)
    }
    if not question or not 0 < len(answers) <= MAX_ANSWERS:
        losses.add("poll_invalid")
        return None
    results = as_dict(raw.get("results"))
    counted = {
        as_number(item.get("id")): min(as_number(item.get("count")) or 0, 1 << 31)
        for item in as_dicts(results.get("answer_counts"))
    }
    counts = {id: max(counted.get(id, 0), len(voters.get(id, ()))) for id in answers}
    ends_at_ms = as_timestamp_ms(raw.get("expiry")) or 0
    has_ended = results.get("is_finalized") is True or ends_at_ms <= wall_ms
    poll = Poll(
        question=losses.clean_text(question, 300) or "",
        answers=tuple(_convert_answer(answer, losses) for answer in answers.values()),
        ends_at_ms=min(ends_at_ms, wall_ms + (0 if has_ended else MAX_DURATION_HOURS * 3_600_000)),
        multiselect=raw.get("allow_multiselect") is True,
        counts=tuple(counts.values()) if has_ended else None,
    )
    voter_count = as_number(results.get("voter_count"))
    if poll.multiselect and not has_ended:
        poll = replace(poll, voter_count=0)
    elif (
        poll.multiselect
        and voter_count
        and max(counts.values()) <= voter_count <= sum(counts.values())
    ):
        poll = replace(poll, voter_count=voter_count)
    return poll, counts


def _convert_answer(media: Json, losses: LossTracker) -> PollAnswer:
    text, emoji = (
        losses.clean_text(as_text(media.get("text")), 55) or "",
        as_dict(media.get("emoji")),
    )
    name = as_text(emoji.get("name"))
    if id := as_number(emoji.get("id")):
        return PollAnswer(text, sanitize_emoji_name(name), id, emoji.get("animated") is True)
    return PollAnswer(text, normalize_emoji(name))
