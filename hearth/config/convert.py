"""Converts a value to the type of its setting, and describes that type."""

from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Literal, get_args, get_origin

import msgspec
from msgspec import Meta

from hearth.config.normalize import Warn, has_type, ignore_warning, normalize_value
from hearth.config.values import (
    BucketEndpoint,
    Host,
    HostPort,
    Ip,
    MediaAddress,
    Network,
    PrivateHost,
)
from hearth.util.urls import strip_credentials


def convert_value(kind: Any, value: Any, *, strict: bool, warn: Warn = ignore_warning) -> Any:
    """Return `value` as `kind`. Text can stand for a list. Raises ValidationError."""
    convert = partial(msgspec.convert, type=kind, strict=strict, dec_hook=_decode_hook)
    with suppress(msgspec.ValidationError):
        return convert(normalize_value(kind, value, warn))
    # A value that is valid as written must never stop the server.
    if has_type(kind, tuple) and isinstance(value, str):
        value = [part.strip() for part in value.split(",") if part.strip()]
    value = convert(value)
    warn("looks malformed, and is used as written. Check its quotes and separators.")
    return strip_credentials(value) if has_type(kind, BucketEndpoint) else value


def _decode_hook(kind: type, value: object) -> object:
    """Return `value` as one of the types that msgspec does not know, such as Path."""
    if kind is Path and isinstance(value, str) and value and "\0" not in value:
        return Path(value)
    if kind in (Network, Ip, Host, PrivateHost, HostPort, MediaAddress) and isinstance(value, str):
        return kind(value)
    raise ValueError("not one")


def describe_type(kind: Any) -> str:
    """Return the valid values of a type in words."""
    if get_origin(kind) is Literal:
        return "one of " + ", ".join(get_args(kind))
    return get_meta(kind, "description")


def get_meta(kind: Any, name: str) -> Any:
    """Return an attribute of the Meta of an annotated type, which may be part of a union."""
    for part in (kind, *get_args(kind)):
        for annotation in getattr(part, "__metadata__", ()):
            if isinstance(annotation, Meta):
                return getattr(annotation, name)
    raise TypeError(f"{kind} has no {name}")
