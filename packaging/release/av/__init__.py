"""A stub for PyAV: aiortc imports these names, but Hearth never calls them."""

import sys
from types import ModuleType


class Missing:
    """Every class that aiortc names while it is imported."""

    def __init__(self, *_: object, **__: object) -> None:
        raise ImportError("This package has no PyAV: Hearth forwards media and never decodes it.")


class FFmpegError(Exception):
    """Named in an except clause of aiortc."""


AudioFrame = VideoFrame = AudioResampler = CodecContext = Packet = Missing

for _path, _names in {
    "frame": ("Frame",),
    "packet": ("Packet",),
    "video": (),
    "video.frame": ("PictureType",),
    "video.codeccontext": ("VideoCodecContext",),
}.items():
    _module = sys.modules[f"av.{_path}"] = ModuleType(f"av.{_path}")
    vars(_module).update(dict.fromkeys(_names, Missing))
    _parent, _, _last = _module.__name__.rpartition(".")
    setattr(sys.modules[_parent], _last, _module)
