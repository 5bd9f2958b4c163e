"""Reads the type of a client from its headers."""

import base64
import binascii
import re
from typing import Any

import msgspec

MAX_NAME_LENGTH = 64
MAX_PROPERTIES_LENGTH = 4096

_SYSTEMS = (
    ("Android", "Android"), ("iPhone", "iOS"), ("iPad", "iOS"), ("Windows", "Windows"),
    ("Mac OS X", "Mac OS X"), ("CrOS", "Chrome OS"), ("Linux", "Linux"),
)  # fmt: skip
_BROWSERS = (
    ("Edg", "Edge"), ("OPR", "Opera"), ("Firefox", "Firefox"), ("Chrome", "Chrome"),
    ("Safari", "Safari"),
)  # fmt: skip


def identify_client(agent: str, properties: str) -> tuple[str | None, str | None]:
    """Return the client's operating system and name, if they are known.

    `agent` is the header User-Agent. `properties` is X-Super-Properties (JSON in Base64), which
    counts first. Both are shown only to the client's own user.
    """
    fields = _parse_properties(properties)
    system = fields.get("os") or next((name for marker, name in _SYSTEMS if marker in agent), None)
    client = fields.get("browser") or next(
        (name for marker, name in _BROWSERS if marker in agent), None
    )
    if client is None and agent:
        client = re.split(r"[/( ]", agent)[0]
    return _sanitize(system), _sanitize(client)


def _parse_properties(text: str) -> dict[str, Any]:
    if not text or len(text) > MAX_PROPERTIES_LENGTH:
        return {}
    try:
        properties = msgspec.json.decode(base64.b64decode(text), type=dict[str, Any])
    except (binascii.Error, ValueError, msgspec.DecodeError, RecursionError):
        return {}
    return properties


def _sanitize(value: Any) -> str | None:
    if not isinstance(value, str):
        return None
    return "".join(char for char in value if char.isprintable())[:MAX_NAME_LENGTH].strip() or None
