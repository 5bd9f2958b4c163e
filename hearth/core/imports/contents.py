"""Turns the embeds, components and polls of foreign messages into their stored forms.

They arrive as JSON of an unknown form. `Files` finds a picture among the files of the message.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, cast

import msgspec
from msgspec import UNSET, UnsetType

from hearth.core import previews
from hearth.core.components.forms import Components
from hearth.core.components.rules import component_problems, version_1_problems
from hearth.core.components.stored import components_json, disabled
from hearth.core.emoji import spelled
from hearth.core.errors import Refused
from hearth.core.imports.fitting import (
    Json,
    Losses,
    moment,
    number_in,
    object_in,
    objects_in,
    text_in,
)
from hearth.core.imports.structure import emoji_name
from hearth.core.models import embeds
from hearth.core.models.attachments import Attachment
from hearth.core.models.embeds import (
    ATTACHMENT,
    EmbedAuthorObject,
    EmbedFieldObject,
    EmbedFooterObject,
    EmbedMediaObject,
    EmbedObject,
    EmbedProviderObject,
    url_problem,
)
from hearth.core.models.polls import MOST_ANSWERS, MOST_HOURS, Poll, PollAnswer
from hearth.core.wire import encode, timestamp

Files = Mapping[str, Attachment]
"""The files of a message by each address that the source has for them."""

_TYPES = {
    **{name: name for name in ("poll_result", *previews.TYPES)},
    "video": "article",
    "gifv": "image",
}
"""The stored type of embeds that are not rich."""

_URL_LENGTH = 2048
_MOST_FIELDS = 25

_DEEPEST = 8
"""Maximum levels of JSON that are read. Valid components have fewer."""

_PICTURES = (("url", "file_url"), ("icon_url", "icon_file_url"))
"""The keys of a picture's address for readers, and of its address in the source."""


def _objects(value: object, depth: int = _DEEPEST) -> Iterator[Json]:
    """Yield all objects in JSON, each before those inside it."""
    for each in [found] if (found := object_in(value)) else objects_in(value):
        yield each
        for inner in each.values() if depth else ():
            yield from _objects(inner, depth - 1)


def pictures_in(parts: Sequence[Json]) -> list[tuple[str, str]]:
    """Return the pictures of embeds or components as pairs of their two addresses, each once.

    The second address is empty unless the source can read the picture.
    """
    pairs = (
        (text_in(each.get(shown)), text_in(each.get(read)))
        for each in _objects(list(parts))
        for shown, read in _PICTURES
    )
    return [pair for pair in dict.fromkeys(pairs) if any(pair)]


def _file_of(picture: Json, files: Files, keys: Sequence[str]) -> Attachment | None:
    return next(filter(None, (files.get(text_in(picture.get(key))) for key in keys[::-1])), None)


# Embeds


class _Embeds:
    """Reads the embeds of one message, and notes whether anything was left out."""

    def __init__(self, files: Files) -> None:
        self._files, self._room = files, embeds.MAX_EMBED_CHARACTERS
        self.unfit = False

    def text(self, value: object, most: int) -> str:
        whole = text_in(value).strip()
        text = whole[: min(most, self._room)]
        self._room -= len(text)
        self.unfit |= text != whole
        return text

    def link(self, value: object) -> str | UnsetType:
        url = text_in(value)
        safe = 0 < len(url) <= _URL_LENGTH and url_problem(url, embeds.WEB) is None
        self.unfit |= bool(url) and not safe
        return url if safe else UNSET

    def picture(self, picture: Json, keys: Sequence[str]) -> str | UnsetType:
        file = _file_of(picture, self._files, keys)
        return self.link(picture.get(keys[0])) if file is None else f"{ATTACHMENT}{file.id}"

    def media(self, value: object) -> EmbedMediaObject | UnsetType:
        url = self.picture(object_in(value), _PICTURES[0])
        alt = text_in(object_in(value).get("description"))[: embeds.MAX_DESCRIPTION]
        return UNSET if url is UNSET else EmbedMediaObject(url=url, description=alt or UNSET)

    def embed(self, told: Json) -> EmbedObject:
        color, at_ms = number_in(told.get("color")), moment(told.get("timestamp"))
        made = EmbedObject(
            type=_TYPES.get(text_in(told.get("type")), "rich"),
            title=self.text(told.get("title"), embeds.MAX_TITLE) or UNSET,
            description=self.text(told.get("description"), embeds.MAX_DESCRIPTION) or UNSET,
            url=self.link(told.get("url")),
            color=UNSET if color is None or color > 0xFFFFFF else color,
            timestamp=UNSET if at_ms is None else timestamp(at_ms),
            image=self.media(told.get("image")),
            thumbnail=self.media(told.get("thumbnail")),
        )
        if _file_of(object_in(told.get("video")), self._files, _PICTURES[0]):
            made.video = self.media(told["video"])
        author, footer = object_in(told.get("author")), object_in(told.get("footer"))
        if name := self.text(author.get("name"), embeds.MAX_AUTHOR):
            url, icon = self.link(author.get("url")), self.picture(author, _PICTURES[1])
            made.author = EmbedAuthorObject(name=name, url=url, icon_url=icon)
        if text := self.text(footer.get("text"), embeds.MAX_FOOTER):
            made.footer = EmbedFooterObject(text=text, icon_url=self.picture(footer, _PICTURES[1]))
        if name := text_in(object_in(told.get("provider")).get("name"))[: embeds.MAX_AUTHOR]:
            made.provider = EmbedProviderObject(name=name)
        made.fields = self.fields(objects_in(told.get("fields"))) or UNSET
        if made.type == "image" and not made.thumbnail:  # Clients look for the picture there.
            made.thumbnail, made.image = made.image, UNSET
        return made

    def fields(self, told: Sequence[Json]) -> list[EmbedFieldObject]:
        self.unfit |= len(told) > _MOST_FIELDS
        fields = (
            EmbedFieldObject(
                name=self.text(each.get("name"), embeds.MAX_FIELD_NAME),
                value=self.text(each.get("value"), embeds.MAX_FIELD_VALUE),
                inline=each.get("inline") is True,
            )
            for each in told[:_MOST_FIELDS]
        )
        return [each for each in fields if each.name or each.value]


def stored_embeds(told: Sequence[Json], files: Files, losses: Losses) -> bytes | None:
    """Return the stored form of embeds, within Hearth's limits and without unsafe addresses."""
    reader = _Embeds(files)
    made = [reader.embed(each) for each in told[: embeds.MAX_EMBEDS]]
    if reader.unfit or len(told) > embeds.MAX_EMBEDS:
        losses.add("embed_unfit")
    visible = ("title", "description", "author", "footer", "image", "thumbnail", "video", "fields")
    made = [each for each in made if any(getattr(each, name) for name in visible)]
    return encode(made) if made else None


# Components


def stored_components(
    told: Sequence[Json], files: Files, losses: Losses, *, version_2: bool
) -> bytes | None:
    """Return the stored form of components, or None if a request with them would be refused.

    Buttons and selects are disabled, because no application would answer them.
    """
    try:
        asked = msgspec.convert(_linked(list(told), files), Components, strict=False)
        if not any(component_problems(asked)) and (version_2 or not any(version_1_problems(asked))):
            return disabled(components_json(asked, list(files.values())))
    except (msgspec.ValidationError, Refused):
        pass
    losses.add("components_invalid")
    return None


def _linked(value: object, files: Files, depth: int = 2 * _DEEPEST) -> Any:
    """Return JSON whose texts can be stored, and whose pictures name the files of the message."""
    if not depth:
        return None
    if isinstance(value, list):
        return [_linked(each, files, depth - 1) for each in cast("list[object]", value)]
    if told := object_in(value):
        if "type" not in told and (file := _file_of(told, files, _PICTURES[0])) is not None:
            return {"url": f"{ATTACHMENT}{file.id}"}
        return {text_in(key): _linked(each, files, depth - 1) for key, each in told.items()}
    return text_in(value) if isinstance(value, str) else value


def texts_in(components: Sequence[Json]) -> str:
    """Return the texts of components as paragraphs, for a message that loses its layout."""
    return "\n\n".join(
        filter(None, (text_in(c.get("content")) for c in _objects(list(components))))
    )


# Polls


def stored_poll(
    told: Json, voters: Mapping[int, Sequence[object]], wall_ms: int, losses: Losses
) -> tuple[Poll, dict[int, int]] | None:
    """Return a poll, and the number of votes for each foreign ID of its answers, in their order."""
    question = text_in(object_in(told.get("question")).get("text")).strip()
    answers = {
        number_in(each.get("answer_id")) or place: object_in(each.get("poll_media"))
        for place, each in enumerate(objects_in(told.get("answers")), 1)
    }
    if not question or not 0 < len(answers) <= MOST_ANSWERS:
        losses.add("poll_invalid")
        return None
    results = object_in(told.get("results"))
    counted = {
        number_in(each.get("id")): min(number_in(each.get("count")) or 0, 1 << 31)
        for each in objects_in(results.get("answer_counts"))
    }
    counts = {id: max(counted.get(id, 0), len(voters.get(id, ()))) for id in answers}
    ends_at_ms = moment(told.get("expiry")) or 0
    over = results.get("is_finalized") is True or ends_at_ms <= wall_ms
    poll = Poll(
        question=losses.text(question, 300) or "",
        answers=tuple(_answer(each, losses) for each in answers.values()),
        ends_at_ms=min(ends_at_ms, wall_ms + (0 if over else MOST_HOURS * 3_600_000)),
        multiselect=told.get("allow_multiselect") is True,
        counts=tuple(counts.values()) if over else None,
    )
    return poll, counts


def _answer(media: Json, losses: Losses) -> PollAnswer:
    text, emoji = losses.text(text_in(media.get("text")), 55) or "", object_in(media.get("emoji"))
    name = text_in(emoji.get("name"))
    if id := number_in(emoji.get("id")):
        return PollAnswer(text, emoji_name(name), id, emoji.get("animated") is True)
    return PollAnswer(text, spelled(name))
