"""Images over HTTP: URLs, sizes, types, headers and limits of request bodies."""

import io
import json
import os
from collections.abc import AsyncIterator

import aiohttp
import pytest

from tests.support.harness import ApiResponse, Client
from tests.support.integration.guilds import GuildEnv
from tests.support.samples.images import animation, data_uri, decode_image, still

LARGE = still("png", 300, 200)


@pytest.fixture
async def http(guild_env: GuildEnv) -> AsyncIterator[aiohttp.ClientSession]:
    async with aiohttp.ClientSession(f"{guild_env.server.url}/cdn/") as created:
        yield created


async def test_each_kind_of_image_has_its_url(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    ann, guild = guild_env.ann, guild_env.guild
    me = (
        await ann.patch("/users/@me", {"avatar": data_uri(LARGE), "banner": data_uri(LARGE)})
    ).body
    there = await ann.patch(f"/guilds/{guild}/members/@me", {"avatar": data_uri(LARGE)})
    images = {name: data_uri(LARGE) for name in ("icon", "splash", "banner", "discovery_splash")}
    result = (await ann.patch(f"/guilds/{guild}", images)).body
    cat = guild_env.member("cat")
    created = await ann.post(
        "/users/@me/channels", {"recipients": [str(guild_env.bob.id), str(cat.id)]}
    )
    group = created.body["id"]
    icon = (await ann.patch(f"/channels/{group}", {"icon": data_uri(LARGE)})).body["icon"]
    for path in (
        f"channel-icons/{group}/{icon}",
        f"avatars/{ann.id}/{me['avatar']}",
        f"banners/{ann.id}/{me['banner']}",
        f"guilds/{guild}/users/{ann.id}/avatars/{there.body['avatar']}",
        f"icons/{guild}/{result['icon']}",
        f"splashes/{guild}/{result['splash']}",
        f"banners/{guild}/{result['banner']}",
        f"discovery-splashes/{guild}/{result['discovery_splash']}",
    ):
        for url in (f"{path}.png", path):
            async with http.get(url) as response:
                assert (response.status, await response.read()) == (200, LARGE), url
        for kind in ("webp", "avif"):
            async with http.get(f"{path}.{kind}?size=64") as response:
                image = decode_image(await response.read())
                assert (response.content_type, image.size) == (f"image/{kind}", (64, 43)), path
                assert image.format == kind.upper()
        wrong = "0" * 32
        for other in (
            path[:-32] + wrong,
            path.replace(group, "1").replace(str(guild), "1").replace(str(ann.id), "1"),
        ):
            async with http.get(f"{other}.png") as response:
                assert response.status == 404
    # Replacing an image deletes the old one.
    await ann.patch("/users/@me", {"avatar": data_uri(animation())})
    async with http.get(f"avatars/{ann.id}/{me['avatar']}.png") as response:
        assert response.status == 404


@pytest.mark.parametrize(
    ("asked", "width"),
    [("16", 16), ("17", 32), ("64", 64), ("1", 16), ("4096", 300), ("99999", 300), ("x", 300)],
)
async def test_images_are_available_in_several_sizes(
    guild_env: GuildEnv, http: aiohttp.ClientSession, asked: str, width: int
) -> None:
    avatar = (await guild_env.ann.patch("/users/@me", {"avatar": data_uri(LARGE)})).body["avatar"]
    url = f"avatars/{guild_env.ann.id}/{avatar}.png?size={asked}"
    async with http.get(url) as response:
        assert decode_image(await response.read()).width == width
        tag = response.headers["ETag"]
    async with http.get(url, headers={"If-None-Match": tag}) as response:
        assert response.status == 304


@pytest.mark.parametrize("uploaded", ["gif", "webp", "avif"])
async def test_an_animation_converts_to_each_format(
    guild_env: GuildEnv, http: aiohttp.ClientSession, uploaded: str
) -> None:
    body = {"name": "spin", "image": data_uri(animation(uploaded))}
    emoji = (await guild_env.ann.post(f"/guilds/{guild_env.guild}/emojis", body)).body
    for suffix, expected in {
        ".avif?size=16&animated=true": ("AVIF", 3),
        ".avif?size=16": ("AVIF", 1),
        ".gif?size=16": ("GIF", 3),
        "?size=16": ("GIF", 3) if uploaded == "gif" else ("WEBP", 1),
    }.items():
        async with http.get(f"emojis/{emoji['id']}{suffix}") as response:
            image = decode_image(await response.read())
        assert (image.format, image.n_frames) == expected, suffix


async def test_default_avatars(http: aiohttp.ClientSession) -> None:
    seen = set[bytes]()
    for index in range(6):
        async with http.get(f"embed/avatars/{index}.png") as response:
            assert response.headers["X-Content-Type-Options"] == "nosniff"
            seen.add(await response.read())
    assert {decode_image(item).size for item in seen} == {(128, 128)}
    assert len(seen) == 6
    async with http.get("embed/avatars/6.png") as response:
        assert response.status == 404


async def long(client: Client, method: str, path: str, body: object) -> ApiResponse:
    """Send a long request with a JSON body."""
    data = io.BytesIO(json.dumps(body).encode())
    return await client.call(method, path, data=data, headers={"Content-Type": "application/json"})


async def test_only_requests_with_images_can_be_long(guild_env: GuildEnv) -> None:
    noise = {"avatar": data_uri(os.urandom(3 << 20))}
    answer = await long(guild_env.ann, "PATCH", "/users/@me", noise)
    assert (answer.status, list(answer.body["errors"])) == (400, ["avatar"])
    answer = await long(guild_env.ann, "PATCH", "/users/@me", {"avatar": "x" * (13 << 20)})
    assert (answer.status, answer.code) == (413, 40005)
    path = f"/channels/{guild_env.channel}/messages"
    answer = await long(guild_env.ann, "POST", path, {"content": "x" * (2 << 20)})
    assert (answer.status, answer.code) == (413, 40005)


async def test_images_survive_a_restart(guild_env: GuildEnv) -> None:
    avatar = (await guild_env.ann.patch("/users/@me", {"avatar": data_uri(LARGE)})).body["avatar"]
    guild_env.server.kill()
    guild_env.server.start()
    async with aiohttp.ClientSession() as http:
        url = f"{guild_env.server.url}/cdn/avatars/{guild_env.ann.id}/{avatar}.png"
        async with http.get(url) as response:
            assert await response.read() == LARGE
