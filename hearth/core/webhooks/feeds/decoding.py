"""Reads a feed's characters and dates, which sites often declare wrongly or not at all."""

import re
from email.utils import mktime_tz, parsedate_tz

from hearth.core.messages.previews.decoding import choose_charset, decode_page, decompress
from hearth.core.serialization import parse_timestamp

_DECLARED_CHARSET = re.compile(rb"""\s*<\?xml[^>]*\sencoding\s*=\s*["']([\w.:-]+)""")

_ZONES = {
    "-1000": "HST", "-0900": "AKST", "-0800": "AKDT PST", "-0700": "MST PDT",
    "-0600": "CST MDT", "-0500": "CDT COT EST PET", "-0400": "AST CLT EDT", "-0330": "NST",
    "-0300": "ADT ART BRT CLST", "-0230": "NDT", "+0000": "GMT UT UTC WET Z",
    "+0100": "BST CET MET MEZ WAT WEST", "+0200": "CAT CEST EET MESZ MEST SAST",
    "+0300": "EAT EEST IDT MSK TRT", "+0330": "IRST", "+0400": "GST", "+0500": "PKT",
    "+0530": "IST", "+0545": "NPT", "+0700": "ICT WIB", "+0800": "AWST HKT MYT PHT SGT WITA",
    "+0900": "JST KST WIT", "+0930": "ACST", "+1000": "AEST", "+1030": "ACDT", "+1100": "AEDT",
    "+1200": "NZST", "+1300": "NZDT",
}  # fmt: skip
"""An ambiguous name has its meaning in RFC 822, or else its most common one."""

_OFFSETS = {name: offset for offset, names in _ZONES.items() for name in names.split()}
_TIME = re.compile(
    r"(?<=[\sT])(?P<hour>\d\d?)(?P<rest>:\d\d(?::\d\d)?)\s*(?P<half>[AP]M\b)?\s*"
    r"(?:(?P<name>[A-Z]{1,4})|(?:GMT|UTC)?(?P<sign>[+-])(?P<hours>\d\d?):?(?P<minutes>\d\d)?)?$",
    re.ASCII,
)
_YEAR_FIRST = re.compile(r"^(\d{4})[/.-](\d\d?)[/.-](\d\d?)\b", re.ASCII)


def decode_feed(data: bytes, content_type: str) -> str:
    """Return the text of a feed, which may be cut at any byte. Its `<meta>` tags don't count."""
    from w3lib.encoding import http_content_type_encoding, resolve_encoding  # imported on first use

    data = decompress(data)
    declaration = _DECLARED_CHARSET.match(data)
    declared = resolve_encoding(declaration[1].decode()) if declaration else None
    # Web servers add their default charset to any file, so the document's own word comes first.
    labels = declared, http_content_type_encoding(content_type)
    legacy = next((label for label in labels if label and not label.startswith("utf")), None)
    return decode_page(data, f"text/xml; charset={choose_charset(data, legacy)}")


def parse_date(text: str) -> int | None:
    """Return the epoch milliseconds of an ISO 8601 or RFC 822 time. The default zone is UTC."""
    text = _TIME.sub(_normalize_time, " ".join(text.split()))
    text = _YEAR_FIRST.sub(lambda match: "{}-{:0>2}-{:0>2}".format(*match.groups()), text)
    wall_ms = parse_timestamp(text)
    if wall_ms is not None:
        return wall_ms
    try:
        fields = parsedate_tz(text)
        return fields and mktime_tz((*fields[:9], fields[9] or 0)) * 1000
    except (ValueError, OverflowError, IndexError):
        return None


def _normalize_time(match: re.Match[str]) -> str:
    """Return a time on the 24-hour clock, with its zone as an offset."""
    hour = int(match["hour"])
    if match["half"]:
        hour = hour % 12 + 12 * (match["half"] == "PM")
    offset = _OFFSETS.get(match["name"], "")
    if match["sign"]:
        offset = f"{match['sign']}{match['hours']:0>2}{match['minutes'] or '00'}"
    return f"{hour:02}{match['rest']}{offset}"
