"""The port of the places that a community is imported from."""

from collections.abc import AsyncIterator, Sequence
from typing import Protocol

from msgspec import Struct

from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    ForeignUser,
    ImportLoss,
    SourceSurvey,
)
from hearth.core.imports.models import (
    ImportCursor,
    ImportedEntity,
    ImportedPage,
    ImportRun,
    SourceSpec,
)

# Sources


class ImportSourceError(Exception):
    """The source cannot go on. The import stops, and can be resumed.

    `reason` is a key that screens and commands put into words, such as "token_refused".
    """

    def __init__(self, reason: str, subject: str = "") -> None:
        super().__init__(reason, subject)
        self.reason, self.subject = reason, subject


class FileUnavailableError(Exception):
    """A file cannot be read. The import goes on without it. `reason` is that of a `ImportLoss`."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


class FileHost(Protocol):
    """The hosts from which the files that an export links to may be downloaded."""

    def can_fetch(self, url: str) -> bool:
        """Return whether an address belongs to one of these hosts."""
        ...

    def read(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        """Yield a file.

        Raises `FileUnavailableError`, or `ImportSourceError` if trying later could help.
        """
        ...

    async def close(self) -> None:
        """Close the connections."""
        ...


class ImportSource(Protocol):
    """One community at another service, or in an export.

    A source needs little memory however large the community is, and never blocks the event loop
    for long. The same community gives the same IDs each time. Every method can raise
    `ImportSourceError`.
    """

    async def survey(self) -> SourceSurvey:
        """Return what an import would bring, and what it would leave out."""
        ...

    async def get_guild(self) -> ForeignGuild:
        """Return the community as it is now."""
        ...

    def iter_threads(self) -> AsyncIterator[list[ForeignChannel]]:
        """Yield all threads and forum posts, also archived ones, in pages."""
        ...

    def iter_members(self) -> AsyncIterator[list[ForeignMember]]:
        """Yield the members in pages. Authors who have left need not be among them."""
        ...

    def iter_bans(self) -> AsyncIterator[list[ForeignBan]]:
        """Yield the bans in pages."""
        ...

    def iter_messages(self, channel_id: int, after: int) -> AsyncIterator[list[ForeignMessage]]:
        """Yield the messages of a channel or thread with IDs above `after`, in ascending pages."""
        ...

    def read_file(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        """Yield the content of a file that this source has named. Raises `FileUnavailableError`."""
        ...

    def take_losses(self) -> list[ImportLoss]:
        """Return what was left out since the last call."""
        ...

    async def close(self) -> None:
        """Release connections and open files."""
        ...


# Stored imports


class ImportStore(Protocol):
    """The runs of imports, and everything that they have brought."""

    async def get_import_run(self, id: int) -> ImportRun | None:
        """Return one import."""
        ...

    async def list_import_runs(self) -> list[ImportRun]:
        """Return all imports, the oldest first."""
        ...

    async def list_import_cursors(self, import_id: int) -> list[ImportCursor]:
        """Return how far an import has read each channel."""
        ...

    async def list_imported_entities(self, guild_id: int) -> list[ImportedEntity]:
        """Return the ledger of a guild, without its messages."""
        ...

    async def list_imported_pages(
        self, channel_id: int, first: int, last: int
    ) -> list[ImportedPage]:
        """Return the pages of a channel's ledger that reach into a range of message IDs."""
        ...

    async def get_last_imported_id(self, channel_id: int) -> int:
        """Return the greatest message ID in a channel's ledger, or 0."""
        ...

    async def find_conflicting_message_ids(
        self, message_ids: Sequence[int], channel_id: int
    ) -> set[int]:
        """Return those of these IDs that rows about messages of other channels have."""
        ...


# The import folder


class ImportFile(Struct, frozen=True, kw_only=True):
    """A file or folder in the import folder, or an upload that has not finished."""

    name: str
    size: int
    received: int
    changed_at_ms: int
    upload: str = ""
    """The key of its upload. Lists have it only for unfinished uploads."""


class UnknownUploadError(Exception):
    """No upload has this key."""


class UploadSpaceError(Exception):
    """The disk has too little space for an upload. It lacks `missing_bytes`."""

    def __init__(self, missing_bytes: int) -> None:
        super().__init__(missing_bytes)
        self.missing_bytes = missing_bytes


class InvalidChunkError(Exception):
    """A piece reaches beyond the end of its file, or cannot be unpacked."""


class ImportFolder(Protocol):
    """The exports on the disk of this machine. Only the owner process uses them."""

    path: str
    shared: bool
    """False if another machine can become the owner, and may lack these files."""

    def available_bytes(self) -> int:
        """Return how many bytes still fit on the disk."""
        ...

    async def list(self) -> list[ImportFile]:
        """Return the exports and the unfinished uploads, the newest first."""
        ...

    async def begin_upload(self, name: str, size: int, fingerprint: str) -> ImportFile:
        """Return the upload of this file: a new one, or the earlier one. Raises `UploadSpaceError`.

        The upload gets another name if `name` is taken.
        """
        ...

    async def append(self, upload: str, offset: int, data: bytes, *, deflated: bool) -> ImportFile:
        """Store a piece durably if it starts where the received bytes end, and else ignore it.

        The last piece moves the file into the folder. Raises `UnknownUploadError`,
        `InvalidChunkError` and `UploadSpaceError`.
        """
        ...

    async def delete(self, name: str) -> bool:
        """Delete an export or an unfinished upload. Return whether it existed."""
        ...

    async def detect_format(self, path: str) -> str:
        """Return "dce", "slack" or "hearth" by the content of an export.

        Raises `ImportSourceError`.
        """
        ...


# Discord's API


class BotGuild(Struct, kw_only=True):
    """A community that a bot is in. `lacks` names the permissions that a whole import needs."""

    id: str
    name: str
    members: int | None
    administrator: bool
    lacks: list[str]


class BotReport(Struct, kw_only=True):
    """A bot, its communities, and the links that add it to another one.

    `invite_url` asks for the least permissions. With `administrator_invite_url`, the bot also reads
    private channels. `missing_intents` has MESSAGE_CONTENT and GUILD_MEMBERS until they are on.
    """

    id: str
    name: str
    invite_url: str
    administrator_invite_url: str
    missing_intents: list[str]
    communities: list[BotGuild]


class DiscordClient(Protocol):
    """Requests to Discord, or to the Hearth at `address`. Each can raise `ImportSourceError`."""

    def open_source(self, token: str, guild_id: int, address: str | None = None) -> ImportSource:
        """Return a community as the source of an import. Nothing is requested yet."""
        ...

    async def describe_bot(self, token: str, address: str | None = None) -> BotReport:
        """Return the bot that a token belongs to."""
        ...

    async def send_dm(
        self, token: str, user_id: int, text: str, address: str | None = None
    ) -> None:
        """Send a direct message. The reason is "direct_refused" if the person accepts none."""
        ...

    async def post_message(
        self, token: str, channel_id: int, text: str, address: str | None = None
    ) -> int:
        """Post a message that mentions nobody, and return its ID.

        The reason is "post_refused" if the bot cannot write in the channel.
        """
        ...

    def login_url(self, client_id: str, redirect_uri: str, state: str) -> str:
        """Return the page where a person allows an application to learn who they are."""
        ...

    async def identify(
        self, client_id: str, client_secret: str, redirect_uri: str, code: str
    ) -> ForeignUser:
        """Return the person who came back from that page with `code`.

        The reason is "login_refused" for a bad code, and "application_refused" for a bad secret.
        """
        ...


async def open_bot_source(discord: DiscordClient, spec: SourceSpec) -> ImportSource:
    """Return the community that `spec` names, or else the only one that its bot is in."""
    guild_id = spec.guild_id
    if guild_id is None:
        bot = await discord.describe_bot(spec.token, spec.address)
        if len(bot.communities) != 1:
            reason = "community_not_chosen" if bot.communities else "bot_not_in_community"
            raise ImportSourceError(
                reason, ", ".join(f"{c.name} ({c.id})" for c in bot.communities[:10])
            )
        guild_id = int(bot.communities[0].id)
    return discord.open_source(spec.token, guild_id, spec.address)


def discord_unavailable() -> DiscordClient:
    """Refuse, in a process that sends no requests."""
    raise ImportSourceError("source_unreachable")
