"""Converts the images that browsers cannot edit: HEIC photos and animations."""

from base64 import b64encode

from hearth.actions.messages.assets import decode_image
from hearth.core.errors import invalid_form
from hearth.core.images import MIME
from hearth.core.limits import Rate
from hearth.core.models.images import ConvertedImage, ImageConversion
from hearth.core.operations import operation
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.pictures import BadPicture
from hearth.world.scopes import AsPerson

MAX_IMAGE_BYTES = 16 << 20
"""Maximum size of the original. HEIC photos of 48 megapixels fit."""


@operation("POST", "/images/convert", rate=Rate(20, per=60), body_bytes=MAX_IMAGE_BYTES * 3 // 2)
async def convert_image(here: AsPerson, body: ImageConversion) -> ConvertedImage:
    """Crop and shrink an image or animation of up to 16 MiB. Nothing is stored."""
    original = decode_image("image", body.image, MAX_IMAGE_BYTES)
    try:
        converted = await here.world.pictures.convert(
            original, body.format, body.size, max_bytes=body.max_bytes, crop=body.crop
        )
    except BadPicture as error:
        code = "IMAGE_TOO_LARGE" if error.cause == "too large" else "IMAGE_DAMAGED"
        raise invalid_form((("image",), code, str(error))) from None
    except StorageFull as error:
        raise error.refused() from error
    return ConvertedImage(image=f"data:{MIME[body.format]};base64,{b64encode(converted).decode()}")
