"""Requests and replies of imports."""

from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.imports.state import Counts, SourceKind
from hearth.core.wire import Snowflake

Step = Literal["start", "pause", "resume", "finish", "undo", "discard"]

BotToken = Annotated[str, Meta(min_length=1, max_length=200)]


class ImportAsked(Struct, kw_only=True):
    """The source to check. "discord" needs `token`, and all other kinds need `path`."""

    kind: SourceKind
    path: Annotated[str, Meta(max_length=4096)] = ""
    """A folder or zip file in the import folder. Only `hearth admin` may name an absolute path."""
    guild_id: Snowflake | None = None
    """The community, if the source has several."""
    token: BotToken | None = None
    address: Annotated[str, Meta(min_length=1, max_length=300)] | None = None
    """For "discord": another running Hearth, whose bot has the token."""


class ImportNamed(Struct):
    """An import by its ID."""

    id: Snowflake


class ImportStep(Struct, kw_only=True):
    """The next step of an import."""

    id: Snowflake
    step: Step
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


class CheckObject(Struct, kw_only=True):
    """The things that an import will bring and leave out, and its cost."""

    counts: Counts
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
    steps: list[Step]
    """The steps that are possible now."""
    kind: str
    path: str
    address: str | None
    """The other Hearth that a bot reads, in place of Discord."""
    guild_id: str | None
    name: str
    owner_id: str | None
    follow: bool
    check: CheckObject | None
    phase: str
    """While running: structure, members, threads or messages."""
    channel: str
    """The name of the channel that is being read."""
    percent: int
    remaining_s: int | None
    done: Counts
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


class UndoObject(Struct, kw_only=True):
    """The things that people have added since the import, which an undo deletes too."""

    members: int
    """Members besides the owner."""
    messages: int
    exact: bool
    """False if there are more messages than were counted."""
