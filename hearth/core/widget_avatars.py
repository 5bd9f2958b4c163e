"""Avatar URLs for the public widget, which must not reveal user IDs."""

from hearth.core.default_avatars import COUNT
from hearth.core.models.users import User
from hearth.core.seal import NONCE_BYTES, keyed, opened, ticket

PREFIX = "widget-avatars/"
_USE = "widget avatar"


def widget_avatar_path(key: bytes, guild_id: int, user: User) -> str:
    """Return an opaque path that is stable, so browsers can cache it, and differs by guild."""
    if not user.avatar:
        return f"/cdn/embed/avatars/{(user.id >> 22) % COUNT}.png"
    path = f"avatars/{user.id}/{user.avatar}.png".encode()
    nonce = keyed(key, f"{_USE} {guild_id}", path)[:NONCE_BYTES]
    return f"/cdn/{PREFIX}{ticket(key, _USE, path, nonce)}.png?size=128"


def resolve_widget_avatar(key: bytes, path: str) -> str:
    """Return the avatar's real path below /cdn/. Other and forged paths come back unchanged."""
    if not path.startswith(PREFIX):
        return path
    real = opened(key, _USE, path.removeprefix(PREFIX).removesuffix(".png"))
    return path if real is None else real.decode()
