"""Creates the OpenAPI 3.1 description of the API from the declarations of the operations."""

import re
from collections.abc import Iterable, Iterator
from inspect import cleandoc
from types import NoneType
from typing import cast

from msgspec.structs import fields

import hearth.actions.all  # noqa: F401  # pyright: ignore[reportUnusedImport]
from hearth import __version__
from hearth.core.errors import ERRORS
from hearth.core.events.base import EVENTS, NO_INTENT_REQUIRED, Intent
from hearth.core.idempotency import KEY_HEADER, KEY_PATTERN
from hearth.core.messages.search.models import SearchResultsObject
from hearth.core.operations import (
    OPERATIONS,
    CalendarFile,
    FileDownload,
    Operation,
    PngImage,
    RawBody,
)
from hearth.core.permissions import permission_names
from hearth.core.unsupported_params import UNSUPPORTED_PARAMS, UnsupportedParam
from hearth.net.rest.oauth import TOKEN_ROUTES
from hearth.net.rest.router import is_text_param
from hearth.net.rest.schemas import ID_SCHEMA, Json, SchemaBuilder
from hearth.net.rest.tags import TAGS, find_tag
from hearth.runtime.scopes import BotScope, HumanScope, PublicScope, Scope

DESCRIPTION = """\
A chat server with version 10 of Discord's HTTP API and Gateway. Names, paths, fields and error
codes are Discord's.

Send bodies as JSON. Urlencoded and multipart forms work as well; a multipart form has its JSON in
`payload_json`. IDs and permissions are decimal strings in responses. Requests may use numbers.
Unknown keys are ignored. Parameters that Hearth does not support yet are rejected with code 40006.

Responses report the rate limit in `X-RateLimit-*` headers. Each caller can make 50 requests
a second in total."""

REASON_HEADER: Json = {
    "name": "X-Audit-Log-Reason",
    "in": "header",
    "description": "The reason, percent-encoded, for the guild's audit log.",
    "schema": {"type": "string", "maxLength": 4608, "pattern": "^[ -~]*$"},
}

IDEMPOTENCY_HEADER: Json = {
    "name": KEY_HEADER,
    "in": "header",
    "description": "A random value. A retry with the same value has no second effect.",
    "schema": {"type": "string", "pattern": KEY_PATTERN},
}

LIMIT_HEADERS: dict[str, tuple[str, str]] = {
    "X-RateLimit-Limit": ("integer", "Maximum requests in one window of time."),
    "X-RateLimit-Remaining": ("integer", "Remaining requests in this window."),
    "X-RateLimit-Reset": ("number", "The end of the window, in seconds since 1970."),
    "X-RateLimit-Reset-After": ("number", "Seconds until the end of the window."),
    "X-RateLimit-Bucket": ("string", "Operations with the same bucket share a limit."),
}
RETRY_HEADERS: dict[str, tuple[str, str]] = {
    "Retry-After": ("integer", "Seconds to wait."),
    "X-RateLimit-Scope": (
        "string",
        "`user` for the limit of one operation, `global` for the total, `shared` for overload.",
    ),
    "X-RateLimit-Global": ("string", "Present if the limit is the total of all operations."),
}
ERROR_RESPONSES: dict[int, tuple[str, str]] = {
    202: ("NotReady", "Messages are still being indexed. Try again after `retry_after` seconds."),
    400: (
        "Refused",
        "The request is invalid. With code 50035, `errors` names every invalid field.",
    ),
    401: ("Unknown", "The token is missing or invalid."),
    403: ("Forbidden", "The caller is not allowed to do this. `code` says why."),
    404: ("NotFound", "The object does not exist, or the caller cannot see it."),
    409: ("Conflict", "An earlier attempt took effect, or may have. `code` says which."),
    413: ("TooLarge", "The body is too large."),
    422: ("KeyReused", "The idempotency key was used with another body."),
    429: ("RateLimited", "Too many requests. Wait for `retry_after` seconds."),
    503: ("Overloaded", "The server is starting or stopping, or its disk is full. Try again."),
}


def describe_callers(operation: Operation) -> str:
    """Return who can call an operation, from the docstring of its scope."""
    description = " ".join((operation.scope.__doc__ or "").split()).removeprefix("For ")
    description = re.split(r"[.;]|, and for the server itself", description)[0]
    return re.sub(r" `\w+`", "", description)


def build_document() -> Json:
    """Return the whole OpenAPI document."""
    operations = [operation for operation in OPERATIONS.values() if operation.path]
    operations.sort(key=lambda operation: (operation.path, operation.method))
    schemas = SchemaBuilder()
    paths: dict[str, Json] = {}
    for operation in operations:
        paths.setdefault(operation.path, {})[operation.method.lower()] = _operation(
            operation, schemas
        )
    for row in UNSUPPORTED_PARAMS:
        _mark_unsupported(schemas, row)
    return {
        "openapi": "3.1.1",
        "info": {
            "title": "Hearth",
            "version": __version__,
            "summary": "A chat server that speaks Discord's HTTP API and Gateway.",
            "description": DESCRIPTION,
            "license": {"name": "Apache 2.0", "identifier": "Apache-2.0"},
        },
        "jsonSchemaDialect": "https://spec.openapis.org/oas/3.1/dialect/base",
        "servers": [{"url": "/api/v10"}],
        "tags": [{"name": tag.name, "description": tag.description} for tag in TAGS],
        "paths": paths,
        "components": {
            "schemas": dict(sorted((schemas.named | _error_schemas()).items())),
            "responses": _error_responses(),
            "parameters": {"Reason": REASON_HEADER, "IdempotencyKey": IDEMPOTENCY_HEADER},
            "headers": {
                name: {"description": description, "schema": {"type": kind}}
                for name, (kind, description) in (LIMIT_HEADERS | RETRY_HEADERS).items()
            },
            "securitySchemes": {
                "Person": {
                    "type": "apiKey",
                    "in": "header",
                    "name": "Authorization",
                    "description": "A user token, from `login`.",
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


def _mark_unsupported(schemas: SchemaBuilder, row: UnsupportedParam) -> None:
    """Add to a parameter's description that Hearth does not support it yet."""
    name = schemas.request_schema(OPERATIONS[row.operation].body)["$ref"].rpartition("/")[2]
    field = schemas.named[name]["properties"].get(row.parameter.partition(".")[0])
    if field is not None:
        prefix = "Partly not" if row.values or row.bits or "." in row.parameter else "Not"
        description = f"{prefix} supported yet: {row.why}."
        if description not in field.get("description", ""):
            field["description"] = f"{field.get('description', '')} {description}".strip()


def _operation(operation: Operation, schemas: SchemaBuilder) -> Json:
    """Return the description of one operation."""
    description = cleandoc(operation.handler.__doc__ or "").partition("\n")[2].strip()
    scope: type[Scope] = operation.scope
    spec: Json = {
        "operationId": operation.name,
        "tags": [find_tag(operation.path).name],
        "summary": operation.summary,
        "description": "\n\n".join(part for part in (description, _conditions(operation)) if part),
        "parameters": [*_path_parameters(operation), *_query_parameters(operation, schemas)],
        "responses": _responses(operation, schemas),
        "security": _security(scope),
        "x-permissions": list(permission_names(operation.needs)),
        "x-rate-limit": {"calls": operation.rate.limit, "seconds": operation.rate.per},
    }
    if operation.commits and scope.has_snapshot:
        spec["parameters"].append({"$ref": "#/components/parameters/Reason"})
    if operation.takes_key:
        spec["parameters"].append({"$ref": "#/components/parameters/IdempotencyKey"})
    if operation.body is not None:
        schema = schemas.request_schema(operation.body)
        resolved = schemas.named.get(schema.get("$ref", "").rpartition("/")[2], {})
        content: dict[str, object] = {"application/json": {"schema": schema}}
        if operation.body in RawBody.__subclasses__():
            content["application/octet-stream"] = {}
        required = not resolved or bool(resolved["required"])
        spec["requestBody"] = {"required": required, "content": content}
    return spec


def _conditions(operation: Operation) -> str:
    """Return a sentence that says who can call an operation."""
    description = f"For {describe_callers(operation)}"
    needs = ", ".join(f"`{name}`" for name in permission_names(operation.needs))
    if needs:
        description += f"; needs {needs}"
    return f"{description}. {operation.rate.limit} requests in {operation.rate.per:g} s."


def _security(scope: type[Scope]) -> list[dict[str, list[str]]]:
    bot: dict[str, list[str]] = {"Bot": []}
    user: dict[str, list[str]] = {"Person": []}
    if issubclass(scope, PublicScope) or scope.token_in_path:
        return [{}]
    if issubclass(scope, BotScope):
        return [bot]
    return [user] if issubclass(scope, HumanScope) else [bot, user]


def _path_parameters(operation: Operation) -> Iterator[Json]:
    for name in re.findall(r"{(\w+)}", operation.path):
        text = is_text_param(operation, name)
        schema: Json = {"type": "string", "minLength": 1} if text else ID_SCHEMA
        yield {"name": name, "in": "path", "required": True, "schema": schema}


def _query_parameters(operation: Operation, schemas: SchemaBuilder) -> Iterator[Json]:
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


def _responses(operation: Operation, schemas: SchemaBuilder) -> Json:
    success: Json = {"description": "Success.", "headers": _headers(LIMIT_HEADERS)}
    if operation.returns is FileDownload:
        success["content"] = {"application/octet-stream": {}}
    elif operation.returns is PngImage:
        success["content"] = {"image/png": {}}
    elif operation.returns is CalendarFile:
        success["content"] = {"text/calendar": {}}
    elif operation.returns is str:
        success["content"] = {operation.text_type: {}}
    elif operation.returns is not NoneType:
        schema = schemas.response_schema(operation.response_type)
        success |= {
            "description": "The response.",
            "content": {"application/json": {"schema": schema}},
        }
    possible = {400, 403, 404, 429, 503}
    if operation.takes_key:
        possible |= {409, 422}
    own_secret = operation.scope.token_in_path or operation.name in TOKEN_ROUTES
    if own_secret or not issubclass(operation.scope, PublicScope):
        possible.add(401)
    if operation.body is not None:
        possible.add(413)
    if operation.returns is SearchResultsObject:
        possible.add(202)
    responses = {str(operation.status): success}
    if operation.creates:
        responses["201"] = success | {"description": "The new object."}
    if operation.response_type is not operation.returns:
        responses["204"] = {
            "description": "There is no such object.",
            "headers": _headers(LIMIT_HEADERS),
        }
    return responses | {
        str(status): {"$ref": f"#/components/responses/{ERROR_RESPONSES[status][0]}"}
        for status in sorted(possible)
    }


_ERROR_SCHEMAS = {202: "NotReady", 429: "Wait"}
"""The schemas of errors with additional keys."""


def _error_responses() -> Json:
    return {
        name: {
            "description": description,
            "headers": _headers([*RETRY_HEADERS, *LIMIT_HEADERS] if status == 429 else []),
            "content": {
                "application/json": {
                    "schema": {
                        "$ref": f"#/components/schemas/{_ERROR_SCHEMAS.get(status, 'Error')}"
                    }
                }
            },
        }
        for status, (name, description) in ERROR_RESPONSES.items()
    }


def _error_schemas() -> Json:
    codes = sorted({row.code for row in ERRORS.values()})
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
            "description": "The result is not ready yet.",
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
            "description": "A rate limit error.",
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
            "intent": None if kind.intent == NO_INTENT_REQUIRED else Intent(kind.intent).name,
            "audience": kind.to,
            "permissions": list(permission_names(kind.needs)),
            "summary": (kind.__doc__ or "").strip(),
        }
        for name, kind in sorted(EVENTS.items())
    ]


def _commands() -> list[Json]:
    commands = [operation for operation in OPERATIONS.values() if operation.op is not None]
    return [
        {"op": command.op, "name": command.name, "summary": command.summary}
        for command in sorted(commands, key=lambda command: cast("int", command.op))
    ]
