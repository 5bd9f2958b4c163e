"""Custom emojis over HTTP: events by intent, and images."""

from typing import Any

import aiohttp

from tests.support.integration.guilds import GuildEnv
from tests.support.samples.images import animation, data_uri, decode_image

GIF = animation("gif")
IMAGE = data_uri(GIF)


async def make(guild_env: GuildEnv) -> Any:
    body = {"name": "wave", "image": IMAGE}
    headers = {"X-Audit-Log-Reason": "why"}
    response = await guild_env.ann.post(f"/guilds/{guild_env.guild}/emojis", body, headers=headers)
    assert response.status == 201, response.body
    return response.body


async def test_emoji_events_need_their_intent(guild_env: GuildEnv) -> None:
    await guild_env.bob.connect()
    bot, other = guild_env.bot(), guild_env.bot()
    await bot.connect(intents=1 << 3)
    await other.connect(intents=1 | 1 << 9)
    await guild_env.ann.connect()
    created = await make(guild_env)
    plain = {key: value for key, value in created.items() if key != "user"}
    for client in (guild_env.bob, bot, guild_env.ann):
        event = await client.event("GUILD_EMOJIS_UPDATE")
        assert event == {"guild_id": str(guild_env.guild), "emojis": [plain]}
    entry = await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert (entry["action_type"], entry["target_id"], entry["reason"]) == (60, created["id"], "why")
    await guild_env.say(guild_env.ann, "marker")
    await other.event("MESSAGE_CREATE")
    assert other.gateway is not None
    assert "GUILD_EMOJIS_UPDATE" not in other.gateway.names()
    # New sessions get the emoji in the guild.
    late = await guild_env.member("cat").connect()
    assert late.dispatches[0][2]["guilds"][0]["emojis"] == [plain]


async def test_emoji_images_are_public_and_cached_forever(guild_env: GuildEnv) -> None:
    created = await make(guild_env)
    async with aiohttp.ClientSession() as http:
        url = f"{guild_env.server.url}/cdn/emojis/{created['id']}.gif"
        async with http.get(url) as answer:
            assert answer.status == 200
            assert await answer.read() == GIF
            assert answer.headers["Content-Type"] == "image/gif"
            assert answer.headers["X-Content-Type-Options"] == "nosniff"
            assert answer.headers["Content-Security-Policy"] == "default-src 'none'; sandbox"
            assert answer.headers["Cross-Origin-Resource-Policy"] == "cross-origin"
            assert "immutable" in answer.headers["Cache-Control"]
            tag = answer.headers["ETag"]
        for ending, kind, frames in (
            ("png?size=16", "png", 1),
            ("jpg", "jpeg", 1),
            ("webp?size=20", "webp", 1),
            ("webp?animated=true", "webp", 3),
            ("gif?size=16", "gif", 3),
        ):
            async with http.get(
                f"{guild_env.server.url}/cdn/emojis/{created['id']}.{ending}"
            ) as answer:
                assert answer.headers["Content-Type"] == f"image/{kind}"
                image = decode_image(await answer.read())
                assert (image.format, getattr(image, "n_frames", 1)) == (kind.upper(), frames)
                assert image.width == (16 if "16" in ending else 24)
        for headers, status, body, span in (
            ({"If-None-Match": tag}, 304, b"", None),
            ({"If-None-Match": '"x"'}, 200, GIF, None),
            ({"Range": "bytes=1-3"}, 206, GIF[1:4], f"bytes 1-3/{len(GIF)}"),
            (
                {"Range": "bytes=-2"},
                206,
                GIF[-2:],
                f"bytes {len(GIF) - 2}-{len(GIF) - 1}/{len(GIF)}",
            ),
            (
                {"Range": "bytes=2-", "If-Range": tag},
                206,
                GIF[2:],
                f"bytes 2-{len(GIF) - 1}/{len(GIF)}",
            ),
            ({"Range": "bytes=2-", "If-Range": '"x"'}, 200, GIF, None),
            ({"Range": "bytes=90000-"}, 416, b"", f"bytes */{len(GIF)}"),
            ({"Range": "bytes=3-1"}, 200, GIF, None),
            ({"Range": "lines=1-2"}, 200, GIF, None),
        ):
            async with http.get(url, headers=headers) as answer:
                assert (answer.status, await answer.read()) == (status, body), headers
                assert answer.headers.get("Content-Range") == span
        async with http.head(url) as answer:
            assert (answer.status, answer.headers["Content-Length"]) == (200, str(len(GIF)))
        for wrong in ("5.png", f"{created['id']}.svg", f"{10**19 - 1}.png", "x.png"):
            async with http.get(f"{guild_env.server.url}/cdn/emojis/{wrong}") as answer:
                assert answer.status == 404


async def test_invalid_images_name_the_field(guild_env: GuildEnv) -> None:
    body = {"name": "x", "image": "data:text/html;base64,PGI+"}
    response = await guild_env.ann.post(f"/guilds/{guild_env.guild}/emojis", body)
    assert (response.status, response.code) == (400, 50035)
    assert list(response.body["errors"]) == ["name"]
    response = await guild_env.ann.post(f"/guilds/{guild_env.guild}/emojis", {**body, "name": "xy"})
    assert list(response.body["errors"]) == ["image"]
