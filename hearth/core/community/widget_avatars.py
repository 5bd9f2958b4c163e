"""Avatar URLs for the public widget, which must not reveal user IDs."""

from hearth.core.encryption import NONCE_BYTES, keyed_hash, seal_ticket, unseal_ticket
from hearth.core.users.default_avatars import DEFAULT_AVATAR_COUNT
from hearth.core.users.models import User

PREFIX = "widget-avatars/"
_PURPOSE = "widget avatar"


def widget_avatar_path(key: bytes, guild_id: int, user: User) -> str:
    """Return an opaque path that is stable, so browsers can cache it, and differs by guild."""
    if not user.avatar:
        return f"/cdn/embed/avatars/{(user.id >> 22) % DEFAULT_AVATAR_COUNT}.png"
    path = f"avatars/{user.id}/{user.avatar}.png".encode()
    nonce = keyed_hash(key, f"{_PURPOSE} {guild_id}", path)[:NONCE_BYTES]
    return f"/cdn/{PREFIX}{seal_ticket(key, _PURPOSE, path, nonce)}.png?size=128"


def resolve_widget_avatar(key: bytes, path: str) -> str:
    """Return the avatar's real path below /cdn/. Other and forged paths come back unchanged."""
    if not path.startswith(PREFIX):
        return path
    real = unseal_ticket(key, _PURPOSE, path.removeprefix(PREFIX).removesuffix(".png"))
    return path if real is None else real.decode()
