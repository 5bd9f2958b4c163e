"""Images of users, guilds, roles, channels, emojis and stickers (Discord topic, "CDN")."""

from msgspec import Struct

from hearth.core.wire_names import wire_name


@wire_name("Asset")
class Asset(Struct, frozen=True, gc=False, kw_only=True):
    """The blob of an image at a CDN address. It is deleted together with any of its owners.

    The address consists of `path`, such as avatars/100, and `hash`. The hash changes with the
    image and begins with a_ if it is animated. Emojis and stickers have none, because their
    images never change. `type` is a key of `core.images.MIME`, or the content type of a sound.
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
