"""Files over HTTP: multipart uploads, URLs, headers, range requests and rejections."""

import os
from collections.abc import AsyncIterator

import aiohttp
import pytest
from PIL.ImageOps import exif_transpose

from hearth.core.messages.files.attachments import sign_attachment_path
from hearth.store.secret_key import load_secret_key
from tests.support.integration.attachments import form, send, sent
from tests.support.integration.guilds import GuildEnv
from tests.support.samples import audio_video
from tests.support.samples.images import SECRET, animation, decode_image, photograph, still


@pytest.fixture
async def http() -> AsyncIterator[aiohttp.ClientSession]:
    async with aiohttp.ClientSession() as created:
        yield created


async def test_files_arrive_unchanged(guild_env: GuildEnv, http: aiohttp.ClientSession) -> None:
    await guild_env.ann.connect()
    noise = os.urandom(3_000_000)
    payload = {"content": "two", "attachments": [{"id": 4, "description": "noise"}]}
    response = await send(
        guild_env, guild_env.bob, payload, n4=("n.bin", noise), n9=("t.txt", b"hi")
    )
    files = response.body["attachments"]
    assert [(file["filename"], file["size"]) for file in files] == [
        ("n.bin", 3_000_000),
        ("t.txt", 2),
    ]
    event = await guild_env.ann.event("MESSAGE_CREATE")
    assert event["attachments"] == files
    assert files[0]["description"] == "noise"
    assert all(file["url"].startswith(f"{guild_env.server.url}/cdn/attachments/") for file in files)
    async with http.get(files[0]["url"]) as got:
        assert await got.read() == noise
        assert got.headers["Content-Disposition"] == 'attachment; filename="n.bin"'
    async with http.get(files[0]["url"], headers={"Range": "bytes=1000000-1999999"}) as got:
        assert (got.status, await got.read()) == (206, noise[1_000_000:2_000_000])
        assert got.headers["Content-Range"] == "bytes 1000000-1999999/3000000"
    async with http.get(files[1]["proxy_url"]) as got:
        assert (await got.read(), got.headers["Content-Type"]) == (
            b"hi",
            "text/plain; charset=utf-8",
        )


@pytest.mark.parametrize(
    ("filename", "data", "kind", "how"),
    [
        ("x.html", b"<script>alert(1)</script>", "text/html", "attachment"),
        ("x.svg", b"<svg onload='alert(1)'/>", "image/svg+xml", "attachment"),
        ("x.png", b"<script>alert(1)</script>", "application/octet-stream", "attachment"),
        ("x.html", still(), "image/png", "inline"),
        ("x", b"?", "application/octet-stream", "attachment"),
        ("x.mp4", b"?", "video/mp4", "inline"),
        ("x.js", b"?", "text/javascript", "attachment"),
    ],
)
async def test_no_file_runs_as_a_web_page(
    guild_env: GuildEnv,
    http: aiohttp.ClientSession,
    filename: str,
    data: bytes,
    kind: str,
    how: str,
) -> None:
    (file,) = await sent(guild_env, n0=(filename, data))
    async with http.get(file["url"]) as got:
        assert (got.status, await got.read()) == (200, data)
        assert got.headers["Content-Type"] in (kind, "text/html")
        assert got.headers["Content-Disposition"].startswith(f"{how}; ")
        assert got.headers["X-Content-Type-Options"] == "nosniff"
        assert got.headers["Content-Security-Policy"] == "default-src 'none'; sandbox"
        assert got.headers["Cross-Origin-Resource-Policy"] == "cross-origin"


async def test_only_a_pdf_opens_on_request_and_stays_sandboxed(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    script = b"<script>alert(1)</script>"
    pdf, page = await sent(guild_env, n0=("a.pdf", script), n1=("a.html", script))
    for file, query, disposition in (
        (pdf, "&inline=true", "inline"),
        (pdf, "", "attachment"),
        (pdf, "&inline=true&download=true", "attachment"),
        (page, "&inline=true", "attachment"),
    ):
        async with http.get(file["url"] + query) as got:
            assert got.content_type == file["content_type"]
            assert got.headers["Content-Disposition"].startswith(f"{disposition}; ")
            assert got.headers["X-Content-Type-Options"] == "nosniff"
            assert got.headers["Content-Security-Policy"] == "default-src 'none'; sandbox"


async def test_images_have_size_and_preview_but_no_metadata(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    files = await sent(guild_env, n0=("p.jpg", photograph("jpeg", 6)), n1=("m.gif", animation()))
    assert [(f["width"], f["height"]) for f in files] == [(20, 40), (24, 16)]
    assert all(f["placeholder"] and f["placeholder_version"] == 1 for f in files)
    async with http.get(files[0]["url"]) as got:
        data = await got.read()
        assert SECRET not in data
        assert len(data) == files[0]["size"]
        assert exif_transpose(decode_image(data)).size == (20, 40)
    async with http.get(f"{files[1]['proxy_url']}&format=webp&width=16&height=11") as got:
        image = decode_image(await got.read())
        assert (got.content_type, image.format, image.width) == ("image/webp", "WEBP", 16)


@pytest.mark.parametrize("wrong", [b'name="\xff"', b'name="files[0]"; filename="\xff\xfe.txt"'])
async def test_file_names_that_are_not_utf8_are_rejected(guild_env: GuildEnv, wrong: bytes) -> None:
    data = b"--x\r\nContent-Disposition: form-data; " + wrong + b"\r\n\r\nhello\r\n--x--\r\n"
    headers = {"Content-Type": "multipart/form-data; boundary=x"}
    path = f"/channels/{guild_env.channel}/messages"
    response = await guild_env.bob.call("POST", path, data=data, headers=headers)
    assert (response.status, response.code) == (400, 50035)


async def test_audio_and_video_have_a_duration(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    files = await sent(
        guild_env,
        n0=("a.bin", audio_video.wav(1.5)),
        n1=("b.mp4", audio_video.mp4()),
        n2=("c.webm", audio_video.webm(0, 0)),
        n3=("d.mp3", b"ID3, but none"),
        n4=("SPOILER_e.gif", animation()),
    )
    received = [
        [f.get(name) for name in ("content_type", "duration_secs", "width", "height", "flags")]
        for f in files
    ]
    assert received == [
        ["audio/wav", 1.5, None, None, None],
        ["video/mp4", 2.5, 640, 360, None],
        ["audio/webm", 3.25, None, None, None],
        ["audio/mpeg", None, None, None, None],
        ["image/gif", None, 24, 16, 1 << 5 | 1 << 3],
    ]
    async with http.get(files[1]["url"], headers={"Range": "bytes=0-7"}) as got:
        assert (got.status, got.content_type) == (206, "video/mp4")
    wish = {"files": [{"filename": "v.webm", "file_size": 1 << 20}]}
    (place,) = (await guild_env.bob.post(f"/channels/{guild_env.channel}/attachments", wish)).body[
        "attachments"
    ]
    async with http.put(place["upload_url"], data=audio_video.webm()) as got:
        assert got.status == 200
    named = [{"id": 0, "filename": "v.webm", "uploaded_filename": place["upload_filename"]}]
    response = await guild_env.bob.post(
        f"/channels/{guild_env.channel}/messages", {"attachments": named}
    )
    (file,) = response.body["attachments"]
    assert (file["duration_secs"], file["width"], file["height"]) == (3.25, 320, 240)


async def test_downloads_keep_the_original_name(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    names = ["Отчёт за май.pdf", "报告_最终.docx", "a.txt"]
    files = await sent(guild_env, **{f"n{i}": (name, b"text") for i, name in enumerate(names)})
    assert [file.get("title", file["filename"]) for file in files] == names
    for name, file in zip(names, files, strict=True):
        async with http.get(file["url"]) as got:
            assert got.status == 200
            assert got.content_disposition is not None
            assert got.content_disposition.filename == name


@pytest.mark.parametrize("data", [still()[:60], photograph()[:200], b"\xff\xd8\xff"])
async def test_damaged_images_are_sent_as_plain_files(
    guild_env: GuildEnv, http: aiohttp.ClientSession, data: bytes
) -> None:
    (file,) = await sent(guild_env, n3=("p.png", data))
    assert "width" not in file
    for url in (file["url"], f"{file['proxy_url']}&width=64"):
        async with http.get(url) as got:
            assert got.status == 200
            assert (await got.read())[:3] == data[:3]


async def test_file_urls_are_signed_and_expire(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    (file,) = await sent(guild_env, n0=("a.txt", b"hello"))
    url = file["url"]
    bare, _, query = url.partition("?")
    result = dict(part.split("=") for part in query.split("&"))
    later = f"{int(result['ex'], 16) + 1:x}"
    key, next_year_s = load_secret_key(guild_env.server.data), int(result["is"], 16) + 365 * 86_400
    path = sign_attachment_path(key, next_year_s, int(guild_env.channel), int(file["id"]), "a.txt")
    for wrong in (
        bare,
        f"{bare}?{path.partition('?')[2]}",
        url[:-1] + ("0" if url[-1] != "0" else "1"),
        url.replace(result["ex"], later),
        url.replace("a.txt", "b.txt"),
        url.replace(file["id"], str(int(file["id"]) + 1)),
        url.replace(f"/{guild_env.channel}/", "/5/"),
        f"{bare}?ex=x&is=y&hm=z",
    ):
        async with http.get(wrong) as got:
            assert got.status == 404, wrong
    response = await guild_env.bob.post("/attachments/refresh-urls", {"attachment_urls": [bare]})
    (fresh,) = response.body["refreshed_urls"]
    async with http.get(fresh["refreshed"]) as got:
        assert await got.read() == b"hello"
    stranger = guild_env.create_user("eve")
    response = await stranger.post("/attachments/refresh-urls", {"attachment_urls": [url]})
    assert response.body["refreshed_urls"] == [{"original": url, "refreshed": None}]


async def test_deleting_a_message_deletes_its_files(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    response = await send(guild_env, guild_env.bob, n0=("a.txt", b"hello"))
    path = f"/channels/{guild_env.channel}/messages/{response.body['id']}"
    edit = await guild_env.bob.call(
        "PATCH", path, data=form({"attachments": []}, n0=("b.txt", b"new"))
    )
    assert [attachment["filename"] for attachment in edit.body["attachments"]] == ["b.txt"]
    urls = [response.body["attachments"][0]["url"], edit.body["attachments"][0]["url"]]
    await guild_env.bob.delete(path)
    for url in urls:
        while True:  # This takes a few seconds. The timeout of the test limits the loop.
            async with http.get(url) as got:
                if got.status == 404:
                    break


async def test_rejected_uploads_are_not_stored(guild_env: GuildEnv) -> None:
    blobs = guild_env.server.data / "blobs"
    stranger = guild_env.create_user("eve")
    before = sorted(blobs.rglob("*"))
    response = await send(guild_env, stranger, n0=("n.bin", os.urandom(100_000)))
    assert (response.status, response.code) == (403, 50001)
    hide = {"type": 0, "deny": str(1 << 15)}
    await guild_env.ann.put(f"/channels/{guild_env.channel}/permissions/{guild_env.guild}", hide)
    response = await send(guild_env, guild_env.bob, n0=("n.bin", os.urandom(100_000)))
    assert (response.status, response.code) == (403, 50013)
    assert sorted(blobs.rglob("*")) == before
    assert (await send(guild_env, guild_env.bob, {"content": "no file"})).status == 200


async def test_files_in_a_dm_are_visible_only_to_its_participants(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    dm = (
        await guild_env.ann.post("/users/@me/channels", {"recipient_id": str(guild_env.bob.id)})
    ).body
    path = f"/channels/{dm['id']}"
    response = await guild_env.ann.call(
        "POST", f"{path}/messages", data=form(n0=("a.txt", b"hello"))
    )
    assert response.status == 200, response.body
    (shown,) = (await guild_env.bob.get(f"{path}/messages")).body
    (file,) = shown["attachments"]
    async with http.get(file["url"]) as got:
        assert await got.read() == b"hello"
    request = {"attachment_urls": [file["url"]]}
    seen = [
        await who.post("/attachments/refresh-urls", request)
        for who in (guild_env.bob, guild_env.create_user("eve"))
    ]
    assert [bool(item.body["refreshed_urls"][0]["refreshed"]) for item in seen] == [True, False]


async def test_a_message_has_up_to_ten_files(guild_env: GuildEnv) -> None:
    files = {f"n{i}": (f"{i}.txt", b"x") for i in range(11)}
    response = await send(guild_env, guild_env.bob, **files)
    assert (response.status, response.code) == (400, 50035)
    assert len(await sent(guild_env, **dict(list(files.items())[:10]))) == 10


async def test_files_can_be_uploaded_before_their_message(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    path = f"/channels/{guild_env.channel}/attachments"
    wish = {"files": [{"id": "1", "filename": "p.png", "file_size": 5000}]}
    (place,) = (await guild_env.bob.post(path, wish)).body["attachments"]
    async with http.put(place["upload_url"], data=still()) as got:
        assert got.status == 200
    async with http.put(place["upload_url"] + "x", data=still()) as got:
        assert got.status == 404
    name = place["upload_filename"]
    attachment = {"id": "0", "filename": "p.png", "uploaded_filename": name}
    shown = await guild_env.say(guild_env.bob, "", attachments=[attachment])
    (file,) = shown["attachments"]
    assert (file["filename"], file["width"]) == ("p.png", 40)
    async with http.get(file["url"]) as got:
        assert await got.read() == still()
    assert (await guild_env.bob.delete(f"/attachments/{name}")).status == 404


async def test_confirmed_files_survive_a_crash(
    guild_env: GuildEnv, http: aiohttp.ClientSession
) -> None:
    noise = os.urandom(500_000)
    response = await send(guild_env, guild_env.bob, n0=("n.bin", noise))
    guild_env.server.kill()
    guild_env.server.start()
    path = f"/channels/{guild_env.channel}/messages/{response.body['id']}"
    (file,) = (await guild_env.ann.get(path)).body["attachments"]
    async with http.get(file["url"]) as got:
        assert await got.read() == noise
    assert list((guild_env.server.data / "blobs" / "tmp").iterdir()) == []
