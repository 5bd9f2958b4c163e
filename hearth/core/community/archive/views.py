"""The views for anonymous readers. Every field is safe to publish, but none is escaped."""

from typing import Literal

from msgspec import Struct

from hearth.core.ids import created_ms
from hearth.core.messages.files.attachments import Attachment
from hearth.core.text.references import PageLink


class ArchivePart(Struct, frozen=True, gc=False):
    """One text of a message, which links to `url`. Markup never continues into the next one.

    A `title` is Markdown without blocks. In a poll's `question` and `answer`, only emojis are
    markup. `embed` numbers the message's embeds from 1, and is 0 outside of them.
    """

    kind: Literal["markdown", "title", "question", "answer", "plain"]
    text: str
    url: str = ""
    is_spoiler: bool = False
    embed: int = 0
    issue_url: str | None = None


class ArchiveChannel(Struct, kw_only=True):
    """A public channel and its guild. `invite_code` is the target of the Join button."""

    id: int
    name: str
    topic: str
    is_forum: bool
    guild_id: int
    guild_name: str
    locale: str
    invite_code: str | None
    links: dict[str, PageLink] = {}
    """The public pages that the topic refers to, by `Reference.key`."""
    guild_icon: str | None = None
    tags: dict[int, str] = {}
    """The names of a forum's tags, by ID."""


class ArchiveMessage(Struct, kw_only=True):
    """A public message. `text` is its content as Markdown, and `parts` are its other texts.

    Texts may name the users in `names`, and the channels and posts in `links`, whose key is
    `Reference.key`. All other mentions have the ID 0. The original of a reply is `reply_to` if it
    was read with this message, or else `source`. A forward has only a `source`.
    """

    id: int
    author: str
    is_bot: bool
    text: str
    names: dict[int, str]
    files: list[Attachment]
    edited_at_ms: int | None
    reply_to: int | None
    parts: list[ArchivePart] = []
    links: dict[str, PageLink] = {}
    source: PageLink | None = None
    is_forward: bool = False
    editor: str | None = None
    """The last editor, if it is a shared page."""
    hidden_before: int = 0
    """How many of the page's omitted replies precede this one."""
    own_time_ms: int | None = None
    excerpts: dict[int, str] = {}
    """The beginning of text files by their ID, on a post's own page."""
    hue: int = 0
    """The author's color. Their ID stays off the page."""
    issue_url: str | None = None
    """The target of `#1234` in `text`."""

    @property
    def sent_at_ms(self) -> int:
        """Return the time at which the message was sent."""
        return self.own_time_ms or created_ms(self.id)


class ArchivePost(Struct, kw_only=True):
    """A forum post, or an announcement. It has the ID of its first message.

    `title` is empty for an announcement, and if the title isn't public.
    """

    id: int
    title: str
    tags: list[str]
    first: ArchiveMessage
    reply_count: int = 0
    """Includes the replies that only members see, whose number the post's page states too."""
    solution: PageLink | None = None
    """The reply or other post that solves it, if that is public."""


class ArchivePostList(Struct, kw_only=True):
    """A page of posts, newest first. Even an empty one can have a successor."""

    channel: ArchiveChannel
    posts: list[ArchivePost]
    next_before: int | None


class ArchivePostPage(Struct, kw_only=True):
    """A post with a page of its replies, oldest first. `hidden` counts the omitted ones."""

    channel: ArchiveChannel
    post: ArchivePost
    replies: list[ArchiveMessage]
    hidden: int
    next_after: int | None
    previous_after: int = 0
    """The cursor of the page before this one, unless that is the first."""
    answer: ArchiveMessage | None = None
    """The public reply that solves the post. It may be among `replies` too."""


class ArchiveHit(Struct):
    """A post that a search has found, and its message that matches."""

    post: ArchivePost
    message: ArchiveMessage


class ArchiveResults(Struct, kw_only=True):
    """The best results of a search. `has_more` counts only public ones."""

    channel: ArchiveChannel
    hits: list[ArchiveHit]
    has_more: bool
