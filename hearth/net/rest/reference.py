"""Shows the OpenAPI document as an HTML page. Its only script is the search; it loads nothing."""

import re
from functools import cache
from html import escape
from pathlib import Path
from typing import Any

from hearth.core.errors import ERRORS
from hearth.core.serialization import encode
from hearth.net.rest.cached_documents import CachedDocument, page_headers
from hearth.net.rest.schemas import Json

DOCUMENT_PATHS = frozenset({"/openapi.json", "/docs"})
"""The paths below /api with the documents that this file creates."""

TEMPLATE = Path(__file__).parent / "reference.html"


@cache
def cached_document(path: str) -> CachedDocument:
    """Return one of `DOCUMENT_PATHS`, built on first use."""
    from hearth.net.rest.openapi import build_document

    if path == "/openapi.json":
        return CachedDocument(encode(build_document()), "application/json")
    body = render_page(build_document()).encode()
    return CachedDocument(body, "text/html; charset=utf-8", page_headers(body))


def render_page(document: Json) -> str:
    operations = [
        {"method": method, "path": path, **operation}
        for path, methods in document["paths"].items()
        for method, operation in methods.items()
    ]
    schemas = document["components"]["schemas"]
    menu: list[str] = []
    parts: list[str] = [f'<section id="about"><h1>Hearth</h1>{_text(document["info"])}</section>']
    for tag in document["tags"]:
        name = tag["name"]
        anchor = "tag-" + name.lower().replace(" ", "-")
        tagged = [operation for operation in operations if name in operation["tags"]]
        menu.append(_menu(anchor, name, [(each["operationId"], each) for each in tagged]))
        html = "".join(_operation(each, schemas) for each in tagged)
        parts.append(
            f'<section id="{anchor}"><h2>{escape(name)}</h2>'
            f"<p>{_inline(tag['description'])}</p>{html}</section>"
        )
    parts += [
        _gateway(document),
        _errors(),
        '<section id="schemas"><h2>schemas</h2>'
        + "".join(_schema(name, schema, schemas) for name, schema in schemas.items())
        + "</section>",
    ]
    links = "".join(f'<a href="#{name}">{name}</a>' for name in ("gateway", "errors", "schemas"))
    template = TEMPLATE.read_text()
    return (
        template.replace("<!-- version -->", escape(document["info"]["version"]))
        .replace("<!-- menu -->", "".join(menu) + f'<div class="more">{links}</div>')
        .replace("<!-- content -->", "".join(parts))
    )


def _text(info: Json) -> str:
    paragraphs = info["description"].split("\n\n")
    return "".join(f"<p>{_inline(paragraph)}</p>" for paragraph in paragraphs)


def _inline(text: str) -> str:
    """Return a line of text as HTML, with its `code`."""
    return re.sub(r"`([^`]+)`", r"<code>\1</code>", escape(text, quote=False))


def _menu(anchor: str, name: str, tagged: list[tuple[str, Json]]) -> str:
    items = "".join(
        f'<li><a href="#{ident}" title="{escape(each["path"])}">'
        f'<b class="{each["method"]}">{each["method"]}</b>{_with_word_breaks(ident)}</a></li>'
        for ident, each in tagged
    )
    return f'<nav><a class="tag" href="#{anchor}">{escape(name)}</a><ul>{items}</ul></nav>'


def _with_word_breaks(name: str) -> str:
    """Return a name that can break after each underscore."""
    return escape(name).replace("_", "_<wbr>")


def _operation(operation: Json, schemas: Json) -> str:
    name, method = operation["operationId"], operation["method"]
    path = re.sub(r"({\w+})", r"<var>\1</var>", operation["path"].replace("/", "<wbr>/"))
    chips = [f"<code>{name}</code>" for name in operation["x-permissions"]]
    rate = operation["x-rate-limit"]
    chips.append(f"{rate['calls']} in {rate['seconds']:g} s")
    callers = [next(iter(each), "everybody").lower() for each in operation["security"]]
    chips.append(" or ".join({"person": "users", "bot": "bots"}.get(c, c) for c in callers))
    *details, _ = [part for part in operation["description"].split("\n\n") if part]
    parts = [
        f'<h3><a href="#{name}"><b class="{method}">{method}</b> <span>{path}</span></a></h3>',
        f'<p class="name">{_with_word_breaks(name)}</p>',
        f"<p>{_inline(operation['summary'])}</p>",
        *(f"<p>{_inline(detail)}</p>" for detail in details),
        '<p class="chips">' + "".join(f"<span>{chip}</span>" for chip in chips) + "</p>",
    ]
    rows = [
        _row(
            parameter["name"],
            parameter["schema"],
            parameter.get("required", False),
            parameter["in"],
        )
        for parameter in operation["parameters"]
        if "name" in parameter
    ]
    if rows:
        parts.append(_table("Parameters", rows))
    body = operation.get("requestBody")
    if body:
        schema = body["content"]["application/json"]["schema"]
        parts.append(
            _properties_table(f"Body: {_describe_type(schema)}", schemas, schema)
            or f"<p>{_describe_type(schema)}</p>"
        )
    for status, response in operation["responses"].items():
        if status.startswith("2"):
            content = response.get("content", {})
            html = [_describe_type(each.get("schema", {})) for each in content.values()] or [
                "no body"
            ]
            parts.append(f"<p>Response {status}: {', '.join(html)}</p>")
    return f'<article id="{name}">{"".join(parts)}</article>'


def _table(caption: str, rows: list[str]) -> str:
    return (
        f'<div class="wide"><table><caption>{caption}</caption>'
        f"<tbody>{''.join(rows)}</tbody></table></div>"
    )


def _row(name: str, schema: Json, required: bool, where: str = "") -> str:
    note = "" if where in ("", "query") else f" <small>{where}</small>"
    star = ' <small class="must">required</small>' if required and where != "path" else ""
    description = _inline(schema.get("description", ""))
    return (
        f"<tr><th><code>{_with_word_breaks(name)}</code>{note}{star}</th>"
        f"<td>{_describe_type(schema)}</td><td>{description}</td></tr>"
    )


def _properties_table(caption: str, schemas: Json, schema: Json) -> str:
    """Return the table of an object's keys, or nothing if it has none."""
    schema = schemas.get(schema.get("$ref", "").rpartition("/")[2], schema)
    required = schema.get("required", ())
    rows = [_row(key, each, key in required) for key, each in schema.get("properties", {}).items()]
    return _table(caption, rows) if rows else ""


def _schema(name: str, schema: Json, schemas: Json) -> str:
    description = "".join(
        f"<p>{_inline(p)}</p>" for p in schema.get("description", "").split("\n\n")
    )
    html = _properties_table("Keys", schemas, schema) or f"<p>{_describe_type(schema)}</p>"
    link = f'<a href="#schema-{name}">{escape(name)}</a>'
    return f'<article id="schema-{name}"><h3>{link}</h3>{description}{html}</article>'


def _describe_type(schema: Json) -> str:
    """Return a schema in words."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        return f'<a href="#schema-{name}">{name}</a>'
    if "anyOf" in schema:
        return " or ".join(_describe_type(each) for each in schema["anyOf"])
    if "enum" in schema:
        values = ", ".join(f"<code>{escape(str(each))}</code>" for each in schema["enum"])
        return f"one of {values}"
    kinds: Any = schema.get("type", "any")
    named = kinds if isinstance(kinds, str) else " or ".join(kinds)
    if kinds == "array":
        named = f"list of {_describe_type(schema['items'])}" if schema.get("items") else "list"
    elif isinstance(schema.get("additionalProperties"), dict):
        named = f"object of {_describe_type(schema['additionalProperties'])}"
    if schema.get("format") == "snowflake":
        named = "id"
    limits = "" if schema.get("format") == "snowflake" else _limits(schema)
    default = ""
    if schema.get("default") not in (None, "", []):
        default = f"; default <code>{escape(encode(schema['default']).decode())}</code>"
    return f"{named}{limits}{default}"


def _limits(schema: Json) -> str:
    """Return limits in words, such as `, 1 to 100 characters`."""
    for min_key, max_key, unit in (
        ("minLength", "maxLength", " characters"),
        ("minItems", "maxItems", " items"),
        ("minimum", "maximum", ""),
    ):
        low, high = schema.get(min_key), schema.get(max_key)
        # A limit of 2^63 only comes from the size of integers, so it is left out.
        if high is not None and high < 1 << 53:
            return f", {low or 0} to {high}{unit}" if low is not None else f", up to {high}{unit}"
        if low:
            return f", at least {low}{unit}"
    return ""


def _gateway(document: Json) -> str:
    """Return the section on the gateway's commands and events."""
    commands = [
        f"<tr><th>{each['op']}</th><td><code>{_with_word_breaks(each['name'])}</code></td>"
        f"<td>{_inline(each['summary'])}</td></tr>"
        for each in document["x-gateway-commands"]
    ]
    events = [
        f"<tr><th><code>{_with_word_breaks(each['name'])}</code></th>"
        f"<td>{_with_word_breaks(each['intent'] or 'no intent')}</td>"
        f"<td>{_inline(each['summary'])}</td></tr>"
        for each in document["x-gateway-events"]
    ]
    return (
        '<section id="gateway"><h2>gateway</h2><p>Messages on the WebSocket. '
        '<a href="#get_gateway">get_gateway</a> returns its URL.</p>'
        f"<article>{_table('Commands', commands)}</article>"
        f"<article>{_table('Events', events)}</article></section>"
    )


def _errors() -> str:
    """Return the table of errors."""
    rows = [
        f"<tr><th>{row.code}</th><td>{row.status}</td>"
        f"<td>{escape(row.text)}<br><small>{_inline(row.remedy)}</small></td></tr>"
        for row in sorted(ERRORS.values(), key=lambda row: (row.code, row.status))
    ]
    return (
        '<section id="errors"><h2>errors</h2><p>Each error has a <code>code</code>, a '
        "<code>message</code> and an HTTP status.</p>"
        f"<article>{_table('Codes', rows)}</article></section>"
    )
