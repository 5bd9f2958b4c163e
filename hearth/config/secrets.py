"""Collects the secrets in the configuration, so that reports can redact them."""

from urllib.parse import unquote

from hearth.config.load import SECRET_SETTINGS
from hearth.config.sections import Config

MIN_SECRET_LENGTH = 8
"""Shorter secrets are not redacted, because they would match ordinary words."""


def collect_secrets(config: Config) -> list[str]:
    """Return the passwords, keys and tokens in the settings, the longest first."""
    secrets = {item.client_secret or "" for item in config.sso.values()}
    for section, key in SECRET_SETTINGS:
        value = getattr(getattr(config, section, None), key, None)
        if isinstance(value, str):
            login = value.partition("://")[2].rpartition("@")[0]
            password = login.partition(":")[2] or (login if key == "counters" else "")
            secrets |= {value, password, unquote(password)}
    return sorted(
        (item for item in secrets if len(item) >= MIN_SECRET_LENGTH), key=len, reverse=True
    )
