"""The search index interface, and the conversion of messages and queries for it.

A document consists of words and tags. A tag is a type letter plus an ID or a hash, such as `a100`
for author 100. A query becomes required phrases, tag groups that each need one match, and excluded
tags.
"""

import hashlib
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Protocol

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.core.errors import INDEX_NOT_READY, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.text_files import is_text_file
from hearth.core.messages.models import Message
from hearth.core.messages.search.models import ChannelSearchQuery, SearchHits, SearchQuery
from hearth.core.text.addresses import readable_url
from hearth.core.text.markdown import URL_ENDS, parse, visible_text
from hearth.core.text.message_parts import TextPart, message_parts, visible_files
from hearth.core.text.shortcodes import replace_shortcodes
from hearth.core.text.unicode import normalize
from hearth.core.text.words import (
    PHRASE_BREAK,
    index_terms,
    is_unspaced_script,
    signed_term,
    signed_words,
    tokenize,
    with_extras,
)

MAX_RESULTS = 10_000
"""Maximum results that are counted, as `offset` and `limit` reach no further."""

MAX_PHRASES = 32
"""Maximum phrases per query; more are ignored."""

MIN_PREFIX_LENGTH = 3
"""Minimum length for the last word of a query to match as a prefix."""

TEXT_FILES_TAG, UNREAD_FILES_TAG, FAILED_FILES_TAG = "utext", "unew", "ufailed"
"""A message has text files. Its document lacks their words yet, or since a read has failed."""

_LINK = re.compile(rf"https?://([^{URL_ENDS}/?#>|\"')\]]+)", re.IGNORECASE)
_HIDDEN_ID = re.compile(r"[@!&#:]([0-9]{1,20})>")
_QUERY = re.compile(r'"([^"]*)"|([^\s"]+)')
_QUOTES = re.compile("[“”„«»]")
"""Phone keyboards type these in place of straight quotes."""
_TAG = re.compile(r"<(?:[@#][!&]?|a?:\w{1,32}:)([0-9]{1,20})>")
_EMBED_TYPES = {"gifv": "gif"}
_FILE_KINDS = {"image": "image", "video": "video", "audio": "sound"}


class Phrase(Struct, frozen=True):
    """Adjacent words. With `prefix`, the last one matches as a prefix."""

    words: tuple[str, ...]
    prefix: bool = False


class SearchDocument(Struct, frozen=True, gc=False, array_like=True):
    """A message as the index keeps it. Tags and words are separated by spaces."""

    id: int
    channel_id: int
    tags: str
    words: str

    @property
    def has_unread_files(self) -> bool:
        """Whether `with_file_words` is still to come."""
        return self.tags.endswith(UNREAD_FILES_TAG)


class SearchCriteria(Struct, frozen=True, kw_only=True):
    """A search in these channels of the aggregates `homes`, between the IDs `above` and `below`.

    A result has all `phrases`, one tag of each group in `any_of`, and none of `none_of`.
    """

    homes: Sequence[int]
    channels: Sequence[int]
    any_of: Sequence[Sequence[str]] = ()
    none_of: Sequence[str] = ()
    phrases: Sequence[Phrase] = ()
    above: int = -1
    below: int = MAX_ID
    ascending: bool = False
    by_relevance: bool = False
    limit: int = 25
    offset: int = 0
    after: tuple[int, int] = (-1, 0)
    """By relevance, results rank after the message with this text size and ID."""

    def without_authors(self, user_ids: Iterable[int]) -> "SearchCriteria":
        """Return a search that skips these users' messages."""
        return replace(self, none_of=[*self.none_of, *(f"a{id}" for id in user_ids)])

    def resume_after(self, size: int, message_id: int) -> "SearchCriteria":
        """Return the search for what ranks after a result, even if that was deleted since."""
        if self.by_relevance:
            return replace(self, after=(size, message_id))
        if self.ascending:
            return replace(self, above=max(self.above, message_id))
        return replace(self, below=min(self.below, message_id))


class IndexProgress(Struct, frozen=True):
    """The state of the index: the last journal row that it has, and how far it was built.

    Until it is `built`, it has the messages of the channels before `channel_id`, and those of this
    channel up to `message_id`. While `renewing`, it has the other messages too, but with the words
    of an earlier version.
    """

    cursor: int = 0
    built: bool = False
    channel_id: int = 0
    message_id: int = 0
    renewing: bool = False


class IndexedAggregate(Struct, frozen=True):
    """The state of one guild or DM in a partition's shard. Only the shard's cursor counts."""

    id: int
    progress: IndexProgress
    used_at_ms: int = 0
    is_evicting: bool = False


class IndexDamagedError(ApiError):
    """The index has lost its file. Clients repeat their search while it is rebuilt."""

    def __init__(self) -> None:
        super().__init__(INDEX_NOT_READY, {"documents_indexed": 0, "retry_after": 1})


class SearchIndex(Protocol):
    """An index of messages. It can be rebuilt from the message log at any time."""

    is_damaged: bool
    """Whether the file was deleted because of damage.

    Until `clear`, searches and writes raise `IndexDamagedError`. A write that was under way would
    otherwise mark the empty index as complete.
    """

    on_damage: Callable[[], None]

    async def progress(self) -> IndexProgress:
        """Return the state of the index."""
        ...

    async def put(
        self,
        documents: Sequence[SearchDocument],
        deleted_ids: Iterable[int],
        progress: IndexProgress,
        aggregates: Sequence[IndexedAggregate] = (),
        *,
        bulk: bool = False,
    ) -> None:
        """Remove the messages `deleted_ids`, add or replace documents, and store the progress.

        All of it is one transaction. With `bulk`, it takes longer, but hardly delays posts. Raises
        `StorageFullError`.
        """
        ...

    async def aggregates(self) -> list[IndexedAggregate]:
        """Return what a partition's shard contains, after all pending writes."""
        ...

    async def evict(self, aggregate_id: int, limit: int) -> bool:
        """Remove up to `limit` of an aggregate's documents. Return whether it is gone."""
        ...

    async def used_bytes(self) -> int:
        """Return the size of the index, without free pages."""
        ...

    async def find(self, query: SearchCriteria) -> SearchHits:
        """Return a page of results and their number, up to `MAX_RESULTS`.

        By relevance, the shortest of the `MAX_RESULTS` newest results come first.
        """
        ...

    async def find_newest_of_each(
        self, query: SearchCriteria, groups: Sequence[Sequence[str]], limit: int
    ) -> list[tuple[int, int]]:
        """Return the newest result with a tag of each group, until `limit` groups have had one.

        A result is a channel ID and a message ID.
        """
        ...

    async def find_newest_by_webhooks(
        self, query: SearchCriteria, limit: int
    ) -> list[tuple[int, int]]:
        """Return the newest result of each of the `limit` webhooks that posted last."""
        ...

    async def find_tagged(
        self, tags: Sequence[str], *, above: int = -1, below: int, limit: int
    ) -> list[tuple[int, int]]:
        """Return the newest messages of any channel that have all of these tags."""
        ...

    async def count(self) -> int:
        """Return the number of documents."""
        ...

    async def channels(self) -> list[int]:
        """Return the channels that have, or had, documents."""
        ...

    async def channel_message_ids(self, channel_id: int, limit: int) -> list[int]:
        """Return up to `limit` message IDs of a channel. A channel without any is forgotten."""
        ...

    async def ids_in_other_channels(self, ids: Sequence[int], channel_id: int) -> set[int]:
        """Return the message IDs whose documents belong to other channels."""
        ...

    async def clear(self) -> None:
        """Remove everything."""
        ...

    async def check(self) -> list[str]:
        """Return a message for each fault in the stored data, and delete the file if it has any."""
        ...

    async def close(self) -> None:
        """Finish all writes, then close."""
        ...


# Documents

MAX_URLS_LENGTH = 8000
"""How much of a message's embed and button URLs is indexed. They can total 120,000 characters."""


def build_document(
    message: Message, aggregate_id: int, author_type: str, *, pinned: bool, replied_to: int | None
) -> SearchDocument:
    """Return what the index keeps of a message. `replied_to` is the author of the original."""
    embeds = [] if message.embeds is None else _decode(message.embeds)
    unique_tags = dict.fromkeys(_message_tags(message, aggregate_id, author_type, embeds))
    if pinned:
        unique_tags["p"] = None
    if replied_to is not None:
        unique_tags[f"r{replied_to}"] = None
    if list_text_files(message):
        unique_tags |= {TEXT_FILES_TAG: None, UNREAD_FILES_TAG: None}
    text = f" {PHRASE_BREAK} ".join(
        [" ".join(_index_words(source)) for source in _list_sources(message)]
    )
    return SearchDocument(message.id, message.channel_id, " ".join(unique_tags), text)


def list_text_files(message: Message) -> list[Attachment]:
    """Return the files whose beginning is searched."""
    return [*filter(is_text_file, visible_files(message))] if message.attachments else []


def with_file_words(document: SearchDocument, words: str, *, is_complete: bool) -> SearchDocument:
    """Return a document that `has_unread_files` with the words of those that could be read."""
    tags = document.tags.removesuffix(f" {UNREAD_FILES_TAG}")
    if not is_complete:
        tags += f" {FAILED_FILES_TAG}"
    return replace(document, tags=tags, words=f"{document.words} {PHRASE_BREAK} {words}")


def _list_sources(message: Message) -> list[str]:
    """Return a message's texts. Its URLs are cut if they are too long together."""
    parts = message_parts(message)
    if message.character is not None:
        # As one of the parts, the name would trigger notification keywords in each message.
        parts.append(TextPart("name", message.character.name))
    lengths = [len(text) for kind, text in parts if kind == "url"]
    if sum(lengths) <= MAX_URLS_LENGTH:
        return [part.text for part in parts]
    share = MAX_URLS_LENGTH // len(lengths)
    return [text[:share] if kind == "url" else text for kind, text in parts]


def _index_words(source: str) -> list[str]:
    """Return the words that readers see, then those behind links and mentions."""
    tokens = parse(source)
    visible = visible_text(tokens)
    terms = index_terms(visible)
    if visible == source and ":" not in source:
        return terms
    extras = tokenize(replace_shortcodes(visible))
    for kind, text in tokens:
        if kind in ("text", "code", "math"):  # Markup sets "pizza" apart in "**pizza**s".
            extras += tokenize(text)
        elif kind == "target" or (kind == "url" and readable_url(text) != text):
            terms += [PHRASE_BREAK, *index_terms(readable_url(text))]
    return with_extras(terms, [*extras, *map(id_word, _HIDDEN_ID.findall(source))])


def id_word(id: str) -> str:
    """Return the word for an ID inside markup. Only the whole ID finds it, not its first digits."""
    return PHRASE_BREAK + id


class _Named(Struct):
    name: str = ""


class _Embed(Struct):
    """The parts of an embed that search uses."""

    type: str = "rich"
    url: str = ""
    image: _Named | None = None
    provider: _Named | None = None


_decode = msgspec.json.Decoder(list[_Embed]).decode


def _message_tags(
    message: Message, aggregate_id: int, author_type: str, embeds: list[_Embed]
) -> Iterator[str]:
    yield f"g{aggregate_id}"
    yield f"c{message.channel_id}"
    # The index reads the author's tag from between its neighbors.
    yield f"a{message.author_id}"
    yield f"t{author_type}"
    for user_id in message.mentions:
        yield f"m{user_id}"
    for role_id in message.mention_roles:
        yield f"o{role_id}"
    if message.mention_everyone:
        yield "e"
    if message.reference is not None and message.shows_referenced:
        yield f"q{message.reference.message_id}"
    yield from _link_tags(message.text)
    for embed in embeds:
        yield from _embed_tags(embed)
    for file in visible_files(message) if message.attachments else ():
        yield from _file_tags(file)
    if message.stickers:
        yield "hsticker"
    if message.poll is not None:
        yield "hpoll"
    if message.forward is not None:
        yield "hsnapshot"


def _link_tags(text: str) -> Iterator[str]:
    # Most texts have no link, and the expression is slow.
    for name in _LINK.findall(text) if "://" in text else ():
        yield "hlink"
        host = _normalize_host(name.rpartition("@")[2].partition(":")[0])
        if host:
            yield _hashed_tag("l", host)


def _normalize_host(name: str) -> str:
    return readable_url(name).lower().removeprefix("www.").rstrip(".,;!*_~")


def _embed_tags(embed: _Embed) -> Iterator[str]:
    yield "hembed"
    kind = _EMBED_TYPES.get(embed.type, embed.type)
    if kind.isascii() and kind.isalnum():
        yield f"k{kind}"
    if kind == "image" or embed.image is not None:
        yield "himage"
    if kind in ("video", "gif"):
        yield "hvideo"
    if kind == "sound":
        yield "hsound"
    if embed.provider is not None and embed.provider.name:
        yield _hashed_tag("v", embed.provider.name)
    yield from _link_tags(embed.url)


def _file_tags(file: Attachment) -> Iterator[str]:
    yield "hfile"
    for name in {file.filename, file.title or file.filename}:
        yield _hashed_tag("f", name)
        if "." in name:
            yield _hashed_tag("x", name.rpartition(".")[2])
    kind = (file.content_type or "").partition("/")[0]
    if kind in _FILE_KINDS:
        yield f"h{_FILE_KINDS[kind]}"
    # TypeScript shares its extension with a video format.
    is_video = kind == "video" and not is_text_file(file)
    if not (is_video or (kind == "image" and file.width) or file.waveform):
        yield "hdocument"


def _hashed_tag(kind: str, text: str) -> str:
    """Return a tag for any text."""
    return (
        kind
        + hashlib.blake2b(normalize("NFC", text).casefold().encode(), digest_size=8).hexdigest()
    )


# Queries


def user_tags(user_id: int, *, mentioned: bool) -> list[str]:
    """Return the tag of a user's messages, and with `mentioned` that of their mentions."""
    return [f"a{user_id}", f"m{user_id}"] if mentioned else [f"a{user_id}"]


def build_criteria(
    query: SearchQuery, aggregate_ids: Sequence[int], channels: Sequence[int]
) -> SearchCriteria | None:
    """Return the search for a query in these channels, or None if nothing can match."""
    any_of: list[list[str]] = []
    none_of: list[str] = []
    for kind, ids in (
        ("a", query.author_id),
        ("m", query.mentions),
        ("o", query.mentions_role_id),
        ("r", query.replied_to_user_id),
        ("q", query.replied_to_message_id),
    ):
        if ids:
            any_of.append([f"{kind}{value}" for value in ids])
    for kind, names in (("t", query.author_type), ("h", query.has), ("k", query.embed_type)):
        none_of += [f"{kind}{name[1:]}" for name in names or () if name.startswith("-")]
        if included := [f"{kind}{name}" for name in names or () if not name.startswith("-")]:
            any_of.append(included)
    hosts = [_normalize_host(host) for host in query.link_hostname or ()]
    extensions = [value.removeprefix(".") for value in query.attachment_extension or ()]
    for kind, texts in (
        ("l", hosts),
        ("v", query.embed_provider),
        ("x", extensions),
        ("f", query.attachment_filename),
    ):
        if texts:
            any_of.append([_hashed_tag(kind, text) for text in texts])
    for tag, flag in (("e", query.mention_everyone), ("p", query.pinned)):
        if flag is not None:
            any_of += [[tag]] if flag else []
            none_of += [] if flag else [tag]
    content = query.content or ""
    phrases = parse_phrases(content)
    if not channels or (content.strip() and not phrases):
        return None
    return SearchCriteria(
        homes=aggregate_ids,
        channels=channels,
        any_of=any_of,
        none_of=none_of,
        phrases=phrases,
        above=-1 if query.min_id is None else query.min_id,
        below=MAX_ID if query.max_id is None else query.max_id,
        ascending=query.is_oldest_first,
        by_relevance=query.sort_by == "relevance",
        limit=query.limit,
        offset=query.offset if isinstance(query, ChannelSearchQuery) else 0,
    )


def parse_phrases(content: str) -> list[Phrase]:
    """Return the phrases of a query, all of which a message must have, anywhere.

    Words in quotes are one phrase. So is a part without spaces, such as `don't` or Chinese text.
    The last word also matches longer words, unless it is in quotes.
    """
    phrases: dict[Phrase, None] = {}
    signs: list[Phrase] = []
    last: Phrase | None = None
    for quoted, bare in _QUERY.findall(_QUOTES.sub('"', _TAG.sub(r" \1 ", content))):
        text = quoted or bare
        text = readable_url(text) if "://" in text else text
        parts = tuple(tokenize(text))
        if not parts or len(phrases) == MAX_PHRASES:
            continue
        last = Phrase(parts) if bare else None
        phrases[Phrase(parts)] = None
        signs += [
            Phrase((term,), prefix=bool(bare) and len(term) > MIN_PREFIX_LENGTH)
            for term in map(signed_term, signed_words(text))
            if term not in parts
        ]
    if (
        last is not None
        and len(last.words[-1]) >= MIN_PREFIX_LENGTH
        and not is_unspaced_script(last.words[-1][-1])
    ):
        del phrases[last]
        phrases[Phrase(last.words, prefix=True)] = None
    return [*phrases, *signs[:MAX_PHRASES]]
