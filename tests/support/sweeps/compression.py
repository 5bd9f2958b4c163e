"""Finds values that look like secrets and that compression would not exempt."""

import re

from msgspec.json import encode

from hearth.net.compression.policy import find_secrets

_RANDOM_FIELD = re.compile(rb'"(\w+)":\[?"(?=[\w.-]*\d)(?=[\w.-]*[a-zA-Z])([\w.-]{20,})')
_IMAGE_HASHES = {b"avatar", b"banner", b"discovery_splash", b"icon", b"image", b"splash"}


def exposed_fields(value: object) -> set[bytes]:
    """Return the names of the fields with random text that would be compressed."""
    data = encode(value)
    secrets = find_secrets(data)
    return {
        match[1]
        for match in _RANDOM_FIELD.finditer(data)
        if not any(start <= match.start(2) < end for start, end in secrets)
    } - _IMAGE_HASHES
