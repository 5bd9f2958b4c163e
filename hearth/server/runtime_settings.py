"""Derives the runtime's settings from the configuration."""

from msgspec.structs import replace
from yarl import URL

from hearth.config import Config
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.messages.gifs.direct import PROVIDER_SITES, DirectGifsObject
from hearth.core.messages.limits import ContentLimits
from hearth.runtime.settings import RuntimeSettings
from hearth.server.notifications.push import get_push_contact
from hearth.server.operator.identity import build_identity, load_icon


def build_runtime_settings(config: Config, key: bytes) -> RuntimeSettings:
    """Return the settings that operations need. `key` is the secret key of the server."""
    return RuntimeSettings(
        scale=config.limits.scale,
        key=key,
        metrics_token=config.metrics.token,
        name=config.server.name,
        identity=build_identity(config.server),
        icon=load_icon(config.server),
        registration=config.registration.mode,
        guest_links=config.registration.allows_guests,
        has_sso=bool(config.sso),
        sso_only=config.registration.sso_only,
        guild_creators=config.communities.creators,
        application_creators=config.applications.creators,
        applications_per_person=config.applications.per_person,
        sticker_packs=tuple(map(int, config.media.sticker_packs)),
        discord_login=_discord_login(config),
        discovery=config.discovery.enabled,
        public_archive=config.archive.enabled,
        encrypted_dms=config.dms.allow_encryption,
        console=config.console.enabled,
        warnings=config.source.warnings,
        data=config.server.data,
        reserve_bytes=config.storage.reserve_bytes,
        search_bytes=config.storage.search_bytes,
        origin=_origin(config),
        public_url=config.http.public_url,
        media=_media_limits(config),
        limits=ContentLimits(
            message_length=config.limits.message_length,
            emojis=config.limits.emojis,
            stickers=config.limits.stickers,
            sounds=config.limits.sounds,
        ),
        gif_provider=_gif_provider(config),
        direct_gifs=_direct_gifs(config),
        push_contact=get_push_contact(config),
        keep_deleted_s=config.moderation.keep_deleted_hours * 3600,
        answer_s=config.interactions.answer_seconds,
        guests_check_voice=config.voice.guests_check,
    )


def _origin(config: Config) -> str:
    """Return the server's origin, as far as the configuration determines it."""
    http = config.http
    first = next((address for address in http.listen if address.rpartition(":")[2].isdecimal()), "")
    scheme = "http" if config.tls.certificate is None else "https"
    return http.public_url or f"{scheme}://{first or 'localhost'}"


def _media_limits(config: Config) -> MediaLimits:
    media = config.media
    return MediaLimits(
        file_bytes=media.file_bytes,
        user_bytes_per_hour=media.user_bytes_per_hour,
        user_bytes=media.user_bytes if config.storage.files == "disk" else media.user_bytes or 0,
        guild_bytes=media.guild_bytes,
        allowed=media.allowed_types,
        denied=media.denied_types,
    )


def _gif_provider(config: Config) -> str | None:
    gifs = config.gifs
    is_on = _direct_gifs(config) if gifs.client_key else gifs.api_key and config.previews.enabled
    return PROVIDER_SITES[gifs.provider].name if is_on else None


def _direct_gifs(config: Config) -> DirectGifsObject | None:
    gifs, site = config.gifs, PROVIDER_SITES[config.gifs.provider]
    if not (gifs.client_key and config.previews.enabled):
        return None
    if gifs.api_url:
        origin = str(URL(gifs.api_url).origin())  # Without a password.
        site = replace(site, api_origin=origin, media_origins=(origin, *site.media_origins))
    refused = tuple(f".{domain.lower()}" for domain in config.previews.refused_domains)
    origins = tuple(url for url in site.media_origins if not f".{URL(url).host}".endswith(refused))
    if not origins:
        return None
    return replace(site, key=gifs.client_key, rating=gifs.rating, media_origins=origins)


def _discord_login(config: Config) -> tuple[str, str] | None:
    client_id, secret = config.imports.discord_client_id, config.imports.discord_client_secret
    return (client_id, secret) if client_id and secret else None
