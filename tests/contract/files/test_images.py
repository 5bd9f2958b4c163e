"""The processes that read images: cleaning, rejections, limits, variants and their cache."""

import asyncio
import json
import os
import signal
import subprocess
import sys
from collections.abc import AsyncIterator
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest
from PIL import Image, ImageChops, ImageOps, ImageSequence, ImageStat

from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.media_headers import MediaInfo
from hearth.store.files.disk import DiskBlobStore
from hearth.store.images import processes
from hearth.store.images.pool import ImagePool
from tests.support.contract.blobs import FakeWallClock, pieces, put, read
from tests.support.contract.images import Rig, png
from tests.support.file_damage import damage_file
from tests.support.samples import audio_video
from tests.support.samples.images import (
    SECRET,
    animation,
    decode_image,
    noise,
    phone_photo,
    photograph,
    still,
    truncated_phone_photo,
)
from tests.support.samples.photos import camera_exif, encode, quadrants

pytestmark = pytest.mark.slow


@pytest.fixture
async def rig(tmp_path: Path) -> AsyncIterator[Rig]:
    created = Rig(tmp_path)
    yield created
    assert list(created.drafts.iterdir()) == []
    await created.pool.close()
    await created.blobs.close()
    await created.cache.close()


@pytest.mark.parametrize("kind", ["png", "jpeg", "gif", "webp"])
async def test_images_without_metadata_stay_unchanged(rig: Rig, kind: str) -> None:
    hash = await put(rig.blobs, still(kind))
    blob, found = await rig.clean(still(kind))
    assert blob.hash == hash
    sides = (found.width, found.height, found.animated)
    assert (found.content_type, *sides) == (f"image/{kind}", 40, 20, False)
    assert len(found.placeholder) > 20


@pytest.mark.parametrize(
    ("kind", "options"),
    [
        ("jpeg", {"quality": 60}),
        ("png", {"optimize": True}),
        ("webp", {"quality": 40}),
        ("webp", {"quality": 95}),
        ("webp", {"lossless": True}),
    ],
)
async def test_images_are_upright_no_larger_and_without_metadata(
    rig: Rig, kind: str, options: dict[str, Any]
) -> None:
    scene = Image.blend(quadrants(200, 120), Image.effect_noise((200, 120), 60).convert("RGB"), 0.1)
    for orientation in range(1, 9):
        sent = encode(scene, kind, exif=camera_exif(orientation), **options)
        expected = ImageOps.exif_transpose(decode_image(sent))
        blob, found = await rig.clean(sent)
        data = await read(rig.blobs, blob.hash)
        assert SECRET not in data
        assert len(data) <= len(sent)
        shown = decode_image(data)
        if kind != "webp":  # Browsers ignore its tag.
            shown = ImageOps.exif_transpose(shown)
        assert shown.size == (found.width, found.height) == expected.size
        key = await rig.pool.make_variant(blob.hash, "webp", 200, animated=False)
        for image in shown, decode_image(await read(rig.cache, key)):
            assert max(ImageStat.Stat(ImageChops.difference(image, expected)).mean) < 10


@pytest.mark.parametrize("limit", ["--cpu=86400", f"--fsize={1 << 20}", f"--as={1 << 30}"])
def test_a_worker_stays_within_inherited_limits(tmp_path: Path, limit: str) -> None:
    (tmp_path / "in").write_bytes(photograph())
    request = {"do": "clean", "file": str(tmp_path / "in"), "into": str(tmp_path / "out")}
    worker = sys.executable, "-m", "hearth.store.images.worker", str(os.getpid())
    output = subprocess.check_output(
        ["prlimit", limit, *worker], input=json.dumps(request).encode()
    )
    assert json.loads(output)["width"] == 40


@pytest.mark.parametrize("kind", ["gif", "webp"])
async def test_animations_are_recognised(rig: Rig, kind: str) -> None:
    blob, found = await rig.clean(animation(kind))
    assert found.animated
    assert decode_image(await read(rig.blobs, blob.hash)).n_frames == 3


BAD = {
    "no picture": (b"<svg onload=alert(1)>", "This is not a PNG"),
    "a header alone": (b"GIF89a\x10\0\x10\0\xf0\0\0", "damaged"),
    "a PNG cut short": (still("png")[:-30], "damaged"),
    "a JPEG without a scan": (still("jpeg")[:300], "damaged"),
    "too many pixels": (png(30_000, 30_000, b""), "more than 64 million pixels"),
    "a bomb": (png(7_000, 7_000, b""), "damaged"),
    "a huge GIF": (animation("gif").replace(b"\x18\0\x10\0", b"\xff\xff\xff\xff"), "64 million"),
    "an empty HEIC": (b"\0\0\0\x10ftypheic\0\0\0\0", "damaged"),
}


@pytest.mark.parametrize("name", BAD)
async def test_damaged_images_are_rejected(rig: Rig, name: str) -> None:
    data, why = BAD[name]
    hash = await put(rig.blobs, data)
    with pytest.raises(InvalidImageError, match=why):
        await rig.clean(data)
    with pytest.raises(InvalidImageError):
        await rig.pool.make_variant(hash, "png", 16, animated=False)
    if name != "no picture":
        assert (await rig.pool.store(pieces(data), len(data)))[0].size <= len(data) + 2
    # The process is ready for the next image.
    assert (await rig.clean(still()))[1].width == 40


async def test_phone_photos_are_upright_and_not_animated(rig: Rig) -> None:
    for turned in range(1, 9):
        photo = phone_photo(turned)
        for data in (
            photo,
            truncated_phone_photo(photo),
            photo[: len(truncated_phone_photo(photo)) - 2],
        ):
            blob, found = await rig.clean(data)
            sides = (400, 300) if turned < 5 else (300, 400)
            assert (found.width, found.height, found.animated) == (*sides, False)
            image = decode_image(await read(rig.blobs, blob.hash))
            upright = ImageOps.exif_transpose(image)
            assert (image.format, upright.size, dict(upright.getexif())) == ("JPEG", sides, {})


@pytest.mark.parametrize("turned", [1, 6])
async def test_photos_of_108_million_pixels_have_a_preview(rig: Rig, turned: int) -> None:
    exif = Image.Exif()
    exif[0x0112] = turned
    exif[0x013B] = SECRET.decode()
    out = BytesIO()
    Image.new("L", (12_000, 9_000), 200).save(out, "jpeg", exif=exif)
    blob, found = await rig.clean(out.getvalue())
    upright = (12_000, 9_000) if turned == 1 else (9_000, 12_000)
    assert (found.width, found.height) == upright
    assert SECRET not in await read(rig.blobs, blob.hash)
    key = await rig.pool.make_variant(blob.hash, "webp", 120, animated=False)
    assert decode_image(await read(rig.cache, key)).size == tuple(side // 100 for side in upright)


async def test_an_animated_avif_keeps_its_timing_and_later_transparency(rig: Rig) -> None:
    frames = [Image.new("RGBA", (32, 32), color) for color in ("red", "blue", (0, 0, 0, 0))]
    file = BytesIO()
    frames[0].save(file, "WEBP", save_all=True, append_images=frames[1:], duration=[50, 200, 80])
    blob, _ = await rig.clean(file.getvalue())
    key = await rig.pool.make_variant(blob.hash, "avif", 32, animated=True)
    found = []
    for frame in ImageSequence.Iterator(decode_image(await read(rig.cache, key))):
        pixel = frame.convert("RGBA").getpixel((16, 16))
        found.append((frame.info["duration"], pixel[3] > 128))
    assert found == [(50, True), (200, True), (80, False)]


async def test_avif_is_read_and_shown_in_other_formats(rig: Rig) -> None:
    blob, found = await rig.clean(photograph("avif"))
    sides = (found.width, found.height, found.animated)
    assert (found.content_type, *sides) == ("image/avif", 40, 20, False)
    assert SECRET not in await read(rig.blobs, blob.hash)
    key = await rig.pool.make_variant(blob.hash, "png", 20, animated=False)
    assert decode_image(await read(rig.cache, key)).size == (20, 10)
    blob, found = await rig.clean(animation("avif"))
    assert found.animated
    key = await rig.pool.make_variant(blob.hash, "gif", 20, animated=True)
    assert decode_image(await read(rig.cache, key)).n_frames == 3


@pytest.mark.parametrize(
    ("data", "media"),
    [
        (audio_video.wav(1.5), MediaInfo(content_type="audio/wav", duration_ms=1500)),
        (audio_video.mp3(100), MediaInfo(content_type="audio/mpeg", duration_ms=2612)),
        (audio_video.flac(), MediaInfo(content_type="audio/flac", duration_ms=1500)),
        (audio_video.opus(), MediaInfo(content_type="audio/ogg", duration_ms=1500)),
        (
            audio_video.mp4(),
            MediaInfo(content_type="video/mp4", duration_ms=2500, width=640, height=360),
        ),
        (
            audio_video.webm(),
            MediaInfo(content_type="video/webm", duration_ms=3250, width=320, height=240),
        ),
        (b"ID3 is what this text begins with", None),
        (b"fLaC", None),
        (b"\xff\xfb", None),
        (audio_video.mp4()[:60], None),
        (b"", None),
    ],
)
async def test_the_length_of_audio_and_video_is_read(
    rig: Rig, data: bytes, media: MediaInfo | None
) -> None:
    assert await rig.pool.probe(await put(rig.blobs, data)) == media
    assert len(rig.idle_workers) == 1, "nothing broken ends a worker"


async def test_audio_that_takes_too_long_to_read_has_no_length(
    rig: Rig, monkeypatch: pytest.MonkeyPatch
) -> None:
    hash = await put(rig.blobs, audio_video.wav())
    monkeypatch.setattr(processes, "REQUEST_TIMEOUT_S", 0.0)
    assert await rig.pool.probe(hash) is None


async def test_missing_blobs_are_rejected(rig: Rig) -> None:
    with pytest.raises(BlobNotFoundError):
        await rig.pool.make_variant(bytes(32), "png", 16, animated=False)


async def test_a_crashed_process_affects_only_one_image(
    rig: Rig, monkeypatch: pytest.MonkeyPatch
) -> None:
    await rig.clean(still())
    rig.idle_workers[0].kill()
    await rig.idle_workers[0].wait()
    assert (await rig.clean(still()))[1].width == 40  # It was idle, so no image is to blame.
    rig.idle_workers[0].stdout.feed_data(b"cut off\n")
    with pytest.raises(InvalidImageError, match="memory or time"):
        await rig.clean(still())
    assert (await rig.clean(still()))[1].width == 40
    monkeypatch.setattr(processes, "REQUEST_TIMEOUT_S", 0.0)
    os.kill(rig.idle_workers[0].pid, signal.SIGSTOP)  # Otherwise, it could beat even this timeout.
    with pytest.raises(InvalidImageError, match="memory or time"):
        await rig.clean(still())


async def test_memory_and_time_are_limited(rig: Rig) -> None:
    data = still()
    await rig.clean(data)
    limits = Path(f"/proc/{rig.idle_workers[0].pid}/limits").read_text()  # noqa: ASYNC240
    found = {line[:26].strip(): line[26:46].strip() for line in limits.splitlines()}
    assert int(found["Max address space"]) == (1536 << 20) + len(data)
    assert int(found["Max file size"]) == (256 << 20) + len(data)
    assert int(found["Max cpu time"]) <= 30


@pytest.mark.parametrize("source", ["png", "jpeg", "gif", "webp"])
async def test_every_format_converts_to_every_other(rig: Rig, source: str) -> None:
    for kind in ["png", "jpeg", "gif", "webp"]:
        hash = await put(rig.blobs, still(source, 400, 200))
        key = await rig.pool.make_variant(hash, kind, 64, animated=True)  # type: ignore[arg-type]
        image = decode_image(await read(rig.cache, key))
        assert (image.format, image.size) == (kind.upper(), (64, 32))
        assert await rig.pool.make_variant(hash, kind, 64, animated=True) == key  # type: ignore[arg-type]
        larger = await rig.pool.make_variant(hash, kind, 512, animated=True)  # type: ignore[arg-type]
        assert decode_image(await read(rig.cache, larger)).size == (400, 200), (
            "nothing is made larger"
        )


async def test_variants_are_animated_if_the_format_allows(rig: Rig) -> None:
    hash = await put(rig.blobs, animation("gif", 3, 40, 40))
    for kind, wish, frames in (
        ("gif", True, 3),
        ("webp", True, 3),
        ("webp", False, 1),
        ("png", True, 1),
        ("jpeg", True, 1),
    ):
        key = await rig.pool.make_variant(hash, kind, 16, animated=wish)  # type: ignore[arg-type]
        image = decode_image(await read(rig.cache, key))
        assert (getattr(image, "n_frames", 1), image.size) == (frames, (16, 16))


async def test_simultaneous_requests_create_one_variant(rig: Rig) -> None:
    hash = await put(rig.blobs, still("png", 400, 200))
    wanted = [rig.pool.make_variant(hash, "webp", 32, animated=False) for _ in range(10)]
    assert len(set(await asyncio.gather(*wanted))) == 1
    assert len(rig.idle_workers) == 1


async def test_a_damaged_variant_is_made_again(rig: Rig, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hearth.store.images.pool.VERIFY_INTERVAL_S", 0)
    hash = await put(rig.blobs, still("png", 400, 200))
    key = await rig.pool.make_variant(hash, "webp", 32, animated=False)
    intact = await read(rig.cache, key)
    for kind in ("blank", "noise", "flip", "truncate", "delete"):
        damage_file(Path(await rig.cache.local_path(key)), kind)
        await rig.pool.make_variant(hash, "webp", 32, animated=False)
        assert await read(rig.cache, key) == intact, kind
    await rig.blobs.delete(hash, float("inf"))
    assert await rig.pool.make_variant(hash, "webp", 32, animated=False) == key, "it is cached"


async def test_the_cache_is_limited(tmp_path: Path) -> None:
    wall = FakeWallClock()
    blobs = DiskBlobStore(tmp_path / "blobs", wall=wall)
    cache = DiskBlobStore(tmp_path / "cache", wall=wall)
    pool = ImagePool(blobs, cache, tmp_path / "drafts", cache_bytes=300_000)
    created: list[bytes] = []
    try:
        hash = await put(blobs, noise(400, 200))
        for size in (64, 128, 256, 64, 512):
            wall.seconds += 1
            created.append(await pool.make_variant(hash, "png", size, animated=False))
        sizes = [await cache.size(key) for key in created]
        assert sizes[0] is not None, "it was asked for again"
        assert (sizes[1], sizes[2]) == (None, None)
        assert sizes[4] is not None
        left = {key: size or 0 for key, size in zip(created, sizes, strict=True)}
        assert 0 < sum(left.values()) <= 300_000
        # A variant that was removed from the cache is created again.
        assert await cache.size(await pool.make_variant(hash, "png", 128, animated=False))
    finally:
        await pool.close()
        await blobs.close()
        await cache.close()


async def test_idle_workers_end(rig: Rig) -> None:
    await rig.clean(still())
    worker = rig.idle_workers[0]
    assert worker.returncode is None
    rig.pool._workers._stop_idle()
    assert await asyncio.wait_for(worker.wait(), 10) == 0
