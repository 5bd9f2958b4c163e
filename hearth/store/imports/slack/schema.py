"""The schema of Slack's export."""

import re
from typing import Any, TypeVar

import msgspec
from msgspec import Raw, Struct

EXPORT_TOKEN = re.compile(rb"(?<=[?&;])t(?:oken)?=xox[a-z]-[\w-]+")
"""The export token in file URLs. It also grants access to files in private channels."""

MAX_LISTED = 100
"""Maximum number of blocks or attachments of a message. Slack allows no more."""

T = TypeVar("T")


class SlackModel(Struct, frozen=True, gc=False, kw_only=True):
    """The base for all Slack export models."""


class SlackIcons(SlackModel, frozen=True):
    """The images of an app."""

    image_48: str | None = None
    image_72: str | None = None


class SlackProfile(SlackModel, frozen=True):
    """The names and images of a user or bot."""

    name: str | None = None
    real_name: str | None = None
    display_name: str | None = None
    bot_id: str | None = None
    image_72: str | None = None
    image_192: str | None = None
    image_512: str | None = None
    icons: SlackIcons | None = None


class SlackUser(SlackModel, frozen=True):
    """A row of `users.json`."""

    id: str
    team_id: str | None = None
    name: str | None = None
    deleted: bool | None = None
    is_bot: bool | None = None
    is_primary_owner: bool | None = None
    is_admin: bool | None = None
    is_restricted: bool | None = None
    profile: SlackProfile | None = None


class SlackTopic(SlackModel, frozen=True):
    """The topic or the purpose of a channel."""

    value: str | None = None


class SlackPin(SlackModel, frozen=True):
    """A channel's pin. Its `id` is the `ts` of the message."""

    id: str | None = None
    created: float | None = None


class SlackProperties(SlackModel, frozen=True):
    """The settings of a channel."""

    posting_restricted_to: Any = None
    threads_restricted_to: Any = None


class SlackChannel(SlackModel, frozen=True):
    """A row of `channels.json`, `groups.json`, `dms.json` or `mpims.json`."""

    id: str
    name: str | None = None
    created: float | None = None
    is_archived: bool | None = None
    is_general: bool | None = None
    is_private: bool | None = None
    is_read_only: bool | None = None
    is_im: bool | None = None
    is_mpim: bool | None = None
    members: tuple[str, ...] | None = None
    topic: SlackTopic | None = None
    purpose: SlackTopic | None = None
    pins: tuple[SlackPin, ...] | None = None
    properties: SlackProperties | None = None


class SlackFile(SlackModel, frozen=True):
    """A file of a message. Its URL has a token of the export."""

    id: str | None = None
    name: str | None = None
    title: str | None = None
    alt_txt: str | None = None
    mimetype: str | None = None
    size: int | None = None
    mode: str | None = None
    is_external: bool | None = None
    url_private: str | None = None
    url_private_download: str | None = None
    attachments: Raw = Raw()
    """The files of an email, which Slack keeps apart from its text."""


class SlackShare(SlackModel, frozen=True):
    """The parts that an attachment has if it shows a forwarded or linked message."""

    files: Raw = Raw()
    attachments: Raw = Raw()
    message_blocks: Raw = Raw()


class SlackSharedMessage(SlackModel, frozen=True):
    """The rich text of a forwarded message."""

    blocks: Raw = Raw()


class SlackMessageBlocks(SlackModel, frozen=True):
    """An item of `message_blocks`."""

    message: SlackSharedMessage


class SlackReaction(SlackModel, frozen=True):
    """A reaction."""

    name: str = ""
    count: int | None = None
    users: tuple[str, ...] | None = None


class SlackEdit(SlackModel, frozen=True):
    """The last edit of a message."""

    ts: str | float | None = None


class SlackComment(SlackModel, frozen=True):
    """A comment on a file, in exports with messages from before 2018."""

    user: str | None = None
    comment: str | None = None


class SlackExportMessage(SlackModel, frozen=True):
    """A message. `blocks` and `attachments` are decoded separately, as apps put anything there."""

    ts: str | float
    subtype: str | None = None
    hidden: bool | None = None
    user: str | None = None
    user_profile: SlackProfile | None = None
    bot_id: str | None = None
    bot_profile: SlackProfile | None = None
    username: str | None = None
    icons: SlackIcons | None = None
    text: str | None = None
    thread_ts: str | float | None = None
    edited: SlackEdit | None = None
    pinned_to: tuple[str, ...] | None = None
    reactions: tuple[SlackReaction, ...] | None = None
    files: tuple[SlackFile, ...] | None = None
    file: SlackFile | None = None
    comment: SlackComment | None = None
    blocks: Raw = Raw()
    attachments: Raw = Raw()


def decode_items(raw: Raw, form: type[T], *, keep_token: bool = False) -> list[T | None]:
    """Decode a list's items. Each that is malformed becomes None, and so does the excess.

    The export token is removed, unless it is needed to download files.
    """
    if not raw:
        return []
    data = bytes(raw) if keep_token else EXPORT_TOKEN.sub(b"", bytes(raw))
    if (items := _try_decode(data, list[Raw])) is None:
        return [None] * (data != b"null")
    return [_try_decode(item, form) for item in items[:MAX_LISTED]] + [None] * (
        len(items) > MAX_LISTED
    )


def _try_decode(raw: Raw | bytes, form: type[T]) -> T | None:
    try:
        return msgspec.json.decode(raw, type=form, strict=False)
    except (msgspec.DecodeError, RecursionError):
        return None
