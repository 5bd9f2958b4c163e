"""Requests and replies of imports."""

from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.imports.models import ImportCounts, SourceKind
from hearth.core.operations import RawBody
from hearth.core.serialization import Snowflake
from hearth.core.wire_names import wire_name

ImportAction = Literal["start", "pause", "resume", "finish", "undo", "discard"]

BotToken = Annotated[str, Meta(min_length=1, max_length=200)]

MAX_CHUNK_BYTES = 2 << 20
"""Maximum bytes in one piece of an upload."""

FileName = Annotated[str, Meta(min_length=1, max_length=255)]
Size = Annotated[int, Meta(ge=0, le=1 << 50)]


class ImportSourceForm(Struct, kw_only=True):
    """The source to check. "discord" needs `token`, and all other kinds need `path`."""

    kind: SourceKind
    path: Annotated[str, Meta(max_length=4096)] = ""
    """A folder or zip file in the import folder. Only `hearth admin` may name an absolute path."""
    guild_id: Snowflake | None = None
    """The community, if the source has several."""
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
    """For "start": the username or ID of the new community's owner."""
    follow: bool = False
    """For "start": keep fetching new messages until the step "finish"."""
    open_channels: bool = False
    """For "start": show the check's `closed_channels` to all members."""
    token: BotToken | None = None
    """For "resume": a new token of the bot."""


class ReasonObject(Struct, kw_only=True):
    """Something that was left out, or the cause of a stop. `text` is `reason` in English."""

    reason: str
    text: str
    subject: str
    count: int = 1


class ClosedChannelObject(Struct):
    """A channel that stays hidden, because the source does not know who could see it."""

    id: str
    name: str


class PreflightObject(Struct, kw_only=True):
    """The things that an import will bring and leave out, and its cost."""

    counts: ImportCounts
    exact: bool
    """False if the numbers of messages and files are estimates."""
    again: bool
    """True if an earlier import created the community. Then only new things are added."""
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
    """The other Hearth that a bot reads, in place of Discord."""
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
    """The report: everything that was left out so far."""
    problem: ReasonObject | None
    """The cause of the states failed and stopped, or why the last fetch of following failed."""
    created_at: str
    started_at: str | None
    fetched_at: str | None
    """The time at which everything had last come over."""


class ImportList(Struct):
    """All imports, the newest first."""

    imports: list[ImportObject]


class ImportUndoPreview(Struct, kw_only=True):
    """The things that people have added since the import, which an undo deletes too."""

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
    """The place of a piece in its file. With `deflated`, the piece is compressed with zlib."""

    offset: Size = 0
    deflated: bool = False


@wire_name("ImportPiece")
class ImportChunk(RawBody):
    """The bytes of a piece."""


class ImportUploadObject(Struct, kw_only=True):
    """An upload. The next piece starts at `received`. It is complete when that is its `size`."""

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
    """The import folder. In a `cluster`, it is the folder of the node that is the owner now."""

    folder: str
    free_bytes: int
    cluster: bool
    files: list[ImportFileObject]
