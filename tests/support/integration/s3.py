"""Uploads to a server with an S3 bucket."""

import io
from typing import Any

import aiohttp

from tests.support.harness import ApiResponse, Client


async def send(ann: Client, channel: int, data: bytes, name: str = "f.bin") -> ApiResponse:
    form = aiohttp.FormData(default_to_multipart=True)
    form.add_field("files[0]", io.BytesIO(data), filename=name)
    return await ann.call("POST", f"/channels/{channel}/messages", data=form)


async def sent(ann: Client, channel: int, data: bytes, name: str = "f.bin") -> dict[str, Any]:
    response = await send(ann, channel, data, name)
    assert response.status == 200, response.body
    return response.body["attachments"][0]


async def fetched(http: aiohttp.ClientSession, url: str, **headers: str) -> bytes:
    async with http.get(url, headers=headers) as got:
        assert got.status in (200, 206), await got.text()
        return await got.read()


DIRECT = {"HEARTH_STORAGE_DIRECT_DOWNLOADS": "true", "HEARTH_STORAGE_DIRECT_UPLOADS": "true"}
