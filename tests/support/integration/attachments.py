"""Multipart uploads."""

import io
import json
from typing import Any

import aiohttp

from tests.support.harness import ApiResponse, Client
from tests.support.integration.guilds import GuildEnv


def form(payload: Any = None, **files: tuple[str, bytes]) -> aiohttp.FormData:
    """Return a multipart body. `n0` becomes files[0]."""
    created = aiohttp.FormData(default_to_multipart=True, quote_fields=False)  # as bots do
    for name, (filename, data) in files.items():
        created.add_field(
            f"files[{name[1:]}]", io.BytesIO(data), filename=filename, content_type="text/html"
        )
    if payload is not None:
        created.add_field("payload_json", json.dumps(payload), content_type="application/json")
    return created


async def send(
    guild_env: GuildEnv, who: Client, payload: Any = None, **files: tuple[str, bytes]
) -> ApiResponse:
    return await who.call(
        "POST", f"/channels/{guild_env.channel}/messages", data=form(payload, **files)
    )


async def sent(guild_env: GuildEnv, **files: tuple[str, bytes]) -> list[Any]:
    response = await send(guild_env, guild_env.bob, **files)
    assert response.status == 200, response.body
    return response.body["attachments"]
