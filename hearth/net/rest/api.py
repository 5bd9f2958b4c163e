"""The REST API: translates between HTTP requests and operations.

For each request under /api, `HttpApp` calls three methods of `RestApi` in order: `route` finds the
operation, `call` authenticates the caller and hands over to the dispatcher, and `build_response`
encodes the result.

Routes come from the `@operation` decorators in `hearth/actions`, so a new endpoint needs no code
here. Permissions and per-route rate limits are checked in `hearth/runtime/dispatch.py`.
"""

import re
from collections.abc import Callable, Mapping
from functools import lru_cache, partial
from typing import Any
from urllib.parse import unquote

from aiohttp import web
from msgspec import Struct, json

from hearth.actions.messages.files.direct_uploads import ingest_referenced_uploads
from hearth.actions.threads.lists import get_active_guild_threads
from hearth.core.errors import (
    UNAUTHORIZED,
    ApiError,
    invalid_form,
)
from hearth.core.idempotency import (
    CHANGE_HEADER,
    CHANGE_PARAM,
    CHANGE_PATTERN,
    KEY_HEADER,
    KEY_PARAM,
    KEY_PATTERN,
    NO_REPLAY_HEADER,
    NO_REPLAY_PARAM,
)
from hearth.core.moderation.notices import SHOW_REASON_HEADER, SHOW_REASON_PARAM
from hearth.core.operations import (
    ANONYMOUS,
    OPERATIONS,
    UNSUPPORTED,
    CalendarFile,
    Operation,
    OperationResult,
    Principal,
    operation_of,
)
from hearth.core.serialization import decode, encode
from hearth.net.compression.deflate import gzip_json
from hearth.net.compression.policy import COMPRESSED_OPERATIONS
from hearth.net.proxies import rate_limit_key
from hearth.net.rest import oauth, versions
from hearth.net.rest.bodies import read_body, read_query
from hearth.net.rest.cached_documents import accepted_encodings
from hearth.net.rest.responses import ApiResponse, rate_limit_headers
from hearth.net.rest.router import Router, parse_path_params
from hearth.net.rest.versions import MAX_AUDIT_REASON_LENGTH
from hearth.runtime.dispatch import (
    PermissionCheck,
    RequestContent,
    dispatch_operation,
    dispatch_request,
)
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope
from hearth.util.fair_queue import compute_threads, on_behalf_of

ROUTE_CACHE_SIZE = 512
MAX_CACHED_PATH_LENGTH = 108
"""Longer paths bypass the route cache, which bounds its memory."""

MIN_GZIP_BYTES = 512
MAX_INLINE_GZIP_BYTES = 64 * 1024
"""Larger responses are compressed in a thread. Smaller ones take about a millisecond at most."""


_HEADER_PARAMS = {
    "agent": "User-Agent",
    "client": "Authorization",
    "etag": "If-None-Match",
    "event": "X-GitHub-Event",
    "fingerprint": "X-Fingerprint",
    "language": "Accept-Language",
    "proof": "X-Hearth-Proof",
    "properties": "X-Super-Properties",
}
"""Context parameters that come from request headers."""

_GATEWAY_OPERATIONS = frozenset({"get_gateway", "get_bot_gateway"})

_ACCOUNT_PATHS = "/auth/", "/users/@me", "/applications/"
"""Writes under these paths verify an identity, so they get details about the client."""


class Route(Struct, frozen=True, gc=False, kw_only=True):
    """Everything that depends only on a request's method and path, and can be cached."""

    operation: Operation
    raw_params: Mapping[str, str]
    """The path parameters as strings."""
    params: dict[str, Any] | None
    """The parsed path parameters, or None if one is invalid."""
    context_params: tuple[str, ...]
    """Names of the extra parameters taken from the request, such as the client's IP address."""
    allows_cors: bool
    """Whether the response gets CORS headers."""
    version: int
    accepts_old_fields: bool
    lists_threads: bool
    """Whether this is the old route for a channel's active threads, which takes two operations."""


class RestApi:
    """Routes, authenticates and decodes API requests.

    `count_request` charges the caller's global rate limit. `client_ip` and `gateway_url` are
    callbacks because they depend on the reverse proxy settings.
    """

    def __init__(
        self,
        runtime: Runtime,
        count_request: Callable[[Principal], None],
        client_ip: Callable[[web.BaseRequest], str],
        gateway_url: Callable[[web.BaseRequest], str],
    ) -> None:
        self._runtime = runtime
        self._count_request = count_request
        self._client_ip = client_ip
        self._gateway_url = gateway_url
        self._router = Router([*OPERATIONS.values(), *UNSUPPORTED.values()])
        self._resolve_cached = lru_cache(ROUTE_CACHE_SIZE)(self._resolve)

    def route(self, method: str, path: str) -> Route:
        """Return the route for a full request path. Raise `ApiError` if there is none."""
        if len(path) > MAX_CACHED_PATH_LENGTH:
            return self._resolve(method, path)
        return self._resolve_cached(method, path)

    async def call(self, request: web.BaseRequest, route: Route) -> OperationResult:
        """Authenticate the request and run its operation. Raises `ApiError`."""
        operation = route.operation
        if operation.scope.token_in_path:
            caller = ANONYMOUS  # The scope checks the webhook or interaction token itself.
        else:
            caller = await self._authenticate(request, operation)
        if route.params is None:
            # Raises the error that `_resolve` deferred, so that a 401 takes precedence over it.
            params = parse_path_params(operation, route.raw_params)
        else:
            params = route.params.copy()  # Cached routes are shared between requests.
        for name in route.context_params:
            params[name] = self._context_param(request, name)
        if operation.takes_key and (key := request.headers.get(KEY_HEADER)):
            params[KEY_PARAM] = _parse_idempotency_key(key)
            if request.headers.get(NO_REPLAY_HEADER) == "1":
                params[NO_REPLAY_PARAM] = 1
        if caller.user_id and (change_ids := request.headers.get(CHANGE_HEADER)):
            params[CHANGE_PARAM] = _parse_change_ids(change_ids)
        if request.headers.get(SHOW_REASON_HEADER) == "1":
            params[SHOW_REASON_PARAM] = 1
        read = partial(self._read_request, request, route, caller, params)
        result = await dispatch_request(self._runtime, operation, caller, params, read=read)
        return await self._list_threads(caller, result) if route.lists_threads else result

    async def _list_threads(self, caller: Principal, found: OperationResult) -> OperationResult:
        channel = json.decode(encode(found.value))
        operation = operation_of(get_active_guild_threads)
        params = {"guild_id": int(channel.get("guild_id") or 0)}
        result = await dispatch_operation(self._runtime, operation, caller, params)
        result.value = versions.channel_threads(json.decode(encode(result.value)), channel["id"])
        return result

    async def build_response(
        self, request: web.BaseRequest, route: Route, result: OperationResult
    ) -> ApiResponse:
        """Encode a JSON or empty result, with its rate limit headers."""
        operation = route.operation
        limit = None if "X-Hearth-Lean" in request.headers else result.limit
        headers = rate_limit_headers(limit, self._runtime.clock.wall())
        if operation.status == 204 or result.value is None:
            return ApiResponse(204, b"", headers)
        if result.gaps:
            headers += f"X-Hearth-Gaps: {result.gaps}\r\n"
        body = encode(result.value)
        if route.version < 8:
            body = versions.downgrade_response(route.version, body)
        if operation.name in oauth.TOKEN_ROUTES:
            return ApiResponse(200, body, oauth.NO_STORE + headers)
        if len(body) >= MIN_GZIP_BYTES and _may_compress(request, operation):
            headers += "Vary: Accept-Encoding\r\n"
            if compressed := await self._gzip_if_accepted(request, body):
                body, headers = compressed, headers + "Content-Encoding: gzip\r\n"
        return ApiResponse(201 if result.created else operation.status, body, headers)

    async def _gzip_if_accepted(self, request: web.BaseRequest, body: bytes) -> bytes | None:
        if "gzip" not in accepted_encodings(request.headers.get("Accept-Encoding", "")):
            return None
        if len(body) <= MAX_INLINE_GZIP_BYTES:
            return gzip_json(body)
        with on_behalf_of(rate_limit_key(self._client_ip(request))):
            return await compute_threads.run(partial(gzip_json, body))

    def _resolve(self, method: str, full_path: str) -> Route:
        version, path = versions.split_version(full_path)
        operation, raw_params = self._router.find(*versions.upgrade_route(version, method, path))
        try:
            params = parse_path_params(operation, raw_params)
        except ApiError:
            params = None
        return Route(
            operation=operation,
            raw_params=raw_params,
            params=params,
            context_params=_context_params_for(operation),
            allows_cors=oauth.allows_cors(operation),
            version=version,
            accepts_old_fields=versions.accepts_old_fields(version, operation),
            lists_threads=operation.name == "get_channel" and "/threads/" in path,
        )

    async def _authenticate(self, request: web.BaseRequest, operation: Operation) -> Principal:
        header = request.headers.get("Authorization")
        if header is not None:
            caller = await self._runtime.tokens.authenticate(header)
            if caller is None and operation.oauth:
                caller = await oauth.authenticate_header(self._runtime, header)
            if caller is not None:
                if not operation.per_session:
                    self._count_request(caller)
                return caller
        if issubclass(operation.scope, PublicScope):
            return ANONYMOUS
        raise ApiError(UNAUTHORIZED)

    def _context_param(self, request: web.BaseRequest, name: str) -> str:
        if name == "address":
            return rate_limit_key(self._client_ip(request))
        if name == "gateway_url":
            return self._gateway_url(request)
        return header_text(request, _HEADER_PARAMS[name])

    async def _read_request(
        self,
        request: web.BaseRequest,
        route: Route,
        caller: Principal,
        params: dict[str, Any],
        check: PermissionCheck,
    ) -> RequestContent:
        """Decode the request. The dispatcher calls this as its `RequestReader`."""
        runtime, operation = self._runtime, route.operation
        content = RequestContent()
        reason_header = request.headers.get("X-Audit-Log-Reason")
        if reason_header:
            content.reason = _parse_audit_reason(reason_header)
        if operation.query is not None:
            content.query = read_query(request, operation)
        decoder = decode
        if route.accepts_old_fields:
            decoder = versions.LegacyDecoder(operation, request.rel_url.query, content).decode
        if operation.body is None:
            return content
        uploader_id = operation.scope.uploader_id(caller, params)
        content.body, content.uploads = await read_body(
            runtime, uploader_id, request, operation, check, decoder
        )
        if runtime.files.presigner is not None:
            await ingest_referenced_uploads(runtime, caller.user_id, content.body)
        # The token may have been revoked during a long upload.
        if caller.token and not runtime.tokens.is_cached(caller):
            token = request.headers.get("Authorization", "")
            if await runtime.tokens.authenticate(token) is None:
                raise ApiError(UNAUTHORIZED)
        return content


def _may_compress(request: web.BaseRequest, operation: Operation) -> bool:
    is_bot = request.headers.get("Authorization", "").startswith("Bot ")
    return operation.name in COMPRESSED_OPERATIONS and not is_bot


def header_text(request: web.BaseRequest, name: str) -> str:
    """Return a header as text. Invalid UTF-8 becomes question marks."""
    return request.headers.get(name, "").encode(errors="replace").decode()


def _context_params_for(operation: Operation) -> tuple[str, ...]:
    """Return the names of the context parameters that an operation receives."""
    names: list[str] = []
    if not operation.scope.token_in_path and issubclass(operation.scope, PublicScope):
        names += ["address", "client"] if operation.name in oauth.TOKEN_ROUTES else ["address"]
    if operation.op is None and operation.name in _GATEWAY_OPERATIONS:
        names += ["gateway_url"]
    elif operation.name == "execute_github_compatible_webhook":
        names += ["event"]
    elif operation.returns is CalendarFile:
        names += ["etag"]
    elif operation.path.startswith("/console/"):
        names += ["address", "proof"]
    elif operation.method != "GET" and operation.path.startswith(_ACCOUNT_PATHS):
        names += ["address", "agent", "properties", "language", "fingerprint"]
    return tuple(dict.fromkeys(names))


def _parse_idempotency_key(header: str) -> str:
    if not re.fullmatch(KEY_PATTERN, header):
        message = "Must be 1 to 255 ASCII characters without spaces."
        raise invalid_form(((KEY_HEADER,), "STRING_TYPE_REGEX", message))
    return header


def _parse_change_ids(header: str) -> str:
    if not re.fullmatch(CHANGE_PATTERN, header):
        message = "Must be 1 to 17 comma-separated IDs of up to 36 letters, digits or hyphens."
        raise invalid_form(((CHANGE_HEADER,), "STRING_TYPE_REGEX", message))
    return header


def _parse_audit_reason(header: str) -> str:
    """Decode a non-empty X-Audit-Log-Reason header, which is percent-encoded UTF-8."""
    try:
        reason = unquote(header, errors="strict").strip()
        reason.encode()  # Invalid raw bytes arrive as lone surrogates, which fail here.
    except UnicodeError:
        reason = ""
    if not 1 <= len(reason) <= MAX_AUDIT_REASON_LENGTH:
        message = f"Must be between 1 and {MAX_AUDIT_REASON_LENGTH} in length."
        raise invalid_form((("reason",), "BASE_TYPE_BAD_LENGTH", message))
    return reason
