"""The server settings that operations need."""

import secrets
from pathlib import Path

from msgspec import Struct, field

from hearth.core.encryption import keyed_hash
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.messages.gifs.direct import DirectGifsObject
from hearth.core.messages.limits import ContentLimits
from hearth.core.operator.identity import ServerIdentity


class RuntimeSettings(Struct, kw_only=True):
    """Values from the configuration, and values determined at startup."""

    key: bytes = field(default_factory=lambda: secrets.token_bytes(32))
    """The server's secret key. A random one makes encrypted data unreadable after a restart."""
    metrics_token: str | None = None
    name: str = "Hearth"
    """The server's display name."""
    identity: ServerIdentity = ServerIdentity()
    icon: bytes | None = None
    """The operator's original image. Only copies without its metadata are served."""
    scale: float = 1.0
    """Multiplier for all rate limits."""
    registration: str = "invite"
    """The registration mode: open, invite or closed."""
    guest_links: bool = True
    """Whether guests can be let into calls."""
    has_sso: bool = False
    sso_only: bool = False
    """Whether only providers and the CLI can log users in."""
    guild_creators: str = "everyone"
    """The users who can create guilds: everyone or operators."""
    application_creators: str = "everyone"
    """The users who can create applications: everyone, operators or nobody."""
    applications_per_person: int = 10
    """Maximum applications that a user can create."""
    sticker_packs: tuple[int, ...] = ()
    """The guilds whose stickers everyone can send."""
    discovery: bool = True
    """Whether users can find and join the guilds that want to be listed."""
    public_archive: bool = False
    """Whether published channels can be read on the web."""
    encrypted_dms: bool = True
    """Whether a DM can become encrypted. Those that are encrypted work in any case."""
    console: bool = True
    """Whether operators can use the console."""
    discord_login: tuple[str, str] | None = None
    """The Discord OAuth2 client ID and secret, for claiming imported messages."""
    origin: str = "http://localhost"
    """The server's base URL for links and files."""
    public_url: str | None = None
    """The `origin`, if the operator has set it. Otherwise, each client links to its own."""
    listening: list[str] = []
    """The URLs at which this process accepts connections."""
    warnings: tuple[str, ...] = ()
    """The doubts about the settings that this process logged when it started."""
    data: Path | None = None
    """Data directory for exports; None if the server keeps no files."""
    reserve_bytes: int = 0
    """Disk space that exports leave free."""
    search_bytes: int = 8 << 30
    """The disk budget of a lazy search index."""
    media: MediaLimits = field(default_factory=MediaLimits)
    """Limits for uploaded files."""
    limits: ContentLimits = field(default_factory=ContentLimits)
    """Limits for messages and expressions."""
    gif_provider: str | None = None
    """The name of the GIF provider, if search is on."""
    direct_gifs: DirectGifsObject | None = None
    """Set if browsers contact the GIF provider."""
    push_contact: str | None = None
    """The operator's contact for push services: a `mailto:` or `https:` URL."""
    answer_s: int = 3
    """How long a bot has for its initial interaction response."""
    keep_deleted_s: int = 168 * 3600
    """How long moderator actions can be undone."""
    guests_check_voice: bool = True
    """Whether users without an account can test their voice connection."""

    def get_metrics_token(self) -> str:
        """Return the token for `/metrics`. The default isn't stored, and all nodes agree on it."""
        return self.metrics_token or keyed_hash(self.key, "metrics token", b"").hex()
