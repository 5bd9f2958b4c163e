"""The operator's settings that clients follow."""

from msgspec import Struct

from hearth.core.messages.gifs.direct import DirectGifsObject
from hearth.core.messages.limits import ContentLimits
from hearth.core.operations import operation
from hearth.core.operator.identity import ServerIdentity
from hearth.runtime.scopes import HumanScope
from hearth.runtime.settings import RuntimeSettings


class FileLimitsObject(Struct, kw_only=True):
    """The limits of attachments. Only a client can apply them to the files that it encrypts."""

    max_bytes: int
    allowed: tuple[str, ...]
    denied: tuple[str, ...]


class ServerConfigObject(Struct, kw_only=True):
    """The operator's settings that clients follow. A user's READY has them as `server_config`."""

    gif_provider: str | None
    direct_gifs: DirectGifsObject | None
    limits: ContentLimits
    identity: ServerIdentity
    files: FileLimitsObject | None = None
    public_archive: bool = False
    guild_creators: str = "everyone"
    has_sso: bool = False
    public_url: str | None = None
    guest_links: bool = False
    encrypted_dms: bool = False


def server_config_object(settings: RuntimeSettings) -> ServerConfigObject:
    """Return the settings that every user may read."""
    media = settings.media
    return ServerConfigObject(
        gif_provider=settings.gif_provider,
        direct_gifs=settings.direct_gifs,
        limits=settings.limits,
        identity=settings.identity,
        files=FileLimitsObject(
            max_bytes=media.file_bytes, allowed=media.allowed, denied=media.denied
        ),
        public_archive=settings.public_archive,
        guild_creators=settings.guild_creators,
        has_sso=settings.has_sso,
        public_url=settings.public_url,
        guest_links=settings.guest_links,
        encrypted_dms=settings.encrypted_dms,
    )


@operation("GET", "/users/@me/server-config", runs_on="any_worker", extension=True, guests=True)
async def get_server_config(scope: HumanScope) -> ServerConfigObject:
    """Return the operator's settings for clients. A restart can change them without an event."""
    return server_config_object(scope.runtime.settings)
