"""Turns requests of the API into calls of operations, and their replies into answers."""

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any, get_args
from urllib.parse import unquote

from msgspec import Struct

from hearth.actions.messages.direct_uploads import take_in_named
from hearth.actions.unsupported import UNSUPPORTED
from hearth.core.errors import (
    INVALID_API_VERSION,
    ROUTE_NOT_FOUND,
    UNAUTHORIZED,
    Refused,
    invalid_form,
)
from hearth.core.operations import ANONYMOUS, OPERATIONS, File, Operation, Png, Principal, Reply
from hearth.core.wire import encode
from hearth.net.proxies import counted_as
from hearth.net.rest import oauth
from hearth.net.rest.bodies import Request, read_body, read_json, read_query
from hearth.net.rest.ordinary import Ordinary
from hearth.net.rest.reference import DOCUMENTS
from hearth.net.rest.replies import Answer, limit_lines
from hearth.net.rest.routes import Routes, parameters
from hearth.world.gate import Check, Sent, call
from hearth.world.scopes import Open
from hearth.world.world import World

PATH = re.compile(r"/api(?:/v(\d+))?(/.*)$")
"""The paths of the API: the version, if there is one, and the path of the operation."""

KEPT, KEPT_LENGTH = 512, 108
"""Number and maximum length of the latest paths whose route is remembered."""

_HEADERS = {
    "agent": "User-Agent",
    "client": "Authorization",
    "event": "X-GitHub-Event",
    "fingerprint": "X-Fingerprint",
    "language": "Accept-Language",
    "proof": "X-Hearth-Proof",
    "properties": "X-Super-Properties",
}
"""The headers that operations can get as parameters."""

_WANT_DOOR = frozenset({"get_gateway", "get_bot_gateway"})

_WANT_CLIENT = "/auth/", "/users/@me", "/applications/"
"""Operations that need facts about the client, because they check an identity."""


class Route(Struct, frozen=True, gc=False, kw_only=True):
    """Everything that follows from the method and the path of a request."""

    operation: Operation
    values: Mapping[str, str]
    """The parameters in the path, as text."""
    params: dict[str, Any] | None
    """The same with their types, or None if one is invalid."""
    facts: tuple[str, ...]
    """The names of further parameters, which are facts about the request."""
    is_json: bool
    """Whether every response is an `Answer`."""
    is_shared: bool
    """Whether pages of other sites may read the response."""


class Api:
    """The HTTP API of one process.

    `count` counts the request of a user against the limit over all operations. `client` returns the
    address of a request's client, and `gateway_url` the URL of the gateway for this client.
    """

    def __init__(
        self,
        world: World,
        count: Callable[[Principal], None],
        client: Callable[[Request], str],
        gateway_url: Callable[[Request], str],
    ) -> None:
        self._world = world
        self._count = count
        self._client = client
        self._gateway_url = gateway_url
        self._routes = Routes([*OPERATIONS.values(), *UNSUPPORTED.values()])
        self._recall = lru_cache(KEPT)(self._search)

    def route(self, method: str, path: str) -> Route:
        """Return the route of a path that matches `PATH`; raise `Refused` if it has none."""
        return (self._recall if len(path) <= KEPT_LENGTH else self._search)(method, path)

    def _search(self, method: str, whole_path: str) -> Route:
        matched = PATH.match(whole_path)
        if matched is None:
            raise Refused(ROUTE_NOT_FOUND)
        version, path = matched.groups()
        # Many senders have a webhook URL with an old version, which Discord still takes.
        is_old_webhook = version in ("6", "7", "8") and path.startswith("/webhooks/")
        if version not in (None, "9", "10") and not is_old_webhook:
            raise Refused(INVALID_API_VERSION)
        operation, values = self._routes.find(method, path)
        params = None
        with suppress(Refused):
            params = parameters(operation, values)
        kinds = operation.returns, *get_args(operation.returns)
        is_page = path in DOCUMENTS or path == oauth.AUTHORIZE
        return Route(
            operation=operation,
            values=values,
            params=params,
            facts=_facts_for(operation),
            is_json=not (is_page or operation.returns is str or File in kinds or Png in kinds),
            is_shared=oauth.is_for_other_sites(operation),
        )

    async def call(self, request: Request, route: Route) -> Reply:
        """Find the caller, and run the operation. Raises `Refused`."""
        operation = route.operation
        who = ANONYMOUS if operation.scope.token_in_path else await self._who(request, operation)
        # Only callers with a token learn that an ID is invalid.
        params = parameters(operation, route.values) if route.params is None else {**route.params}
        for name in route.facts:
            params[name] = self._fact(request, name)
        read = partial(self._read, request, operation, who, params)
        return await call(self._world, operation, who, params, read=read)

    def answer(self, route: Route, reply: Reply) -> Answer:
        """Return the answer with a reply that is JSON or empty."""
        operation, lines = route.operation, limit_lines(reply.limit, self._world.clock.wall())
        if operation.status == 204 or reply.value is None:
            return Answer(204, b"", lines)
        if "client" in route.facts:
            return Answer(200, encode(reply.value), oauth.NO_STORE + lines)
        return Answer(201 if reply.created else operation.status, encode(reply.value), lines)

    async def _who(self, request: Request, operation: Operation) -> Principal:
        token = request.headers.get("Authorization")
        who = None if token is None else await self._world.tokens.authenticate(token)
        if who is None and token is not None and operation.oauth:
            who = await oauth.bearer_of(self._world, token)
        if who is None:
            if issubclass(operation.scope, Open):
                return ANONYMOUS
            raise Refused(UNAUTHORIZED)
        self._count(who)
        return who

    def _fact(self, request: Request, name: str) -> str:
        if name == "address":
            return counted_as(self._client(request))
        if name == "gateway_url":
            return self._gateway_url(request)
        return header_text(request, _HEADERS[name])

    async def _read(
        self,
        request: Request,
        operation: Operation,
        who: Principal,
        params: dict[str, Any],
        check: Check,
    ) -> Sent:
        """Return the content of a request. This is the gate's `Reader`."""
        world, reason = self._world, request.headers.get("X-Audit-Log-Reason")
        sent = Sent(reason=None if reason is None else _reason(reason))
        if operation.query is not None:
            sent.query = read_query(request, operation)
        if operation.body is None:
            return sent
        if isinstance(request, Ordinary):
            sent.body = read_json(request, operation)
        else:
            sender = operation.scope.sender(who, params)
            sent.body, sent.uploads = await read_body(world, sender, request, operation, check)
        if world.direct is not None:
            await take_in_named(world, who.user_id, sent.body)
        # The token may have been revoked during a long upload.
        if who.token and not world.tokens.knows(who):
            token = request.headers.get("Authorization", "")
            if await world.tokens.authenticate(token) is None:
                raise Refused(UNAUTHORIZED)
        return sent


def _facts_for(operation: Operation) -> tuple[str, ...]:
    """Return the names of the facts about a request that an operation gets as parameters."""
    facts: list[str] = []
    if not operation.scope.token_in_path and issubclass(operation.scope, Open):
        facts += ["address", "client"] if operation.name in oauth.TOKEN_ROUTES else ["address"]
    if operation.op is None and operation.name in _WANT_DOOR:
        facts += ["gateway_url"]
    elif operation.name == "execute_github_compatible_webhook":
        facts += ["event"]
    elif operation.path.startswith("/console/"):
        facts += ["address", "proof"]
    elif operation.method != "GET" and operation.path.startswith(_WANT_CLIENT):
        facts += ["address", "agent", "properties", "language", "fingerprint"]
    return tuple(dict.fromkeys(facts))


def header_text(request: Request, name: str) -> str:
    """Return a header as text. Invalid UTF-8 becomes question marks."""
    return request.headers.get(name, "").encode(errors="replace").decode()


def _reason(header: str) -> str | None:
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
