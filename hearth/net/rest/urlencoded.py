"""Parses urlencoded bodies with bounded work. `parse_qsl` would need seconds for the largest."""

from binascii import a2b_qp
from urllib.parse import unquote_to_bytes

from multidict import MultiDict

from hearth.core.json_limits import too_large

MAX_FIELDS = 2000
"""Maximum fields of a form. Each item of a list is a field."""

MAX_ESCAPES = 1_000_000
"""Maximum percent signs in a form. The largest delivery from GitHub has fewer."""

MAX_SLOW_ESCAPES = 100_000
"""Maximum percent signs in all fields that are not encoded properly, such as "100% sure"."""

_TO_QUOTED_PRINTABLE = bytes.maketrans(b"%+", b"= ")


def parse_form(raw: bytes) -> MultiDict[bytes]:
    """Return the values of a form by name, unescaped. Raises 50035 for too many of them."""
    if raw.count(b"%") > MAX_ESCAPES:
        raise too_large(f"more than {MAX_ESCAPES:,} escaped characters")
    pairs = raw.split(b"&", MAX_FIELDS)
    if len(pairs) > MAX_FIELDS:
        raise too_large(f"more than {MAX_FIELDS:,} fields")
    slow_escapes = 0

    def unescape(text: bytes) -> bytes:
        nonlocal slow_escapes
        escapes = text.count(b"%")
        # Quoted-printable has the same escapes with "=", and a decoder in C. If each escape saved
        # two bytes, all of them were valid.
        if not any(special in text for special in (b"=", b"\r", b"\n")):
            decoded = a2b_qp(text.translate(_TO_QUOTED_PRINTABLE))
            if len(decoded) == len(text) - 2 * escapes:
                return decoded
        slow_escapes += escapes
        if slow_escapes > MAX_SLOW_ESCAPES:
            raise too_large("a long field that is not percent-encoded properly")
        return unquote_to_bytes(text.replace(b"+", b" "))

    fields: MultiDict[bytes] = MultiDict()
    while pairs:
        # Taking each pair out of the list frees it before its value is copied again.
        name, equals, value = pairs.pop(0).partition(b"=")
        if name or equals:
            fields.add(unescape(name).decode("latin-1"), unescape(value))
    return fields
