"""Converts the images that browsers cannot edit: HEIC photos and animations."""

from base64 import b64encode

from hearth.actions.messages.files.assets import decode_image
from hearth.core.errors import invalid_form
from hearth.core.messages.files.image_conversion import ConvertedImage, Crop, ImageConversion
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import IMAGE_MIME_TYPES, OutputImageType
from hearth.core.operations import operation
from hearth.core.ports.errors import StorageError
from hearth.core.rate_limits import Rate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope

MAX_IMAGE_BYTES = 16 << 20
"""Maximum size of the original. HEIC photos of 48 megapixels fit."""


@operation(
    "POST",
    "/images/convert",
    rate=Rate(20, per=60),
    body_bytes=MAX_IMAGE_BYTES * 3 // 2,
    extension=True,
)
async def convert_image(scope: HumanScope, body: ImageConversion) -> ConvertedImage:
    """Crop and shrink an image or animation of up to 16 MiB. Nothing is stored."""
    original = await decode_image("image", body.image, MAX_IMAGE_BYTES)
    image = await convert_to_data_uri(
        scope.runtime, "image", original, body.format, body.size, body.max_bytes, body.crop
    )
    return ConvertedImage(image=image)


async def convert_to_data_uri(
    runtime: Runtime,
    field: str,
    original: bytes,
    type: OutputImageType,
    size: int,
    max_bytes: int,
    crop: Crop | None = None,
) -> str:
    """Crop and shrink an image. Reject a bad one, naming `field`."""
    try:
        converted = await runtime.images.convert(
            original, type, size, max_bytes=max_bytes, crop=crop
        )
    except InvalidImageError as error:
        code = "IMAGE_TOO_LARGE" if error.cause == "too large" else "IMAGE_DAMAGED"
        raise invalid_form(((field,), code, str(error))) from None
    except StorageError as error:
        raise error.to_api_error() from error
    return f"data:{IMAGE_MIME_TYPES[type]};base64,{b64encode(converted).decode()}"
