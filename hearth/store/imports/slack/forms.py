"""The forms in Slack's export."""

import re
from typing import TypeVar

import msgspec
from msgspec import Raw, Struct

TOKEN = re.compile(rb"(?<=[?&;])t(?:oken)?=xox[a-z]-[\w-]+")
"""The export's token in the address of a file. It opens the files of private channels too."""

MAX_LISTED = 100
"""Maximum blocks or attachments of a message. Slack allows no more."""

T = TypeVar("T")


class Form(Struct, frozen=True, gc=False, kw_only=True):
    """The base of all forms."""


class Icons(Form, frozen=True):
    """The pictures of an app."""

    image_48: str | None = None
    image_72: str | None = None


class Profile(Form, frozen=True):
    """The names and pictures of a person or bot."""

    name: str | None = None
    real_name: str | None = None
    display_name: str | None = None
    bot_id: str | None = None
    image_72: str | None = None
    image_192: str | None = None
    image_512: str | None = None
    icons: Icons | None = None


class User(Form, frozen=True):
    """A row of `users.json`."""

    id: str
    team_id: str | None = None
    name: str | None = None
    deleted: bool | None = None
    is_bot: bool | None = None
    is_primary_owner: bool | None = None
    profile: Profile | None = None


class Described(Form, frozen=True):
    """The topic or the purpose of a channel."""

    value: str | None = None


class Pin(Form, frozen=True):
    """A pin of a channel. Its `id` is the `ts` of the message."""

    id: str | None = None
    created: float | None = None


class Channel(Form, frozen=True):
    """A row of `channels.json`, `groups.json`, `dms.json` or `mpims.json`."""

    id: str
    name: str | None = None
    created: float | None = None
    is_archived: bool | None = None
    is_general: bool | None = None
    is_private: bool | None = None
    is_im: bool | None = None
    is_mpim: bool | None = None
    members: tuple[str, ...] | None = None
    topic: Described | None = None
    purpose: Described | None = None
    pins: tuple[Pin, ...] | None = None


class File(Form, frozen=True):
    """A file of a message. Its address has a token of the export."""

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


class Reaction(Form, frozen=True):
    """One emoji under a message."""

    name: str = ""
    count: int | None = None
    users: tuple[str, ...] | None = None


class Edit(Form, frozen=True):
    """The last edit of a message."""

    ts: str | float | None = None


class Comment(Form, frozen=True):
    """A comment on a file, in exports with messages from before 2018."""

    user: str | None = None
    comment: str | None = None


class Message(Form, frozen=True):
    """A message. `blocks` and `attachments` are read apart, because apps put anything there."""

    ts: str | float
    subtype: str | None = None
    hidden: bool | None = None
    user: str | None = None
    user_profile: Profile | None = None
    bot_id: str | None = None
    bot_profile: Profile | None = None
    username: str | None = None
    icons: Icons | None = None
    text: str | None = None
    thread_ts: str | float | None = None
    edited: Edit | None = None
    pinned_to: tuple[str, ...] | None = None
    reactions: tuple[Reaction, ...] | None = None
    files: tuple[File, ...] | None = None
    file: File | None = None
    comment: Comment | None = None
    blocks: Raw = Raw()
    attachments: Raw = Raw()


def listed(raw: Raw, form: type[T]) -> list[T | None]:
    """Return the items of a list without the export's token. Those of another form are None."""
    items = (_decoded(TOKEN.sub(b"", bytes(raw)), list[Raw]) if raw else None) or []
    return [_decoded(each, form) for each in items[:MAX_LISTED]]


def _decoded(raw: Raw | bytes, form: type[T]) -> T | None:
    try:
        return msgspec.json.decode(raw, type=form, strict=False)
    except (msgspec.DecodeError, RecursionError):
        return None
