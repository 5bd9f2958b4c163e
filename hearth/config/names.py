"""Tells settings from other environment variables, and suggests a name for a misspelled one."""

import re

from hearth.config.sections import SECTIONS, SsoConfig

_OTHER_VARIABLES = re.compile(
    # The launcher, the Compose files and bots.
    r"HEARTH_(EXECUTABLE|UNPACKED|SECRET|TOKEN|IMAGE"
    # Development tools.
    r"|TEST_\w+|FORMER|FULL_MATRIX|PERF_CACHE|RECORD|SEEDS?|SKIP_WEB|SOAK"
    # Docker copies the variables of a linked container.
    r"|ENV_\w+"
    # Kubernetes sets these for each service whose name begins with "hearth".
    r"|(\w+_)?(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_\w+)?))"
)

_SYNONYMS = {
    "port": "http.listen",
    "host": "http.listen",
    "url": "http.public_url",
    "base_url": "http.public_url",
    "domain": "tls.names",
    "data_dir": "server.data",
    "database_url": "storage.metadata",
    "redis_url": "storage.counters",
    "public_ip": "voice.addresses",
    "external_ip": "voice.addresses",
    "udp_port": "voice.public_port",
    "smtp_host": "mail.server",
    "smtp_port": "mail.port",
    "smtp_user": "mail.user",
    "smtp_password": "mail.password",
}
"""Names that other servers use for these settings."""

_VOICE_SYNONYMS = {
    **dict.fromkeys(("ip", "host", "hostname", "public_ip", "external_ip"), "voice.addresses"),
    **dict.fromkeys(("port", "udp_port"), "voice.public_port"),
    "address": "voice.addresses",
    "tcp_port": "voice.public_tcp_port",
}


def is_meant_as_setting(name: str, value: str) -> bool:
    """Return whether an environment variable is a setting, or an attempt at one."""
    is_service_link = name.endswith("_PORT") and value.startswith(("tcp://", "udp://", "sctp://"))
    return name.upper().startswith("HEARTH_") and not (
        is_service_link or _OTHER_VARIABLES.fullmatch(name)
    )


def suggest_setting(section: str, key: str) -> str | None:
    """Return the nearest `section.key`. Without `section`, `key` may begin with one."""
    from difflib import get_close_matches

    sections = {section: SsoConfig} if section.startswith("sso.") else SECTIONS
    settings = [(name, key) for name, kind in sections.items() for key in kind.__struct_fields__]
    spellings = {} if section else {f"{name}_{key}": f"{name}.{key}" for name, key in settings}
    for name, known in sorted(settings, key=lambda setting: setting[0] != section):
        spellings.setdefault(known, f"{name}.{known}")
    if section in ("", "server", "http"):
        spellings |= _SYNONYMS
    elif section == "voice":
        spellings |= _VOICE_SYNONYMS
    similar = get_close_matches(key.lower(), spellings, 1, 0.75)
    return spellings[similar[0]] if similar else None


def suggest_section(section: str) -> str | None:
    """Return the nearest section."""
    from difflib import get_close_matches

    return next(iter(get_close_matches(section.lower(), [*SECTIONS, "sso"], 1, 0.75)), None)
