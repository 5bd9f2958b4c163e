"""The port of the places that a community is imported from."""

from collections.abc import AsyncIterator
from typing import Protocol

from hearth.core.imports.foreign import (
    ForeignBan,
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignMessage,
    Loss,
    Survey,
)


class SourceFailed(Exception):
    """The source cannot go on. The import stops, and can be resumed.

    `reason` is a key that screens and commands put into words, such as "token_refused".
    """

    def __init__(self, reason: str, subject: str = "") -> None:
        super().__init__(reason, subject)
        self.reason, self.subject = reason, subject


class FileLost(Exception):
    """A file cannot be read. The import goes on without it. `reason` is that of a `Loss`."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


class FileHost(Protocol):
    """The hosts from which the files that an export links to may be downloaded."""

    def has(self, url: str) -> bool:
        """Return whether an address belongs to one of these hosts."""
        ...

    def read(self, url: str, most_bytes: int) -> AsyncIterator[bytes]:
        """Yield a file. Raises `FileLost`, or `SourceFailed` if trying later could help."""
        ...

    async def close(self) -> None:
        """Close the connections."""
        ...


class Source(Protocol):
    """One community at another service, or in an export.

    A source needs little memory however large the community is, and never blocks the event loop
    for long. The same community gives the same IDs each time. Every method can raise
    `SourceFailed`.
    """

    async def survey(self) -> Survey:
        """Return what an import would bring, and what it would leave out."""
        ...

    async def guild(self) -> ForeignGuild:
        """Return the community as it is now."""
        ...

    def threads(self) -> AsyncIterator[list[ForeignChannel]]:
        """Yield all threads and forum posts, also archived ones, in pages."""
        ...

    def members(self) -> AsyncIterator[list[ForeignMember]]:
        """Yield the members in pages. Authors who have left need not be among them."""
        ...

    def bans(self) -> AsyncIterator[list[ForeignBan]]:
        """Yield the bans in pages."""
        ...

    def messages(self, channel_id: int, after: int) -> AsyncIterator[list[ForeignMessage]]:
        """Yield the messages of a channel or thread with IDs above `after`, in ascending pages."""
        ...

    def file(self, url: str, most_bytes: int) -> AsyncIterator[bytes]:
        """Yield the content of a file that this source has named. Raises `FileLost`."""
        ...

    def take_losses(self) -> list[Loss]:
        """Return what was left out since the last call."""
        ...

    async def close(self) -> None:
        """Release connections and open files."""
        ...
