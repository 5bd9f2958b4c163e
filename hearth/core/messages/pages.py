"""Shared pages: messages that several people edit, and their earlier versions."""

from collections import Counter
from collections.abc import Sequence
from itertools import pairwise
from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.ids import created_ms
from hearth.core.serialization import Form, Snowflake, timestamp
from hearth.core.text.markdown import parse, visible_text

MAX_PAGE_VERSIONS = 50
"""The earlier versions that a page keeps."""

MAX_PAGE_ROLES = 25

MAX_PAGE_TITLE_LENGTH = 100


class SharedPage(Struct, frozen=True, gc=False, array_like=True, kw_only=True):
    """The part of a message's record that makes it a page. The message has the current text.

    `id` is also the ID of the first version. It stays the same if the message moves.
    """

    id: int
    role_ids: tuple[int, ...]
    version_id: int
    """0 if every version was erased."""
    editor_id: int
    """The user who saved the current text."""
    editor_ids: tuple[int, ...]
    """Everyone whose words the current text may contain."""
    widened_id: int = 0
    """The version that last moved to a wider audience, which may not read those before it."""


class PageVersion(Struct, frozen=True, gc=False, kw_only=True):
    """A text that a page had. Its ID is the time at which `author_id` saved it."""

    guild_id: int
    page_id: int
    id: int
    author_id: int
    editor_ids: tuple[int, ...]
    content: str
    public: bool
    action_id: int | None = None
    """The moderator's action that removed it. It stays hidden until that is undone or expires."""


class PageEntry(Struct, frozen=True, gc=False, kw_only=True):
    """A page in the SQL index. Versions are kept as long as an entry has their `page_id`."""

    channel_id: int
    message_id: int
    guild_id: int
    page_id: int
    author_id: int
    editor_id: int
    title: str | None
    """None keeps it out of lists, as while it is deleted but an undo can bring it back."""


class PageForm(Form, kw_only=True):
    """Request body for put_page. The guild's ID stands for @everyone."""

    role_ids: Annotated[list[Snowflake], Meta(max_length=MAX_PAGE_ROLES)]


class PageObject(Struct, gc=False, kw_only=True):
    """The roles that may edit a page, its current version, and who saved that."""

    role_ids: list[str]
    version_id: str
    editor_id: str
    has_coauthors: bool


class PageVersionObject(Struct, gc=False, kw_only=True):
    """A version of a page."""

    id: str
    author_id: str
    timestamp: str
    content: str


class PageSummaryObject(Struct, gc=False, kw_only=True):
    """A page in a list. Its title is the name of the post that it opens, or its first line."""

    channel_id: str
    message_id: str
    title: str
    channel_name: str
    age_restricted: bool


def version_object(version: PageVersion) -> PageVersionObject:
    """Serialize a version."""
    return PageVersionObject(
        id=str(version.id),
        author_id=str(version.author_id),
        timestamp=timestamp(created_ms(version.id)),
        content=version.content,
    )


def extract_title(content: str) -> str:
    """Return a page's first line as plain text, up to any spoiler."""
    line = content.partition("\n")[0].partition("||")[0]
    return visible_text(parse(line[: 4 * MAX_PAGE_TITLE_LENGTH])).strip()[:MAX_PAGE_TITLE_LENGTH]


def select_surplus(versions: Sequence[PageVersion]) -> list[PageVersion]:
    """Return the version to drop from a full history that is sorted oldest first.

    The oldest and each editor's newest stay, so that a flood can't push out the work of others.
    """
    if len(versions) <= MAX_PAGE_VERSIONS:
        return []
    counts = Counter(version.author_id for version in versions)
    newest_ids = {version.author_id: version.id for version in versions}
    if drafts := [each for each in versions[1:] if each.id != newest_ids[each.author_id]]:
        return [max(drafts, key=lambda draft: counts[draft.author_id])]
    # Each version has another editor. Those of a raid were shown only briefly.
    briefest, _ = min(pairwise(versions[1:]), key=lambda pair: pair[1].id - pair[0].id)
    return [briefest]
