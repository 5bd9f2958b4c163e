"""The subprocess that decodes images, audio, video, web pages and feeds. It speaks JSON lines.

Decoders can crash or hang on malicious files, so this process runs with memory, time and output
limits, and knows only the files it is given. If it dies, the file is treated as invalid.
"""

import base64
import io
import json
import math
import mmap
import os
import resource
import signal
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgspec
from PIL import Image, ImageFile, ImageOps, ImageSequence, PngImagePlugin
from PIL.Image import Resampling

from hearth.core.messages.files.image_conversion import Crop
from hearth.core.messages.files.image_processor import (
    MAX_JPEG_PIXELS,
    MAX_PIXELS,
    InvalidImageError,
    WidgetBanner,
)
from hearth.core.messages.files.images import (
    IMAGE_MIME_TYPES,
    InputImageType,
    OutputImageType,
    sniff_image_type,
)
from hearth.core.messages.files.media_headers import (
    HEAD_BYTES,
    MediaInfo,
    read_headers,
    sniff_audio_type,
    to_duration_ms,
)
from hearth.core.messages.files.strip_metadata import file_type, strip, stripped_parts
from hearth.core.messages.files.thumbhash import MAX_SIDE, thumbhash
from hearth.core.messages.previews.open_graph import parse_page
from hearth.store.images import animations, lanes
from hearth.store.images.colors import read_code_points, to_rgb
from hearth.store.images.downscale import decode_photo
from hearth.util.memory import load_malloc_trim
from hearth.util.parent_process import init_child
from hearth.util.priority import yield_single_core

MAX_MEMORY_BYTES = 1536 << 20
MAX_OUTPUT_BYTES = 256 << 20
"""Limits for one request. The size of the file is added to both."""

MAX_CPU_S = 20
"""CPU time for one image or feed."""

MAX_MEASURE_CPU_S = 5
"""CPU time for one audio file, video or web page."""

CPU_BYTES_PER_S = 10_000_000
"""Large files get one more second per this many bytes."""

FRAMES_FACTOR = 8
"""All frames of an animation may have this many times the pixels of one image."""

QUALITIES: dict[OutputImageType, int] = {"jpeg": 90, "webp": 85, "avif": 70}
"""Each lossy format has its own scale. These look alike."""

_ENCODER_OPTIONS: dict[OutputImageType, dict[str, Any]] = {
    "webp": {"method": 2},
    "avif": {"speed": 9, "max_threads": 1},
}
"""Faster than the defaults, for slightly larger files."""

ROTATED_QUALITIES = 90, 80, 70, 50, 25
"""A rotated WebP image gets the first of these that doesn't enlarge it."""

REDUCED_QUALITY = 65
"""For images over their byte limit. Below this quality, downscaling looks better."""

MIN_SIDE = 32
"""Never downscale below this many pixels to meet a byte limit."""

MIN_FRAME_BYTES_PER_PIXEL = 0.05
"""An animation with fewer bytes per pixel of its preview, such as a screen recording, gets none."""

MAX_UNSCALED_PIXELS = 16_000_000
"""A larger original never stands in for its preview, because readers would have to decode it."""

MIN_PREVIEW_BYTES = 1000
"""A preview that must be made is never squeezed below this to be smaller than its original."""

COLOR_HEADER_BYTES = 1 << 16
"""AVIF and HEIC files name their color space within this many bytes."""

_FORMATS: dict[InputImageType, str] = {
    "png": "PNG",
    "jpeg": "JPEG",
    "gif": "GIF",
    "webp": "WEBP",
    "avif": "AVIF",
    "heic": "HEIF",
}
_ORIENTATION = 0x0112
_ANIMATED_TYPES = ("gif", "webp", "avif")
_STILL_TYPES = ("jpeg", "heic")
"""Further images in these files are depth maps or bursts, not frames of an animation."""

_INHERITED_LIMITS = {
    kind: resource.getrlimit(kind)
    for kind in (resource.RLIMIT_AS, resource.RLIMIT_FSIZE, resource.RLIMIT_CPU)
}


def main() -> None:
    """Handle requests until stdin closes."""
    init_child(yield_single_core)
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    Image.MAX_IMAGE_PIXELS = None  # `_open` has its own limit, and rejects instead of warning.
    ImageFile.LOAD_TRUNCATED_IMAGES = False
    # A diagram's source can exceed Pillow's limit for one text.
    PngImagePlugin.MAX_TEXT_CHUNK = PngImagePlugin.MAX_TEXT_MEMORY
    trim = load_malloc_trim()
    for line in sys.stdin:
        request = json.loads(line)
        _set_limits(request)
        response = _try_quickly(request) if request.get("quick") else handle_request(request)
        sys.stdout.write(json.dumps(response) + "\n")
        sys.stdout.flush()
        trim()


def _set_limits(request: dict[str, Any]) -> None:
    """Set this request's limits. They scale with the file, because uploads can be unlimited."""
    size = os.path.getsize(request["file"])
    _set_limit(resource.RLIMIT_AS, MAX_MEMORY_BYTES + size)
    _set_limit(resource.RLIMIT_FSIZE, MAX_OUTPUT_BYTES + size)
    seconds = MAX_MEASURE_CPU_S if request["do"] in ("measure", "page") else MAX_CPU_S
    used = resource.getrusage(resource.RUSAGE_SELF)
    until = int(used.ru_utime + used.ru_stime) + seconds + size // CPU_BYTES_PER_S + 1
    _set_limit(resource.RLIMIT_CPU, until)


def _set_limit(kind: int, limit: int) -> None:
    """Set a soft limit, but never above the one that this process has inherited."""
    soft, hard = _INHERITED_LIMITS[kind]
    if soft != resource.RLIM_INFINITY:
        limit = min(limit, soft)
    resource.setrlimit(kind, (limit, hard))


def _try_quickly(request: dict[str, Any]) -> dict[str, Any]:
    """Handle a request, or return the `lane` in which it may take longer."""
    try:
        with lanes.quick_budget("long"):
            lane = _classify(request)
        with lanes.quick_budget(lane):
            return handle_request(request)
    except lanes.TooSlow as slow:
        return {"lane": slow.lane}


def _classify(request: dict[str, Any]) -> lanes.SlowLane:
    """Raise `TooSlow` if a request is plainly slow. Else return its lane if it turns out to be."""
    action, size = request["do"], os.path.getsize(request["file"])
    if action in ("clean", "variant", "convert", "icon"):
        try:
            kind, image = _open(request["file"])
            with image:
                is_animation = kind not in _STILL_TYPES and getattr(image, "is_animated", False)
                return lanes.classify_image(
                    image,
                    size=size,
                    side=request.get("size", MAX_SIDE),
                    is_animation=is_animation and request.get("moving", True),
                )
        except Exception:  # noqa: BLE001 - handling the request gives the reason
            return "long"
    if action == "feed" and size > lanes.MAX_QUICK_DOCUMENT_BYTES:
        raise lanes.TooSlow("long")
    return "long"


def handle_request(request: dict[str, Any]) -> dict[str, Any]:
    """Return a request's result, or `bad` with an error message."""
    try:
        match request["do"]:
            case "strip":
                return {"written": _strip(request["file"], request["into"])}
            case "clean":
                return _clean(request["file"], request["into"])
            case "page":
                return _parse_page(request)
            case "feed":
                return _parse_feed(request)
            case "measure":
                return _measure(request["file"])
            case "icon":
                return _render_icon(request)
            case "banner":
                return _render_banner(request)
            case _:
                return _render_variant(request)
    except InvalidImageError as error:
        return {"bad": str(error), "cause": error.cause}
    except MemoryError:
        return {"bad": "The image needs too much memory.", "cause": "too large"}
    except Exception:  # noqa: BLE001  (decoders raise anything)
        return {"bad": "The image is damaged or truncated.", "cause": "damaged"}


def _strip(file: str, output_path: str) -> bool:
    """Write the file without its metadata; return False, and write nothing, if it has none."""
    with open(file, "rb") as source:
        kind = file_type(source.read(HEAD_BYTES)) or _detect_type(file)
        data = mmap.mmap(source.fileno(), 0, access=mmap.ACCESS_READ)
    cleaned = stripped_parts(kind, data)
    original, offset = memoryview(data), 0
    for part in cleaned:
        if original[offset : offset + len(part)] != part:
            break
        offset += len(part)
    else:
        if offset == len(original):
            return False
    with open(output_path, "wb") as target:
        target.writelines(cleaned)
    return True


def _detect_type(file: str) -> InputImageType:
    with open(file, "rb") as source:
        kind = sniff_image_type(source.read(HEAD_BYTES))
    if kind is None:
        raise InvalidImageError(
            "This is not a PNG, JPEG, GIF, WebP, AVIF or HEIC image.", "unsupported"
        )
    return kind


def _open(file: str) -> tuple[InputImageType, Image.Image]:
    """Open an image without decoding it yet; reject one that is too large to decode."""
    kind = _detect_type(file)
    if kind == "heic":
        import pillow_heif  # imported on first use

        pillow_heif.register_heif_opener(  # pyright: ignore[reportUnknownMemberType]
            thumbnails=False, depth_images=False, aux_images=False, decode_threads=2
        )
    image = Image.open(file, formats=[_FORMATS[kind]])
    limit = MAX_JPEG_PIXELS if kind == "jpeg" else MAX_PIXELS
    if image.width * image.height > limit:
        raise InvalidImageError(f"The image has more than {limit // 1000000} million pixels.")
    if kind in ("avif", "heic"):
        with open(file, "rb") as source:
            read_code_points(image, source.read(COLOR_HEADER_BYTES))
    return kind, image


def _clean(file: str, output_path: str) -> dict[str, Any]:
    """Remove the metadata, and describe the upright image.

    `written` says whether `output_path` has a new version of the file.
    """
    written = _strip(file, output_path)
    source = output_path if written else file
    kind, image = _open(source)
    frames = _count_frames(kind, image)
    if frames > 1:
        image.seek(0)
    orientation = image.getexif().get(_ORIENTATION, 1)
    width, height = image.size
    if orientation >= 5:
        width, height = height, width
    # Encoding again costs quality or bytes, so files keep their orientation tag. Browsers ignore
    # only that of WebP.
    rotate = kind == "webp" and orientation != 1 and frames == 1
    if kind in _STILL_TYPES:
        image = decode_photo(image, source, MAX_SIDE)
    upright = ImageOps.exif_transpose(image)
    image.close()
    small = _shrink(upright, MAX_SIDE, keep_gamut=False).convert("RGBA")
    if rotate:
        Path(output_path).write_bytes(_encode_rotated(upright, source))
    return {
        "written": written or rotate,
        "content_type": IMAGE_MIME_TYPES[kind],
        "width": width,
        "height": height,
        "animated": frames > 1,
        "placeholder": base64.b64encode(
            thumbhash(small.width, small.height, small.tobytes())
        ).decode(),
    }


def _encode_rotated(image: Image.Image, original: str) -> bytes:
    """Return the best WebP file that is no larger than the original, or else the smallest."""
    max_bytes = os.path.getsize(original)
    with open(original, "rb") as source:
        is_lossless = b"VP8L" in source.read(COLOR_HEADER_BYTES)
    attempts: list[bytes] = []
    if is_lossless:
        attempts.append(_encode([image], "webp", QUALITIES["webp"], lossless=True))
    for quality in ROTATED_QUALITIES:
        if attempts and len(attempts[-1]) <= max_bytes:
            break
        attempts.append(_encode([image], "webp", quality))
    return min(attempts, key=len)


def _count_frames(kind: InputImageType, image: Image.Image) -> int:
    """Decode and count all frames, so that a damaged animation is noticed now."""
    if kind in _STILL_TYPES:
        return 1
    frames = 0
    for frame in ImageSequence.Iterator(image):
        frames += 1
        _check_frames(image, frames)
        frame.load()
    return frames


def _check_frames(image: Image.Image, frames: int) -> None:
    if frames * image.width * image.height > FRAMES_FACTOR * MAX_PIXELS:
        raise InvalidImageError("The animation has too many frames for its size.")


def _measure(file: str) -> dict[str, Any]:
    """Read the type, duration and dimensions of audio or video from its headers alone."""
    from tinytag import TinyTag  # imported on first use

    with open(file, "rb") as source:
        kind = sniff_audio_type(head := source.read(HEAD_BYTES))
        if head.startswith(b"ID3"):  # Not only MP3 files have this tag.
            source.seek(10 + sum(byte << 7 * place for place, byte in enumerate(head[9:5:-1])))
            kind = sniff_audio_type(source.read(HEAD_BYTES)) or kind
        source.seek(0)
        if kind in ("audio/aac", "audio/amr", "audio/amr-wb"):  # Their headers have no duration.
            media = MediaInfo(content_type=kind)
        elif kind is not None:
            tag = TinyTag.get(file_obj=source, tags=False)
            media = MediaInfo(content_type=kind, duration_ms=to_duration_ms(tag.duration))
            if media.duration_ms is None:
                raise InvalidImageError("The sound does not say how long it is.", "damaged")
        else:

            def read(offset: int, length: int) -> bytes:
                source.seek(offset)
                return source.read(length)

            media = read_headers(read, source.seek(0, io.SEEK_END))
    return msgspec.to_builtins(media)


def _parse_page(request: dict[str, Any]) -> dict[str, Any]:
    """Extract a web page's preview metadata."""
    with open(request["file"], "rb") as source:
        page = parse_page(source.read(), request["content_type"], request["url"])
    return msgspec.to_builtins(page)


def _parse_feed(request: dict[str, Any]) -> dict[str, Any]:
    """Write a parsed feed to a file, because it can be too long for a line."""
    from hearth.store.feeds import parse_feed  # imported on first use

    data = Path(request["file"]).read_bytes()
    document = parse_feed(
        data,
        request["content_type"],
        request["url"],
        request["private_url"],
        request["public_parts"],
    )
    Path(request["into"]).write_bytes(msgspec.msgpack.encode(document))
    return {}


def _render_banner(request: dict[str, Any]) -> dict[str, Any]:
    """Draw a widget banner. The input file is the guild's icon, or empty."""
    from hearth.store.images.widget_banners import draw_banner

    icon = None
    if os.path.getsize(request["file"]):
        _, icon = _open(request["file"])
    output = io.BytesIO()
    draw_banner(msgspec.convert(request["banner"], WidgetBanner), icon).save(output, "PNG")
    return {"png": base64.b64encode(output.getvalue()).decode()}


def _render_icon(request: dict[str, Any]) -> dict[str, Any]:
    """Center the image on a square. An opaque one takes the color of the image's corner."""
    size, margin = request["size"], request["margin"]
    inner = round(size * (1 - 2 * (margin or 0)))
    upright = ImageOps.exif_transpose(_open(request["file"])[1])
    image = _shrink(upright, inner, keep_gamut=False).convert("RGBA")
    image = ImageOps.contain(image, (inner, inner))
    icon = Image.new("RGBA", (size, size), 0 if margin is None else "white")
    if margin is not None:
        icon.alpha_composite(Image.new("RGBA", icon.size, image.getpixel((0, 0))))
    icon.alpha_composite(image, ((size - image.width) // 2, (size - image.height) // 2))
    icon.save(request["into"], "PNG")
    return {}


def _render_variant(request: dict[str, Any]) -> dict[str, Any]:
    """Write the image in another format or size.

    A preview is a variant with `max_bytes`. It is left empty if the original serves as well.
    """
    source_type, image = _open(request["file"])
    kind: OutputImageType = request["type"]
    can_animate = request["moving"] and kind in _ANIMATED_TYPES and source_type not in _STILL_TYPES
    count = getattr(image, "n_frames", 1) if can_animate else 1
    _check_frames(image, count)
    max_bytes: int | None = request.get("max_bytes")
    if request["do"] == "variant" and max_bytes:
        data = _encode_preview(request, source_type, image, count)
    else:
        data = _encode_variant(request, source_type, image, count, max_bytes)
    Path(request["into"]).write_bytes(data)
    return {}


def _encode_preview(
    request: dict[str, Any], source_type: InputImageType, image: Image.Image, count: int
) -> bytes:
    """Return a preview that is smaller than its original, or nothing to show the original."""
    original_bytes, pixels = os.path.getsize(request["file"]), image.width * image.height
    stops_moving = count == 1 and source_type != "jpeg" and getattr(image, "is_animated", False)
    can_show_original = (
        (source_type in ("png", "jpeg", "gif", "webp") or count > 1)
        and pixels <= MAX_UNSCALED_PIXELS
        and not stops_moving
    )
    if count > 1:
        preview_pixels = pixels * min(1, request["size"] / max(image.size)) ** 2
        is_compact = original_bytes / count < MIN_FRAME_BYTES_PER_PIXEL * preview_pixels
        if is_compact and can_show_original:
            return b""
        max_bytes = None  # The limit is meant for one frame, and would ruin an animation.
    elif can_show_original:
        # An original within the limit looks better than a preview that was squeezed below it.
        max_bytes = request["max_bytes"] if original_bytes > request["max_bytes"] else None
    else:
        max_bytes = min(request["max_bytes"], max(original_bytes, MIN_PREVIEW_BYTES))
    data = _encode_variant(request, source_type, image, count, max_bytes)
    if len(data) < original_bytes:
        return data
    if can_show_original:
        return b""
    if count > 1:  # Readers get the first frame of a huge animation that doesn't shrink.
        image.close()
        return _encode_preview(request, *_open(request["file"]), count=1)
    return data


def _encode_variant(
    request: dict[str, Any],
    source_type: InputImageType,
    image: Image.Image,
    count: int,
    max_bytes: int | None,
) -> bytes:
    """Encode `count` frames of the image as requested. This closes `image`."""
    kind: OutputImageType = request["type"]
    size: int = request["size"]
    crop = msgspec.convert(request["crop"], Crop) if request.get("crop") else None
    if source_type in _STILL_TYPES:
        # Twice the size hides the rounding of a crop's edges.
        side = 2 * size / max(min(crop.width, crop.height), 1 / max(image.size)) if crop else size
        image = decode_photo(image, request["file"], math.ceil(side))

    def iter_frames() -> Iterator[Image.Image]:
        for frame in ImageSequence.Iterator(image) if count > 1 else [image]:
            upright = frame.copy() if count > 1 else frame
            ImageOps.exif_transpose(upright, in_place=True)
            cropped = _crop(upright, crop) if crop else upright
            small = _shrink(cropped, size, keep_gamut=kind != "gif", is_moving=count > 1)
            if count > 1:
                small.info["duration"] = int(frame.info.get("duration", 100))
                small.info["loop"] = int(image.info.get("loop", 0))
            yield small
        image.close()  # The encoder needs the memory.

    if count > 1 and kind in ("webp", "avif") and max_bytes is None:
        options = _ENCODER_OPTIONS[kind] | {"quality": QUALITIES[kind]}
        if kind == "webp":
            options["method"] = 0  # Less than half the time, for a few percent more bytes.
        return strip(kind, animations.encode_frames(iter_frames(), count, _FORMATS[kind], options))
    return _encode_within(list(iter_frames()), kind, max_bytes or sys.maxsize)


def _crop(image: Image.Image, crop: Crop) -> Image.Image:
    """Return at least one pixel. A rectangle that crosses an edge moves inside."""
    width = max(1, round(crop.width * image.width))
    height = max(1, round(crop.height * image.height))
    left = min(round(crop.x * image.width), image.width - width)
    top = min(round(crop.y * image.height), image.height - height)
    return image.crop((left, top, left + width, top + height))


def _shrink(
    image: Image.Image, size: int, *, keep_gamut: bool, is_moving: bool = False
) -> Image.Image:
    """Return an RGB or RGBA copy whose longer side is at most `size`."""
    # Converting colors is cheaper afterward, but palettes and color keys cannot be resampled.
    can_resample = image.mode in ("RGB", "RGBA", "L", "CMYK") and "transparency" not in image.info
    if max(image.size) <= size:
        return to_rgb(image, keep_gamut=keep_gamut)
    small = image.copy() if can_resample else to_rgb(image, keep_gamut=keep_gamut)
    # Motion hides the softer result of the cheaper filter.
    small.thumbnail((size, size), Resampling.BILINEAR if is_moving else Resampling.BICUBIC)
    return to_rgb(small, keep_gamut=keep_gamut) if can_resample else small


def _encode_within(frames: list[Image.Image], kind: OutputImageType, max_bytes: int) -> bytes:
    """Encode the frames. If they exceed `max_bytes`, lower the quality and then the size."""
    data = _encode(frames, kind, QUALITIES.get(kind, 100))
    if len(data) > max_bytes and kind in ("jpeg", "webp"):
        data = _encode(frames, kind, REDUCED_QUALITY)
    while len(data) > max_bytes:
        # Shrinking also smooths noise, so bytes fall faster than the area.
        side = int(max(frames[0].size) * 0.95 * (max_bytes / len(data)) ** 0.4)
        if side < MIN_SIDE:
            raise InvalidImageError("The animation has too many frames for its size.")
        for frame in frames:
            frame.thumbnail((side, side))
        data = _encode(frames, kind, REDUCED_QUALITY)
    return data


def _encode(
    frames: list[Image.Image], kind: OutputImageType, quality: int, *, lossless: bool = False
) -> bytes:
    """Return a file without the Exif data and comments that Pillow copies from its source."""
    image = frames[0]
    options: dict[str, Any] = {"quality": quality, "icc_profile": image.info.get("icc_profile")}
    options |= _ENCODER_OPTIONS.get(kind, {})
    if kind == "webp":
        options["lossless"] = lossless
    if len(frames) > 1:
        options |= {"save_all": True, "append_images": frames[1:], "disposal": 2}
        options["duration"] = [frame.info["duration"] for frame in frames]
        options["loop"] = image.info["loop"]
    if kind == "jpeg" and image.mode == "RGBA":
        background = Image.new("RGB", image.size, (255, 255, 255))
        background.paste(image, mask=image)
        image = background
    output = io.BytesIO()
    image.save(output, _FORMATS[kind], exif=b"", **options)
    return strip(kind, output.getvalue())


if __name__ == "__main__":
    main()
