"""Request and response models for imports and export uploads."""

from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.imports.models import ImportCounts, SourceKind
from hearth.core.operations import RawBody
from hearth.core.serialization import Snowflake

ImportAction = Literal["start", "pause", "resume", "finish", "undo", "discard"]

BotToken = Annotated[str, Meta(min_length=1, max_length=200)]

MAX_CHUNK_BYTES = 2 << 20

FileName = Annotated[str, Meta(min_length=1, max_length=255)]
Size = Annotated[int, Meta(ge=0, le=1 << 50)]


class ImportSourceForm(Struct, kw_only=True):
    """The source to check. "discord" needs `token`, and all other kinds need `path`."""

    kind: SourceKind
    path: Annotated[str, Meta(max_length=4096)] = ""
    """A folder or zip file in the import folder. Only `hearth admin` may name an absolute path."""
    guild_id: Snowflake | None = None
    """The guild, if the source has several."""
    token: BotToken | None = None
    address: Annotated[str, Meta(min_length=1, max_length=300)] | None = None
    """For "discord": another running Hearth, whose bot has the token."""


class ImportRef(Struct):
    """An import by its ID."""

    id: Snowflake


class ImportActionForm(Struct, kw_only=True):
    """The next step of an import."""

    id: Snowflake
    step: ImportAction
    owner: Annotated[str, Meta(min_length=1, max_length=100)] | None = None
    """For "start": the username or ID of the new guild's owner."""
    follow: bool = False
    """For "start": keep fetching new messages until the "finish" step."""
    open_channels: bool = False
    """For "start": show the check's `closed_channels` to all members."""
    token: BotToken | None = None
    """For "resume": a new bot token."""


class ReasonObject(Struct, kw_only=True):
    """Something that was omitted, or the cause of a stop. `text` is `reason` in English."""

    reason: str
    text: str
    subject: str
    count: int = 1


class ImportWarningObject(ReasonObject, kw_only=True):
    """A retention rule that covers the imported history. A channel's rule names it as `subject`."""

    message_days: int | None
    file_days: int | None


class ClosedChannelObject(Struct):
    """A channel that stays hidden, because the source does not know who could see it."""

    id: str
    name: str


class PreflightObject(Struct, kw_only=True):
    """A preview of an import: included and skipped items, and the estimated cost."""

    counts: ImportCounts
    exact: bool
    """False if the numbers of messages and files are estimates."""
    again: bool
    """True if an earlier import created the guild. Then only new things are added."""
    duration_s: int
    needed_bytes: int
    free_bytes: int | None
    closed_channels: list[ClosedChannelObject]
    losses: list[ReasonObject]


class ImportObject(Struct, kw_only=True):
    """An import with its check, its progress and its report."""

    id: str
    state: str
    """checking, checked, failed, running, paused, stopped, following, done, undoing or undone."""
    steps: list[ImportAction]
    """The steps that are possible now."""
    kind: str
    path: str
    address: str | None
    """The other Hearth that a bot reads, instead of Discord."""
    guild_id: str | None
    name: str
    owner_id: str | None
    follow: bool
    check: PreflightObject | None
    phase: str
    """While running: structure, members, threads or messages."""
    channel: str
    """The name of the channel that is being read."""
    percent: int
    remaining_s: int | None
    done: ImportCounts
    losses: list[ReasonObject]
    """The report: everything that was omitted so far."""
    problem: ReasonObject | None
    """Why the import failed or stopped, or why the last fetch in follow mode failed."""
    created_at: str
    started_at: str | None
    fetched_at: str | None
    """When the import was last fully up to date."""
    warnings: list[ImportWarningObject] = []
    """The current rules that will erase imported content."""


class ImportList(Struct):
    """All imports, newest first."""

    imports: list[ImportObject]


class ImportUndoPreview(Struct, kw_only=True):
    """Content that users have added since the import. An undo deletes it too."""

    members: int
    """Members besides the owner."""
    messages: int
    exact: bool
    """False if there are more messages than were counted."""


# Uploads


class ImportFileRef(Struct):
    """An export in the import folder, or an unfinished upload."""

    name: FileName


class ImportUploadForm(Struct):
    """A file to upload. The same name, size and `fingerprint` continue an earlier upload."""

    name: FileName
    size: Annotated[int, Meta(ge=1, le=1 << 50)]
    fingerprint: Annotated[str, Meta(max_length=100)] = ""


class ImportChunkQuery(Struct):
    """A chunk's offset in its file. With `deflated`, the chunk is zlib-compressed."""

    offset: Size = 0
    deflated: bool = False


class ImportChunk(RawBody):
    """The bytes of a chunk."""


class ImportUploadObject(Struct, kw_only=True):
    """An upload. The next chunk starts at `received`, until that equals `size`."""

    upload: str
    name: str
    size: int
    received: int
    piece_bytes: int = MAX_CHUNK_BYTES


class ImportFileObject(Struct, kw_only=True):
    """An export in the import folder. If it is not `complete`, its upload has not finished."""

    name: str
    size: int
    received: int
    complete: bool
    changed_at: str


class ImportFileList(Struct, kw_only=True):
    """The import folder's contents. In a `cluster`, this is the current leader's folder."""

    folder: str
    free_bytes: int
    cluster: bool
    files: list[ImportFileObject]
