"""The stored consent and the request bodies of the public archive."""

from typing import Literal

from msgspec import Struct

ConsentChoice = Literal["none", "new", "all"]
"""Which of a user's messages may be shown. The default, `new`, means those written in public."""


class ArchiveConsent(Struct, frozen=True, gc=False, kw_only=True):
    """A user's `ConsentChoice` for one guild."""

    guild_id: int
    user_id: int
    choice: str


class ArchiveConsentForm(Struct):
    """Request body for set_archive_consent."""

    choice: ConsentChoice


class ArchiveConsentObject(Struct):
    """Which of the caller's messages a guild's public archive may show."""

    guild_id: str
    guild_name: str
    choice: ConsentChoice


class ChannelArchiveForm(Struct):
    """Request body for set_channel_archive.

    `apps` includes new messages of bots and webhooks. `invite` lets readers join.
    """

    published: bool
    apps: bool = False
    invite: bool = False
