"""Previews and crops of the images that phones, scanners and print shops produce."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from PIL import Image, ImageOps

from hearth.core.errors import ApiError
from hearth.core.messages.files.image_conversion import Crop
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import OutputImageType
from hearth.store.images.colors import DISPLAY_P3, profile_for
from hearth.store.images.pool import MAX_CONVERSIONS
from tests.support.contract.blobs import put, read
from tests.support.contract.images import Rig, png
from tests.support.samples.images import SECRET, decode_image, noise
from tests.support.samples.photos import COLORS, camera_exif, corner_colors, encode, heic, quadrants


@pytest.fixture
async def rig(tmp_path: Path) -> AsyncIterator[Rig]:
    rig = Rig(tmp_path)
    yield rig
    assert list(rig.drafts.iterdir()) == []
    for resource in (rig.pool, rig.blobs, rig.cache):
        await resource.close()


async def preview(rig: Rig, data: bytes, kind: OutputImageType = "webp") -> Image.Image:
    blob, _ = await rig.clean(data)
    key = await rig.pool.make_variant(blob.hash, kind, 64, animated=True)
    return decode_image(await read(rig.cache, key))


@pytest.mark.parametrize("kind", ["heic", "tiled heic", "avif"])
async def test_photos_are_upright_and_lose_their_location(rig: Rig, kind: str) -> None:
    image = quadrants(200, 120)
    for orientation in range(1, 9):
        exif = camera_exif(orientation)
        expected = ImageOps.exif_transpose(decode_image(encode(image, "PNG", exif=exif)))
        if kind == "avif":
            data = encode(image, "AVIF", exif=exif, xmp=SECRET, speed=10)
        else:
            data = heic(image, exif=exif, xmp=SECRET, tile_size=128 if "tiled" in kind else 0)
        assert SECRET in data
        blob, content = await rig.clean(data)
        assert SECRET not in await read(rig.blobs, blob.hash)
        assert (content.width, content.height) == expected.size, orientation
        assert corner_colors(await preview(rig, data)) == corner_colors(expected), orientation


async def test_a_burst_shows_its_primary_image(rig: Rig) -> None:
    black = Image.new("RGB", (64, 64))
    data = heic(black, save_all=True, append_images=[quadrants(64, 64)], primary_index=1)
    assert not (await rig.clean(data))[1].animated
    assert corner_colors(await preview(rig, data)) == [*COLORS]


async def test_colors_survive_every_mode(rig: Rig) -> None:
    image, gray = quadrants(128, 128), Image.new("I;16", (128, 128), 0x8000)
    for kind in ("webp", "png", "jpeg", "gif"):
        for data in (encode(gray, "PNG"), encode(gray, "PNG", exif=camera_exif(6)), heic(gray)):
            assert corner_colors(await preview(rig, data, kind)) == ["gray"] * 4
        for data in (
            encode(image.convert("CMYK"), "JPEG"),
            encode(image.quantize(), "PNG"),
            encode(image, "JPEG", icc_profile=b"damaged profile"),
        ):
            assert corner_colors(await preview(rig, data, kind)) == [*COLORS]


async def test_transparency_survives(rig: Rig) -> None:
    image = quadrants(128, 128).convert("RGBA")
    image.paste((0, 0, 0, 0), (0, 0, 64, 64))
    files = [encode(image, name) for name in ("PNG", "GIF", "WEBP", "AVIF")]
    files += [heic(image), encode(image.convert("RGB"), "PNG", transparency=(0, 0, 0))]
    for data in files:
        alpha = (await preview(rig, data)).getchannel("A")
        assert (alpha.getpixel((8, 8)), alpha.getpixel((56, 56))) == pytest.approx((0, 255), abs=2)


async def test_wide_gamut_is_kept_or_converted(rig: Rig) -> None:
    srgb_red_in_p3 = Image.new("RGB", (64, 64), (234, 51, 35))
    for data in (
        encode(srgb_red_in_p3, "JPEG", icc_profile=profile_for(DISPLAY_P3)),
        heic(srgb_red_in_p3, icc_profile=profile_for(DISPLAY_P3)),
        heic(srgb_red_in_p3, color_primaries=DISPLAY_P3, transfer_characteristics=13),
    ):
        assert (await preview(rig, data)).info["icc_profile"]
        converted = (await preview(rig, data, "gif")).convert("RGB")
        assert converted.getpixel((8, 8)) == pytest.approx((255, 0, 0), abs=10)


async def test_hdr_white_is_not_gray(rig: Rig) -> None:
    reference_white = Image.new("RGB", (64, 64), (148, 148, 148))
    data = heic(reference_white, color_primaries=9, transfer_characteristics=16)
    assert min((await preview(rig, data)).tobytes()) > 210


async def test_a_noisy_preview_fits_its_limit(rig: Rig) -> None:
    blob = await put(rig.blobs, noise(512, 384))
    key = await rig.pool.make_preview(blob, "webp", 512, animated=True, max_bytes=40_000)
    assert key is not None
    assert 15_000 < len(await read(rig.cache, key)) <= 40_000


async def test_a_cropped_animation_keeps_frames_and_timing(rig: Rig) -> None:
    image = quadrants(200, 100)
    data = encode(image, "GIF", append_images=[image.rotate(180)], duration=[50, 300], loop=0)
    beyond_the_edge = Crop(x=0.9, y=0, width=0.5, height=1)
    for kind in ("gif", "webp"):
        result = decode_image(
            await rig.pool.convert(data, kind, 64, max_bytes=9999, crop=beyond_the_edge)
        )
        assert result.size == (64, 64)
        assert corner_colors(result) == ["green", "green", "gray", "gray"]
        result.seek(1)
        assert corner_colors(result) == ["blue", "blue", "red", "red"]
        assert result.info["duration"] == 300


async def test_waiting_conversions_are_bounded(rig: Rig) -> None:
    async def convert() -> bytes:
        return await rig.pool.convert(noise(8, 8), "webp", 16, max_bytes=9999, crop=None)

    burst = [convert() for _ in range(MAX_CONVERSIONS + 1)]
    results = await asyncio.gather(*burst, return_exceptions=True)
    assert [type(result) for result in results] == [bytes] * MAX_CONVERSIONS + [ApiError]
    assert decode_image(await convert()).size == (8, 8)


async def test_bad_images_name_the_cause(rig: Rig) -> None:
    causes = {heic(quadrants(256, 256))[:-60]: "damaged", png(30_000, 30_000, b""): "too large"}
    for data, cause in causes.items():
        blob = await put(rig.blobs, data)
        for _ in ("decoded", "remembered"):
            with pytest.raises(InvalidImageError) as error:
                await rig.pool.make_variant(blob, "webp", 64, animated=False)
            assert error.value.cause == cause
