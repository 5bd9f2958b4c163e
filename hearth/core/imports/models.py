"""Stored import state.

An `ImportRun` covers one run, from preflight check to completion, and a guild can have several. The
ledger (`ImportedEntity`, `ImportedPage`) belongs to the guild and lists everything ever imported.
Nothing in it is imported twice, so local edits and deletions are preserved.
"""

from enum import StrEnum
from typing import Literal

from msgspec import Struct

from hearth.core.imports.foreign import ImportLoss
from hearth.core.wire_names import wire_name

SourceKind = Literal["discord", "dce", "slack", "hearth"]
"""Discord's API, DiscordChatExporter's files, Slack's export, or the export of another Hearth."""


class SourceSpec(Struct, frozen=True, kw_only=True):
    """Everything that is needed to open a source."""

    kind: str
    path: str = ""
    """A folder or zip file: absolute, or relative to the import folder, which it must not leave."""
    guild_id: int | None = None
    """The guild, if the source has several."""
    token: str = ""
    """The token of the bot, for the "discord" kind."""
    address: str | None = None
    """The URL of another Hearth server to read instead of Discord."""

    def __repr__(self) -> str:
        return f"SourceWish(kind={self.kind!r})"


class ImportStatus(StrEnum):
    """The states of an import. They are stored, so never change them."""

    CHECKING = "checking"
    CHECKED = "checked"
    FAILED = "failed"
    """The check has failed. Nothing was written."""
    RUNNING = "running"
    PAUSED = "paused"
    STOPPED = "stopped"
    """The source or the disk has failed. The import can be resumed."""
    FOLLOWING = "following"
    """The import has caught up, and polls for new messages."""
    DONE = "done"
    UNDOING = "undoing"
    UNDONE = "undone"


DRAFT_STATES = frozenset({ImportStatus.CHECKING, ImportStatus.CHECKED, ImportStatus.FAILED})
"""The states of an import that has not started."""

BUSY_STATES = frozenset(
    {ImportStatus.CHECKING, ImportStatus.RUNNING, ImportStatus.FOLLOWING, ImportStatus.UNDOING}
)
"""The states in which a task works on the import."""


class ImportCounts(Struct, frozen=True, kw_only=True):
    """Expected or imported object counts."""

    channels: int = 0
    """Categories do not count."""
    threads: int = 0
    roles: int = 0
    emojis: int = 0
    stickers: int = 0
    members: int = 0
    messages: int = 0
    files: int = 0
    file_bytes: int = 0


class ClosedChannel(Struct, frozen=True):
    """A channel whose source does not know who could see it."""

    id: int
    name: str


class PreflightResult(Struct, frozen=True, kw_only=True):
    """The result of the preflight check."""

    counts: ImportCounts
    exact: bool = True
    duration_s: int = 0
    needed_bytes: int = 0
    again: bool = False
    closed: tuple[ClosedChannel, ...] = ()
    losses: tuple[ImportLoss, ...] = ()


@wire_name("Import")
class ImportRun(Struct, frozen=True, kw_only=True):
    """One run of an import."""

    id: int
    state: str = ImportStatus.CHECKING.value
    kind: str
    path: str = ""
    address: str | None = None
    token: bytes | None = None
    """The encrypted token of the bot, until the import no longer needs it."""
    source_guild_id: int | None = None
    guild_id: int | None = None
    """The guild, once the check knows it. It exists only after the start."""
    name: str = ""
    owner_id: int | None = None
    follow: bool = False
    open_channels: bool = False
    checked: PreflightResult | None = None
    done: ImportCounts = ImportCounts()
    messages_read: int = 0
    """The number of messages that were read, including those that were here already."""
    phase: str = ""
    channel: str = ""
    """The name of the channel that is being read."""
    losses: tuple[ImportLoss, ...] = ()
    reason: str = ""
    """Why the import is FAILED or STOPPED."""
    subject: str = ""
    worked_ms: int = 0
    started_at_ms: int | None = None
    fetched_at_ms: int | None = None
    """The time up to which everything has been imported."""

    @property
    def is_reimport(self) -> bool:
        """Whether this run adds to a guild that another run has created."""
        return self.checked is not None and self.checked.again


class ImportCursor(Struct, frozen=True, gc=False, kw_only=True):
    """The newest message that a run has read in a channel or thread."""

    import_id: int
    channel_id: int
    last_id: int


UNMARKED = "unmarked"
"""The kind of ledger entry for an imported message that lost a reaction or its pin in Hearth."""


@wire_name("ImportedThing")
class ImportedEntity(Struct, frozen=True, gc=False, kw_only=True):
    """A ledger entry for an imported object.

    `kind` is "guild", "thread", or "part" for a role, channel, emoji or sticker. For "guild", `id`
    is the import that created it. "gap CHANNEL_ID" marks a message with missing files.
    """

    guild_id: int
    kind: str
    id: int


class ImportedPage(Struct, frozen=True, gc=False, kw_only=True):
    """A ledger page of one channel's imported messages. `ids` packs 8 bytes each, ascending."""

    channel_id: int
    first_id: int
    last_id: int
    ids: bytes
