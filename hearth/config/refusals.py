"""Explains why a setting was refused: which entry is invalid, and what is wrong with it.

The cause is found by trying corrections until the value is valid. No cause quotes the value, so
secrets get one too.
"""

import ipaddress
import re
import tomllib
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from typing import Any, cast

import msgspec

from hearth.config.convert import convert_value, describe_type
from hearth.config.normalize import has_type, ignore_warning, normalize_value
from hearth.config.sections import SECTIONS, SsoConfig
from hearth.config.values import Network
from hearth.util.urls import ENCODING_HINT, may_contain_secret

MAX_QUOTED_LENGTH = 100

_CREDENTIAL = re.compile(r"key|secret|password|token|\buser$")
"""Matches the names of settings whose value is a credential, or may be one by mistake."""

_PRIVATE_KEY = re.compile(r"PRIVATE KEY|AGE-SECRET-KEY", re.IGNORECASE)

_NUMBER_CORRECTIONS = (
    (r",", "", "Write the number without commas, and with a point before decimals."),
    (r"^([\d.]+) *[A-Za-z%/]+$", r"\1", "Write the number without a unit."),
    (r"^(\d+)\.\d+$", r"\1", "Use a whole number."),
    (r"^(\d+):\d+(/\w+)?$", r"\1", "Write one number, not a port mapping."),
)
_TEXT_CORRECTIONS = (
    (r"\s+#.*", "", "Move the comment to its own line."),
    (r"^(HEARTH_\w+)?=", "", "Write only the value, without the name and the equals sign."),
    (r"^[\\\"']+|[\\\"']+$", "", "Remove the quotes."),
    (r"^([\d.]+|[\w:]*::[\w:]*)/\d+$", r"\1", "Remove the prefix length."),
    (r"[\r\n]+", "", "It contains a line break."),
    (r"\s+", "", "It contains a space."),
    (r"[^ -~]", "", "It contains an invisible or non-ASCII character."),
    (r"(://[^:/]*):.*@", r"\1@", "Remove the password."),
    (r"(://|^)[^/]*:.*@", r"\1", "Remove the username and password."),
    (r"^\w+://", "", "Remove the URL scheme."),
    (r"(?<=[^:/])[/?#].*", "", "Remove the path."),
    (r":\d+(?=/|$)", ":1", "The port is out of range."),
    (r":\d+$", "", "Remove the port."),
    (r"^:?(\d+)$", r"127.0.0.1:\1", "Add a host before the port."),
    (r"^([\w.-]+|\[.*\])$", r"\1:1", "Add a port."),
    (r"^([\w:]*::[\w:]*):(\d+)$", r"[\1]:\2", "Put the IPv6 address in brackets."),
    (r"^.*<(.*)>$", r"\1", "Remove the name and the angle brackets."),
)
"""A pattern, its replacement, and the cause if the result is valid."""

_TOML_CAUSES = (
    (r"Cannot overwrite|twice|Duplicate", "", "It is already set above."),
    ("", r"^[^=]*=\s*\[?\s*[\u201c\u201d\u201e\u2018\u2019«]", "Use straight quotes."),
    (r"Unescaped|hex value", r"\\", "Put text with backslashes in single quotes."),
    ("Invalid value", r"=\s*(?i:true|false|yes|no|on|off)\s*$", "Write true or false."),
    ("Invalid value", r"=\s*$", "Add a value, or remove the line."),
    ("Expected '='", r"^\s*[\w.-]+\s*:", "Write = between the name and the value."),
    ("Expected '='", "=", "Put a name with spaces or symbols in quotes."),
    ('Illegal character|Unterminated|Expected "\'"', "=", "Close the quotes."),
    ("", r"=\s*[^\s\"'\[{]", "Put text in quotes, and write numbers without units or commas."),
)
"""Patterns for the parser's error and for the line, and the cause if both match."""


def explain_refusal(
    name: str, kind: Any, value: Any, *, strict: bool, secret: bool, quote: bool = True
) -> str:
    """Return the sentences that follow "NAME must be" for a value that `convert_value` refused.

    Without `quote`, only an entry of a longer list is quoted.
    """
    expected = describe_type(kind)
    if _PRIVATE_KEY.search(str(value)):
        return f"{expected}. This is a private key, which doesn't belong here."
    if has_type(kind, dict):
        return f"{expected}. {_explain_table(name, kind, value)}"
    secret = bool(secret or _CREDENTIAL.search(name) or may_contain_secret(value))
    is_list, position = has_type(kind, tuple), ""
    if is_list and isinstance(entries := normalize_value(kind, value, ignore_warning), list):
        entries = cast(list[Any], entries)
        for number, entry in enumerate(entries, 1):
            if not _is_valid(kind, [entry]):
                value, position = entry, f"entry {number}" if len(entries) > 1 else ""
                break
    shown = repr(value) if isinstance(value, str) else str(value).lower()
    is_short = len(shown) <= MAX_QUOTED_LENGTH and type(value) not in (dict, list)
    if is_short and (quote or position) and (value == "" or not secret):
        expected += f", not {shown}" + (f" ({position})" if position else "")
    elif position:
        expected += f". Check {position}"
    cause = _find_cause(kind, value, lambda fixed: [fixed] if is_list else fixed, strict=strict)
    if not cause and secret and re.search("://.*@", str(value)):
        cause = ENCODING_HINT
    return f"{expected}. {cause}".rstrip()


def _explain_table(name: str, kind: Any, value: Any) -> str:
    """Name the invalid entry. Its value isn't quoted, because it may be a misplaced secret."""
    table = normalize_value(kind, value, ignore_warning)
    if not isinstance(table, dict):
        return "Write it in braces, with = after each name and quotes around each value."
    for key, entry in cast(dict[str, Any], table).items():
        if _is_valid(kind, {key: entry}):
            continue
        if key in _setting_names(name):
            return f"The entry {key!r} is a setting. Move it above the [{name}] line."
        if isinstance(entry, dict):
            return f"The entry {key!r} is a table. Put a name that contains a dot in quotes."
        is_list = isinstance(entry, list)
        items = cast(list[Any], entry) if is_list else [entry]
        for number, item in enumerate(items, 1):
            if not _is_valid(kind, {key: [item]}):
                cause = _find_cause(kind, item, lambda fixed, key=key: {key: [fixed]}, strict=True)
                return f"Check value {number} of the entry {key!r}. {cause}".rstrip()
        return f"The entry {key!r} is not a list. Put its value in square brackets."
    return ""


def _setting_names(name: str) -> Collection[str]:
    return SECTIONS.get(name.partition(".")[0], SsoConfig).__struct_fields__


def _is_valid(kind: Any, value: Any, *, strict: bool = True) -> bool:
    with suppress(msgspec.ValidationError):
        convert_value(kind, value, strict=strict)
        return True
    return False


def _find_cause(kind: Any, value: Any, wrap: Callable[[Any], Any], *, strict: bool) -> str:
    """Return what is wrong with one value, or "". `wrap` puts it back into its list or table."""
    if isinstance(value, dict):
        return "It is a table. Write the setting as NAME = VALUE."
    if isinstance(value, list):
        return "It is a list." if value else "It is empty."
    text = str(value).lower() if isinstance(value, bool) else str(value)
    if strict and _is_valid(kind, wrap(text), strict=False):
        return "Remove the quotes." if isinstance(value, str) else "Put it in quotes."
    if not text.strip():
        return "It is empty."
    if re.fullmatch(r"\$(\w+|\{.+\}|\(\w+\))", text):
        return "Hearth doesn't expand variables here."
    for fixed, cause in _corrections(kind, text):
        if fixed and fixed != text and _is_valid(kind, wrap(fixed), strict=False):
            return cause
    return ""


def _corrections(kind: Any, text: str) -> Iterator[tuple[str, str]]:
    """Yield the likely corrections of an invalid text, each with the mistake that it corrects."""
    expected = describe_type(kind)
    if has_type(kind, int, float):
        for pattern, replacement, cause in _NUMBER_CORRECTIONS:
            yield re.sub(pattern, replacement, text), cause
    if has_type(kind, Network):
        with suppress(ValueError):
            yield str(ipaddress.ip_network(text, strict=False)), "The network has host bits set."
    if limit := re.search(r"to (\d+)(?= \w* ?(characters|letters))", expected):
        if len(text) > int(limit[1]):
            yield text[: int(limit[1])], "It is too long."
    elif limit := re.search(r"at least (\d+) characters", expected):
        yield text.ljust(int(limit[1]), "x"), "It is too short."
    for pattern, replacement, cause in _TEXT_CORRECTIONS:
        yield re.sub(pattern, replacement, text), cause
    if expected.startswith("an absolute path") and ":/" not in text and "@" not in text:
        yield f"/{text}", "It is a relative path. Begin it with a slash."
    if scheme := re.search(r"https://", expected) or re.search(r"\w+://", expected):
        yield scheme[0] + re.sub(r"^[\w+]+:/+", "", text), f"Begin it with {scheme[0]}."
    yield text.lower(), "Write it in lowercase."


def explain_toml_error(text: str, error: tomllib.TOMLDecodeError) -> str:
    """Return the parser's error, with the setting on that line and the likely cause."""
    lines, message = text.rstrip("\r\n").split("\n"), str(error)
    number = re.search(r"at line (\d+)", message)
    line = lines[min(int(number[1]), len(lines)) - 1 if number else -1].strip()
    # Only a known name is quoted, because the line may be part of a pasted secret.
    key = re.split(r"[\s=:]", line)[0]
    is_known = any(key in kind.__struct_fields__ for kind in (*SECTIONS.values(), SsoConfig))
    causes = (
        f" {cause}"
        for in_message, in_line, cause in _TOML_CAUSES
        if re.search(in_message, message) and re.search(in_line, line)
    )
    return f"{message}.{f' Check {key}.' if is_known else ''}{next(causes, '')}"
