"""Interfaces for redacting copies of deleted content and for compacting data files."""

from collections.abc import Collection
from typing import Protocol

from msgspec import Struct

from hearth.core.guilds.channels import Channel
from hearth.core.imports.claims.models import ImportedAuthor
from hearth.core.messages.erasure.models import MessageCopy, RetainedTitle


class ErasureStore(Protocol):
    """Copies of messages, titles and names."""

    async def message_copy(self, channel_id: int, id: int) -> MessageCopy | None:
        """Return the source of a message that is, or was, a copy."""
        ...

    async def copies_of(self, source_ids: Collection[int]) -> list[MessageCopy]:
        """Return the copies of these messages or threads."""
        ...

    async def stale_copies(self, limit: int) -> list[MessageCopy]:
        """Return copies whose source channel was deleted, erased or restored since their update."""
        ...

    async def threads_started_by(self, guild_id: int, user_ids: Collection[int]) -> list[int]:
        """Return the threads of these users, including archived and deleted ones."""
        ...

    async def guilds_with_threads_by(self, user_ids: Collection[int]) -> list[int]:
        """Return the guilds in which these users have started threads."""
        ...

    async def has_retained_replies(self, thread_id: int, owner_id: int) -> bool:
        """Return whether an undo can bring back a message of someone else in a thread."""
        ...

    async def retained_titles(self, action_ids: Collection[int]) -> list[RetainedTitle]:
        """Return the titles that these actions have removed."""
        ...

    async def open_dms_with(self, user_id: int) -> list[tuple[int, Channel]]:
        """Return (user ID, channel) for everyone who has their DM with this user open."""
        ...

    async def erasure_states(self) -> dict[int, int]:
        """Return the `Erasure.state` of each deleted account, or 0 if it has none."""
        ...

    async def objecting_authors(self) -> list[ImportedAuthor]:
        """Return imported authors whose objection asks for more than has been done."""
        ...

    async def redact_user(self, user_id: int, *, purge: bool) -> None:
        """Erase a user's names in moderation records, and with `purge` what they wrote."""
        ...

    async def redact_titles(self, thread_ids: Collection[int] | None) -> None:
        """Erase the titles of threads in moderation records. None means all erased threads."""
        ...


class CompactionResult(Struct, kw_only=True):
    """Data file sizes before and after a compaction.

    `failures` has a message for each file that was not compacted. `copies` lists the directories
    and storage servers that may still hold deleted data.
    """

    before_bytes: int
    after_bytes: int
    failures: list[str]
    copies: list[str]


class Compactor(Protocol):
    """Rewrites the data files of this machine."""

    async def run(self, *, delete_snapshot: bool = False) -> CompactionResult:
        """Remove everything that was erased before this call."""
        ...
