"""Stickers."""

from typing import Any

from hearth.core.messages.files.attachments import Upload
from tests.support.actions.app import ANN, GUILD, AppHarness
from tests.support.actions.attachments import uploaded_file


async def a_file(app: AppHarness, part: str = "file", **more: Any) -> Upload:
    values = {"filename": "a.png", "content_type": "image/png", "width": 320, "height": 320}
    return await uploaded_file(app, part, **{**values, **more})


async def make(app: AppHarness, who: int = ANN, **more: Any) -> Any:
    upload = more.pop("upload", None) or await a_file(app)
    body = {"name": "wave", "tags": "👋", **more}
    return await app.call("create_guild_sticker", who, body, uploads=[upload], guild_id=GUILD)
