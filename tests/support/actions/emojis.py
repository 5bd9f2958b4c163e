"""Custom emojis."""

from typing import Any

from tests.support.actions.app import ANN, GUILD, AppHarness
from tests.support.samples.images import animation, data_uri, still

PNG = still("png")
IMAGE, MOVING = data_uri(PNG), data_uri(animation("gif"))


async def make(app: AppHarness, who: int = ANN, **more: Any) -> Any:
    body = {"name": "wave", "image": IMAGE, **more}
    return await app.call("create_guild_emoji", who, body, guild_id=GUILD)


async def read_image(app: AppHarness, emoji_id: Any) -> tuple[str, bytes] | None:
    """Return the type and the bytes of an emoji's image."""
    runtime = app.leader
    asset = await runtime.metadata.asset(f"emojis/{emoji_id}")
    if asset is None:
        return None
    return asset.type, b"".join([piece async for piece in runtime.blobs.read(asset.blob)])
