"""Message search models (Discord reference, "Search guild messages")."""

import re
from collections.abc import Iterable
from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.ids import MAX_ID
from hearth.core.messages.dms.models import DmChannelObject
from hearth.core.messages.models import MessageObject
from hearth.core.serialization import Form, Snowflake
from hearth.core.threads.models import ThreadMemberObject, ThreadObject
from hearth.core.validation import FormProblem

Ids = Annotated[list[Snowflake], Meta(max_length=100)]
Texts = Annotated[list[Annotated[str, Meta(max_length=256)]], Meta(max_length=100)]
AuthorType = Literal["user", "bot", "webhook", "-user", "-bot", "-webhook"]
Has = Literal[
    "link", "embed", "file", "image", "video", "sound", "sticker", "poll", "snapshot",
    "-link", "-embed", "-file", "-image", "-video", "-sound", "-sticker", "-poll", "-snapshot",
    "document", "-document",
]  # fmt: skip
EmbedType = Literal["image", "video", "gif", "sound", "article"]

TITLES_PER_SEARCH = 25

_CURSOR = re.compile("([0-9]{1,9})-([0-9]{1,19})")


class SearchQuery(Form, kw_only=True):
    """Search parameters. A message must match every field, and one value in each list.

    `slop` is ignored. On Discord it limits the distance between words; here they can appear
    anywhere in the message. `has=document` is an extension: a file other than an image, a video or
    a voice message.
    """

    content: Annotated[str, Meta(max_length=1024)] | None = None
    slop: Annotated[int, Meta(ge=0, le=100)] = 2
    author_id: Ids | None = None
    author_type: Annotated[list[AuthorType], Meta(max_length=6)] | None = None
    mentions: Ids | None = None
    mentions_role_id: Ids | None = None
    mention_everyone: bool | None = None
    replied_to_user_id: Ids | None = None
    replied_to_message_id: Ids | None = None
    min_id: Snowflake | None = None
    max_id: Snowflake | None = None
    has: Annotated[list[Has], Meta(max_length=20)] | None = None
    link_hostname: Texts | None = None
    embed_provider: Texts | None = None
    embed_type: Annotated[list[EmbedType], Meta(max_length=5)] | None = None
    attachment_extension: Texts | None = None
    attachment_filename: (
        Annotated[list[Annotated[str, Meta(max_length=1024)]], Meta(max_length=100)] | None
    ) = None
    pinned: bool | None = None
    sort_by: Literal["timestamp", "relevance"] = "timestamp"
    sort_order: Literal["asc", "desc"] = "desc"
    limit: Annotated[int, Meta(ge=1, le=25)] = 25

    @property
    def is_oldest_first(self) -> bool:
        """Whether IDs ascend. Relevance ignores `sort_order`."""
        return self.sort_order == "asc" and self.sort_by == "timestamp"

    def problems(self) -> Iterable[FormProblem]:
        """Check that `min_id` is not above `max_id`."""
        if self.min_id is not None and self.max_id is not None and self.min_id > self.max_id:
            yield ("min_id",), "NUMBER_TYPE_MAX", "min_id must not be greater than max_id."


class ChannelSearchQuery(SearchQuery, kw_only=True):
    """Search parameters with Discord's paging."""

    offset: Annotated[int, Meta(ge=0, le=9975)] = 0


class GuildSearchQuery(ChannelSearchQuery, kw_only=True):
    """Search parameters for a guild, optionally restricted to some channels."""

    channel_id: Annotated[list[Snowflake], Meta(max_length=500)] | None = None
    include_nsfw: bool = False


class GlobalSearchQuery(SearchQuery, kw_only=True):
    """Search parameters for all guilds and DMs, or for one guild or some channels.

    Age-restricted channels are searched only in the guilds in `nsfw_guild_id`. `cursor` is the
    `next_cursor` of the previous page. With `match_title_part`, the words can be any part of a
    title, and short titles come first.
    """

    guild_id: Snowflake | None = None
    channel_id: Annotated[list[Snowflake], Meta(max_length=500)] | None = None
    nsfw_guild_id: Annotated[list[Snowflake], Meta(max_length=500)] | None = None
    cursor: Annotated[str, Meta(max_length=32)] | None = None
    match_title_part: bool = False

    @property
    def position(self) -> tuple[int, int] | None:
        """The text size and the ID of the previous page's last message."""
        match = _CURSOR.fullmatch(self.cursor or "")
        return None if match is None else (int(match[1]), min(int(match[2]), MAX_ID))

    def problems(self) -> Iterable[FormProblem]:
        """Also check the cursor."""
        yield from super().problems()
        if self.cursor and self.position is None:
            yield ("cursor",), "STRING_TYPE_REGEX", "Use the next_cursor of the previous page."


class SearchHits(Struct, frozen=True):
    """A page of results as (channel ID, message ID), and the number of all results."""

    found: tuple[tuple[int, int], ...]
    total: int
    sizes: dict[int, int] = {}
    """The text size by message ID, if the results are sorted by relevance."""


class FoundMessageObject(MessageObject, gc=False, kw_only=True):
    """A message in search results, without its reactions."""

    hit: bool = True


class SearchResultsObject(Struct, gc=False, kw_only=True):
    """A page of results, each message in a list of its own. At most 10,000 results are counted.

    `doing_deep_historical_index` is true while the index lags or an upgrade renews it, so that
    results may be incomplete. `threads` are the threads of the messages, and `members` the caller's
    memberships in them.
    """

    messages: list[tuple[FoundMessageObject]]
    total_results: int
    doing_deep_historical_index: bool = False
    threads: list[ThreadObject] = []
    members: list[ThreadMemberObject] = []


class GlobalSearchObject(Struct, gc=False, kw_only=True):
    """A page of results. `total_results` counts up to 10,000 messages, from this page on.

    The first page has up to 25 `titles`: the threads and posts whose names match. `threads` and
    `channels` are the threads and DMs of the messages. The results lack the guilds and DMs in
    `unavailable_ids`, which didn't answer, and in `indexing_ids`, whose index isn't ready.
    """

    messages: list[tuple[FoundMessageObject]]
    total_results: int
    next_cursor: str | None
    titles: list[ThreadObject]
    has_more_titles: bool
    threads: list[ThreadObject]
    channels: list[DmChannelObject]
    unavailable_ids: list[str]
    indexing_ids: list[str]
    documents_indexed: int
    doing_deep_historical_index: bool
