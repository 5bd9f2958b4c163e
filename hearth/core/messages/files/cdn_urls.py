"""Parses the URLs of attachments and images, in this server's form and in Discord's.

Libraries hard-code Discord's hosts, and a server's own host can change. So a URL is local if its
signature is authentic or its object exists, which the callers check.
"""

import re
from typing import NamedTuple
from urllib.parse import quote, unquote

from hearth.core.ids import MAX_ID
from hearth.core.messages.files.attachments import has_valid_signature, sign_attachment_path

_ID = r"[0-9]{1,20}"
_HASH = r"(?:a_)?[0-9a-f]{32}"
_EXTENSION = r"(?:\.(?:png|jpe?g|gif|webp|avif))?"
_BASE = r"https?://(?:(?:cdn|media)\.discordapp\.(?:com|net)|[\w.:\[\]-]{1,260}/(?:cdn|media))/"

_CDN_URL = re.compile(rf"(?:{_BASE}|/(?:cdn|media)/)([^?#]+)\??([^#]*)")
_ATTACHMENT = re.compile(rf"attachments/({_ID})/({_ID})/([^/]+)")
_IMAGE = re.compile(
    r"((?:avatars|icons|splashes|discovery-splashes|banners|role-icons|channel-icons"
    rf"|app-icons|home-headers|guild-events)/{_ID}|guilds/{_ID}/users/{_ID}/(?:avatars|banners))"
    rf"/({_HASH}){_EXTENSION}"
)
_COVER = re.compile(rf"app-(?:icons|assets)/({_ID})(?:/store)?/({_HASH}){_EXTENSION}")
"""The cover image of an application. Libraries look for it in three places."""
_EXPRESSION = re.compile(rf"((?:emojis|stickers)/{_ID}){_EXTENSION}")

DEFAULT_AVATAR_PATH = re.compile(rf"embed/avatars/([0-5]){_EXTENSION}")

SIGNED_URL = re.compile(rf"{_BASE}attachments/{_ID}/{_ID}/[^\s/?#]+\?[A-Za-z0-9=&]+")
"""Finds attachment URLs with a query in running text."""

_SIGNATURE_PARAMS = ("ex", "is", "hm")


class CdnUrl(NamedTuple):
    """The part of a URL after Discord's CDN host, /cdn/ or /media/."""

    path: str
    query: str


def parse_cdn_url(url: str) -> CdnUrl | None:
    """Split a CDN URL, or return None for other URLs."""
    match = _CDN_URL.match(url)
    return None if match is None else CdnUrl(match[1], match[2])


def asset_keys(path: str) -> list[tuple[str, str | None]]:
    """Return the path and hash of each `Asset` that a CDN path can name."""
    keys: list[tuple[str, str | None]] = []
    if match := _IMAGE.fullmatch(path):
        # A webhook has many images, each with its hash in the path.
        keys += [(match[1], match[2]), (f"{match[1]}/{match[2]}", match[2])]
    if match := _COVER.fullmatch(path):
        keys.append((f"app-covers/{match[1]}", match[2]))
    if match := _EXPRESSION.fullmatch(path):
        keys.append((match[1], None))
    return keys


class FileLink(NamedTuple):
    """An unverified link to an attachment."""

    channel_id: int
    id: int
    filename: str
    params: dict[str, str]

    @property
    def path(self) -> str:
        """The part of the URL that is signed."""
        return f"attachments/{self.channel_id}/{self.id}/{quote(self.filename)}"

    def is_valid(self, key: bytes, wall_ms: int) -> bool:
        """Return whether the signature is authentic, and had not expired at that time."""
        signature = (self.params.get(name, "") for name in _SIGNATURE_PARAMS)
        return has_valid_signature(key, wall_ms / 1000, self.path, *signature)

    def sign(self, key: bytes, origin: str, wall_ms: int) -> str:
        """Return a local URL with a new signature. Options such as `width` are kept."""
        path = sign_attachment_path(key, wall_ms // 1000, self.channel_id, self.id, self.filename)
        options = (f"&{k}={v}" for k, v in self.params.items() if k not in _SIGNATURE_PARAMS)
        return f"{origin}/cdn/{path}{''.join(options)}"


def parse_file_link(url: str) -> FileLink | None:
    """Parse an attachment URL, or return None for other URLs."""
    parts = parse_cdn_url(url)
    match = parts and _ATTACHMENT.fullmatch(parts.path)
    if not parts or not match or int(match[2]) > MAX_ID:
        return None
    params = dict(pair.split("=", 1) for pair in parts.query.split("&") if "=" in pair)
    return FileLink(int(match[1]), int(match[2]), unquote(match[3]), params)
