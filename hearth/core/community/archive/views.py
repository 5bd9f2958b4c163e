"""The views for anonymous readers. Every field is safe to publish, but none is escaped."""

from msgspec import Struct

from hearth.core.messages.files.attachments import Attachment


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


class ArchiveMessage(Struct, kw_only=True):
    """A public message. `text` is Markdown, and includes rich embeds and polls.

    `names` has the users and channels that `text` may name. All other mentions have the ID 0.
    `reply_to` is a public message on the same page.
    """

    id: int
    author: str
    is_bot: bool
    text: str
    names: dict[int, str]
    files: list[Attachment]
    edited_at_ms: int | None
    reply_to: int | None


class ArchivePost(Struct, kw_only=True):
    """A forum post, or an announcement. It has the ID of its first message.

    `title` is empty for an announcement, and if the title isn't public.
    """

    id: int
    title: str
    tags: list[str]
    first: ArchiveMessage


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
