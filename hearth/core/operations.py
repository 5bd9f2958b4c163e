"""The `@operation` decorator, the operation registry, and the types of callers and results."""

import hashlib
from collections.abc import Awaitable, Callable
from types import NoneType
from typing import Any, Literal, TypeVar, get_args, get_origin, get_type_hints

from msgspec import Struct

from hearth.core.idempotency import Action, Creation
from hearth.core.rate_limits import Rate, RateLimitStatus

T = TypeVar("T")

Handler = Callable[..., Awaitable[T]]
"""The function of an operation, by the type of its result."""

HandlerT = TypeVar("HandlerT", bound=Handler[Any])

Affinity = Callable[[Any, Any, Any], Awaitable[int | None]]
"""Takes the runtime, path parameters and body. Returns the aggregate that a call will need."""

MAX_BODY_BYTES = 1 << 20
"""Default maximum size of a request body without its files, in bytes."""


ANY_SCOPE = "*"
"""An `oauth` value that accepts any valid Bearer token."""


class BearerGrant(Struct, frozen=True, gc=False):
    """An OAuth2 access token, with which an application acts for a user."""

    application_id: int
    scopes: tuple[str, ...]
    expires_at_ms: int


class Principal(Struct, frozen=True, gc=False, kw_only=True):
    """The identity of a caller.

    `kind` is user, bot, webhook, operator, system or anonymous. `token` is the token's hash. `mfa`
    is whether the account has two-factor authentication, and `content` whether a bot may read
    message content in guilds. With `bearer`, an application acts on the user's behalf and `token`
    is empty. A `guest` is a user who may call only the operations that are declared for guests.
    """

    kind: str
    user_id: int = 0
    token: bytes = b""
    mfa: bool = False
    content: bool = False
    bearer: BearerGrant | None = None
    guest: bool = False


OPERATOR = Principal(kind="operator")
SYSTEM = Principal(kind="system")
ANONYMOUS = Principal(kind="anonymous")


class Created(Struct, gc=False):
    """Marks the result of an operation with `creates` as a new object."""


class PageWithGaps(list[Any]):
    """A page of a channel that has lost messages. `gaps` becomes the header `X-Hearth-Gaps`."""

    gaps = ""


class OperationResult(Struct, gc=False):
    """The result of a call, and the state of the caller's rate limit, if there is one."""

    value: Any
    limit: RateLimitStatus | None = None
    created: bool = False
    gaps: str = ""


class RawBody(Struct):
    """The base of request bodies that are bytes, sent as `application/octet-stream`."""

    data: bytes = b""


class FileDownload(Struct, gc=False, kw_only=True):
    """A file download: its local `path`, and the `name` offered to the client."""

    path: str
    name: str
    export_id: int = 0
    """If the server has a bucket, the file is there under this ID instead."""
    title: str | None = None
    """The name as written, for browsers. `name` has only ASCII letters, digits and `._-`."""


class PngImage(Struct, gc=False):
    """A small image response that other sites may embed."""

    data: bytes


class CalendarFile(Struct, gc=False, kw_only=True):
    """An iCalendar response. It has no `text` if the client already has this `etag`."""

    etag: str
    text: str | None


class Operation(Struct, frozen=True, kw_only=True):
    """One declared operation. All routes and documents are derived from it.

    `parameters` are those of the path: int for IDs, str for others. `body` and `query` are the
    Structs of the request; a body may also be a list. `returns` is the type of the response; None
    gives the status 204, and str plain text. `op` is the opcode of a gateway command. An operation
    without `method` has no route.
    """

    name: str
    method: str
    path: str
    op: int | None
    scope: Any
    needs: int
    rate: Rate
    bucket: str
    commits: bool
    parameters: dict[str, type]
    body: Any
    query: type[Struct] | None
    returns: Any
    summary: str
    status: int
    handler: Handler[Any]
    releases_lock: bool = False
    body_is_list: bool = False
    body_bytes: int = MAX_BODY_BYTES
    files: int = 0
    creates: bool = False
    oauth: str = ""
    quiet: bool = False
    per_session: bool = False
    anywhere: bool = False
    any_leader: bool = False
    affinity: Affinity | None = None
    text_type: str = "text/plain"
    extension: bool = False
    retry: Creation | Action | None = None
    guests: bool = False

    @property
    def takes_key(self) -> bool:
        """Whether it uses the `Idempotency-Key` header. A message keeps its key in the log."""
        return self.retry is not None or self.name == "create_message"

    @property
    def response_type(self) -> Any:
        """The return type without None."""
        kinds = [kind for kind in get_args(self.returns) if kind is not NoneType]
        return kinds[0] if NoneType in get_args(self.returns) else self.returns


OPERATIONS: dict[str, Operation] = {}
"""Every operation by name, filled by the import of the modules in `hearth.actions`."""

UNSUPPORTED: dict[str, Operation] = {}
"""Discord's other operations, filled by `hearth.actions.unsupported`."""

_BY_HANDLER: dict[Handler[Any], Operation] = {}

DEFAULT_RATE = Rate(50, per=10)


def operation_of(handler: Handler[object]) -> Operation:
    """Return the operation that `@operation` has declared for a function."""
    return _BY_HANDLER[handler]


def operation(
    method: str = "",
    path: str = "",
    *,
    name: str = "",
    op: int | None = None,
    needs: int = 0,
    rate: Rate = DEFAULT_RATE,
    bucket: str | None = None,
    lock: Literal["call", "batches"] | None = None,
    runs_on: Literal["leader", "any_leader", "any_worker"] | Affinity = "leader",
    status: int | None = None,
    body_bytes: int = MAX_BODY_BYTES,
    files: int = 0,
    creates: bool = False,
    oauth: str = "",
    quiet: bool = False,
    per_session: bool = False,
    text_type: str = "text/plain",
    extension: bool = False,
    retry: Creation | Action | None = None,
    guests: bool = False,
) -> Callable[[HandlerT], HandlerT]:
    """Declare the function below as an operation.

    The function's name is the operation ID, the RPC method and the default rate limit bucket. It is
    Discord's operation ID if Discord has the route, and `name` keeps it through a rename.
    `extension` marks a route that Discord's specification lacks.

    The type of the first parameter is the scope. `body` and `query` are the request's Structs, and
    the other parameters come from the path. `needs` are permissions. Operations with the same
    `bucket` share a rate limit. `files` is the permission for files in the body; without it, files
    are rejected. With `creates`, a result that is `Created` has the status 201. `oauth` is the
    OAuth2 scope that a Bearer token needs; without it, Bearer tokens are rejected. With `quiet`,
    responses have the headers of the rate limit only once it is reached: libraries expect no limit
    there. `text_type` is the content type of a response that is a str. `retry` says how a POST
    answers a repeated `Idempotency-Key`.

    `guests` opens the operation to guests. Neither its response nor its errors may then reveal
    anything beyond their channel, the people in its call, and its messages since their arrival.

    With `per_session`, each token has its own rate limit and the global one doesn't apply, so that
    an intruder can't use up the owner's.

    An operation that commits needs `lock`. With "call", the dispatcher holds the aggregate's lock
    throughout. "batches" is for `follow_up_in_batches`: such operations run one at a time in each
    guild, while other calls get the lock between two batches. Wrap slow waits in `outside_lock`, or
    they hold up the whole guild.

    `runs_on` chooses the process:

    - "leader": the aggregate's leader, or the coordinator if there is no aggregate.
    - "any_worker": any worker, on its copy of the aggregate. The handler changes nothing, and reads
      only the snapshot, users, SQL, and the log's methods in `net/cluster/remote_log.py`.
    - "any_leader": a leader that follows from the client's address. The handler has no aggregate,
      and must not rely on a lock or on state in memory.
    - A function: like "any_leader", but the leader of the aggregate that it finds.
    """
    affinity = None if isinstance(runs_on, str) else runs_on

    def declare(handler: HandlerT) -> HandlerT:
        operation_id = name or handler.__name__
        if operation_id in OPERATIONS:
            raise ValueError(f"operation {operation_id} is declared twice")
        hints = get_type_hints(handler)
        returns = hints.pop("return")
        # Each start declares all operations, so this avoids `inspect.signature` and a second pass.
        scope, *parameters = hints
        body = get_type_hints(handler, include_extras=True)["body"] if "body" in hints else None
        OPERATIONS[operation_id] = Operation(
            name=operation_id,
            method=method,
            path=path,
            op=op,
            scope=hints[scope],
            needs=needs,
            rate=rate,
            bucket=hashlib.sha256((bucket or operation_id).encode()).hexdigest()[:16],
            commits=lock is not None,
            releases_lock=lock == "batches",
            parameters={p: hints[p] for p in parameters if p not in ("body", "query")},
            body=body,
            body_is_list=get_origin(hints.get("body")) is list,
            query=hints.get("query"),
            returns=returns,
            summary=(handler.__doc__ or "").partition("\n")[0],
            status=status or (204 if returns is NoneType else 200),
            handler=handler,
            body_bytes=body_bytes,
            files=files,
            creates=creates,
            oauth=oauth,
            quiet=quiet,
            per_session=per_session,
            anywhere=runs_on == "any_worker",
            any_leader=runs_on == "any_leader" or affinity is not None,
            affinity=affinity,
            text_type=text_type,
            extension=extension,
            retry=retry,
            guests=guests,
        )
        _BY_HANDLER[handler] = OPERATIONS[operation_id]
        return handler

    return declare
