"""The rows that let a deletion find every copy."""

from msgspec import Struct

from hearth.core.wire_names import wire_name

DELETED_NAME = "[Deleted]"
"""Stands in for a title, name or text that was erased."""

EDITED_TEXT = "[Edited]"
"""Stands in for the part of a copy that an edit has removed from the original."""


@wire_name("Copy")
class MessageCopy(Struct, frozen=True, gc=False, kw_only=True):
    """A message that quotes the message, thread or user `source_id`.

    `source_channel_id` becomes None when the source is erased. `hidden` means that the copy was
    redacted because that channel is soft-deleted.
    """

    channel_id: int
    id: int
    source_channel_id: int | None
    source_id: int
    hidden: bool = False


@wire_name("KeptTitle")
class RetainedTitle(Struct, frozen=True, gc=False, kw_only=True):
    """The title of a thread that a ban has removed, for the undo."""

    thread_id: int
    action_id: int
    user_id: int
    name: str


class ErasedMessage(Struct, frozen=True, gc=False, kw_only=True):
    """A message that its author or an operator deleted. A restore deletes it again."""

    channel_id: int
    id: int


class Erasure(Struct, frozen=True, gc=False, kw_only=True):
    """The finished step of an account's deletion: NAMELESS, or ERASED after a purge."""

    user_id: int
    state: int
