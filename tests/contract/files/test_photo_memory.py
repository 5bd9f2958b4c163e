"""Large photos are decoded in bounded memory, and look the same as when decoded whole."""

import os
import random
import re
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from PIL import Image, ImageChops, ImageOps

from hearth.core.messages.files.image_conversion import Crop
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.store.images.downscale import decode_photo
from hearth.store.images.heic_tiles import iter_strips
from tests.support.contract.blobs import put, read
from tests.support.contract.images import Rig
from tests.support.samples.images import SECRET, decode_image, noise
from tests.support.samples.photos import camera_exif, corner_colors, encode, heic, quadrants

pytestmark = pytest.mark.slow


@pytest.fixture
async def rig(tmp_path: Path) -> AsyncIterator[Rig]:
    rig = Rig(tmp_path)
    yield rig
    for resource in (rig.pool, rig.blobs, rig.cache):
        await resource.close()


def peak_bytes(rig: Rig) -> int:
    (worker,) = rig.idle_workers
    status = Path(f"/proc/{worker.pid}/status").read_text()
    return int(re.findall(r"VmHWM:\s+(\d+)", status)[0]) * 1024


def blotches(width: int, height: int) -> Image.Image:
    return Image.frombytes("RGB", (8, 8), random.Random(1).randbytes(192)).resize((width, height))


def max_difference(one: Image.Image, other: Image.Image) -> int:
    assert one.size == other.size
    return max(ImageChops.difference(one, other).tobytes())


@pytest.mark.parametrize("kind", ["jpeg", "heic"])
async def test_a_photo_is_never_in_memory_at_full_size(rig: Rig, kind: str) -> None:
    def photo(width: int, height: int) -> bytes:
        image, exif = quadrants(width, height), camera_exif(6)
        if kind == "heic":
            return heic(image, exif=exif, tile_size=512)
        return encode(image, "JPEG", exif=exif)

    await rig.clean(photo(64, 64))
    before = peak_bytes(rig)
    data = photo(4400, 3300)
    blob, info = await rig.clean(data)
    key = await rig.pool.make_variant(blob.hash, "webp", 512, animated=False)
    top_half = Crop(x=0, y=0, width=1, height=0.5)
    cropped = await rig.pool.convert(data, "png", 64, max_bytes=99_999, crop=top_half)
    assert peak_bytes(rig) - before < 4400 * 3300 * 4

    assert (info.width, info.height) == (3300, 4400)
    stored = await read(rig.blobs, blob.hash)
    assert SECRET not in stored
    preview = decode_image(await read(rig.cache, key))
    assert preview.size == (384, 512)
    for image in (preview, ImageOps.exif_transpose(decode_image(stored))):
        assert corner_colors(image) == ["blue", "red", "gray", "green"]
    assert corner_colors(decode_image(cropped)) == ["blue", "red"] * 2


@pytest.mark.parametrize("size", [(150, 100), (128, 100), (150, 64)])
@pytest.mark.parametrize("orientation", range(1, 9))
def test_tiles_match_the_whole_image(
    tmp_path: Path, size: tuple[int, int], orientation: int
) -> None:
    file = tmp_path / "photo.heic"
    file.write_bytes(heic(blotches(*size), exif=camera_exif(orientation), tile_size=64))
    whole, top = decode_image(file.read_bytes()), 0
    for strip in iter_strips(str(file), whole.size):
        assert max_difference(strip, whole.crop((0, top, whole.width, top + strip.height))) < 20
        top += strip.height
    assert top == whole.height


def test_resizing_leaves_no_seams(tmp_path: Path) -> None:
    file = tmp_path / "photo.jpg"
    # Low contrast avoids clipping, which depends on the axis that Pillow resamples first.
    decode_image(noise(400, 600)).convert("RGB").point(lambda level: 64 + level // 2).save(file)
    whole = decode_image(file.read_bytes()).resize((300, 450))
    assert max_difference(decode_photo(Image.open(file), str(file), 450), whole) <= 2


async def test_a_truncated_tile_is_reported_as_damage(rig: Rig) -> None:
    blob = await put(rig.blobs, heic(blotches(128, 128), tile_size=64)[:-200])
    with pytest.raises(InvalidImageError, match="damaged"):
        await rig.pool.make_variant(blob, "webp", 64, animated=False)


async def test_workers_yield_a_single_core(rig: Rig) -> None:
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(cores)})
    try:
        await rig.clean(noise(8, 8))
    finally:
        os.sched_setaffinity(0, cores)
    assert os.getpriority(os.PRIO_PROCESS, rig.idle_workers[0].pid) == min(19, os.nice(0) + 5)
