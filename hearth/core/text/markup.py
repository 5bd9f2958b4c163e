"""Builds HTML and XML. Every string is escaped, unless this module has produced it."""

import re
from html import escape
from typing import LiteralString

from msgspec import json


class Markup(str):
    """Serialized elements. String operations return a plain `str`, which is escaped again."""

    __slots__ = ()


_INVALID = r"\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff"
"""XML has no way to write these characters, and a single one breaks a whole feed."""

_replace_invalid = re.compile(f"[{_INVALID}]").sub
_find_special = re.compile(f"[{_INVALID}&<>\"']").search
_VOID_TAGS = frozenset({"br", "img", "input", "link", "meta"})


def _escape(text: str) -> str:
    return escape(_replace_invalid("\ufffd", text)) if _find_special(text) else text


def join(*children: str | None) -> Markup:
    """Concatenate texts and elements."""
    return Markup("".join([c if type(c) is Markup else _escape(c) for c in children if c]))


def tag(name: str, /, *children: str | None, **attributes: str | int | None) -> Markup:
    """Return an element. `name` is a literal, and may include a class, as in `div.text`.

    Underscores in attribute names become hyphens, and attributes that are None are left out.
    """
    name, _, css_class = name.partition(".")
    start = f'{name} class="{css_class}"' if css_class else name
    for key, value in attributes.items():
        if value is not None:
            start += f' {key.replace("_", "-")}="{_escape(str(value))}"'
    return Markup(f"<{start}/>" if name in _VOID_TAGS else f"<{start}>{join(*children)}</{name}>")


def fill(template: LiteralString, *values: str | int) -> Markup:
    """Format a template, which is faster than nesting `tag`. Its attributes must be quoted."""
    safe = [v if type(v) is Markup or isinstance(v, int) else _escape(v) for v in values]
    return Markup(template.format(*safe))


def lines(text: str) -> Markup:
    """Return a text with its line breaks as elements."""
    return Markup(_escape(text).replace("\n", "<br/>"))


def json_ld(data: object) -> Markup:
    """Return a block of structured data. HTML entities don't work there, but JSON escapes do."""
    text = json.encode(data).decode().replace("<", r"\u003c").replace("&", r"\u0026")
    return tag("script", Markup(text.replace(">", r"\u003e")), type="application/ld+json")
