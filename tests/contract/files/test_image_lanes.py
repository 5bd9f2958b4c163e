"""Quick image work passes slow work, and a preview is worth its bytes."""

import asyncio
import random
import re
from contextlib import AsyncExitStack
from io import BytesIO
from pathlib import Path

import pytest
from PIL import Image, ImageSequence

from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.store.images import lanes, pool, worker
from hearth.util.fair_queue import on_behalf_of
from tests.support.contract.blobs import put, read
from tests.support.contract.images import Rig
from tests.support.samples.images import animation, decode_image, noise, still
from tests.support.samples.photos import encode, quadrants

pytestmark = pytest.mark.slow


@pytest.fixture
async def rig(tmp_path):
    created = Rig(tmp_path)
    yield created
    for resource in (created.pool, created.blobs, created.cache):
        await resource.close()


def film(frames, side=200):
    """Return a GIF in which every pixel changes, as in a video."""
    rng = random.Random(1)
    images = [Image.frombytes("L", (side, side), rng.randbytes(side**2)) for _ in range(frames)]
    durations = [20 + 10 * (number % 5) for number in range(frames)]
    return encode(images[0], "GIF", append_images=images[1:], duration=durations, loop=3)


def recording(frames, side=400):
    """Return a GIF in which only a small box moves."""
    images = [Image.new("L", (side, side), "white") for _ in range(frames)]
    for number, image in enumerate(images):
        image.paste(0, (number, number, number + 9, number + 9))
    return encode(images[0], "GIF", append_images=images[1:], duration=50, loop=0)


async def preview_of(rig, data, size=128, *, animated=True):
    blob = await put(rig.blobs, data)
    key = await rig.pool.make_preview(blob, "webp", size, animated=animated, max_bytes=160_000)
    return None if key is None else await read(rig.cache, key)


@pytest.mark.parametrize(
    ("lane", "sample"),
    [
        ("long", lambda: film(10)),
        ("long", lambda: recording(2, side=2100)),
        ("large", lambda: encode(quadrants(2200, 2000), "PNG")),
    ],
)
async def test_slow_work_waits_in_its_lane_while_a_photo_passes(rig, lane, sample):
    queue = rig.pool._workers._lanes[lane]
    async with AsyncExitStack() as occupied:
        await occupied.enter_async_context(queue.turn())
        with on_behalf_of("ann"):
            slow = asyncio.create_task(rig.clean(sample()))
        while not queue.is_full(2) and not slow.done():  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        with on_behalf_of("bob"):
            assert (await rig.clean(encode(quadrants(4000, 3000), "JPEG")))[1].width == 4000
        assert not slow.done()
    assert (await slow)[1].width > 0


async def test_a_crop_passes_the_slow_crops_of_somebody_else(rig):
    def crop(person, data):
        with on_behalf_of(person):
            return asyncio.create_task(
                rig.pool.convert(data, "webp", 16, max_bytes=9999, crop=None)
            )

    async with rig.pool._workers._lanes["long"].turn():
        slow = [crop("ann", film(10)) for _ in range(2)]
        await asyncio.wait_for(crop("bob", noise(8, 8)), 20)
        assert not any(task.done() for task in slow)
    await asyncio.gather(*slow)


def test_quick_work_is_interrupted_when_its_budget_ends(monkeypatch):
    monkeypatch.setattr(lanes, "QUICK_CPU_S", 0.02)
    with pytest.raises(lanes.TooSlow) as caught, lanes.quick_budget("large"):
        sum(1 for _ in range(10**9))
    assert caught.value.lane == "large"


@pytest.mark.parametrize("sample", [lambda: recording(60), lambda: still("gif", 8, 8)])
async def test_a_compact_original_is_its_own_preview(rig, sample):
    assert await preview_of(rig, sample(), size=512) is None


async def test_a_preview_is_not_blurred_to_undercut_a_small_original(rig):
    dots = Image.frombytes("1", (400, 400), random.Random(1).randbytes(400 * 400 // 8))
    assert await preview_of(rig, encode(dots, "PNG"), size=512) is None


async def test_a_compact_avif_animation_is_its_own_preview(rig):
    first, *rest = ImageSequence.all_frames(decode_image(recording(20, side=128)))
    assert await preview_of(rig, encode(first, "AVIF", append_images=rest, speed=10)) is None


@pytest.mark.parametrize("frames", [1, 2])
def test_the_preview_of_a_huge_image_is_no_larger_than_it(tmp_path, monkeypatch, frames):
    monkeypatch.setattr(worker, "MAX_UNSCALED_PIXELS", 100)
    rng, original, preview = random.Random(1), tmp_path / "original", tmp_path / "preview"
    first, *rest = (Image.frombytes("1", (120, 120), rng.randbytes(1800)) for _ in range(frames))
    original.write_bytes(encode(first, "GIF", append_images=rest))
    request = {"do": "variant", "type": "webp", "size": 128, "moving": True, "max_bytes": 160_000}
    assert worker.handle_request({**request, "file": str(original), "into": str(preview)}) == {}
    assert 0 < preview.stat().st_size <= original.stat().st_size


async def test_a_still_preview_never_falls_back_to_an_animation(rig):
    preview = await preview_of(rig, animation("gif", 2, 2, 2), animated=False)
    assert not decode_image(preview).is_animated


async def test_an_animated_preview_is_smaller_and_keeps_its_timing(rig):
    original = film(7)
    preview = await preview_of(rig, original)
    assert len(preview) < len(original)
    image, durations = Image.open(BytesIO(preview)), []
    for number in range(image.n_frames):
        image.seek(number)
        image.load()
        durations.append(image.info["duration"])
    assert (image.size, image.info["loop"]) == ((128, 128), 3)
    assert durations == [20, 30, 40, 50, 60, 20, 30]


async def test_the_memory_of_an_animation_does_not_grow_with_its_frames(rig):
    def peak_bytes():
        statuses = (Path(f"/proc/{idle.pid}/status").read_text() for idle in rig.idle_workers)
        return max(int(re.findall(r"VmHWM:\s+(\d+)", status)[0]) for status in statuses) * 1024

    peaks = []
    for frames in (5, 105):
        blob = await put(rig.blobs, recording(frames))
        await rig.pool.make_variant(blob, "webp", 512, animated=True)
        peaks.append(peak_bytes())
    assert peaks[1] - peaks[0] < 100 * 400 * 400


async def test_a_failed_variant_is_tried_ever_more_rarely(rig, monkeypatch):
    blob = await put(rig.blobs, noise(40, 40)[:-2000])
    attempts, send, now = [], rig.pool._workers.send, 0.0

    async def count(request, size):
        attempts.append(now)
        return await send(request, size)

    monkeypatch.setattr(rig.pool._workers, "send", count)
    monkeypatch.setattr(pool, "time", type("Clock", (), {"monotonic": lambda: now}))
    for _ in range(80):
        with pytest.raises(InvalidImageError):
            await rig.pool.make_variant(blob, "webp", 16, animated=False)
        now += 60
    assert attempts == [0, 600, 1800, 4200]
