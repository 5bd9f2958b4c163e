"""Turns requests of the API into calls of operations, and their replies into answers."""

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any, get_args
from urllib.parse import unquote

from msgspec import Struct

from hearth.actions.messages.files.direct_uploads import ingest_referenced_uploads
from hearth.core.errors import (
    INVALID_API_VERSION,
    ROUTE_NOT_FOUND,
    UNAUTHORIZED,
    ApiError,
    invalid_form,
)
from hearth.core.operations import (
    ANONYMOUS,
    OPERATIONS,
    UNSUPPORTED,
    FileDownload,
    Operation,
    OperationResult,
    PngImage,
    Principal,
)
from hearth.core.serialization import encode
from hearth.net.proxies import rate_limit_key
from hearth.net.rest import oauth
from hearth.net.rest.bodies import Request, read_body, read_json, read_query
from hearth.net.rest.fast_parser import FastRequest
from hearth.net.rest.reference import DOCUMENT_PATHS
from hearth.net.rest.responses import ApiResponse, rate_limit_headers
from hearth.net.rest.router import Router, parse_path_params
from hearth.runtime.dispatch import PermissionCheck, RequestContent, dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope

API_PATH = re.compile(r"/api(?:/v(\d+))?(/.*)$")
"""The paths of the API: the version, if there is one, and the path of the operation."""

ROUTE_CACHE_SIZE, MAX_CACHED_PATH_LENGTH = 512, 108
"""Number and maximum length of the latest paths whose route is remembered."""

_HEADER_PARAMS = {
    "agent": "User-Agent",
    "client": "Authorization",
    "event": "X-GitHub-Event",
    "fingerprint": "X-Fingerprint",
    "language": "Accept-Language",
    "proof": "X-Hearth-Proof",
    "properties": "X-Super-Properties",
}
"""The headers that operations can get as parameters."""

_NEED_GATEWAY_URL = frozenset({"get_gateway", "get_bot_gateway"})

_NEED_CLIENT_INFO = "/auth/", "/users/@me", "/applications/"
"""Operations that need facts about the client, because they check an identity."""


class Route(Struct, frozen=True, gc=False, kw_only=True):
    """Everything that follows from the method and the path of a request."""

    operation: Operation
    values: Mapping[str, str]
    """The parameters in the path, as text."""
    params: dict[str, Any] | None
    """The same with their types, or None if one is invalid."""
    context_params: tuple[str, ...]
    """The names of further parameters, which are facts about the request."""
    is_json: bool
    """Whether every response is an `ApiResponse`."""
    allows_cors: bool
    """Whether pages of other sites may read the response."""


class RestApi:
    """The HTTP API of one process.

    `count_request` counts the request of a user against the limit over all operations. `client_ip`
    returns the address of a request's client, and `gateway_url` the URL of the gateway for this
    client.
    """

    def __init__(
        self,
        runtime: Runtime,
        count_request: Callable[[Principal], None],
        client_ip: Callable[[Request], str],
        gateway_url: Callable[[Request], str],
    ) -> None:
        self._runtime = runtime
        self._count_request = count_request
        self._client_ip = client_ip
        self._gateway_url = gateway_url
        self._router = Router([*OPERATIONS.values(), *UNSUPPORTED.values()])
        self._resolve_cached = lru_cache(ROUTE_CACHE_SIZE)(self._resolve)

    def route(self, method: str, path: str) -> Route:
        """Return the route of a path that matches `API_PATH`; raise `ApiError` if it has none."""
        return (self._resolve_cached if len(path) <= MAX_CACHED_PATH_LENGTH else self._resolve)(
            method, path
        )

    def _resolve(self, method: str, full_path: str) -> Route:
        matched = API_PATH.match(full_path)
        if matched is None:
            raise ApiError(ROUTE_NOT_FOUND)
        version, path = matched.groups()
        # Many senders have a webhook URL with an old version, which Discord still takes.
        is_old_webhook = version in ("6", "7", "8") and path.startswith("/webhooks/")
        if version not in (None, "9", "10") and not is_old_webhook:
            raise ApiError(INVALID_API_VERSION)
        operation, values = self._router.find(method, path)
        params = None
        with suppress(ApiError):
            params = parse_path_params(operation, values)
        kinds = operation.returns, *get_args(operation.returns)
        is_page = path in DOCUMENT_PATHS or path == oauth.AUTHORIZE_PATH
        return Route(
            operation=operation,
            values=values,
            params=params,
            context_params=_context_params_for(operation),
            is_json=not (
                is_page or operation.returns is str or FileDownload in kinds or PngImage in kinds
            ),
            allows_cors=oauth.allows_cors(operation),
        )

    async def call(self, request: Request, route: Route) -> OperationResult:
        """Find the caller, and run the operation. Raises `ApiError`."""
        operation = route.operation
        caller = (
            ANONYMOUS
            if operation.scope.token_in_path
            else await self._authenticate(request, operation)
        )
        # Only callers with a token learn that an ID is invalid.
        params = (
            parse_path_params(operation, route.values) if route.params is None else {**route.params}
        )
        for name in route.context_params:
            params[name] = self._context_param(request, name)
        read = partial(self._read_request, request, operation, caller, params)
        return await dispatch(self._runtime, operation, caller, params, read=read)

    def build_response(self, route: Route, result: OperationResult) -> ApiResponse:
        """Return the answer with a reply that is JSON or empty."""
        operation, lines = (
            route.operation,
            rate_limit_headers(result.limit, self._runtime.clock.wall()),
        )
        if operation.status == 204 or result.value is None:
            return ApiResponse(204, b"", lines)
        if "client" in route.context_params:
            return ApiResponse(200, encode(result.value), oauth.NO_STORE + lines)
        return ApiResponse(201 if result.created else operation.status, encode(result.value), lines)

    async def _authenticate(self, request: Request, operation: Operation) -> Principal:
        token = request.headers.get("Authorization")
        caller = None if token is None else await self._runtime.tokens.authenticate(token)
        if caller is None and token is not None and operation.oauth:
            caller = await oauth.authenticate_header(self._runtime, token)
        if caller is None:
            if issubclass(operation.scope, PublicScope):
                return ANONYMOUS
            raise ApiError(UNAUTHORIZED)
        self._count_request(caller)
        return caller

    def _context_param(self, request: Request, name: str) -> str:
        if name == "address":
            return rate_limit_key(self._client_ip(request))
        if name == "gateway_url":
            return self._gateway_url(request)
        return header_text(request, _HEADER_PARAMS[name])

    async def _read_request(
        self,
        request: Request,
        operation: Operation,
        caller: Principal,
        params: dict[str, Any],
        check: PermissionCheck,
    ) -> RequestContent:
        """Return the content of a request. This is the dispatcher's `Reader`."""
        runtime, reason = self._runtime, request.headers.get("X-Audit-Log-Reason")
        content = RequestContent(reason=None if reason is None else _parse_audit_reason(reason))
        if operation.query is not None:
            content.query = read_query(request, operation)
        if operation.body is None:
            return content
        if isinstance(request, FastRequest):
            content.body = read_json(request, operation)
        else:
            sender = operation.scope.uploader_id(caller, params)
            content.body, content.uploads = await read_body(
                runtime, sender, request, operation, check
            )
        if runtime.files.presigner is not None:
            await ingest_referenced_uploads(runtime, caller.user_id, content.body)
        # The token may have been revoked during a long upload.
        if caller.token and not runtime.tokens.is_cached(caller):
            token = request.headers.get("Authorization", "")
            if await runtime.tokens.authenticate(token) is None:
                raise ApiError(UNAUTHORIZED)
        return content


def _context_params_for(operation: Operation) -> tuple[str, ...]:
    """Return the names of the facts about a request that an operation gets as parameters."""
    names: list[str] = []
    if not operation.scope.token_in_path and issubclass(operation.scope, PublicScope):
        names += ["address", "client"] if operation.name in oauth.TOKEN_ROUTES else ["address"]
    if operation.op is None and operation.name in _NEED_GATEWAY_URL:
        names += ["gateway_url"]
    elif operation.name == "execute_github_compatible_webhook":
        names += ["event"]
    elif operation.path.startswith("/console/"):
        names += ["address", "proof"]
    elif operation.method != "GET" and operation.path.startswith(_NEED_CLIENT_INFO):
        names += ["address", "agent", "properties", "language", "fingerprint"]
    return tuple(dict.fromkeys(names))


def header_text(request: Request, name: str) -> str:
    """Return a header as text. Invalid UTF-8 becomes question marks."""
    return request.headers.get(name, "").encode(errors="replace").decode()


def _parse_audit_reason(header: str) -> str | None:
    """Return the text of X-Audit-Log-Reason: percent-encoded UTF-8 with 1 to 512 characters."""
    try:
        reason = unquote(header, errors="strict").strip()
        reason.encode()
    except UnicodeError:
        reason = ""
    if len(reason) > 512 or (header and not reason):
        raise invalid_form(
            (("reason",), "BASE_TYPE_BAD_LENGTH", "Must be between 1 and 512 in length.")
        )
    return reason or None
