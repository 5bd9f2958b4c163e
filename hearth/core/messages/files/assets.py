"""Images of users, guilds, roles, channels, emojis and stickers (Discord topic, "CDN")."""

from msgspec import Struct


class Asset(Struct, frozen=True, gc=False, kw_only=True):
    """Maps a CDN URL to a blob. The row is deleted with any of its owners.

    The URL consists of `path`, such as avatars/100, and `hash`, which changes with the image and
    starts with a_ if it is animated. Emojis and stickers are immutable and have no hash. `type` is
    a key of `IMAGE_MIME_TYPES`, or a sound's content type.
    """

    path: str
    hash: str | None
    blob: bytes
    type: str
    guild_id: int | None = None
    user_id: int | None = None
    role_id: int | None = None
    channel_id: int | None = None
    emoji_id: int | None = None
    sticker_id: int | None = None
    uploader_id: int | None = None
    """The user or bot whose allowance `size` counts against."""
    size: int = 0
