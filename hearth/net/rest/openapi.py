"""Creates the OpenAPI 3.1 description of the API from the declarations of the operations."""

import re
from collections.abc import Iterable, Iterator
from inspect import cleandoc
from types import NoneType
from typing import cast

from msgspec.structs import fields

import hearth.actions.all  # noqa: F401  # pyright: ignore[reportUnusedImport]
from hearth import __version__
from hearth.core.deferred import ROWS as DEFERRED
from hearth.core.deferred import Deferred
from hearth.core.errors import ROWS
from hearth.core.events.base import ALWAYS, EVENTS, Intent
from hearth.core.models.search import FoundObject
from hearth.core.operations import OPERATIONS, File, Operation, Png, RawBody
from hearth.core.permissions import names
from hearth.net.rest.oauth import TOKEN_ROUTES
from hearth.net.rest.routes import is_text
from hearth.net.rest.schemas import ID, Json, Schemas
from hearth.net.rest.tags import TAGS, find_tag
from hearth.world.scopes import AsBot, AsPerson, Open, Scope

ABOUT = """\
A chat server with version 10 of Discord's HTTP API and Gateway. Names, paths, fields and error
codes are Discord's.

Send bodies as JSON. Urlencoded and multipart forms work as well; a multipart form has its JSON in
`payload_json`. IDs and permissions are decimal strings in replies, and can be numbers in requests.
Unknown keys are ignored. Parameters that Hearth does not support yet are refused with code 40006.

Each reply has the caller's rate limit in its `X-RateLimit-*` headers. A caller can make 50 requests
a second in total."""

REASON: Json = {
    "name": "X-Audit-Log-Reason",
    "in": "header",
    "description": "The reason, percent-encoded, for the guild's audit log.",
    "schema": {"type": "string", "maxLength": 4608, "pattern": "^[ -~]*$"},
}

LIMIT_HEADERS: dict[str, tuple[str, str]] = {
    "X-RateLimit-Limit": ("integer", "Maximum requests in one window of time."),
    "X-RateLimit-Remaining": ("integer", "Remaining requests in this window."),
    "X-RateLimit-Reset": ("number", "The end of the window, in seconds since 1970."),
    "X-RateLimit-Reset-After": ("number", "Seconds until the end of the window."),
    "X-RateLimit-Bucket": ("string", "Operations with the same bucket share a limit."),
}
WAIT_HEADERS: dict[str, tuple[str, str]] = {
    "Retry-After": ("integer", "Seconds to wait."),
    "X-RateLimit-Scope": (
        "string",
        "`user` for the limit of one operation, `global` for the total.",
    ),
    "X-RateLimit-Global": ("string", "Present if the limit is the total of all operations."),
}
REFUSALS: dict[int, tuple[str, str]] = {
    202: ("NotReady", "Messages are still being indexed. Try again after `retry_after` seconds."),
    400: (
        "Refused",
        "The request is invalid. With code 50035, `errors` names every invalid field.",
    ),
    401: ("Unknown", "The token is missing or invalid."),
    403: ("Forbidden", "The caller is not allowed to do this. `code` says why."),
    404: ("NotFound", "The object does not exist, or the caller cannot see it."),
    413: ("TooLarge", "The body is too large."),
    429: ("RateLimited", "Too many requests. Wait for `retry_after` seconds."),
    503: ("Overloaded", "The server is starting or stopping, or its disk is full. Try again."),
}


def caller(operation: Operation) -> str:
    """Return who can call an operation, from the docstring of its scope."""
    said = " ".join((operation.scope.__doc__ or "").split()).removeprefix("For ")
    said = re.split(r"[.;]|, and for the server itself", said)[0]
    return re.sub(r" `\w+`", "", said)


def document() -> Json:
    """Return the whole OpenAPI document."""
    operations = [each for each in OPERATIONS.values() if each.path]
    operations.sort(key=lambda operation: (operation.path, operation.method))
    schemas = Schemas()
    paths: dict[str, Json] = {}
    for each in operations:
        paths.setdefault(each.path, {})[each.method.lower()] = _operation(each, schemas)
    for row in DEFERRED:
        _say_waits(schemas, row)
    return {
        "openapi": "3.1.1",
        "info": {
            "title": "Hearth",
            "version": __version__,
            "summary": "A chat server that speaks Discord's HTTP API and Gateway.",
            "description": ABOUT,
            "license": {"name": "Apache 2.0", "identifier": "Apache-2.0"},
        },
        "jsonSchemaDialect": "https://spec.openapis.org/oas/3.1/dialect/base",
        "servers": [{"url": "/api/v10"}],
        "tags": [{"name": tag.name, "description": tag.description} for tag in TAGS],
        "paths": paths,
        "components": {
            "schemas": dict(sorted((schemas.named | _errors()).items())),
            "responses": _refusals(),
            "parameters": {"Reason": REASON},
            "headers": {
                name: {"description": said, "schema": {"type": kind}}
                for name, (kind, said) in (LIMIT_HEADERS | WAIT_HEADERS).items()
            },
            "securitySchemes": {
                "Person": {
                    "type": "apiKey",
                    "in": "header",
                    "name": "Authorization",
                    "description": "The token of a person, from `login`.",
                },
                "Bot": {
                    "type": "apiKey",
                    "in": "header",
                    "name": "Authorization",
                    "description": "`Bot ` and the token of a bot.",
                },
            },
        },
        "x-gateway-events": _events(),
        "x-gateway-commands": _commands(),
    }


def _say_waits(schemas: Schemas, row: Deferred) -> None:
    """Add to a parameter's description that Hearth does not support it yet."""
    name = schemas.form(OPERATIONS[row.operation].body)["$ref"].rpartition("/")[2]
    field = schemas.named[name]["properties"].get(row.parameter.partition(".")[0])
    if field is not None:
        some = "Partly not" if row.values or row.bits or "." in row.parameter else "Not"
        said = f"{some} supported yet: {row.why}."
        if said not in field.get("description", ""):
            field["description"] = f"{field.get('description', '')} {said}".strip()


def _operation(operation: Operation, schemas: Schemas) -> Json:
    """Return the description of one operation."""
    said = cleandoc(operation.verb.__doc__ or "").partition("\n")[2].strip()
    scope: type[Scope] = operation.scope
    shown: Json = {
        "operationId": operation.name,
        "tags": [find_tag(operation.path).name],
        "summary": operation.summary,
        "description": "\n\n".join(part for part in (said, _conditions(operation)) if part),
        "parameters": [*_in_path(operation), *_in_query(operation, schemas)],
        "responses": _responses(operation, schemas),
        "security": _security(scope),
        "x-permissions": list(names(operation.needs)),
        "x-rate-limit": {"calls": operation.rate.limit, "seconds": operation.rate.per},
    }
    if operation.commits and scope.holds_guild:
        shown["parameters"].append({"$ref": "#/components/parameters/Reason"})
    if operation.body is not None:
        schema = schemas.form(operation.body)
        named = schemas.named.get(schema.get("$ref", "").rpartition("/")[2], {})
        content: dict[str, object] = {"application/json": {"schema": schema}}
        if operation.body in RawBody.__subclasses__():
            content["application/octet-stream"] = {}
        required = not named or bool(named["required"])
        shown["requestBody"] = {"required": required, "content": content}
    return shown


def _conditions(operation: Operation) -> str:
    """Return a sentence that says who can call an operation."""
    said = f"For {caller(operation)}"
    needs = ", ".join(f"`{name}`" for name in names(operation.needs))
    if needs:
        said += f"; needs {needs}"
    return f"{said}. {operation.rate.limit} requests in {operation.rate.per:g} s."


def _security(scope: type[Scope]) -> list[dict[str, list[str]]]:
    bot: dict[str, list[str]] = {"Bot": []}
    person: dict[str, list[str]] = {"Person": []}
    if issubclass(scope, Open):
        return [{}]
    if issubclass(scope, AsBot):
        return [bot]
    return [person] if issubclass(scope, AsPerson) else [bot, person]


def _in_path(operation: Operation) -> Iterator[Json]:
    for name in re.findall(r"{(\w+)}", operation.path):
        text = is_text(operation, name)
        schema: Json = {"type": "string", "minLength": 1} if text else ID
        yield {"name": name, "in": "path", "required": True, "schema": schema}


def _in_query(operation: Operation, schemas: Schemas) -> Iterator[Json]:
    if operation.query is None:
        return
    required = {field.encode_name for field in fields(operation.query) if field.required}
    for name, schema in schemas.properties(operation.query, form=True).items():
        # A query cannot have null.
        kinds = [kind for kind in schema.get("anyOf", []) if kind != {"type": "null"}]
        rest = {key: value for key, value in schema.items() if key != "anyOf"}
        if kinds:
            rest |= kinds[0] if len(kinds) == 1 else {"anyOf": kinds}
        yield {"name": name, "in": "query", "required": name in required, "schema": rest}


def _headers(names: Iterable[str]) -> Json:
    return {name: {"$ref": f"#/components/headers/{name}"} for name in names}


def _responses(operation: Operation, schemas: Schemas) -> Json:
    good: Json = {"description": "Success.", "headers": _headers(LIMIT_HEADERS)}
    if operation.returns is File:
        good["content"] = {"application/octet-stream": {}}
    elif operation.returns is Png:
        good["content"] = {"image/png": {}}
    elif operation.returns is str:
        good["content"] = {operation.text_type: {}}
    elif operation.returns is not NoneType:
        schema = schemas.reply(operation.reply)
        good |= {"description": "The reply.", "content": {"application/json": {"schema": schema}}}
    possible = {400, 403, 404, 429, 503}
    own_secret = operation.scope.token_in_path or operation.name in TOKEN_ROUTES
    if own_secret or not issubclass(operation.scope, Open):
        possible.add(401)
    if operation.body is not None:
        possible.add(413)
    if operation.returns is FoundObject:
        possible.add(202)
    answers = {str(operation.status): good}
    if operation.creates:
        answers["201"] = good | {"description": "The new object."}
    if operation.reply is not operation.returns:
        answers["204"] = {
            "description": "There is no such object.",
            "headers": _headers(LIMIT_HEADERS),
        }
    return answers | {
        str(status): {"$ref": f"#/components/responses/{REFUSALS[status][0]}"}
        for status in sorted(possible)
    }


_FORMS = {202: "NotReady", 429: "Wait"}
"""The schemas of errors with further keys."""


def _refusals() -> Json:
    return {
        name: {
            "description": said,
            "headers": _headers([*WAIT_HEADERS, *LIMIT_HEADERS] if status == 429 else []),
            "content": {
                "application/json": {
                    "schema": {"$ref": f"#/components/schemas/{_FORMS.get(status, 'Error')}"}
                }
            },
        }
        for status, (name, said) in REFUSALS.items()
    }


def _errors() -> Json:
    """Return the schemas of errors."""
    codes = sorted({row.code for row in ROWS.values()})
    common: Json = {
        "message": {"type": "string"},
        "code": {"enum": codes, "description": "0 where HTTP's status says it all."},
    }
    errors: Json = {"$ref": "#/components/schemas/FormErrors"}
    return {
        "Error": {
            "title": "Error",
            "description": "An error.",
            "type": "object",
            "properties": common | {"errors": errors},
            "required": ["message", "code"],
        },
        "FormErrors": {
            "title": "FormErrors",
            "description": "Invalid fields by key and index, with their problems under `_errors`.",
            "type": "object",
            "properties": {
                "_errors": {
                    "type": "array",
                    "items": {
                        "type": "object",
                        "properties": {
                            "code": {"type": "string"},
                            "message": {"type": "string"},
                        },
                        "required": ["code", "message"],
                    },
                }
            },
            "additionalProperties": errors,
        },
        "NotReady": {
            "title": "NotReady",
            "description": "The answer is not ready yet.",
            "type": "object",
            "properties": common
            | {
                "documents_indexed": {"type": "integer", "minimum": 0},
                "retry_after": {"type": "integer", "minimum": 0, "description": "Seconds."},
            },
            "required": ["message", "code", "documents_indexed", "retry_after"],
        },
        "Wait": {
            "title": "Wait",
            "description": "An error that ends after some time.",
            "type": "object",
            "properties": common
            | {
                "retry_after": {"type": "number", "minimum": 0, "description": "Seconds."},
                "global": {
                    "type": "boolean",
                    "description": "Whether the limit is the total of all operations.",
                },
            },
            "required": ["message", "code", "retry_after", "global"],
        },
    }


def _events() -> list[Json]:
    """Return the gateway's events. OpenAPI has no place for them."""
    return [
        {
            "name": name,
            "intent": None if kind.intent == ALWAYS else Intent(kind.intent).name,
            "audience": kind.to,
            "permissions": list(names(kind.needs)),
            "summary": (kind.__doc__ or "").strip(),
        }
        for name, kind in sorted(EVENTS.items())
    ]


def _commands() -> list[Json]:
    """Return the gateway's commands."""
    commands = [each for each in OPERATIONS.values() if each.op is not None]
    return [
        {"op": each.op, "name": each.name, "summary": each.summary}
        for each in sorted(commands, key=lambda each: cast("int", each.op))
    ]
