"""Embeds of messages (Discord reference, "Message resource", "Embed object").

An embed can show a file of its own message: `attachment://chart.png`. It is stored as
`attachment://ID`. Each reader gets a freshly signed address, and the file is not listed again
among the message's attachments. The same goes for copies of external images (`core.embed_images`).
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Annotated, Protocol, TypeVar
from urllib.parse import unquote

import msgspec
from msgspec import UNSET, Meta, Raw, Struct, UnsetType

from hearth.core.file_names import address_name, written_name
from hearth.core.models.attachments import IS_ANIMATED, Attachment, AttachmentObject
from hearth.core.models.roles import Color
from hearth.core.wire import Problem, encode, parse_timestamp, timestamp

MAX_EMBEDS = 10
MAX_EMBED_CHARACTERS = 6000
"""Maximum characters in all embeds of a message: titles, descriptions, fields, footers, authors."""

WEB = ("http", "https")
FILES = ("http", "https", "attachment")
"""URL schemes for links, and for pictures."""

# Replies


class EmbedMediaObject(Struct, gc=False, kw_only=True):
    """A picture or video. All but `url` is known for files of the same message only."""

    url: str
    proxy_url: str | UnsetType = UNSET
    width: int | UnsetType = UNSET
    height: int | UnsetType = UNSET
    content_type: str | UnsetType = UNSET
    placeholder: str | UnsetType = UNSET
    placeholder_version: int | UnsetType = UNSET
    description: str | UnsetType = UNSET
    flags: int | UnsetType = UNSET


class EmbedAuthorObject(Struct, gc=False, kw_only=True):
    """The author of an embed."""

    name: str
    url: str | UnsetType = UNSET
    icon_url: str | UnsetType = UNSET
    proxy_icon_url: str | UnsetType = UNSET


class EmbedFooterObject(Struct, gc=False, kw_only=True):
    """The last line of an embed."""

    text: str
    icon_url: str | UnsetType = UNSET
    proxy_icon_url: str | UnsetType = UNSET


class EmbedFieldObject(Struct, gc=False, kw_only=True):
    """A name with a value."""

    name: str
    value: str
    inline: bool


class EmbedProviderObject(Struct, gc=False, kw_only=True):
    """The site that a link preview comes from."""

    name: str


class EmbedObject(Struct, gc=False, kw_only=True):
    """An embed as it is shown and stored. `core.previews` makes those of other types than rich."""

    type: str = "rich"
    title: str | UnsetType = UNSET
    description: str | UnsetType = UNSET
    url: str | UnsetType = UNSET
    color: int | UnsetType = UNSET
    timestamp: str | UnsetType = UNSET
    author: EmbedAuthorObject | UnsetType = UNSET
    footer: EmbedFooterObject | UnsetType = UNSET
    image: EmbedMediaObject | UnsetType = UNSET
    thumbnail: EmbedMediaObject | UnsetType = UNSET
    video: EmbedMediaObject | UnsetType = UNSET
    fields: list[EmbedFieldObject] | UnsetType = UNSET
    provider: EmbedProviderObject | UnsetType = UNSET


# Requests


def _limit(length: int) -> Meta:
    """Limit the length of a text after white space at both ends is removed.

    `_problems` checks the limit. `core.wire` does so too if the request has other errors.
    """
    return Meta(extra={"trimmed": length}, extra_json_schema={"maxLength": length})


MAX_TITLE, MAX_DESCRIPTION, MAX_AUTHOR, MAX_FOOTER = 256, 4096, 256, 2048
MAX_FIELD_NAME, MAX_FIELD_VALUE = 256, 1024
"""Maximum characters, without white space at both ends."""

Url = Annotated[str, Meta(max_length=2048)]


class EmbedMedia(Struct, kw_only=True):
    """A picture or video in a request."""

    url: Url | None = None


class EmbedAuthor(Struct, kw_only=True):
    """An author in a request."""

    name: Annotated[str, _limit(MAX_AUTHOR)] | None = None
    url: Url | None = None
    icon_url: Url | None = None


class EmbedFooter(Struct, kw_only=True):
    """A footer in a request."""

    text: Annotated[str, _limit(MAX_FOOTER)] | None = None
    icon_url: Url | None = None


class EmbedField(Struct, kw_only=True):
    """A field in a request."""

    name: Annotated[str, _limit(MAX_FIELD_NAME)]
    value: Annotated[str, _limit(MAX_FIELD_VALUE)]
    inline: bool | None = None


class Embed(Struct, kw_only=True):
    """An embed in a request. Its type is always "rich", and a `video` must be a file."""

    title: Annotated[str, _limit(MAX_TITLE)] | None = None
    description: Annotated[str, _limit(MAX_DESCRIPTION)] | None = None
    url: Url | None = None
    color: Color | None = None
    timestamp: str | None = None
    author: EmbedAuthor | None = None
    footer: EmbedFooter | None = None
    image: EmbedMedia | None = None
    thumbnail: EmbedMedia | None = None
    video: EmbedMedia | None = None
    fields: Annotated[list[EmbedField], Meta(max_length=25)] | None = None


Path = tuple[str | int, ...]


def _texts(embed: Embed) -> Iterator[tuple[Path, str, int]]:
    """Yield place, trimmed text and maximum length of all texts that count."""
    yield ("title",), (embed.title or "").strip(), MAX_TITLE
    yield ("description",), (embed.description or "").strip(), MAX_DESCRIPTION
    if embed.author:
        yield ("author", "name"), (embed.author.name or "").strip(), MAX_AUTHOR
    if embed.footer:
        yield ("footer", "text"), (embed.footer.text or "").strip(), MAX_FOOTER
    for index, field in enumerate(embed.fields or ()):
        yield ("fields", index, "name"), field.name.strip(), MAX_FIELD_NAME
        yield ("fields", index, "value"), field.value.strip(), MAX_FIELD_VALUE


def embed_problems(embeds: Sequence[Embed]) -> Iterator[Problem]:
    """Yield what is wrong in embeds whose fields all have the right type."""
    if sum(len(text) for embed in embeds for _, text, _ in _texts(embed)) > MAX_EMBED_CHARACTERS:
        text = f"Embed size exceeds maximum size of {MAX_EMBED_CHARACTERS}"
        yield ("embeds",), "MAX_EMBED_SIZE_EXCEEDED", text
    for index, embed in enumerate(embeds):
        yield from _problems(embed, ("embeds", index))


def _problems(embed: Embed, path: Path) -> Iterator[Problem]:
    required = ("BASE_TYPE_REQUIRED", "This field is required")
    if embed == Embed():
        yield path, "LIST_ITEM_VALUE_REQUIRED", "List item values of ModelType are required"
    elif not _is_visible(embed):
        yield (*path, "description"), *required
    for keys, text, length in _texts(embed):
        if len(text) > length:
            yield (*path, *keys), "BASE_TYPE_MAX_LENGTH", f"Must be {length} or fewer in length."
    if embed.timestamp and parse_timestamp(embed.timestamp) is None:
        text = f"Could not parse {embed.timestamp[:100]}. Should be ISO8601."
        yield (*path, "timestamp"), "DATE_TIME_TYPE_PARSE", text
    for keys, url, schemes in _urls(embed):
        if url and (wrong := url_problem(url, schemes)):
            yield (*path, *keys), *wrong


def _is_visible(embed: Embed) -> bool:
    """Return whether there is anything to see."""
    media = (embed.image, embed.thumbnail)
    return (
        any(text for _, text, _ in _texts(embed))
        or bool(embed.fields)
        or any(each.url for each in media if each)
        or _video(embed) is not None
    )


def _urls(embed: Embed) -> Iterable[tuple[tuple[str, ...], str | None, tuple[str, ...]]]:
    yield ("url",), embed.url, WEB
    if embed.author:
        yield ("author", "url"), embed.author.url, WEB
        yield ("author", "icon_url"), embed.author.icon_url, FILES
    if embed.footer:
        yield ("footer", "icon_url"), embed.footer.icon_url, FILES
    if embed.image:
        yield ("image", "url"), embed.image.url, FILES
    if embed.thumbnail:
        yield ("thumbnail", "url"), embed.thumbnail.url, FILES


_ADDRESS = re.compile(
    r"""(?P<scheme>[a-z][a-z0-9+.-]*):
    (?P<rest>//(?:[^/?\#@]*@)?(?P<host>\[[0-9a-f:.]+\]|[^/?\#@:\[\]]+)(?::\d{1,5})?(?:[/?\#].*)?)?
    """,
    re.IGNORECASE | re.VERBOSE | re.ASCII,
)
"""The scheme of a URL, and its host if the rest is complete (RFC 3986, section 3)."""

_SPACE = re.compile(r"[\x00-\x20\s]")


def url_problem(url: str, schemes: tuple[str, ...]) -> tuple[str, str] | None:
    """Return code and message unless `url` is complete and has one of these schemes."""
    bad = "URL_TYPE_INVALID_URL", "Not a well formed URL."
    if url.startswith(ATTACHMENT) and "attachment" in schemes:
        return None if url != ATTACHMENT else bad
    found = _ADDRESS.match(url)
    if found is None or _SPACE.search(url):
        return bad
    scheme = found["scheme"].lower()
    if scheme not in schemes:
        known = ", ".join(f"'{scheme}'" for scheme in schemes)
        text = f'Scheme "{scheme[:100]}" is not supported. Scheme must be one of ({known}).'
        return "URL_TYPE_INVALID_SCHEME", text
    return None if found["host"] and found.end() == len(url) else bad


# Stored form


def embeds_json(embeds: Sequence[Embed], files: Sequence[Attachment] = ()) -> bytes | None:
    """Return the stored form of embeds, or None if there are none.

    `files` are the message's attachments. A picture that names none of them is left out.
    """
    return encode([_stored(embed, files) for embed in embeds]) if embeds else None


def _stored(embed: Embed, files: Sequence[Attachment]) -> EmbedObject:
    stored = EmbedObject(
        title=_text(embed.title),
        description=_text(embed.description),
        url=_text(embed.url),
        color=UNSET if embed.color is None else embed.color,
        image=_media(embed.image, files),
        thumbnail=_media(embed.thumbnail, files),
        video=_media(_video(embed), files),
    )
    moment = None if embed.timestamp is None else parse_timestamp(embed.timestamp)
    if moment is not None:
        stored.timestamp = timestamp(moment)
    author, footer = embed.author, embed.footer
    if author and (name := (author.name or "").strip()):
        icon = stored_url(author.icon_url, files)
        stored.author = EmbedAuthorObject(name=name, url=_text(author.url), icon_url=icon)
    if footer and (text := (footer.text or "").strip()):
        stored.footer = EmbedFooterObject(text=text, icon_url=stored_url(footer.icon_url, files))
    if embed.fields:
        stored.fields = [
            EmbedFieldObject(
                name=field.name.strip(), value=field.value.strip(), inline=bool(field.inline)
            )
            for field in embed.fields
        ]
    return stored


def _text(text: str | None) -> str | UnsetType:
    return (text or "").strip() or UNSET


def _media(media: EmbedMedia | None, files: Sequence[Attachment]) -> EmbedMediaObject | UnsetType:
    url = stored_url(media.url, files) if media else UNSET
    return UNSET if url is UNSET else EmbedMediaObject(url=url)


def _video(embed: Embed) -> EmbedMedia | None:
    """Return the video if it is a file of the message. As on Discord, other videos are ignored."""
    url = (embed.video and embed.video.url) or ""
    return embed.video if url.startswith(ATTACHMENT) or _OUR_FILE.search(url) else None


# Files of the same message

ATTACHMENT = "attachment://"

_OUR_FILE = re.compile(r"/(?:cdn|media)/attachments/\d{1,20}/(\d{1,20})/")
"""The address of an attachment, as a bot sends it back when it edits an embed."""


class _File(Protocol):
    """An `Attachment` or `AttachmentObject`."""

    @property
    def id(self) -> int | str: ...
    @property
    def filename(self) -> str: ...
    @property
    def title(self) -> str | UnsetType | None: ...


F = TypeVar("F", bound=_File)


def _find(url: str, files: Sequence[F]) -> F | None:
    """Return the file that `attachment://…` names by ID or by name."""
    wanted = unquote(url.removeprefix(ATTACHMENT))
    names = {wanted, address_name(wanted), address_name(wanted, spoiler=True)}
    for file in files:
        if str(file.id) == wanted or file.title in (wanted, written_name(wanted)):
            return file
    return next((file for file in files if file.filename in names), None)


def stored_url(url: str | None, files: Sequence[Attachment]) -> str | UnsetType:
    """Return the stored form of a picture's address; a missing file has none."""
    ours = _OUR_FILE.search(url or "")
    if ours is not None and any(str(file.id) == ours[1] for file in files):
        return ATTACHMENT + ours[1]
    if not url or not url.startswith(ATTACHMENT):
        return _text(url)
    file = _find(url, files)
    return UNSET if file is None else f"{ATTACHMENT}{file.id}"


decode_embeds = msgspec.json.Decoder(list[EmbedObject]).decode
"""Return stored embeds as objects."""


def refers_to_files(embeds: bytes | None) -> bool:
    """Return whether stored embeds show files of their message."""
    return embeds is not None and b'"attachment://' in embeds


def embedded(embeds: bytes | None, files: Sequence[F]) -> list[F]:
    """Return the files of a message that its stored embeds show."""
    if embeds is None or not refers_to_files(embeds):
        return []
    urls: list[str | UnsetType] = []
    for embed in decode_embeds(embeds):
        media, icons = (embed.image, embed.thumbnail, embed.video), (embed.author, embed.footer)
        urls += [item.proxy_url or item.url for item in media if item]
        urls += [icon.proxy_icon_url or icon.icon_url for icon in icons if icon]
    found = [_find(url, files) for url in urls if url and url.startswith(ATTACHMENT)]
    return [file for file in files if file in found]


def embeds_with_files(embeds: bytes, files: Sequence[AttachmentObject]) -> Raw:
    """Return stored embeds with the addresses of the files that they show.

    A picture whose file is gone is left out.
    """
    shown = decode_embeds(embeds)
    for embed in shown:
        embed.image = _shown_media(embed.image, files)
        embed.thumbnail = _shown_media(embed.thumbnail, files)
        embed.video = _shown_media(embed.video, files)
        for icon in (embed.author, embed.footer):
            if icon and icon.proxy_icon_url:
                file = _find(icon.proxy_icon_url, files)
                icon.proxy_icon_url = UNSET if file is None else file.proxy_url
            elif icon and icon.icon_url and icon.icon_url.startswith(ATTACHMENT):
                file = _find(icon.icon_url, files)
                icon.icon_url = UNSET if file is None else file.url
                icon.proxy_icon_url = UNSET if file is None else file.proxy_url
    return Raw(encode(shown))


def _shown_media(
    media: EmbedMediaObject | UnsetType, files: Sequence[AttachmentObject]
) -> EmbedMediaObject | UnsetType:
    if not media or not (source := media.proxy_url or media.url).startswith(ATTACHMENT):
        return media
    file = _find(source, files)
    if file is None:
        return EmbedMediaObject(url=media.url) if media.proxy_url else UNSET
    return EmbedMediaObject(
        url=media.url if media.proxy_url else file.url,
        proxy_url=file.proxy_url,
        width=file.width,
        height=file.height,
        content_type=file.content_type,
        placeholder=file.placeholder,
        placeholder_version=file.placeholder_version,
        description=file.description,
        flags=(file.flags or 0) & IS_ANIMATED or UNSET,
    )
