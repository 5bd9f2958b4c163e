"""Decodes the result of a remote call, so that its caller cannot tell it from a local one."""

from contextlib import suppress
from functools import cache
from typing import Any, get_args

from msgspec import Raw, ValidationError
from msgspec.json import Decoder, decode, encode

from hearth.core.operations import Operation


def decode_value(operation: Operation, value: Raw) -> Any:
    """Return encoded JSON as the operation's return type."""
    *candidates, last = _decoders(operation.returns)
    for decoder in candidates:
        with suppress(ValidationError):
            result = decoder.decode(value)
            if decode(encode(result)) == decode(value):
                return result
    return last.decode(value)


@cache
def _decoders(returns: Any) -> list[Decoder[Any]]:
    try:
        return [Decoder(returns)]
    except TypeError:  # A union of untagged Structs. The one that loses no field is right.
        return [Decoder(option) for option in get_args(returns)]
