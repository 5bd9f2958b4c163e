"""The settings that are editable in the console, and how they merge with the config file.

Settings are named `section.key`. None of them may name an executable, a signing key or a file that
Hearth reads.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping
from typing import Any, cast

import msgspec
from msgspec.structs import FieldInfo, replace

from hearth.config.convert import convert_value
from hearth.config.derived import derive_mail_tls
from hearth.config.refusals import explain_refusal
from hearth.config.sections import SECTIONS, Config


def _qualify(section: str, keys: str) -> tuple[str, ...]:
    return tuple(f"{section}.{key}" for key in keys.split())


SMTP_SETTINGS = _qualify("mail", "server port tls user password sender")
DESTINATION_SETTINGS = _qualify(
    "backups",
    "place public_keys s3_endpoint s3_region s3_key_id s3_secret sftp_password sftp_host_keys",
)
TURN_SETTINGS = _qualify("voice", "turn turn_secret")
MEDIA_ADDRESS_SETTINGS = _qualify("voice", "addresses public_port public_tcp_port")
"""These describe the machine, so a restore or rollback in the console leaves them unchanged."""
GIF_SETTINGS = _qualify("gifs", "provider client_key api_key")

RESTART_REQUIRED = (
    *_qualify("voice", "stun p2p viewer_kbps upload_kbps"),
    *TURN_SETTINGS,
    *_qualify("push", "contact content"),
)
"""Settings that take effect at the next start. All others apply immediately."""

EDITABLE_SETTINGS = (
    *_qualify("server", "name icon_data privacy_url terms_url legal_notice_url"),
    *_qualify("registration", "mode guests"),
    "communities.creators",
    "limits.scale",
    *_qualify("applications", "creators per_person"),
    "discovery.enabled",
    "archive.enabled",
    "dms.allow_encryption",
    "tls.more_names",
    *_qualify("media", "file_bytes user_bytes_per_hour user_bytes guild_bytes"),
    *_qualify("media", "allowed_types denied_types sticker_packs"),
    *_qualify("previews", "enabled refused_domains"),
    *GIF_SETTINGS,
    "gifs.rating",
    *_qualify("limits", "message_length emojis stickers sounds"),
    "interactions.answer_seconds",
    "moderation.keep_deleted_hours",
    *SMTP_SETTINGS,
    "mail.text",
    *DESTINATION_SETTINGS,
    *_qualify("backups", "at keep_days keep_weeks keep_months test_days external"),
    "updates.url",
    "voice.guests_check",
    *MEDIA_ADDRESS_SETTINGS,
    *RESTART_REQUIRED,
)

WRITE_ONLY_SETTINGS: Mapping[str, tuple[str, ...]] = {
    "mail.password": _qualify("mail", "server port tls user"),
    "backups.s3_secret": _qualify("backups", "s3_endpoint s3_key_id"),
    "backups.sftp_password": _qualify("backups", "place sftp_host_keys"),
    "voice.turn_secret": (),
    "gifs.api_key": ("gifs.provider",),
}
"""Secrets that cannot be read back, each with the settings that decide who receives it."""

_LOCKED_TOGETHER = (
    _qualify("server", "icon icon_data"),
    SMTP_SETTINGS,
    (*DESTINATION_SETTINGS, "backups.sftp_key"),
    TURN_SETTINGS,
    GIF_SETTINGS,
)
"""If the file sets one setting of a group, all are locked, so its secret cannot be diverted."""

_DEPENDENCIES = (
    ("mail.server", "mail.sender", "A mail server needs a sender address."),
    ("mail.sender", "mail.server", "Enter the mail server too."),
    ("backups.place", "backups.public_keys", "Backups need a key. Create one first."),
    ("voice.turn", "voice.turn_secret", "TURN relays need a shared secret."),
)
"""A setting, the setting that it requires, and the error if that one is missing."""

MIN_SCALE = 0.5
"""Minimum factor for rate limits. With less, operators could lock themselves out of the console."""

MAX_ITEMS, MAX_VALUE_LENGTH = 200, 1024
"""Maximum length of a list, and of a text."""


def get_setting_field(name: str) -> FieldInfo:
    """Return the type and the default of a setting."""
    section, _, key = name.partition(".")
    return next(field for field in msgspec.structs.fields(SECTIONS[section]) if field.name == key)


def get_setting(config: Config, name: str) -> Any:
    """Return the value of a setting."""
    section, _, key = name.partition(".")
    return getattr(getattr(config, section), key)


def get_locked_settings(config: Config) -> set[str]:
    """Return the settings that the console cannot change on this server."""
    locked = set(config.source.names)
    for group in _LOCKED_TOGETHER:
        if locked.intersection(group):
            locked.update(group)
    if config.cluster.address is not None:
        locked.update(MEDIA_ADDRESS_SETTINGS)  # Each node has its own.
    return locked.intersection(EDITABLE_SETTINGS)


def apply_stored(config: Config, stored: Mapping[str, Any]) -> tuple[Config, dict[str, str]]:
    """Apply the console's values. Return the configuration, and an error for each invalid one.

    Invalid values are skipped, and so are those that the file or the environment sets.
    """
    values: dict[str, Any] = {}
    errors: dict[str, str] = {}
    for name in stored.keys() & set(EDITABLE_SETTINGS) - get_locked_settings(config):
        try:
            values[name] = _validate(name, stored[name])
        except ValueError as error:
            errors[name] = str(error)
    for name, needed, message in _DEPENDENCIES:
        if values.get(name) and not values.get(needed, get_setting(config, needed)):
            del values[name]
            errors.setdefault(needed, message)
    sections = defaultdict[str, dict[str, Any]](dict)
    for name, value in values.items():
        section, _, key = name.partition(".")
        sections[section][key] = value
    derive_mail_tls(sections["mail"])
    for section, changes in sections.items():
        config = replace(config, **{section: replace(getattr(config, section), **changes)})
    return replace(config, source=replace(config.source, stored=frozenset(values))), errors


def find_redirected_secrets(before: Config, after: Config, named: Collection[str]) -> list[str]:
    """Return the secrets that a change would send to a new server, except those in `named`."""
    return [
        secret
        for secret, targets in WRITE_ONLY_SETTINGS.items()
        if secret not in named
        and get_setting(after, secret) is not None
        and any(get_setting(before, target) != get_setting(after, target) for target in targets)
    ]


def _validate(name: str, value: Any) -> Any:
    """Convert a value to its setting's type. Raises ValueError with a user-facing message."""
    kind = get_setting_field(name).type
    items = cast(list[Any], value) if isinstance(value, list) else [value]
    if len(items) > MAX_ITEMS:
        raise ValueError(f"Use at most {MAX_ITEMS} entries.")
    for number, item in enumerate(items, 1):
        # The type of the icon has its own limit.
        if len(str(item)) > MAX_VALUE_LENGTH and name != "server.icon_data":
            position = f" Check entry {number}." if len(items) > 1 else ""
            raise ValueError(f"Use at most {MAX_VALUE_LENGTH} characters.{position}")
    try:
        converted = convert_value(kind, value, strict=True)
    except msgspec.ValidationError:
        explanation = explain_refusal(name, kind, value, strict=True, secret=False, quote=False)
        raise ValueError(f"Must be {explanation}") from None
    if name == "limits.scale" and converted < MIN_SCALE:
        raise ValueError(f"Must be at least {MIN_SCALE}.")
    return converted
