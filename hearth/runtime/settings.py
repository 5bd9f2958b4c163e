"""Settings of a server that operations need."""

import secrets
from pathlib import Path

from msgspec import Struct, field

from hearth.core.messages.files.attachments import MediaLimits


class RuntimeSettings(Struct, kw_only=True):
    """Values from the configuration, and from the start of the server."""

    key: bytes = field(default_factory=lambda: secrets.token_bytes(32))
    """Secret key of the server. A random one makes sealed data unreadable after a restart."""
    name: str = "Hearth"
    """The name of the server, as people see it."""
    scale: float = 1.0
    """Factor for all rate limits."""
    registration: str = "invite"
    """The mode of registration: open, invite or closed."""
    application_creators: str = "everyone"
    """The people who can create applications: everyone, operators or nobody."""
    applications_per_person: int = 10
    """Maximum applications that a person can create."""
    sticker_packs: tuple[int, ...] = ()
    """The guilds whose stickers everybody can send."""
    discovery: bool = True
    """Whether people can find and join the guilds that want to be listed."""
    console: bool = True
    """Whether operators can use the console."""
    discord_login: tuple[str, str] | None = None
    """The client ID and secret with which people log in with Discord to claim their messages."""
    origin: str = "http://localhost"
    """Address of the server, used in links and file addresses."""
    listening: list[str] = []
    """The URLs at which this process accepts connections."""
    data: Path | None = None
    """Data directory for exports; None if the server keeps no files."""
    reserve_bytes: int = 0
    """Disk space that exports leave free."""
    media: MediaLimits = field(default_factory=MediaLimits)
    """Limits for uploaded files."""
    push_contact: str | None = None
    """The contact of the operator for push services: a `mailto:` or `https:` URL."""
    answer_s: int = 3
    """Time that a bot has for its first answer to an interaction."""
    keep_deleted_s: int = 168 * 3600
    """Time for which the actions of moderators can be undone."""
    guests_check_voice: bool = True
    """Whether people without an account can test their voice connection."""
