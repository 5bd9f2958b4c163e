"""The process that reads pictures, sounds, videos and web pages: a line of JSON for each request.

Decoders may crash or run wild on hostile files. So this process has limits on memory, time and
output, and knows nothing but the files that it is told to read. If it dies, the file was bad.
"""

import base64
import io
import json
import mmap
import os
import resource
import signal
import sys
from typing import Any, Literal

import msgspec
from PIL import Image, ImageFile, ImageOps, ImageSequence

from hearth.core.images import MIME, ImageType, PictureType, sniff
from hearth.core.media import HEAD_BYTES, FileContent, duration, read_headers, sound_type
from hearth.core.metadata import file_type, parts, strip
from hearth.core.pages import read_page
from hearth.core.ports.pictures import MAX_JPEG_PIXELS, MAX_PIXELS, Banner
from hearth.core.thumbhash import MOST_SIDE, thumbhash
from hearth.edge.priority import prefer_oom_kill

MEMORY_BYTES = 1536 << 20
OUTPUT_BYTES = 256 << 20
"""Limits for one request. The size of the file is added to both."""

CPU_S = 20
"""CPU time for one picture."""

MEASURE_CPU_S = 5
"""CPU time for one sound, video or web page."""

CPU_BYTES_PER_S = 10_000_000
"""Large files get another second for this many bytes."""

FRAMES_FACTOR = 8
"""All frames of an animation may have this many times the pixels of one picture."""

JPEG_QUALITY, WEBP_QUALITY = 90, 85
TURNED_QUALITY = 95
"""For photos that are encoded again because they were turned upright."""

_FORMATS: dict[PictureType, str] = {
    "png": "PNG",
    "jpeg": "JPEG",
    "gif": "GIF",
    "webp": "WEBP",
    "avif": "AVIF",
}
_ORIENTATION = 0x0112


class Refused(Exception):
    """The picture cannot be shown. The text is a sentence for the sender."""


def main() -> None:
    """Answer requests until there are no more."""
    prefer_oom_kill()
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    Image.MAX_IMAGE_PIXELS = None  # `_open` has its own limit, and refuses instead of warning.
    ImageFile.LOAD_TRUNCATED_IMAGES = False
    for line in sys.stdin:
        request = json.loads(line)
        _set_limits(request)
        sys.stdout.write(json.dumps(answer(request)) + "\n")
        sys.stdout.flush()


def _set_limits(request: dict[str, Any]) -> None:
    """Set the limits for this request. The size of the file counts, as some settings allow any."""
    size = os.path.getsize(request["file"])
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES + size, resource.RLIM_INFINITY))
    resource.setrlimit(resource.RLIMIT_FSIZE, (OUTPUT_BYTES + size, resource.RLIM_INFINITY))
    seconds = MEASURE_CPU_S if request["do"] in ("measure", "page") else CPU_S
    used = resource.getrusage(resource.RUSAGE_SELF)
    until = int(used.ru_utime + used.ru_stime) + seconds + size // CPU_BYTES_PER_S + 1
    resource.setrlimit(resource.RLIMIT_CPU, (until, resource.RLIM_INFINITY))


def answer(request: dict[str, Any]) -> dict[str, Any]:
    """Return the result of a request, or `bad` with a sentence that says what is wrong."""
    try:
        match request["do"]:
            case "strip":
                return {"written": _strip(request["file"], request["into"])}
            case "clean":
                return _clean(request["file"], request["into"])
            case "page":
                return _page(request)
            case "measure":
                return _measure(request["file"])
            case "banner":
                return _banner(request)
            case _:
                return _variant(request)
    except Refused as refused:
        return {"bad": str(refused)}
    except MemoryError:
        return {"bad": "The picture needs too much memory."}
    except Exception:  # noqa: BLE001  (decoders raise anything)
        return {"bad": "The picture is damaged or cut short."}


def _strip(file: str, into: str) -> bool:
    """Write the file without its metadata; return False, and write nothing, if it has none."""
    with open(file, "rb") as source:
        kind = file_type(source.read(HEAD_BYTES)) or _type_of(file)
        data = mmap.mmap(source.fileno(), 0, access=mmap.ACCESS_READ)
    cleaned = parts(kind, data)
    whole, at = memoryview(data), 0
    for part in cleaned:
        if whole[at : at + len(part)] != part:
            break
        at += len(part)
    else:
        if at == len(whole):
            return False
    with open(into, "wb") as target:
        target.writelines(cleaned)
    return True


def _type_of(file: str) -> PictureType:
    with open(file, "rb") as source:
        kind = sniff(source.read(HEAD_BYTES))
    if kind is None:
        raise Refused("This is not a PNG, JPEG, GIF, WebP or AVIF picture.")
    return kind


def _open(file: str) -> tuple[PictureType, Image.Image]:
    """Open a picture without decoding it yet; refuse one that is too large to decode."""
    kind = _type_of(file)
    if kind == "heic":
        raise Refused("HEIC photos cannot be shown. Save the photo as JPEG.")
    image = Image.open(file, formats=[_FORMATS[kind]])
    limit = MAX_JPEG_PIXELS if kind == "jpeg" else MAX_PIXELS
    if image.width * image.height > limit:
        raise Refused(f"The picture has more than {limit // 1_000_000} million pixels.")
    return kind, image


def _clean(file: str, into: str) -> dict[str, Any]:
    """Remove the metadata, turn the picture upright, and describe it.

    `written` says whether `into` has a new version of the file.
    """
    written = _strip(file, into)
    kind, image = _open(into if written else file)
    frames = _count_frames(kind, image)
    image.seek(0)
    orientation = image.getexif().get(_ORIENTATION, 1)
    width, height = image.size
    if orientation >= 5:
        width, height = height, width
    # Encoding again takes long for AVIF and for very large photos, and would stop an animation.
    # Their files keep the orientation, which browsers apply.
    turn = orientation != 1 and frames == 1 and kind != "avif" and width * height <= MAX_PIXELS
    if not turn:
        image.draft("RGB", (MOST_SIDE, MOST_SIDE))
    upright = ImageOps.exif_transpose(image)
    small = upright.convert("RGBA")
    small.thumbnail((MOST_SIDE, MOST_SIDE))
    if turn:
        assert kind in ("png", "jpeg", "webp")
        _write(upright, into, kind, TURNED_QUALITY, image.info.get("icc_profile"))
    return {
        "written": written or turn,
        "content_type": MIME[kind],
        "width": width,
        "height": height,
        "animated": frames > 1,
        "placeholder": base64.b64encode(
            thumbhash(small.width, small.height, small.tobytes())
        ).decode(),
    }


def _count_frames(kind: PictureType, image: Image.Image) -> int:
    """Decode and count all frames, so that a damaged animation is noticed now."""
    if kind == "jpeg":
        return 1
    frames = 0
    for frame in ImageSequence.Iterator(image):
        frames += 1
        _check_frames(image, frames)
        frame.load()
    return frames


def _check_frames(image: Image.Image, frames: int) -> None:
    if frames * image.width * image.height > FRAMES_FACTOR * MAX_PIXELS:
        raise Refused("The animation has too many frames for its size.")


def _measure(file: str) -> dict[str, Any]:
    """Read type, length and size of a sound or video from its headers, without a decoder."""
    from tinytag import TinyTag  # loaded with the first sound only

    with open(file, "rb") as source:
        kind = sound_type(source.read(HEAD_BYTES))
        source.seek(0)
        if kind is not None:
            found = TinyTag.get(file_obj=source, tags=False)
            media = FileContent(content_type=kind, duration_ms=duration(found.duration))
            if media.duration_ms is None:
                raise Refused("The sound does not say how long it is.")
        else:

            def read(at: int, length: int) -> bytes:
                source.seek(at)
                return source.read(length)

            media = read_headers(read, source.seek(0, io.SEEK_END))
    return msgspec.to_builtins(media)


def _page(request: dict[str, Any]) -> dict[str, Any]:
    """Read what a web page tells about itself."""
    with open(request["file"], "rb") as source:
        page = read_page(source.read(), request["content_type"], request["url"])
    return msgspec.to_builtins(page)


def _banner(request: dict[str, Any]) -> dict[str, Any]:
    """Draw the picture of a widget. The file is the guild's icon, or empty."""
    from hearth.store.banners import draw  # loaded with the first widget only

    icon = None
    if os.path.getsize(request["file"]):
        _, icon = _open(request["file"])
    made = io.BytesIO()
    draw(msgspec.convert(request["banner"], Banner), icon).save(made, "PNG")
    return {"png": base64.b64encode(made.getvalue()).decode()}


def _variant(request: dict[str, Any]) -> dict[str, Any]:
    """Write the picture in another format or size."""
    _, image = _open(request["file"])
    kind: ImageType = request["type"]
    size: int = request["size"]
    frames = getattr(image, "n_frames", 1)
    if request["moving"] and frames > 1 and kind in ("gif", "webp"):
        _check_frames(image, frames)
        _write_animation(image, request["into"], kind, size)
    else:
        image.draft("RGB", (size, size))
        still = ImageOps.exif_transpose(image)
        still = still.convert("RGBA" if still.mode != "RGB" else "RGB")
        still.thumbnail((size, size))
        quality = JPEG_QUALITY if kind == "jpeg" else WEBP_QUALITY
        _write(still, request["into"], kind, quality, image.info.get("icc_profile"))
    return {}


def _write(
    image: Image.Image, into: str, kind: ImageType, quality: int, profile: bytes | None
) -> None:
    if kind == "jpeg" and image.mode not in ("RGB", "L", "CMYK"):
        background = Image.new("RGB", image.size, (255, 255, 255))
        background.paste(image, mask=image.convert("RGBA").getchannel("A"))
        image = background
    options: dict[str, Any] = {"quality": quality} if kind in ("jpeg", "webp") else {}
    if profile and kind != "gif":
        options["icc_profile"] = profile
    _save(image, into, kind, options)


def _write_animation(
    image: Image.Image, into: str, kind: Literal["gif", "webp"], size: int
) -> None:
    frames: list[Image.Image] = []
    durations: list[int] = []
    for frame in ImageSequence.Iterator(image):
        small = ImageOps.exif_transpose(frame).convert("RGBA")
        small.thumbnail((size, size))
        frames.append(small)
        durations.append(int(frame.info.get("duration", 100)))
    options: dict[str, Any] = {"disposal": 2} if kind == "gif" else {"quality": WEBP_QUALITY}
    options |= {"save_all": True, "append_images": frames[1:], "duration": durations}
    _save(frames[0], into, kind, {**options, "loop": int(image.info.get("loop", 0))})


def _save(image: Image.Image, into: str, kind: ImageType, options: dict[str, Any]) -> None:
    """Write a picture without the Exif data and comments that Pillow copies from its source."""
    made = io.BytesIO()
    image.save(made, _FORMATS[kind], exif=b"", **options)
    with open(into, "wb") as target:
        target.write(strip(kind, made.getvalue()))


if __name__ == "__main__":
    main()
