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
    if server.icon is None:
        return parse_data_uri(server.icon_data or "")
    try:
        return _read_icon(server.icon)
    except OSError as error:
        _warn_once(server.icon, str(error.strerror))
    except ValueError as error:
        _warn_once(server.icon, str(error))
    return None


@cache
def _read_icon(path: Path) -> bytes:
    """Return the image in a file. Raises OSError and ValueError, which are not cached."""
    with path.open("rb") as file:
        image = file.read(MAX_ICON_FILE_BYTES + 1)
    if len(image) > MAX_ICON_FILE_BYTES or sniff_image_type(image) is None:
        raise ValueError("use a PNG, JPEG or WebP image of at most 4 MiB")
    return image


@cache
def _warn_once(path: Path, reason: str) -> None:
    logger.warning("server.icon ignored path=%s reason=%s", path, reason)
