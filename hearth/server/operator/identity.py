"""Builds the server's identity from its settings."""

import logging
from functools import cache
from hashlib import sha256
from pathlib import Path

from hearth.config.sections import ServerConfig
from hearth.core.messages.files.images import parse_data_uri, sniff_image_type
from hearth.core.operator.identity import ServerIdentity

logger = logging.getLogger(__name__)

MAX_ICON_FILE_BYTES = 4 << 20


def build_identity(server: ServerConfig) -> ServerIdentity:
    """Return the name, icon hash and links that clients show."""
    icon = load_icon(server)
    return ServerIdentity(
        name=server.name,
        icon=sha256(icon).hexdigest()[:16] if icon else None,
        privacy_url=server.privacy_url,
        terms_url=server.terms_url,
        legal_notice_url=server.legal_notice_url,
    )


def load_icon(server: ServerConfig) -> bytes | None:
    """Return the operator's image, if there is a usable one."""
    return _read_icon(server.icon) if server.icon else parse_data_uri(server.icon_data or "")


@cache
def _read_icon(path: Path) -> bytes | None:
    try:
        with path.open("rb") as file:
            image = file.read(MAX_ICON_FILE_BYTES + 1)
    except OSError as error:
        logger.warning("server.icon ignored path=%s reason=%s", path, error.strerror)
        return None
    if len(image) > MAX_ICON_FILE_BYTES or sniff_image_type(image) is None:
        logger.warning("server.icon ignored: use a PNG, JPEG or WebP image of at most 4 MiB")
        return None
    return image
