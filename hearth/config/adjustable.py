"""The settings that operators can change in the console, and how they join those of the file.

Settings are named `section.key`. No setting in this list names a program, a key for signatures or
a file that Hearth reads.
"""

from collections.abc import Collection, Mapping
from typing import Any, cast

import msgspec
from msgspec.structs import FieldInfo, replace

from hearth.config.load import allowed, typed
from hearth.config.sections import SECTIONS, Config


def _names(section: str, keys: str) -> tuple[str, ...]:
    return tuple(f"{section}.{key}" for key in keys.split())


MAIL = _names("mail", "server port tls user password sender")
PLACE = _names(
    "backups",
    "place public_keys s3_endpoint s3_region s3_key_id s3_secret sftp_password sftp_host_keys",
)
RELAYS = _names("voice", "turn turn_secret")
GIF_ACCOUNT = _names("gifs", "provider api_key")

AT_START = (
    *_names("voice", "addresses stun p2p viewer_kbps upload_kbps"),
    *RELAYS,
    *_names("push", "contact content"),
)
"""Settings that count from the next start on. All others count at once."""

ADJUSTABLE = (
    "server.name",
    "registration.mode",
    "limits.scale",
    *_names("applications", "creators per_person"),
    "discovery.enabled",
    "tls.more_names",
    *_names("media", "file_bytes user_bytes_per_hour user_bytes guild_bytes"),
    *_names("media", "allowed_types denied_types sticker_packs"),
    *_names("previews", "enabled refused_domains"),
    *GIF_ACCOUNT,
    "gifs.rating",
    "interactions.answer_seconds",
    "moderation.keep_deleted_hours",
    *MAIL,
    "mail.text",
    *PLACE,
    *_names("backups", "at keep_days keep_weeks keep_months test_days"),
    "updates.url",
    "voice.guests_check",
    *AT_START,
)

SECRETS: Mapping[str, tuple[str, ...]] = {
    "mail.password": _names("mail", "server port tls user"),
    "backups.s3_secret": _names("backups", "s3_endpoint s3_key_id"),
    "backups.sftp_password": _names("backups", "place sftp_host_keys"),
    "voice.turn_secret": (),
    "gifs.api_key": ("gifs.provider",),
}
"""Settings that nobody can read again, each with the settings that say who gets the secret."""

_TOGETHER = MAIL, (*PLACE, "backups.sftp_key"), RELAYS, GIF_ACCOUNT
"""If the file sets one setting of a group, all are fixed: its secrets must not go elsewhere."""

_NEEDS = (
    ("mail.server", "mail.sender", "A mail server needs the address that mails come from."),
    ("mail.sender", "mail.server", "Name the mail server too."),
    ("backups.place", "backups.public_keys", "Backups need a key. Create one first."),
    ("voice.turn", "voice.turn_secret", "Relays need their secret."),
)
"""A setting, another one that it needs, and the sentence if that one is missing."""

LEAST_SCALE = 0.5
"""Minimum factor for rate limits. With less, operators could lock themselves out of the console."""

MOST_ITEMS, MOST_CHARACTERS = 200, 1024
"""Maximum length of a list, and of a text."""


def field_of(name: str) -> FieldInfo:
    """Return the type and the default of a setting."""
    section, _, key = name.partition(".")
    return next(each for each in msgspec.structs.fields(SECTIONS[section]) if each.name == key)


def value_of(config: Config, name: str) -> Any:
    """Return the value of a setting."""
    section, _, key = name.partition(".")
    return getattr(getattr(config, section), key)


def fixed_in(config: Config) -> set[str]:
    """Return the settings that the console cannot change on this server."""
    fixed = set(config.source.names)
    for group in _TOGETHER:
        if fixed.intersection(group):
            fixed.update(group)
    if config.cluster.address is not None:
        fixed.add("voice.addresses")  # Each node has its own.
    return fixed.intersection(ADJUSTABLE)


def with_stored(config: Config, stored: Mapping[str, Any]) -> tuple[Config, dict[str, str]]:
    """Return the settings with the values of the console, and the reason for each unusable one.

    Unusable values are left out, and so are those that the file or the environment sets.
    """
    values: dict[str, Any] = {}
    faults: dict[str, str] = {}
    for name in stored.keys() & set(ADJUSTABLE) - fixed_in(config):
        try:
            values[name] = _valid(name, stored[name])
        except ValueError as error:
            faults[name] = str(error)
    for name, needed, sentence in _NEEDS:
        if values.get(name) and not values.get(needed, value_of(config, needed)):
            del values[name]
            faults.setdefault(needed, sentence)
    for name, value in values.items():
        section, _, key = name.partition(".")
        config = replace(config, **{section: replace(getattr(config, section), **{key: value})})
    return replace(config, source=replace(config.source, stored=frozenset(values))), faults


def redirected(before: Config, after: Config, named: Collection[str]) -> list[str]:
    """Return the secrets that a change would send to another place. `named` are typed again."""
    return [
        secret
        for secret, places in SECRETS.items()
        if secret not in named
        and value_of(after, secret) is not None
        and any(value_of(before, each) != value_of(after, each) for each in places)
    ]


def _valid(name: str, value: Any) -> Any:
    """Return a value as the type of its setting. Raises ValueError with a sentence."""
    kind = field_of(name).type
    items = cast(list[Any], value) if isinstance(value, list) else [value]
    if len(items) > MOST_ITEMS or any(len(str(each)) > MOST_CHARACTERS for each in items):
        raise ValueError(f"Use at most {MOST_ITEMS} entries of {MOST_CHARACTERS} characters.")
    try:
        found = typed(kind, value, strict=True)
    except msgspec.ValidationError:
        raise ValueError(f"Must be {allowed(kind)}.") from None
    if name == "limits.scale" and found < LEAST_SCALE:
        raise ValueError(f"Must be at least {LEAST_SCALE}.")
    return found
