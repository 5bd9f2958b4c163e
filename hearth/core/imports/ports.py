"""Interfaces for imports: sources, the import folder and Discord's API."""

from collections.abc import AsyncIterator
from typing import NoReturn, Protocol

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
    SourceSpec,
)

# Sources


class ImportSourceError(Exception):
    """The source cannot continue. The import stops and can be resumed.

    `reason` is a key such as "token_refused", which the web client and CLI translate.
    """

    def __init__(self, reason: str, subject: str = "") -> None:
        super().__init__(reason, subject)
        self.reason, self.subject = reason, subject


class FileUnavailableError(Exception):
    """A file cannot be read, and the import continues without it. See `ImportLoss` for `reason`."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


class FileHost(Protocol):
    """The hosts from which an export's linked files may be downloaded."""

    def can_fetch(self, url: str) -> bool:
        """Return whether a URL belongs to one of these hosts."""
        ...

    def read(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
        """Yield a file.

        Raises `FileUnavailableError`, or `ImportSourceError` if retrying could help.
        """
        ...

    async def close(self) -> None:
        """Close the connections."""
        ...


class ImportSource(Protocol):
    """A guild on another service or in an export.

    A source uses little memory regardless of guild size, and never blocks the event loop for long.
    IDs are stable across reads. Any method can raise `ImportSourceError`.
    """

    async def survey(self) -> SourceSurvey:
        """Return what an import would include and skip."""
        ...

    async def get_guild(self) -> ForeignGuild:
        """Return the guild's current state."""
        ...

    def iter_threads(self) -> AsyncIterator[list[ForeignChannel]]:
        """Yield all threads and forum posts, including archived ones, in pages."""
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
        """Return and reset the losses recorded since the last call."""
        ...

    async def close(self) -> None:
        """Release connections and open files."""
        ...


# Stored imports


# The import folder


class ImportFile(Struct, frozen=True, kw_only=True):
    """A file or folder in the import folder, or an upload that has not finished."""

    name: str
    size: int
    received: int
    changed_at_ms: int
    upload: str = ""
    """The upload key. Listings include it only for unfinished uploads."""


class UnknownUploadError(Exception):
    """No upload has this key."""


class UploadSpaceError(Exception):
    """The disk is `missing_bytes` short of the space needed for an upload."""

    def __init__(self, missing_bytes: int) -> None:
        super().__init__(missing_bytes)
        self.missing_bytes = missing_bytes


class InvalidChunkError(Exception):
    """A chunk extends past the end of its file, or cannot be decompressed."""


class ImportFolder(Protocol):
    """The export files on this machine's disk. Only the leader uses them."""

    path: str
    shared: bool
    """False if a machine without these files can become the leader."""

    def available_bytes(self) -> int:
        """Return the available disk space."""
        ...

    async def list(self) -> list[ImportFile]:
        """Return the exports and the unfinished uploads, newest first."""
        ...

    async def begin_upload(self, name: str, size: int, fingerprint: str) -> ImportFile:
        """Start or resume uploading a file. Raises `UploadSpaceError`.

        The upload is renamed if `name` is taken.
        """
        ...

    async def append(self, upload: str, offset: int, data: bytes, *, deflated: bool) -> ImportFile:
        """Durably store a chunk if it starts at the current offset, and ignore it otherwise.

        The last chunk moves the file into the folder. Raises `UnknownUploadError`,
        `InvalidChunkError` or `UploadSpaceError`.
        """
        ...

    async def delete(self, name: str) -> bool:
        """Delete an export or an unfinished upload. Return whether it existed."""
        ...

    async def detect_format(self, path: str) -> str:
        """Detect an export's format: "dce", "slack" or "hearth". Raises `ImportSourceError`."""
        ...


# Discord's API


class RateLimitedError(ImportSourceError):
    """A request had no effect, and may be repeated after `wait_s`."""

    def __init__(self, wait_s: float) -> None:
        super().__init__("rate_limited")
        self.wait_s = wait_s


class DiscordRejectedError(Exception):
    """Discord permanently rejected one item, with a status such as 403 and an error code."""

    def __init__(self, status: int, code: int = 0) -> None:
        super().__init__(status, code)
        self.status, self.code = status, code


class BotGuild(Struct, kw_only=True):
    """A guild that a bot is in. `lacks` lists the missing permissions for a complete import."""

    id: str
    name: str
    members: int | None
    administrator: bool
    lacks: list[str]


class BotReport(Struct, kw_only=True):
    """A bot, its guilds, and the links that add it to another one.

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
        """Return a guild as the source of an import. Nothing is requested yet."""
        ...

    async def describe_bot(self, token: str, address: str | None = None) -> BotReport:
        """Return the bot that a token belongs to."""
        ...

    async def send_dm(
        self, token: str, user_id: int, text: str, address: str | None = None
    ) -> None:
        """Send a direct message. Fails with "direct_refused" if the user does not accept DMs."""
        ...

    async def post_message(
        self, token: str, channel_id: int, text: str, address: str | None = None
    ) -> int:
        """Post a message that mentions no one, and return its ID.

        The reason is "post_refused" if the bot cannot write in the channel.
        """
        ...

    def login_url(self, client_id: str, redirect_uri: str, state: str) -> str:
        """Return the OAuth2 authorization URL for the `identify` scope."""
        ...

    async def identify(
        self, client_id: str, client_secret: str, redirect_uri: str, code: str
    ) -> ForeignUser:
        """Exchange an authorization code, and return its user.

        Fails with "login_refused" for a bad code, and "application_refused" for a bad secret.
        """
        ...


async def open_bot_source(discord: DiscordClient, spec: SourceSpec) -> ImportSource:
    """Open the guild in `spec`, defaulting to the bot's only guild."""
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


def discord_unavailable(*_: object) -> NoReturn:
    """Raise, as the placeholder for processes that make no outbound requests."""
    raise ImportSourceError("source_unreachable")
